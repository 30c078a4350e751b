// Number blocks: hands out the numbers of sequences. It takes them from the decider in blocks. A block that is used up
// within a second is followed by one of twice the size, so a busy node seldom waits, and a quiet one leaves small gaps.
// Threads  Used only on the executor of the node.
#pragma once
#include "caller.hpp"
#include <list>

namespace dunlin::deciding {

class decisions_body;

class number_blocks {
public:
    using number_handler = boost::asio::any_completion_handler<void(boost::system::error_code, std::uint64_t)>;

    explicit number_blocks(decisions_body& body) : body_(body) {}
    /// The handler is posted.
    void next(std::string const& key, instant deadline, number_handler handler);

private:
    static constexpr std::uint64_t least_block = 10, largest_block = 100'000;
    static constexpr std::size_t blocks_kept = 10'000;
    struct waiting {
        number_handler handler;
        std::unique_ptr<timer> deadline;
    };
    struct block {
        std::uint64_t next = 0, left = 0, size = least_block;
        std::optional<instant> taken_at;
        std::optional<std::uint64_t> epoch; // when the numbers came
        bool is_asked = false;
        std::list<waiting> callers;
    };
    decisions_body& body_;
    std::map<std::string, block> blocks_;
    std::size_t forget_at_ = blocks_kept;

    void take(std::string const& key, block& b);
    void serve(std::string const& key, block& b, boost::system::error_code failed);
    void answer(number_handler handler, boost::system::error_code ec, std::uint64_t number = 0) const;
};

} // namespace dunlin::deciding
