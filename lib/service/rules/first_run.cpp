#include "first_run.hpp"
#include "../../../crdt/erase_wins.hpp"
#include "../../../net/explain.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin::rules {

namespace {
using json_value = boost::json::value;

json_value const& part_of(json_value const& whole, std::string_view name) {
    static json_value const none;
    auto const* const found = whole.is_object() ? whole.get_object().if_contains(name) : nullptr;
    return found ? *found : none;
}
} // namespace

/// The creation records these again.
static bool changes_only_marks(object const& o, bool is_own) {
    return o.undeclared() && std::ranges::all_of(*o.undeclared(), [&](auto const& one) {
               return !one.head().dirty || *one.name == origin_line || (is_own && *one.name == created_line);
           });
}

bool is_emptied(json_value const& before, json_value const& first, json_value const& later) {
    if (first.is_string() && later == "") return first != "";
    if (later.is_array() && first.is_array()) {
        auto const &had = first.get_array(), &has = later.get_array();
        auto const is_old = [&](json_value const& one) {
            return before.is_array() && std::ranges::count(before.get_array(), one);
        };
        if (has.empty() || had.empty()) return !std::ranges::all_of(had, is_old);
        auto const is_empty = [](json_value const& one) { return one == ""; };
        return std::ranges::count_if(has, is_empty) > std::ranges::count_if(had, is_empty) ||
               (!is_old(had.back()) && is_emptied({}, had.back(), has.back()));
    }
    if (!later.is_object() || !first.is_object()) return false;
    return std::ranges::any_of(later.get_object(), [&](auto const& member) {
        auto const &old = part_of(before, member.key()), &made = part_of(first, member.key());
        return made.is_null() ? member.key().empty() : made != old && is_emptied(old, made, member.value());
    });
}

void throw_emptied(std::string const& type, std::string const& field) {
    throw_bad_call("the function was retried, and the retry emptied " + printable(type + "." + field) +
                   ", so nothing was changed; the function must copy the values that it captures, not move them");
}

first_run::first_run(space const& in, object const& own) : body_(*in.body()) {
    auto const& turn = body_.turns().changed();
    for (std::size_t k = 0; k < turn.size(); ++k) {
        auto& o = turn[k];
        if (o.was_only_looked_at() || &o == body_.types().schema.get()) continue;
        auto const dirty = o.head().dirty;
        auto const* const life = o.made_by()->life_in(o.value());
        // An erase does more than to change fields.
        bool const is_plain =
            !(dirty & header::erased) && (!(dirty & header::undeclared_left) || changes_only_marks(o, &o == &own));
        body_.objects().pin(o);
        all_.push_back({pinned(in.body(), &o), &o, is_plain ? o.made_by()->redo(o.value()) : redo_step(), dirty,
                        life && !life->beginning() && &o != &own ? life->shown() : 0});
        o.made_by()->to_json(o.value(), all_.back().after);
    }
}

std::string first_run::state_of(object const& o) const {
    return o.shows() ? body_.types().codec.encode_for_peers(o)
                     : std::string(o.made_by()->is_blank(o.value()) ? "" : "-");
}

void first_run::undone() {
    for (auto& one : all_) {
        one.state_before = state_of(*one.at);
        one.at->made_by()->to_json(one.at->value(), one.before);
    }
}

bool first_run::can_repeat() const {
    return std::ranges::all_of(all_, [&](auto const& one) {
        return one.redo && !one.at->head().dirty && state_of(*one.at) == one.state_before;
    });
}

void first_run::repeat() const {
    for (auto const& one : all_) {
        if (one.new_life) body_.turns().begin_life(*one.at, one.new_life);
        one.redo(one.at->value());
    }
}

void first_run::require_kept_values() const {
    auto const& turn = body_.turns().changed();
    std::vector<object*> others;
    for (std::size_t k = 0; k < turn.size(); ++k)
        if (!std::ranges::count(all_, &turn[k], &changed_object::at)) others.push_back(&turn[k]);
    for (auto const& one : all_) {
        // A function that makes objects gets new keys in each run, so these are matched by their order.
        auto const twin = one.at->live() ? others.end() : std::ranges::find(others, one.at->type(), &object::type);
        auto& o = twin == others.end() ? *one.at : **twin;
        if (twin != others.end()) others.erase(twin);
        if (!o.in_turn || !o.live()) continue;
        boost::json::value now;
        o.made_by()->to_json(o.value(), now);
        for (auto const& m : o.made_by()->members()) {
            // Assigning an empty text or collection to an empty one is no change.
            auto const written = m.type->kind()[0] == 'R' ? one.members & o.head().dirty : one.members;
            if (!m.id || !(written & header::bit(m.number))) continue;
            auto const& before =
                m.type->kind()[0] == 'R' ? json_value() : one.before.at(m.name); // a value is set as a whole
            if (is_emptied(before, one.after.at(m.name), now.at(m.name))) throw_emptied(o.type()->name, m.name);
        }
    }
}

} // namespace dunlin::rules
