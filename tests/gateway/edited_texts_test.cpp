// Clients edit a text, and send with each edit the version on which they made it. The tests cover random histories
// with delayed messages, and bad requests.
#include "fixture.hpp"
#include "watcher.hpp"
#include <boost/json/serialize.hpp>
#include <dunlin/lib/gateway/response.hpp>
#include <map>
#include <random>
#include <set>

namespace edited_texts_test {
using gateway_test::answer, gateway_test::running;
namespace json = boost::json;

struct chapter {
    dunlin::latest<std::string> title;
    dunlin::text body;
};
DUNLIN_OBJECT(chapter, title, body)
struct paper {
    dunlin::text body;
    dunlin::latest<std::string> title;
    dunlin::map<std::string, dunlin::text> notes;
    dunlin::list<chapter> chapters;
};
DUNLIN_OBJECT(paper, body, title, notes, chapters)

std::string const target = "/v1/main/paper/one?text=body";

dunlin::awaitable<void> declare(dunlin::node& n) { co_await n.open<paper>("one"); }

std::string utf8(std::vector<char32_t> const& text) {
    std::string out;
    for (auto c : text) {
        int more = c < 0x80 ? 0 : c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;
        out += char(more ? (0xFF00 >> (more + 1) & 0xFF) | int(c >> 6 * more) : int(c));
        while (more--) out += char(0x80 | (c >> 6 * more & 0x3F));
    }
    return out;
}

/// Returns a different character for each `n`, so that the test can track it. Every third one has two UTF-16 units.
char32_t character(unsigned n) { return n % 3 ? 0x4E00 + n : 0x20000 + n; }
std::size_t units(std::vector<char32_t> const& text, std::size_t count) {
    std::size_t all = 0;
    for (std::size_t k = 0; k < count; ++k) all += text[k] > 0xFFFF ? 2 : 1;
    return all;
}

std::vector<char32_t> read(std::string_view text) {
    std::vector<char32_t> out;
    for (char c : text) {
        auto b = std::uint8_t(c);
        if (b >= 0xC0)
            out.push_back(b & (b < 0xE0 ? 0x1F : b < 0xF0 ? 0x0F : 0x07));
        else if (b >= 0x80)
            out.back() = out.back() << 6 | (b & 0x3F);
        else
            out.push_back(b);
    }
    return out;
}

/// Applies to `text` the edits that the gateway has reported in `change`.
void apply_edits(json::value const& change, std::vector<char32_t>& text) {
    auto place = [&](std::size_t offset) {
        auto at = text.begin();
        for (std::size_t n = 0; n != offset; ++at) n += text.at(std::size_t(at - text.begin())) > 0xFFFF ? 2 : 1;
        return at;
    };
    for (auto& e : change.at("edits").as_array()) {
        auto at = e.at("at").to_number<std::size_t>();
        auto inserted = read(e.at("insert").as_string());
        auto to = text.erase(place(at), place(at + e.at("erase").to_number<std::size_t>()));
        text.insert(to, inserted.begin(), inserted.end());
    }
}

/// A person at a browser. The person's requests, their answers, and new states of the text all arrive with a delay.
struct person {
    std::vector<char32_t> shown;
    std::string version;
    std::deque<json::object> edits; // edits whose answers have not reached the browser yet
    std::string answered;           // the version in an answer that has not reached the browser yet
    json::value state;              // a state of the text that has not reached the browser yet
};

class history {
    running& server_;
    std::mt19937 random_;
    unsigned typed_ = 0;
    std::set<char32_t> alive_;
    std::vector<std::vector<char32_t>> views_;

    json::value get() { return server_.get(target).json(); }
    std::size_t below(std::size_t n) { return random_() % n; }

    void type(person& p) {
        auto at = below(p.shown.size() + 1);
        bool erases = at < p.shown.size() && below(3) == 0;
        json::object edit{{"at", units(p.shown, at)}, {"erase", 0}, {"insert", ""}};
        auto place = p.shown.begin() + std::ptrdiff_t(at);
        if (erases) {
            edit["erase"] = *place > 0xFFFF ? 2 : 1;
            alive_.erase(*place);
            p.shown.erase(place);
        } else {
            auto c = character(typed_++);
            edit["insert"] = utf8({c});
            alive_.insert(c);
            p.shown.insert(place, c);
        }
        p.edits.push_back(edit);
        views_.push_back(p.shown);
    }
    void take_state(person& p) {
        if (!p.state.is_null() && p.edits.empty()) {
            p.shown = read(p.state.at("text").as_string());
            p.version = p.state.at("version").as_string();
            views_.push_back(p.shown);
        }
        p.state = nullptr;
    }
    void take_edits(person& p) {
        if (!p.edits.empty()) return;
        auto change = server_.get(target + "&since=" + p.version).json();
        apply_edits(change, p.shown);
        p.version = change.at("version").as_string();
        p.state = nullptr;
        ASSERT_EQ(utf8(p.shown), get().at("text").as_string());
    }
    void arrive(person& p) { // delivers an answer to the browser, or else the next request to the gateway
        if (!p.answered.empty()) {
            p.version = std::exchange(p.answered, {});
            p.edits.pop_front();
        } else if (!p.edits.empty()) {
            auto edit = p.edits.front();
            edit["version"] = p.version;
            auto a = server_.patch(target, json::serialize(edit));
            ASSERT_EQ(a.status(), 200) << a.text;
            p.answered = a.json().at("version").as_string();
        }
    }

public:
    history(running& server, unsigned seed) : server_(server), random_(seed) {}

    void play() {
        std::array<person, 2> people;
        auto first = get();
        for (auto& p : people) p.state = first, take_state(p);
        for (int step = 0; step < 300; ++step) {
            auto& p = people[below(2)];
            auto what = below(7);
            if (what < 2) type(p);
            if (what == 2 || what == 3) arrive(p);
            if (what == 4) p.state = get();
            if (what == 5) take_state(p);
            if (what == 6) take_edits(p);
        }
        for (auto& p : people)
            while (!p.edits.empty() && !testing::Test::HasFatalFailure()) arrive(p);
        check(read(get().at("text").as_string()));
    }

    void check(std::vector<char32_t> const& end) {
        EXPECT_EQ(std::set<char32_t>(end.begin(), end.end()), alive_);
        EXPECT_EQ(end.size(), alive_.size());
        std::map<char32_t, std::size_t> place;
        for (std::size_t k = 0; k < end.size(); ++k) place[end[k]] = k + 1;
        for (auto& view : views_) { // every view must show the letters in the same order as the final text
            std::size_t last = 0;
            for (auto c : view) {
                if (!place.contains(c)) continue;
                ASSERT_GT(place[c], last);
                last = place[c];
            }
        }
    }
};

TEST(edited_texts, no_letter_is_lost_or_misplaced) {
    for (unsigned seed = 1; seed <= 20; ++seed) {
        SCOPED_TRACE(seed);
        running server;
        server.run(declare(server.node()));
        history(server, seed).play();
        if (HasFatalFailure()) return;
    }
}

TEST(edited_texts, a_watch_of_a_long_text_sends_only_the_edits) {
    running server;
    server.run(declare(server.node()));
    auto change = [&](json::value const& operations) {
        ASSERT_EQ(server.patch("/v1/main/paper/one", json::serialize(operations)).status(), 200);
    };
    auto replace = [](int at, int count, char const* text) {
        return json::value{
            {"op", "replace"}, {"path", "/body"}, {"value", {{"at", at}, {"count", count}, {"text", text}}}};
    };
    std::string const half = std::string(50'000, '.') + "\U0001F34B";
    change({{"op", "set"}, {"path", "/body"}, {"value", half + half}});
    gateway_test::watcher client(server);
    client.send(json::serialize(json::value{{"watch", target + "&since="}}));
    auto next = [&] { return json::parse(client.read()).at("state"); };
    auto const first = next();
    EXPECT_EQ(first.at("since"), "");
    EXPECT_TRUE(first.at("edits") == (json::array{{{"at", 0}, {"erase", 0}, {"insert", half + half}}}));

    change(json::array{replace(100'001, 1, "end"), replace(50'000, 2, ""), replace(1, 0, "\U0001F95B")});
    auto const second = next();
    EXPECT_EQ(second.at("since"), first.at("version"));
    EXPECT_EQ(json::serialize(second.at("edits")), "[{\"at\":1,\"erase\":0,\"insert\":\"\U0001F95B\"},"
                                                   R"({"at":50002,"erase":3,"insert":""},)"
                                                   R"({"at":100001,"erase":2,"insert":"end"}])");

    server.ask("DELETE", "/v1/main/paper/one");
    EXPECT_EQ(json::serialize(next().at("edits")), R"([{"at":0,"erase":100004,"insert":""}])");
}

TEST(edited_texts, edits_since_an_unknown_version_are_refused) {
    running server;
    server.run(declare(server.node()));
    for (auto more : {"&since=17", "&since=17&watch"})
        EXPECT_TRUE(server.get(target + more).has("does not know the version '17'")) << more;
    EXPECT_EQ(server.get("/v1/main/paper/one?since=&watch").status(), 400);
}

TEST(edited_texts, an_edit_that_cannot_be_meant_is_refused) {
    running server;
    server.run(declare(server.node()));
    auto version = json::serialize(server.get(target).json().at("version"));
    auto edit = [&](std::string const& v, std::string const& rest) {
        return server.patch(target, "{\"version\":" + v + "," + rest + "}");
    };
    EXPECT_EQ(edit(version, R"("at":0,"erase":0,"insert":"Milk")").status(), 200);
    EXPECT_TRUE(edit(version, R"("at":1,"erase":0,"insert":"x")").has("has 0 units"));
    EXPECT_TRUE(edit(version, R"("at":0,"erase":-1,"insert":"x")").has("an edit is like"));
    EXPECT_TRUE(edit(version, R"("at":0,"insert":"x")").has("an edit is like"));
    for (auto unknown : {R"("")", R"("17")", R"("x-99999999999999999999")"})
        EXPECT_TRUE(edit(unknown, R"("at":0,"erase":0,"insert":"x")").has("does not know the version")) << unknown;
    EXPECT_EQ(
        server.patch("/v1/main/paper/two?text=body", "{\"version\":" + version + R"(,"at":0,"erase":0,"insert":"x"})")
            .status(),
        400);
    EXPECT_EQ(server.get("/v1/main/paper/one?text=title").status(), 400);
    EXPECT_EQ(server.get(target).json().at("text"), "Milk");
}

/// A browser that shows one text.
struct browser {
    running& server;
    std::string target;
    std::string version{server.get(target).json().at("version").as_string()};

    answer send(std::string const& insert, std::string const& more = {}) {
        json::object const edit{{"version", version}, {"at", 0}, {"erase", 0}, {"insert", insert}};
        return server.patch(target, json::serialize(edit), more);
    }
    void types(std::string const& insert) {
        auto a = send(insert);
        ASSERT_EQ(a.status(), 200) << a.text;
        version = a.json().at("version").as_string();
    }
    std::string text() { return std::string(server.get(target).json().at("text").as_string()); }
};

TEST(edited_texts, an_edit_with_an_idempotency_key_is_made_once) {
    running server;
    server.run(declare(server.node()));
    browser b{server, target};
    std::string const key = "Idempotency-Key: 8a3f\r\n";
    auto first = b.send("Milk", key), again = b.send("Milk", key);
    EXPECT_EQ(first.status(), 200) << first.text;
    EXPECT_EQ(again.body(), first.body());
    EXPECT_EQ(b.text(), "Milk");
    EXPECT_EQ(b.send("Eggs", key).status(), 422) << "another request";
    b.version = first.json().at("version").as_string();
    b.types("More ");
    EXPECT_EQ(b.text(), "More Milk");
}

TEST(edited_texts, can_be_below_a_map_and_below_a_list) {
    running server;
    server.run(declare(server.node()));
    browser note{server, "/v1/main/paper/one?text=notes/a~1b"};
    EXPECT_EQ(note.text(), "");
    note.types("Milk");
    note.types("More ");
    EXPECT_EQ(server.get("/v1/main/paper/one").json().at("notes").at("a/b"), "More Milk");

    auto change = [&](char const* operations) {
        ASSERT_EQ(server.patch("/v1/main/paper/one", operations).status(), 200);
    };
    change(R"([{"op":"push_back","path":"/chapters"},{"op":"push_back","path":"/chapters"}])");
    browser second{server, "/v1/main/paper/one?text=/chapters/1/body"};
    second.types("second");
    change(R"({"op":"move","path":"/chapters","value":{"from":1,"to":0}})");
    second.types("The ");
    auto chapters = server.get("/v1/main/paper/one").json().at("chapters");
    EXPECT_EQ(chapters.at(0).at("body"), "The second") << "the edit follows its element";
    EXPECT_EQ(chapters.at(1).at("body"), "");
    change(R"({"op":"erase","path":"/chapters","value":0})");
    auto late = second.send("x");
    EXPECT_EQ(late.status(), 400);
    EXPECT_TRUE(late.has("was erased")) << late.text;
}

TEST(edited_texts, are_only_where_the_program_declares_a_text) {
    running server;
    server.run(declare(server.node()));
    for (auto path : {"title", "nothing", "notes", "chapters", "chapters/0/body", "body/x", "notes/a/b", "", "~"}) {
        auto a = server.get(std::string("/v1/main/paper/one?text=") + path);
        EXPECT_EQ(a.status(), 400) << path;
        EXPECT_TRUE(a.has("dunlin.crdt.bad_operation")) << a.text;
    }
}

TEST(edited_texts, other_bytes_than_utf8_are_the_mistake_of_the_client) {
    dunlin::web::response a;
    try {
        dunlin::text() = "ab\xFF";
    } catch (boost::system::system_error const& e) { a.problem(e); }
    EXPECT_EQ(a.status, 400u);
    EXPECT_NE(a.body.find("dunlin.crdt.not_utf8"), std::string::npos) << a.body;
}

TEST(edited_texts, an_edit_is_made_as_openapi_describes_it) {
    running server;
    server.run(declare(server.node()));
    auto edit =
        server.get("/openapi.json").json().at("components").at("schemas").at("TextEdit").at("example").as_object();
    browser b{server, target};
    b.types("Milk");
    edit["version"] = b.version;
    auto a = server.patch(target, json::serialize(edit));
    EXPECT_EQ(a.status(), 200) << a.text;
    EXPECT_EQ(b.text(), "Milk, eggs");
}

} // namespace edited_texts_test
