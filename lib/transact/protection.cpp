// Protection: decides whether an object may be erased, before anything is. It reads only the keys of the objects that
// its cascades will erase, so their number does not matter. An object that goes with it protects nothing.
#include "../../net/explain.hpp"
#include "../service/rules/references.hpp"
#include "attempt.hpp"

namespace dunlin::transacting {

namespace {
/// The references of transactional objects that lead to a type, directly or through cascades. By their target.
using reference_graph = std::map<std::string, std::vector<rules::scoped_field>>;

bool protects(rules::scoped_field const& one) { return one.member->rules->with_target == on_erase::protect; }

/// It is empty if none of them protects.
awaitable<reference_graph> references_below(space main, space home, std::string root) {
    reference_graph found;
    bool has_protector = false;
    for (std::vector<std::string> types{root}; !types.empty();) {
        auto const type = std::move(types.back());
        types.pop_back();
        if (!found.try_emplace(type).second) continue;
        auto const children = co_await rules::run_at(main, home.executor(), rules::followers_of(home, type));
        if (!children.undeclared_protector.empty() && type == root)
            throw_bad_call("objects of " + printable(children.undeclared_protector) + " may protect this " +
                           printable(type) + "; erase it at a node that has declared both types");
        if (!children.undeclared_protector.empty())
            throw_bad_call("objects of " + printable(children.undeclared_protector) + " may protect a " +
                           printable(type) + " of this " + printable(root) +
                           "; erase it at a node that has declared these types");
        for (auto const& one : children.known) {
            if (!one.type->is_transactional() || one.member->rules->with_target == on_erase::set_none) continue;
            found[type].push_back(one);
            has_protector = has_protector || protects(one);
            if (!protects(one)) types.push_back(one.type->name());
        }
    }
    if (!has_protector) found.clear();
    co_return found;
}
} // namespace

awaitable<void> attempt::require_unprotected(copy& one) {
    constexpr std::size_t keys_at_once = 1000, objects_max = 1'000'000;
    auto const& root = one->type.name;
    auto const graph = co_await references_below(main_, rules::space_beside(one.in), root);
    if (graph.empty()) co_return;
    std::map<std::string, std::set<std::string>> erased; // by type
    std::deque<std::pair<std::string, std::vector<std::string>>> unvisited;
    std::vector<std::pair<rules::scoped_field, std::vector<std::string>>> protectors;
    std::size_t count = 0;
    auto const add = [&](std::string const& type, std::vector<std::string> const& keys) {
        for (auto const& key : keys) {
            if (!erased[type].insert(key).second) continue;
            if (unvisited.empty() || unvisited.back().first != type || unvisited.back().second.size() == keys_at_once)
                unvisited.emplace_back().first = type;
            unvisited.back().second.push_back(key);
        }
    };
    auto const refuse = [&](rules::scoped_field const& by) {
        throw boost::system::system_error(node_errc::is_protected,
                                          printable(root) + " '" + printable(one->get().key) + "', by " +
                                              printable(by.type->name() + "." + by.member->name));
    };
    for (add(root, {one->get().key}); !unvisited.empty();) {
        auto const targets = std::move(unvisited.front());
        unvisited.pop_front();
        for (auto const& by : graph.at(targets.first)) {
            bool const stays = !graph.contains(by.type->name());
            std::vector<std::string> values;
            for (auto const& key : targets.second) values.push_back(rules::reference_to(*by.member, key));
            auto const limit = stays ? 1 : objects_max - count + 1;
            auto keys = co_await keys_with_any(by, std::move(values), limit);
            if (stays && !keys.empty()) refuse(by);
            if ((count += keys.size()) > objects_max)
                throw boost::system::system_error(reworded(
                    node_errc::turn_too_large, "more than a million objects depend on this " + printable(root) +
                                                   ", and some may be protected; erase a part of them first"));
            protects(by) ? void(protectors.emplace_back(by, std::move(keys))) : add(by.type->name(), keys);
        }
    }
    for (auto const& [by, keys] : protectors)
        for (auto const& key : keys)
            if (!erased[by.type->name()].contains(key)) refuse(by);
}

/// True if a cascade is still to erase the object. The other changes of its ancestors need not cause a conflict.
awaitable<bool> attempt::is_left_for_later(query_scope in, pinned one, unsigned levels_left) {
    auto const& o = object_in(one);
    auto const home = rules::space_beside(in);
    for (auto const& m : o.made_by()->members()) {
        if (!levels_left || !m.is_guarded() || m.rules->cascade_from.empty() ||
            m.rules->with_target != on_erase::cascade)
            continue;
        auto const& type = m.rules->cascade_from;
        auto const key = rules::target_key(m, rules::value_in(o.value(), m));
        auto const places = co_await rules::run_at(main_, home.executor(), rules::scopes_of_target(home, type));
        auto const& there = places.front();
        auto const* const ops = co_await rules::run_at(main_, there.executor(), struct_in(there, type));
        if (places.size() > 1 || !ops || !ops->is_transactional() || !rules::can_be_key(key)) continue;
        note_read(late_children_name, type);
        auto const own = copies_.find(name_in(place_of(there), type, 'o', key));
        auto parent = own == copies_.end() ? pinned() : own->second.object;
        if (parent.is_empty()) {
            auto const found = co_await fetch(there, type, key);
            advance();
            if (shared_->writing(name_in(place_of(there), type, 'o', key)))
                continue; // it is being made, or it conflicts
            parent = copy_from(space_of(there, key), *ops, key, found.state);
        }
        if (rules::has_lost_target(o, m, rules::name_of(there), object_in(parent))) co_return true;
        bool const is_doomed = co_await is_left_for_later(there, parent, levels_left - 1);
        if (is_doomed) co_return true;
    }
    co_return false;
}

} // namespace dunlin::transacting
