// Checks the golden entries, deltas, states and rows of lists and texts, and the values in them.
#include "golden_lists.hpp"
#include <gtest/gtest.h>

using namespace golden;

namespace {
template <class From> void see(From& s) {
    auto& t = s.template get<lists::tour>();
    std::string all;
    for (std::string_view stop : t.stops) all += std::string(stop) + "|";
    for (auto height : t.heights) all += std::to_string(height) + "|";
    for (auto& task : std::as_const(t.tasks)) all += task.title.value() + " " + std::to_string(task.votes) + "|";
    all += t.note.str();
    EXPECT_EQ(all, "even, and too long to stand inline|odd|odd|set|3|3000|odd 11|odd 8|oeand too lonoddg to stand "
                   "inlinedd \xC3\xA4");
}
} // namespace

TEST(golden, has_lists) {
    golden::file file("lists.txt");
    lone::space a(1), b(2), fresh(3), stranger(4); // `stranger` knows the types only from the schema
    for (auto s : {&a, &b, &fresh}) (void)s->of<lists::tour>();
    golden::record all(file, {"tour"}, a, b, fresh, stranger);
    all.said(lists::history(a, b));
    auto end = all.came_of_it("end", "after all");
    auto rows = all.rows("end");
    see(fresh);
    see(end);
    see(rows);
}

TEST(golden, has_lists_in_their_earlier_form) {
    golden::file file("earlier_lists.txt");
    lone::space s(3);
    auto& type = *s.of<lists::tour>().type;
    auto full = full_names(s.body->table()), by_number = row_names(s.body->table());
    read_objects state, row, again;
    state.all[type.name] = read_state(s, type, file.earlier_bytes("state", "the state of tour as a peer got it"), full);
    see(state);
    auto bytes = file.earlier_bytes("row", "the same in a row of a file: writers by number");
    row.all[type.name] = read_state(s, type, bytes, by_number);
    see(row);
    auto now = s.state(*row.all[type.name]);
    EXPECT_EQ(hex(now), hex(s.state(*state.all[type.name])));
    again.all[type.name] = read_state(s, type, now, full);
    see(again);
}
