// Ephemeral values in list elements: the paths under which they are sent, the effect of an erase or a move, and values
// that arrive before their element.
#include "lone_object.hpp"
#include <boost/json/serialize.hpp>
#include <dunlin/crdt/ephemeral.hpp>
#include <dunlin/crdt/latest.hpp>
#include <dunlin/crdt/list.hpp>
#include <dunlin/crdt/map.hpp>

namespace list_ephemeral_test {
using namespace rig;
using dunlin::ephemeral;

struct stop {
    dunlin::latest<std::string> name;
    ephemeral<std::int64_t> waiting;
};
DUNLIN_OBJECT_AS("list_stop", stop, name, waiting)
struct tour {
    dunlin::latest<std::string> title;
    dunlin::list<stop> stops;
    dunlin::list<ephemeral<std::int64_t>> lamps;
    dunlin::list<dunlin::map<std::string, ephemeral<std::int64_t>>> seats;
    dunlin::map<std::string, dunlin::list<stop>> days;
};
DUNLIN_OBJECT_AS("list_tour", tour, title, stops, lamps, seats, days)

auto& tour_type() { return dunlin::struct_of<tour>(); }

/// A node without a space. Its own slot is 0.
struct node {
    dunlin::writers ids;
    lone_object<tour> of;

    explicit node(unsigned n) {
        ids.intern(writer(n));
        of.o.table = &ids;
    }
    tour* operator->() { return &*of; }
    /// Absorbs a delta that names no writer except its author.
    void absorb(std::string const& delta, unsigned author, std::uint64_t number) {
        std::uint32_t const slots[] = {ids.intern(writer(author))};
        dunlin::decoder look(delta), in(delta);
        dunlin::delta_validator c{look, 1, number};
        tour_type().check(c);
        ASSERT_TRUE(look.finished());
        dunlin::delta_reader a{in, slots, dunlin::dot(slots[0], number), number, 0, nullptr, &ids};
        tour_type().join_delta(of.o.value(), a);
    }
    void show(dunlin::ephemeral_update const& u) {
        auto& m = *tour_type().ephemeral_at(u.field);
        dunlin::decoder look(u.below), below(u.below);
        ASSERT_TRUE(m.type->ephemeral_at(look));
        m.type->show(static_cast<char*>(of.o.value()) + m.offset,
                     {below, u.held ? std::optional(dunlin::bytes_view(u.value)) : std::nullopt, u.stamp, 0});
    }
    std::string json() {
        boost::json::value out;
        tour_type().to_json(of.o.value(), out);
        return boost::json::serialize(out);
    }
};

/// The path to the n-th element that this writer has inserted. The writer first changed the list in its entry 1.
std::string path(unsigned writer_number, std::uint32_t n, std::string const& below = {}) {
    auto w = writer(writer_number);
    dunlin::encoder out;
    out.raw(std::string(w.node.begin(), w.node.end()));
    out.u32(w.run);
    out.u32(w.nonce);
    out.u64(1);
    out.u32(n);
    out.raw(below);
    return out.take();
}
std::string waiting() {
    dunlin::encoder out;
    out.u32(dunlin::field_id("waiting", "Ti"));
    return out.take();
}
std::string key(std::string const& k) {
    dunlin::encoder out;
    out.bytes(k);
    return out.take();
}
void fill(node& a) {
    for (auto name : {"a", "b", "c"}) {
        a->stops.push_back().name = name;
        a->lamps.push_back();
        a->seats.push_back();
    }
    a->days["monday"]->push_back().name = "d";
}

TEST(list_ephemeral, is_sent_under_a_name_that_all_nodes_know) {
    node a(1);
    fill(a);
    a->stops[1].waiting = 5; // set in the same turn that inserts the element
    auto first = a.of.seal(1);
    ASSERT_EQ(first.ephemerals.size(), 1u);
    EXPECT_EQ(first.ephemerals[0].below, path(1, 1, waiting()));
    a->lamps[2] = 6;
    a->seats[0]["ann"] = 7;
    a->days["monday"]->at(0).waiting = 8;
    auto second = a.of.seal(2);
    EXPECT_EQ(second.delta, "") << "none of it is a change";
    std::set<std::string> sent, right{path(1, 2), path(1, 0, key("ann")), key("monday") + path(1, 0, waiting())};
    for (auto& u : second.ephemerals) sent.insert(u.below);
    EXPECT_EQ(sent, right);

    node b(2);
    b.ids.intern(writer(7)); // so b gives the writers other slots than a does
    b.absorb(first.delta, 1, 1);
    for (auto& u : first.ephemerals) b.show(u);
    for (auto& u : second.ephemerals) b.show(u);
    EXPECT_EQ(b.json(), a.json());
    EXPECT_EQ(
        b.json(),
        R"({"title":null,"stops":[{"name":"a","waiting":null},{"name":"b","waiting":5},{"name":"c","waiting":null}],)"
        R"("lamps":[null,null,6],"seats":[{"ann":7},{},{}],"days":{"monday":[{"name":"d","waiting":8}]}})");
    b->stops[1].waiting = 9;
    EXPECT_EQ(b.of.seal(3).ephemerals.at(0).below, path(1, 1, waiting())) << "the same, whoever writes";
}

TEST(list_ephemeral, stays_when_its_element_is_moved_and_goes_when_it_is_erased) {
    node a(1), b(2);
    fill(a);
    a->stops[0].waiting = 5;
    a->lamps[0] = 6;
    a->seats[0]["ann"] = 7;
    auto first = a.of.seal(1);
    b.absorb(first.delta, 1, 1);
    for (auto& u : first.ephemerals) b.show(u);
    a->stops.move(0, 2);
    a->lamps.move(0, 1);
    auto moved = a.of.seal(2);
    EXPECT_TRUE(moved.ephemerals.empty());
    b.absorb(moved.delta, 1, 2);
    EXPECT_EQ(b->stops[2].waiting.value(), 5);
    EXPECT_EQ(b->lamps[1].value(), 6);
    b->stops[2].waiting = 8;
    EXPECT_EQ(b.of.seal(3).ephemerals.at(0).below, path(1, 0, waiting()));

    a->stops.erase(2);
    a->stops.erase(0); // this element has no ephemeral value
    a->lamps.clear();
    a->seats.erase(0, 3);
    auto erased = a.of.seal(4);
    std::multiset<std::string> gone;
    for (auto& u : erased.ephemerals) {
        EXPECT_FALSE(u.held || !u.value.empty());
        gone.insert(u.below);
    }
    EXPECT_EQ(gone, (std::multiset<std::string>{path(1, 0, waiting()), path(1, 0), path(1, 0, key("ann"))}));
}

TEST(list_ephemeral, that_comes_before_its_element_is_shown_with_it) {
    node a(1), b(2);
    a->title = "Tour";
    fill(a);
    a->stops[1].waiting = 5;
    a->seats[0]["ann"] = 7;
    auto first = a.of.seal(1);
    auto nothing = b.json();
    for (auto& u : first.ephemerals) b.show(u);
    EXPECT_EQ(b.json(), nothing);
    EXPECT_FALSE(tour_type().live(b.of.o.value()));
    EXPECT_TRUE(tour_type().vacant(b.of.o.value())) << "it is in no state";
    EXPECT_TRUE(tour_type().holds_ephemeral(b.of.o.value())) << "but it stays in memory";
    b.absorb(first.delta, 1, 1);
    EXPECT_EQ(b.json(), a.json());
    a->stops.push_back().waiting = 6;
    auto second = a.of.seal(2);
    for (auto& u : second.ephemerals) b.show(u);
    b.absorb(second.delta, 1, 2);
    EXPECT_EQ(b->stops[3].waiting.value(), 6);
}

TEST(list_ephemeral, that_is_removed_before_its_element_comes_leaves_nothing) {
    node a(1), b(2);
    fill(a);
    a->stops[1].waiting = 5;
    auto update = a.of.seal(1).ephemerals.at(0);
    b.show(update);
    update.held = false;
    b.show(update);
    EXPECT_EQ(tour_type().heap_bytes(b.of.o.value()), 0u);
    EXPECT_FALSE(tour_type().holds_ephemeral(b.of.o.value()));
}

TEST(list_ephemeral, is_undone_with_an_atomic) {
    node a(1);
    fill(a);
    a->stops[0].waiting = 5;
    a->lamps[1] = 6;
    a.of.seal(1);
    auto before = a.json();
    dunlin::undo_log log;
    a.of.log = &log;
    a->stops[0].waiting = 7;
    a->stops.erase(0, 2);
    a->lamps[0] = 8;
    a->lamps.clear();
    a->seats[0]["ann"] = 9;
    a.of.log = nullptr;
    for (; !log.empty(); log.pop_back()) log.back()->undo();
    tour_type().rollback(a.of.o.value());
    a.of.touched.clear();
    EXPECT_EQ(a.json(), before);
    a->title = "Tour";
    EXPECT_TRUE(a.of.seal(2).ephemerals.empty()) << "no mark is left";
}

TEST(list_ephemeral, is_copied_for_a_snapshot) {
    node a(1), copy(1);
    fill(a);
    a->stops[1].waiting = 5;
    a->lamps[2] = 6;
    auto first = a.of.seal(1);
    copy.absorb(first.delta, 1, 1);
    tour_type().copy_ephemerals(a.of.o.value(), copy.of.o.value());
    EXPECT_EQ(copy.json(), a.json());
}

TEST(list_ephemeral, keys_and_names_above_it_have_16_KiB_together) {
    node a(1);
    auto longest = std::string(dunlin::ephemeral_path_max - 3 - 36, 'k');
    a->days[longest]->push_back().waiting = 1;
    auto& one = a->days[longest + "k"]->push_back();
    EXPECT_THROW(one.waiting = 1, boost::system::system_error);
    one.name = "has no value that is sent by its path";
    EXPECT_THROW(a->seats.push_back()[longest + "k"] = 1, boost::system::system_error);
    EXPECT_EQ(a.of.seal(1).ephemerals.size(), 1u);
}

TEST(list_ephemeral, wrong_paths_of_others_do_no_harm) {
    node a(1);
    fill(a);
    a->stops[0].waiting = 5;
    a.of.seal(1);
    // A move inserts a unit for the new position. That unit gets the next id, so path(1, 3) names no element.
    a->stops.move(0, 2);
    a.of.seal(2);
    auto before = a.json();
    auto names = [](char const* name, char const* kind, std::string const& bytes) {
        dunlin::decoder below(bytes);
        return tour_type().ephemeral_at(dunlin::field_id(name, kind))->type->ephemeral_at(below) != nullptr;
    };
    EXPECT_TRUE(names("stops", "L{list_stop}", path(1, 0, waiting())));
    EXPECT_FALSE(names("stops", "L{list_stop}", path(1, 0)));
    EXPECT_FALSE(names("stops", "L{list_stop}", path(1, 0, waiting() + "x")));
    EXPECT_FALSE(names("stops", "L{list_stop}", waiting()));
    EXPECT_FALSE(names("stops", "L{list_stop}", path(1, 0).substr(0, 35)));
    EXPECT_FALSE(names("lamps", "LTi", path(1, ~std::uint32_t(0)))) << "no list has so many elements";
    auto no_entry = path(1, 0);
    no_entry[31] = 0;
    EXPECT_FALSE(names("lamps", "LTi", no_entry));
    for (std::uint32_t n : {3u, 4u, 1000u})
        for (unsigned author : {1u, 9u})
            a.show({dunlin::field_id("stops", "L{list_stop}"), path(author, n, waiting()), 9, true,
                    bytes_of(std::int64_t(8))});
    EXPECT_EQ(a.json(), before);
    a->stops.move(2, 0);
    a->stops.push_back().name = "e";
    EXPECT_TRUE(a.of.seal(3).ephemerals.empty());
    EXPECT_EQ(a->stops[0].waiting.value(), 5);
    EXPECT_TRUE(a->stops[3].waiting.empty()) << "its name is another one";
}

} // namespace list_ephemeral_test
