// Two nodes that write, and ways to make a disk fail or to damage a file.
#pragma once
#include "crash_model.hpp"
#include "damage.hpp"

namespace procedures_tests {

using namespace crash_points;
using sim::disk_fault;

/// Two nodes that write by the model of crash_model.hpp; node 1 has the disk that fails.
struct two_writers {
    cluster c;
    int made[2] = {0, 0}, confirmed = 0;

    explicit two_writers(std::uint64_t s, cluster::adjuster const& adjust = narrow) : c(2, s, adjust) {
        EXPECT_SETTLES(c);
    }

    /// Makes the next change of writer w. False if it was refused because the file is closed or there is no room.
    bool change(std::size_t w) {
        int n = made[w] + 1;
        try {
            c.run(w, [this, n, w](dunlin::node& node) -> awaitable<void> {
                std::function<void()> nothing = [] {};
                made_handler note = [this, n, w](dunlin::receipt const& r) {
                    if (w == 1)
                        r.saved([this, n](boost::system::error_code ec) {
                            if (!ec) confirmed = std::max(confirmed, n);
                        });
                };
                auto number = co_await make_change(node, int(w), n, nothing, note);
                static_cast<void>(number);
            });
        } catch (boost::system::system_error const&) { return false; }
        ++made[w];
        return true;
    }
    void changes(int count, std::size_t w) {
        for (int k = 0; k < count; ++k) {
            change(w);
            c.advance(3ms);
        }
    }
    void both(int count) {
        for (int k = 0; k < count; ++k) {
            change(0);
            change(1);
            c.advance(3ms);
        }
    }
    long told_times(std::string const& text) {
        return std::count_if(c.alarms(1).begin(), c.alarms(1).end(), [&](auto& a) { return a.find(text) != a.npos; });
    }
    bool told(std::string const& text) { return told_times(text); }
    /// Checks that both nodes have all changes.
    void expect_all(std::string const& when) {
        EXPECT_SETTLES(c) << when;
        for (std::size_t i = 0; i < 2; ++i) EXPECT_EQ(compare(c, i, made), "") << when << ", n" << i;
    }
    /// Cuts the power of node 1 and restarts it alone. It must have only whole changes, and at least the confirmed
    /// ones.
    void expect_confirmed_alone(std::string const& when) {
        c.partition({0}, {1});
        c.crash(1);
        c.restart(1);
        c.advance(100ms);
        int m[2];
        count_by_total(c, 1, m);
        EXPECT_GE(m[1], confirmed) << when;
        EXPECT_LE(m[1], made[1]) << when;
        EXPECT_EQ(compare(c, 1, m), "") << when;
        c.heal();
    }
};

/// Waits for convergence and tolerates store errors. A digest reads all objects, so it may be the first to find damage.
inline bool settles_once_read(cluster& c) {
    for (int k = 0; k < 80; ++k) {
        try {
            if (c.converged()) return true;
        } catch (boost::system::system_error const& e) { EXPECT_EQ(e.code().category(), dunlin::store_category()); }
        c.advance(500ms);
    }
    return false;
}

struct fault_kind {
    char const* name;
    disk_fault fault;
    char const* says; // text of the expected alarm, if the fault hits the file
    int most;         // the fault is injected at the n-th disk call, for n up to this number
};

inline std::vector<fault_kind> all_faults() {
    using namespace dunlin::sim;
    return {
        {"xSync EIO", {on_sync, 1}, "unknown_outcome", 40},
        {"xSync EIO for ever", disk_fault(on_sync, 1).for_good(), "unknown_outcome", 40},
        {"xSync EIO that drops pages", disk_fault(on_sync, 1).dropping(), "unknown_outcome", 40},
        {"xSync EIO that drops pages for ever", disk_fault(on_sync, 1).dropping().for_good(), "unknown_outcome", 40},
        {"xSync ENOSPC", disk_fault(on_sync, 1).no_room(), "the file: ", 40},
        {"xWrite EIO", {on_write, 1}, "unknown_outcome", 160},
        {"xWrite EIO for ever", disk_fault(on_write, 1).for_good(), "unknown_outcome", 160},
        {"xWrite EIO after 700 bytes", disk_fault(on_write, 1).short_by_all_but(700), "unknown_outcome", 160},
        {"xWrite ENOSPC for ever", disk_fault(on_write, 1).no_room().for_good(), "disk_full", 160},
        {"xWrite EDQUOT for ever", disk_fault(on_write, 1).over_quota().for_good(), "disk_full", 160},
        {"xRead EIO", {on_read, 1}, "unknown_outcome", 40}};
}

inline void fail(fault_kind const& kind, int n, int& struck) {
    auto when = std::string(kind.name) + ", call " + std::to_string(n);
    two_writers t(std::uint64_t(n) + 70);
    t.both(20);
    auto fault = kind.fault;
    fault.at = std::uint64_t(n);
    t.c.disk(1).add(fault);
    t.both(40);
    t.c.advance(4s);
    bool fired = t.c.disk(1).counts.fired > 0;
    // The WAL is filled with zeros ahead of time. If one such write fails, no commit does.
    bool const is_harmless = fault.calls == dunlin::sim::on_write && !fault.for_ever && t.c.alarms(1).empty();
    struck += fired && !is_harmless;
    if (fired && !is_harmless) { EXPECT_TRUE(t.told(kind.says)) << when << ": nobody was told"; }
    EXPECT_EQ(t.made[0], 60) << when;
    t.c.disk(1).clear_faults();
    t.c.advance(20s);
    EXPECT_TRUE(t.change(1)) << when;
    t.c.advance(1s);
    EXPECT_EQ(t.confirmed, t.made[1]) << when << ": saving works again, and of what was made nothing is missing";
    t.expect_all(when);
    t.expect_confirmed_alone(when);
    t.expect_all(when + ", after a power cut");
}

struct log_of_file {
    std::uint64_t checkpoint_row = 0, last = 0;
    explicit log_of_file(cluster& c) {
        dunlin::store_options o;
        o.path = "node.db";
        o.vfs = c.disk(1).vfs_name();
        dunlin::store_file file;
        EXPECT_FALSE(file.open(o));
        checkpoint_row = file.checkpoint_row();
        last = file.last_row();
    }
    std::uint64_t above() const { return last - checkpoint_row; }
};
/// Settings with which no checkpoint happens, so all log rows stay above the checkpoint row.
inline void rows_above(std::size_t, dunlin::options& o) { o.memory(8 << 20).log_budget(256 << 20); }
/// Settings with which the log is never cut, but checkpoints happen soon.
inline void long_log(std::size_t, dunlin::options& o) { o.memory(24 << 10).log_budget(1 << 20); }

/// Overwrites one page in a file of node 1 with noise.
inline void spoil_page(cluster& c, std::string const& path, std::size_t page) {
    auto files = c.disk(1).contents();
    auto& file = files.files.at(path);
    ASSERT_GT(file.size(), (page + 1) * 4096);
    for (std::size_t k = 0; k < 4096; ++k) file[page * 4096 + k] = char(k * 31 + 7);
    c.disk(1).load(files);
}
inline std::size_t pages(cluster& c) { return c.disk(1).contents().files.at("node.db").size() / 4096; }

} // namespace procedures_tests
