// Shared bytes keep their content through copies and moves, inside and on the heap.
#include <dunlin/crdt/bytes/shared_bytes.hpp>
#include <gtest/gtest.h>

namespace {
using dunlin::bytes_view, dunlin::shared_bytes;

TEST(shared_bytes, outlive_their_original_and_share_what_is_long) {
    for (std::size_t size = 0; size < 3 * shared_bytes::inside_max; ++size) {
        std::string const content(size, char(size));
        auto original = std::make_unique<shared_bytes>(content);
        shared_bytes copy("what it had before, on the heap");
        copy = *original;
        EXPECT_EQ(bytes_view(copy).data() == bytes_view(*original).data(), size > shared_bytes::inside_max);
        shared_bytes const moved(std::move(*original));
        original.reset();
        EXPECT_EQ(bytes_view(copy), content);
        EXPECT_EQ(bytes_view(moved), content);
    }
}

} // namespace
