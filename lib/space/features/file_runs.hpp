// File runs: the runs that have written this file and used the bounded counters of a space. The record is in the file
// itself and is never sent. So an old copy of the file, or a new file, lacks the runs whose spends it may lack.
//
//   record := u32 checked | u n, n x {u32 run, u32 nonce} | [u8 1]          (notation: crdt/bytes/codec.hpp)
//
// Bounds  It keeps the latest 4,096 runs. The pockets of older ones are normally released long before.
#pragma once
#include "../../../crdt/bytes/codec.hpp"
#include "../../../crdt/causal/writer.hpp"
#include <algorithm>

namespace dunlin {

class file_runs {
    std::vector<std::pair<std::uint32_t, std::uint32_t>> runs_; // number and nonce, oldest first

public:
    static constexpr std::size_t runs_max = 4096;
    /// All pockets of this node's runs up to this number are released.
    std::uint32_t checked = 0;
    /// This copy of the space has once had all entries of all holders. The record then ends with the byte 1.
    bool has_met_holders = false;

    bool has(writer_id const& w) const {
        return std::find(runs_.rbegin(), runs_.rend(), std::pair(w.run, w.nonce)) != runs_.rend();
    }
    void add(writer_id const& w) {
        if (runs_.size() >= runs_max) runs_.erase(runs_.begin());
        runs_.emplace_back(w.run, w.nonce);
    }
    std::string write() const {
        encoder out;
        out.u32(checked);
        out.u(runs_.size());
        for (auto [run, nonce] : runs_) {
            out.u32(run);
            out.u32(nonce);
        }
        if (has_met_holders) out.u8(1);
        return out.take();
    }
    /// A record that cannot be read names no run.
    static file_runs read(bytes_view record) {
        decoder in(record);
        file_runs all;
        all.checked = in.u32();
        auto n = in.count(8);
        if (n > runs_max) return {};
        for (; n && in.ok(); --n) {
            auto run = in.u32();
            all.runs_.emplace_back(run, in.u32());
        }
        all.has_met_holders = in.left() != 0;
        if (all.has_met_holders && in.u8() != 1) return {};
        return in.finished() ? all : file_runs();
    }
};

} // namespace dunlin
