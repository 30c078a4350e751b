// Sharded: a set of objects that is divided into shards. Each shard is an ordinary space that only a few nodes hold, so
// more nodes hold more. Calls travel to the data (docs/guides/sharding.md).
//
//   dunlin::sharded devices = node.sharded("devices");
//   auto report = devices.function("report", [](space here, std::string id, double celsius) -> awaitable<void> {
//       auto d = co_await here.open<device>(id);        runs on a node that holds the device
//       d->temperature = celsius;
//   });
//   co_await report("sensor 17", 21.5);                 from any node
//
// Errors   A call runs at most once. It throws what its function has thrown, or call_failed with the text of another
//          exception. After no_holder and shard_busy it has not run. After unknown_outcome nobody knows.
// Threads  Await calls on any executor. Use all else on the executor of the node.
#pragma once
#include "../crdt/bytes/value.hpp"
#include "key_query.hpp"
#include "shard_options.hpp"
#include "stats.hpp"
#include <tuple>

namespace dunlin {

/// Runs a function on its encoded arguments, and encodes its result.
using shard_code = std::function<awaitable<std::string>(space here, std::string arguments)>;

namespace sharding {
class change_watch;

/// Names a sharded space on a node, without keeping the node alive.
struct address {
    std::weak_ptr<node_body> node;
    any_io_executor executor; // of the node
    std::string name;
    std::uint32_t shards = 1;
    std::string terms{}; // for the reads of a transaction, see terms_function
};

std::uint32_t shard_of(address const& in, std::string_view key);
awaitable<std::string> call(address in, std::uint32_t shard, std::string function, std::string arguments,
                            std::chrono::nanoseconds deadline);
[[noreturn]] void throw_other_types();
[[noreturn]] void throw_other_result();

template <class... T> std::string encoded(T const&... values) {
    encoder all;
    [[maybe_unused]] auto const add = [&]<class V>(V const& v) {
        check_times(v);
        encoder one;
        value_codec<checked<V>>::put(one, v);
        all.u8(std::uint8_t(value_codec<V>::kind));
        all.bytes(one.view());
    };
    (add(values), ...);
    return all.take();
}

/// A value that does not fit its type is refused, because the nearest one would be another request.
template <class... T> std::tuple<T...> decoded(bytes_view bytes, void (*refuse)() = throw_other_types) {
    decoder in(bytes);
    std::tuple<T...> all;
    auto const take = [&]<class V>(V& v) {
        bool const is_same = char(in.u8()) == value_codec<V>::kind;
        auto const one = in.bytes();
        // A text may be a whole object as JSON, which is longer than any value of a field.
        bool const is_valid = std::is_same_v<V, std::string> || check_value(value_codec<V>::kind, one);
        return is_same && in.ok() && is_valid && value_codec<V>::get(one, v) <= fit::part;
    };
    if (!std::apply([&](auto&... v) { return (take(v) && ...); }, all) || !in.finished()) refuse();
    return all;
}

/// The same two for the result of std::tie().
template <class... T> std::string encoded_parts(std::tuple<T&...> parts) {
    return std::apply([](auto const&... part) { return encoded(part...); }, parts);
}
template <class... T> void decode_parts(bytes_view bytes, std::tuple<T&...> parts) { parts = decoded<T...>(bytes); }
} // namespace sharding

/// Calls a function on a node that holds the shard of its key. It is cheap to copy.
template <class Result, class... Arguments> class shard_function {
public:
    /// sharded::function() calls this.
    shard_function(sharding::address in, std::string name) : in_(std::move(in)), name_(std::move(name)) {}

    awaitable<Result> operator()(object_key key, Arguments... arguments) const {
        auto const shard = sharding::shard_of(in_, key);
        return result_of(sharding::call(in_, shard, name_,
                                        sharding::encoded<std::string, Arguments...>(key, arguments...), deadline_));
    }
    /// The same function with another deadline than 10 s, up to a day. At the deadline, the function is cancelled.
    shard_function within(time_span<std::chrono::nanoseconds> deadline) const {
        auto other = *this;
        other.deadline_ = deadline;
        return other;
    }

private:
    sharding::address in_;
    std::string name_;
    std::chrono::nanoseconds deadline_ = std::chrono::seconds(10);

    static awaitable<Result> result_of(awaitable<std::string> call) {
        std::string const bytes = co_await std::move(call);
        if constexpr (!std::is_void_v<Result>) co_return std::get<0>(sharding::decoded<Result>(bytes));
    }
};

/// Reports which objects of a type have changed in any shard. Like other watches it has no queue.
class shard_watch {
public:
    shard_watch() = default;
    /// sharded::watch() calls this.
    explicit shard_watch(std::shared_ptr<sharding::change_watch> of) : of_(std::move(of)) {}

    /// Waits for the next change. If a shard has moved or its holder has failed, the key is empty and `erased` is true.
    /// The result is empty when the node has stopped. Only one next() may wait at a time.
    template <class Token = default_token> auto next(Token&& token = Token()) {
        return wait_for<void(boost::system::error_code, std::optional<changed_object>)>(std::forward<Token>(token),
                                                                                        waiting());
    }

private:
    std::shared_ptr<sharding::change_watch> of_;
    call_start<std::optional<changed_object>> waiting() const;
};

/// The function of create() or update() runs here, on a copy, and its changes travel to a holder.
class sharded : public object_calls<sharded> {
public:
    /// node::sharded() calls this.
    explicit sharded(sharding::address in) : in_(std::move(in)) {}

    std::string const& name() const { return in_.name; }
    sharding::address const& address() const { return in_; }
    /// The executor on which the calls for objects must be awaited.
    any_io_executor executor() const { return in_.executor; }

    /// Offers `f` to all nodes, and returns what calls it. `f` takes the shard, the key as a std::string, and further
    /// values, and returns an awaitable. The values and the result are of types that fields can hold. Every node
    /// offers the same functions, right after it has named the sharded space. A call returns when the changes that `f`
    /// has made in the shard are saved.
    template <class F> auto function(std::string name, F f) const {
        return offer(std::move(name), std::function(std::move(f)));
    }

    /// The same for code that encodes its values itself, as sharding::encoded() does. Call it with sharding::call().
    void function_of_bytes(std::string const& name, shard_code code) const;

    /// The shard of the key, as a space. A node that does not hold it fetches it first, and keeps it until it has had
    /// no ref there for ten minutes. Fails with no_holder.
    awaitable<space> shard_of(std::string_view key) const { return visit(in_, sharding::shard_of(in_, key)); }
    /// Opens an object of shard_of(key).
    template <class T> awaitable<ref<T>> open(object_key key) const {
        auto shard = shard_of(key);
        return open_in<T>(std::move(shard), std::move(key));
    }
    /// The nodes that take calls for the key, the best first. It is empty until this node has heard from the cluster.
    std::vector<node_id> holders(std::string_view key) const;

    /// Makes these types known in all shards. Queries, the gateway and tools need that on every node. A struct with a
    /// `home` is known already.
    template <class... T> void declare() const { (declare(struct_of<T>()), ...); }
    void declare(struct_ops const& type) const;
    /// Watches all objects of a type. The watch reports what changes after this call has ended.
    template <class T> awaitable<shard_watch> watch() const { return watch(struct_of<T>()); }
    awaitable<shard_watch> watch(struct_ops const& type) const;
    query_scope scope() const;

    /// Begins to hand all shards of this node to others, or takes that back. It lasts across restarts. Open refs then
    /// fail with `closed`. Throws last_copy if too few nodes would remain.
    void drain(bool drains = true) const;
    sharded_stats stats() const;

private:
    sharding::address in_;

    static awaitable<space> visit(sharding::address in, std::uint32_t shard);

    template <class T> static awaitable<ref<T>> open_in(awaitable<space> shard, std::string key) {
        space const here = co_await std::move(shard);
        co_return co_await here.open<T>(std::move(key));
    }

    template <class Result, class... A, class F>
    static awaitable<std::string> run(std::shared_ptr<F> f, space here, std::string bytes) {
        auto values = sharding::decoded<std::string, A...>(bytes);
        auto work = std::apply([&](auto&... v) { return (*f)(here, v...); }, values);
        if constexpr (std::is_void_v<Result>) {
            co_await std::move(work);
            co_return std::string();
        } else {
            Result const result = co_await std::move(work);
            co_return sharding::encoded(result);
        }
    }

    template <class Result, class Here, class Key, class... A> shard_function<Result, std::decay_t<A>...>
    offer(std::string name, std::function<awaitable<Result>(Here, Key, A...)> f) const {
        function_of_bytes(name, [kept = std::make_shared<decltype(f)>(std::move(f))](space here, std::string bytes) {
            return run<Result, std::decay_t<A>...>(kept, std::move(here), std::move(bytes));
        });
        return {in_, std::move(name)};
    }
};

} // namespace dunlin
