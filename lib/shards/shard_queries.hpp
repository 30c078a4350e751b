// Shard queries: reads and watches all shards of a sharded space from one node, and merges what their holders answer
// (shard_answers.hpp). Each shard answers at its own moment. A read is repeated if its holder fails.
// Cost     A read asks each shard once, 32 at a time, for a little more than its share of the page. It asks again only
//          where that was too few.
// Bounds   A query skips at most 100,000 rows.
// Threads  Used only on the executor of the node.
#pragma once
#include "shard_answers.hpp"
#include "subscription.hpp"

namespace dunlin::sharding {

void declare(address const& in, struct_ops const& type);

struct question {
    std::uint32_t shard = 0;
    std::string arguments;
};
/// Calls the function for each question. An answer is empty if its shard does not know the type. Throws unknown_type if
/// that holds for all. `reads`: the function changes nothing, so it may run twice.
awaitable<std::vector<std::optional<std::string>>> ask_each(address in, std::string function,
                                                            std::vector<question> questions, bool reads = true);

call_start<std::size_t> counting(address in, key_question what);
call_start<key_page> listing(address in, key_question what, std::size_t limit);
call_start<index_page> reading(address in, index_name index, index_range range);

awaitable<std::vector<std::string>> type_names(address in);
/// These return JSON. The cursor of the usage begins at -1, and has the shard in its high bits.
awaitable<std::string> read_object(address in, std::string type, std::string key);
awaitable<std::string> read_fields(address in, std::string type);
awaitable<std::string> read_usage(address in, std::string type, std::int64_t cursor);
/// Waits until a holder has the changes of this token. Throws bad_token if it belongs to no shard.
awaitable<void> reach(address in, std::string token, std::chrono::milliseconds deadline);

/// Keeps the latest page of each shard.
class page_watch : public std::enable_shared_from_this<page_watch> {
public:
    using answer = std::function<void(boost::system::error_code, index_page)>;

    page_watch(address const& in, index_name const& index, index_range range);
    /// Answers when the merged page differs from `last`. It replaces an answer that still waits.
    void await_other(index_page last, answer done);

private:
    any_io_executor const executor_;
    index_range const range_;
    std::vector<std::optional<index_page>> pages_;
    std::shared_ptr<subscription> from_;

    index_page merged() const;
};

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
