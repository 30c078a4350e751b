// Transaction view: where the reads and writes of a scope go while it is within a transaction. lib/transact/ has the
// one class that implements it.
#pragma once
#include "../rules.hpp"
#include "shard_queries.hpp"

namespace dunlin {

namespace service {
struct keys_request;
struct write_request;
struct write_result;
} // namespace service

class transaction_view {
public:
    virtual any_io_executor executor() const = 0;
    /// Its private copy of the object, which need not exist.
    virtual awaitable<pinned> open(query_scope in, struct_ops const& type, std::string key) = 0;
    /// The objects that have this value in a unique field, or in a reference with a cascade.
    virtual awaitable<std::vector<std::string>> keys_with(rules::scoped_field where, std::string value,
                                                          std::size_t limit) = 0;
    virtual awaitable<index_page> query(query_scope in, sharding::index_query r) = 0;
    virtual awaitable<key_page> keys(query_scope in, service::keys_request r) = 0;
    virtual awaitable<std::size_t> count(query_scope in, service::keys_request r) = 0;
    virtual awaitable<service::write_result> write(query_scope in, service::write_request r) = 0;
    /// An ordinary object of `main` under a key that nobody has had.
    virtual pinned add(struct_ops const& type, std::string const& key) = 0;

protected:
    ~transaction_view() = default;
};

[[noreturn]] inline void refuse_in_transaction(std::string const& what) {
    throw_bad_call(what + " is not possible in a transaction; use the rows or the page() of a query");
}

} // namespace dunlin
