// Names of writers are deleted from the file when nothing uses them any more. All other names stay.
#include "store_folder.hpp"
#include <boost/asio/io_context.hpp>
#include <dunlin/lib/space/core/object/pending_deltas.hpp>
#include <dunlin/lib/store/store.hpp>
#include <dunlin/net/system.hpp>

namespace dunlin {
namespace {

/// A file with two spaces and the writers w1 to w2000.
struct unused_names : testing::Test, opened {
    using texts = std::vector<std::string>;

    unused_names() {
        std::vector<store_write> all{name_write{name_kind::space, 1, "a"}, name_write{name_kind::space, 2, "b"},
                                     name_write{name_kind::type, 1, "type 1"}};
        for (std::uint32_t n = 1; n <= 2000; ++n)
            all.emplace_back(name_write{name_kind::writer, n, "w" + std::to_string(n)});
        write(all);
    }
    static std::string state_by(std::uint32_t writer) {
        encoder out;
        out.u(1);
        out.u(writer);
        return out.take();
    }
    /// Opens a store on the file, calls f, and stops the store.
    void run(std::function<void(store&)> const& f = [](store&) {}) {
        file.close();
        boost::asio::io_context io;
        machine_clock time;
        store running(io.get_executor(), time);
        running.open(with, nullptr, [&](auto ec, auto const&) {
            ASSERT_FALSE(ec);
            f(running);
            running.stop([] {});
        });
        io.run();
        reopen();
    }
    texts writers_in_file() const { return {seen.names.begin() + 3, seen.names.end()}; }
};

TEST_F(unused_names, go_and_those_of_states_deltas_the_log_and_this_run_stay) {
    encoder deltas;
    pending_deltas::write(deltas, {0, 30, 1, 1, {40}, "delta"});
    write({state_write{named("x"), state_by(10)}, state_write{named("y", 1, 2), state_by(20)},
           delta_write{named("z"), deltas.take()}, logged(1, "entry", 50)});
    run([](store& s) { EXPECT_EQ(s.intern(name_kind::writer, "w60"), 60u); });
    EXPECT_EQ(writers_in_file(),
              (texts{"3:10:w10", "3:20:w20", "3:30:w30", "3:40:w40", "3:50:w50", "3:60:w60", "3:2000:w2000"}));
}

TEST_F(unused_names, are_looked_for_in_all_pages) {
    std::vector<store_write> all;
    for (std::uint32_t n = 1; n <= 700; ++n) all.emplace_back(state_write{named(std::to_string(n)), state_by(n)});
    write(all);
    run();
    EXPECT_EQ(writers_in_file().size(), 701u);
}

TEST_F(unused_names, do_not_give_their_numbers_to_others) {
    run();
    run([](store& s) { EXPECT_EQ(s.intern(name_kind::writer, "w7"), 2001u); });
}

TEST_F(unused_names, stay_if_a_row_cannot_be_read) {
    write({delta_write{named("z"), "?"}});
    run();
    EXPECT_EQ(writers_in_file().size(), 2000u);
}

TEST_F(unused_names, leave_room_for_more_than_a_million_writers) {
    write({name_write{name_kind::writer, name_number_max, "old"}});
    run([](store& s) { EXPECT_EQ(s.intern(name_kind::writer, "new"), name_number_max + 1); });
    EXPECT_EQ(writers_in_file().back(), "3:1048576:new");
}

TEST_F(unused_names, are_not_kept_by_the_log_for_ever) {
    std::vector<store_write> all;
    for (std::uint32_t n = 1; n <= 1100; ++n) {
        all.push_back(logged(1, "entry", n));
        all.emplace_back(checkpoint_write{checkpoint_write::all_queued});
    }
    write(all);
    reopen();
    write({});
    reopen();
    EXPECT_EQ(seen.heads.size(), 1024u);
}

TEST(store_names, are_written_only_if_the_file_lacks_them) {
    store_names names;
    names.add(name_kind::writer, 1, "a writer");
    names.add(name_kind::type, 1, "a type");
    auto rows = names.rows_missing_in({{name_kind::writer, 1}});
    ASSERT_EQ(rows.size(), 1u);
    EXPECT_EQ(rows[0].bytes, "a type");
}

TEST(erased_name, is_written_again_when_it_is_used) {
    store_names names;
    names.add(name_kind::writer, 1, "a");
    names.add(name_kind::writer, 2, "b");
    EXPECT_EQ(names.take_unused_writers(), std::vector<std::uint32_t>{1});
    EXPECT_EQ(names.name(name_kind::writer, 1), "a") << "a row that was read before may name it";
    EXPECT_EQ(names.rows_missing_in({}).size(), 1u);
    bool fresh = false;
    EXPECT_EQ(names.intern(name_kind::writer, "a", fresh), 1u);
    EXPECT_TRUE(fresh);
    EXPECT_EQ(names.rows_missing_in({}).size(), 2u);
}

} // namespace
} // namespace dunlin
