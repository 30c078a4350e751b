// The promises that a history checks on every node at every moment, and the records that it keeps for these checks.
//
//   read your writes     a run finds every change it made
//   atomic               left + right is 0 for every reader at every moment
//   cause before effect  `seen` is the value of `clock` that a run saw, so no node shows `seen` above `clock`
//   no resurrection      a run never sees a removed line or an overwritten value again
//   no loss by itself    a line that a run saw disappears only if somebody erased it
//   saved is saved       at the end, nodes have at least the confirmed changes and at most the attempted ones
//   one dot, one content two heads of a writer with the same number have the same hash, on all nodes, for ever
//   only forward         a run's vectors and its count of dropped entries only grow; only applied entries are on disk
//
// State  a record for each run of each node and for each line.  Errors  collected as text; the first one counts.
#pragma once
#include "things.hpp"
#include <dunlin/lib/node/node_body.hpp>
#include <unordered_map>

namespace clusters {

struct key_view {
    std::set<std::string> shown;
    bool is_busy = true; // a change or a listing is not in `shown` yet
};

struct run_record {
    std::string key; // node and run, such as "n0/2"
    long attempted = 0, accepted = 0, confirmed = 0;
    // What this run has seen in the `books` object.
    std::set<std::string, std::less<>> present, gone;
    std::set<std::string> overwritten;
    std::string last;
    std::map<std::string, long> made;
    std::map<std::string, std::map<std::string, std::uint64_t>> vectors, floors; // by space
    // Whether the run watches the `books` object, and the sum of books::made when the watch last reported a change.
    bool watching = false;
    long told = 0;
    // For services.cpp.
    std::deque<std::string> logins; // those that the run has not ended yet
    bool has_views = false;
    key_view stays, rooms;
};

struct line_record {
    bool saved = false, erasing = false, erased = false;
};

class promises {
    std::map<std::pair<std::string, std::uint64_t>, std::uint64_t> heads_; // (writer, number) -> hash
    std::string failure_;

public:
    std::map<std::string, run_record> runs;
    std::map<std::string, line_record, std::less<>> lines, logins;
    std::int64_t deposited = 0, spent = 0; // at the till: all deposits, and the confirmed spends

    std::string const& failure() const { return failure_; }
    void fail(std::string const& what) {
        if (failure_.empty()) failure_ = what;
    }

    void observe(run_record& run, books& b) {
        auto who = run.key + " sees ";
        if (long(b.left) + long(b.right) != 0) fail(who + "half of an atomic");
        for (auto [key, n] : b.seen)
            if (long(n) > long(b.clock)) fail(who + "an effect of " + std::string(key) + " without its cause");
        for (auto [key, n] : b.made) see_made(run, std::string(key), long(n));
        if (auto n = b.made.find(run.key); (n ? long(*n) : 0) != run.attempted)
            fail(who + std::to_string(n ? long(*n) : 0) + " of its own " + std::to_string(run.attempted) + " changes");
        see_lines(run, b);
        std::string last = b.last;
        if (last == run.last) return;
        if (run.overwritten.contains(last)) fail(who + "the value " + last + " again, which was overwritten");
        run.overwritten.insert(std::exchange(run.last, last));
    }

    /// Checks the current heads of all spaces of a node.
    void look(std::string const& who, run_record& run, dunlin::node& n) {
        for (auto& [name, space] : n.body()->spaces.all()) look_at(who + " " + name, run, name, *space);
    }

    /// Checks the `books` object at the end, when no more changes can arrive.
    void settled(std::string const& who, books& b) {
        for (auto& [key, run] : runs) {
            auto found = b.made.find(key);
            long there = found ? long(*found) : 0;
            if (there < run.confirmed || there > run.attempted)
                fail(who + " has " + std::to_string(there) + " changes of run " + key + ": confirmed were " +
                     std::to_string(run.confirmed) + ", attempted " + std::to_string(run.attempted));
        }
        for (auto& [line, was] : lines) {
            bool there = b.lines.contains(line);
            if (was.saved && !was.erasing && !there) fail(who + " lacks line " + line + ", which was saved");
            if (was.erased && there) fail(who + " has line " + line + ", whose removal was saved");
        }
    }

private:
    void see_made(run_record& run, std::string const& key, long n) {
        auto it = runs.find(key);
        if (it == runs.end() || n > it->second.attempted)
            return fail(run.key + " sees " + std::to_string(n) + " changes of " + key + ", more than were made");
        auto& before = run.made[key];
        if (n < before)
            fail(run.key + " sees " + std::to_string(n) + " changes of " + key + " after " + std::to_string(before));
        before = n;
    }

    void see_lines(run_record& run, books& b) {
        std::set<std::string, std::less<>> now;
        for (auto line : b.lines) now.emplace(line);
        for (auto& line : now) {
            if (run.gone.contains(line)) fail(run.key + " sees line " + line + " again, which was gone");
            if (!lines.contains(line)) fail(run.key + " sees line " + line + ", which nobody wrote");
        }
        for (auto& line : run.present) {
            if (now.contains(line)) continue;
            if (!lines.find(line)->second.erasing) fail(run.key + " has lost line " + line + ", which nobody erased");
            run.gone.insert(line);
        }
        run.present = std::move(now);
    }

    void look_at(std::string const& who, run_record& run, std::string const& name, dunlin::space_body& s) {
        auto& known = s.known();
        for (std::uint32_t slot = 0; slot < known.size(); ++slot) {
            auto number = known[slot].number;
            if (!number) continue;
            auto writer = dunlin::view_of_writer(s.table().id(slot));
            auto [it, fresh] = heads_.try_emplace({name + writer, number}, known[slot].prior());
            if (!fresh && it->second != known[slot].prior())
                fail(who + ": entry " + std::to_string(number) + " of a writer has two contents");
            grows(who + ": the vector", run.vectors[name][writer], number);
            grows(who + ": the floor", run.floors[name][writer], s.log().entries().last_dropped()[slot]);
            if (s.file().exists() && s.log().durable()[slot] > number) fail(who + ": more is on disk than is applied");
        }
    }

    void grows(std::string const& what, std::uint64_t& before, std::uint64_t now) {
        if (now < before) fail(what + " goes back from " + std::to_string(before) + " to " + std::to_string(now));
        before = now;
    }
};

} // namespace clusters
