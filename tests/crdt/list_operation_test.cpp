// Changing a list by name gives the same entries as calling its functions, even if the program does not declare it.
#include "everything.hpp"
#include <dunlin/crdt/list.hpp>
#include <gtest/gtest.h>

namespace list_operation_test {
using namespace by_name;

struct step {
    dunlin::latest<std::string> title;
    dunlin::counter votes;
};
DUNLIN_OBJECT_AS("list_step", step, title, votes)
struct route {
    dunlin::list<std::string> stops;
    dunlin::list<color> colors;
    dunlin::list<step> steps;
    dunlin::map<std::string, dunlin::list<int>> times;
};
DUNLIN_OBJECT_AS("list_route", route, stops, colors, steps, times)

struct list_operation : ::testing::Test {
    dunlin::kind_registry kinds;
    dunlin::struct_ops nothing{"list_route"};
    replica calls{writer(1), {&dunlin::struct_of<route>()}};
    std::unique_ptr<replica> named, unaware;

    list_operation() {
        for (auto type : {&dunlin::struct_of<route>(), &dunlin::struct_of<step>()})
            for (auto& m : type->members()) must(kinds.add(type->name(), m.name, m.type->kind()), m.type->kind());
        named = std::make_unique<replica>(writer(1), std::vector{&dunlin::struct_of<route>()}, 3, &kinds);
        unaware = std::make_unique<replica>(writer(1), std::vector<dunlin::struct_ops const*>{&nothing}, 1, &kinds);
    }
    static void apply(replica& r, std::string_view operations, dunlin::kind_registry const& kinds) {
        for (auto& o : read_operations(operations)) dunlin::apply(r.at().type(), r.at().value(), o, &kinds);
    }
    template <class F> void same(F call, std::string_view operations) {
        auto one = calls.turn([&] { call(calls.get<route>()); });
        for (auto r : {named.get(), unaware.get()}) {
            auto other = r->turn([&] { apply(*r, operations, kinds); });
            ASSERT_TRUE(one && other) << operations;
            EXPECT_EQ(one->deltas, other->deltas) << operations;
            EXPECT_EQ(r->save(), calls.save()) << operations;
        }
    }
    std::string refusal(std::string_view operation) {
        auto before = named->save();
        try {
            apply(*named, operation, kinds);
            return {};
        } catch (boost::system::system_error const& e) {
            EXPECT_EQ(e.code(), crdt_errc::bad_operation);
            EXPECT_EQ(named->save(), before);
            return e.what();
        }
    }
};

TEST_F(list_operation, does_what_the_function_does) {
    same([](route& r) { r.stops.push_back("Oslo"); }, R"({"op":"push_back","path":"/stops","value":"Oslo"})");
    same([](route& r) { r.stops.insert(0, "Moss"); },
         R"({"op":"insert","path":"/stops","value":{"at":0,"value":"Moss"}})");
    same([](route& r) { r.stops[1] = "Voss"; }, R"({"op":"set","path":"/stops/1","value":"Voss"})");
    same([](route& r) { r.stops.move(1, 0); }, R"({"op":"move","path":"/stops","value":{"from":1,"to":0}})");
    same([](route& r) { r.stops.erase(1); }, R"({"op":"erase","path":"/stops","value":1})");
    same([](route& r) { r.colors.push_back(color::green); }, R"({"op":"push_back","path":"/colors","value":1})");
    same([](route& r) { r.steps.push_back().title = "go"; },
         R"([{"op":"push_back","path":"/steps"},{"op":"set","path":"/steps/0/title","value":"go"}])");
    same([](route& r) { r.steps.insert(0).votes += 2; },
         R"([{"op":"insert","path":"/steps","value":0},{"op":"add","path":"/steps/0/votes","value":2}])");
    same([](route& r) { r.steps.erase(0, 2); }, R"({"op":"erase","path":"/steps","value":{"at":0,"count":2}})");
    same([](route& r) { r.times["x"].push_back(7); }, R"({"op":"push_back","path":"/times/x","value":7})");
    same([](route& r) { r.times["x"].clear(); }, R"({"op":"clear","path":"/times/x"})");
    EXPECT_EQ(dunlin::json_text(named->json()), R"({"stops":["Voss"],"colors":[1],"steps":[],"times":{}})");
}

TEST_F(list_operation, says_what_is_wrong) {
    for (auto [operation, problem] : std::vector<std::pair<char const*, char const*>>{
             {R"({"op":"push_back","path":"/stops","value":5})", "string"},
             {R"({"op":"insert","path":"/stops","value":"x"})", R"({"at":2,"value":"x"})"},
             {R"({"op":"insert","path":"/stops","value":{"at":1,"value":"x"}})", "no position 1"},
             {R"({"op":"erase","path":"/stops","value":0})", "no position 0"},
             {R"({"op":"set","path":"/stops/x","value":"x"})", "not a position"},
             {R"({"op":"set","path":"/stops/0","value":"x"})", "no position 0"},
             {R"({"op":"set","path":"/steps/0/title","value":"x"})", "no position 0"},
             {R"({"op":"sort","path":"/stops"})", "push_back, insert, erase, move, clear"}})
        EXPECT_NE(refusal(operation).find(problem), std::string::npos) << operation << ": " << refusal(operation);
}

TEST_F(list_operation, a_program_without_the_field_keeps_and_joins_it) {
    replica strange(writer(2), {&nothing}, 2, &kinds), other(writer(3), {&dunlin::struct_of<route>()}, 0, &kinds);
    auto e = *calls.turn([&] {
        auto& r = calls.get<route>();
        for (auto stop : {"a", "b", "c"}) r.stops.push_back(stop);
        r.steps.push_back().votes += 1;
        r.stops.move(2, 0);
    });
    EXPECT_EQ(strange.absorb(e), absorbed::yes);
    EXPECT_EQ(strange.save(), calls.save());
    other.join(strange.save());
    EXPECT_EQ(other.json(), calls.json());
}
} // namespace list_operation_test
