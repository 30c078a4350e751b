#include "cleanups.hpp"
#include "../../../crdt/bytes/digits.hpp"
#include "../../../crdt/type/description.hpp"
#include "../../../crdt/type/index_values.hpp"
#include "../../../crdt/type/register_ops.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/crypto.hpp"

namespace dunlin {

std::string new_key(space_context const& in) {
    encoder bytes;
    auto const time = std::uint64_t(std::max<std::int64_t>(in.now_ms(), 0));
    bytes.u64(time << 16 | 0x7000 | (in.setup.chance->next() & 0xFFF));
    bytes.u64(in.setup.chance->next() >> 2 | std::uint64_t(1) << 63);
    auto text = to_hex(bytes.view());
    for (auto const at : {8U, 13U, 18U, 23U}) text.insert(at, 1, '-');
    return text;
}

namespace {
std::string hash_of_sortable(bytes_view sortable) { return to_hex(view_of(hash128(sortable))); }

/// The sortable value of an optional is this, and then that of its content.
std::string head_of_optional(char kind) { return {'\1', kind}; }
} // namespace

std::string hash_of_name(struct_ops::member const& field, bytes_view value) {
    auto const kind = kind_of_unique_name(field);
    if (field.rules->has_computed_name() ? value.empty() : kind == 'a' && decoder(value).u() == 0) return {};
    return hash_of_sortable(sortable_value(kind, std::string(value)));
}

std::vector<std::string> hashes_of_name(struct_ops::member const& field, bytes_view value) {
    std::vector all{hash_of_name(field, value)};
    if (all.front().empty()) return {};
    if (kind_of_unique_name(field) != 'a') return all;
    auto const sortable = sortable_value('a', std::string(value));
    for (auto const& was : field.rules->earlier)
        if (sortable.starts_with(head_of_optional(was.kind))) all.push_back(hash_of_sortable(sortable.substr(2)));
    return all;
}

std::string hash_of_key(bytes_view key) { return hash_of_sortable(key); }

bool is_hash_of(std::string const& hash, char kind, bytes_view value) {
    auto const sortable = sortable_value(kind, std::string(value));
    if (hash == hash_of_sortable(sortable)) return kind != 'a' || sortable.size() > 1;
    if (kind != 'a') return hash == hash_of_sortable(head_of_optional(kind) + sortable);
    return sortable.size() > 1 && hash == hash_of_sortable(sortable.substr(2));
}

std::uint64_t binding::hash_of(std::string const& space, std::string const& key) { return hash64(space + '\0' + key); }

binding binding::in(void const* field) {
    auto const bytes = raw_register('s').shown(field);
    decoder from(bytes);
    return {from.u64(), from.u64()};
}

cleanups::cleanups(space_parts const& parts, std::function<object_type&()> note_type)
    : space_(parts), note_type_(std::move(note_type)) {
    parts.turns.erase_later = [this](object const& o) {
        if (auto& keys = due_.expired[o.type()->name]; keys.size() < keys_max) keys.insert(o.key);
        wake();
    };
    parts.turns.before_hiding = [this](object& o) {
        if (is_only_node()) return false;
        type_ = &note_type_();
        note(o, {}, {});
        return true;
    };
    parts.turns.before_ending = [this](object& o) {
        auto const* const life = o.made_by()->life_in(o.value());
        names freed;
        for (auto const& m : o.made_by()->members())
            if (m.rules && m.rules->is_unique)
                freed[m.name] = hashes_of_name(m, unique_name_in(*o.made_by(), o.value(), m));
        if (!freed.empty() && struct_ops::find_own_field(o.value(), origin_line, "Rs"))
            freed[""] = {hash_of_key(o.key)};
        if (away_of_parent_ && is_childless_ && freed.empty()) return;
        note(o, life ? life->all() : std::vector<std::uint64_t>{0}, freed);
    };
}

void cleanups::note(object const& o, std::vector<std::uint64_t> const& lives, names const& freed) {
    auto const unpin = [this](object* one) { space_.objects.unpin(*one); };
    std::unique_ptr<object, decltype(unpin)> const made(&space_.objects.create(note_type_(), new_key(space_.context)),
                                                        unpin);
    auto& fields = *static_cast<cleanup_note*>(made->value());
    fields.type = o.type()->name;
    fields.key = o.key;
    fields.made_ms = space_.context.now_ms();
    for (auto const life : lives) fields.lives.insert(life);
    for (auto const& [field, hashes] : freed) {
        if (!hashes.empty()) fields.names[field] = hashes[0];
        if (hashes.size() > 1) fields.plain_names[field] = hashes[1];
    }
    if (lives.empty()) return;
    if (erased_.size() < keys_max) erased_.insert(o.hash);
    for (auto const& member : away_of_parent_ ? *away_of_parent_ : away()) fields.away.insert(member);
    fields.is_by_caller = !o.is_over();
}

void cleanups::note_claim(object const& o) {
    type_ = &note_type_();
    note(o, {}, {{"", {hash_of_key(o.key)}}});
}

cleanups::node_names cleanups::away() const {
    auto const& cluster = space_.context.cluster;
    node_names all;
    for (auto const* const some : {&cluster.absent, &cluster.absent_anywhere})
        for (auto const& member : *some) all.push_back(hex_of(member));
    return all;
}

void cleanups::erase_child(object& o, node_names const& away, bool is_leaf) {
    is_childless_ = is_leaf && is_alone() && !has_cascade_in(space_.types.registry.kinds(), o.type()->name);
    away_of_parent_ = &away;
    auto const end = [](cleanups* self) { self->away_of_parent_ = nullptr; };
    std::unique_ptr<cleanups, decltype(end)> const erasing(this, end);
    space_.turns.erase(o);
}

bool cleanups::is_alone() const {
    auto const& context = space_.context;
    auto const is_self = [&](node_id const& n) { return n == context.setup.node; };
    // A node without `join` may have members too. Only the roster tells, and it is read after the start.
    if (!context.cluster.is_known || !std::ranges::all_of(context.cluster.members, is_self)) return false;
    return context.has_links ? std::ranges::all_of(context.cluster.others, is_self) : context.setup.alone;
}

// ---- when there is work

/// The node that has made a note erases the children at once. The others wait, so that they find only what it lacked.
void cleanups::add(std::string_view key, bool is_remote) {
    if (due_.notes.size() < keys_max)
        due_.notes.emplace_back(key);
    else
        due_.has_more = true;
    finish_later();
    if (!is_remote || !space_.gossip.contact().links()) return wake(); // a commit comes without links, but no tick
    begin_at_ = std::min(begin_at_, space_.context.now() + std::chrono::milliseconds(500));
    space_.gossip.schedule();
}

/// Any node may finish the erases and claims of a type without rules, also if its program has used no such type.
void cleanups::notice(object_type const& type) {
    if (space_.types.registry.has_erased_lines() && type.name == public_name<cleanup_note>() && has_started())
        started();
}

void cleanups::finish_later() {
    auto const spread = std::chrono::milliseconds(space_.context.setup.chance->next() % 10'000);
    finish_at_ = std::min(finish_at_, space_.context.now() + old_after + spread);
}

void cleanups::repeat_later() {
    repeats_ = true;
    finish_later();
}

void cleanups::hurry() {
    if (!type_) return; // this program has no rules, so it must leave the notes to one that knows the children
    due_.finishes = true;
    wake();
}

void cleanups::type_declared(object_type& type) {
    if (auto const& tell = space_.context.setup.needs_decisions;
        tell && type.ops->keys() && type.ops->keys()->has_sequence)
        tell();
    if (!type.has_lives) return;
    unchecked_.push_back(type.ops);
    auto const is_unique = [](struct_ops::member const& m) { return m.rules && m.rules->is_unique; };
    if (auto const& tell = space_.context.setup.needs_decisions;
        tell && (type.is_transactional || std::ranges::any_of(type.ops->members(), is_unique)))
        tell();
    if (has_started()) started();
}

void cleanups::started() {
    auto const& registry = space_.types.registry;
    if (unchecked_.empty() && !(registry.has_erased_lines() && registry.kinds().knows(public_name<cleanup_note>())))
        return;
    check_new_rules();
    space_.context.post([this] { // declaring may end the turn, which an event must not do
        type_ = &note_type_();
        look_at_all();
    });
}

/// The schema has the line of a rule once a program with that rule has changed an object.
void cleanups::check_new_rules() {
    auto const& schema = space_.types.registry.kinds();
    for (auto const* const type : std::exchange(unchecked_, {})) {
        auto const is_new = [&](struct_ops::member const& m) {
            return m.rules && m.rules->is_unique && schema.names(type->name(), m.name) &&
                   !schema.names(type->name(), unique_line(m.name + m.rules->name_words()));
        };
        if (std::ranges::any_of(type->members(), is_new)) due_.types.push_back(type);
    }
}

void cleanups::look_at_all() {
    if (!type_) return has_started() ? started() : void();
    if (type_ && space_.types.registry.kinds().knows(type_->name)) {
        due_.has_more = true;
        finish_later();
    }
    wake();
}

void cleanups::tick() {
    auto const now = space_.context.now();
    if (now >= finish_at_) due_.finishes = true;
    if (now >= std::min(finish_at_, begin_at_)) wake();
}

instant cleanups::tick_due() { return is_working_ ? instant::max() : std::min(finish_at_, begin_at_); }

void cleanups::wake() {
    bool const has_work =
        !due_.notes.empty() || due_.has_more || due_.finishes || !due_.types.empty() || !due_.expired.empty();
    if (!has_work) begin_at_ = instant::max();
    if (has_work && space_.context.setup.clean_up && !std::exchange(is_working_, true)) space_.context.setup.clean_up();
}

std::optional<cleanups::work> cleanups::take() {
    space_.turns.try_seal(); // so that each of erased_ has its note in due_
    in_work_ = std::exchange(erased_, {});
    auto taken = std::exchange(due_, {});
    if (taken.finishes && std::exchange(repeats_, false)) taken.has_more = true;
    bool const has_notes = !taken.notes.empty() || taken.has_more;
    taken.finishes = taken.finishes || (has_notes && is_alone());
    begin_at_ = instant::max();
    if (taken.finishes) finish_at_ = instant::max();
    is_working_ = has_notes || taken.finishes || !taken.types.empty() || !taken.expired.empty();
    if (is_working_) return taken;
    if (!space_.context.is_stopped()) space_.gossip.schedule();
    return std::nullopt;
}

} // namespace dunlin
