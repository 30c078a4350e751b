// The patches that a watch sends (RFC 6902).
#include <boost/json.hpp>
#include <dunlin/crdt/json/json_patch.hpp>
#include <gtest/gtest.h>
#include <random>

namespace json_patches {
namespace {
namespace json = boost::json;

json::array patched(json::array list, json::array const& patch) {
    for (auto const& one : patch) {
        auto const at = std::stoul(std::string(one.at("path").as_string()).substr(1));
        EXPECT_LT(at, list.size() + (one.at("op") == "add"));
        if (one.at("op") != "add") list.erase(list.begin() + at);
        if (one.at("op") != "remove") list.insert(list.begin() + at, one.at("value"));
    }
    return list;
}

TEST(a_json_patch, of_a_list_gives_the_new_list_and_is_about_as_long_as_the_edits) {
    std::mt19937 chance(1); // NOLINT(cert-msc32-c,cert-msc51-cpp): a test must be repeatable
    for (int round = 0; round < 500; ++round) {
        json::array before;
        for (auto k = chance() % 200; k--;) before.emplace_back(chance() % (round % 2 ? 3 : 1000));
        auto after = before;
        auto const edits = chance() % 6;
        for (auto k = edits; k--;) {
            auto const at = chance() % (after.size() + 1);
            at < after.size() && chance() % 2 ? after.erase(after.begin() + at) : after.insert(after.begin() + at, k);
        }
        auto const patch = dunlin::json_patch(before, after);
        ASSERT_EQ(patched(before, patch), after) << round;
        ASSERT_LE(patch.size(), edits) << round;
    }
}

} // namespace
} // namespace json_patches
