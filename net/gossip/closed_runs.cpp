#include "closed_runs.hpp"
#include "../../crdt/causal/dot.hpp"
#include <algorithm>

namespace dunlin {

bool closed_runs::is_among(id_vector const& runs, writer_id const& w) {
    auto after = std::upper_bound(runs.begin(), runs.end(), w.node, [](auto& n, auto& x) { return n < x.writer.node; });
    return after != runs.begin() && std::prev(after)->writer.node == w.node && w.run <= std::prev(after)->writer.run;
}

bool closed_runs::is_retired(writer_id const& w) const {
    auto it = std::lower_bound(retired_.begin(), retired_.end(), w.node, [](auto& x, auto& n) { return x.node < n; });
    return it != retired_.end() && it->node == w.node && w.run <= it->greatest;
}

std::uint32_t closed_runs::latest_run(node_id const& n) const {
    std::uint32_t run = 0;
    for (auto& x : retired_)
        if (x.node == n) run = x.greatest;
    for (auto& x : latest_)
        if (x.writer.node == n) run = std::max(run, x.writer.run);
    return run;
}

void closed_runs::close(id_vector runs, std::chrono::milliseconds at) {
    for (std::size_t k = 0; k < latest_.size(); ++k) {
        auto& w = latest_[k].writer;
        // retired_ keeps only the last run of each node, so skip the earlier ones.
        if (k + 1 < latest_.size() && latest_[k + 1].writer.node == w.node) continue;
        auto it =
            std::lower_bound(retired_.begin(), retired_.end(), w.node, [](auto& x, auto& n) { return x.node < n; });
        if (it == retired_.end() || it->node != w.node) it = retired_.insert(it, {w.node, 0});
        it->greatest = std::max(it->greatest, w.run);
    }
    latest_ = std::move(runs);
    ++closing_;
    at_ms_ = std::uint64_t(std::max<std::int64_t>(0, at.count()));
    encoder text;
    text.u64(mark_);
    text.u(at_ms_);
    for (auto& x : latest_) {
        write_writer(text, x.writer);
        text.u(x.number);
    }
    mark_ = prior_of(hash128(text.view()));
    if (closing_ == 1) origin_ = mark_;
}

void closed_runs::write(encoder& out) const {
    out.u(closing_);
    out.u64(mark_);
    out.u64(origin_);
    out.u(at_ms_);
    out.u(retired_.size());
    for (auto& x : retired_) {
        out.raw({reinterpret_cast<char const*>(x.node.data()), x.node.size()});
        out.u(x.greatest);
    }
    out.u(latest_.size());
    for (auto& x : latest_) {
        write_writer(out, x.writer);
        out.u(x.number);
    }
}

bool closed_runs::read(decoder& in) {
    closed_runs x;
    x.closing_ = in.u();
    x.mark_ = in.u64();
    x.origin_ = in.u64();
    x.at_ms_ = in.u();
    for (auto n = in.count(17); n && in.ok(); --n) {
        node_runs one{};
        auto id = in.raw(one.node.size());
        if (id.size() != one.node.size()) return false;
        std::copy(id.begin(), id.end(), reinterpret_cast<char*>(one.node.data()));
        auto run = in.u();
        one.greatest = std::uint32_t(run);
        if (!run || run != one.greatest || (!x.retired_.empty() && !(x.retired_.back().node < one.node))) return false;
        x.retired_.push_back(one);
    }
    for (auto n = in.count(25); n && in.ok(); --n) {
        writer_number one;
        one.writer = read_writer(in);
        one.number = in.u();
        if (!one.number || one.number > dot::number_max) return false;
        if (!x.latest_.empty() && !(x.latest_.back().writer < one.writer)) return false;
        x.latest_.push_back(one);
    }
    if (!in.ok() || !x.closing_ || x.at_ms_ >> 62) return false;
    *this = std::move(x);
    return true;
}

} // namespace dunlin
