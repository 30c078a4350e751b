// First state: a space that has no object in its file receives a peer's state directly into its own rows.
//
//   fresh ─▶ rows are received, hidden ─▶ the space's own few objects are joined ─▶ vector and heads are written: done
//                      └─ transfer given up, or power lost ─▶ the rows are deleted ─▶ fresh
//
// While the rows are hidden, nobody reads them, and the space writes none of its own objects to rows. Its changes are
// in memory, and in the log above the checkpoint row. So the hidden rows can be deleted at any time.
// Before the first hidden row is written, the file records which entries these rows may include. This record has the
// form of heads without hashes (docs/disk.md). If a node finds such heads at start, it deletes the rows.
//
// Size    one version vector.   Threads  the executor of its space.
#pragma once
#include "../../net/gossip/heads.hpp"

namespace dunlin {

class first_state {
    bool fresh_ = false, hidden_ = false;
    version_vector reach_;

public:
    /// True if no object of the space was ever written to a row. Hidden rows do not count.
    bool is_fresh() const { return fresh_; }
    /// True if the rows of the space must not be read, because they belong to a state that is still being received.
    bool hides_rows() const { return hidden_; }

    /// Called at start. `fresh`: the file has nothing of the space. `reached`: the heads in the stored join progress.
    /// If these heads have no hashes, the rows belong to a partly received state, and are hidden.
    void found(bool fresh, heads const& reached) {
        hidden_ = reached.size() != 0;
        for (std::uint32_t s = 0; s < reached.size(); ++s)
            hidden_ = hidden_ && (!reached[s].number || reached[s].hash == hash16{});
        fresh_ = fresh || hidden_;
    }
    void row_written() { fresh_ = false; }

    void hide() { hidden_ = true; }
    /// True if the file already says that hidden rows may include the entries up to `as_of`.
    bool reaches(version_vector const& as_of) const { return reach_.covers(as_of); }
    void reach(version_vector const& as_of) { reach_.join(as_of); }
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
        hidden_ = false;
        fresh_ = !joined;
        reach_ = {};
    }
};

} // namespace dunlin
