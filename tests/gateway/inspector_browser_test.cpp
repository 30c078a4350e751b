// Tests the inspector in a real browser: its tables, its drawing, live updates, keyboard use and narrow screens. Also
// tests the page of the demo, which partitions the network and heals it. Set DUNLIN_SCREENSHOTS=FOLDER to save
// screenshots.
#include "fixture.hpp"
#include "inspector_browser.hpp"
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/lib/space/core/members/roster.hpp>

namespace inspector_browser_test {

using dunlin::awaitable, gateway_test::browser, gateway_test::page;

/// A node that has a name and a gateway, and that listens for other nodes.
struct served : gateway_test::running {
    explicit served(dunlin::gateway_options o = dunlin::gateway_options())
        : running(std::move(o),
                  dunlin::options().data(":memory:").name("node1").listen("127.0.0.1:0").memory(std::size_t(2) << 30)) {
    }
    std::string inspector() const { return "http://" + address() + "/inspector"; }
};

awaitable<void> write(dunlin::node& n, std::string key, std::string title) {
    dunlin::ref<page> one = co_await n.open<page>(key);
    one->title = title;
}

using time_point = std::chrono::sys_time<std::chrono::nanoseconds>;

struct delivery {
    dunlin::latest<time_point> sent;
};
DUNLIN_OBJECT(delivery, sent)

struct order {
    dunlin::latest<std::string> note;
    dunlin::latest<time_point> placed;
    dunlin::latest<std::int64_t> serial;
    dunlin::map<std::string, dunlin::counter> items;
    dunlin::map<std::string, delivery> parcels;
    dunlin::expiry ends;
};
DUNLIN_OBJECT(order, note, placed, serial, items, parcels, ends)

awaitable<void> place_order(dunlin::node& n, std::string key, std::string note) {
    using namespace std::chrono;
    dunlin::ref<order> one = co_await n.open<order>(key);
    one->note = note;
    one->placed = time_point(sys_days(2024y / March / 5) + 12h);
    one->serial = 1'709'640'000'000'000'001; // looks like a time, and has more digits than a number of JavaScript
    one->items[note] += 2;
    one->parcels["first"]->sent = time_point(sys_days(2024y / March / 7) + 12h);
    one->ends(24h);
}

awaitable<void> raise_two_alarms_and_end_one(dunlin::node& n) {
    auto& alarms = const_cast<dunlin::recent_alarms&>(n.body()->context.alarms.recent);
    auto const now = n.body()->context.seams.clock.wall_now();
    alarms.add({dunlin::severity::error, "file", "<i>lasts", "a"}, now);
    alarms.add({dunlin::severity::error, "link", "<i>is over", "b"}, now);
    alarms.end("link", "b", now);
    co_return;
}

/// A condition: the elements that match the selector have these texts, which are separated by `|`.
std::string has_texts(std::string const& selector, std::string const& texts) {
    return "[...document.querySelectorAll('" + selector + "')].map(e => e.textContent).join('|') === '" + texts + "'";
}

/// A condition: the ring has so many lines of this class.
std::string has_lines(std::string const& health, int count) {
    return "document.querySelector('.drawing path." + health +
           "').getAttribute('d').split('M').length - 1 === " + std::to_string(count);
}

/// Gives the next page `count` linked peers in place of its real ones. Only node2 and node3 have no link to each other.
void pretend_peers(browser& b, int count) {
    b.before_each_page("{ const count = " + std::to_string(count) + R"(, real = fetch
        const ids = Array.from({length: count}, (_, n) => String(n + 2).padStart(8, "0"))
        const peers = ids.map((id, n) => ({node: id, name: `node${n + 2}`, address: "", linked: true, lag_changes: 1,
            lag_seconds: n === 1 ? 3 : 0, unsent_bytes: 0, links: ids.filter((_, k) => k !== n && k + n !== 1)}))
        window.fetch = async (url, init) => {
            const answer = await real(url, init)
            return String(url).endsWith("/node") ? Response.json({...await answer.json(), peers}) : answer
        }
    })");
}

awaitable<void> write_many(dunlin::node& n, int count) {
    for (int k = 0; k < count; ++k) {
        dunlin::ref<page> one = co_await n.open<page>("note " + std::to_string(k));
        one->visits += k;
    }
}

/// Adds `count` members to the roster, as if these nodes had joined and then gone offline.
awaitable<void> know_many(dunlin::node& n, int count) {
    auto& roster = *n.body()->spaces.at("dunlin");
    auto& type = roster.type_of(dunlin::struct_of<dunlin::roster_entry>(), true);
    for (int k = 0; k < count; ++k) {
        dunlin::node_id id{};
        id[0] = std::uint8_t(k + 1);
        auto entry = static_cast<dunlin::roster_entry*>(
            roster.objects().local(type, dunlin::to_hex(dunlin::view_of(id)))->value());
        entry->name = "other" + std::to_string(k);
        entry->member = true;
    }
    co_return;
}

awaitable<void> fail_job(dunlin::queued_job) {
    throw std::runtime_error("no");
    co_return;
}

awaitable<void> own_and_work(dunlin::node& n, std::string name, dunlin::ownership& owned) {
    n.on_alarm([](std::string const&) {});
    owned = co_await n.own(name);
    auto const queue = n.queue(name);
    queue.work(fail_job, dunlin::job_options().attempts(1));
    queue.push("now");
    queue.push("later", std::chrono::hours(1));
}

awaitable<void> give_up(dunlin::ownership& owned) {
    owned = {};
    co_return;
}

class heavy_inspector : public testing::Test {
protected:
    void SetUp() override {
        if (browser::program().empty()) GTEST_SKIP() << "skipped the inspector: install the package chromium";
    }
};

TEST_F(heavy_inspector, shows_objects_as_they_change) {
    served s;
    s.run(write(s.node(), "home", "<img src=x onerror=alert(1)>"));
    browser b;
    b.resize(1280, 800);
    b.open(s.inspector());
    b.until("document.querySelector('h1').textContent === 'node1'");
    b.click("Objects");
    b.until("document.querySelector('.objects [data-title=Key]').textContent === 'home'");
    b.click("<img src=x onerror=alert(1)>");
    b.until("document.querySelector('pre').textContent === '<img src=x onerror=alert(1)>' && "
            "!document.querySelector('img')");
    s.run(write(s.node(), "home", "Start"));
    b.until("document.querySelector('pre').textContent === 'Start'");
    b.until("document.querySelector('tbody').innerText.includes('node1, ')"); // the page names the value's writer
    b.picture("object");
}

TEST_F(heavy_inspector, shows_a_column_for_each_field_with_its_type_and_times_as_dates) {
    served s;
    s.run(place_order(s.node(), "ada/1", "tea"));
    browser b;
    b.resize(1280, 800);
    b.use_utc_and_english();
    b.open(s.inspector() + "#/objects/main/order");
    b.until("[...document.querySelectorAll('.objects thead th')].map(e => e.firstChild.textContent).join() === "
            "'Key,note,placed,serial,items,parcels,ends'");
    auto const types = "string|time|integer|map from string to counter|map from string to delivery|expiry";
    auto const cell = [](std::string const& field) {
        return "document.querySelector('td[data-title=" + field + "]').textContent";
    };
    b.until(cell("placed") + ".startsWith('Mar 5, 2024, 12:00:00')");
    b.until(cell("parcels") + ".startsWith('first: {sent: Mar 7, 2024')");
    b.until(cell("serial") + " === '1709640000000000001'");
    b.until("Math.round((Date.parse(" + cell("ends") + ") - Date.now()) / 3600e3) === 24");
    b.until(cell("items") + " === 'tea: 2'");
    s.run(place_order(s.node(), "ada/1", "tea"));
    b.until(cell("items") + " === 'tea: 4'");
    b.picture("table");
    b.resize(360, 800, true);
    b.until("document.documentElement.scrollWidth <= 360");
    b.picture("table_narrow");
    b.resize(1280, 800);
    b.click("ada/1");
    b.until(has_texts(".fields tbody th small", types));
    b.until("document.querySelectorAll('pre')[1].textContent.startsWith('Mar 5, 2024')");
    b.picture("order");
}

TEST_F(heavy_inspector, lists_keys_in_their_order_and_finds_them_by_a_prefix) {
    served s;
    for (auto const* key : {"bob/1", "ada/2", "ada&co", "ada/10"}) s.run(write(s.node(), key, "x"));
    browser b;
    b.open(s.inspector() + "#/objects/main/page");
    b.until(has_texts("[data-title=Key]", "ada&co|ada/10|ada/2|bob/1|home"));
    b.press("/", "/");
    b.call("Input.insertText", {{"text", "ada/"}});
    b.until(has_texts("[data-title=Key]", "ada/10|ada/2"));
    s.run(write(s.node(), "ada/15", "new"));
    EXPECT_EQ(s.ask("DELETE", "/v1/main/page/ada%2F2").status(), 204);
    b.until(has_texts("[data-title=Key]", "ada/10|ada/15"));
    b.click("new");
    b.until("document.querySelector('h1').textContent === 'new'");
    b.evaluate("history.back()");
    b.until(has_texts("[data-title=Key]", "ada/10|ada/15") + " && document.querySelector('#key').value === 'ada/'");
    b.evaluate("location.hash = '#/objects/main/page/ada%26'");
    b.until(has_texts("[data-title=Key]", "ada&co"));
    b.evaluate("location.hash = '#/objects/main/page/zoe'");
    b.until("document.querySelector('main').innerText.includes('No object matches.')");
}

TEST_F(heavy_inspector, shows_totals_and_sizes) {
    served s;
    s.run(write_many(s.node(), 200));
    s.run(write(s.node(), "large", std::string(100 << 10, 'x')));
    browser b;
    b.resize(1280, 800);
    b.open(s.inspector() + "#/objects/main/page");
    auto const count = s.get("/v1/main/page?count").json().at("count").as_int64();
    b.until(has_texts(".totals dl > :first-child dd", std::to_string(count)));
    b.until(has_texts(".totals dl > :last-child dd", "100 KiB large"));
    b.until(R"(/^1[01]\d KiB$/.test(document.querySelectorAll('.totals dd')[1].textContent))");
    b.picture("totals");
    b.press("/", "/");
    b.call("Input.insertText", {{"text", "note 1"}});
    b.until(has_texts(".paging p", "Objects 1 to 50 of 111 that match"));
    b.click("Next page");
    b.until(has_texts(".paging p", "Objects 51 to 100 of 111 that match"));
    b.click("Previous page");
    b.until(has_texts(".paging p", "Objects 1 to 50 of 111 that match"));
    s.run(write(s.node(), "one more", "x"));
    b.until(has_texts(".totals dl > :first-child dd", std::to_string(count + 1)));
}

TEST_F(heavy_inspector, markup_in_keys_and_values_stays_text) {
    served s;
    s.run(place_order(s.node(), "<img src=x>", "<i>tea"));
    browser b;
    b.open(s.inspector() + "#/objects/main/order/%3Cimg");
    b.until(has_texts(".objects a, .totals a", "<img src=x>|<img src=x>"));
    b.until(has_texts("td[data-title=note], td[data-title=items]", "<i>tea|<i>tea: 2"));
    EXPECT_EQ(b.evaluate("document.querySelectorAll('img, i').length"), 0);
}

TEST_F(heavy_inspector, loads_a_page_of_many_objects_at_a_time) {
    served s;
    s.run(write_many(s.node(), 1'000'000));
    browser b;
    b.resize(1280, 800);
    b.open(s.inspector() + "#/objects/main/page");
    b.until("document.querySelectorAll('.objects tbody tr').length === 50", 60);
    b.until("parseInt(document.querySelector('.totals dd').textContent.replace(/\\D/g, '')) >= 1e6", 120);
    auto first = b.evaluate("document.querySelector('.objects a').textContent");
    b.click("Next page");
    b.until("document.querySelector('main').innerText.includes('Objects 51 to 100')");
    EXPECT_NE(b.evaluate("document.querySelector('.objects a').textContent"), first);
    EXPECT_EQ(b.evaluate("document.querySelectorAll('.objects tbody tr').length"), 50);
    EXPECT_EQ(b.evaluate("performance.getEntriesByType('resource').some(r => r.name.includes('?usage'))"), false);
    b.click("Measure sizes");
    b.until("document.querySelectorAll('.totals dd')[1].textContent.endsWith('MiB')", 120);
    b.press("/", "/"); // moves the focus to the search field
    b.call("Input.insertText", {{"text", "note 999999"}});
    b.until(has_texts(".paging small", "Only keys were searched."));
    b.press("Enter", "\r");
    b.until("document.querySelector('h1').textContent === 'note 999999'");
    b.until("document.querySelector('main').innerText.includes('999999\\n')");
}

TEST_F(heavy_inspector, shows_a_hundred_nodes_also_on_narrow_and_dark_screens) {
    served s;
    s.run(know_many(s.node(), 100));
    browser b;
    b.resize(1280, 900);
    b.open(s.inspector());
    b.until("document.querySelectorAll('.marks g').length === 101 && document.querySelectorAll('.nodes tbody "
            "tr').length === 100");
    b.until("document.querySelector('main').innerText.includes('Linked to 0 of 100 other nodes.')");
    b.picture("hundred");
    b.resize(360, 800, true);
    b.until("document.documentElement.scrollWidth <= 360");
    b.until("getComputedStyle(document.body).backgroundColor === 'rgb(21, 24, 27)'");
    b.picture("narrow");
    b.press("Tab");
    b.press("Tab");
    b.press("Enter", "\r"); // follows the second link of the page, "Objects"
    b.until("document.querySelector('.browser')");
}

TEST_F(heavy_inspector, draws_all_nodes_on_a_ring_with_all_links) {
    served s;
    browser b;
    b.resize(1280, 1000);
    for (int const nodes : {1, 3, 12, 100}) {
        SCOPED_TRACE(nodes);
        pretend_peers(b, nodes - 1);
        b.open(s.inspector() + "?" + std::to_string(nodes));
        b.until("document.querySelectorAll('.marks g').length === " + std::to_string(nodes));
        int const troubled = nodes > 1 ? 1 : 0;
        b.until(has_lines("away", troubled) + " && " + has_lines("behind", troubled));
        b.until(has_lines("ok", nodes * (nodes - 1) / 2 - 2 * troubled));
        b.until("(r => Math.max(...r) - Math.min(...r) < 1)([...document.querySelectorAll('.marks circle')]"
                ".map(c => Math.hypot(c.cx.baseVal.value - 200, c.cy.baseVal.value - 200)))");
        b.until(has_texts(".marks .self text", "node1"));
        b.picture("ring_" + std::to_string(nodes));
    }
    b.evaluate("document.querySelectorAll('.marks g')[1].dispatchEvent(new Event('pointerenter'))");
    b.until(has_lines("ok", 98) + " && " + has_lines("away", 1) + " && " + has_lines("behind", 0));
}

TEST_F(heavy_inspector, draws_the_write_rate_and_the_lag_as_graphs) {
    served s;
    browser b;
    pretend_peers(b, 2);
    b.open(s.inspector());
    auto const peak = std::string("document.querySelector('.graphs small').textContent");
    b.until(peak);
    s.run(write_many(s.node(), 500));
    b.until(peak + " !== 'peak 0/s'");
    b.until("document.querySelector('.graphs .line').getBBox().height > 10");
    b.until(has_texts(".graphs > :last-child span", "3 s"));
    b.until(has_texts("td .graph title", "At most 0 ms in the last minute|At most 3 s in the last minute"));
    b.until("document.querySelector('td .behind .graph .line').getBBox().width > 0");
}

TEST_F(heavy_inspector, an_alarm_that_has_ended_looks_ended) {
    served s;
    s.run(raise_two_alarms_and_end_one(s.node()));
    browser b;
    b.resize(1280, 800);
    b.open(s.inspector());
    b.until(has_texts(".alarms b, .alarms span", "error|<i>lasts|ended|<i>is over"));
    b.until("new Set([...document.querySelectorAll('.alarms span')].map(e => getComputedStyle(e).color)).size === 2");
    b.until("/Open alarms\\s+1\\s/.test(document.querySelector('main').innerText)");
    b.picture("alarms");
}

TEST_F(heavy_inspector, shows_voters_owners_and_queues_once_there_are_decisions) {
    gateway_test::running s(dunlin::gateway_options(), dunlin::options().data(":memory:").name("<i>node1"));
    browser b;
    b.resize(1280, 900);
    b.open("http://" + s.address() + "/inspector");
    b.until("document.querySelector('h1').textContent === '<i>node1' && document.querySelector('.decisions').hidden");
    dunlin::ownership owned;
    s.run(own_and_work(s.node(), "<img src=x>", owned));
    auto const has_row = [](std::string const& cells) {
        return "[...document.querySelectorAll('.decisions tr')].some(r => r.innerText === '" + cells + "')";
    };
    b.until("document.querySelector('.decisions').innerText.includes('Voters: <i>node1. Leader: <i>node1.')");
    b.until(has_row(R"(<img src=x>\tyes\t1\t0\t1\t0\t1)"));
    b.until(has_row(R"(<img src=x>\tname\t)" + std::to_string(owned.token())));
    b.until("!document.querySelector('img, i')");
    b.picture("decisions");
    b.resize(360, 800, true);
    b.until("document.documentElement.scrollWidth <= 360");
    s.run(give_up(owned));
}

TEST_F(heavy_inspector, asks_for_the_token) {
    served s(dunlin::gateway_options().token("0123456789abcdef"));
    browser b;
    b.open(s.inspector());
    b.until("document.querySelector('h1').textContent === 'Token'");
    b.evaluate("document.querySelector('input').value = '0123456789abcdef'");
    b.click("Go on");
    b.until("document.querySelector('h1').textContent === 'node1'");
}

/// Runs the demo program, and reads the address of its page from its output.
class running_demo {
    FILE* output_;
    pid_t pid_ = 0;

public:
    std::string address;
    running_demo() {
        auto program = std::filesystem::read_symlink("/proc/self/exe").parent_path() / "demo";
        output_ = ::popen(("echo $$; exec '" + program.string() + "' --keep 2>&1").c_str(), "r");
        char line[1000];
        while (address.empty() && std::fgets(line, sizeof line, output_)) {
            std::string text = line;
            if (!pid_) pid_ = std::stoi(text);
            if (auto at = text.find("http://"); at != text.npos)
                address = text.substr(at, text.find_first_of(" \n", at) - at);
        }
    }
    ~running_demo() {
        ::kill(pid_, SIGINT); // like Ctrl-C
        ::pclose(output_);
    }
};

TEST_F(heavy_inspector, the_demo_shows_how_nodes_converge_after_a_cut) {
    running_demo demo;
    ASSERT_FALSE(demo.address.empty());
    browser b;
    b.resize(1280, 1250);
    b.open(demo.address);
    auto notices =
        std::string("[...document.querySelectorAll('.panel tbody td:nth-child(2)')].map(e => e.textContent)");
    b.until("document.querySelector('.panel tbody tr')");
    b.until("!document.querySelector('.panel button').disabled", 100); // wait until the demo's own script has ended
    b.click("Cut node1, node2 from the others");
    b.until("document.querySelector('.panel tbody').innerText.includes('node3, node4, node5')");
    b.click("Write on both sides");
    b.until(notices + ".every((text, n) => text.startsWith(n < 2 ? 'node1 was' : 'node5 was'))");
    b.until("document.querySelector('.panel').innerText.includes('different states')");
    b.until("document.querySelector('main').innerText.includes('Not linked: node3, node4, node5')");
    b.until(has_lines("ok", 1) + " && " + has_lines("away", 6)); // the links beyond the cut are unknown
    b.picture("demo_cut");
    b.click("Heal all cuts");
    b.until("new Set(" + notices + ").size === 1", 40);
    b.until("document.querySelector('.panel').innerText.includes('All running nodes show the same.')");
    b.until(has_lines("ok", 10));
    b.evaluate("location.hash = '#/object/main/lobby/lobby'");
    // The page must also show the concurrent write that lost.
    b.until("document.querySelector('.lost').innerText.includes('was here')");
    b.picture("demo_healed");
    b.click("Kill");
    b.until(notices + "[0] === 'down'");
    b.click("Start");
    b.until("new Set(" + notices + ").size === 1", 40);
}

} // namespace inspector_browser_test
