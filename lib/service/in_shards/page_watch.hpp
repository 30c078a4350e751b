// Page watch: follows one page of a query in all shards. The watches of one page on a node share its streams, and the
// merge of their rows.
// Cost     A further watch of a page takes one query, and a copy of the rows.
// Threads  Used only on the executor of the node.
#pragma once
#include "shard_queries.hpp"

namespace dunlin::sharding {

class shared_page;

class page_watch : public std::enable_shared_from_this<page_watch> {
public:
    using answer = std::function<void(boost::system::error_code, index_page)>;

    page_watch(address in, index_name const& index, index_range range);
    ~page_watch();
    page_watch(page_watch const&) = delete;
    page_watch& operator=(page_watch const&) = delete;

    /// Answers when the merged page differs from `last`. It replaces an answer that still waits.
    void await_other(index_page last, answer done);

private:
    address const in_;
    index_query const query_;
    std::shared_ptr<shared_page> page_;
    bool is_late_ = false;   // the streams are older than this watch, so they may lack what its caller has written
    std::uint64_t seen_ = 0; // a version of the shared page that is no news

    void look(index_page last, answer done);
};

} // namespace dunlin::sharding
