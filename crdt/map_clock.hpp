// Map clock: lets snapshots share the elements of a map that have deadlines, until one of them would show differently.
//
// It is the owner of the copied elements, and tells them the time of the latest snapshot that has them. That time never
// reaches one of their deadlines, because the map makes new copies with a new clock then.
// Threads  Any thread may call what it overrides. The rest belongs to the executor of the map.
#pragma once
#include "type/type_ops.hpp"
#include <atomic>
#include <map>

namespace dunlin {

class map_clock final : public owner {
public:
    map_clock(owner& refusing, std::int64_t now_ms) : refusing_(refusing), now_ms_(now_ms) {}
    map_clock(map_clock const&) = delete;
    map_clock& operator=(map_clock const&) = delete;
    virtual ~map_clock() = default;

    bool is_copying = false;

    void note_deadline(std::int64_t at_ms) { until_ms_ = std::min(until_ms_, at_ms); }
    /// A lease can end early, and come back. It never ends sooner for a later write, so two stamps stand for all writes
    /// of a run: the first that is shown, and the last that is not.
    void note_lease(std::uint32_t writer, std::uint64_t stamp, std::int64_t end_ms) {
        bool const is_shown = end_ms > now_ms_;
        auto& kept = stamps_.try_emplace({writer, is_shown}, stamp).first->second;
        kept = is_shown ? std::min(kept, stamp) : std::max(kept, stamp);
    }
    /// Returns false if the copies are out of date at this time. lease_ms(writer, stamp) gives the end of a lease.
    template <class F> bool advance_to(std::int64_t now_ms, F lease_ms) {
        if (now_ms < now_ms_ || now_ms >= until_ms_) return false;
        for (auto const& [run, stamp] : stamps_)
            if ((lease_ms(run.first, stamp) > now_ms) != run.second) return false;
        now_ms_ = now_ms;
        return true;
    }

    void touched(header& of) override { refusing_.touched(of); }
    undo_log* undo(header& /*of*/) override { return nullptr; }
    undeclared_fields* unknown(header& /*of*/, bool /*make*/) override { return nullptr; }
    owner* read_only() override { return &refusing_; }
    std::int64_t now_ms(header& /*of*/) override { return now_ms_; }

private:
    owner& refusing_;
    std::atomic<std::int64_t> now_ms_;
    std::int64_t until_ms_ = never_ms;
    std::map<std::pair<std::uint32_t, bool>, std::uint64_t> stamps_;
};

} // namespace dunlin
