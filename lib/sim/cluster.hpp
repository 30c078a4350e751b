// A simulated cluster: runs complete nodes in one sim::world, so that tests can make the network fail and the disks
// lose power. For example:
//
//   sim::cluster c(3, sim::world::seed_from_env(1));             three nodes, each with a file, linked
//   c.run(0, [](node& n) -> awaitable<void> {
//       ref<player> alice = co_await n.open<player>("alice");
//       alice->score += 1;
//   });
//   c.partition({0}, {1, 2});  c.crash(1);  c.restart(1);  c.heal();
//   EXPECT_TRUE(c.settle(1min)) << "seed " << c.seed();
//
// The nodes run the same code as in production: codec, Noise, protocol and SQLite. The simulator replaces only the
// executor, the clock, the random numbers, the network and the disk. The seed decides everything that looks random, so
// equal seeds give equal simulations. Time is virtual: nothing sleeps. A test can do these things to a node:
//
//   crash    cuts the power: writes that were not synced are lost, reordered or torn; peers are not notified
//   kill     ends the process as kill -9 does: the kernel keeps every byte that was written
//   restart  starts the node again from its disk
//   hold     pauses the process as kill -STOP does: the node runs nothing until release()
//   sleep    suspends the machine until wake(): its steady clock stands still too
//   twin     adds a host with a copy of the node's file and identity
//
// Node i is the host "n<i>". It listens there and joins the nodes before it. `adjust` may change the options of a node
// before its first start.
// Lifetime  Destroy the refs, watches and receipts of a node before it crashes. The crash itself destroys those that
//           are in spawned coroutines.
// Threads   The whole cluster runs on one thread.
// Errors    run() passes on an exception of the coroutine. It throws std::logic_error if the coroutine does not end.
#pragma once
#pragma push_macro("slots") // Qt defines these two
#pragma push_macro("emit")
#undef slots
#undef emit
#include "../node.hpp"
#include "bucket.hpp"
#include "disk.hpp"
#include "network.hpp"
#include "node_clock.hpp"
#include <map>

namespace dunlin::sim {

class cluster {
    struct member;
    world world_;
    network network_;
    sim::bucket bucket_{world_};
    std::string key_;
    std::vector<std::unique_ptr<member>> members_;
    std::unique_ptr<disk_registration> registration_;
    thresholds thresholds_;
    std::function<void(std::size_t, dunlin::node&)> before_start_;
    std::uint32_t protocol_ = 0;
    std::size_t closes_runs_ = 0;
    std::chrono::milliseconds closes_every_{0};
    comparison_pace comparing_;
    bool discards_first_runs_ = true;

    process& process_at(std::size_t i) const;
    std::vector<std::string> names(std::initializer_list<std::size_t> of) const;
    void down(std::size_t i, death how, cut_style style = {});
    template <class F> static awaitable<void> hold(F f, dunlin::node& n) {
        try {
            co_await f(n);
        } catch (boost::system::system_error const& e) {
            if (e.code() != node_errc::stopped) throw;
        }
    }

public:
    using adjuster = std::function<void(std::size_t, options&)>;
    static constexpr std::chrono::minutes run_limit{10};

    /// If `started` is true, the constructor starts all nodes, one after the other.
    cluster(std::size_t nodes, std::uint64_t seed, adjuster const& adjust = {}, bool started = true);
    ~cluster();
    cluster(cluster const&) = delete;

    std::uint64_t seed() const { return world_.seed(); }
    std::size_t size() const { return members_.size(); }
    bool running(std::size_t i) const;
    bool held(std::size_t i) const;
    dunlin::node& node(std::size_t i);
    /// A change takes effect at the next start of the node.
    options& settings(std::size_t i);
    sim::disk& disk(std::size_t i);
    node_clock& clock(std::size_t i);
    sim::world& time() { return world_; }
    sim::network& wire() { return network_; }
    /// The store of the nodes that have options::archive. Their key is that of the cluster, unless they name a file.
    sim::bucket& bucket() { return bucket_; }
    /// All texts that on_alarm received at that node, also before restarts.
    std::vector<std::string> const& alarms(std::size_t i) const;

    /// Runs the coroutine `f(node&)` on that node until it ends, and returns its result.
    template <class F> auto run(std::size_t i, F f) {
        auto work = f(node(i));
        return world_.run(process_at(i).get_executor(), std::move(work), run_limit);
    }
    /// Starts the coroutine `f(node&)` and returns at once. The coroutine runs until it ends or its node ends. It may
    /// end with the error node_errc::stopped; other errors come out of the next call that runs the world.
    template <class F> void spawn(std::size_t i, F f) { process_at(i).spawn(hold(std::move(f), node(i))); }

    /// Cuts the network between the groups. All nodes that you do not name form one more group.
    void partition(std::initializer_list<std::size_t> a, std::initializer_list<std::size_t> b,
                   std::initializer_list<std::size_t> c = {});
    void heal() { network_.heal(); }
    void crash(std::size_t i, cut_style style = {}) { down(i, death::power, style); }
    void kill(std::size_t i) { down(i, death::process); }
    /// Starts a node that is down. The overload with `limit` returns false if the node has not started within that
    /// time. The node then goes on trying.
    void restart(std::size_t i) { restart(i, run_limit); }
    bool restart(std::size_t i, nanoseconds limit);
    /// Makes nodes close ended runs (closing.hpp) much sooner than usual: when the number of ended runs reaches `over`,
    /// or, with fewer ended runs, after the time `every`. It affects only nodes that are started after this call.
    void close_runs(std::size_t over, std::chrono::milliseconds every) {
        closes_runs_ = over;
        closes_every_ = every;
    }
    /// Sets the thresholds of the nodes that are started after this call.
    void set_thresholds(thresholds const& t) { thresholds_ = t; }
    /// The cluster throws away the first run of each function that a conflict would repeat, so one that cannot be
    /// repeated fails its first test. Pass false in a test that counts or times these runs. It takes effect at once.
    void discard_first_runs(bool discards) { discards_first_runs_ = discards; }
    /// Makes restart() call f(i, node) when it has made node i, before the node starts.
    void before_start(std::function<void(std::size_t, dunlin::node&)> f) { before_start_ = std::move(f); }
    /// Adds a host for a new node that joins all others, and returns its number. The host is not started yet.
    std::size_t add(adjuster const& adjust = {});
    /// Sets how often nodes compare their objects (docs/operating/verify.md).
    /// It affects only nodes that are started afterwards.
    void compare_objects(comparison_pace pace) { comparing_ = pace; }
    /// Nodes that start from now on name this protocol number, like those of another release.
    void set_protocol(std::uint32_t number) { protocol_ = number; }
    /// Gives the later runs of node i other random numbers. Needed for a node whose file was lost: with the old random
    /// numbers it would become the same writer again.
    void skip_runs(std::size_t i, std::uint64_t runs = 1000);
    void hold(std::size_t i) { world_.hold(process_at(i)); }
    void release(std::size_t i) { world_.release(process_at(i), clock(i).wake()); }
    void sleep(std::size_t i) {
        hold(i);
        clock(i).sleep();
    }
    void wake(std::size_t i) { release(i); }
    /// Adds a host with this file and the identity of node i, and returns its number. The host is not started yet. With
    /// `same_run` its next run gets the same random numbers as the present run of node i. So it becomes the same
    /// writer, like a copy of a running machine.
    std::size_t twin(std::size_t i, image const& file, bool same_run = false);
    /// Stops the node properly with node::stop(): it saves everything and says goodbye to its peers.
    void stop(std::size_t i);

    void advance(nanoseconds duration) { world_.advance(duration); }
    /// A hash, in 64 hex digits, of everything that exists in the space `main`.
    std::string digest(std::size_t i);
    /// The version vector of the space: the number of the last applied entry of each writer.
    std::map<std::string, std::uint64_t> vector(std::size_t i, std::string const& space = "main");
    /// True if all running nodes have the same vector and the same digest.
    bool converged();
    /// Runs the world until the nodes have converged. Returns false if that takes longer than the duration `deadline`.
    bool settle(nanoseconds deadline);
    /// One line for each node with its vector and digest: for the message of a failed test.
    std::string describe();
};

} // namespace dunlin::sim

#pragma pop_macro("emit")
#pragma pop_macro("slots")
