#include "cleanups.hpp"
#include "../../../crdt/bytes/digits.hpp"
#include "../../../crdt/type/index_values.hpp"
#include "../../../crdt/type/register_ops.hpp"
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

std::string hash_of_name(struct_ops::member const& field, bytes_view value) {
    auto const kind = field.type->kind()[1];
    if (kind == 'a' && decoder(value).u() == 0) return {};
    return to_hex(view_of(hash128(sortable_value(kind, std::string(value)))));
}

cleanups::cleanups(space_parts const& parts, std::function<object_type&()> note_type)
    : space_(parts), note_type_(std::move(note_type)) {
    parts.turns.before_ending = [this](object& o) {
        auto const* const life = o.made_by->life_in(o.value());
        names freed;
        for (auto const& m : o.made_by->members())
            if (m.rules && m.rules->is_unique) {
                auto const* const field = static_cast<char const*>(o.value()) + m.offset;
                freed[m.name] = hash_of_name(m, static_cast<register_ops const*>(m.type)->shown(field));
            }
        note(o, life ? life->all() : std::vector<std::uint64_t>{0}, freed);
    };
}

void cleanups::note(object const& o, std::vector<std::uint64_t> const& lives, names const& freed) {
    auto const unpin = [this](object* one) { space_.objects.unpin(*one); };
    std::unique_ptr<object, decltype(unpin)> const made(&space_.objects.create(note_type_(), new_key(space_.context)),
                                                        unpin);
    auto& fields = *static_cast<cleanup_note*>(made->value());
    fields.type = o.type->name;
    fields.key = o.key;
    fields.made_ms = space_.context.now_ms();
    for (auto const life : lives) fields.lives.insert(life);
    for (auto const& [field, hash] : freed)
        if (!hash.empty()) fields.names[field] = hash;
}

bool cleanups::is_alone() const {
    auto const& context = space_.context;
    if (!context.has_links) return context.setup.alone;
    auto const is_self = [&](node_id const& n) { return n == context.setup.node; };
    return context.cluster.is_known && std::ranges::all_of(context.cluster.members, is_self) &&
           std::ranges::all_of(context.cluster.others, is_self);
}

// ---- when there is work

/// The node that has made a note erases the children at once. The others wait, so that they find only what it lacked.
void cleanups::add(std::string_view key, bool is_remote) {
    constexpr std::size_t keys_max = 10'000;
    if (due_.notes.size() < keys_max)
        due_.notes.emplace_back(key);
    else
        due_.has_more = true;
    finish_later();
    if (!is_remote) return wake();
    begin_at_ = std::min(begin_at_, space_.context.now() + std::chrono::milliseconds(500));
    space_.gossip.schedule();
}

void cleanups::finish_later() {
    auto const spread = std::chrono::milliseconds(space_.context.setup.chance->next() % 10'000);
    finish_at_ = std::min(finish_at_, space_.context.now() + old_after + spread);
}

void cleanups::type_declared(object_type& type) {
    if (!type.has_lives) return;
    unchecked_.push_back(type.ops);
    if (has_started()) started();
}

void cleanups::started() {
    if (unchecked_.empty()) return;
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
                   !schema.names(type->name(), unique_line(m.name));
        };
        if (std::ranges::any_of(type->members(), is_new)) due_.types.push_back(type);
    }
}

void cleanups::look_at_all() {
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
    bool const has_work = !due_.notes.empty() || due_.has_more || due_.finishes || !due_.types.empty();
    if (!has_work) begin_at_ = instant::max();
    if (has_work && space_.context.setup.clean_up && !std::exchange(is_working_, true)) space_.context.setup.clean_up();
}

std::optional<cleanups::work> cleanups::take() {
    auto taken = std::exchange(due_, {});
    bool const has_notes = !taken.notes.empty() || taken.has_more;
    taken.finishes = taken.finishes || (has_notes && is_alone());
    begin_at_ = instant::max();
    if (taken.finishes) finish_at_ = instant::max();
    is_working_ = has_notes || taken.finishes || !taken.types.empty();
    if (is_working_) return taken;
    if (!space_.context.is_stopped()) space_.gossip.schedule();
    return std::nullopt;
}

} // namespace dunlin
