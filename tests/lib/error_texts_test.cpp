// An error keeps its text, however many other errors there are, and never shows the text of another.
#include "../sim/cluster_fixture.hpp"
#include <boost/asio/bind_executor.hpp>
#include <boost/asio/io_context.hpp>
#include <dunlin/net/explain.hpp>
#include <thread>

namespace error_texts_test {
using namespace clusters;
using boost::system::error_code;
using boost::system::system_error;
using dunlin::node_errc;

struct page {
    dunlin::counter views;
};
DUNLIN_OBJECT_AS("error_texts.page", page, views)

constexpr int many = 17'000; // more texts than bare codes keep

error_code error_with(std::string const& text) { return dunlin::reworded(node_errc::bad_name, text); }
std::string message_with(std::string const& text) { return "dunlin.node.bad_name: " + text; }
std::string plain_message() { return make_error_code(node_errc::bad_name).message(); }

void make_errors(int count, std::string const& prefix) {
    for (int k = 0; k < count; ++k) {
        auto const text = prefix + std::to_string(k);
        ASSERT_EQ(error_with(text).message(), message_with(text));
    }
}

TEST(error_texts, a_bare_code_has_its_own_text_or_the_plain_one) {
    auto const bare = error_with("first");
    std::error_code const converted = bare;
    make_errors(8192, "soon ");
    EXPECT_EQ(bare.message(), message_with("first"));
    make_errors(many, "later ");
    for (int round = 0; round < 100; ++round) { // until the memory of its category is given back
        make_errors(1000, std::to_string(round) + " ");
        ASSERT_EQ(bare.message(), plain_message());
        ASSERT_EQ(converted.message(), plain_message());
    }
    EXPECT_EQ(bare, node_errc::bad_name);
    EXPECT_EQ(error_code(converted), node_errc::bad_name);
}

TEST(error_texts, long_texts_are_forgotten_sooner) {
    auto const bare = error_with("short");
    make_errors(10, std::string(1 << 20, 'x'));
    EXPECT_EQ(bare.message(), plain_message());
}

TEST(error_texts, owned_errors_and_exceptions_keep_theirs) {
    dunlin::owned_error const owned = error_with("owned");
    system_error const thrown(error_with("thrown [1]"), "a: subject");
    system_error const of_system(dunlin::explained(boost::asio::error::address_in_use, "a:1"));
    auto const before = of_system.code().message();
    make_errors(many, "between ");
    EXPECT_TRUE(owned == node_errc::bad_name);
    EXPECT_EQ(owned.code().message(), message_with("owned"));
    EXPECT_EQ(dunlin::code_of(thrown).message(), message_with("thrown [1]"));
    EXPECT_EQ(dunlin::subject_of(thrown), "a: subject");
    EXPECT_EQ(dunlin::code_of(of_system).message(), before);
}

TEST(error_texts, threads_make_them_at_once) {
    std::thread other([] { make_errors(8000, "there "); });
    make_errors(8000, "here ");
    other.join();
}

TEST(error_texts, each_of_many_open_calls_gets_its_own) {
    boost::asio::io_context busy; // runs the handlers only after all calls have failed
    cluster c(1, seed(1));
    int named = 0;
    c.run(0, [&](dunlin::node& n) -> awaitable<void> {
        co_await n.open<page>("home");
        for (int k = 0; k < many; ++k) {
            auto const key = "<" + std::to_string(k) + ">";
            auto const check = [&named, key](error_code ec, auto) { named += ec.message().find(key) != key.npos; };
            n.open<page>(key + "\xff", boost::asio::bind_executor(busy, check));
        }
    });
    c.advance(1ms);
    busy.run();
    EXPECT_EQ(named, many);
}

} // namespace error_texts_test
