// Threaded watch: the watches of a threaded_node. A thread waits for the next change, or a function gets each one.
//
//   auto changes = db.watch<room>("lobby");
//   while (auto change = changes.next()) ...
//
//   auto shown = db.watch<room>([](dunlin::snapshot<room> now) { ... });      until `shown` is destroyed
//
// Like other watches they have no queue: changes that happen meanwhile are joined into one.
// Threads  Any thread may use and destroy these.
#pragma once
#include "blocking.hpp"
#include <stop_token>

namespace dunlin {

namespace blocking {
class watch_source;

/// It has a change of an object, its snapshot, or the rows of a query.
struct watch_report {
    reported_change change{};
    index_page rows{};
    pinned object{};
};
} // namespace blocking

/// Calls a function for each change, on a thread of the node's pool, without the lock, and one call at a time. An
/// exception of the function raises an alarm.
class [[nodiscard("the function is called only while the subscription exists: keep it in a variable")]] subscription {
public:
    struct state;

    subscription();
    explicit subscription(std::shared_ptr<state> running);
    subscription(subscription &&) noexcept;
    subscription& operator=(subscription&& other) noexcept;
    subscription(subscription const&) = delete;
    subscription& operator=(subscription const&) = delete;
    ~subscription();

    /// No call begins afterwards. It waits for a running one, unless that call itself or an atomic ends it.
    void end();

private:
    std::shared_ptr<state> state_;
};

namespace blocking {
/// The part of a watch that does not depend on its type.
class any_watch {
public:
    /// Without a key, it watches all objects of the type.
    any_watch(link const& db, space const& in, struct_ops const& type, char const* home,
              std::optional<std::string_view> key, object_watch::when w);
    any_watch(link const& db, query_builder const& query);
    any_watch(any_watch const&);
    any_watch& operator=(any_watch const&);
    ~any_watch();

    /// Waits for the next report, as threaded_watch::next() does.
    std::optional<watch_report> next(std::optional<std::chrono::nanoseconds> limit, std::stop_token const& stop) const;
    /// Calls `f` with each report, until the subscription ends.
    subscription follow(std::function<void(watch_report&)> f) const;
    /// The same with a snapshot of each changed object.
    subscription follow_objects(std::function<void(pinned)> f) const;

private:
    link db_;
    std::shared_ptr<watch_source> source_;
};
} // namespace blocking

/// `Report` is a change<T>, or the rows of a query.
template <class Report> class threaded_watch {
    blocking::any_watch watch_;

    static std::optional<Report> typed(std::optional<blocking::watch_report> found) {
        if (!found) return std::nullopt;
        return report_in(*found);
    }

public:
    /// threaded_node::watch() and threaded_query::watch() call these.
    explicit threaded_watch(blocking::any_watch const& of) : watch_(of) {}
    static Report report_in(blocking::watch_report& found) {
        if constexpr (std::constructible_from<Report, index_page const&>)
            return Report(found.rows);
        else
            return Report(std::move(found.change));
    }

    /// Waits for the next change. The result is empty when the node has stopped, or a stop is requested. Only one
    /// next() may wait at a time.
    std::optional<Report> next(std::stop_token const& stop = {}) const { return typed(watch_.next({}, stop)); }
    /// The same for a limited time. The result is empty if nothing has changed. Throws `stopped`.
    std::optional<Report> next(time_span<std::chrono::nanoseconds> limit) const {
        return typed(watch_.next(limit.length(), {}));
    }
};

} // namespace dunlin
