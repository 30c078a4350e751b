// Join progress: records whether the rows of a space in the file match its version vector. They do not match while a
// peer's state is being joined with them, or after entries were lost. A space is in one of these stages:
//
//   fitting     The rows match the version vector.
//   joining     A peer's state is being joined with the rows.
//   ahead       A join could not be finished. The rows hold more than the version vector counts.
//   behind      The file has lost entries. The rows lack entries that the version vector counts.
//   replacing   A peer's state is replacing the rows that have lost entries.
//
// These functions change the stage:
//
//   begin()       fitting or ahead ─▶ joining;   behind ─▶ replacing
//   end()         any stage ─▶ fitting
//   lose()        joining ─▶ ahead;              replacing ─▶ behind
//   rows_lost()   fitting or ahead ─▶ behind;    joining ─▶ replacing
//
// The file stores the progress (docs/internals/disk.md, table `space`). So an interrupted join can begin again.
#pragma once
#include "../../../../net/gossip/heads.hpp"

namespace dunlin {

class join_progress {
public:
    /// The file stores these numbers. The top of this file explains each stage.
    enum class stage : std::uint8_t { joining = 1, ahead = 2, behind = 3, replacing = 4, fitting = 5 };

    /// Restores the progress from the bytes that write() has written. `last_row` was the last log row at that time.
    void read(bytes_view stored, std::uint64_t last_row);
    /// Encodes the progress for the file. `ends` is true if this write ends a join. `hidden` is empty, or has the heads
    /// that say which entries hidden rows may include (first_state.hpp). Writes nothing if there has been no join and
    /// the rows match the version vector.
    void write(encoder& out, bool ends, bytes_view hidden) const;

    bool is(stage s) const { return stage_ == s; }
    bool is_under_way() const { return is(stage::joining) || is(stage::replacing); }
    /// True if no object may be loaded, and no entry accepted, until a peer's state is joined.
    bool rows_mislead() const { return is(stage::ahead) || is(stage::behind); }
    /// True if the next state replaces the rows instead of being joined with them.
    bool replaces_rows() const { return is(stage::behind) || is(stage::replacing); }

    void begin(heads const& of_state);
    /// Called when the received rows of the state cannot be read any more.
    void lose();
    /// Called when the file has lost entries that the heads `ours` include.
    void rows_lost(heads const& ours);
    void end();

    /// Reads the heads of the state that is being joined, or the heads that the next state must cover. Returns false if
    /// they cannot be read.
    bool read_heads(heads& into) const;

    /// Log rows up to this one are not replayed, because a state that includes their entries was joined after them. A
    /// replay would bring back data that this state had removed.
    std::uint64_t last_joined_row() const { return last_joined_row_; }
    void set_last_joined_row(std::uint64_t row) { last_joined_row_ = row; }
    /// Reads the last joined row from the bytes that the file stores.
    static std::uint64_t last_joined_row(bytes_view stored, std::uint64_t last_row);

private:
    stage stage_ = stage::fitting;
    std::string heads_;
    std::uint64_t last_joined_row_ = 0;
};

} // namespace dunlin
