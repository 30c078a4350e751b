// The short way for plain operations must agree with the general parser on every text.
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/crdt/json/parse_json.hpp>
#include <dunlin/crdt/type/plain_operation.hpp>
#include <gtest/gtest.h>

namespace plain_operation_test {
using namespace dunlin;

std::string shown(operation const& one) {
    return one.name + " " + path_text(one.path) + " " + std::string(to_string(one.argument.kind())) + " " +
           json_text(one.argument);
}

template <class F> std::string result_of(F const& read) {
    try {
        return read();
    } catch (boost::system::system_error const& e) { return e.code().message() + e.what(); }
}

/// Returns whether the text is plain.
bool agrees(std::string const& text) {
    auto const plain = result_of([&] {
        auto const one = read_plain_operation(text);
        return one ? shown(*one) : "";
    });
    if (plain.empty()) return false;
    std::string problem;
    auto const tree = read_json(text, problem);
    EXPECT_EQ(problem, "") << text;
    EXPECT_EQ(plain, result_of([&] { return shown(operations_in(tree).at(0)); })) << text;
    return true;
}

std::vector<std::string> plain_texts() {
    return {R"({"op":"add","path":"/n","value":1})",
            R"({"op":"add","path":"n","value":0})",
            R"({"op": "add", "path": "/bag/a~1b", "value": -999999999999999999})",
            R"({"value":"","path":"/title","op":"set"})",
            "{\n  \"op\": \"insert\",\n  \"path\": \"/tags\",\n  \"value\": \"a b\"\n}\n",
            R"({"op":"reset","path":"/n"})"};
}

TEST(plain_operation, is_what_most_clients_send) {
    for (auto const& text : plain_texts()) EXPECT_TRUE(agrees(text)) << text;
}

TEST(plain_operation, leaves_other_texts_to_the_general_parser) {
    for (std::string const rest :
         {R"("value":1.5)", R"("value":1e3)", R"("value":-0)", R"("value":01)", R"("value":- 1)", R"("value":null)",
          R"("value":9223372036854775808)", R"("value":"é")", R"("value":"\n")", R"("value":1,"value":2)",
          R"("op":"set")", R"("path":"/m")", R"("other":"x")", ""})
        EXPECT_FALSE(agrees(R"({"op":"add","path":"/n",)" + rest + "}")) << rest;
}

TEST(plain_operation, agrees_with_the_general_parser_after_each_slip_of_one_character) {
    for (auto const& text : plain_texts())
        for (std::size_t at = 0; at <= text.size(); ++at) {
            agrees(text.substr(0, at));
            agrees(std::string(text).erase(at, 1));
            for (int c = 0; c < 256; ++c) {
                agrees(std::string(text).insert(at, 1, char(c)));
                agrees(std::string(text).replace(at, 1, 1, char(c)));
            }
        }
}
} // namespace plain_operation_test
