// Cursors and versions of a text: what an editor needs.
#include "sequence_rig.hpp"
#include "text_rig.hpp"

namespace text_test {

TEST(text, a_cursor_stays_where_it_is_when_others_edit) {
    replica a(writer(1), types), b(writer(2), types, 2);
    auto &mine = a.get<note>().body, &theirs = b.get<note>().body;
    mine = "one two";
    auto caret = mine.hold(3), end = mine.hold(4, dunlin::text::keeps::right), last = mine.hold(7);
    b.absorb(*a.seal());
    a.absorb(*b.turn([&] {
        theirs.insert(3, " and a half");
        theirs.insert(0, "> ");
    }));
    EXPECT_EQ(mine, "> one and a half two");
    EXPECT_EQ(mine.position(caret), 5u);
    EXPECT_EQ(mine.position(end), 17u);
    EXPECT_EQ(mine.position(last), 20u);
    a.turn([&] {
        mine.insert(caret, ",");
        mine.insert(caret, "!");
    });
    EXPECT_EQ(mine, "> one,! and a half two");
    EXPECT_EQ(mine.position(caret), 7u);
    a.absorb(*b.turn([&] { theirs.clear(); }));
    EXPECT_EQ(mine, ",!");
    EXPECT_EQ(mine.position(caret), 2u);
    EXPECT_EQ(mine.position(end), 2u);
}

TEST(text, an_editor_repeats_what_has_changed) {
    for (unsigned seed = 0; seed < 60; ++seed) {
        std::mt19937 c(seed);
        replica a(writer(1), types), b(writer(2), types, 2);
        auto some = [&](replica& r) {
            return r.turn([&] {
                auto& t = r.get<note>().body;
                for (auto n = 1 + sequence_rig::draw(c, 6); n; --n) {
                    t.insert(sequence_rig::draw(c, t.size() + 1), utf8(some_text(c, 6, false)));
                    auto at = sequence_rig::draw(c, t.size() + 1);
                    t.erase(at, sequence_rig::draw(c, std::min<std::size_t>(t.size() - at, 5) + 1));
                }
            });
        };
        std::u32string shown;
        dunlin::text::version seen;
        for (int step = 0; step < 30; ++step) {
            auto mine = some(a), theirs = some(b);
            if (theirs) a.absorb(*theirs);
            if (mine) b.absorb(*mine);
            if (sequence_rig::draw(c, 3)) continue;
            auto& t = a.get<note>().body;
            ASSERT_EQ(seen.size(), shown.size());
            for (std::size_t at = 0; at <= shown.size(); ++at) { // each old position must map into the current text
                auto place = t.hold(seen, at);
                ASSERT_LE(t.position(place), t.size());
            }
            for (auto& e : t.edits_since(seen)) {
                ASSERT_LE(e.at + e.erased, shown.size());
                ASSERT_TRUE(e.erased || e.inserted);
                std::u32string fresh;
                for (std::size_t n = 0; n < e.inserted; ++n) {
                    auto one = t.slice(e.at + n, 1);
                    char32_t code = std::uint8_t(one[0]);
                    if (one.size() > 1) code &= 0x3F >> (one.size() - 1);
                    for (std::size_t k = 1; k < one.size(); ++k) code = code << 6 | (one[k] & 0x3F);
                    fresh += code;
                }
                shown.replace(e.at, e.erased, fresh);
            }
            ASSERT_EQ(utf8(shown), t.str()) << "seed " << seed;
            seen = t.seen();
            ASSERT_TRUE(t.edits_since(seen).empty());
        }
    }
}

TEST(text, an_edit_of_an_old_version_goes_to_the_right_place) {
    replica a(writer(1), types), b(writer(2), types, 2);
    auto& t = a.get<note>().body;
    b.absorb(*a.turn([&] { t = "the cat and the dog"; }));
    auto shown = t.seen();
    a.absorb(*b.turn([&] { b.get<note>().body.insert(0, "Look at "); }));
    EXPECT_EQ(t.edits_since(shown), (std::vector<dunlin::text::edit>{{0, 0, 8}}));
    auto caret = t.hold(shown, 7);
    t.insert(caret, "s");
    EXPECT_EQ(t, "Look at the cats and the dog");
    EXPECT_TRUE(has(error_of([&] { t.hold(shown, 20); }), "position 20"));
}

TEST(text, an_edit_of_an_old_version_goes_before_what_came_there_meanwhile) {
    replica a(writer(1), types);
    auto& t = a.get<note>().body;
    a.turn([&] { t = "the cat"; });
    auto shown = t.seen();
    a.turn([&] { t.insert(4, "black "); });
    EXPECT_EQ(t.replace(shown, 4, 0, "old "), 4u);
    EXPECT_EQ(t, "the old black cat");
    EXPECT_EQ(t.replace(shown, 0, 7, "a dog"), 0u);
    EXPECT_EQ(t, "a dogold black ") << "only what the version has is erased";
}

// ---- visible characters ---------------------------------------------------------------------------------------------

/// Returns the positions at which a caret stops when it moves forward. Checks that it stops at the same ones backward.
std::vector<std::size_t> stops(std::string const& all) {
    dunlin::text t;
    t = all;
    std::vector<std::size_t> places{0};
    while (places.back() < t.size()) places.push_back(t.next_visible(places.back()));
    auto back = t.size();
    for (auto place = places.rbegin(); place != places.rend(); ++place) {
        EXPECT_EQ(back, *place) << all;
        back = t.previous_visible(back);
    }
    EXPECT_EQ(t.next_visible(t.size()), t.size());
    return places;
}

TEST(text, a_caret_steps_over_visible_characters) {
    using places = std::vector<std::size_t>;
    EXPECT_EQ(stops(""), (places{0}));
    EXPECT_EQ(stops("abc"), (places{0, 1, 2, 3}));
    EXPECT_EQ(stops("e\u0301a\r\n\n"), (places{0, 2, 3, 5, 6}));
    EXPECT_EQ(stops("👍🏽👩‍👩‍👧!"), (places{0, 2, 7, 8}));
    EXPECT_EQ(stops("🇩🇪🇫🇷🇮"), (places{0, 2, 4, 5})) << "flags";
    EXPECT_EQ(stops("각\u1100\u1161\u11A8x"), (places{0, 1, 4, 5}));
    std::string marks = "a", flags;
    for (int n = 0; n < 100; ++n) marks += "\u0301";
    for (int n = 0; n < 101; ++n) flags += "🇩";
    EXPECT_EQ(stops(marks + "b"), (places{0, 101, 102}));
    EXPECT_EQ(stops("a" + flags).size(), 53u);
}

TEST(text, an_edit_of_a_version_that_is_refused_erases_nothing) {
    dunlin::text t;
    t = "milk";
    EXPECT_THROW(t.replace(t.seen(), 0, 4, "\xFF"), boost::system::system_error);
    EXPECT_EQ(t.str(), "milk");
}

TEST(text, a_version_tells_new_characters_from_those_that_one_turn_has_typed_and_erased) {
    sequence_rig::replica<> r(1);
    r.insert(0, "abc");
    auto const shown = r.body.seen();
    r.body.erase(0, 3);
    EXPECT_FALSE(r.body.is_undone());
    r.seal();
    r.insert(0, "xyz");
    EXPECT_EQ(shown.edits_to(r.body.seen()), (std::vector<dunlin::text::edit>{{0, 3, 3}}));
}

TEST(text, takes_a_piece_of_itself) {
    auto piece = [](dunlin::text const& t, std::size_t at, std::size_t count) { return *t.pieces(at, count).begin(); };
    dunlin::text t;
    t = "hello world";
    t.insert(0, piece(t, 6, 5));
    t.insert(0, piece(t, 5, 1));
    ASSERT_EQ(t.str(), "hworldhello world");
    t.replace(0, 3, piece(t, 6, 5));
    ASSERT_EQ(t.str(), "hellorldhello world");
    t.replace(t.seen(), 0, 8, piece(t, 14, 5));
    EXPECT_EQ(t.str(), "worldhello world");
}

/// The tests of the Unicode Character Database, where they are installed (Debian: package unicode-data).
TEST(text, visible_characters_are_those_of_unicode) {
    std::ifstream in("/usr/share/unicode/auxiliary/GraphemeBreakTest.txt");
    if (!in) GTEST_SKIP() << "install the package unicode-data";
    std::size_t lines = 0;
    for (std::string line; std::getline(in, line);) {
        std::istringstream words(line.substr(0, line.find('#')));
        std::u32string all;
        std::vector<std::size_t> should;
        for (std::string word; words >> word;)
            if (word == "÷")
                should.push_back(all.size());
            else if (word != "×")
                all += char32_t(std::stoul(word, nullptr, 16));
        if (all.empty() || all.find(U'\xD800') != all.npos) continue; // a text cannot hold a lone UTF-16 surrogate
        ++lines;
        EXPECT_EQ(stops(utf8(all)), should) << line;
    }
    EXPECT_GT(lines, 500u);
}
} // namespace text_test
