// Operations by name: which ones each type accepts and refuses, on declared and on undeclared fields.
#include "everything.hpp"
#include <gtest/gtest.h>

namespace operation_test {
using namespace by_name;

struct example {
    char const *field, *operation, *result;
    // True if the operation works only on a declared field, because the JSON alone does not give the value's type.
    bool only_declared = false;
};

std::vector<example> const examples = {
    {"hits", R"({"op":"add","path":"/hits","value":5})", "5"},
    {"hits", R"({"op":"add","path":"hits","value":-7})", "-2"},
    {"hits", R"({"op":"reset","path":"/hits"})", "0"},
    {"open", R"({"op":"set","path":"/open","value":true})", "true"},
    {"open", R"({"op":"disable","path":"/open"})", "false"},
    {"open", R"({"op":"enable","path":"/open"})", "true"},
    {"allowed", R"({"op":"enable","path":"/allowed"})", "true"},
    {"allowed", R"({"op":"set","path":"/allowed","value":false})", "false"},
    {"allowed", R"({"op":"reset","path":"/allowed"})", "false"},
    {"title", R"({"op":"set","path":"/title","value":"Ænglisc \u0001"})", R"("Ænglisc \u0001")"},
    {"title", R"({"op":"set","path":"/title","value":{"$bytes":"/wA="}})", R"({"$bytes":"/wA="})"},
    {"title", R"({"op":"reset","path":"/title"})", "null"},
    {"small", R"({"op":"set","path":"/small","value":-128})", "-128"},
    {"large", R"({"op":"set","path":"/large","value":18446744073709551615})", "18446744073709551615"},
    {"ratio", R"({"op":"set","path":"/ratio","value":0.1234567890123456789})", "0.12345678901234568"},
    {"ratio", R"({"op":"set","path":"/ratio","value":3})", "3"},
    {"ratio", R"({"op":"set","path":"/ratio","value":"-Infinity"})", R"("-Infinity")"},
    {"paint", R"({"op":"set","path":"/paint","value":1})", "1"},
    {"raw", R"({"op":"set","path":"/raw","value":{"$bytes":"AAEC"}})", R"({"$bytes":"AAEC"})"},
    {"list", R"({"op":"set","path":"/list","value":[3,-1]})", "[3,-1]", true},
    {"list", R"({"op":"set","path":"/list","value":[]})", "[]", true},
    {"place", R"({"op":"set","path":"/place","value":{"y":1,"x":2,"name":"here"}})", R"({"name":"here","x":2,"y":1})",
     true},
    {"place", R"({"op":"set","path":"/place","value":{"x":3}})", R"({"name":"","x":3,"y":0})", true},
    {"places", R"({"op":"set","path":"/places","value":[{"x":1},{"name":"b","y":0.5}]})",
     R"([{"name":"","x":1,"y":0},{"name":"b","x":0,"y":0.5}])", true},
    {"perhaps", R"({"op":"set","path":"/perhaps","value":{"x":1,"y":2,"name":"c"}})", R"({"name":"c","x":1,"y":2})",
     true},
    {"perhaps", R"({"op":"set","path":"/perhaps","value":null})", "null"},
    {"either", R"({"op":"set","path":"/either","value":7})", "7", true},
    {"either", R"({"op":"set","path":"/either","value":"seven"})", R"("seven")", true},
    {"address", R"({"op":"set","path":"/address","value":"a"})", R"(["a"])"},
    {"address", R"({"op":"set","path":"/address","value":["b"]})", R"(["b"])"},
    {"address", R"({"op":"reset","path":"/address"})", "[]"},
    {"most", R"({"op":"raise","path":"/most","value":2.5})", "2.5"},
    {"most", R"({"op":"raise","path":"/most","value":-3})", "2.5"},
    {"most", R"({"op":"reset","path":"/most"})", "null"},
    {"least", R"({"op":"lower","path":"/least","value":2})", "2"},
    {"least", R"({"op":"lower","path":"/least","value":5})", "2"},
    {"least", R"({"op":"lower","path":"/least","value":-5})", "-5"},
    {"page", R"({"op":"join","path":"/page","value":{"width":80,"height":2}})", R"([{"height":2,"width":80}])", true},
    {"page", R"({"op":"join","path":"/page","value":{"height":9}})", R"([{"height":9,"width":80}])", true},
    {"page", R"({"op":"reset","path":"/page"})", "[]"},
    {"tags", R"({"op":"insert","path":"/tags","value":"b"})", R"(["b"])"},
    {"tags", R"({"op":"insert","path":"/tags","value":"a"})", R"(["a","b"])"},
    {"tags", R"({"op":"erase","path":"/tags","value":"b"})", R"(["a"])"},
    {"tags", R"({"op":"set","path":"/tags","value":["c","a","d"]})", R"(["a","c","d"])"},
    {"tags", R"({"op":"clear","path":"/tags"})", "[]"},
    {"banned", R"({"op":"set","path":"/banned","value":[4,-2]})", "[-2,4]"},
    {"banned", R"({"op":"insert","path":"/banned","value":5})", "[-2,4,5]"},
    {"banned", R"({"op":"erase","path":"/banned","value":4})", "[-2,5]"},
    {"banned", R"({"op":"reset","path":"/banned"})", "[]"},
    {"seen", R"({"op":"insert","path":"/seen","value":"x"})", R"(["x"])"},
    {"votes", R"({"op":"add","path":"/votes/a~1b~0","value":1})", R"({"a/b~":1})"},
    {"votes", R"({"op":"add","path":"/votes/","value":2})", R"({"":2,"a/b~":1})"},
    {"votes", R"({"op":"erase","path":"/votes","value":""})", R"({"a/b~":1})"},
    {"votes", R"({"op":"clear","path":"/votes"})", "{}"},
    {"rows", R"({"op":"set","path":"/rows/-5","value":"five"})", R"({"-5":"five"})"},
    {"rows", R"({"op":"erase","path":"/rows","value":-5})", "{}"},
    {"bag", R"({"op":"add","path":"/bag/big/used","value":3})", R"({"big":{"used":3,"runes":[]}})"},
    {"bag", R"({"op":"insert","path":"/bag/big/runes","value":"fire"})", R"({"big":{"used":3,"runes":["fire"]}})"},
    {"nested", R"({"op":"enable","path":"/nested/a/true"})", R"({"a":{"true":true}})"},
    {"nested", R"({"op":"erase","path":"/nested/a","value":true})", "{}"},
    {"ends", R"({"op":"set","path":"/ends","value":1700000000000})", "1700000000000"},
    {"ends", R"({"op":"after","path":"/ends","value":5000})", "6000"},
    {"ends", R"({"op":"keep","path":"/ends","value":1000})", "6000"},
    {"ends", R"({"op":"never","path":"/ends"})", "null"},
    {"who", R"({"op":"announce","path":"/who/ada","value":7})", R"({"ada":7})"},
    {"who", R"({"op":"erase","path":"/who","value":"ada"})", "{}"},
    {"deep.depth", R"({"op":"set","path":"/deep.depth","value":1})", "1"},
    {"deep.depth", R"({"op":"set","path":"/deep/depth","value":2})", "2"},
};

TEST(operation, each_type_can_do_what_its_functions_do) {
    object::wall_ms = 1000;
    named_replica<everything> s(true);
    for (auto& e : examples) {
        ASSERT_EQ(s.refusal(e.operation), "") << e.operation;
        EXPECT_EQ(s.shown(e.field), e.result) << e.operation;
        s.r.seal();
        EXPECT_EQ(s.shown(e.field), e.result) << "after the turn: " << e.operation;
    }
    object::wall_ms = 0;
}

TEST(operation, fields_that_the_program_does_not_declare_are_changed_in_the_same_way) {
    object::wall_ms = 1000;
    named_replica<everything> s(false), declared(true);
    for (auto& e : examples) {
        if (e.only_declared) {
            EXPECT_NE(s.refusal(e.operation), "") << "the types of its members are guessed: " << e.operation;
            s.r.seal();
            continue;
        }
        ASSERT_EQ(s.refusal(e.operation), "") << e.operation;
        declared.apply(e.operation);
        auto delta = s.r.seal();
        auto other = declared.r.seal();
        ASSERT_EQ(bool(delta), bool(other)) << e.operation;
        if (delta) { EXPECT_EQ(delta->deltas, other->deltas) << e.operation; }
        auto shown = s.shown(e.field); // an undeclared field is shown only if it is not empty
        if (!shown.empty() && e.field != std::string("bag")) {
            EXPECT_EQ(shown, declared.shown(e.field)) << e.operation;
        }
    }
    object::wall_ms = 0;
}

TEST(operation, an_ephemeral_is_set_and_reset) {
    named_replica<everything> s(true);
    s.apply(R"({"op":"set","path":"/cursor","value":{"x":1,"y":2,"name":"n"}})");
    EXPECT_EQ(s.r.get<everything>().cursor.value(), (point{1, 2, "n"}));
    s.r.seal();
    s.apply(R"({"op":"reset","path":"/cursor"})");
    EXPECT_TRUE(s.r.get<everything>().cursor.empty());
    EXPECT_NE(s.refusal(R"({"op":"set","path":"/cursor","value":{"z":1}})"), "");
}

TEST(operation, a_bounded_counter_spends_only_what_is_there) {
    for (bool declared : {true, false}) {
        named_replica<guarded> s(declared);
        s.apply(R"({"op":"deposit","path":"/seats","value":10})");
        s.r.seal();
        s.apply(R"({"op":"spend","path":"/seats","value":4})");
        s.r.seal();
        EXPECT_EQ(s.shown("seats"), "6");
        try {
            s.apply(R"({"op":"spend","path":"/seats","value":7})");
            ADD_FAILURE() << "spent what is not there";
        } catch (boost::system::system_error const& e) {
            EXPECT_EQ(e.code(), crdt_errc::too_few_rights);
            EXPECT_NE(std::string(e.what()).find("the counter is 6"), std::string::npos) << e.what();
        }
        s.r.seal();
        EXPECT_EQ(s.shown("seats"), "6");
        EXPECT_NE(s.refusal(R"({"op":"deposit","path":"/seats","value":-1})"), "");
    }
}

struct wrong {
    char const *operation, *says;
};
/// Each error names the value and the path, or lists what is possible.
std::vector<wrong> const mistakes = {
    {R"({"op":"set","path":"/hits","value":5})", "it has: add, reset"},
    {R"({"op":"add","path":"/hits","value":"5.5"})", R"("5.5" is not a whole number)"},
    {R"({"op":"add","path":"/hits","value":5.5})", "5.5"},
    {R"({"op":"add","path":"/hits","value":9223372036854775808})", "9223372036854775808"},
    {R"({"op":"add","path":"/hits"})", "null"},
    {R"({"op":"reset","path":"/hits","value":1})", "takes no value"},
    {R"({"op":"add","path":"/hits/x","value":1})", "nothing is below it"},
    {R"({"op":"add","path":"/hit","value":1})", "hits"},
    {R"({"op":"set","path":"/open","value":1})", "true or false"},
    {R"({"op":"set","path":"/small","value":128})", "128"},
    {R"({"op":"set","path":"/large","value":-1})", "-1"},
    {R"({"op":"set","path":"/paint","value":256})", "256"},
    {R"({"op":"set","path":"/raw","value":[1,2]})", "[1,2]"},
    {R"({"op":"set","path":"/raw","value":{"$bytes":"AB="}})", "AB="},
    {R"({"op":"set","path":"/list","value":[1,"a"]})", R"("a")"},
    {R"({"op":"set","path":"/list","value":[3000000000]})", "3000000000"},
    {R"({"op":"set","path":"/place","value":{"z":1}})", "name, x, y"},
    {R"({"op":"set","path":"/place","value":{"x":"one"}})", R"(member "x")"},
    {R"({"op":"set","path":"/perhaps","value":{"z":1}})", "z"},
    {R"({"op":"set","path":"/either","value":1.5})", "1.5"},
    {R"({"op":"raise","path":"/least","value":1})", "lower, reset"},
    {R"({"op":"set","path":"/page","value":{}})", "join, reset"},
    {R"({"op":"insert","path":"/tags","value":["a"]})", R"(["a"])"},
    {R"({"op":"set","path":"/tags","value":"a"})", "a list"},
    {R"({"op":"erase","path":"/seen","value":"x"})", "it has: insert"},
    {R"({"op":"add","path":"/votes","value":1})", "erase, clear"},
    {R"({"op":"set","path":"/rows/five","value":"x"})", "whole numbers"},
    {R"({"op":"add","path":"/bag/big","value":1})", "runes, used"},
    {R"({"op":"after","path":"/ends","value":-1})", "-1"},
};

TEST(operation, a_mistake_is_named_and_changes_nothing) {
    named_replica<everything> s(true);
    s.apply(R"([{"op":"add","path":"/hits","value":1},{"op":"insert","path":"/tags","value":"old"}])");
    s.r.seal();
    auto before = s.r.save();
    for (auto& m : mistakes) {
        auto text = s.refusal(m.operation);
        EXPECT_NE(text.find(m.says), std::string::npos) << m.operation << "\nsays: " << text;
        EXPECT_FALSE(s.r.seal()) << "something was changed by " << m.operation;
        EXPECT_EQ(s.r.save(), before) << m.operation;
    }
}

TEST(operation, what_is_no_operation_is_refused) {
    named_replica<everything> s(true);
    for (auto text : {"", "{", "5", "[5]", "{}", R"({"op":"add"})", R"({"path":"/hits"})", R"({"op":1,"path":"/hits"})",
                      R"({"op":"add","path":"/hits","value":1,"more":2})", R"({"op":"add","path":"/a~2","value":1})",
                      R"({"op":"add","path":"/a~","value":1})", R"({"op":"add","path":["hits"],"value":1})"})
        EXPECT_NE(s.refusal(text), "") << text;
    EXPECT_EQ(s.refusal("[]"), "");
    std::string many = "[";
    for (std::size_t n = 0; n < dunlin::operations_max; ++n) many += R"({"op":"enable","path":"/open"},)";
    EXPECT_NE(s.refusal(many + R"({"op":"enable","path":"/open"}])"), "");
    many.back() = ']';
    EXPECT_EQ(s.refusal(many), "");
}

TEST(operation, a_path_is_written_and_read_back) {
    for (std::vector<std::string> path : {std::vector<std::string>{"a"}, {"a", "", "b/c~d~1"}, {"", ""}, {"~", "/"}})
        EXPECT_EQ(dunlin::read_path(dunlin::path_text(path)), path) << dunlin::path_text(path);
    EXPECT_EQ(dunlin::read_path("bag/sword"), (std::vector<std::string>{"bag", "sword"}));
}

/// Fields with the same name but different kinds are separate. The undeclared one is called "name:kind".
TEST(operation, two_kinds_of_one_name_are_two_fields) {
    named_replica<guarded> s(true);
    ASSERT_TRUE(s.kinds.add("guarded", "seats", "Rs"));
    s.apply(R"([{"op":"deposit","path":"/seats","value":1},{"op":"set","path":"/seats:Rs","value":"two"}])");
    s.r.seal();
    EXPECT_EQ(dunlin::json_text(s.r.json()), R"({"seats":1,"seats:Rs":"two"})");
    named_replica<guarded> other(false);
    ASSERT_TRUE(other.kinds.add("guarded", "seats", "Rs"));
    auto text = other.refusal(R"({"op":"deposit","path":"/seats","value":1})");
    EXPECT_NE(text.find("seats:B, seats:Rs"), std::string::npos) << text;
}

} // namespace operation_test
