// Ended pockets: releases the rights that earlier runs of this node have left in their pockets, or reports them.
//
// When a run is closed, all nodes agree on its entries. But the run may have saved further spends that no peer
// received. If the node came back with the file that this run wrote, these spends are among the agreed entries, so the
// node releases the pocket. Otherwise the file was restored, replaced or damaged, and the spends may be lost. Then the
// pocket is withheld: an alarm and the status report it, and only an operator can release it.
//
// With options.release_after_crash, the node does not wait for the closing if it has the file that the run wrote.
//
// A release is an ordinary change of the counter (crdt/bounded_counter.hpp). After a closing has closed a run of this
// node, a scan reads all objects with bounded counters and releases their pockets. A spend does not wait for the scan,
// because rights.hpp releases the pockets of each counter that it handles. While rights are withheld, each start of the
// node repeats the scan, and so the alarm. A start also scans, once it has caught up, if an earlier run is not closed.
// Bounds   One scan runs at a time. It holds one page of objects. The report names at most 100 objects.
// Errors   A scan that fails is repeated a minute later. A node without links waits for the next closing or start.
// Threads  Used only on the executor of the space.
#pragma once
#include "rights.hpp"

namespace dunlin {

class ended_pockets final : public space_observer {
public:
    struct withheld_object {
        std::string type, key;
        std::int64_t rights;
    };
    struct report {
        std::int64_t rights = 0;
        std::size_t objects = 0;
        std::vector<withheld_object> first; // the first objects that the scan has found

        void add(object const& o, wide_int n);
    };
    using release_handler = std::function<void(boost::system::error_code, std::int64_t released)>;

    ended_pockets(space_parts const& parts, rights& rights)
        : context_(parts.context), types_(parts.types.registry), known_(parts.log.known()), objects_(parts.objects),
          contact_(parts.gossip.contact()), turns_(parts.turns), lister_(parts.lister), rights_(rights) {}

    /// Releases all pockets of this node's closed runs, also the withheld ones. After an error, some may be released.
    void release(release_handler done);
    /// What the last scan has withheld.
    report const& withheld() const { return withheld_; }
    /// What it has found in the pockets of runs that are not closed yet.
    report const& stranded() const { return stranded_; }
    /// False while these two may still grow.
    bool has_counted() const;

    // ---- events
    void started() override;
    void runs_closed() override { look(); }
    void tick() override { look(); }
    void synced() override { look(); }
    void copies_changed() override {
        if (!has_caught_up_) look();
    }
    void draining() override { stopped(); }
    void stopped() override;

private:
    static constexpr std::size_t page_objects = 256, named_max = 100;
    struct scan {
        std::uint32_t up_to = 0;            // the last closed run of this node when the scan began
        std::vector<release_handler> asked; // if there are any, withheld pockets are released too
        std::vector<std::string> types;     // the last one is being read
        std::int64_t after = -1;
        bool is_last_page = false;
        bool is_for_open_runs = false;
        std::vector<std::string> keys; // the objects of the page that have pockets to release
        wide_int released = 0;
        report withheld, stranded;
    };

    space_context& context_;
    type_registry& types_;
    heads const& known_;
    space_objects& objects_;
    cluster_contact const& contact_;
    space_turns& turns_;
    object_lister& lister_;
    rights& rights_;
    bool is_active_ = false;    // the space has a file, has started, and is not stopping
    std::uint32_t scanned_ = 0; // `up_to` of the last complete scan
    std::chrono::nanoseconds retry_{};
    std::optional<scan> scan_;
    std::vector<release_handler> asked_; // these calls wait for the next scan
    report withheld_, stranded_;
    bool has_caught_up_ = false; // look() has seen that
    bool has_open_runs_ = false; // earlier runs are not closed, and no scan has begun since the space caught up

    /// Begins a scan if one is due. O(nodes + runs of the latest closing).
    void look();
    bool is_any_run_open() const;
    void begin();
    void go_on_later();
    void go_on();
    void note(object& o);
    boost::system::error_code release_in(object& o);
    void finish(boost::system::error_code ec);
};

} // namespace dunlin
