// The cluster of the crash test. It starts nodes as processes, kills them, and checks their data.
#pragma once
#include "child.hpp"
#include "node.hpp"
#include "work.hpp"
#include <filesystem>
#include <memory>
#include <random>

namespace crash {

struct failure : std::runtime_error {
    using std::runtime_error::runtime_error;
};

/// A temporary folder. The destructor removes it, unless `kept` is set to preserve the files of a failed test.
struct scratch {
    std::filesystem::path path;
    bool kept = false;
    scratch();
    scratch(scratch const&) = delete;
    ~scratch();
};

class cluster {
    struct member {
        std::string name, address, network, listen; // `listen` is empty if the node uses loopback
        int runs = 0;
        std::unique_ptr<child> process;
    };
    std::filesystem::path folder_, program_;
    std::vector<member> members_;
    ledgers notes_;

    std::string file(std::size_t i, char const* ending) const { return folder_ / (members_[i].name + ending); }

public:
    using environment = std::vector<std::pair<std::string, std::string>>;
    static constexpr milliseconds patience{30'000};
    long kills = 0, looked = 0;

    cluster(std::filesystem::path folder, std::size_t nodes);

    std::size_t size() const { return members_.size(); }
    bool runs(std::size_t i) const { return members_[i].process && members_[i].process->runs(); }
    ledgers& notes() { return notes_.read(), notes_; }
    /// Sets the network namespace and the listen address of node i. Call it before start().
    void place(std::size_t i, std::string network, std::string listen) {
        members_[i].network = std::move(network), members_[i].listen = std::move(listen);
    }

    void start(std::size_t i, environment const& more = {});
    void kill(std::size_t i);
    void quit(std::size_t i);
    void say(std::string const& line);
    /// Asks node i for its data. Throws if the node answers with an error, or does not answer in time.
    holding report(std::size_t i, milliseconds limit = patience);
    /// Checks the data on the disk of node i, which must not be running. A node without peers reads a copy of the file.
    /// The data is compared with the ledgers, and the file must pass SQLite's integrity check.
    void check_alone(std::size_t i);
    /// Stops all changes, and waits until all running nodes have the same data. Checks that data and returns it.
    holding converge(milliseconds limit = patience);
    std::string said(std::size_t i) const; // the standard error output of all runs of node i
    /// The number of changes that node i has confirmed as saved, in all its runs.
    long confirmed(std::size_t i);
    /// Waits until holds() returns true. Throws after `limit`.
    template <class F> void until(std::string const& what, F holds, milliseconds limit = patience) {
        for (auto end = now() + limit; !holds(); ::poll(nullptr, 0, 10))
            if (now() > end) throw failure("it did not come true that " + what);
    }
};

} // namespace crash
