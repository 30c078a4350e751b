#include "rehearsal.hpp"
#include "../../../crdt/counter.hpp"
#include "../../../crdt/json/json_text.hpp"
#include "../../../crdt/list.hpp"
#include "../../../crdt/type/description.hpp"
#include "../../../crdt/type/register_ops.hpp"
#include "../../../net/explain.hpp"
#include "../../space/core/object/snapshots.hpp"
#include "../../space/core/schema/shapes.hpp"
#include "../rules/first_run.hpp"
#include "../rules/steps.hpp"

namespace dunlin::service {

namespace {
/// Finds the operations that turn one JSON of a field into another. Null stands for an empty field.
class difference {
public:
    using json = boost::json::value;
    std::vector<operation> all;

    /// The bytes of a single value are more exact than its JSON.
    void add_member(struct_ops::member const& m, void const* old, void const* field, json const& before,
                    json const& after) {
        path_ = {name_of(m)};
        auto const& kind = m.type->kind();
        if (kind[0] == 'L' && static_cast<list_body const*>(field)->is_dirty())
            return follow_list(child_kind(kind), m.type->nested(), *static_cast<list_body const*>(old),
                               *static_cast<list_body const*>(field), elements(before), elements(after));
        if (kind[0] == 'C' && static_cast<counter const*>(field)->was_reset()) {
            add("reset");
            if (number(after)) add("add", number(after));
            return;
        }
        // Writing the value that a flag has already wins over a concurrent change.
        if ((kind[0] == 'F' || kind[0] == 'D') && static_cast<dunlin::field const*>(field)->is_dirty())
            return void(add("set", after));
        if (m.type->kind()[0] != 'R') return compare(m.type->kind(), m.type->nested(), before, after);
        if (register_ops::is_written(field))
            add("set").bytes = static_cast<register_ops const*>(m.type)->shown(field);
        else if (static_cast<register_body const*>(field)->is_dirty())
            add("reset");
    }

private:
    std::vector<std::string> path_;

    static std::string name_of(struct_ops::member const& m) { return json_name(m.name + ":" + m.type->kind()); }
    static std::int64_t number(json const& v) { return v.is_null() ? 0 : v.to_number<std::int64_t>(); }
    static std::span<json const> elements(json const& v) {
        return v.is_array() ? std::span(v.get_array().data(), v.get_array().size()) : std::span<json const>();
    }
    static json const* member(json const& v, std::string_view name) {
        return v.is_object() ? v.get_object().if_contains(name) : nullptr;
    }

    operation& add(char const* name, json argument = {}) {
        return all.emplace_back(operation{path_, name, std::move(argument), true, true});
    }

    void compare_below(std::string name, std::string_view kind, struct_ops const* inner, json const* before,
                       json const& after) {
        path_.push_back(std::move(name));
        compare(kind, inner, before ? *before : json(), after);
        path_.pop_back();
    }

    void compare_sets(json const& before, json const& after) {
        std::map<std::string, json const*> gone;
        for (auto const& one : elements(before)) gone[json_text(one)] = &one;
        for (auto const& one : elements(after))
            if (!gone.erase(json_text(one))) add("insert", one);
        for (auto const& [text, one] : gone) add("erase", *one);
    }

    void compare_maps(std::string_view child, struct_ops const* inner, json const& before, json const& after) {
        if (before.is_object())
            for (auto const& one : before.get_object())
                if (!member(after, one.key())) add("erase", one.key());
        for (auto const& one : after.as_object()) {
            auto const* const old = member(before, one.key());
            if (!old && child == "Ra" && one.value().is_null()) add("set").path.emplace_back(one.key());
            compare_below(one.key(), child, inner, old, one.value());
        }
    }

    /// Matches the elements by their names, so those that the function has not touched are not sent.
    void follow_list(std::string_view child, struct_ops const* inner, list_body const& old, list_body const& now,
                     std::span<json const> before, std::span<json const> after) {
        constexpr auto is_new = std::size_t(-1);
        std::map<list_cursor::name, std::size_t> had;
        for (std::size_t k = 0; k < old.size(); ++k) had[old.cursor(k).element()] = k;
        std::vector<std::size_t> source, order; // old positions: of each element, and of those at the holder
        for (std::size_t k = 0; k < now.size(); ++k) {
            auto const found = had.extract(now.cursor(k).element());
            source.push_back(found ? found.mapped() : is_new);
            if (found) order.push_back(found.mapped());
        }
        auto wanted = order;
        std::ranges::sort(order);
        for (std::size_t k = order.size() + 1, end = old.size(); k--; end = k ? order[k - 1] : 0)
            if (auto const from = k ? order[k - 1] + 1 : 0; from < end)
                add("erase", boost::json::object{{"at", from}, {"count", end - from}});
        for (std::size_t k = 0; k < order.size();) {
            if (order[k] == wanted[k]) {
                ++k;
                continue;
            }
            auto const place = [](auto const& in, std::size_t x) {
                return std::size_t(std::ranges::find(in, x) - in.begin());
            };
            auto const behind = place(order, wanted[k]), ahead = place(wanted, order[k]); // the longer way was moved
            auto const [from, to] = behind >= ahead ? std::pair(behind, k) : std::pair(k, ahead);
            add("move", boost::json::object{{"from", from}, {"to", to}});
            auto const moved = order[from];
            order.erase(order.begin() + std::ptrdiff_t(from));
            order.insert(order.begin() + std::ptrdiff_t(to), moved);
        }
        for (std::size_t k = 0; k < source.size(); ++k) {
            auto const* const was = source[k] == is_new ? nullptr : &before[source[k]];
            if (!was)
                add("insert", child.empty() ? json(boost::json::object{{"at", k}, {"value", after[k]}}) : json(k));
            if (!child.empty())
                compare_below(std::to_string(k), child, inner, was, after[k]);
            else if (was && *was != after[k])
                add("set", after[k]).path.push_back(std::to_string(k));
        }
    }

    /// The elements at both ends stay, and so do the changes that other nodes make in them.
    void compare_lists(std::string_view child, struct_ops const* inner, std::span<json const> before,
                       std::span<json const> after) {
        std::size_t at = 0;
        while (!before.empty() && !after.empty() && before.front() == after.front()) {
            before = before.subspan(1);
            after = after.subspan(1);
            ++at;
        }
        while (!before.empty() && !after.empty() && before.back() == after.back()) {
            before = before.first(before.size() - 1);
            after = after.first(after.size() - 1);
        }
        bool const is_in_place = !child.empty() && before.size() == after.size();
        if (!is_in_place && !before.empty()) add("erase", boost::json::object{{"at", at}, {"count", before.size()}});
        for (std::size_t k = 0; k < after.size(); ++k) {
            if (!is_in_place)
                add("insert",
                    child.empty() ? json(boost::json::object{{"at", at + k}, {"value", after[k]}}) : json(at + k));
            if (!child.empty())
                compare_below(std::to_string(at + k), child, inner, is_in_place ? &before[k] : nullptr, after[k]);
        }
    }

    void compare(std::string_view kind, struct_ops const* inner, json const& before, json const& after) {
        if (before == after) return;
        switch (kind[0]) {
        case 'C':
            return void(add("add", std::int64_t(std::uint64_t(number(after)) - std::uint64_t(number(before)))));
        case 'F':
        case 'D':
        case 'A':
        case 'E':
            if (!before.is_null() || (after != false && after != "")) add("set", after);
            return;
        case 'R':
            return void(add(after.is_null() && kind != "Ra" ? "reset" : "set", after));
        case 'X':
        case 'N':
            if (!before.is_null()) add("reset");
            if (!after.is_null()) add(kind[0] == 'X' ? "raise" : "lower", after);
            return;
        case 'V':
            return void(elements(after).empty() ? add("reset") : add("set", kind == "Vy" ? after.at(0) : after));
        case 'S':
        case 'G':
        case 'W':
            return compare_sets(before, after);
        case 'M':
            return compare_maps(child_kind(kind), inner, before, after);
        case 'L':
            return compare_lists(child_kind(kind), inner, elements(before), elements(after));
        case '{':
            for (auto const& m : inner->members())
                compare_below(name_of(m), m.type->kind(), m.type->nested(), member(before, m.name), after.at(m.name));
            return;
        default:
            return; // the second copy shows that this change is missing
        }
    }
};

[[noreturn]] void throw_cannot_travel(struct_ops const& type, std::string const& field) {
    throw_bad_call("this change of " + printable(type.name() + "." + field) +
                   " cannot be sent to a holder; make it in a function of the sharded space");
}

boost::json::value fields_as_json(object const& o) {
    boost::json::value json;
    o.made_by()->to_json(o.value(), json);
    return json;
}
} // namespace

static pinned copy_for(write_request const& r, bytes_view snapshot, std::int64_t now_ms) {
    auto* const made = read_snapshot(*r.declared, r.key, snapshot, now_ms);
    if (!made) throw boost::system::system_error(crdt_errc::malformed, "a snapshot from a holder");
    allow_changes(*made);
    return {nullptr, made};
}

std::string rehearsal::emptied_field(struct_ops const& type, boost::json::value const& after) const {
    for (auto const& m : type.members()) {
        if (!m.id || first_before_.at(m.name) == first_after_.at(m.name)) continue;
        auto const& old = m.type->kind()[0] == 'R' ? boost::json::value() : first_before_.at(m.name);
        if (rules::is_emptied(old, first_after_.at(m.name), after.at(m.name))) return m.name;
    }
    return {};
}

/// The other state may be the reason for an empty value, so the function gets the first state once more.
void rehearsal::require_kept_values(write_request const& r, boost::json::value const& after,
                                    std::int64_t now_ms) const {
    if (emptied_field(*r.declared, after).empty()) return;
    auto const again = copy_for(r, first_snapshot_, now_ms);
    std::get<rules::filler>(r.change)(again);
    if (auto const field = emptied_field(*r.declared, fields_as_json(object_in(again))); !field.empty())
        rules::throw_emptied(r.declared->name(), field);
}

std::vector<operation> rehearsal::run(write_request const& r, bytes_view snapshot, std::int64_t now_ms) {
    auto const& type = *r.declared;
    auto const changed = copy_for(r, snapshot, now_ms), repeated = copy_for(r, snapshot, now_ms);
    auto const* const fields = object_in(changed).value();
    auto const before = fields_as_json(object_in(changed));
    std::get<rules::filler>(r.change)(changed);
    if (r.action == write_action::create) check_new_object(type, r.key, fields, nullptr);
    auto const after = fields_as_json(object_in(changed));
    if (first_after_.is_null()) {
        first_snapshot_ = snapshot;
        first_before_ = before;
        first_after_ = after;
    } else {
        require_kept_values(r, after, now_ms);
    }

    difference found;
    auto* const second = const_cast<void*>(object_in(repeated).value());
    for (auto const& m : type.members()) {
        if (!m.id) continue;
        auto const first = found.all.size();
        found.add_member(m, rules::field_in(second, m), rules::field_in(fields, m), before.at(m.name),
                         after.at(m.name));
        try {
            for (auto const& one : std::span(found.all).subspan(first)) dunlin::apply(type, second, one);
        } catch (boost::system::system_error const&) { throw_cannot_travel(type, m.name); }
    }
    auto const result = fields_as_json(object_in(repeated));
    for (auto const& m : type.members())
        if (m.id && result.at(m.name) != after.at(m.name)) throw_cannot_travel(type, m.name);
    return std::move(found.all);
}

} // namespace dunlin::service
