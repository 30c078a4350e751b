// Tests the inspector in a real browser: its views, live updates, keyboard use and narrow screens. Also tests the page
// of the demo, which partitions the network and heals it. Set DUNLIN_SCREENSHOTS=FOLDER to save screenshots.
#include "fixture.hpp"
#include "inspector_browser.hpp"
#include <dunlin/lib/members/roster.hpp>
#include <dunlin/lib/node/node_body.hpp>

namespace inspector_browser_test {

using dunlin::awaitable, gateway_test::browser, gateway_test::page;

/// A node that has a name and a gateway, and that listens for other nodes.
struct served : gateway_test::running {
    explicit served(dunlin::gateway_options o = dunlin::gateway_options())
        : running(std::move(o), dunlin::options().name("node1").listen("127.0.0.1:0").memory(std::size_t(2) << 30)) {}
    std::string inspector() const { return "http://" + address() + "/inspector"; }
};

awaitable<void> write(dunlin::node& n, std::string key, std::string title) {
    dunlin::ref<page> one = co_await n.open<page>(key);
    one->title = title;
}

awaitable<void> write_many(dunlin::node& n, int count) {
    for (int k = 0; k < count; ++k) {
        dunlin::ref<page> one = co_await n.open<page>("note " + std::to_string(k));
        one->visits += k;
    }
}

/// Adds `count` members to the roster, as if these nodes had joined and then gone offline.
awaitable<void> know_many(dunlin::node& n, int count) {
    auto& roster = *n.body()->spaces().at("dunlin");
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
    b.until("document.querySelector('.objects a').textContent === 'home'");
    b.click("home");
    b.until("document.querySelector('pre').textContent === '<img src=x onerror=alert(1)>' && "
            "!document.querySelector('img')");
    s.run(write(s.node(), "home", "Start"));
    b.until("document.querySelector('pre').textContent === 'Start'");
    b.until("document.querySelector('tbody').innerText.includes('node1, ')"); // the page names the value's writer
    b.picture("object");
}

TEST_F(heavy_inspector, loads_a_page_of_many_objects_at_a_time) {
    served s;
    s.run(write_many(s.node(), 1'000'000));
    browser b;
    b.resize(1280, 800);
    b.open(s.inspector() + "#/objects/main/page");
    b.until("document.querySelectorAll('.objects li').length === 50 && document.querySelector('.objects "
            "code').textContent");
    auto first = b.evaluate("document.querySelector('.objects a').textContent");
    b.click("Next page");
    b.until("document.querySelector('main').innerText.includes('Objects 51 to 100')");
    EXPECT_NE(b.evaluate("document.querySelector('.objects a').textContent"), first);
    EXPECT_EQ(b.evaluate("document.querySelectorAll('.objects li').length"), 50);
    b.press("/", "/"); // moves the focus to the search field
    b.call("Input.insertText", {{"text", "note 999999"}});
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
    b.until("document.querySelectorAll('.drawing g g').length === 100 && document.querySelectorAll('.nodes tbody "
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
    b.until("document.querySelector('h1').textContent === 'Objects'");
}

TEST_F(heavy_inspector, shows_voters_owners_and_queues_once_there_are_decisions) {
    gateway_test::running s(dunlin::gateway_options(), dunlin::options().name("<i>node1"));
    browser b;
    b.resize(1280, 900);
    b.open("http://" + s.address() + "/inspector");
    b.until("document.querySelector('h1').textContent === '<i>node1' && document.querySelector('.decisions').hidden");
    dunlin::ownership owned;
    s.run(own_and_work(s.node(), "<img src=x>", owned));
    auto const has_row = [](std::string const& cells) {
        return "[...document.querySelectorAll('.decisions tr')].some(r => r.innerText === '" + cells + "')";
    };
    b.until("document.querySelector('.decisions').innerText.includes('Voters: <i>node1. Decider: <i>node1.')");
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
    b.resize(1280, 1100);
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
    b.picture("demo_cut");
    b.click("Heal all cuts");
    b.until("new Set(" + notices + ").size === 1", 40);
    b.until("document.querySelector('.panel').innerText.includes('All running nodes show the same.')");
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
