// Input: holds the bytes that a connection has received but not used yet. They are in one block of memory, and the
// block grows only for large requests.
#pragma once
#include <boost/asio/buffer.hpp>
#include <cstring>
#include <memory>
#include <string_view>

namespace dunlin::web {

class input {
    static constexpr std::size_t usual = 4096;
    std::unique_ptr<char[]> memory_;
    std::size_t size_ = 0, begin_ = 0, end_ = 0;

public:
    std::string_view bytes() const { return {memory_.get() + begin_, end_ - begin_}; }
    void drop(std::size_t n) {
        begin_ += n;
        if (begin_ < end_) return;
        begin_ = end_ = 0;
        if (size_ > 16 * usual) memory_.reset(), size_ = 0; // free the memory after a large request
    }
    std::size_t capacity() const { return size_; }
    void added(std::size_t n) { end_ += n; }
    /// Returns free space for more bytes. The buffer grows towards a total of `whole` bytes, but never far beyond the
    /// number of bytes that have already arrived.
    boost::asio::mutable_buffer room(std::size_t whole) {
        auto used = end_ - begin_;
        auto wanted = std::max(std::min(whole, 4 * used), used + usual / 4);
        if (size_ - begin_ < wanted) {
            auto size = std::max(size_, usual);
            while (size < wanted) size *= 2;
            if (size == size_) {
                std::memmove(memory_.get(), memory_.get() + begin_, used);
            } else {
                std::unique_ptr<char[]> larger(new char[size]);
                if (used) std::memcpy(larger.get(), memory_.get() + begin_, used);
                memory_ = std::move(larger);
                size_ = size;
            }
            begin_ = 0;
            end_ = used;
        }
        return {memory_.get() + end_, size_ - end_};
    }
};

} // namespace dunlin::web
