// Call router: sends each call to the fittest holder of its shard, and runs the calls that come to this node.
//
// A call is sent again only after the answer `not_here`, so its function runs at most once. If the link ends, the peer
// is suspected, or the deadline passes while a node has the call, its outcome is unknown.
// A holder answers `not_here` to a call that its caller may have given up (call_age.hpp). If the caller still waits, it
// sends the call again, so a wrong doubt only costs time.
// A stream is a call until its first result. From then on it has no deadline, and does not keep its shard here.
// Bounds   100,000 calls and streams of this node may be open, with 2 MiB of arguments for each peer. 10,000 calls and
//          100,000 streams may run here.
// Threads  Used only on the executor of the node. A function runs on the executor of its shard.
#pragma once
#include "../../net/system/stop_signal.hpp"
#include "call_age.hpp"
#include "result_queue.hpp"
#include "shard_keeper.hpp"

namespace dunlin::sharding {

/// What dunlin itself and the gateways offer in all sharded spaces.
using offer_list = std::vector<std::weak_ptr<offers const>>;

class call_router : public std::enable_shared_from_this<call_router> {
public:
    using peer = std::uint32_t;
    /// `bytes` is the result, or says more about the error. For a stream it is called until there is an error.
    using handler = std::function<void(boost::system::error_code, std::string bytes)>;
    struct host {
        std::function<shard_keeper*(std::string const& name)> keeper;
        std::function<void(peer, std::string)> send;
        std::function<void()> reports_have_changed;
        std::function<void()> was_paused;
        offer_list const& common_offers;
    };

    call_router(node_parts node, host h);

    /// `request` has the names, the shard, the arguments and the deadline. Returns the id of the call.
    std::uint64_t begin(call_message request, handler done);
    /// Asks a stream for its next result.
    void want_more(std::uint64_t id);
    /// The handler is not called any more.
    void cancel(std::uint64_t id);
    /// Tries the calls again that have found no holder.
    void retry_waiting();
    void fail_waiting(boost::system::error_code why);

    void peer_up(peer p, node_id const& n);
    void peer_down(peer p);
    void peer_suspected(peer p, bool is);
    void receive(peer from, bytes_view bytes);
    /// Call it before this node serves a call by another way.
    void notice_pause();

    peer_reports reports_about(std::string const& sharded) const;
    /// Sends the report of this node to all peers, if it has changed.
    void tell(std::string const& sharded, fitness_report report);

    /// True if only streams are open.
    bool is_idle() const;
    /// Cancels the functions that run, and fails all calls.
    void stop();

private:
    static constexpr peer here = UINT32_MAX;
    struct link {
        node_id node;
        bool answers = false, is_suspected = false;
        std::size_t bytes = 0;                                   // of the open calls
        call_age age{};                                          // of the peer's calls
        std::chrono::nanoseconds probe_sent{}, probe_answered{}; // when this node last did that
        result_queue results{};
        std::map<std::string, std::shared_ptr<fitness_report const>> reports{};
    };
    struct open_call {
        call_message request;
        handler done;
        std::chrono::nanoseconds deadline;
        std::chrono::nanoseconds choosy_until; // so long it waits for the fittest holders, if they refuse it
        std::unique_ptr<timer> next;
        std::optional<peer> at{}; // who has the call
        std::set<peer> refused{};
        std::string reason{}; // of the last refusal
        bool is_stream = false;
        std::string pieces{}; // of the next result
    };
    using call_name = std::pair<peer, std::uint64_t>;
    using resumer = std::function<void(boost::system::error_code)>;
    struct running_call {
        std::shared_ptr<stop_signal> signal;
        any_io_executor executor;
        std::unique_ptr<timer> deadline;
        shard_keeper* keeper = nullptr; // null once it is a stream
        std::uint32_t shard = 0;
        std::shared_ptr<call_ticket> ticket;
        bool is_cancelled = false;
        resumer resume{}; // of a stream that waits for `more`; call it on `executor`
    };

    node_parts const node_;
    host const host_;
    std::map<peer, link> links_;
    std::map<node_id, peer> peers_; // the newest link to each node
    std::map<std::string, fitness_report> told_;
    std::map<std::uint64_t, open_call> calls_;
    std::set<std::uint64_t> waiting_;
    std::map<call_name, running_call> running_;
    std::size_t streams_ = 0; // among those that run
    std::uint64_t last_id_ = 0;
    bool is_stopped_ = false;
    std::unique_ptr<timer> next_beat_; // runs while there are links
    std::chrono::nanoseconds awake_at_{};
    std::chrono::milliseconds awake_at_wall_{};

    std::chrono::nanoseconds now() const;
    void beat();
    void drop_queued(peer p);
    void probe(peer p);
    void take_hello(peer from, call_message const& m);
    void take_report(peer from, call_message const& m);
    void take_probe(peer from, call_message const& m);
    void take_answer(peer from, call_message m);
    void take_wish(peer from, call_message const& m);
    std::optional<call_age::bounds> deadline_of(peer from, call_message const& m);
    void send_result(peer to, call_message m);
    void send_pieces(peer to);
    void route(std::uint64_t id);
    void hand_over(open_call& c, peer to);
    void take_back(open_call& c);
    void time_is_up(std::uint64_t id);
    void finish(std::uint64_t id, boost::system::error_code ec, std::string bytes);
    void give_up_on(peer p, char const* why);
    void send(peer to, call_message m);
    void take(peer from, call_message m);
    void run(peer from, call_message m);
    ticket_code code_for(shard_keeper const& keeper, std::string const& function, call_name name,
                         any_io_executor const& executor);
    sink sink_for(call_name name, any_io_executor const& executor);
    void send_part(call_name name, std::string bytes, resumer resume);
    void end(call_name name, call_message outcome);
    static void interrupt(running_call& c);
};

} // namespace dunlin::sharding
