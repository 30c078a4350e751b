// Tests the example programs `note` and `chat` with two browsers at the same time. Each browser can use its own node.
#include "fixture.hpp"
#include "inspector_browser.hpp"

namespace note_browser_test {
using gateway_test::browser;

/// Runs an example program. Its node joins the node at the address `other`, unless `other` is empty.
class program {
    FILE* output_;
    pid_t pid_ = 0;

public:
    std::string url;
    explicit program(std::string const& other, char const* name = "note") {
        auto path = std::filesystem::read_symlink("/proc/self/exe").parent_path() / name;
        auto command =
            "echo $$; DUNLIN_LISTEN=127.0.0.1:0 DUNLIN_JOIN='" + other + "' exec '" + path.string() + "' 127.0.0.1:0";
        output_ = ::popen(command.c_str(), "r");
        char line[200];
        if (std::fgets(line, sizeof line, output_)) pid_ = std::stoi(line);
        if (std::fgets(line, sizeof line, output_)) url = std::string(line, std::strlen(line) - 1);
    }
    ~program() {
        if (pid_) ::kill(pid_, SIGTERM);
        ::pclose(output_);
    }
    /// Returns the address at which other nodes can join this program's node.
    std::string address() const {
        gateway_test::client c(url.substr(std::string("http://").size()));
        c.send("GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
        std::string const metrics = c.read(), label = "address=\"";
        auto begin = metrics.find(label, metrics.find("\ndunlin_node_info")) + label.size();
        return metrics.substr(begin, metrics.find('"', begin) - begin);
    }
};

TEST(heavy_note, two_browsers_type_at_the_same_time) {
    if (browser::program().empty()) GTEST_SKIP() << "skipped the note: install the package chromium";
    program first("");
    ASSERT_FALSE(first.url.empty());
    program second(first.address());
    browser ada, bob;
    for (auto [b, url] : {std::pair(&ada, first.url), std::pair(&bob, second.url)}) {
        b->call("Network.enable");
        b->call("Network.emulateNetworkConditions",
                {{"offline", false}, {"latency", 300}, {"downloadThroughput", -1}, {"uploadThroughput", -1}});
        b->open(url);
        b->until("!area.readOnly");
        b->evaluate("area.focus()");
    }
    std::string const milk = "Milk and bread, but no sugar. ", tea = "Tea with lemon \U0001F34B for us. ";
    auto type = [](browser& b, std::string const& text, std::size_t& at) {
        if (at == text.size()) return;
        auto from = at++;
        while (at < text.size() && (text[at] & 0xC0) == 0x80) ++at;
        b.call("Input.insertText", {{"text", text.substr(from, at - from)}});
    };
    for (std::size_t a = 0, b = 0; a < milk.size() || b < tea.size();) {
        type(ada, milk, a);
        type(bob, tea, b);
    }
    // JavaScript counts UTF-16 units. The emoji has 4 bytes but only 2 such units, so the length is 2 less.
    auto both = "area.value.length === " + std::to_string(milk.size() + tea.size() - 2);
    ada.until(both, 60);
    bob.until(both, 60);
    std::string text = ada.evaluate("area.value").as_string().c_str();
    EXPECT_EQ(bob.evaluate("area.value").as_string(), text);
    EXPECT_TRUE(text == milk + tea || text == tea + milk) << text;
}

TEST(heavy_note, the_caret_stays_while_others_edit_on_both_sides) {
    if (browser::program().empty()) GTEST_SKIP() << "skipped the note: install the package chromium";
    program node("");
    browser ada;
    ada.open(node.url);
    ada.until("!area.readOnly");
    ada.evaluate("area.focus()");
    ada.call("Input.insertText", {{"text", "milk, eggs"}});
    std::string const note = "fetch('/v1/main/note/shopping'";
    ada.until("(" + note +
              ").then((a) => a.json()).then((n) => (window.saved = n.body)), window.saved) === 'milk, eggs'");
    ada.evaluate("area.setSelectionRange(5, 5)");
    ada.evaluate(note + R"(, {method: 'PATCH', body: JSON.stringify([{op: 'append', path: '/body', value: '!'},
        {op: 'insert', path: '/body', value: {at: 0, text: 'Buy '}}])}).then((a) => a.status))");
    ada.until("area.value === 'Buy milk, eggs!'");
    ada.call("Input.insertText", {{"text", " tea,"}});
    EXPECT_EQ(ada.evaluate("area.value").as_string(), "Buy milk, tea, eggs!");
}

TEST(heavy_note, takes_a_long_paste_and_no_more_letters_after_a_refused_edit) {
    if (browser::program().empty()) GTEST_SKIP() << "skipped the note: install the package chromium";
    program node("");
    browser ada, bob;
    for (auto b : {&ada, &bob}) {
        b->open(node.url);
        b->until("!area.readOnly");
        b->evaluate("area.focus()");
    }
    ada.call("Input.insertText", {{"text", std::string(100'000, 'a')}});
    bob.until("area.value.length === 100000");
    ada.evaluate("window.fetch = () => Promise.resolve(new Response('{}', {status: 403}))");
    ada.call("Input.insertText", {{"text", "b"}});
    ada.until("area.readOnly && problem.textContent");
    ada.evaluate("import('/dunlin.js').then(({Gateway}) => void new Gateway().watch('/v1/main/note/shopping', "
                 "(n) => (window.heard = n.body.length)))");
    bob.call("Input.insertText", {{"text", "c"}});
    ada.until("window.heard === 100001");
    EXPECT_EQ(ada.evaluate("area.readOnly"), true) << "what is typed now would never be sent";
}

TEST(heavy_note, a_second_field_can_show_the_same_text_and_then_another_one) {
    if (browser::program().empty()) GTEST_SKIP() << "skipped the note: install the package chromium";
    program node("");
    browser ada;
    ada.open(node.url);
    ada.until("!area.readOnly");
    ada.evaluate(R"(import('/dunlin.js').then(({Gateway}) => {
        const node = new Gateway(), field = () => document.body.appendChild(document.createElement('textarea'))
        Object.assign(window, {one: field(), two: field()})
        window.edit = (key, field) => node.editText('/v1/main/note/' + key, 'body', field, console.error)
        edit('shopping', one)
    }))");
    ada.until("!one.readOnly");
    ada.evaluate("area.focus()");
    ada.call("Input.insertText", {{"text", "milk"}});
    ada.until("one.value === 'milk'");
    ada.evaluate("void (window.end = edit('shopping', two))");
    ada.until("two.value === 'milk' && !two.readOnly");
    ada.evaluate("end(), edit('secret', two), edit('secret', window.three = one.cloneNode()), two.focus()");
    ada.until("two.value === '' && !two.readOnly");
    ada.call("Input.insertText", {{"text", "a present"}});
    ada.until("three.value === 'a present'");
    EXPECT_EQ(ada.evaluate("fetch('/v1/main/note/shopping').then((a) => a.json())").at("body"), "milk");
}

TEST(heavy_chat, shows_messages_and_people_through_any_node) {
    if (browser::program().empty()) GTEST_SKIP() << "skipped the chat: install the package chromium";
    program first("", "chat");
    program second(first.address(), "chat");
    browser ada, bob;
    ada.open(first.url + "/?name=ada");
    bob.open(second.url + "/?name=bob");
    for (auto b : {&ada, &bob}) b->until("here.textContent.split(', ').sort().join() === 'ada,bob'");
    ada.evaluate("text.value = '<b>Hello</b>'");
    ada.click("Send");
    bob.until("said.textContent === 'ada: <b>Hello</b>'");
    bob.open("about:blank");
    ada.until("here.textContent === 'ada'", 60);
}

} // namespace note_browser_test
