// Space set: the spaces of a node. It opens, starts, closes, drops and stops them, and divides the memory among them.
//
// A space may have its own executor. So the other parts reach all spaces only through tell(), each() and ask(). The
// function that they pass may run after the node is gone, and must capture by value.
//
// Folder lib/node/spaces/: the spaces of a node. Read next: ended_spaces.hpp (those that were closed or dropped).
#pragma once
#include "ended_spaces.hpp"
#include <mutex>

namespace dunlin {

class sibling_rings;

/// What the spaces need of the membership. As it is, it does nothing.
struct space_links {
    virtual ~space_links() = default;
    virtual void opened(std::shared_ptr<space_body> const&, bool /*is_new_stay*/) {}
    virtual void closed(std::string const&) {}
    /// The drop of the space is on disk.
    virtual void dropped(std::string const&) {}
    virtual bool has_other_holders(std::string const&) const { return false; }
    /// Why the program cannot have an ordinary space of this name.
    virtual boost::system::error_code refusal_of(std::string const&) const { return {}; }
    /// The program has named a space that was open without it.
    virtual void named(std::string const&) {}
    virtual void restored(std::string const&) {}
    virtual void send(std::string const&, peer_number, space_message&&) {}
    virtual void when_idle(std::string const&, peer_number) {}
    virtual void renew(std::chrono::nanoseconds /*older_than*/) {}
    virtual void detect_failures(bool) {}
};

class space_set {
public:
    using error_code = boost::system::error_code;
    using ending_answer = std::function<void(error_code)>;
    using body = std::shared_ptr<space_body>;
    template <class T> using by_name = std::map<std::string, T>;

    space_set(node_context& node, data_file& file);

    space_links* links = nullptr;
    std::function<void()> on_unique_field = [] {};
    // ---- for the archive. They are empty without one
    std::function<void(body const&)> on_made;
    /// The node has dropped a space, with these heads, without waiting for a copy elsewhere.
    std::function<void(std::string const&, bytes_view heads)> on_discarded;
    std::function<void(std::string const&, std::chrono::nanoseconds patience, ending_answer)> when_archived;
    std::function<bool()> wants_note_of_job; // see space_setup

    /// The executor of a shard, and nothing for other spaces. Empty if the node has no sharded space.
    std::function<std::optional<any_io_executor>(std::string const&)> shard_executor;

    std::shared_ptr<programs> const program; // all spaces share it

    by_name<body> const& all() const { return open_; }
    body const& at(std::string const& name) const { return open_.at(name); }
    ended_spaces const& ended() const { return ended_; }
    dunlin::first_syncs const& first_syncs() const { return first_syncs_; }
    std::shared_ptr<sibling_rings> const& siblings() const { return siblings_; }
    /// True if the space is open or closed, and not dropped.
    bool holds(std::string const& name) const { return open_.contains(name) || ended_.closed().contains(name); }
    /// True if this run has closed the space with changes that no peer had.
    bool has_closed_unsent(std::string const& name) const { return closed_unsent_.contains(name); }
    bool is_shard(std::string const& name) const { return shard_executor && shard_executor(name); }
    /// True if a space of the program has entries, or may have some.
    bool has_data() const;
    /// True if the cluster has begun to use transactions. The schema of `main` shows that.
    bool has_transactions() const;
    /// For a space on another executor, these are the figures that it has sent last.
    space_figures figures_of(space_body& s) {
        return s.executor() == node_.executor ? s.figures() : figures_[s.name()];
    }
    bool needs_detector() const { return node_.settings.detect_failures() || !detector_users_.empty(); }
    void use_detector(std::string const& user, bool is_needed);

    /// Finds or opens a space that is not dunlin's own. Any thread may find one that is open.
    space named(std::string const& name, any_io_executor executor);
    /// The same for node::space(). Throws bad_name for the name of a sharded space.
    space named_by_program(std::string const& name, any_io_executor executor);
    /// From now on, the program gets no ordinary space with this name or that of a shard.
    void note_sharded(std::string const& name);
    /// named_by_program() refuses a lost space.
    void note_loss(std::string const& name, bool is_lost);
    std::set<std::string, std::less<>> const& lost() const { return lost_; }
    /// For the named spaces of a new cluster, and the copies that each has asked for. The roster learns of these, and
    /// that no program has opened the spaces. Until then the file remembers them.
    void note_restored(by_name<std::uint32_t> const& copies);
    /// Nothing unless the roster has yet to learn of the space.
    std::optional<std::uint32_t> restored_copies(std::string const& name) const {
        return restored_.contains(name) ? std::optional(restored_.at(name)) : std::nullopt;
    }
    void forget_restored(std::string const& name);
    /// True if the program has named it since it was opened. Other spaces come from the file, or from peers.
    bool is_of_program(std::string const& name);
    /// The same, also for the spaces of dunlin itself. If the node opens no more, the result refuses all changes.
    body open(std::string const& name, any_io_executor executor);
    /// Opens a space for work of the node, and closes it afterwards unless the program has named it.
    void open_for_node(std::string const& name) { open(name, usual_executor(name)); }
    void close_for_node(std::string const& name);
    /// Called if the directory lists this node for a space that it does not hold. Opens it, unless it was dropped.
    void take_up(std::string const& name);
    /// Closes the space, or drops it with these options.
    void end(body const& s, std::optional<drop_options> drop, ending_answer done);
    /// Drops a kept copy when these peers have confirmed it. If the program names the space before that, it stays.
    /// Without witnesses, it deletes any copy at once.
    void let_go(body const& s, std::set<node_id> const& witnesses, ending_answer done);
    /// From now on, all spaces but the roster refuse changes and reads.
    void shut_out(error_code why);
    /// The same for one open space, with an alarm.
    void shut_out(std::string const& name, error_code why);
    error_code removed_error() const;

    // ---- all open spaces, each on its executor
    void tell(std::function<void(space_body&)> const& f) const;
    /// Returns f(space) for each.
    template <class F, class T = std::invoke_result_t<F, space_body&>> awaitable<by_name<T>> each(F f) {
        return ask<T>([f = std::move(f)](body const& s, auto const& done) { done(f(*s)); });
    }
    /// Calls f(space, done) for each, and returns what it has passed to `done`. After `patience`, some may be missing.
    template <class T, class F> awaitable<by_name<T>> ask(F f, std::optional<std::chrono::seconds> patience = {}) {
        auto const post = [shared = std::make_shared<F const>(std::move(f))](body const& s, auto done) {
            boost::asio::post(s->executor(), [shared, s, done] { (*shared)(s, done); });
        };
        return gather<T>(post, patience);
    }
    /// True if f(space) is true for each.
    awaitable<bool> all_are(std::function<bool(space_body&)> f);

    // ---- life
    /// True if new spaces start at once.
    bool has_begun() const { return has_begun_; }
    /// The start of a node without a file.
    void begin();
    /// Gives each space its part of the file, and waits until all have started.
    awaitable<void> start(file_content& found);
    awaitable<void> leave_silent();
    awaitable<void> end_changes();
    /// Writes the objects that end_changes() has left, so that the next start need not replay their entries.
    awaitable<void> finish_checkpoints();
    awaitable<void> stop();
    void drop();

private:
    node_context& node_;
    owned_error shut_out_; // why no further space opens
    data_file& file_;
    by_name<body> open_;
    std::mutex mutex_; // for these four sets and changes of open_, and for named() on other threads
    std::set<std::string> of_program_, sharded_, letting_go_;
    std::set<std::string, std::less<>> lost_;
    std::map<std::string, std::uint32_t> restored_;
    bool is_restored_unsaved_ = false;

    void save_restored();
    std::vector<body> silent_; // they cannot stop, because their executors do not run
    dunlin::first_syncs first_syncs_{node_, file_};
    ended_spaces ended_{node_, file_, first_syncs_, [this](std::string const& name) { links->dropped(name); }};
    by_name<space_figures> figures_;
    std::shared_ptr<sibling_rings> siblings_;
    std::set<std::string> detector_users_, closed_unsent_;
    std::shared_ptr<memory_pool> memory_; // null without options.node_memory
    std::unique_ptr<timer> divide_timer_;
    std::shared_ptr<comparison_budget> comparing_budget_ = std::make_shared<comparison_budget>();
    std::shared_ptr<created_types> created_ = std::make_shared<created_types>();
    bool has_begun_ = false;

    /// Like ask(), but calls `f` on the node's executor.
    template <class T> awaitable<by_name<T>> gather(std::function<void(body const&, std::function<void(T)>)> f,
                                                    std::optional<std::chrono::seconds> patience = {}) {
        auto const results = std::make_shared<by_name<T>>();
        auto const limit = patience ? node_.make_timer() : nullptr;
        std::function const ask_all = [&](std::function<void()> const& done) {
            if (limit) limit->expires_after(*patience, done);
            for (auto const& one : open_)
                f(one.second, [results, done, name = one.first, count = open_.size(), to = node_.executor](T result) {
                    boost::asio::post(to, [=, result = std::move(result)]() mutable {
                        results->emplace(name, std::move(result));
                        if (results->size() == count) done();
                    });
                });
        };
        co_await node_.tasks.call(ask_all);
        co_return std::exchange(*results, {});
    }
    space_setup plain_setup(std::string const& name, any_io_executor executor) const;
    void route_to_node(space_setup& setup);
    body make_space(std::string const& name, any_io_executor executor);
    body stopped_space(std::string const& name, any_io_executor executor, error_code why);
    body open_while_running(std::string const& name, any_io_executor executor);
    awaitable<void> adopt_copy(file_content& found);
    awaitable<void> thaw_ring();
    void start_space(body const& s, stored_space stored, bool needs_filling, std::function<void()> done);
    writer_id writer_for(std::string const& name);
    bool is_alone_in(std::string const& name) const { return file_.is_alone() && !links->has_other_holders(name); }
    any_io_executor usual_executor(std::string const& name) const;
    void begin_ending(body const& s, space_ending::order what, bool is_close, ending_answer done);
    void unlink(std::string const& name, std::uint32_t run);
    awaitable<void> await_mark(bool is_drop);
    void divide_memory();
};

} // namespace dunlin
