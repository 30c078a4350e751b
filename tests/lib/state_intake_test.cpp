// How a space takes in the state of a peer, from the first piece until all objects are joined. The tests also cover a
// program that ends in between, and received rows that are damaged.
#include "sent_state.hpp"
#include <dunlin/lib/space/state_intake.hpp>

namespace dunlin {
namespace {

struct taken_state : sent_state, intake_host {
    using stage = join_progress::stage;
    std::uint32_t self = table.intern({{1}, 1});
    heads ours{table};
    cold_objects cold{codec};
    std::unique_ptr<state_intake> intake;

    std::vector<bool> written, finished; // whether each piece was written, and whether each state was joined
    std::string saved;                   // the progress of the join, as stored in the file
    std::vector<std::string> errors;
    int switches = 0, ends = 0;

    taken_state() {
        codec.own(self);
        start({});
    }
    /// Simulates a start of the program. `joined` is the progress that it had saved.
    void start(std::string const& joined) {
        file.drop_answers();
        intake = std::make_unique<state_intake>(*this, file, codec, cold, *this, ours);
        intake->own(self);
        EXPECT_TRUE(intake->found(joined, 0, false));
    }
    /// Gives the space a row for this lamp, lit once by the space's own writer.
    void has(std::string const& key) {
        ours.adopt(self, {1, 1, {1}, {}});
        file.row(codec.name_of(lamps, key)) = {row_presence::present, 0, codec.encode(*lit_once(key, self)), {}};
    }
    /// How often the lamp was lit, as its row says.
    std::int64_t lit(std::string const& key) {
        return lamp_of(*codec.read(lamps, key, file.row(codec.name_of(lamps, key)))).lit.value();
    }
    bool take(std::string piece) {
        auto before = written.size();
        intake->take(std::move(piece));
        file.run();
        EXPECT_EQ(written.size(), before + 1);
        return written.back();
    }

    bool has_lost_file() const override { return false; }
    void later(std::function<void()> f) override { file.post(std::move(f)); }
    std::int64_t now_ms() const override { return owner.wall_ms; }
    std::uint32_t place_of_state(bool in_place) override { return in_place ? 1 : 9; }
    void piece_is_written(bool ok) override { written.push_back(ok); }
    void save_progress() override {
        encoder out;
        intake->progress().write(out, false, {});
        saved = out.take();
    }
    void hidden_rows_are_gone() override {}

    object* in_memory(object_type&, std::string_view) override { return nullptr; }
    std::vector<object*> objects_in_memory() const override { return {}; }
    void now_unknown(object_type&, std::string const&) override {}
    void write_joined(object const& o, std::string state) override {
        file.write_cold({o.type, o.key}, state_write{codec.name_of(o), std::move(state), 0}, [](auto&) {});
    }
    void switch_to(incoming_state const& s) override {
        ++switches;
        EXPECT_TRUE(intake->is_joining());
        ours.adopt(slot, s.heads[slot]);
        intake->rows_fit();
        save_progress();
    }
    void joined_in_part(std::string const& why) override { errors.push_back(why); }
    void state_finished(bool ok) override { finished.push_back(ok); }
    void join_has_ended() override {
        EXPECT_FALSE(intake->is_joining());
        ++ends;
    }
};

TEST_F(taken_state, is_joined_with_the_rows_of_the_space) {
    has("a");
    intake->first().row_written();
    ASSERT_TRUE(take(heads_piece()));
    ASSERT_TRUE(take(lamp_piece("a")));
    EXPECT_EQ(lit("a"), 1);
    intake->finish(true);
    EXPECT_TRUE(intake->progress().is_under_way());
    EXPECT_FALSE(saved.empty()) << "the file does not say that a join has begun";
    file.run();
    EXPECT_EQ(finished, std::vector<bool>{true});
    EXPECT_EQ(switches, 1);
    EXPECT_EQ(ends, 1);
    EXPECT_EQ(lit("a"), 2);
    EXPECT_TRUE(intake->progress().is(stage::fitting));
    EXPECT_TRUE(file.keys(9).empty());
}

// A space drops the deltas for an unknown object. So its row lacks changes, even if it can be read again. The object
// must therefore stay unknown until a state arrives that has all these changes.
TEST_F(taken_state, leaves_an_object_unknown_if_it_lacks_entries_that_the_object_had) {
    has("a");
    intake->first().row_written();
    cold.set_unknown({&lamps, "a"}, ours.applied());
    ASSERT_TRUE(take(heads_piece()));
    ASSERT_TRUE(take(lamp_piece("a")));
    intake->finish(true);
    file.run();
    EXPECT_EQ(finished, std::vector<bool>{true});
    EXPECT_TRUE(cold.is_unknown({&lamps, "a"}));
}

TEST_F(taken_state, stays_where_it_is_in_a_new_space) {
    EXPECT_TRUE(intake->found({}, 0, true));
    ASSERT_TRUE(take(heads_piece()));
    ASSERT_TRUE(take(lamp_piece("a")));
    EXPECT_TRUE(intake->first().hides_rows());
    intake->finish(true);
    file.run();
    EXPECT_EQ(finished, std::vector<bool>{true});
    EXPECT_FALSE(intake->first().hides_rows());
    EXPECT_EQ(lit("a"), 1);
}

TEST_F(taken_state, is_joined_after_the_next_start_if_the_program_ends_meanwhile) {
    has("a");
    ASSERT_TRUE(take(heads_piece()));
    ASSERT_TRUE(take(lamp_piece("a")));
    intake->finish(true);
    start(saved);
    EXPECT_TRUE(intake->progress().is_under_way());
    EXPECT_TRUE(finished.empty());
    intake->join_again();
    file.run();
    EXPECT_EQ(finished, std::vector<bool>{true});
    EXPECT_EQ(lit("a"), 2);
}

TEST_F(taken_state, is_not_joined_after_the_next_start_if_its_schema_cannot_be_read) {
    has("a");
    ASSERT_TRUE(take(heads_piece()));
    ASSERT_TRUE(take(lamp_piece("a")));
    intake->finish(true);
    start(saved);
    auto schema = codec.name_of(types.named("dunlin.schema"), "schema");
    schema.space = 9;
    file.row(schema) = {row_presence::present, 0, "?", {}};
    intake->join_again();
    file.run();
    EXPECT_EQ(finished, std::vector<bool>{false});
    EXPECT_EQ(errors, std::vector<std::string>{"the staged schema cannot be read"});
    EXPECT_EQ(lit("a"), 1);
}

TEST_F(taken_state, that_is_lost_on_the_way_leaves_rows_that_mislead) {
    has("a");
    ASSERT_TRUE(take(heads_piece()));
    ASSERT_TRUE(take(lamp_piece("a")));
    auto broken = codec.name_of(lamps, "a");
    broken.space = 9;
    file.row(broken).state = "?";
    intake->finish(true);
    file.run();
    EXPECT_EQ(finished, std::vector<bool>{false});
    ASSERT_EQ(errors.size(), 1u);
    EXPECT_NE(errors[0].find("stored lamp a"), std::string::npos) << errors[0];
    EXPECT_TRUE(intake->progress().rows_mislead());
    start(saved);
    EXPECT_TRUE(intake->progress().rows_mislead()) << "the next start does not know it";
}

TEST_F(taken_state, is_given_up_if_it_is_not_whole_or_cannot_be_joined_now) {
    has("a");
    ASSERT_TRUE(take(heads_piece()));
    intake->finish(true);
    ASSERT_TRUE(take(heads_piece()));
    ASSERT_TRUE(take(lamp_piece("a")));
    intake->finish(false);
    EXPECT_EQ(finished, (std::vector<bool>{false, false}));
    EXPECT_EQ(lit("a"), 1);
    EXPECT_TRUE(intake->is_empty());
}

TEST_F(taken_state, has_to_replace_what_the_file_has_lost) {
    has("a");
    ours.adopt(slot, {4, 1, {1}, {}}); // one entry more than the peer has
    intake->progress().rows_lost(ours);
    ASSERT_TRUE(take(heads_piece()));
    ASSERT_TRUE(take(lamp_piece("a")));
    intake->finish(true);
    EXPECT_EQ(finished, std::vector<bool>{false});
    EXPECT_TRUE(intake->progress().rows_mislead());
}

} // namespace
} // namespace dunlin
