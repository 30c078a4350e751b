// Sharded spaces over HTTP, at a node that holds no shard (docs/guides/sharding.md).
#include "watcher.hpp"
#include <boost/json/serialize.hpp>
#include <future>

namespace gateway_sharded {
using namespace gateway_test;

struct lamp {
    dunlin::indexed<dunlin::counter> uses;
    dunlin::text log;
    dunlin::map<std::string, dunlin::latest<std::string>> notes;
    dunlin::list<dunlin::text> labels;
};
DUNLIN_OBJECT(lamp, uses, log, notes, labels)

constexpr char add_one[] = R"({"op":"add","path":"/uses","value":1})";

/// Each lamp whose key begins with "hidden" may be changed, but not seen. Nobody may erase.
dunlin::awaitable<bool> may(dunlin::access a) {
    bool const is_lamp = a.space == "home" && (a.type == "lamp" || a.type.empty());
    co_return is_lamp&& a.action != dunlin::access::erase &&
        (a.action == dunlin::access::change ? a.operations.size() == 1 : !a.key.starts_with("hidden"));
}

struct two_nodes {
    running holder{{}, dunlin::options().data(":memory:").listen("127.0.0.1:0")};
    running front{{}, dunlin::options().data(":memory:").listen("127.0.0.1:0").join(holder.run(address()))};
    dunlin::shard_options const terms = dunlin::shard_options().shards(4).copies(1);

    dunlin::awaitable<std::string> address() { co_return holder.node().address(); }
    dunlin::awaitable<void> name_space(running& g) const {
        g.node().sharded("home", terms).declare<lamp>();
        g.web().order_by(&lamp::uses);
        co_return;
    }
    /// True when the node has no shard left.
    dunlin::awaitable<bool> drain(running& g, bool drains = true) const {
        auto const home = g.node().sharded("home", terms);
        try {
            home.drain(drains);
        } catch (boost::system::system_error const&) { co_return false; } // the other node is not known yet
        co_return std::ranges::all_of(home.stats().shards, [](auto const& s) { return !s.is_here && s.answering; });
    }
    dunlin::awaitable<void> restrict_front() {
        front.web().authorize([](auto&, dunlin::access a) { return may(std::move(a)); });
        co_return;
    }

    two_nodes() {
        holder.run(name_space(holder));
        front.run(name_space(front));
        while (!front.run(drain(front))) std::this_thread::yield();
        for (std::string const key : {"a", "b", "b", "hidden"}) front.patch("/v1/home/lamp/" + key, add_one);
    }
    std::string part(std::string const& target, char const* name) {
        auto const a = front.get(target);
        return a.status() == 200 ? serialize(a.json().at(name)) : a.body();
    }
};

std::string field_of(answer const& a, std::string const& name) {
    auto const from = a.text.find(name + ": ") + name.size() + 2;
    return a.text.substr(from, a.text.find('\r', from) - from);
}

TEST(gateway_sharded, reads_changes_and_erases_an_object_at_its_holder) {
    two_nodes c;
    auto& g = c.front;
    EXPECT_EQ(c.part("/v1/home/lamp/b", "uses"), "2");
    auto const tag = field_of(g.get("/v1/home/lamp/b"), "ETag");
    EXPECT_EQ(g.get("/v1/home/lamp/b", "If-None-Match: " + tag + "\r\n").status(), 304);
    EXPECT_TRUE(g.patch("/v1/home/lamp/b", add_one, "If-Match: " + tag + "\r\n").has("declare the type transactional"));
    EXPECT_EQ(g.patch("/v1/home/lamp/b", add_one, "If-Match: *\r\n").status(), 200);
    EXPECT_EQ(g.patch("/v1/home/lamp/none", add_one, "If-Match: *\r\n").status(), 412);
    for (int k = 0; k < 2; ++k)
        EXPECT_EQ(g.patch("/v1/home/lamp/b", add_one, "Idempotency-Key: 1\r\n").json().at("uses"), 4);
    auto const token = field_of(g.patch("/v1/home/lamp/a", add_one), "Dunlin-Token");
    for (std::string const target : {"/a", "/b", "/hidden", "?count"})
        EXPECT_EQ(g.get("/v1/home/lamp" + target, "Dunlin-Token: " + token + "\r\n").status(), 200);
    EXPECT_EQ(g.ask("DELETE", "/v1/home/lamp/b").status(), 204);
    for (auto const* const target : {"/v1/home/lamp/b", "/v1/home/nothing/b", "/v1/home/nothing"})
        EXPECT_EQ(g.get(target).status(), 404) << target;
    EXPECT_EQ(g.patch("/v1/home/lamp/a", "[1]").status(), 400);
    EXPECT_EQ(g.patch("/v1/home/lamp/a", std::string(1 << 20, ' ')).status(), 413);
    EXPECT_EQ(c.holder.get("/v1/home%230").status(), 404);
    EXPECT_FALSE(c.holder.get("/v1").has("#"));
}

TEST(gateway_sharded, changes_reads_lists_and_watches_an_object_that_is_larger_than_a_message) {
    two_nodes c;
    std::string const part(600'000, 'x');
    for (int k = 0; k < 2; ++k) {
        auto const change = R"({"op":"set","path":"/notes/)" + std::to_string(k) + R"(","value":")" + part + R"("})";
        EXPECT_EQ(c.front.patch("/v1/home/lamp/a", change).status(), 200);
    }
    for (std::string const target : {"/a", "?objects", "?order=uses&objects"})
        EXPECT_GT(c.front.get("/v1/home/lamp" + target).body().size(), 2 * part.size()) << target;
    watcher w(c.front);
    w.send(R"({"watch":"/v1/home/lamp/a"})");
    EXPECT_GT(w.read().size(), 2 * part.size());
}

TEST(gateway_sharded, says_that_a_change_was_made_if_the_node_stops_before_it_is_confirmed) {
    running g;
    auto const stop = [&]() -> dunlin::awaitable<void> { co_await g.node().stop(); };
    std::string const change = R"({"op":"set","path":"/title","value":"changed"})";
    auto asking =
        std::async(std::launch::async, [&] { return g.patch("/v1/main/page/home?copies=2&deadline=60000", change); });
    while (!g.get("/v1/main/page/home").has("changed")) std::this_thread::yield();
    g.run(stop());
    auto const a = asking.get();
    EXPECT_EQ(a.status(), 504);
    EXPECT_TRUE(a.has("the change was made")) << a.text;
    EXPECT_EQ(g.patch("/v1/main/page/home", change).status(), 503);
}

TEST(gateway_sharded, lists_orders_and_describes_all_shards) {
    two_nodes c;
    EXPECT_TRUE(c.front.get("/v1").has(R"("home")"));
    EXPECT_TRUE(c.front.get("/v1/home").has(R"("lamp")"));
    EXPECT_EQ(c.part("/v1/home/lamp", "keys"), R"(["a","b","hidden"])");
    EXPECT_EQ(c.part("/v1/home/lamp?count", "count"), "3");
    EXPECT_TRUE(c.front.get("/v1/home/lamp?fields").has("uses"));
    auto const first = c.front.get("/v1/home/lamp?order=uses&descending&limit=1&objects").json();
    EXPECT_EQ(first.at("rows").at(0).at("object").at("uses"), 2);
    EXPECT_EQ(c.part(std::string(first.at("next").as_string()), "rows").substr(0, 17), R"([{"key":"hidden",)");
    std::int64_t objects = 0;
    for (std::string cursor; cursor != "&cursor=null";) {
        auto const step = c.front.get("/v1/home/lamp?usage" + cursor).json();
        for (auto const& [name, sum] : step.at("types").as_object()) objects += sum.at("objects").as_int64();
        cursor = "&cursor=" + serialize(step.at("next"));
    }
    EXPECT_EQ(objects, 3);
    EXPECT_EQ(c.front.get("/inspector/node").json().at("sharded").at("home").at("shards").as_array().size(), 4u);
}

TEST(gateway_sharded, asks_the_program_of_the_node_that_has_the_client) {
    two_nodes c;
    auto& g = c.front;
    g.run(c.restrict_front());
    EXPECT_EQ(g.patch("/v1/home/lamp/a", add_one).status(), 200);
    EXPECT_EQ(g.patch("/v1/home/lamp/hidden", add_one).status(), 204);
    EXPECT_EQ(g.patch("/v1/home/lamp/a", "[" + std::string(add_one) + "," + add_one + "]").status(), 403);
    EXPECT_EQ(g.ask("DELETE", "/v1/home/lamp/a").status(), 403);
    for (std::string const query : {"", "?watch"}) EXPECT_EQ(g.get("/v1/home/lamp/hidden" + query).status(), 403);
    EXPECT_EQ(c.part("/v1/home/lamp", "keys"), R"(["a","b"])");
    EXPECT_EQ(c.holder.get("/v1/home/lamp/hidden").json().at("uses"), 2);
    auto const version = serialize(g.get("/v1/home/lamp/a?text=/log").json().at("version"));
    auto const edit = R"({"version":)" + version + R"(,"at":0,"erase":0,"insert":"on"})";
    EXPECT_EQ(g.patch("/v1/home/lamp/a?text=/log", edit).status(), 200);
    EXPECT_EQ(c.part("/v1/home/lamp/a", "log"), R"("on")");
}

std::string insertion(answer const& shown) {
    return R"({"at":0,"erase":0,"insert":"on","version":)" + serialize(shown.json().at("version")) + "}";
}

TEST(gateway_sharded, reads_and_edits_a_text_by_its_version) {
    two_nodes c;
    auto& g = c.front;
    std::string const log = "/v1/home/lamp/a?text=/log";
    auto const empty = g.get(log);
    auto const first = g.patch(log, insertion(empty), "Idempotency-Key: 1\r\n");
    EXPECT_TRUE(first.json().at("version").is_string());
    EXPECT_EQ(g.patch(log, insertion(empty), "Idempotency-Key: 1\r\n").body(), first.body());
    EXPECT_EQ(g.get(log, "Dunlin-Token: " + field_of(first, "Dunlin-Token") + "\r\n").json().at("text"), "on");
    EXPECT_EQ(c.part(log + "&since=" + std::string(empty.json().at("version").as_string()), "edits"),
              R"([{"at":0,"erase":0,"insert":"on"}])");
    EXPECT_EQ(c.part("/v1/home/lamp/missing?text=/log", "text"), R"("")");

    EXPECT_EQ(g.patch(log, insertion(empty), "If-Match: \"other\"\r\n").status(), 400);
    EXPECT_EQ(g.patch(log, "{").status(), 400);
    EXPECT_EQ(g.patch("/v1/home/lamp/a?text=/uses", insertion(empty)).status(), 400);
    EXPECT_EQ(g.ask("DELETE", log).status(), 400);
    for (std::string const more : {"&since=nonsense", "&unit=byte", "&holds=/log", "/deeper"})
        EXPECT_EQ(g.get(log + more).status(), 400) << more;
    EXPECT_EQ(g.get("/v1/home/nothing/a?text=/log").status(), 404);
    EXPECT_EQ(c.part("/v1/home/lamp/a", "log"), R"("on")");
}

TEST(gateway_sharded, refuses_an_edit_whose_text_has_left_the_place_that_the_program_has_allowed) {
    two_nodes c;
    auto& g = c.front;
    std::string const object = "/v1/home/lamp/a", label = object + "?text=labels/0";
    g.patch(object, R"([{"op":"push_back","path":"/labels"},{"op":"push_back","path":"/labels"}])");
    auto const edit = insertion(g.get(label));
    g.patch(object, R"({"op":"move","path":"/labels","value":{"from":0,"to":1}})");
    EXPECT_EQ(g.patch(label, edit).status(), 200);
    g.run(c.restrict_front());
    EXPECT_EQ(g.patch(label, edit).status(), 403);
    EXPECT_EQ(c.part(object, "labels"), R"(["","on"])");
}

TEST(gateway_sharded, watches_objects_types_and_orders_and_an_object_also_while_it_moves) {
    two_nodes c;
    watcher of_object(c.front), of_type(c.front), of_order(c.front);
    auto const await = [](watcher& w, std::string const& part) {
        for (std::string seen; seen.find(part) == seen.npos;) {
            seen = w.read();
            ASSERT_TRUE(part == "error" || seen.find("error") == seen.npos) << seen;
        }
    };
    of_object.send(R"({"watch":"/v1/home/lamp/a"})");
    of_type.send(R"({"watch":"/v1/home/lamp?listed"})");
    of_order.send(R"({"watch":"/v1/home/lamp?order=uses&limit=1"})");
    await(of_object, R"("uses":1)");
    await(of_type, R"("listed":true)");
    await(of_order, R"("key":"a")");
    c.holder.patch("/v1/home/lamp/a", add_one);
    await(of_object, R"("uses":2)");
    await(of_type, R"("key":"a")");
    await(of_order, R"("key":"hidden")");
    c.front.run(c.drain(c.front, false));
    while (!c.holder.run(c.drain(c.holder))) std::this_thread::yield();
    c.holder.patch("/v1/home/lamp/a", add_one);
    await(of_object, R"("uses":3)");
    await(of_type, "error");
}

} // namespace gateway_sharded
