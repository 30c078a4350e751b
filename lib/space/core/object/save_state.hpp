// Save state: says what the row of an object in memory lacks, and so what the next write must do.
//
//   stage          the row                                the next write      eviction
//   clean          is up to date                          none                at once
//   queued         is up to date after the queued writes  none                when the store has answered
//   lacks_deltas   lacks exactly the deltas kept here     appends them        after that write
//   lacks_state    lacks changes that are not kept        replaces the row    after that write
//
//   add_delta()    clean, queued, lacks_deltas ─▶ lacks_deltas, or lacks_state if the deltas are too large
//   change()       any stage ─▶ lacks_state
//   queue()        lacks_deltas, lacks_state ─▶ queued
//   answered()     queued ─▶ clean, after the last queued write
//
// Nothing leads from lacks_state to lacks_deltas. So the kept deltas are always complete.
#pragma once
#include "../../../../crdt/error.hpp"
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>

namespace dunlin {

class save_state {
public:
    enum class stage : std::uint8_t { clean, queued, lacks_deltas, lacks_state };

    bool is(stage s) const { return stage_ == s; }
    /// True if the object has changes that no queued write includes.
    bool is_dirty() const { return stage_ >= stage::lacks_deltas; }
    /// If dirty: the log position of the first entry that the row lacks. 0 stands for an entry before this run.
    std::uint64_t since() const { return since_; }
    std::uint32_t queued_writes() const { return writes_; }

    /// The row lacks changes from this log position on.
    void change(std::uint64_t position) {
        since_ = is_dirty() ? std::min(since_, position) : position;
        stage_ = stage::lacks_state;
        deltas_.reset();
    }
    /// The same, for one change whose record (pending_deltas.hpp) is known. At most `bytes_max` of them are kept.
    void add_delta(std::uint64_t position, std::string_view record, std::size_t bytes_max) {
        if (is(stage::lacks_state) || (deltas_ ? deltas_->size() : 0) + record.size() > bytes_max)
            return change(position);
        if (!is_dirty()) {
            since_ = position;
            stage_ = stage::lacks_deltas;
            deltas_ = std::make_unique<std::string>();
        }
        require(position >= since_, "the deltas of an object came out of order");
        *deltas_ += record;
    }
    /// A write is queued. Returns the deltas that it may append, or null if it must replace the row.
    std::unique_ptr<std::string> queue() {
        require(is_dirty(), "an object without changes was written");
        require(is(stage::lacks_deltas) == bool(deltas_), "the kept deltas of an object do not match its stage");
        stage_ = stage::queued;
        ++writes_;
        return std::move(deltas_);
    }
    /// The store has answered one write. If it has failed, call change() too.
    void answered() {
        require(writes_ > 0, "the store has answered a write that was not queued");
        if (--writes_ == 0 && is(stage::queued)) stage_ = stage::clean;
    }
    /// For a new object that takes the place of one whose writes are still queued.
    void take_over(std::uint32_t queued_writes) {
        require(is(stage::clean), "an object with changes has replaced another one");
        writes_ = queued_writes;
        if (writes_) stage_ = stage::queued;
    }

private:
    std::unique_ptr<std::string> deltas_;
    std::uint64_t since_ = 0;
    std::uint32_t writes_ = 0;
    stage stage_ = stage::clean;
};

} // namespace dunlin
