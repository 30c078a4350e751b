// Index builder: makes one index in the file, and gives it the terms of the rows that were written without them.
//
// It works in passes. A pass reads rows in the order of their hashes, and writes their terms in runs.
// A build reads the rows that the index does not have yet, so it goes on after a restart. A refresh reads the
// stale rows. A check reads all rows, and lets the store compare. No pass runs while the disk is short of room.
// Size     A run has at most 8 MiB.
// Threads  Used only on the executor of the space.
#pragma once
#include "../core/index/index_shape.hpp"
#include "space_parts.hpp"

namespace dunlin {

class index_builder {
public:
    enum class verdict : std::uint8_t { unchecked, running, sound, damaged };

    /// `progressed` is called when a pass has ended.
    index_builder(space_parts const& parts, object_type& type, index_shape const& shape,
                  std::function<void()> progressed);

    std::string const& definition() const { return definition_; }
    /// Ask it only in a space whose file has started.
    index_id id() const { return {space_.file.number(), space_.types.codec.number_of(type_), definition_hash_}; }
    std::uint64_t definition_hash() const { return definition_hash_; }

    /// While it is kept, saved rows carry their terms, and the builder makes what the file lacks.
    bool is_kept() const { return is_kept_; }
    void keep();
    void abandon();
    /// Takes the news of the store, and begins a pass if one is needed.
    void look();
    /// Raises an alarm, and builds the index again.
    void replace();
    void check();
    verdict checked() const { return verdict_; }

    bool may_read() const;
    bool may_write() const;
    bool is_built() const { return is_kept_ && info_ && info_->is_built() && !replaces_; }
    /// True if so many rows are stale that a query had better wait for the refresh.
    bool is_far_behind() const { return has_many_stale_ && may_write(); }
    std::uint64_t terms() const { return info_ ? info_->terms : 0; }

private:
    enum class pass : std::uint8_t { none, build, refresh, check };

    space_parts const space_;
    object_type& type_;
    index_shape const& shape_;
    std::function<void()> progressed_;
    std::string definition_;
    std::uint64_t definition_hash_;
    std::optional<index_info> info_;
    std::optional<std::uint64_t> refreshed_at_; // index_info::stale_marks when the last whole refresh began
    bool is_kept_ = false, replaces_ = false, has_many_stale_ = false;
    verdict verdict_ = verdict::unchecked;
    instant rested_at_{}; // after a failure
    // ---- the running pass
    pass pass_ = pass::none;
    std::uint64_t round_ = 0; // answers for an earlier pass are ignored
    std::int64_t read_to_ = -1;
    terms_write run_;
    std::size_t run_bytes_ = 0;

    template <class F> auto in_this_pass(F f);
    void begin(pass which, std::int64_t after);
    void create();
    void read_page();
    void take(list_page const& rows, std::int64_t last);
    void write_run();
    void audit(bool begins);
    void found_damage();
    void fail(boost::system::error_code why);
    void end();
};

} // namespace dunlin
