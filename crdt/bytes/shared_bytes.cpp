#include "shared_bytes.hpp"
#include <algorithm>
#include <atomic>

namespace dunlin {

namespace {
/// It lies in front of the content.
using copy_count = std::atomic<std::size_t>;

copy_count& copies_of(char* content) { return reinterpret_cast<copy_count*>(content)[-1]; }
} // namespace

shared_bytes::shared_bytes(bytes_view content) {
    if (content.size() <= inside_max) {
        std::ranges::copy(content, raw_.begin());
        raw_.back() = char(content.size());
        return;
    }
    auto* const count = new (::operator new(sizeof(copy_count) + content.size())) copy_count(1);
    auto* const outside = reinterpret_cast<char*>(count + 1);
    auto const size = std::uint32_t(content.size());
    std::ranges::copy(content, outside);
    std::memcpy(raw_.data(), &outside, sizeof outside);
    std::memcpy(raw_.data() + 8, &size, sizeof size);
    raw_.back() = on_heap;
}

void shared_bytes::share() const { copies_of(at<char*>(0)).fetch_add(1, std::memory_order_relaxed); }

void shared_bytes::release() const {
    if (auto& count = copies_of(at<char*>(0)); count.fetch_sub(1, std::memory_order_acq_rel) == 1)
        ::operator delete(&count);
}

} // namespace dunlin
