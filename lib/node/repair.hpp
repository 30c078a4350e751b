// Repair: replaces the state of this node with that of another node, the source. It never joins the two, because a
// join would spread a loss as an erase. A repair goes through these stages:
//
//   checking       The source gets all entries that this node had when the stage began. The node works as usual. If the
//                  stage fails, the repair is refused, and nothing has changed.
//   handing_over   The node ends its changes as stop() does, and takes nothing from peers. The source gets the rest.
//   ordered        The source has everything on disk, and the order (repair_order.hpp) is written. The node waits for a
//                  restart, because the program may hold objects of the old state.
//   refilling      The start has moved the old file aside. Each space takes the state of the source as the first state
//                  of an empty file. When all these states are on disk, the order is erased.
//
// Only the order carries a repair across a start. Without it the node goes on with its old file. With it, each start
// moves the old file aside if it is still there, and refills all spaces. So the power may fail at any moment.
// Threads  It runs on the executor of the node, and posts its calls to the spaces.
#pragma once
#include "../../net/gossip/replication.hpp"
#include "../store/store_rows.hpp"
#include "repair_order.hpp"

namespace dunlin {

class node_body;
class space_body;

class node_repair {
public:
    explicit node_repair(node_body& node) : node_(node) {}

    // ---- at the start of the node
    /// Call it before the file is opened. Returns false if there is an order that cannot be read.
    [[nodiscard]] bool read_order(store_options const& file);
    /// `run` is the run number in the opened file. Returns false if an order must be cancelled and cannot be erased.
    [[nodiscard]] bool file_is_open(std::uint32_t run);
    /// The order that this run carries out.
    std::optional<repair_order> const& order() const { return order_; }
    /// The node from which the space must take its state, if it is to be refilled.
    std::optional<node_id> source_of(std::string const& space) const;
    /// Called when the spaces have started. Erases the order when they are refilled.
    void follow_refill();

    /// Begins a repair from the linked member `source`. is_under_way() must be false.
    void begin(node_id const& source, std::string const& address);
    void stop();
    /// The stage and the progress as JSON, for `dunlin repair`.
    std::string status() const;

    bool is_under_way() const { return stage_ != stage::none; }
    bool is_ordered() const { return stage_ == stage::ordered; }
    bool has_ended_changes() const { return keeps_from_serving() && stage_ != stage::refilling; }
    bool keeps_from_serving() const { return stage_ != stage::none && stage_ != stage::checking; }

private:
    /// `failed`: the handover could not be completed after the changes had ended.
    enum class stage { none, checking, handing_over, ordered, failed, refilling };
    /// What one space reports.
    struct report {
        handover left;
        bool is_empty = false, awaits_refill = false;
        std::uint64_t state_bytes = 0;
    };
    using reports = std::map<std::string, report>;

    node_body& node_;
    store_options file_;
    std::optional<repair_order> order_;
    repair_order planned_; // the order that the handover leads to
    stage stage_ = stage::none;
    std::string problem_; // why the last repair was given up
    std::uint64_t entries_left_ = 0, spaces_left_ = 0, bytes_received_ = 0;
    std::uint64_t least_left_ = 0;           // the least work that was left in this stage
    std::chrono::nanoseconds advanced_at_{}; // when least_left_ last fell
    std::unique_ptr<timer> timer_;           // null: the node has stopped, or no repair has begun

    template <class F> auto while_running(F f);
    void ask_spaces(std::function<report(space_body&)> const& ask, void (node_repair::*then)(reports const&));
    void enter(stage next);
    void hand_over();
    void handover_reported(reports const& all);
    void give_up(std::string const& why);
    void write_order();
    void end_run(stage last, std::string const& text);
    void look_at_refill();
    void refill_reported(reports const& all);
};

} // namespace dunlin
