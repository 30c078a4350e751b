// A member that sends malformed messages, or messages with random changes.
#include "enemy_protocol_fixture.hpp"

namespace enemy_protocol_tests {

namespace {

constexpr std::uint64_t huge = ~std::uint64_t(0);

/// A message of type `kind`, whose body is written by `put`.
template <class Put> std::string framed(std::uint8_t kind, Put put) {
    encoder body, frame;
    body.u8(kind);
    put(body);
    frame.bytes(body.view());
    return frame.take();
}
/// Like framed(), but preceded by a message that declares the space `main` as number 0.
template <class Put> std::string in_main(std::uint8_t kind, Put put) {
    auto declaration = framed(1, [](encoder& e) {
        e.u(0);
        e.bytes("main");
    });
    return declaration + framed(kind, put);
}

std::vector<std::string> wrong_frames_and_declarations() {
    return {
        std::string(1000, '\xFF'),
        std::string(1000, '\0'),
        framed(77, [](encoder&) {}), // an unknown message type
        framed(1,
               [](encoder& e) {
                   e.u(1);
                   e.bytes("main");
               }), // declares space number 1, but the next free number is 0
        framed(2,
               [](encoder& e) {
                   e.u(0);
                   e.raw("short");
               }),
    };
}

std::vector<std::string> wrong_digests() {
    return {
        framed(16,
               [](encoder& e) {
                   e.u(0);
                   e.u64(1);
                   e.u64(1);
                   e.u8(0);
               }), // a space that was never declared
        in_main(16,
                [](encoder& e) {
                    e.u(0);
                    e.u64(1);
                    e.u64(1);
                    e.u8(2);
                }), // the last byte is a flag, so 2 is invalid
        in_main(16,
                [](encoder& e) {
                    e.u(0);
                    e.u64(1);
                    e.u64(1);
                    e.u8(1);
                    e.u8(1);
                }), // one byte too long
    };
}

std::vector<std::string> wrong_gossip() {
    return {
        in_main(18,
                [](encoder& e) {
                    e.u(0);
                    e.u8(1);
                    e.u(huge);
                    e.u(0);
                }), // a huge count
        in_main(19,
                [](encoder& e) {
                    e.u(0);
                    e.u(1);
                    e.u(huge);
                    e.u(1);
                }),
        in_main(19,
                [](encoder& e) {
                    e.u(0);
                    e.u(1);
                    e.u(1);
                    e.u(99);
                    e.u(1);
                    e.u(1);
                }), // a writer that was never declared
        in_main(20,
                [](encoder& e) {
                    e.u(0);
                    e.u(1);
                    e.u(0);
                    e.u8(0);
                    e.u(huge);
                }),
        in_main(21,
                [](encoder& e) {
                    e.u(0);
                    e.u(0);
                    e.u(1);
                    e.u(1);
                    e.u(huge);
                }),
        in_main(22,
                [](encoder& e) {
                    e.u(0);
                    e.u(1'000'000);
                    e.raw(std::string(2'000'000, '\1'));
                }), // a million items
    };
}

std::vector<std::string> wrong_state_transfers() {
    return {
        in_main(24,
                [](encoder& e) {
                    e.u(0);
                    e.u(1);
                    e.bytes(std::string(cursor_max + 1, 'c'));
                }),
        in_main(25,
                [](encoder& e) {
                    e.u(0);
                    e.u(1);
                    e.u8(0);
                    e.bytes("");
                    e.bytes("");
                    e.bytes(std::string(chunk_max + 1, 'x'));
                }),
        in_main(26,
                [](encoder& e) {
                    e.u(0);
                    e.u(1);
                    e.u(huge);
                }),
    };
}

std::vector<std::string> wrong_link_messages() {
    return {
        framed(6, [](encoder& e) { e.u(huge); }),
        framed(6,
               [](encoder& e) {
                   e.u(peers_max + 1);
                   e.raw(std::string(40'000, '\0'));
               }),
        framed(9,
               [](encoder& e) {
                   e.bytes("");
                   e.u8(1);
               }),
        framed(9,
               [](encoder& e) {
                   e.bytes(std::string(name_max + 1, 's'));
                   e.u8(1);
               }),
        framed(7,
               [](encoder& e) {
                   e.u(1);
                   e.bytes(std::string(text_max + 1, 't'));
               }),
    };
}

std::vector<std::string> wrong_messages() {
    std::vector<std::string> all;
    for (auto const& topic : {wrong_frames_and_declarations(), wrong_digests(), wrong_gossip(), wrong_state_transfers(),
                              wrong_link_messages()})
        all.insert(all.end(), topic.begin(), topic.end());
    return all;
}

/// A random well-formed message. If it has a version vector, that names some of the `known` writers. If it has an
/// entry, that is the first entry of `author`.
dunlin::space_message random_message(dunlin::sim::generator& r, std::vector<writer_id> const& known,
                                     writer_id const& author) {
    dunlin::id_vector v;
    for (auto& w : known)
        if (r.below(2)) v.push_back({w, 1 + r.below(5)});
    std::sort(v.begin(), v.end());
    encoder add;
    add.u(3);
    add.i(1);
    auto entry = entry_of(author).says("player", "p", "score", "C", add.view()).made();
    switch (r.below(9)) {
    case 0:
        return word::digest{r(), r(), false};
    case 1:
        return word::pull{r(), v, r()};
    case 2:
        return word::range{r.below(9), {}, {entry}, false};
    case 3:
        return word::push{entry};
    case 4:
        return word::durable{v};
    case 5:
        return word::behind{r.below(9), v};
    case 6:
        return word::state_pull{r.below(3), {}};
    case 7:
        return word::state_chunk{1, {}, std::string(50, char(r())), "n", false};
    default:
        return word::busy{r.below(9), std::chrono::milliseconds(r.below(1000))};
    }
}

} // namespace

TEST(enemy_protocol, that_says_what_is_no_message_is_closed_and_nothing_of_it_is_acted_on) {
    cluster c(2, seed(424));
    change(c, 0, "p", [](player& p) { p.score += 1; });
    ASSERT_SETTLES(c);
    enemy bad(c);
    auto digest = c.digest(1);
    auto wrong = wrong_messages();
    for (auto& bytes : wrong) {
        auto& line = bad.call(1);
        ASSERT_FALSE(line.ended);
        bad.raw(line, bytes);
        c.advance(1s);
        EXPECT_TRUE(line.ended) << &bytes - wrong.data();
        EXPECT_EQ(line.refusals.size(), 1u) << &bytes - wrong.data() << ": it is told why";
    }
    EXPECT_EQ(c.digest(1), digest);
    change(c, 1, "p", [](player& p) { p.score += 1; });
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 0, "p"), 2);
}

// Many messages are still valid after random bit flips. The nodes act on some of them, and must survive all.
TEST(enemy_protocol, that_says_things_nearly_right_leaves_honest_nodes_equal) {
    cluster c(3, seed(425));
    for (std::size_t i : {0, 1, 2})
        change(c, i, "p", [](player& p) {
            p.score += 1;
            p.friends.insert("x");
        });
    ASSERT_SETTLES(c);
    enemy bad(c);
    auto& r = bad.chance();
    enemy_line* line = nullptr;
    std::vector<writer_id> known{bad.writer};
    for (std::size_t i : {0, 1, 2}) known.push_back(writer_at(c, i));
    auto author = bad.writer;
    author.run = 100;
    for (int k = 0; k < 600; ++k) {
        if (!line || line->ended) line = &bad.call(k % 3);
        ++author.run;
        encoder frame;
        line->names.write("main", random_message(r, known, author), frame);
        auto bytes = frame.take();
        for (auto flips = r.below(3); flips; --flips) bytes[r.below(bytes.size())] ^= char(1 << r.below(8));
        bad.raw(*line, bytes);
        c.advance(5ms);
        if (k % 60 == 0) change(c, std::size_t(k / 60 % 3), "p", [](player& p) { p.score += 1; });
    }
    c.advance(5s);
    for (std::size_t i : {0, 1, 2}) change(c, i, "after", [](player& p) { p.score += 1; });
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 0, "after"), 3);
}

} // namespace enemy_protocol_tests
