// The command `dunlin verify`, run against real nodes: its output and its exit status.
#include "folder.hpp"
#include <array>
#include <boost/asio/io_context.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/store/sqlite.hpp>
#include <future>
#include <gtest/gtest.h>
#include <sys/wait.h>

namespace verify_program_tests {

struct till {
    dunlin::counter coins;
};
DUNLIN_OBJECT(till, coins)

struct verify_program : testing::Test {
    dunlin::test::temporary_folder folder;
    boost::asio::io_context io;
    std::filesystem::path program = "./dunlin";
    std::string printed;

    void SetUp() override {
#ifdef __linux__
        program = std::filesystem::read_symlink("/proc/self/exe").parent_path() / "dunlin";
#endif
        if (!std::filesystem::exists(program)) GTEST_SKIP() << "the target dunlin was not built";
    }
    template <class F> void run_until(F is_done) {
        for (; !is_done(); io.restart()) io.run_one_for(std::chrono::milliseconds(10));
    }
    template <class F> void wait_for(F call) {
        bool ended = false;
        call([&](boost::system::error_code ec) {
            EXPECT_FALSE(ec) << ec.message();
            ended = true;
        });
        run_until([&] { return ended; });
    }
    dunlin::node started(dunlin::options const& o) {
        dunlin::node n{io.get_executor(), o};
        wait_for([&](auto then) { n.start(then); });
        return n;
    }
    /// Runs the command while the nodes go on, and returns its exit status.
    int verify(dunlin::node& n) {
        auto command = "DUNLIN_KEY_FILE= '" + program.string() + "' verify " + n.address() + " 2>&1";
        auto status = std::async(std::launch::async, [&] {
            auto pipe = ::popen(command.c_str(), "r");
            if (!pipe) return -1;
            printed.clear();
            std::array<char, 4096> part;
            while (auto size = std::fread(part.data(), 1, part.size(), pipe)) printed.append(part.data(), size);
            int ended = ::pclose(pipe);
            return WIFEXITED(ended) ? WEXITSTATUS(ended) : -1;
        });
        run_until([&] { return status.wait_for(std::chrono::seconds(0)) == std::future_status::ready; });
        return status.get();
    }
    /// Like verify(), but tries again while the nodes are still setting up their link.
    int verify_linked(dunlin::node& n) {
        int status = 1;
        for (int k = 0; k < 200 && status == 1; ++k) status = verify(n);
        return status;
    }
    bool has_printed(std::string_view part) const { return printed.find(part) != printed.npos; }
};

TEST_F(verify_program, tells_equal_different_and_not_compared_apart) {
    auto a = started(dunlin::options().data(":memory:").listen("127.0.0.1:0"));
    a.on_alarm([](std::string const&) {});
    EXPECT_EQ(verify(a), 1) << printed;
    EXPECT_TRUE(has_printed("linked to no peer")) << printed;

    auto const of_b = dunlin::options().data(folder.file()).join(a.address());
    {
        auto b = started(of_b);
        a.local<till>("front\x1b")->coins += 5;
        run_until([&] { return a.stats().spaces.at(0).changes_made && b.stats().spaces.at(0).changes_received; });
        EXPECT_EQ(verify_linked(a), 0) << printed;
        EXPECT_TRUE(has_printed("100 %") && has_printed(R"({"result":"equal")")) << printed;
        wait_for([&](auto then) { b.stop(then); });
    }
    sqlite3* db = nullptr;
    ASSERT_EQ(sqlite3_open(std::string(folder.file()).c_str(), &db), SQLITE_OK);
    sqlite3_exec(db, "DELETE FROM object WHERE CAST(key AS TEXT) LIKE 'front%'", nullptr, nullptr, nullptr);
    EXPECT_EQ(sqlite3_changes(db), 1);
    sqlite3_close(db);
    auto b = started(of_b);
    EXPECT_EQ(verify_linked(a), 3) << printed;
    EXPECT_TRUE(has_printed("  till 'front\\x1b': missing there\n")) << printed;
    EXPECT_FALSE(has_printed("\x1b")) << printed;
}

} // namespace verify_program_tests
