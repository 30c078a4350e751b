// Subscription: follows one stream (offers.hpp) in some shards. If a shard moves or its holder fails, the stream begins
// again at another holder. A shard sends its next result only when the last one was taken, so nothing piles up.
// Errors   It fails for good if a stream cannot begin. The other streams end then.
// Threads  Used only on the executor of the node.
#pragma once
#include "../../sharded.hpp"
#include <deque>
#include <map>

namespace dunlin::sharding {

class subscription : public std::enable_shared_from_this<subscription> {
public:
    struct part {
        std::uint32_t shard = 0;
        std::string bytes;
        bool is_first = false; // of a stream. What happened before it, at another holder, may be missing
    };

    /// Without `shard`, it follows all shards. `deadline` is for the first result of each.
    static std::shared_ptr<subscription> begin(address in, std::optional<std::uint32_t> shard, std::string stream,
                                               std::string arguments, std::chrono::milliseconds deadline);
    subscription(address in, std::string stream, std::string arguments, std::chrono::milliseconds deadline);
    ~subscription();
    subscription(subscription const&) = delete;
    subscription& operator=(subscription const&) = delete;

    /// Posts `then` when there is a part or an error. It replaces a function that still waits.
    void when_ready(std::function<void()> then);
    std::optional<part> take();
    boost::system::error_code error() const { return error_; }
    /// Waits and takes. Throws the error.
    awaitable<part> next();

private:
    struct stream {
        std::uint64_t call = 0;
        int failures = 0; // since its last part
        bool has_begun = false;
    };

    address const in_;
    std::string const name_, arguments_;
    std::chrono::milliseconds const deadline_;
    std::map<std::uint32_t, stream> streams_;
    std::deque<std::pair<part, std::uint64_t>> parts_; // each with its call
    std::function<void()> waiting_;
    owned_error error_;

    void call(std::uint32_t shard);
    void receive(std::uint32_t shard, boost::system::error_code ec, std::string bytes);
    void fail(boost::system::error_code ec);
    void cancel_all();
    void notify();
};

} // namespace dunlin::sharding
