#include "text_rig.hpp"
#include <boost/json/serialize.hpp>
#include <dunlin/crdt/type/kind_registry.hpp>
#include <dunlin/crdt/type/operation.hpp>

namespace text_test {
// ---- random histories -----------------------------------------------------------------------------------------------

/// The specification: a plain list of code points (sequence_plain.hpp), to which the visible operations are applied.
/// A turn that only types text and erases the same text again counts as no change.
class history {
    struct operation {
        plain::change change;
        std::pair<std::uint32_t, unsigned> turn; // the writer's rank, and the number of the turn
    };
    std::vector<operation> all_;

    bool is_undone(std::pair<std::uint32_t, unsigned> const& turn) const {
        std::set<plain::id> left;
        for (auto& o : all_) {
            if (o.turn != turn) continue;
            for (auto& u : o.change.inserted) left.insert(u.name);
            for (auto& x : o.change.erased)
                if (left.erase(x) == 0) return false;
        }
        return left.empty();
    }

public:
    void clear() { all_.clear(); }
    /// The text that results from the operations in `seen`. `running` is the turn that is not sealed yet.
    plain visible(moment const& seen, std::uint32_t self = 0, unsigned running = ~0u) const {
        plain p{self, std::uint32_t(all_.size() * 1000)};
        for (std::size_t n = 0; n < all_.size(); ++n)
            if (seen.has(n) && (all_[n].turn.second == running || !is_undone(all_[n].turn))) p.take(all_[n].change);
        return p;
    }
    void add(doing& now, std::uint32_t self, plain::change c) {
        all_.push_back({std::move(c), {self, now.turn}});
        now.seen.add(now.count++);
    }
};

/// A number that sorts like the writer id of this replica.
std::uint32_t rank(replica const& r) {
    auto& id = r.id_of(r.self()).node;
    return std::uint32_t(id[0] << 8 | id[15]);
}

void act(history& h, replica& r, doing& now, chance& c) {
    auto p = h.visible(now.seen, rank(r), now.turn);
    auto& body = r.get<note>().body;
    auto size = unsigned(body.size());
    plain::change done;
    std::mt19937 letters(draw(c, 1u << 30));
    auto more = some_text(letters, 4, draw(c, 2));
    auto at = draw(c, 3) ? std::min(size, 2u) : draw(c, size + 1); // mostly position 2, so that edits collide
    auto count = draw(c, std::min(size - at, 4u) + 1);
    auto what = draw(c, 10);
    if (what < 5) {
        body.insert(at, utf8(more));
        p.insert(at, more, done);
    } else if (what < 8) {
        body.erase(at, count);
        p.erase(at, count, done);
    } else {
        body.replace(at, count, utf8(more));
        p.erase(at, count, done);
        p.insert(at, more, done);
    }
    now.told.push_back("at " + std::to_string(at) + ": " + body.str());
    h.add(now, rank(r), done);
}

void erase(history& h, replica& r, doing& now) {
    auto p = h.visible(now.seen, rank(r), now.turn);
    plain::change done;
    p.erase(0, r.get<note>().body.size(), done);
    r.erase();
    h.add(now, rank(r), done);
}

std::string play_texts(unsigned first, unsigned count) {
    history h;
    dunlin::sim::rig::subject s{types, [&](replica& r, doing& now, chance& c) { act(h, r, now, c); },
                                [&](replica& r, moment const& seen) {
                                    auto is = r.get<note>().body.str(), should = h.visible(seen).text();
                                    must(is == should, "'" + is + "' instead of '" + should + "'");
                                    must(r.json().at("body").as_string() == is, "JSON differs from the value");
                                },
                                [&] { h.clear(); }, [&](replica& r, doing& now) { erase(h, r, now); }};
    auto failed = dunlin::sim::rig::play(s, first, count);
    return failed ? (std::ostringstream() << *failed).str() : std::string();
}

TEST(text, is_what_its_specification_says_in_random_histories) { EXPECT_EQ(play_texts(1, 60), ""); }
TEST(heavy_text, is_what_its_specification_says_in_random_histories) { EXPECT_EQ(play_texts(1000, 3000), ""); }

// ---- one text -------------------------------------------------------------------------------------------------------

TEST(text, can_be_used_like_a_string) {
    dunlin::text t;
    EXPECT_TRUE(t.empty());
    EXPECT_EQ(t, "");
    t = "Hello";
    t += " world";
    t.insert(5, ",");
    EXPECT_EQ(t.str(), "Hello, world");
    t.replace(7, 5, "all");
    t.append("!");
    std::string copy = t;
    EXPECT_EQ(copy, "Hello, all!");
    t.erase(5, 1);
    t.erase(9);
    EXPECT_TRUE(t == "Hello all" && "Hello all" == t && t != "Hello" && t == std::string("Hello all"));
    EXPECT_EQ(t.size(), 9u);
    EXPECT_EQ(t.slice(6), "all");
    EXPECT_EQ(t.slice(1, 3), "ell");
    std::ostringstream out;
    out << t;
    EXPECT_EQ(out.str(), "Hello all");
    dunlin::text other;
    other = t;
    EXPECT_EQ(other, t);
    t.clear();
    EXPECT_TRUE(t.empty());
}

TEST(text, counts_code_points) {
    dunlin::text t;
    t = "aä€😀z";
    EXPECT_EQ(t.size(), 5u);
    EXPECT_EQ(t.slice(1, 3), "ä€😀");
    EXPECT_EQ(t.utf8_offset(4), 10u);
    EXPECT_EQ(t.utf16_offset(4), 5u);
    EXPECT_EQ(t.from_utf16(5), 4u);
    EXPECT_EQ(t.from_utf16(4), 3u) << "in the middle of 😀";
    EXPECT_EQ(t.from_utf8(2), 1u) << "in the middle of ä";
    EXPECT_EQ(t.from_utf8(11), 5u);
    t.erase(3, 1);
    EXPECT_EQ(t, "aä€z");
}

TEST(text, an_error_names_the_value_and_says_what_to_do) {
    dunlin::text t;
    t = "abc";
    for (auto& e : {error_of([&] { t.insert(7, "x"); }), error_of([&] { t.erase(7); }), error_of([&] { t.slice(7); }),
                    error_of([&] { t.utf16_offset(7); }), error_of([&] { t.pieces(7); })})
        EXPECT_TRUE(has(e, "position 7") && has(e, "0 to 3") && has(e, "dunlin.crdt.out_of_bound")) << e;
    auto count = error_of([&] { t.erase(1, 9); });
    EXPECT_TRUE(has(count, "9 code points from position 1") && has(count, "2 there")) << count;
    auto offset = error_of([&] { t.from_utf16(4); });
    EXPECT_TRUE(has(offset, "offset 4") && has(offset, "ends at 3")) << offset;
    for (auto bad : {"ab\xFF", "\xC3", "a\xED\xA0\x80", "ä\xC0\x80"}) {
        auto e = error_of([&] { t = bad; });
        EXPECT_TRUE(has(e, "dunlin.crdt.not_utf8") && has(e, "0x")) << e;
        EXPECT_EQ(error_of([&] { t.insert(0, bad); }), e);
    }
    EXPECT_TRUE(has(error_of([&] { t = "ab\xFF"; }), "byte 2, 0xFF"));
    EXPECT_EQ(t, "abc");
}

TEST(text, is_read_in_pieces_without_a_copy) {
    std::mt19937 c(5);
    dunlin::text t;
    std::u32string all;
    for (int n = 0; n < 300; ++n) {
        auto more = some_text(c, 100, n % 50 != 0);
        auto at = sequence_rig::draw(c, all.size() + 1);
        t.insert(at, utf8(more));
        all.insert(at, more);
    }
    for (int n = 0; n < 100; ++n) {
        auto at = sequence_rig::draw(c, all.size() + 1), count = sequence_rig::draw(c, all.size() - at + 1);
        std::string read;
        for (std::string_view piece : t.pieces(at, count)) {
            ASSERT_FALSE(piece.empty());
            ASSERT_TRUE(dunlin::is_utf8(piece));
            read += piece;
        }
        ASSERT_EQ(read, utf8(all.substr(at, count)));
    }
}

// ---- several nodes --------------------------------------------------------------------------------------------------

TEST(text, an_assignment_keeps_the_common_beginning_and_end) {
    replica a(writer(1), types), b(writer(2), types, 2);
    b.absorb(*a.turn([&] { a.get<note>().body = "The cat sat."; }));
    auto dog = *a.turn([&] { a.get<note>().body = "The dog sat."; });
    auto more = *b.turn([&] { b.get<note>().body = "The cat sat. Then it slept."; });
    a.absorb(more);
    b.absorb(dog);
    EXPECT_EQ(a.get<note>().body, "The dog sat. Then it slept.");
    EXPECT_EQ(b.get<note>().body, a.get<note>().body);
    EXPECT_FALSE(a.turn([&] { a.get<note>().body = a.get<note>().body.str(); })) << "nothing has changed";
    // From one text to the next, one character changes but keeps its first or last UTF-8 byte. The assignment must
    // still replace the whole character.
    for (auto now : {"na\u00efve \u20ac", "na\u00efve \u00ac", "na\u00f6ve \u00ac"})
        EXPECT_EQ(a.get<note>().body = now, now);
}

TEST(text, keeps_what_others_type_while_its_object_is_erased) {
    replica a(writer(1), types), b(writer(2), types, 2);
    b.absorb(*a.turn([&] { a.get<note>().body = "old"; }));
    auto gone = *a.turn([&] { a.erase(); });
    auto typed = *b.turn([&] { b.get<note>().body.insert(2, "NEW"); });
    EXPECT_FALSE(a.live());
    a.absorb(typed);
    b.absorb(gone);
    EXPECT_EQ(a.get<note>().body, "NEW");
    EXPECT_EQ(b.get<note>().body, "NEW");
    EXPECT_EQ(a.save(), b.save());
}

TEST(text, to_erase_a_text_takes_few_bytes) {
    replica a(writer(1), types);
    std::mt19937 c(1);
    for (int n = 0; n < 1000; ++n)
        a.turn([&] {
            auto& t = a.get<note>().body;
            t.insert(sequence_rig::draw(c, t.size() + 1), "word ");
        });
    EXPECT_LE(a.turn([&] { a.get<note>().body.clear(); })->bytes(), 40u);
    EXPECT_TRUE(a.get<note>().body.empty());
}

TEST(text, below_a_map_survives_an_erase_that_has_not_seen_it) {
    struct pad {
        dunlin::map<std::string, dunlin::text> notes;
    };
    using dunlin::fields, dunlin::named;
    static dunlin::struct_ops const pads(
        "pad", sizeof(pad), [](void* at) { new (at) pad; }, [](void* v) { static_cast<pad*>(v)->~pad(); },
        {{"notes", 7, 0, &dunlin::map<std::string, dunlin::text>::of(), 0}});
    replica a(writer(1), {&pads}), b(writer(2), {&pads}, 2);
    b.absorb(*a.turn([&] { a.get<pad>().notes["x"] = "milk"; }));
    auto typed = *b.turn([&] { b.get<pad>().notes["x"] += ", eggs"; });
    auto gone = *a.turn([&] { a.get<pad>().notes.erase("x"); });
    EXPECT_FALSE(a.get<pad>().notes.contains("x"));
    EXPECT_EQ(a.get<pad>().notes["x"].size(), 0u);
    a.absorb(typed);
    b.absorb(gone);
    EXPECT_EQ(a.get<pad>().notes["x"], ", eggs");
    EXPECT_EQ(a.save(), b.save());
    EXPECT_EQ(a.get<pad>().notes["x"].str(), b.get<pad>().notes["x"].slice(0));
}

// ---- by name, markers, bytes ----------------------------------------------------------------------------------------

TEST(text, is_changed_by_name) {
    replica r(writer(1), types);
    auto apply = [&](char const* json) {
        for (auto& one : dunlin::read_operations(json)) dunlin::apply(r.at().type(), r.at().value(), one);
    };
    auto& t = r.get<note>().body;
    apply(R"({"op":"set","path":"/body","value":"helo"})");
    apply(
        R"([{"op":"insert","path":"/body","value":{"at":3,"text":"l"}},{"op":"append","path":"/body","value":"!?"}])");
    EXPECT_EQ(t, "hello!?");
    apply(R"({"op":"erase","path":"/body","value":{"at":5,"count":1}})");
    apply(R"({"op":"replace","path":"/body","value":{"at":0,"count":1,"text":"J"}})");
    EXPECT_EQ(t, "Jello?");
    auto refuses = [&](char const* json, char const* part) {
        auto e = error_of([&] { apply(json); });
        EXPECT_TRUE(has(e, part) && has(e, "dunlin.crdt.bad_operation") && has(e, "/body")) << e;
    };
    refuses(R"({"op":"insert","path":"/body","value":{"at":9,"text":"l"}})", "position 9");
    refuses(R"({"op":"insert","path":"/body","value":{"at":-1,"text":"l"}})", "-1");
    refuses(R"({"op":"insert","path":"/body","value":"l"})", R"({"at":5,"text":"abc"})");
    refuses(R"({"op":"erase","path":"/body","value":{"at":1,"count":6}})", "6 code points from position 1");
    refuses(R"({"op":"append","path":"/body","value":7})", "7 is no text");
    refuses(R"({"op":"add","path":"/body","value":"x"})", "set, append, insert, erase, replace");
    EXPECT_EQ(t, "Jello?");
}

TEST(text, goes_on_after_another_node_has_freed_all_its_markers) {
    replica a(writer(1), types), b(writer(2), types, 2);
    b.absorb(*a.turn([&] { a.get<note>().body = "to be erased"; }));
    auto typed = b.turn([&] { b.get<note>().body.append("!"); });
    a.absorb(*typed);
    b.absorb(*a.turn([&] { a.get<note>().body.clear(); }));
    EXPECT_FALSE(a.live());
    EXPECT_NE(a.save().objects[0], "") << "the markers are there";
    auto freed = a.save();
    freed.objects[0].clear();
    a.join(freed);
    EXPECT_EQ(a.save().objects[0], "");
    EXPECT_EQ(a.heap_bytes(), 0u);
    a.join(b.save());
    EXPECT_EQ(a.heap_bytes(), 0u) << "the markers of b do not come back";
    auto again = b.turn([&] { b.get<note>().body = "again"; }); // b has not freed its markers yet
    EXPECT_EQ(a.absorb(*again), absorbed::yes);
    b.absorb(*a.turn([&] { a.get<note>().body += " and again"; }));
    EXPECT_EQ(a.get<note>().body, "again and again");
    EXPECT_EQ(b.get<note>().body, "again and again");
    EXPECT_EQ(a.save().live, b.save().live);
}

TEST(text, frees_the_copy_of_what_was_pasted) {
    replica a(writer(1), types);
    a.turn([&] { a.get<note>().body = std::string(1'000'000, 'a'); });
    EXPECT_LT(a.heap_bytes(), 1'800'000u);
}

TEST(text, frees_what_is_erased_at_once) {
    replica a(writer(1), types);
    a.turn([&] { a.get<note>().body = std::string(1'000'000, 'a'); });
    a.turn([&] { a.get<note>().body.clear(); });
    EXPECT_LT(a.heap_bytes(), 100'000u);
}

/// No later release may change these bytes.
TEST(text, has_the_bytes_of_its_first_release) {
    auto hex = [](std::string const& bytes) {
        std::string out;
        for (unsigned char b : bytes) out += {"0123456789abcdef"[b >> 4], "0123456789abcdef"[b & 15]};
        return out;
    };
    replica a(writer(1), types), b(writer(2), types, 2);
    auto first = *a.turn([&] { a.get<note>().body = "grün"; });
    b.absorb(first);
    auto second = *b.turn([&] {
        b.get<note>().body.erase(2, 1);
        b.get<note>().body.insert(2, "ee");
    });
    a.absorb(second);
    EXPECT_EQ(a.get<note>().body, "green");
    EXPECT_EQ(hex(first.deltas[0].second), "02c25901140b0d00004100006772c3bc6e");
    EXPECT_EQ(hex(second.deltas[0].second), "02c25901141017000101010010028225027f02816565");
    EXPECT_EQ(hex(a.save().member("body", "A")),
              "05677265656eff0200010200010104000100010001000202010004020401010000020101000108000500"
              "0002000100000001050101010204");
    EXPECT_EQ(hex(a.save().live[0]),
              "01c25901145705677265656ea800000000000000000000000000000100000001000000070100023f000000000000000000000000"
              "000002000000020000000e010002a80000000000000000000000000000010000000100000007010301");
}

TEST(text, can_be_kept_by_a_program_that_does_not_declare_it) {
    dunlin::kind_registry kinds;
    ASSERT_TRUE(kinds.add("note", "body", "A") && kinds.add("note", "title", "Rs"));
    EXPECT_TRUE(kinds.add("pad", "notes", "MsA"));
    static dunlin::struct_ops const bare("note");
    replica a(writer(1), types), b(writer(2), {&bare}, 2, &kinds);
    b.absorb(*a.turn([&] { a.get<note>().body = "kept"; }));
    EXPECT_EQ(b.json().at("body").as_string(), "kept");
    EXPECT_EQ(a.save(), b.save());
}

TEST(text, an_empty_one_costs_two_pointers) {
    replica a(writer(1), types);
    EXPECT_EQ(sizeof(dunlin::text), 16u);
    EXPECT_EQ(a.heap_bytes(), 0u);
    a.turn([&] { a.get<note>().body = "a short text"; });
    EXPECT_LE(a.heap_bytes(), 800u);
}
} // namespace text_test
