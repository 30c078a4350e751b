#include "private_copy.hpp"
#include "../../crdt/erase_wins.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../net/explain.hpp"
#include "../space/core/object/object_state.hpp"
#include "../tuning/thresholds.hpp"
#include <boost/json/value.hpp>

namespace dunlin::transacting {

std::string fingerprint(object const& o) {
    boost::json::value all;
    o.made_by()->to_json(o.value(), all);
    return json_text(all);
}

pinned private_copy::make(std::shared_ptr<copied_space> from, struct_ops const& type, std::string const& key,
                          std::string const& state, std::int64_t now_ms) {
    auto* const host = new private_copy(type, now_ms);
    host->allows_changes = true;
    host->from_ = std::move(from);
    host->type.schema = &host->kinds();
    host->type.peers = host->kinds().peers;
    host->type.is_transactional = type.is_transactional() || type.members().empty();
    host->read_state_ = state;
    pinned made(nullptr, host->object_ = object::make(*host, host->type, key));
    bool const is_read =
        state.empty() || decode_object(host->get(), state, full_names(host->table()), host->from_->self(),
                                       host->kinds(), usual_thresholds.unread_list_bytes);
    host->set_undo(&host->old_values_);
    return is_read ? made : pinned();
}

object const& private_copy::before() {
    if (before_.is_empty()) before_ = make(from_, *type.ops, object_->key, read_state_, now_ms());
    return object_in(before_);
}

pinned private_copy::closed_twin() const {
    thread_check::borrowed_lock const for_schema(*from_->threads);
    auto const changes = type.ops->redo(object_->value());
    auto twin = with_state(ending_.empty() ? read_state_ : "");
    if (!changes || twin.is_empty())
        throw_bad_call("this transaction has changed the object, so it cannot be copied; take the snapshot afterwards");
    auto& other = of(twin);
    if (!twin.exists()) other.create(object_->life());
    changes(other.get().value());
    other.close();
    return twin;
}

void private_copy::announce_change() {
    if (!is_open())
        throw_bad_call("this is a copy from a transaction that has ended; get the object again in a new one");
    from_->listener->will_change(*this);
    from_->has_changes = true;
}

void private_copy::touched(object& o) {
    announce_change();
    if (type.is_transactional && !changes_lives_ && !o.shows()) throw_not_found(type.name, o.key);
}

void private_copy::create(std::uint64_t life) {
    auto& o = get();
    if (o.shows())
        throw boost::system::system_error(node_errc::taken, printable(type.name) + " '" + printable(o.key) + "'");
    announce_change();
    erase(o); // it may have expired
    changes_lives_ = true;
    o.made_by()->begin_life(o.value(), life);
    changes_lives_ = false;
}

/// It is flushed at once, so that later changes are refused. The end of a life names no entries.
void private_copy::erase(object& o) {
    thread_check::borrowed_lock const for_schema(*from_->threads);
    if (is_open() && o.made_by()->is_blank(o.value()) && !is_dirty()) return;
    announce_change();
    if (!type.is_transactional)
        throw_bad_call("a transaction cannot erase the ordinary object '" + printable(o.key) + "' that it has created");
    changes_lives_ = true;
    auto const* const lives = o.made_by()->life_in(o.value());
    for (auto const life : lives ? lives->all() : std::vector<std::uint64_t>{0}) ended_lives_.push_back(life);
    from_->listener->has_erased(*this);
    if (!lives) o.made_by()->bar_life(o.value(), 0);
    o.made_by()->erase(o.value());
    changes_lives_ = false;
    entry_writers named;
    named.begin(from_->self());
    if (auto delta = flush(named, provisional_numbers, 0); ending_.empty()) ending_ = std::move(delta);
}

std::string private_copy::flush(entry_writers& named, std::uint64_t number, std::uint64_t stamp) {
    old_values_.clear();
    encoder out;
    delta_writer to(out, named, dot(from_->self(), number), stamp);
    return is_dirty() && type.ops->flush(object_->value(), to) ? out.take() : std::string();
}

std::string private_copy::state() const {
    return type.ops->vacant(object_->value()) ? std::string()
                                              : encode_object(*object_, from_->table, full_names(from_->table));
}

/// A field can roll back only to its last flush. So its earlier changes are undone too, and made again.
std::function<void()> private_copy::savepoint(std::function<bool(struct_ops::member const&)> const& may_change) {
    std::vector<std::tuple<type_ops const*, void*, redo_step>> fields;
    if (!is_dirty()) fields.emplace_back(type.ops, object_->value(), [](void*) {});
    for (auto const& m : type.ops->members()) {
        if (!is_dirty() || !m.id || !may_change(m)) continue;
        auto* const at = static_cast<char*>(object_->value()) + m.offset;
        auto earlier = object_->head().dirty & header::bit(m.number) ? m.type->redo(at) : [](void*) {};
        if (!earlier) return nullptr;
        fields.emplace_back(m.type, at, std::move(earlier));
    }
    if (is_dirty() && type.ops->members().empty()) return nullptr;
    return [this, fields = std::move(fields), kept = old_values_.size()] {
        for (; old_values_.size() > kept; old_values_.pop_back()) old_values_.back()->undo();
        for (auto const& [ops, at, earlier] : fields) {
            ops->rollback(at);
            earlier(at);
        }
    };
}

/// Only a register can be told twice that its turn begins. One with an earlier type reads more from that mark.
bool private_copy::can_report_again(struct_ops::member const& m) {
    return m.id && std::string_view("RXN").find(m.type->kind()[0]) != std::string_view::npos &&
           (!m.rules || m.rules->earlier.empty());
}

void private_copy::report_again() {
    for (auto const& m : type.ops->members())
        if (can_report_again(m))
            static_cast<field*>(static_cast<void*>(static_cast<char*>(object_->value()) + m.offset))->settle();
}

/// A field asks its host only before its first change since the last flush.
void private_copy::close() {
    entry_writers named;
    named.begin(from_->self());
    flush(named, dot::number_max, 0);
    is_open_ = false;
    before_ = {};
    read_state_ = {};
}

} // namespace dunlin::transacting
