// Place: where the calls for an object go. Each query_scope has one, and all that is above this interface is written
// once (calls/). There are three: one space (in_space/), the shards of a sharded space (in_shards/), and a transaction
// (lib/transact/). The first two have no state, so each function also takes the scope.
// Threads  Await these on the executor of the scope.
//
// Folder lib/service/: the interface between a call and its place. Read next: write_request.hpp, and calls/write.cpp.
#pragma once
#include "index_query.hpp"
#include "read_requests.hpp"
#include "write_request.hpp"

namespace dunlin::service {

/// What the rules do where an object is. Its arguments and its result are values of sharding::encoded().
struct step {
    char const* name; // on the network
    awaitable<std::string> (*run)(space here, std::string arguments);
};

class place {
public:
    /// The live object in a space, a snapshot from a shard, or the private copy of a transaction. Empty if it is
    /// missing.
    virtual awaitable<pinned> find(query_scope in, struct_ops const& type, std::string key) = 0;
    /// Like find() for each key, but a space gives snapshots too.
    virtual awaitable<std::vector<pinned>> load(query_scope in, struct_ops const& type,
                                                std::vector<std::string> keys) = 0;
    /// Like find() for each row. It may leave out missing objects.
    virtual awaitable<std::vector<pinned>> open(query_scope const& in, struct_ops const& type,
                                                std::span<index_row const> rows);
    /// The objects that have this value in a unique field, or in a reference with a cascade.
    virtual awaitable<std::vector<std::string>> keys_with(rules::scoped_field where, std::string value,
                                                          std::size_t limit) = 0;
    virtual awaitable<index_page> ask(query_scope in, sharding::index_query r) = 0;
    virtual awaitable<key_page> ask(query_scope in, keys_request r) = 0;
    virtual awaitable<std::size_t> ask(query_scope in, count_request r) = 0;
    virtual awaitable<write_result> write(query_scope in, write_request r) = 0;
    /// Makes the first of these requests, and those after it that can share its waits, with the result of a loop. They
    /// have one declared type, one action and different keys. Throws the error of the first. Those without a result are
    /// not made, but the place may have noted something in them for the next try.
    virtual awaitable<write_results> write_some(query_scope in, std::span<write_request> rows) = 0;
    /// Throws bad_call in a transaction, which could not check what `call` reads.
    virtual void allow_unchecked(char const* /*call*/) const {}

protected:
    ~place() = default;
};

/// A place that keeps objects: a space or shards. A transaction works on top of these.
class storage : public place {
public:
    virtual std::string name(query_scope const& in) const = 0;
    /// The name of the space or the shard that has this key.
    virtual std::string space_of(query_scope const& in, std::string_view key) const = 0;
    /// The space from which the rules look for other types: the space itself, or `main`. Throws `stopped`.
    virtual space beside(query_scope const& in) const = 0;
    virtual void declare(query_scope const& in, struct_ops const& type) const = 0;
    /// The structs that the program has declared here.
    virtual std::vector<struct_ops const*> declared(query_scope const& in) const = 0;
    /// Runs the step where the object with this key is. It may run twice.
    virtual awaitable<std::string> run(query_scope const& in, step const& what, std::string_view key,
                                       std::string arguments) const = 0;
    /// Waits until this node, or a holder, has the changes of these tokens.
    virtual awaitable<void> reach(query_scope in, std::vector<std::string> tokens,
                                  std::chrono::milliseconds deadline) const = 0;
    using place::ask;
    virtual awaitable<std::vector<std::string>> ask(query_scope in, types_request r) = 0;
    virtual awaitable<std::string> ask(query_scope in, fields_request r) = 0;
    virtual awaitable<std::string> ask(query_scope in, usage_request r) = 0;
    virtual awaitable<std::string> ask(query_scope in, object_request r) = 0;
    virtual awaitable<std::string> ask(query_scope in, selected_request r) = 0;
    virtual awaitable<std::string> ask(query_scope in, reached_request r) = 0;
    virtual awaitable<std::string> ask(query_scope in, import_request r) = 0;
    virtual awaitable<std::string> ask(query_scope in, watch_request r) = 0;

protected:
    ~storage() = default;
};

template <class Request> auto ask(query_scope const& in, Request r) {
    if constexpr (requires { in.place().ask(in, r); }) {
        return in.place().ask(in, std::move(r));
    } else {
        in.place().allow_unchecked("reading objects as JSON");
        return in.storage().ask(in, std::move(r));
    }
}

/// The struct that the program has declared under this name; null if there is none.
struct_ops const* declared_type(query_scope const& in, std::string_view name);
/// For place::load(): calls find() for so many keys at a time.
awaitable<std::vector<pinned>> find_each(query_scope in, struct_ops const& type, std::vector<std::string> keys,
                                         std::size_t at_once);
/// For place::write_some(): calls write() for each, until one fails.
awaitable<write_results> write_in_turn(query_scope in, std::span<write_request> rows);
/// Puts an error into the result. Only a cancellation is thrown.
awaitable<write_result> with_failure(awaitable<write_result> writing);
///@{
/// For a transactional type outside of a transaction: these begin one (lib/transact/requests.cpp).
awaitable<write_result> write_by_transaction(query_scope in, write_request r);
awaitable<write_results> write_by_transaction(query_scope in, std::span<write_request> rows);
///@}
/// If a write of the type would begin a transaction: a scope whose reads show all commits that have returned so far.
awaitable<query_scope> with_all_commits(query_scope in, struct_ops const& type);
/// Starts the node, and waits for the cluster.
awaitable<void> ready(space const& in);

} // namespace dunlin::service

namespace dunlin {

/// What jobs and bindings need of a transaction besides its place.
class transaction_view : public service::place {
public:
    virtual any_io_executor executor() const = 0;
    virtual bool is_at_node_of(space const& any) const = 0;
    /// Its private copy of the object, which need not exist.
    virtual awaitable<pinned> open_copy(query_scope in, struct_ops const& type, std::string key) = 0;
    /// An ordinary object of `main` under a key that nobody has had.
    virtual pinned add(struct_ops const& type, std::string const& key) = 0;

protected:
    ~transaction_view() = default;
};

} // namespace dunlin
