#include "rehearsal.hpp"
#include "../../../crdt/counter.hpp"
#include "../../../crdt/disable_wins_flag.hpp"
#include "../../../crdt/json/json_text.hpp"
#include "../../../crdt/turn_marks.hpp"
#include "../../../crdt/type/description.hpp"
#include "../../../crdt/type/register_ops.hpp"
#include "../../../net/explain.hpp"
#include "../../space/core/object/snapshots.hpp"
#include "../../space/core/schema/shapes.hpp"
#include "../rules/steps.hpp"

namespace dunlin::service {

namespace {
/// Finds the operations that repeat the changes of the running turn. A change counts even if it does not show, because
/// it may win over a concurrent one. In each function, `old` is the field as it was, or null inside of a new element.
class difference {
public:
    std::vector<operation> all;

    void follow_member(struct_ops::member const& m, void const* old, void const* now) {
        follow_below(json_name(m.name + ":" + m.type->kind()), *m.type, old ? field_in(old, m) : nullptr,
                     field_in(now, m));
    }

private:
    using json = boost::json::value;
    std::vector<std::string> path_;

    template <class T> static T const& as(void const* v) { return *static_cast<T const*>(v); }
    static void const* field_in(void const* v, struct_ops::member const& m) {
        return static_cast<char const*>(v) + m.offset;
    }
    static std::int64_t number(json const& v) { return v.is_null() ? 0 : v.to_number<std::int64_t>(); }
    static json json_of(type_ops const& type, void const* v) {
        json out;
        if (v) type.to_json(v, out);
        return out;
    }

    operation& add(char const* name, json argument = {}) {
        return all.emplace_back(operation{path_, name, std::move(argument), true, true});
    }

    void follow_below(std::string name, type_ops const& type, void const* old, void const* now) {
        path_.push_back(std::move(name));
        follow(type, old, now);
        path_.pop_back();
    }

    void follow(type_ops const& type, void const* old, void const* now) {
        auto const letter = type.kind()[0];
        if (letter == '{') {
            for (auto const& m : type.nested()->members())
                if (m.id) follow_member(m, old, now);
            return;
        }
        if (!as<field>(now).is_dirty()) return;
        switch (letter) {
        case 'C':
            return follow_counter(type, old, now);
        case 'D':
            if (!as<disable_wins_flag>(now).was_reset()) return void(add("set", json_of(type, now)));
            if (old) add("reset");
            return;
        case 'F':
            if (old || type.live(now)) add("set", json_of(type, now));
            return;
        case 'R':
            if (register_ops::is_written(now))
                add("set").bytes = static_cast<register_ops const&>(type).shown(now); // more exact than its JSON
            else if (old)
                add("reset");
            return;
        case 'V':
            if (auto const values = json_of(type, now); !values.as_array().empty())
                add("set", type.kind() == "Vy" ? values.at(0) : values);
            else if (old)
                add("reset");
            return;
        case 'S':
        case 'G':
            return follow_set(type, old, turn_marks::changes(as<set_body>(now)));
        case 'W':
            return follow_set(type, old, turn_marks::changes(as<remove_wins_body>(now)));
        case 'M':
            return follow_map(type, static_cast<map_body const*>(old), as<map_body>(now));
        case 'L':
            return follow_list(type, static_cast<list_body const*>(old), as<list_body>(now));
        default:
            return compare(letter, json_of(type, old), json_of(type, now));
        }
    }

    void follow_counter(type_ops const& type, void const* old, void const* now) {
        bool const was_reset = as<counter>(now).was_reset();
        if (was_reset && old) add("reset");
        auto const before = number(json_of(type, was_reset ? nullptr : old)), after = number(json_of(type, now));
        if (before != after || type.live(now)) add("add", std::int64_t(std::uint64_t(after) - std::uint64_t(before)));
    }

    void follow_set(type_ops const& type, void const* old, turn_marks::of_set const& changes) {
        auto const kind = type.kind()[1];
        if (changes.was_emptied && old) add(type.kind()[0] == 'W' ? "reset" : "clear");
        for (auto const one : changes.erased) value_to_json(kind, one, add("erase").argument);
        for (auto const one : changes.inserted) value_to_json(kind, one, add("insert").argument);
    }

    void follow_map(type_ops const& type, map_body const* old, map_body const& now) {
        for (auto const& one : turn_marks::changes(now)) {
            auto const name = value_to_key(type.kind()[1], one.key);
            auto const* was = old ? turn_marks::child_of(*old, one.key) : nullptr;
            bool const is_shown = turn_marks::child_of(now, one.key);
            bool const was_erased =
                one.type->kind()[0] == '{' && (static_cast<header const*>(one.value)[-1].dirty & header::erased);
            if (was && (was_erased || !is_shown)) {
                add("erase", json(name));
                was = nullptr;
            }
            // An empty child may have a disable or an erase that must win. One that has expired needs nothing more.
            if (is_shown || !one.type->live(one.value)) follow_below(name, *one.type, was, one.value);
        }
    }

    /// Matches the elements by their names, so those that the function has not touched are not sent.
    void follow_list(type_ops const& type, list_body const* old, list_body const& now) {
        constexpr auto is_new = std::size_t(-1);
        auto const old_size = old ? old->size() : 0;
        std::map<list_cursor::name, std::size_t> had;
        for (std::size_t k = 0; k < old_size; ++k) had[old->cursor(k).element()] = k;
        std::vector<std::size_t> source, order; // old positions: of each element, and of those at the holder
        for (std::size_t k = 0; k < now.size(); ++k) {
            auto const found = had.extract(now.cursor(k).element());
            source.push_back(found ? found.mapped() : is_new);
            if (found) order.push_back(found.mapped());
        }
        auto wanted = order;
        std::ranges::sort(order);
        for (std::size_t k = order.size() + 1, end = old_size; k--; end = k ? order[k - 1] : 0)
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
        if (child_kind(type.kind()).empty()) {
            auto const before = json_of(type, old), after = json_of(type, &now);
            for (std::size_t k = 0; k < source.size(); ++k) {
                if (source[k] == is_new)
                    add("insert", boost::json::object{{"at", k}, {"value", after.at(k)}});
                else if (before.at(source[k]) != after.at(k))
                    add("set", after.at(k)).path.push_back(std::to_string(k));
            }
            return;
        }
        for (std::size_t k = 0; k < source.size(); ++k) {
            if (source[k] == is_new) add("insert", json(k));
            auto const* const was = source[k] == is_new ? nullptr : turn_marks::child_of(*old, source[k]).value;
            if (auto const one = turn_marks::child_of(now, k); one.value)
                follow_below(std::to_string(k), *one.type, was, one.value);
        }
    }

    /// For the other kinds. Null stands for an empty field.
    void compare(char letter, json const& before, json const& after) {
        if (before == after) return;
        switch (letter) {
        case 'A':
        case 'E':
            if (!before.is_null() || after != "") add("set", after);
            return;
        case 'X':
        case 'N':
            if (!before.is_null()) add("reset");
            if (!after.is_null()) add(letter == 'X' ? "raise" : "lower", after);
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

static pinned copy_for(write_request const& r, bytes_view snapshot, std::int64_t now_ms, peer_rules const* peers) {
    auto* const made = read_snapshot(*r.declared, r.key, snapshot, now_ms);
    if (!made) throw boost::system::system_error(crdt_errc::malformed, "a snapshot from a holder");
    allow_changes(*made, peers);
    return {nullptr, made};
}

std::vector<operation> rehearse(write_request const& r, bytes_view snapshot, std::int64_t now_ms,
                                peer_rules const* peers) {
    auto const& type = *r.declared;
    auto const changed = copy_for(r, snapshot, now_ms, peers), repeated = copy_for(r, snapshot, now_ms, nullptr);
    auto const* const fields = object_in(changed).value();
    std::get<rules::filler>(r.change)(changed);
    if (r.action == write_action::create) check_new_object(type, r.key, fields, nullptr);
    auto const after = fields_as_json(object_in(changed));

    difference found;
    auto* const second = const_cast<void*>(object_in(repeated).value());
    for (auto const& m : type.members()) {
        if (!m.id) continue;
        auto const first = found.all.size();
        found.follow_member(m, second, fields);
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
