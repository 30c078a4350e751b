#include "register.hpp"
#include "../json/json_text.hpp"
#include "peer_rules.hpp"
#include <array>
#include <atomic>

namespace dunlin {

register_body::register_body(register_body&& other)
    : field(static_cast<field&&>(other)), change_(other.change_), at_(other.at_) {
    set_type_flag(other.has_beside());
    other.set_type_flag(false);
    if (has_beside())
        beside_ = other.beside_;
    else
        stamp_ = other.stamp_;
    other.stamp_ = shown_stamp();
}

/// One for each type with rules that the program has constructed.
static std::array<void (*)(field const&, bytes_view), 1 << 15> value_checks;

std::uint16_t register_body::number_for(value_check check) {
    static std::atomic<std::size_t> last = 0;
    auto const number = ++last;
    if (number >= value_checks.size()) throw_bad_struct("a program has at most 32,767 different fields with rules");
    value_checks[number] = check;
    return std::uint16_t(number);
}

field_place field::place_below(type_ops const* child, unsigned member) const {
    auto found = place();
    if (child && child->nested() == child) found.type = child->nested(), found.member = member;
    return found;
}

/// Null unless some peer has rules that this program lacks.
static struct_ops::member const* member_for_peers(field_place const& at) {
    return at.type && at.peers && at.peers->has_demands() ? at.type->with_number(at.member) : nullptr;
}

void field::check_peer_rules(bytes_view value, type_ops const* child) const {
    auto const maps_in = [](type_ops const& type) {
        return std::size_t(std::ranges::count(std::string_view(type.kind()).substr(0, type.kind().find('{')), 'M'));
    };
    auto const at = place();
    if (auto const* const m = member_for_peers(at))
        at.peers->check(at.type->name(), m->name, m->id, m->rules, value,
                        child ? std::optional(maps_in(*m->type) - maps_in(*child) - 1) : std::nullopt);
}

bool register_body::checks_values() const {
    if (rules_ & ~guarded) return true;
    auto const at = nodes_with_peer_rules ? place() : field_place();
    auto const* const m = member_for_peers(at);
    return m && ((m->rules && !m->rules->earlier.empty()) || !at.peers->demands(at.type->name(), m->id).empty());
}

/// `value` is empty unless checks_values(), so a rule that has arrived since then must not see it.
void register_body::check_bytes(std::optional<bytes_view> value) const {
    if (auto const number = std::size_t(rules_ & ~guarded)) value_checks[number](*this, *value);
    if (value) check_for_peers(*value);
    require_permit();
}

void register_body::refuse_unreadable() const {
    if (pending()) return;
    auto const at = place();
    auto const* const m = at.type ? at.type->with_number(at.member) : nullptr;
    throw_bad_struct((m ? at.type->name() + "." + m->name : "a field") +
                     (at.key.empty() ? "" : " of the key '" + json_name(at.key) + "'") +
                     " has a value of another type, which this program cannot convert; read it with the version of the "
                     "program that has written it, or assign the field");
}

register_body::kept_beside& register_body::make_beside() {
    if (!has_beside()) {
        beside_ = new kept_beside{stamp_, {}, {}};
        set_type_flag(true);
    }
    return *beside_;
}

void register_body::free_beside() {
    std::unique_ptr<kept_beside> gone(beside_);
    stamp_ = gone->stamp;
    set_type_flag(false);
}

std::vector<bytes_view> register_body::values_of(bytes_view shown) const {
    std::vector<bytes_view> all;
    if (holds_nothing()) return all;
    bool near = beside() && beside()->near && !pending();
    all.push_back(near ? bytes_view(beside()->exact) : shown);
    if (beside() && !pending())
        for (auto& l : beside()->losers) all.push_back(l.value);
    std::sort(all.begin(), all.end());
    all.erase(std::unique(all.begin(), all.end()), all.end());
    return all;
}

std::optional<bytes_view> register_body::shown_by_lease() const {
    if (pending() || !beside() || !is_attached()) return std::nullopt;
    auto now = head().up->now_ms(head());
    if (lease_ms(at_, shown_stamp()) > now) return std::nullopt;
    write const* best = nullptr;
    for (auto& l : beside()->losers)
        if (lease_ms(l.at, l.stamp) > now &&
            (!best || std::pair(l.stamp, bytes_view(l.value)) > std::pair(best->stamp, bytes_view(best->value))))
            best = &l;
    return best ? std::optional<bytes_view>(best->value) : std::nullopt;
}

} // namespace dunlin
