// Operations by name give the same entries as calls of the fields' functions, in random histories.
#include "everything.hpp"
#include <gtest/gtest.h>

namespace operation_histories_test {
using namespace by_name;

struct both_ways {
    std::function<void(everything&)> call;
    std::string operation;
};

namespace {
std::string operation_text(std::string const& name, std::string const& path, std::string const& value) {
    return R"({"op":")" + name + R"(","path":"/)" + path + R"(","value":)" + value + "}";
}

/// Returns one change of a counter, flag or register, as a call and as an operation. `which` (0 to 10) selects it.
both_ways change_of_a_value(unsigned which, int n, std::string key, bool on) {
    auto number = std::to_string(n), text = '"' + key + '"', yes = std::string(on ? "true" : "false");
    switch (which) {
    case 0:
        return {[=](auto& x) { x.hits += n; }, operation_text("add", "hits", number)};
    case 1:
        return {[=](auto& x) { x.hits.reset(); }, operation_text("reset", "hits", "null")};
    case 2:
        return {[=](auto& x) { x.open = on; }, operation_text("set", "open", yes)};
    case 3:
        return {[=](auto& x) { x.allowed = on; }, operation_text("set", "allowed", yes)};
    case 4:
        return {[=](auto& x) { x.allowed.reset(); }, operation_text("reset", "allowed", "null")};
    case 5:
        return {[=](auto& x) { x.title = key; }, operation_text("set", "title", text)};
    case 6:
        return {[=](auto& x) { x.title.reset(); }, operation_text("reset", "title", "null")};
    case 7:
        return {[=](auto& x) { x.address = key; }, operation_text("set", "address", text)};
    case 8:
        return {[=](auto& x) { x.most.raise(n); }, operation_text("raise", "most", number)};
    case 9:
        return {[=](auto& x) { x.least.lower(n); }, operation_text("lower", "least", number)};
    default:
        return {[=](auto& x) { x.least.reset(); }, operation_text("reset", "least", "null")};
    }
}

/// Returns one change of a set or map, as a call and as an operation. `which` (11 to 23) selects it.
both_ways change_of_a_set_or_map(unsigned which, int n, std::string key, bool on) {
    auto number = std::to_string(n), text = '"' + key + '"', yes = std::string(on ? "true" : "false");
    switch (which) {
    case 11:
        return {[=](auto& x) { x.tags.insert(key); }, operation_text("insert", "tags", text)};
    case 12:
        return {[=](auto& x) { x.tags.erase(key); }, operation_text("erase", "tags", text)};
    case 13:
        return {[=](auto& x) { x.tags.clear(); }, operation_text("clear", "tags", "null")};
    case 14:
        return {[=](auto& x) { x.banned.insert(n); }, operation_text("insert", "banned", number)};
    case 15:
        return {[=](auto& x) { x.banned.erase(n); }, operation_text("erase", "banned", number)};
    case 16:
        return {[=](auto& x) { x.banned.clear(); }, operation_text("clear", "banned", "null")};
    case 17:
        return {[=](auto& x) { x.banned.reset(); }, operation_text("reset", "banned", "null")};
    case 18:
        return {[=](auto& x) { x.votes[key] += n; }, operation_text("add", "votes/" + key, number)};
    case 19:
        return {[=](auto& x) { x.votes.erase(key); }, operation_text("erase", "votes", text)};
    case 20:
        return {[=](auto& x) { x.bag[key]->runes.insert(key); },
                operation_text("insert", "bag/" + key + "/runes", text)};
    case 21:
        return {[=](auto& x) { x.bag.clear(); }, operation_text("clear", "bag", "null")};
    case 22:
        return {[=](auto& x) { x.nested[key][on] = on; }, operation_text("set", "nested/" + key + "/" + yes, yes)};
    default:
        return {[=](auto& x) { x.seen.insert(key); }, operation_text("insert", "seen", text)};
    }
}
} // namespace

both_ways any_change(chance& c) {
    auto n = int(draw(c, 5)) - 2;
    auto key = pick(c, "a", "b", "a key that is too long to stand inline");
    auto on = draw(c, 2) == 0;
    auto which = draw(c, 24);
    return which <= 10 ? change_of_a_value(which, n, key, on) : change_of_a_set_or_map(which, n, key, on);
}

/// Three replicas have the same writer id. The first is changed by function calls, the second by name, and the third by
/// name without declaring the struct. All three also absorb another writer's entries. Their entries must be equal.
TEST(operation_histories, give_the_same_entries_as_functions) {
    for (unsigned seed = 0; seed < 60; ++seed) {
        chance c(seed);
        named_replica<everything> called(true), named(true), unknown(false);
        replica peer(writer(2), {&dunlin::struct_of<everything>()});
        std::vector<named_replica<everything>*> const all{&called, &named, &unknown};
        for (unsigned step = 1; step < 40; ++step) {
            std::vector<both_ways> turn;
            for (unsigned n = draw(c, 4) + 1; n; --n) turn.push_back(any_change(c));
            if (draw(c, 3) == 0) {
                peer.clock = step;
                auto e = peer.turn([&] {
                    for (auto& change : turn) change.call(peer.get<everything>());
                });
                for (auto s : all) ASSERT_TRUE(!e || s->r.absorb(*e) == absorbed::yes);
                continue;
            }
            bool keep = draw(c, 4);
            std::vector<std::optional<entry>> made;
            for (auto s : all) {
                s->r.clock = step;
                made.push_back(s->r.atomic([&] {
                    for (auto& change : turn)
                        s == &called ? change.call(s->r.get<everything>()) : s->apply(change.operation);
                    return keep;
                }));
            }
            for (std::size_t k = 1; k < all.size(); ++k) {
                ASSERT_EQ(bool(made[0]), bool(made[k])) << "seed " << seed << ", step " << step;
                ASSERT_TRUE(!made[0] || made[0]->deltas == made[k]->deltas) << "seed " << seed << ", step " << step;
                ASSERT_EQ(called.r.save(), all[k]->r.save()) << "seed " << seed << ", step " << step;
            }
            if (made[0] && draw(c, 2)) peer.absorb(*made[0]);
        }
    }
}

} // namespace operation_histories_test
