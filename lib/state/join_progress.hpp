// Join progress: records whether the rows of a space in the file match its version vector. They do not match while a
// peer's state is being joined with them, or after entries were lost.
//
//   fitting ──begin──▶ joining ──end──▶ fitting                          ready for the next state
//                         └────lose───▶ ahead ──begin──▶ joining ...     the rows hold more than the vector counts
//   fitting ──rows_lost──▶ behind ──begin──▶ replacing ──end──▶ fitting   the rows lack entries that the vector counts
//                             ◀────lose─────────┘
//
// The progress is stored in the space's row of the file (docs/disk.md, table space). So an interrupted join can begin
// again.
#pragma once
#include "../../net/gossip/heads.hpp"

namespace dunlin {

class join_progress {
public:
    /// These numbers are stored in the file. `replacing` means that the state replaces rows that have lost entries.
    enum class stage : std::uint8_t { joining = 1, ahead = 2, behind = 3, replacing = 4, fitting = 5 };

    /// `stored`: what write() has written. `last_row`: the last log row at that time.
    void read(bytes_view stored, std::uint64_t last_row);
    /// `ends`: this write ends a join. `hidden`: heads that say which entries hidden rows may include
    /// (first_state.hpp), or empty. Writes nothing if there has been no join and the rows match the version vector.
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
