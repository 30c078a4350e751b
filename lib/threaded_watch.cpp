#include "threaded_watch.hpp"
#include "../net/explain.hpp"
#include "call/awaited.hpp"
#include "call/run_on.hpp"
#include "service/in_shards/shard_queries.hpp"
#include "service/rules/places.hpp"
#include "space/core/object/snapshots.hpp"
#include "space/space_body.hpp"
#include "threads/node_thread.hpp"

namespace dunlin {

namespace blocking {

using boost::asio::use_awaitable;
using boost::system::error_code, boost::system::system_error;
using maybe_report = std::optional<watch_report>;

/// What is watched. Use it under the lock.
class watch_source {
public:
    query_builder const of;
    object_watch::when const when;

    explicit watch_source(query_builder const& objects, object_watch::when w = object_watch::when::applied)
        : of(objects), when(w) {}
    watch_source(watch_source const&) = delete;
    watch_source& operator=(watch_source const&) = delete;
    virtual ~watch_source() = default;

    virtual awaitable<void> begin() { co_return; }
    virtual awaitable<maybe_report> next() = 0;
};

namespace {
class in_space final : public watch_source {
    std::optional<std::string> key_;
    pinned object_;
    std::optional<shared_watch> changes_;

public:
    in_space(query_builder const& objects, std::optional<std::string> key, object_watch::when w)
        : watch_source(objects, w), key_(std::move(key)) {}

    awaitable<void> begin() override {
        auto const& body = of.scope().in().body();
        if (key_) object_ = co_await rules::insider::open(of.scope().in(), of.type(), *key_);
        auto* const one = key_ ? const_cast<object*>(&object_in(object_)) : nullptr;
        changes_.emplace(body, std::make_unique<object_watch>(body, one, &body->type_of(of.type()), when));
    }
    awaitable<maybe_report> next() override {
        auto waiting = wait_for<void(error_code, std::optional<reported_change>)>(use_awaitable, changes_->next(false));
        auto change = co_await std::move(waiting);
        if (!change) co_return std::nullopt;
        co_return watch_report{std::move(*change)};
    }
};

/// Holders report only keys. So one object is watched through its type.
class in_shards final : public watch_source {
    std::optional<std::string> key_;
    bool has_begun_ = false;
    shard_watch changes_;

    static watch_report report(std::string key, bool erased) {
        return {{nullptr, {std::move(key), struct_ops::all_members, erased, true, dot()}}};
    }

public:
    in_shards(query_builder const& objects, std::optional<std::string> key)
        : watch_source(objects), key_(std::move(key)) {}

    awaitable<void> begin() override {
        of.declare();
        changes_ = co_await sharding::watch_type(*of.scope().shards(), of.type().name());
    }
    awaitable<maybe_report> next() override {
        while (!key_ || has_begun_) {
            auto const change = co_await changes_.next(use_awaitable);
            if (!change) co_return std::nullopt;
            if (!key_ || change->key == *key_) co_return report(change->key, change->erased);
            has_begun_ = !change->key.empty(); // otherwise it is unknown which objects have changed
        }
        auto const now = co_await rules::unless_missing(rules::get(of.scope(), of.type(), *key_));
        has_begun_ = true;
        co_return report(*key_, now.is_empty());
    }
};

class of_query final : public watch_source {
    query_body const query_;
    std::shared_ptr<reported_page> const last_ = std::make_shared<reported_page>();

public:
    explicit of_query(query_builder const& query) : watch_source(query), query_(query.body()) {
        query_.require_watchable();
    }
    awaitable<maybe_report> next() override {
        auto waiting = wait_for<void(error_code, std::optional<index_page>)>(use_awaitable, query_.next(last_));
        auto rows = co_await std::move(waiting);
        if (!rows) co_return std::nullopt;
        co_return watch_report{{}, std::move(*rows)};
    }
};

/// The snapshot of an object that does not exist.
pinned missing(struct_ops const& type, std::string const& key) {
    struct host final : snapshot_host {
        using snapshot_host::snapshot_host;
        bool exists(object const& /*o*/) const override { return false; }
    };
    auto* const own = new host(type, 0);
    return {nullptr, object::make(*own, own->type, key)};
}

/// Gives a snapshot for each change of another source. If that cannot tell which objects have changed, this gives all.
/// After an error, it goes on with the same object.
class of_snapshots final : public watch_source {
    std::shared_ptr<watch_source> const changes_;
    std::deque<std::string> due_;
    std::set<std::string> shown_, unlisted_; // the latter: shown before the running listing, and not found yet
    std::shared_ptr<iteration_place> listing_;

    awaitable<void> list_more() {
        auto reading =
            wait_for<void(error_code, opened_objects)>(use_awaitable, of.body_for_loop().next_objects(listing_));
        auto found = co_await std::move(reading);
        auto const some = found.take();
        for (auto const& one : some) unlisted_.erase(due_.emplace_back(one.key()));
        if (!some.empty()) co_return;
        listing_.reset();
        std::ranges::copy(std::exchange(unlisted_, {}), std::back_inserter(due_));
    }

public:
    explicit of_snapshots(std::shared_ptr<watch_source> changes)
        : watch_source(changes->of, changes->when), changes_(std::move(changes)) {}

    awaitable<maybe_report> next() override {
        while (due_.empty()) {
            if (listing_) {
                co_await list_more();
                continue;
            }
            auto const found = co_await changes_->next();
            if (!found) co_return std::nullopt;
            auto const& change = found->change.record;
            if (!change.key.empty()) {
                due_.push_back(change.key);
                continue;
            }
            listing_ = of.body_for_loop().begin_iteration();
            unlisted_ = shown_;
            if (change.erased) co_return watch_report{.object = missing(of.type(), "")};
        }
        auto now = co_await rules::unless_missing(rules::get(of.scope(), of.type(), due_.front()));
        freeze(now);
        if (when == saved) { // it may be newer than its change. Like all watches, this one needs only the own disk
            auto const made = of.scope().in().seal();
            if (!made.is_saved()) co_await made.copies(1, use_awaitable);
        }
        auto const key = std::move(due_.front());
        due_.pop_front();
        shown_.erase(key);
        if (now.is_empty()) co_return watch_report{.object = missing(of.type(), key)};
        shown_.insert(key);
        co_return watch_report{.object = std::move(now)};
    }
};

/// Any thread may destroy the result.
std::shared_ptr<watch_source> begun(link const& db, function_view<std::unique_ptr<watch_source>(node&)> make) {
    auto const at = db.get();
    at->refuse_in_transaction("watch()");
    std::shared_ptr<watch_source> source;
    at->wait([&](node& n) {
        source = {make(n).release(), [threads = at->threads()](watch_source const* one) {
                      thread_check::borrowed_lock const locked(*threads);
                      delete one;
                  }};
        return source->begin();
    });
    return source;
}

bool is_end(error_code const& ec) {
    return ec == boost::asio::error::operation_aborted || ec == node_errc::stopped || ec == node_errc::closed ||
           ec == node_errc::removed;
}
} // namespace
} // namespace blocking

struct subscription::state {
    blocking::link db;
    std::function<void(blocking::watch_report&)> f;
    boost::asio::cancellation_signal cancel{}; // it needs the lock
    std::mutex calling{};
    std::atomic<bool> has_ended = false;
    state* awaited = nullptr; // its function waits for a call of that one; this needs `waits`
    static inline std::mutex waits;
    static inline thread_local state* here = nullptr; // whose function runs on this thread

    /// Waits for the running call, and destroys the function, whose captures may call the node. If that call waits for
    /// this thread, it does that itself.
    void release() {
        if (here) {
            std::lock_guard const locked(waits);
            for (auto const* one = this; one; one = one->awaited)
                if (one == here) return;
            here->awaited = this;
        }
        std::lock_guard const after_the_call(calling);
        if (here) {
            std::lock_guard const locked(waits);
            here->awaited = nullptr;
        }
        f = nullptr;
    }

    void call(blocking::watch_report& found) {
        std::lock_guard const one_at_a_time(calling);
        if (has_ended) return;
        here = this;
        auto const over = [](state* of) {
            if (of->has_ended) of->f = nullptr;
            here = nullptr;
        };
        std::unique_ptr<state, decltype(over)> const during(this, over);
        f(found);
    }
};

subscription::subscription() = default;
subscription::subscription(std::shared_ptr<state> running) : state_(std::move(running)) {}
subscription::subscription(subscription&&) noexcept = default;
subscription::~subscription() { end(); }

subscription& subscription::operator=(subscription&& other) noexcept {
    subscription taken(std::move(other));
    std::swap(state_, taken.state_);
    return *this;
}

void subscription::end() {
    auto const ending = std::exchange(state_, nullptr);
    if (!ending) return;
    ending->has_ended = true;
    try {
        ending->db.locked([&, had_lock = bool(thread_check::held)] {
            ending->cancel.emit(boost::asio::cancellation_type::terminal);
            if (!had_lock) return; // otherwise the running call may wait for that lock
            auto const at = ending->db.get();
            run_on(at->main().executor(), at->pool_for_watches().run([ending] { ending->release(); }),
                   [](std::exception_ptr const&) {});
        });
    } catch (boost::system::system_error const& e) { // otherwise the next change ends it
        if (e.code() == node_errc::forked) return;
    }
    if (!thread_check::held) ending->release();
}

namespace blocking {

namespace {
/// A watch of shards fails while they have no holder, so it is tried again.
awaitable<void> call_for_each(std::shared_ptr<watch_source> source, std::shared_ptr<subscription::state> to,
                              worker_pool& pool, space main) {
    for (bool must_pause = false; !to->has_ended;) {
        if (must_pause) co_await rules::pause(main, std::chrono::seconds(1));
        std::string failure;
        try {
            must_pause = true;
            auto found = co_await source->next();
            if (!found) co_return;
            must_pause = false;
            auto calling = pool.run([to, own = std::move(*found)]() mutable { to->call(own); });
            co_await std::move(calling);
        } catch (system_error const& e) {
            if (is_end(e.code()) && (must_pause || main.body()->context().ended())) co_return;
            failure = e.what();
        } catch (std::exception const& e) { failure = e.what(); } catch (...) {
            failure = "an exception of an unknown type";
        }
        if (failure.empty()) continue;
        auto const watched = "a watch of '" + printable(source->of.type().name()) + "' has failed";
        main.body()->context().setup.alarm(
            node_alarm(watched + ", and goes on: " + printable(failure), severity::error, watched));
    }
}
} // namespace

any_watch::any_watch(link const& db, space const& in, struct_ops const& type, char const* home,
                     std::optional<std::string_view> key, object_watch::when w)
    : db_(db), source_(begun(db, [&](node&) -> std::unique_ptr<watch_source> {
          query_builder const all(in.scope().of_program(home), type);
          std::optional<std::string> const one(key);
          if (!home) return std::make_unique<in_space>(all, one, w);
          if (w == saved) throw_bad_call("a watch of a sharded type cannot wait for the disk; leave out dunlin::saved");
          return std::make_unique<in_shards>(all, one);
      })) {}

any_watch::any_watch(link const& db, query_builder const& query)
    : db_(db), source_(begun(db, [&](node&) -> std::unique_ptr<watch_source> {
          return std::make_unique<of_query>(query.with_order());
      })) {}

any_watch::any_watch(any_watch const&) = default;
any_watch& any_watch::operator=(any_watch const&) = default;
any_watch::~any_watch() = default;

maybe_report any_watch::next(std::optional<std::chrono::nanoseconds> limit, std::stop_token const& stop) const {
    try {
        auto const at = db_.get();
        at->refuse_in_transaction("next()");
        auto const source = source_;
        auto found = at->result([&] { return source->next(); }, std::identity(), {.limit = limit, .stop = stop});
        if (!found) throw system_error(node_errc::stopped);
        return found;
    } catch (system_error const& e) {
        if (e.code() != boost::asio::error::operation_aborted && (e.code() != node_errc::stopped || limit)) throw;
    }
    return std::nullopt;
}

subscription any_watch::follow(std::function<void(watch_report&)> f) const {
    auto const at = db_.get();
    auto const running = std::make_shared<subscription::state>(db_, std::move(f));
    node_thread::access const locked(*at, false);
    run_on(at->main().executor(), call_for_each(source_, running, at->pool_for_watches(), at->main()),
           boost::asio::bind_cancellation_slot(running->cancel.slot(), [running](std::exception_ptr const&) {}));
    return subscription(running);
}

subscription any_watch::follow_objects(std::function<void(pinned)> f) const {
    auto snapshots = *this;
    snapshots.source_ =
        begun(db_, [&](node&) -> std::unique_ptr<watch_source> { return std::make_unique<of_snapshots>(source_); });
    return snapshots.follow([f = std::move(f)](watch_report& found) { f(std::move(found.object)); });
}

} // namespace blocking
} // namespace dunlin
