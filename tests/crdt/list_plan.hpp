// Plan: an object with a list of values and a list of structs, and two replicas of it.
#pragma once
#include "play.hpp"
#include <dunlin/crdt/counter.hpp>
#include <dunlin/crdt/expiry.hpp>
#include <dunlin/crdt/flag.hpp>
#include <dunlin/crdt/latest.hpp>
#include <dunlin/crdt/list.hpp>
#include <gtest/gtest.h>

namespace list_plan {
using namespace rig;

struct task {
    dunlin::latest<std::string> title;
    dunlin::counter votes;
    dunlin::flag done;
    dunlin::expiry ends;
};
DUNLIN_OBJECT_AS("list_task", task, title, votes, done, ends)

struct plan {
    dunlin::list<std::string> words;
    dunlin::list<task> tasks;
};
DUNLIN_OBJECT_AS("list_plan", plan, words, tasks)

inline std::vector<dunlin::struct_ops const*> const types = {&dunlin::struct_of<plan>()};

template <class List> std::string all_of(List const& l) {
    std::string all;
    for (auto x : l) all += std::string(x) + " ";
    return all;
}

/// Erases what has expired, as the space of this replica would do long after the deadlines.
inline dunlin::expiry_walk sweep(replica& r, std::size_t most = 1000, std::int64_t later_by_ms = 0) {
    auto goes_at = [later_by_ms](std::int64_t at, auto&, bool) { return at + later_by_ms; };
    dunlin::expiry_walk e{0, rig::object::wall_ms, goes_at, most};
    r.at().type().end(r.at().value(), e);
    return e;
}

struct two {
    replica a{writer(1), types, 2}, b{writer(2), types};
    plan &x = a.get<plan>(), &y = b.get<plan>();

    explicit two(std::initializer_list<char const*> words) {
        b.absorb(*a.turn([&] {
            for (auto word : words) {
                x.words.push_back(word);
                x.tasks.push_back().title = word;
            }
        }));
    }
    /// Runs f on a and g on b concurrently. Then the replicas exchange their changes, as states or as entries.
    template <class F, class G> void at_once(F f, G g, bool by_states) {
        auto one = *a.turn([&] { f(x); });
        auto other = *b.turn([&] { g(y); });
        if (by_states) {
            auto s = a.save(), t = b.save();
            a.join(t);
            b.join(s);
        } else {
            a.absorb(other);
            b.absorb(one);
        }
        EXPECT_EQ(a.save(), b.save());
    }
    std::string titles() const {
        std::string all;
        for (auto& t : std::as_const(y.tasks)) all += t.title.value() + " ";
        return all;
    }
};

} // namespace list_plan
