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
    for (auto s : {&a, &b, &fresh, &stranger}) s->body->types().schema.omit_descriptions();
    for (auto s : {&a, &b, &fresh}) (void)s->of<lists::tour>();
    golden::record all(file, {"tour"}, a, b, fresh, stranger);
    all.said(lists::history(a, b));
    auto end = all.came_of_it("end", "after all");
    auto rows = all.rows("end");
    see(fresh);
    see(end);
    see(rows);
}
