// Sibling rings: lets a worker see what the other workers of its folder have, by reading their rings
// (lib/store/ring.hpp). That wakes nobody, and works while the other is paused or dead.
//
// The program calls catch_up() before each read or change. The entries of unsharded spaces go to the replication, as if
// they were pushed. Those that it cannot take yet are awaited (lib/space/missing_entries.hpp).
// Cost     Without news, catch_up() is one load.
// Threads  Used only on the executor of the node.
#pragma once
#include "../../space/space_body.hpp"
#include "../../store/ring_format.hpp"
#include "../../store/ring_signal.hpp"
#include "../file/data_file.hpp"

namespace dunlin {

class sibling_rings {
public:
    using spaces = std::map<std::string, std::shared_ptr<space_body>>;

    sibling_rings(node_context& node, data_file const& file, spaces const& open)
        : node_(node), file_(file), open_(open) {}

    /// Follows all rings in options::folder. The first worker calls it when it has opened the other files, because
    /// their rings may be from before a power cut.
    void follow_folder();
    /// Follows one ring. With `from_start` it is new; otherwise its recent records are read.
    void follow(std::string const& vfs, std::string const& path, bool from_start);
    /// After this, only catch_up() and is_following() may be called, also when the node is gone.
    void stop();
    bool is_following() const { return bool(signal_); }

    void catch_up() {
        if (signal_ && (signal_->changes() != changes_ || !held_.empty())) read_news();
    }
    void read_rings();
    void opened(space_body& s, bool was_closed);
    /// The members in this node's copy of the roster, which may be old.
    void listed_are(std::set<node_id> members) { listed_ = std::move(members); }

private:
    struct reader {
        std::unique_ptr<mapped_file> file;
        ring_label label;
        std::uint64_t position = 0, skipped = 0;
        std::map<std::string, std::uint64_t> dropped{}; // the records of these spaces are skipped up to that position
    };
    /// It may be applied when the tail of its ring has reached `end`, and the space knows the owner of that ring.
    struct held_entry {
        std::weak_ptr<reader const> from;
        std::uint64_t end;
        std::string space, series;
        instant since;
    };
    struct recent_entries {
        std::map<writer_id, std::uint64_t> last;
        instant seen;
    };

    node_context& node_;
    data_file const& file_;
    spaces const& open_;
    std::optional<ring_signal> signal_;
    std::uint64_t changes_ = 0, rings_ = 0; // of the signal, when it was last read
    std::map<std::string, std::shared_ptr<reader>> readers_;
    std::set<node_id> listed_;
    std::deque<held_entry> held_;
    std::map<std::string, recent_entries> unheld_; // of spaces that this node may be about to open
    std::string buffer_, name_;
    series series_;
    bool is_reading_ = false;

    bool knows(space_body& s, node_id const& worker) const;
    bool is_followed(space_body& s) const;
    void read_news();
    void find_rings(bool from_start);
    void read(std::shared_ptr<reader> const& r);
    void take(std::shared_ptr<reader> const& r, ring_record const& record);
    void apply_held();
    void apply(space_body& s, bytes_view bytes);
    void note_unheld(writer_id const& w, std::uint64_t number);
};

} // namespace dunlin
