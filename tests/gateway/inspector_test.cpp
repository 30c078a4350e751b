// The data behind the inspector: who wrote a value, which concurrent write lost, and the figures of a node.
#include <boost/json.hpp>
#include <dunlin/crdt/siblings.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/gateway/inspector.hpp>
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/lib/sim/cluster.hpp>
#include <gtest/gtest.h>

namespace inspector_test {

using dunlin::awaitable, dunlin::sim::cluster;
namespace json = boost::json;

struct note {
    dunlin::latest<std::string> title;
    dunlin::siblings<std::string> mood;
    dunlin::minimum<int> least;
    dunlin::counter visits;
    dunlin::map<std::string, dunlin::latest<std::string>> lines;
};
DUNLIN_OBJECT(note, title, mood, least, visits, lines)

json::object inspected(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& n) -> awaitable<json::object> {
        auto feed = dunlin::web::inspect(dunlin::any_objects(n.space("main")), "note", "home");
        std::string text;
        co_await feed->begin();
        bool changed = co_await feed->changed();
        EXPECT_TRUE(changed);
        co_await feed->read(text);
        co_return json::parse(text).as_object();
    });
}

void write(cluster& c, std::size_t i, std::string text, int least) {
    c.run(i, [=](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<note> home = co_await n.open<note>("home");
        home->title = text;
        home->mood = text;
        home->least.lower(least);
        home->visits += 1;
        home->lines["first"] = text;
    });
}

std::string id(cluster& c, std::size_t i) { return dunlin::to_hex(dunlin::view_of(c.node(i).id())); }

/// Returns one string for each write to the field. It holds "shown" or "lost", the value, and the writing node's id.
std::set<std::string> writes(json::object const& object, char const* field) {
    std::set<std::string> all;
    for (auto& w : object.at("fields").at(field).at("writes").as_array())
        all.insert((w.at("shown").as_bool() ? "shown " : "lost ") + json::serialize(w.at("value")) + " " +
                   w.at("node").as_string().c_str());
    return all;
}

TEST(inspector, names_the_writers_and_the_concurrent_write_that_lost) {
    cluster c(2, 1);
    ASSERT_TRUE(c.settle(std::chrono::minutes(1)));
    c.partition({0}, {1});
    write(c, 0, "from the first", 3);
    c.advance(std::chrono::seconds(5)); // so the second write is the later one
    write(c, 1, "from the second", 4);
    c.heal();
    ASSERT_TRUE(c.settle(std::chrono::minutes(1)));
    auto first = id(c, 0), second = id(c, 1);
    for (std::size_t i : {0u, 1u}) {
        auto seen = inspected(c, i);
        EXPECT_EQ(seen.at("value").at("title"), "from the second");
        std::set<std::string> both{"shown \"from the second\" " + second, "lost \"from the first\" " + first};
        EXPECT_EQ(writes(seen, "title"), both);
        EXPECT_EQ(writes(seen, "lines"), both);
        EXPECT_EQ(writes(seen, "mood"),
                  (std::set<std::string>{"shown \"from the second\" " + second, "shown \"from the first\" " + first}));
        EXPECT_EQ(writes(seen, "least"), (std::set<std::string>{"shown 3 " + first, "lost 4 " + second}));
        EXPECT_EQ(seen.at("fields").at("lines").at("writes").at(0).at("path"), json::array{"first"});
        EXPECT_EQ(seen.at("fields").at("visits").at("writers").as_array().size(), 2u);
        EXPECT_TRUE(writes(seen, "visits").empty());
    }
    write(c, 0, "again", 1); // node 0 has seen both values, so this write replaces them
    ASSERT_TRUE(c.settle(std::chrono::minutes(1)));
    EXPECT_EQ(writes(inspected(c, 1), "title"), (std::set<std::string>{"shown \"again\" " + first}));
}

TEST(inspector, shows_an_object_that_does_not_exist_as_null) {
    cluster c(1, 1);
    c.run(0, [](dunlin::node& n) -> awaitable<void> { dunlin::ref<note> other = co_await n.open<note>("other"); });
    auto seen = inspected(c, 0);
    EXPECT_TRUE(seen.at("value").is_null());
    EXPECT_TRUE(seen.at("fields").as_object().empty());
}

json::object figures(dunlin::node& n) {
    for (auto& page : dunlin::web::inspector_pages(n.body()))
        if (page.path == "/inspector/node") {
            EXPECT_FALSE(page.is_open);
            dunlin::web::response answer;
            page.write(answer);
            return json::parse(answer.body).as_object();
        }
    return {};
}

TEST(inspector, shows_links_with_their_lag_and_alarms) {
    cluster c(2, 1);
    write(c, 0, "one", 1);
    ASSERT_TRUE(c.settle(std::chrono::minutes(1)));
    auto before = figures(c.node(0));
    ASSERT_EQ(before.at("peers").as_array().size(), 1u);
    EXPECT_EQ(before.at("peers").at(0).at("linked"), true);
    EXPECT_EQ(before.at("peers").at(0).at("lag_changes").to_number<int>(), 0);
    c.partition({0}, {1});
    c.advance(std::chrono::minutes(1));
    write(c, 0, "two", 1);
    c.node(0).body()->context.alarm({"<b>something</b> happened"});
    c.advance(std::chrono::seconds(10));
    auto after = figures(c.node(0));
    EXPECT_EQ(after.at("peers").at(0).at("linked"), false);
    EXPECT_EQ(after.at("peers").at(0).at("lag_changes").to_number<int>(), 1);
    EXPECT_GE(after.at("peers").at(0).at("lag_seconds").to_number<double>(), 9);
    EXPECT_NE(json::serialize(after.at("alarms")).find("<b>something"), std::string::npos);
    EXPECT_GT(after.at("file_bytes").to_number<long>(), 0);
}

TEST(inspector, serves_files_that_load_nothing_from_elsewhere) {
    cluster c(1, 1);
    std::set<std::string> paths;
    for (auto& page : dunlin::web::inspector_pages(c.node(0).body())) {
        if (!page.is_open) continue;
        dunlin::web::response answer;
        page.write(answer);
        paths.insert(page.path);
        bool has_policy = false;
        for (auto& [name, value] : answer.headers)
            has_policy |=
                name == "Content-Security-Policy" && value.starts_with("default-src 'none'; script-src 'self';");
        EXPECT_TRUE(has_policy) << page.path;
        auto text = answer.body;
        if (auto svg = text.find("http://www.w3.org/2000/svg"); svg != text.npos)
            text.erase(svg, 7); // this is an XML namespace, which the browser does not load
        EXPECT_EQ(text.find("http://"), text.npos) << page.path;
        EXPECT_EQ(text.find("https://"), text.npos) << page.path;
        EXPECT_EQ(text.find("innerHTML"), text.npos) << page.path; // user data must never become markup
    }
    EXPECT_TRUE(paths.contains("/inspector"));
    EXPECT_TRUE(paths.contains("/inspector/page.js"));
    EXPECT_TRUE(paths.contains("/inspector/style.css"));
}

} // namespace inspector_test
