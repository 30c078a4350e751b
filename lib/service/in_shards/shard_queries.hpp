// Shard queries: reads and watches all shards of a sharded space from one node, and merges what their holders answer
// (lib/service/in_shards/reads.cpp). Each shard answers at its own moment. A read is repeated if its holder fails.
// Cost     A read asks each shard once for a little more than its share of the page (shard_survey.hpp). It asks
//          again only where that was too few.
// Bounds   A query skips at most 100,000 rows.
// Threads  Used only on the executor of the node.
#pragma once
#include "../index_query.hpp"
#include "shard_survey.hpp"
#include "subscription.hpp"

namespace dunlin::sharding {

void declare(address const& in, struct_ops const& type);
std::vector<struct_ops const*> const& declared_types(address const& in);

/// Some rows of one shard, or of all.
struct batch {
    index_page page;
    bool has_more = false;

    std::string bytes() const;
    static batch read(bytes_view bytes);
};

constexpr std::size_t skip_max = 100'000;
/// Throws bad_call if the range skips more.
void check_skip(index_range const& range);

/// How to read the batches of all shards as one.
struct row_merge {
    /// Returns the arguments that ask a shard for `count` rows behind `after`, which is null at first.
    std::function<std::string(index_row const* after, std::size_t count)> ask;
    index_range range{};              // only its skip, limit and direction count
    bool is_by_key = false;           // otherwise by an index, which each shard must know
    std::size_t bytes_max = SIZE_MAX; // of the values
};
awaitable<batch> merge_rows(address in, std::string function, row_merge how);

/// Adds up the counts of all shards.
awaitable<index_page> merge_counts(address in, std::string function, index_query wanted);

/// The same for sums.
awaitable<index_page> merge_sums(address in, std::string function, index_query wanted);

class change_watch : public std::enable_shared_from_this<change_watch> {
public:
    change_watch(address const& in, std::string const& type);
    /// Ends a waiting next() with operation_aborted.
    ~change_watch();
    /// Waits until all shards are watched.
    awaitable<void> begin();
    call_start<std::optional<changed_object>> next();

private:
    struct waiting;
    address const in_;
    std::shared_ptr<subscription> from_;
    std::deque<subscription::part> early_; // changes that came during begin()
    std::weak_ptr<waiting> waiting_;

    void answer(std::shared_ptr<waiting> const& who);
};

awaitable<shard_watch> watch_type(address in, std::string type);

} // namespace dunlin::sharding
