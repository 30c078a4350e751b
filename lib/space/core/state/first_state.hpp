// First state: lets a space that has no object in its file write a peer's state directly into its own rows ("in
// place"). These rows stay hidden until the state is complete.
//
//   1. The space is fresh: its file has no row of an object.
//   2. The rows of the state are received and written. They are hidden.
//   3. The few objects that the space has of its own are joined with these rows.
//   4. The version vector and the heads are written. The rows are ordinary rows now.
//
// If the transfer is given up or the power fails before step 4, the rows are deleted, and the space is fresh again.
// This is safe at any time, because nobody reads hidden rows, and the space writes none of its own objects to rows
// meanwhile. Its changes are in memory, and in the log above the checkpoint row.
//
// Before the first hidden row is written, the file records which entries these rows may include. This record has the
// form of heads without hashes (docs/internals/disk.md). If a node finds such heads at start, it deletes the rows.
// Size     It keeps one version vector.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../../crdt/error.hpp"
#include "../../../../net/gossip/heads.hpp"

namespace dunlin {

class first_state {
    bool fresh_ = false, hidden_ = false;
    version_vector reach_;

public:
    /// True if no object of the space was ever written to a row. Hidden rows do not count.
    bool is_fresh() const { return fresh_; }
    /// True if the rows of the space must not be read, because they belong to a state that is still being received.
    bool hides_rows() const { return hidden_; }

    /// Called at start. `fresh` is true if the file has nothing of the space. `reached` are the heads that the file
    /// stores with the join progress. Only stored_reach() writes heads without hashes. So such heads mean that the rows
    /// belong to a partly received state, and must stay hidden.
    void found(bool fresh, heads const& reached) {
        hidden_ = reached.size() != 0;
        for (std::uint32_t s = 0; s < reached.size(); ++s)
            hidden_ = hidden_ && (!reached[s].number || reached[s].hash == hash16{});
        fresh_ = fresh || hidden_;
    }
    void row_written() { fresh_ = false; }

    void hide() {
        require(fresh_ || hidden_, "a state was written over the rows of a space");
        hidden_ = true;
    }
    /// True if the file already says that hidden rows may include the entries up to `as_of`.
    bool reaches(version_vector const& as_of) const { return reach_.covers(as_of); }
    void reach(version_vector const& as_of) {
        require(hidden_, "a state was written into rows that are not hidden");
        reach_.join(as_of);
    }
    /// Encodes an upper bound of the entries that the hidden rows include, as heads without hashes. The file stores
    /// this form. Empty if no hidden row was written.
    std::string stored_reach(writers& table) const {
        if (!hidden_ || reach_.size() == 0) return {};
        heads all(table);
        for (std::uint32_t s = 0; s < reach_.size(); ++s)
            if (reach_[s]) all.adopt(s, {reach_[s], 0, {}, {}});
        encoder out;
        all.write(out);
        return out.take();
    }
    /// Called when the hidden rows have become ordinary rows (`joined` is true), or have been deleted.
    void end(bool joined) {
        require(hidden_, "rows were shown that were not hidden");
        hidden_ = false;
        fresh_ = !joined;
        reach_ = {};
    }
};

} // namespace dunlin
