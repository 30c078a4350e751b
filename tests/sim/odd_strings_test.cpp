// Unusual and ill-formed strings stay the same, byte for byte, when they are replicated, saved and loaded.
#include <boost/json.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/sim/cluster.hpp>
#include <gtest/gtest.h>

namespace odd_strings_test {
using namespace std::literals;

struct holder {
    dunlin::set<std::string> elements;
    dunlin::latest<std::string> value;
    dunlin::map<std::string, dunlin::counter> keys;
};
DUNLIN_OBJECT(holder, elements, value, keys)

// Some would be equal if anything trimmed or normalised them, cut them at a NUL, or took them for numbers.
std::vector<std::string> const keys{"a",      "A",       "a ",      "a\0b"s,   "\0"s,        "\r\n\t",
                                    "1",      "1.0",     "null",    "'\"\\%_", "../~0",      "\x1b\x7f",
                                    "\u00e9", "e\u0301", "\ufeffa", "\u2028",  "\U0010ffff", std::string(512, 'k')};
std::vector<std::string> const no_keys{
    "", "\x80", "\xff", "\xc0\x80", "\xe2\x82", "\xed\xa0\x80", "\xf4\x90\x80\x80", std::string(513, 'k')};

/// The strings by the key of their object.
std::map<std::string, std::string> all_strings() {
    std::map<std::string, std::string> all;
    for (auto const& s : keys) all.emplace(s, s);
    for (auto const& s : no_keys) all.emplace("string " + std::to_string(all.size()), s);
    return all;
}

dunlin::awaitable<void> write_all(dunlin::node& node) {
    auto const all = all_strings();
    for (auto const& [key, s] : all) {
        auto x = co_await node.open<holder>(key);
        x->elements.insert(s);
        x->value = s;
        x->keys[s] += 1;
    }
    co_await node.seal().copies(2, 1min);
}

dunlin::awaitable<void> read_and_erase(dunlin::node& node) {
    auto const all = all_strings();
    for (auto const& [key, s] : all) {
        auto x = co_await node.open<holder>(key);
        EXPECT_EQ(x->value.value(), s);
        EXPECT_TRUE(x->elements.contains(s) && x->keys.contains(s)) << key;
        auto const shown = boost::json::parse(x.json()).at("value");
        EXPECT_TRUE(dunlin::is_utf8(s) ? shown == boost::json::value(s) : shown.is_object()) << shown;
        x->elements.erase(s);
        x->keys.erase(s);
        EXPECT_TRUE(x->elements.empty() && x->keys.empty()) << key;
    }
}

TEST(odd_strings, come_back_from_the_file_of_each_node) {
    dunlin::sim::cluster c(2, 1);
    c.run(0, write_all);
    c.partition({0}, {1});
    for (std::size_t const i : {0u, 1u}) {
        c.crash(i);
        c.restart(i);
        c.run(i, read_and_erase);
    }
    c.heal();
    EXPECT_TRUE(c.settle(5min));
}

TEST(odd_strings, that_are_empty_long_or_no_utf8_are_refused_as_keys) {
    dunlin::sim::cluster c(1, 1);
    for (auto const& s : no_keys) {
        boost::system::error_code refusal;
        try {
            c.run(0, [&](dunlin::node& node) -> dunlin::awaitable<void> { co_await node.open<holder>(s); });
        } catch (boost::system::system_error const& e) { refusal = e.code(); }
        EXPECT_EQ(refusal, dunlin::node_errc::bad_name) << s;
    }
}

} // namespace odd_strings_test
