// Which members a node can reach, according to its roster and its links, and after its process was suspended.
#include "../net/toy_replica.hpp"
#include <dunlin/lib/space/peers/cluster_contact.hpp>

namespace dunlin {
namespace {

struct contact_with_cluster : testing::Test {
    std::chrono::nanoseconds now{};
    toys::toy space{{toys::node_named(0), 1, 1}, &now}; // a replication machine without peers
    cluster_contact contact{space.known_};
};

TEST_F(contact_with_cluster, is_unknown_before_the_roster) {
    contact.own(space.machine);
    space.machine.set_synced();
    EXPECT_TRUE(contact.has_members()) << "there may be some";
    EXPECT_FALSE(contact.hears_somebody());
    EXPECT_FALSE(contact.reaches_members());
}

TEST_F(contact_with_cluster, is_complete_if_there_are_no_other_members) {
    contact.members_are(0, 0);
    EXPECT_FALSE(contact.hears_somebody()) << "this run has no writer yet";
    contact.own(space.machine);
    space.machine.set_synced();
    EXPECT_FALSE(contact.has_members());
    EXPECT_TRUE(contact.hears_somebody());
    EXPECT_TRUE(contact.reaches_members());
    EXPECT_EQ(contact.members(), 1u);
    contact.members_are(0, 1);
    EXPECT_FALSE(contact.reaches_members()) << "there is a node without a file, and no link";
}

TEST_F(contact_with_cluster, names_witnesses_only_when_it_knows_all_of_them) {
    contact.members_are(0, 0);
    EXPECT_FALSE(contact.witnesses()) << "this run has no writer yet";
    contact.own(space.machine);
    EXPECT_EQ(contact.witnesses(), std::vector<node_id>()) << "there is nobody else";
    contact.members_are(1, 0);
    EXPECT_FALSE(contact.witnesses()) << "a node without links only counts the members";
    actions out;
    space.machine.count(toys::node_named(1), true, out);
    EXPECT_EQ(contact.witnesses(), std::vector{toys::node_named(1)});
    EXPECT_TRUE(contact.witnesses_of(1, {}).empty()) << "no node has said that it has the entry";
}

TEST_F(contact_with_cluster, is_lost_until_links_from_before_a_pause_are_replaced) {
    using namespace std::chrono_literals;
    contact.members_are(1, 0);
    contact.own(space.machine);
    space.machine.set_synced();
    EXPECT_EQ(contact.missed(0s, 0s), 0s);
    EXPECT_EQ(contact.missed(90s, 90s), 0s) << "without links nothing is missed";
    contact.link_opened(7);
    contact.missed(100s, 100s);
    EXPECT_EQ(contact.missed(101s, 130s), 30s);
    EXPECT_TRUE(contact.hears_somebody());
    contact.distrust_links();
    EXPECT_FALSE(contact.hears_somebody());
    contact.link_opened(8);
    contact.link_closed(7);
    EXPECT_TRUE(contact.hears_somebody());
}

} // namespace
} // namespace dunlin
