// The inspector as an admin page: it offers only what the user may do. tests/web/inspector_test.mjs has more cases in a
// browser, for the page that Python mounts.
#include "fixture.hpp"
#include "inspector_browser.hpp"

namespace inspector_admin_test {

using dunlin::awaitable, gateway_test::browser, gateway_test::running;
namespace json = boost::json;

struct author {
    dunlin::latest<std::string> name;
};
DUNLIN_OBJECT(author, name)

struct post {
    dunlin::latest<std::string> title;
    dunlin::reference<author> by;
    dunlin::indexed<dunlin::counter> likes;
};
DUNLIN_OBJECT(post, title, by, likes)

constexpr char const* writes = "0123456789abcdef";
constexpr char const* reads = "fedcba9876543210";
constexpr char const* wishes = "/inspector/rights?space=main&type=post&key=a&erase&change.title=set&change.likes=add";
constexpr char const* job_wishes = "/inspector/rights?queue=mail&retry&cancel";

dunlin::gateway_options with_tokens() { return dunlin::gateway_options().token(writes).read_token(reads).jobs(); }
std::string bearing(std::string const& token) { return "Authorization: Bearer " + token + "\r\n"; }

void choose_view(running& g) { g.web().show<post>({.label = "title", .columns = {"likes", "by"}}); }

awaitable<void> fill(running& g) {
    choose_view(g);
    g.web().declare<author>();
    g.web().order_by(&post::likes);
    dunlin::ref<author> const ada = co_await g.node().open<author>("<i>ada");
    ada->name = "Ada";
    for (std::int64_t k = 0; k < 3; ++k) {
        std::string const key(1, char('a' + k));
        dunlin::ref<post> const one = co_await g.node().open<post>(key);
        one->title = "<i>" + key;
        one->by = ada;
        one->likes += (k + 1) % 3;
    }
}

std::string allowed(running& g, std::string const& target, std::string const& more) {
    return json::serialize(g.get(target, more).json().at("allowed"));
}

TEST(inspector_admin, names_indexes_and_references) {
    running g;
    g.run(fill(g));
    EXPECT_EQ(g.get("/inspector/setup").json(), json::parse(R"({"indexes":{"post":[["likes"]]},"sharded":{},
        "references":{"post":{"by":{"type":"author","on_erase":"nothing"}}},"jobs":false,"searchable":{},
        "descriptions":{},"unique":{},"views":{"post":{"label":"title","columns":["likes","by"]}}})"));
}

struct login {
    dunlin::with_rules<dunlin::latest<std::string>, "secret"> pin;
};
DUNLIN_OBJECT(login, pin)

TEST(inspector_admin, a_label_and_columns_are_fields_that_are_not_secret) {
    running g;
    EXPECT_THROW(g.web().show<post>({.label = "titel"}), boost::system::system_error);
    EXPECT_THROW(g.web().show<login>({.columns = {"pin"}}), boost::system::system_error);
}

TEST(inspector_admin, a_token_for_reading_gets_no_rights) {
    running g(with_tokens());
    EXPECT_EQ(allowed(g, wishes, bearing(writes)), R"(["erase","change.title","change.likes"])");
    EXPECT_EQ(allowed(g, job_wishes, bearing(writes)), R"(["retry","cancel"])");
    EXPECT_EQ(allowed(g, wishes, bearing(reads)), "[]");
    EXPECT_EQ(allowed(g, job_wishes, bearing(reads)), "[]");
    EXPECT_EQ(allowed(g, "/inspector/rights?space=main&type=dunlin.job&key=a&erase", bearing(writes)), "[]");
    EXPECT_EQ(g.get(wishes).status(), 401);
    EXPECT_EQ(g.get("/inspector/setup").status(), 401);
    EXPECT_EQ(g.get("/inspector/rights?erase", bearing(writes)).status(), 400);
}

/// Ada may only like, and nobody else may do anything.
awaitable<bool> decide(dunlin::gateway_request const& q, dunlin::access a) {
    bool const likes = a.action == dunlin::access::change && a.operations.at(0).name == "add" && q.method == "PATCH";
    co_return q.cookie("user") == "ada" && (a.action == dunlin::access::inspect || likes);
}

awaitable<void> authorize(running& g) {
    g.web().authorize(decide);
    co_return;
}

TEST(inspector_admin, the_program_decides_each_right) {
    running g;
    g.run(authorize(g));
    EXPECT_EQ(allowed(g, wishes, "Cookie: user=ada\r\n"), R"(["change.likes"])");
    EXPECT_EQ(allowed(g, job_wishes, "Cookie: user=ada\r\n"), "[]");
    EXPECT_EQ(g.get(wishes, "Cookie: user=bob\r\n").status(), 403);
    EXPECT_EQ(g.get("/inspector/setup", "Cookie: user=bob\r\n").status(), 403);
}

std::string has_texts(std::string const& selector, std::string const& texts) {
    return "[...document.querySelectorAll('" + selector + "')].map(e => e.textContent).join() === '" + texts + "'";
}

void open_with(browser& b, running& g, std::string const& token, std::string const& view) {
    b.before_each_page("sessionStorage.setItem('dunlin token', '" + token + "')");
    b.open("http://" + g.address() + "/inspector#/" + view);
}

class heavy_inspector_admin : public testing::Test {
protected:
    running g{with_tokens()};

    void SetUp() override {
        if (browser::program().empty()) GTEST_SKIP() << "skipped the inspector: install the package chromium";
        g.run(fill(g));
    }
};

TEST_F(heavy_inspector_admin, a_reader_sorts_and_follows_references_but_sees_no_controls) {
    browser b;
    open_with(b, g, reads, "objects/main/post");
    b.click("likes");
    b.until(has_texts(".objects tbody th a", "<i>c,<i>a,<i>b"));
    b.click("likes");
    b.until(has_texts(".objects tbody th a", "<i>b,<i>a,<i>c"));
    b.until(has_texts("thead th", "title,likes,by") + " && !document.querySelector('.button, .tick')");
    b.click("Ada");
    b.until(has_texts("h1, pre", "Ada,Ada"));
    b.until(has_texts(".children tbody a", "<i>a,<i>b,<i>c"));
    b.until("!document.querySelector('button, i')");
    b.click("post.by");
    b.until(has_texts(".paging p", "Objects 1 to 3 of 3 that match"));
}

TEST_F(heavy_inspector_admin, an_edit_survives_a_change_and_brings_no_erased_object_back) {
    browser b;
    open_with(b, g, writes, "object/main/post/a");
    b.click("Edit");
    b.evaluate("document.activeElement.value = '<i>mine'");
    g.patch("/v1/main/post/a", R"({"op":"set","path":"/title","value":"theirs"})", bearing(writes));
    b.until("document.querySelector('.editor').innerText.includes('has changed')");
    b.click("Save");
    b.until(has_texts("pre", "<i>mine,Ada,1") + " && !document.querySelector('.editor, i')");
    b.click("Edit");
    b.evaluate("document.activeElement.value = 'late'");
    g.ask("DELETE", "/v1/main/post/a", "", bearing(writes));
    b.until("document.querySelector('main').innerText.includes('does not exist')");
    b.click("Save");
    b.until("document.querySelector('.editor').innerText.includes('Somebody has erased this object.')");
    EXPECT_EQ(g.get("/v1/main/post/a", bearing(reads)).status(), 404);
}

/// Authors and the post c are hidden. Nobody may change likes, or erase the post b.
awaitable<bool> restrict_posts(dunlin::gateway_request const&, dunlin::access a) {
    bool const likes = std::ranges::any_of(a.operations, [](auto const& one) { return one.name == "add"; });
    co_return a.type != "author" && a.key != "c" && !likes && !(a.action == dunlin::access::erase && a.key == "b");
}

awaitable<void> restrict_access(running& g) {
    g.web().authorize(restrict_posts);
    co_return;
}

TEST_F(heavy_inspector_admin, labels_searches_forms_and_erases_obey_the_program) {
    g.run(restrict_access(g));
    browser b;
    open_with(b, g, writes, "objects/main/post/%3CI");
    b.until(has_texts(".objects a", "<i>a,<i>ada,<i>b,<i>ada"));
    b.click("Add post");
    b.until(has_texts(".row > label", "title,by,Key"));
    b.evaluate("document.querySelector('.row input').value = 'new'");
    b.click("Save");
    b.until(has_texts("h1", "new"));
    b.click("main / post");
    b.until("document.querySelectorAll('.objects tbody tr').length === 3");
    b.evaluate("document.querySelector('thead input').click()");
    b.click("Erase 3 selected");
    b.click("Yes, erase them");
    b.until("document.querySelector('dialog').innerText.includes('Erased 2 of 3.')");
    b.until(has_texts(".objects tbody th a", "<i>b"));
}

} // namespace inspector_admin_test
