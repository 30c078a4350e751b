// How a state is sent: heads, pages of objects, and then the entries that came meanwhile.
#include <dunlin/lib/space/core/state/state_sender.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct sent_space final : state_source {
    writers table;
    heads known{table};
    std::vector<state_page> pages;
    log_range late;
    bool can_go_on = true;
    std::vector<state_piece> answers;
    state_sender sender{known, *this, [this](auto, state_piece piece) { answers.push_back(std::move(piece)); }};

    bool can_continue(version_vector const&) const override { return can_go_on; }
    void read_objects(std::int64_t after, std::function<void(state_page&&)> then) override {
        for (auto& p : pages)
            if (p.last > after) return then(state_page(p));
    }
    std::string schema_state() override { return "schema"; }
    void collect_log(id_vector const&, std::size_t, std::function<void(log_range&&)> answer) override {
        answer(log_range(late));
    }

    state_piece read(state_piece const& before, std::chrono::nanoseconds now = {}) {
        answers.clear();
        sender.read(1, before.token, before.next, now);
        EXPECT_EQ(answers.size(), 1);
        return answers.empty() ? state_piece() : std::move(answers[0]);
    }
    /// Reads a whole transfer. Returns one digit per piece for its piece_kind, or '-' if the sender gave up.
    std::string kinds() {
        std::string all;
        for (state_piece p = read({}); all.size() < 100; p = read(p)) {
            all += p.gone ? '-' : char('0' + p.bytes.at(0));
            if (p.gone || p.last) break;
        }
        return all;
    }
};

state_page page(std::int64_t last, bool end, std::string state = "state") {
    return {{{"lamp", "a", std::move(state)}}, last, end, true};
}

TEST(state_sender, sends_heads_then_objects_then_entries) {
    sent_space s;
    s.pages = {page(10, false), page(20, true)};
    EXPECT_EQ(s.kinds(), "0112");
}

TEST(state_sender, sends_a_large_object_in_parts) {
    sent_space s;
    s.pages = {page(20, true, std::string(5 * wire_bounds::chunk_max / 2, 'x'))};
    auto p = s.read(s.read({}));
    std::string whole;
    for (int parts = 0; parts < 3; ++parts, p = s.read(p)) {
        decoder in(p.bytes);
        EXPECT_EQ(in.u8(), std::uint8_t(piece_kind::part));
        EXPECT_EQ(in.u(), parts < 2);
        whole += in.bytes();
        EXPECT_LE(p.bytes.size(), wire_bounds::chunk_max);
    }
    EXPECT_EQ(whole.at(0), char(piece_kind::objects));
    EXPECT_NE(whole.find("lamp"), std::string::npos);
    EXPECT_EQ(p.bytes.at(0), char(piece_kind::entries)) << "the transfer goes on";
}

TEST(state_sender, gives_up_what_cannot_go_on) {
    sent_space s;
    s.pages = {page(20, true)};
    auto first = s.read({});
    s.can_go_on = false;
    EXPECT_TRUE(s.read(first).gone);
    s.can_go_on = true;
    EXPECT_FALSE(s.read(first).gone);
    s.pages[0].whole = false;
    EXPECT_TRUE(s.read(first).gone) << "an object cannot be read";
    s.pages[0].whole = true;
    s.sender.drop(first.token);
    EXPECT_TRUE(s.read(first).gone);
    first = s.read({});
    EXPECT_FALSE(s.read(first, std::chrono::hours(23)).gone);
    EXPECT_TRUE(s.read(first, std::chrono::hours(48)).gone) << "nobody has asked for it for a day";
}

TEST(state_sender, keeps_eight_transfers) {
    sent_space s;
    s.pages = {page(20, true)};
    auto first = s.read({}), second = s.read({});
    for (int n = 0; n < 7; ++n) s.read({});
    EXPECT_TRUE(s.read(first).gone);
    EXPECT_FALSE(s.read(second).gone);
}

} // namespace
} // namespace dunlin
