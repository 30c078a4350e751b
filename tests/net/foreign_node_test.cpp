// A node names one with another protocol, whichever release that has.
#include "../golden/golden.hpp"
#include "link_fixture.hpp"
#include <dunlin/net/mesh/foreign_node.hpp>
#include <dunlin/net/wire/message.hpp>

namespace foreign_nodes {
namespace {

using namespace dunlin;
using test::link_test;

TEST_F(link_test, names_a_caller_of_the_first_release) {
    auto const bytes = golden::from_hex("646e6c6e0100000000002c0101000c2b63bf5dc7a2de957e6ec32fbd96fa18"
                                        "000663616c6c6572010e3132372e302e302e313a37373030");
    answerer.key.reset();
    test::run(io, between.near->write(boost::asio::buffer(bytes)));
    start(respond(std::move(between.far), std::make_shared<link_options>(answerer)), answered);
    io.restart();
    io.poll();
    EXPECT_EQ(answered.error, net_error::wrong_version);
    EXPECT_TRUE(answered.what.starts_with("node 0c2b63bf 'caller' at 127.0.0.1:7700 runs dunlin 0.1")) << answered.what;
}

TEST(a_foreign_node, has_the_release_that_it_names_or_that_its_hello_shows) {
    using namespace std::string_literals;
    auto const hello_of_0_6 = "\0\4shop\1\x0c"s + "0.0.0.0:7700" + "\5\0\1"s;
    EXPECT_EQ(foreign_node::of({1}, hello_of_0_6, "", "10.0.0.7:51234").text(),
              "node 01000000 'shop' at 10.0.0.7:7700 runs dunlin 0.6");
    hello tool;
    tool.tool = true;
    EXPECT_EQ(foreign_node::of({}, tool.write(), "1.2\n", "10.0.0.7:51234").text(),
              "the tool at 10.0.0.7:51234 runs dunlin 1.2\\n");
}

TEST(the_name_of_the_release, is_that_of_the_build) {
    std::ifstream file(source_dir() + "/CMakeLists.txt");
    std::string const text(std::istreambuf_iterator<char>(file), {});
    EXPECT_NE(text.find("project(dunlin VERSION " + std::string(release_name) + "."), std::string::npos);
}

} // namespace
} // namespace foreign_nodes
