#include "restore_plan.hpp"
#include "../../crdt/causal/stamp.hpp"
#include "../decide/commit.hpp"
#include "../decide/space_values.hpp"
#include "../space/core/entries/entry_delta.hpp"

namespace dunlin::archiving {

namespace {
/// The value that a delta of a record_entry writes (docs/internals/formats.md). Empty if it only erases.
bytes_view record_written_by(bytes_view delta) {
    auto const skip_dots = [](decoder& in, std::uint64_t count) {
        for (; count && in.ok(); --count) in.u(), in.u();
    };
    decoder of_struct(delta);
    auto const fields = of_struct.u();
    if (fields & 1) skip_dots(of_struct, of_struct.u());
    if (fields / 2 != 1) return {};
    of_struct.u32();
    decoder of_field(of_struct.bytes());
    auto const changes = of_field.u();
    skip_dots(of_field, changes / 2);
    return changes & 1 ? deciding::parts_of(cut_value(of_field, 's')).value : bytes_view();
}

/// Calls f(position, bytes) for each batch of commits that this entry of the decisions records.
template <class F> void each_batch(entry_body const& body, F f) {
    constexpr std::string_view prefix = "commits/";
    each_object_delta(body.delta, [&](object_delta const& one) {
        if (one.type != public_name<deciding::record_entry>() || !one.key.starts_with(prefix)) return true;
        if (auto const bytes = record_written_by(one.delta); !bytes.empty())
            f(std::strtoull(std::string(one.key.substr(prefix.size())).c_str(), nullptr, 10), bytes);
        return true;
    });
}

template <class F> void each_common_entry(entry_body const& body, F const& f) {
    each_batch(body, [&](std::uint64_t position, bytes_view bytes) {
        auto const batch = deciding::commit_batch::read(bytes).value_or(deciding::commit_batch());
        for (auto const& e : batch.entries) f(position, e);
    });
}

bool is_dropped_in(restore_plan::space const& s, writer_id const& w) {
    return std::ranges::any_of(s.dropped, [&](extent const& gone) { return gone.has(w, 1); });
}

/// A copy that a member only keeps may still write after the drop, so the drop does not name that writer.
bool follows_dropped(restore_plan::space const& s, spool const& from, writer_id const& w) {
    auto const first = from.read(std::ranges::min(s.entries.at(w), {}, &spool::place::first));
    series_cursor at(first);
    entry_body body;
    auto const is_dropped = [&](dependency const& d) { return is_dropped_in(s, body.writer(d.writer, w)); };
    return at.next() && body.read(at.entry().body) && std::ranges::any_of(body.dependencies, is_dropped);
}

void add_followers_to_drops(restore_plan::space& s, spool const& from) {
    for (std::size_t known = 0; known != s.dropped.size();) {
        known = s.dropped.size();
        extent more;
        for (auto const& one : s.entries)
            if (!is_dropped_in(s, one.first) && follows_dropped(s, from, one.first)) more.raise(one.first, 1);
        if (!more.numbers.empty()) s.dropped.push_back(std::move(more));
    }
}
} // namespace

void each_commit(series const& decisions, std::function<void(std::uint64_t, deciding::common_entry const&)> const& f) {
    entry_body body;
    for (series_cursor at(decisions); at.next();)
        if (body.read(at.entry().body)) each_common_entry(body, f);
}

series series_of(deciding::common_entry const& e) {
    series one{e.writer, e.number, e.stamp, 0, 0, {}};
    one.add(e.body);
    return one;
}

restore_plan::restore_plan(manifest const& base, milliseconds at, std::shared_ptr<spool> to)
    : at_(at), spool_(std::move(to)) {
    for (auto const& [name, one] : base.spaces) spaces_[name].base = one;
}

void restore_plan::add(portion const& part) {
    if (part.dropped && part.dropped_at <= at_) spaces_[part.space].dropped.push_back(*part.dropped);
    for (auto const& one : part.entries) {
        if (hybrid_clock::time_of(one.first_stamp) > at_) continue;
        latest_ = std::max(latest_, hybrid_clock::time_of(one.first_stamp));
        spaces_[part.space].entries[one.writer].push_back(spool_->add(one));
        if (is_common(one.writer)) { // of a lost space (lost_spaces.hpp)
            auto& last = spaces_[part.space].commits[one.writer][0];
            last = std::max(last, one.last());
        }
        auto& told = counts_[part.space][one.writer];
        told.copies = std::max(told.copies, part.copies);
        if (part.shards) told.shards = part.shards;
    }
}

/// A later space of the same name has other writers.
void restore_plan::forget_dropped() {
    for (auto& [name, s] : spaces_) {
        add_followers_to_drops(s, *spool_);
        std::erase_if(s.entries, [&, &in = s](auto const& one) { return is_dropped_in(in, one.first); });
        for (auto const& gone : s.dropped)
            if (s.base && (s.base->has.numbers.empty() || gone.shares_history_with(s.base->has))) s.base.reset();
        s.shards = s.base ? s.base->shards : 0;
        s.copies = s.base ? s.base->copies : 0;
        for (auto const& [w, told] : counts_[name]) {
            if (!s.entries.contains(w)) continue;
            if (told.shards) s.shards = told.shards;
            s.copies = std::max(s.copies, told.copies);
        }
    }
}

replay_order restore_plan::replay_of(std::string const& name) const {
    auto const& s = spaces_.at(name);
    entry_numbers last_commits;
    for (auto const& [w, commits] : s.commits)
        if (auto const behind = commits.lower_bound(cut_); behind != commits.begin())
            last_commits[w] = std::prev(behind)->second;
    bool const is_cut = name == deciding::space_name && cut_ != UINT64_MAX;
    auto const is_wanted = [at = at_, cut = cut_, is_cut, last_commits](entry const& e, entry_body const& body) {
        if (is_common(e.writer)) return last_commits.contains(e.writer) && e.number <= last_commits.at(e.writer);
        bool has_later_commit = false;
        if (is_cut) each_batch(body, [&](std::uint64_t position, bytes_view) { has_later_commit |= position >= cut; });
        return !has_later_commit && hybrid_clock::time_of(e.stamp) <= at;
    };
    return {spool_, s.entries, is_wanted};
}

/// Replays the space without its objects. Returns what it would have.
extent restore_plan::rehearse(std::string const& name, std::function<void(entry_body const&)> const& each) const {
    writers table;
    heads known(table);
    if (auto const& base = spaces_.at(name).base) {
        known.adopt(base->has.closed);
        for (auto const& [w, number] : base->has.numbers) known.adopt(table.intern(w), {number, 0, {}, {}});
    }
    for (auto order = replay_of(name); auto const* const e = order.next(known, false);) {
        if (each) each(order.body());
        if (known.advance(*e, order.body()) == writers::none) break;
    }
    return extent::of(known);
}

void restore_plan::take_commit(std::uint64_t position, deciding::common_entry const& e) {
    auto& s = spaces_[e.space];
    if (e.is_end() && !s.dropped.empty()) { // no holder may have had an entry of this writer when it deleted the space
        s.entries.erase(e.writer);
        s.commits.erase(e.writer);
    }
    if (e.is_end() || is_dropped_in(s, e.writer)) return;
    s.entries[e.writer].push_back(spool_->add(series_of(e)));
    auto& last = s.commits[e.writer][position];
    last = std::max(last, e.number);
}

/// They count as the position 0. A space that has neither a base nor entries was dropped.
void restore_plan::gather_earlier_commits(space_base const& of_decisions) {
    auto const take = [&](std::uint64_t position, deciding::common_entry const& e) {
        auto const found = spaces_.find(e.space);
        if (position > of_decisions.position || found == spaces_.end()) return;
        auto const& s = found->second;
        if (s.base ? !s.base->has.has(e.writer, e.number) : !s.entries.empty()) take_commit(0, e);
    };
    for (auto const& [w, places] : spaces_.at(deciding::space_name).entries)
        for (auto const& place : places)
            if (of_decisions.has.has(w, place.first)) each_commit(spool_->read(place), take);
}

/// Gives the spaces the entries of the commits that their bases lack. Returns the last position.
std::uint64_t restore_plan::gather_commits() {
    if (!spaces_.contains(deciding::space_name)) return 0;
    auto const& decisions = spaces_.at(deciding::space_name);
    auto last = decisions.base ? decisions.base->position : 0;
    if (decisions.base) gather_earlier_commits(*decisions.base);
    auto const take = [&](std::uint64_t position, deciding::common_entry const& e) {
        last = std::max(last, position);
        take_commit(position, e);
    };
    rehearse(deciding::space_name, [&](entry_body const& body) { each_common_entry(body, take); });
    return last;
}

bool restore_plan::settle() {
    forget_dropped();
    auto const last = gather_commits();
    auto cut = cut_;
    for (auto const& [name, s] : spaces_) {
        if (s.commits.empty()) continue;
        auto const reached = rehearse(name);
        for (auto const& [w, commits] : s.commits)
            for (auto const& [position, number] : commits)
                if (position && !reached.has(w, number)) cut = std::min(cut, position);
    }
    cut_ = cut;
    std::erase_if(spaces_, [](auto const& one) { return !one.second.base && one.second.entries.empty(); });
    return std::ranges::all_of(spaces_, [&](auto const& one) {
        return !one.second.base || (one.second.base->position <= last && one.second.base->position < cut_);
    });
}

} // namespace dunlin::archiving
