// A cluster with a member that lies, and the deltas that this member forges.
#pragma once
#include "enemy.hpp"

namespace enemy_tests {

using namespace clusters;
using forged::entry_of;

using dunlin::encoder;
using dunlin::head;
using dunlin::node;
using dunlin::series;

constexpr std::uint64_t far_number = dunlin::dot::number_max;

/// Three honest nodes that have written, each linked to the others, and an enemy that they have not met.
struct besieged {
    cluster c;
    enemy bad;
    besieged(std::uint64_t s) : c(3, seed(s)), bad(c) {
        for (std::size_t i : {0, 1, 2})
            change(
                c, i, "p",
                [i](player& p) {
                    p.score += 10;
                    p.name = "n" + std::to_string(i);
                    p.friends.insert("x");
                    p.bag["sword"] += 1;
                    p.online.enable();
                },
                true);
        EXPECT_SETTLES(c);
    }
    /// A new entry of `author` that depends on all entries that node 0 has seen.
    entry_of seen(writer_id const& author) {
        entry_of e(author);
        auto& known = main_of(c, 0).known();
        for (std::uint32_t s = 0; s < known.size(); ++s)
            if (known[s].number && known.table().id(s) != author) e.depends(known.table().id(s), known[s].number);
        return e;
    }
    /// Checks that the cluster still works: every node writes, all nodes converge, and no honest writer is frozen.
    void go_on() {
        auto before = score(c, 0, "after");
        for (std::size_t i : {0, 1, 2}) change(c, i, "after", [](player& p) { p.score += 1; });
        ASSERT_SETTLES(c);
        for (std::size_t i : {0, 1, 2}) EXPECT_EQ(score(c, i, "after"), before + 3) << i;
        for (std::size_t i : {0, 1, 2})
            for (std::size_t k : {0, 1, 2}) EXPECT_FALSE(main_of(c, i).machine().frozen(writer_at(c, k))) << i << k;
    }
};

/// A set's delta that erases "x" as `writer` inserted it up to entry `number`. removals() has deltas for other types.
inline std::string erasing(std::uint64_t writer, std::uint64_t number) {
    encoder e;
    e.u(2);
    e.bytes("x");
    e.u(2);
    e.u(writer);
    e.u(number);
    return e.take();
}
/// For each field type, a function (writer, number) that makes a delta. The delta removes what `writer` wrote up to
/// entry `number`.
inline std::map<std::string, std::function<std::string(std::uint64_t, std::uint64_t)>> removals() {
    return {{"name:Rs",
             [](auto w, auto n) {
                 encoder e;
                 e.u(2);
                 e.u(w);
                 e.u(n);
                 return e.take();
             }},
            {"online:F",
             [](auto w, auto n) {
                 encoder e;
                 e.u(2);
                 e.u(w);
                 e.u(n);
                 return e.take();
             }},
            {"friends:Ss", erasing},
            {"score:C",
             [](auto w, auto n) {
                 encoder e;
                 e.u(4);
                 e.u(w);
                 e.u(n);
                 e.u(0);
                 e.i(10);
                 return e.take();
             }},
            {"bag:MsC", [](auto w, auto n) {
                 encoder e;
                 e.u(2);
                 e.bytes("sword");
                 e.u(4);
                 e.u(w);
                 e.u(n);
                 e.u(0);
                 e.i(1);
                 return e.take();
             }}};
}
inline std::string named(std::string_view text, std::uint64_t ahead = 0) {
    encoder e;
    e.u(1);
    e.u(ahead);
    e.bytes(text);
    return e.take();
}
inline std::string adding(std::int64_t sum) {
    encoder e;
    e.u(3);
    e.i(sum);
    return e.take();
}

} // namespace enemy_tests
