#include "packed.hpp"
#include <memory>
#include <zstd.h>

namespace dunlin {

static constexpr char first_byte = char(255);

void may_be_packed(std::string& state, thresholds const& t) {
    if (state.size() >= t.packed_bytes) state.insert(state.begin(), first_byte);
}

/// zstd gives each block its own entropy code. The state of a text or list consists of columns with very different
/// data. So it compresses better in small blocks, which mix fewer columns.
static constexpr std::size_t block_bytes = std::size_t(16) << 10;
static constexpr int level = 5; // zstd's compression level; it takes 7 ms for a megabyte

/// Returns false if zstd runs out of memory.
static bool compress(bytes_view from, std::string& to) {
    std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context(ZSTD_createCCtx(), ZSTD_freeCCtx);
    if (!context) return false;
    ZSTD_CCtx_setParameter(context.get(), ZSTD_c_compressionLevel, level);
    ZSTD_CCtx_setPledgedSrcSize(context.get(), from.size());
    to.assign(1, first_byte);
    to.resize(1 + ZSTD_compressBound(from.size()) + 4 * (from.size() / block_bytes + 1));
    ZSTD_outBuffer out{to.data() + 1, to.size() - 1, 0};
    while (!from.empty()) {
        auto block = from.substr(0, block_bytes);
        from.remove_prefix(block.size());
        ZSTD_inBuffer in{block.data(), block.size(), 0};
        std::size_t left = 0;
        do {
            left = ZSTD_compressStream2(context.get(), &out, &in, from.empty() ? ZSTD_e_end : ZSTD_e_flush);
            if (ZSTD_isError(left)) return false;
        } while (left);
    }
    to.resize(1 + out.pos);
    return true;
}

bytes_view pack(bytes_view state, std::string& packed) {
    if (!is_packed(state)) return state;
    state.remove_prefix(1);
    return compress(state, packed) && packed.size() < state.size() ? bytes_view(packed) : state;
}

bool unpack(std::string& in_row) {
    if (!is_packed(in_row)) return true;
    auto state = decompressed(bytes_view(in_row).substr(1));
    if (state) in_row = std::move(*state);
    return state.has_value();
}

std::string compressed(bytes_view bytes) {
    std::string frame(ZSTD_compressBound(bytes.size()), '\0');
    auto const size = ZSTD_compress(frame.data(), frame.size(), bytes.data(), bytes.size(), 1);
    if (ZSTD_isError(size)) throw std::bad_alloc();
    frame.resize(size);
    return frame;
}

std::optional<std::string> decompressed(bytes_view frame) {
    auto size = ZSTD_getFrameContentSize(frame.data(), frame.size());
    // A compressed block takes at least 4 bytes, and expands to at most 128 KiB. Refuse a size that the frame cannot
    // hold, so that a damaged size field cannot cause a huge allocation.
    if (size > state_bytes_max || size > frame.size() * (ZSTD_BLOCKSIZE_MAX / 4)) return std::nullopt;
    std::string bytes(size, '\0');
    if (ZSTD_decompress(bytes.data(), bytes.size(), frame.data(), frame.size()) != size) return std::nullopt;
    return bytes;
}

} // namespace dunlin
