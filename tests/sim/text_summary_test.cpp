// The summary of a text names the same version at every node, whatever was changed since.
#include "cluster_fixture.hpp"
#include <dunlin/crdt/text_summary.hpp>

namespace text_summary_test {
using namespace clusters;

struct summarized {
    dunlin::text body;
};
DUNLIN_OBJECT(summarized, body)

using visitor = std::function<void(dunlin::text&, dunlin::heads const&)>;

void with_text(cluster& c, std::size_t i, visitor const& f) {
    c.run(i, [&f](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<summarized> one = co_await n.open<summarized>("one");
        f(one->body, n.space("main").body()->known());
        n.seal();
    });
}

TEST(text_summary, lacks_a_character_that_another_node_erases_again) {
    cluster c(2, seed(3404));
    with_text(c, 0, [](auto& t, auto&) { t = "abcd"; });
    ASSERT_SETTLES(c);
    c.partition({0}, {1});
    with_text(c, 0, [](auto& t, auto&) { t.erase(1, 1); });
    with_text(c, 1, [](auto& t, auto&) { t.erase(1, 2); });
    dunlin::text_summary summary;
    with_text(c, 0, [&](auto& t, auto& known) { summary = dunlin::text_summary(t, known.seen()); });
    c.heal();
    ASSERT_SETTLES(c);
    with_text(c, 0, [&](auto& t, auto&) {
        EXPECT_EQ(t.str(), "ad");
        EXPECT_EQ(summary.base(t).size(), 3u) << "the version is acd";
    });
}
} // namespace text_summary_test
