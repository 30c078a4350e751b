// Key query: lists the keys of a type in the order of their bytes, and counts them. If the program declares the type
// with integer keys, a listing without a prefix has the order of these numbers.
//
//   auto of_ada = node.all<order>().keys().prefix("ada/").limit(50);
//   dunlin::key_page first = co_await of_ada.read();
//   if (first.has_more) dunlin::key_page second = co_await of_ada.after(first.keys.back()).read();
//
// Concurrent  An object that exists all the time is on exactly one page, whatever happens to the others.
// Cost        A page reads only its own objects. The first page of a type with more than 1,000 rows adds an index to
//             the data file, which stays.
// Errors      Those of space::open. Also unknown_type, if the type is given by its name.
// Threads     Use it on the executor of the space.
#pragma once
#include "space.hpp"

namespace dunlin {

namespace sharding {
struct address;
}

namespace service {
class place;
class storage;
} // namespace service

class transaction_view;

/// Where a call looks: in one space, or in all shards of a sharded space, and perhaps within a transaction.
class query_scope {
public:
    query_scope(space in) : space_(std::move(in)) {}
    explicit query_scope(std::shared_ptr<sharding::address const> shards) : shards_(std::move(shards)) {}
    query_scope(query_scope const&);
    query_scope(query_scope&&) noexcept;
    query_scope& operator=(query_scope const&);
    query_scope& operator=(query_scope&&) noexcept;
    ~query_scope();

    /// Null for an ordinary space.
    std::shared_ptr<sharding::address const> const& shards() const { return shards_; }
    /// Empty for a sharded space.
    space const& in() const { return space_; }
    any_io_executor executor() const;
    /// Null outside of a transaction.
    std::shared_ptr<transaction_view> const& transaction() const { return transaction_; }
    query_scope within(std::shared_ptr<transaction_view> of) const;
    /// The same with the transaction of another scope, even if for_type() has set that aside.
    query_scope within_that_of(query_scope const& other) const {
        return within(other.transaction_ ? other.transaction_ : other.aside_);
    }
    /// A transaction reads the objects of ordinary types as anybody does. So it is set aside for these.
    query_scope for_type(struct_ops const& type) &&;
    /// For a type that names this sharded space. Inside a shard, nothing changes.
    query_scope at_home(std::string_view name) const;
    /// For a call of the program, which joins the transaction that awaits it (service/joining.hpp). within() ends that.
    query_scope of_program(char const* home = nullptr) &&;
    bool is_of_program() const { return is_of_program_; }

    /// Where its calls go, and the space or the shards below that (lib/service/place.hpp).
    service::place& place() const;
    service::storage& storage() const;
    /// True if a write of this type must first begin a transaction.
    bool needs_transaction(struct_ops const& type) const;
    /// True if the memory of one space can answer without a call to the place.
    bool is_direct() const { return !shards_ && !transaction_; }

private:
    space space_;
    std::shared_ptr<sharding::address const> shards_;
    std::shared_ptr<transaction_view> transaction_, aside_;
    bool is_of_program_ = false;
};

struct key_page {
    std::vector<std::string> keys;
    std::vector<std::string> objects; // as JSON, one for each key; only after with_objects()
    bool has_more = false;            // then `keys` is not empty
};

class key_query {
public:
    ///@{
    /// objects_of::keys() and any_objects::keys() call these.
    key_query(query_scope in, struct_ops const& type);
    key_query(query_scope in, std::string type) : scope_(std::move(in)), type_(std::move(type)) {}
    ///@}

    /// Only the keys that begin with these bytes.
    key_query prefix(std::string_view bytes) const;
    /// Begins behind this key, which need not exist.
    key_query after(std::string_view key) const;
    /// At most `n` keys; 0 counts as 1. Without a limit, read() gives all, and fails with bad_call above 100,000.
    key_query limit(std::size_t n) const;
    /// Also returns the objects. If they have more than 4 MiB, a page with a limit ends early, and one without fails.
    key_query with_objects() const;

    ///@{
    /// For a threaded_node: the same keys, within a transaction.
    query_scope const& scope() const { return scope_; }
    key_query in(query_scope other) const;
    ///@}

    /// Returns one page. Starts the node, and waits for the cluster, as open() does.
    template <class Token = default_token> auto read(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, key_page)>(std::forward<Token>(token), reading());
    }
    /// Counts the keys of all pages. With a prefix or after(), it reads these objects. Otherwise only the first call
    /// ever reads them, and then the node keeps the count in its file.
    template <class Token = default_token> auto count(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, std::size_t)>(std::forward<Token>(token), counting());
    }

private:
    query_scope scope_;
    struct_ops const* declared_ = nullptr;
    std::string type_, prefix_, after_;
    std::size_t limit_ = 0; // none
    bool with_objects_ = false;

    query_scope scope_for(waiter const& who) const;
    call_start<key_page> reading() const;
    call_start<std::size_t> counting() const;
};

} // namespace dunlin
