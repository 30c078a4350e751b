// Open turns: the spaces of one locked_loop whose turn has changes. A call that is about to return ends these turns, so
// that its changes outlast the process, in whichever spaces it has made them.
// Threads  It needs the lock of the loop.
#pragma once
#include "../../net/system/seams.hpp"
#include <vector>

namespace dunlin {

class open_turns {
public:
    class member {
    public:
        virtual void end_open_turn() = 0;

    protected:
        ~member() = default;
    };

    /// Null unless the executor is that of a locked_loop.
    static open_turns* of(any_io_executor const& executor);

    /// While this is set, end_all() is sure to follow. So a turn need not post its end.
    bool ends_soon = false;

    void add(std::weak_ptr<void const> life, member& space) { all_.emplace_back(std::move(life), &space); }
    void end_all() {
        while (!all_.empty()) {
            auto const [alive, space] = std::pair(all_.back().first.lock(), all_.back().second);
            all_.pop_back();
            if (alive) space->end_open_turn();
        }
    }

    /// A call compares it at its begin and at its end.
    struct tally {
        std::uint64_t touched = 0; // changes that a space has accepted
        std::uint64_t unkept = 0;  // turns that neither the ring nor the disk has taken
    };
    tally counts() const { return counts_; }
    void note_touch() { ++counts_.touched; }
    void note_unkept() { ++counts_.unkept; }
    /// Throws `unsaved` if a turn was not kept since then.
    void require_kept_since(tally before) const {
        if (counts_.unkept != before.unkept) throw_unkept();
    }
    [[noreturn]] static void throw_unkept();

private:
    std::vector<std::pair<std::weak_ptr<void const>, member*>> all_;
    tally counts_;
};

} // namespace dunlin
