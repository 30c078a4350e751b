// Turns of texts: what is sent, and in how many entries.
#include "text_rig.hpp"

namespace text_test {

TEST(text, what_is_typed_and_erased_in_one_turn_is_not_sent) {
    replica a(writer(1), types);
    auto typo = [&] {
        a.get<note>().body = "typo";
        a.get<note>().body.clear();
    };
    EXPECT_FALSE(a.turn(typo));
    EXPECT_EQ(a.save().objects[0], "");
    a.turn([&] { a.get<note>().body = "text"; });
    EXPECT_FALSE(a.turn([&] {
        a.get<note>().body.insert(2, "typo");
        a.get<note>().body.erase(2, 4);
    }));
    EXPECT_EQ(a.get<note>().body, "text");
}

TEST(text, a_large_turn_is_sent_in_parts) {
    for (unsigned seed = 0; seed < 20; ++seed) {
        std::mt19937 c(seed);
        replica a(writer(1), types), b(writer(2), types, 2);
        for (int turn = 0; turn < 4; ++turn) {
            auto& t = a.get<note>().body;
            for (int n = 0; n < 50; ++n) {
                t.insert(sequence_rig::draw(c, t.size() + 1), utf8(some_text(c, n % 10 ? 20 : 2000, false)));
                auto at = sequence_rig::draw(c, t.size());
                t.erase(at, sequence_rig::draw(c, std::min<std::size_t>(t.size() - at, 100) + 1));
            }
            if (turn == 2) t.clear();
            a.get<note>().title = "title";
            auto all = a.seal_in_parts(1000);
            EXPECT_GT(all.size(), turn == 2 ? 0u : 1u);
            for (auto& e : all) {
                ASSERT_LE(e.bytes(), 1500u);
                ASSERT_EQ(b.absorb(e), absorbed::yes);
            }
            ASSERT_EQ(b.get<note>().body, t);
            ASSERT_EQ(a.save(), b.save());
        }
    }
}

TEST(text, a_turn_whose_erases_fill_several_entries_can_insert_too) {
    replica a(writer(1), types), b(writer(2), types);
    b.absorb(*a.turn([&] { a.get<note>().body = "start"; }));
    a.absorb(*b.turn([&] { b.get<note>().body += std::string(4000, '.'); }));
    auto& t = a.get<note>().body;
    for (std::size_t at = 100; at < t.size(); ++at) t.erase(at, 1);
    t.insert(3, "new");
    auto const all = a.seal_in_parts(1000);
    EXPECT_GT(all.size(), 2u);
    for (auto& e : all) ASSERT_EQ(b.absorb(e), absorbed::yes);
    EXPECT_EQ(b.get<note>().body, t);
    EXPECT_EQ(a.save(), b.save());
}

} // namespace text_test
