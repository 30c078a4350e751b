#include "space_log.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/rare_path.hpp"

namespace dunlin {

space_log::space_log(space_context& context, space_file& file, object_codec const& codec,
                     std::function<void()> on_commit)
    : context_(context), file_(file), codec_(codec), on_commit_(std::move(on_commit)), known_(context.table),
      entries_(context.setup.thresholds), stamps_(*context.setup.clock, known_, context.setup.alarm) {}

// ---- adding

auto space_log::on_saved(std::uint64_t position) {
    return [this, position](write_result const& r) { entry_saved(position, r); };
}

space_log::appended space_log::append(entry const& e, std::uint64_t prior, bool is_held) {
    auto slot = context_.table.find(e.writer);
    require(known_[slot].number == e.number, "an entry was logged that is not the head of its writer");
    auto position = entries_.append(dot(slot, e.number), e.stamp, prior, e.body);
    if (!file_.exists()) entries_.trim(context_.setup.log_bytes);
    if (!file_.exists() || context_.is_stopped()) return {position, true};
    auto write = write_of(position);
    if (!context_.state.allows(activity::write)) return {position, file_->keep(write, is_held)}; // see write_again()
    written_bytes_ += write.bytes.size();
    bool const is_kept = file_->log(std::move(write), is_held, file_.answer(on_saved(position)));
    if (is_half_full()) hurry();
    return {position, is_kept};
}

void space_log::adopt(heads const& of_state) {
    is_ahead_of_log_ = true;
    for (std::uint32_t slot = 0; slot < of_state.size(); ++slot) {
        if (of_state[slot].number <= known_[slot].number || known_.is_closed(slot)) continue;
        entries_.raise_last_dropped(slot, of_state[slot].number);
        known_.adopt(slot, of_state[slot]);
        stamps_.see(of_state[slot].stamp);
        dependencies_.add(slot);
    }
}

void space_log::adopt(closed_runs const& then) {
    require(then.closing() > known_.closed().closing(), "the heads went back to an earlier closing");
    is_ahead_of_log_ = true;
    known_.adopt(then);
    dependencies_.remove_if([this](auto slot) { return known_.is_closed(slot); });
}

/// The runs of this node stay, because a closing reads from the dependencies which of them goes on (closing.hpp).
void space_log::depend_on(std::uint32_t slot, entry_body const& body) {
    for (auto& d : body.dependencies) {
        auto& w = body.writers[d.writer - 1];
        auto implied = context_.table.find(w);
        if (w.node != context_.setup.node && known_[implied].number <= d.number) dependencies_.remove(implied);
    }
    dependencies_.add(slot);
}

// ---- entries in the file

log_write space_log::write_of(std::uint64_t position) const {
    auto& i = entries_.at(position);
    auto const& w = context_.table.id(i.at.slot());
    series one;
    one.writer = w;
    one.first = i.at.number();
    one.first_stamp = i.stamp;
    one.prior = i.prior;
    one.count = 1;
    encoder bytes;
    bytes.buffer().reserve(i.body.size() + 64);
    one.write(bytes);
    bytes.bytes(i.body); // as series::add() would have done, but without a copy
    return {{file_.number(), codec_.number_of(w), one.first, one.first}, bytes.view()};
}

void space_log::entry_saved(std::uint64_t position, write_result const& r) {
    if (file_.is_refused(r) || r.error) return file_.fail(r.error);
    durable_.see(entries_.saved(position, r.row).at);
    post_commit();
}

/// The store answers all writes of a commit in a row. So a posted call runs after the last of them.
void space_log::post_commit() {
    if (!std::exchange(is_commit_posted_, true)) context_.post([this] { commit(); });
}

void space_log::commit() {
    thread_check::scope inside(context_.threads());
    is_commit_posted_ = false;
    note_cut_rows();
    context_.counts.saves.saved(entries_.saved_position(), context_.now());
    on_commit_();
}

boost::system::error_code space_log::why_full() const {
    if (can_commit()) return node_errc::overloaded;
    return reworded(node_errc::overloaded, "the disk is full, has failed or does not answer, so this change was not "
                                           "made; see `dunlin health`, or co_await node.ready() and try again");
}

void space_log::hurry_here() {
    if (!context_.state.allows(activity::write) || !file_->is_quick() || commit_leader::is_present()) return hurry();
    if (std::exchange(is_hurry_posted_, true)) return;
    context_.post([this] {
        is_hurry_posted_ = false;
        if (commit_leader::is_present()) return hurry();
        commit_leader leader;
        hurry();
        if (!leader.leads_briefly()) return;
        leader.run();
        post_commit(); // right behind the answers of the store, which saves a round of the executor
    });
}

void space_log::note_cut_rows() {
    if (file_.exists()) entries_.rows_were_cut(file_->first_row());
}

// ---- heads and checkpoints

bool space_log::save_heads(bool ends_join) {
    if (join_end_ != join_end::written) {
        join_end_ = join_end::queued_and_outdated;
        return false;
    }
    if (ends_join) join_end_ = join_end::queued;
    auto& state = context_.state;
    if (!state.allows(activity::write)) return false;
    encoder all, joined;
    known_.write_whole(all);
    state.progress.write(joined, ends_join, state.first.stored_reach(context_.table));
    auto reached = std::make_shared<version_vector>(known_.applied());
    file_.write(space_write{file_.number(), joined.take(), all.take(), std::exchange(is_ahead_of_log_, false)},
                [this, reached, ends_join](write_result const& r) { heads_saved(r, *reached, ends_join); });
    return true;
}

void space_log::heads_saved(write_result const& r, version_vector const& reached, bool ends_join) {
    if (file_.is_refused(r))
        context_.setup.alarm("the replication positions of space " + context_.setup.name +
                             " are too large to be saved: its log grows, and starts take longer");
    // A failed write is not repeated here. If the whole file has failed, reopened() is called once it is open again.
    if (r.error) return;
    durable_.join(reached);
    commit();
    if (!ends_join) return;
    context_.state.progress.set_last_joined_row(r.row);
    if (std::exchange(join_end_, join_end::written) == join_end::queued_and_outdated) save_heads();
}

void space_log::checkpoint_at(std::uint64_t position) {
    auto const saved = entries_.saved_position();
    entries_.forget_rows_before(std::min(position, saved));
    auto row = position == 0 ? 0 : position < saved ? entries_.row_of(position) : entries_.last_row() + 1;
    if (save_heads() && row > 1 && row - 1 > checkpoint_row_) raise_checkpoint_row(row - 1);
}

void space_log::checkpoint_at_end() {
    if (save_heads()) raise_checkpoint_row(checkpoint_write::all_queued);
}

void space_log::raise_checkpoint_row(std::uint64_t row) {
    require(context_.state.allows(activity::checkpoint), "the checkpoint row rose while rows may lack entries");
    file_.write(checkpoint_write{row, file_.number(), file_.refusals()}, [this](write_result const& r) {
        if (!r.error) checkpoint_row_ = std::max(checkpoint_row_, r.row);
    });
}

stored_space space_log::as_stored(std::uint64_t row) const {
    encoder all, joined;
    known_.write_whole(all);
    context_.state.progress.write(joined, false, {});
    stored_space held;
    held.number = file_.number();
    held.heads = all.take();
    held.joined = joined.take();
    held.as_of = row;
    held.refusals = file_.refusals();
    return held;
}

// ---- a start

void space_log::found(stored_space const& held) {
    objects_hold_ = held.objects_hold;
    decoder in(held.heads);
    if (!held.heads.empty() && !known_.read_whole(in))
        context_.setup.alarm("the replication positions of space " + context_.setup.name + " cannot be read");
    for (std::uint32_t s = 0; s < known_.size(); ++s)
        if (known_[s].number) see_head(s);
    auto& first = context_.state.first;
    for (auto& r : held.rows) {
        auto here = spans_here(r.spans);
        if (here.empty()) continue;
        entries_.row_found(r.row, here);
        // The space has entries in the log, so its objects may have rows. A peer's state must not be written in place.
        if (!first.hides_rows()) first.row_written();
    }
    if (held.last_hole > entries_.last_row()) entries_.row_found(held.last_hole, {});
}

void space_log::see_head(std::uint32_t slot) {
    durable_.raise(slot, known_[slot].number);
    stamps_.see(known_[slot].stamp);
}

std::vector<entry_log::span> space_log::spans_here(std::vector<entry_span> const& spans) const {
    std::vector<entry_log::span> here;
    for (auto& s : spans) {
        if (s.space != file_.number()) continue;
        if (auto slot = codec_.slot_of(s.writer); slot != writers::none) here.push_back({slot, s.first, s.last});
    }
    return here;
}

bool space_log::replay(entry const& e, entry_body const& body, std::uint64_t& prior, std::uint64_t row) {
    auto is = known_.check(e, body, prior);
    // The stored heads may be older than the stored objects, and the entries between them may have been cut from the
    // log. The objects include these entries, so the heads may skip them.
    if (row <= objects_hold_ && (is == verdict::gap || is == verdict::missing)) {
        known_.assume(e, body, prior);
        is = known_.check(e, body, prior);
    }
    if (is == verdict::connects) {
        auto slot = context_.table.find(e.writer);
        bool follows = known_[slot].prior() == prior;
        known_.advance(e, body);
        see_head(slot);
        // The next entry of this run must depend on the replayed entry. During a start, start() takes care of that.
        if (context_.self != writers::none) dependencies_.add(slot);
        // advance() has hashed the entry. Hashing it again would slow down the start.
        if (follows && known_[slot].number == e.number) {
            prior = known_[slot].prior();
            return true;
        }
    }
    prior = prior_of(entry_hash(prior, e.writer, e.number, e.stamp, e.body));
    return known_.covers(e.writer, e.number);
}

void space_log::start() {
    entries_.begin(known_.applied());
    durable_.join(known_.applied());
    // The first entry of a run depends on every entry that its node knows. Naming all heads would take too much space,
    // because every past run has one. So the entry names only the latest heads, which imply all others.
    for (auto slot : known_.latest()) dependencies_.add(slot);
}

void space_log::recover(entry const& e, entry_body const& body, std::uint64_t prior) {
    if (known_.check(e, body, prior) != verdict::connects) return;
    auto const slot = known_.advance(e, body);
    if (slot == writers::none) return;
    rare_path<"start: an entry comes from the ring">();
    for (auto const& w : body.writers) context_.table.intern(w);
    dependencies_.add(slot);
    stamps_.see(e.stamp);
    entries_.append(dot(slot, e.number), e.stamp, prior, e.body);
    if (auto& first = context_.state.first; !first.hides_rows()) first.row_written(); // as for an entry of a log row
}

// ---- a file that is open again

void space_log::reopened(stored_space const& held, std::uint64_t checkpoint_row) {
    std::vector<entry_log::file_row> rows;
    rows.reserve(held.rows.size());
    for (auto& r : held.rows) rows.push_back({r.row, spans_here(r.spans)});
    auto from = entries_.saved_position();
    entries_.reopened(rows);
    for (; from < entries_.saved_position(); ++from) durable_.see(entries_.at(from).at);
    checkpoint_row_ = checkpoint_row; // it may be lower than the last one that this space wrote
    if (std::exchange(join_end_, join_end::written) == join_end::written) return;
    // The write that ends a join was never answered, so find the log row at which the join ended. If that write has
    // reached the file, the file names the row. Otherwise use the last log row of the file.
    auto& progress = context_.state.progress;
    auto end = join_progress::last_joined_row(held.joined, held.as_of);
    bool is_there = end == held.as_of && end > progress.last_joined_row();
    progress.set_last_joined_row(is_there ? end : entries_.last_row());
}

void space_log::write_again() {
    for (auto p = entries_.saved_position(); p < position(); ++p) {
        auto write = write_of(p);
        written_bytes_ += write.bytes.size();
        file_.write(std::move(write), on_saved(p));
        rare_path<"reopen: an entry is written again">();
    }
    hurry();
    post_commit();
}

void space_log::check_invariants() const {
    for (std::uint32_t s = 0; s < known_.size(); ++s)
        require(known_.is_closed(s) || durable_[s] <= known_[s].number, "an entry is saved that was never applied");
    for (auto p = entries_.saved_position(); file_.exists() && p < position(); ++p) {
        auto at = entries_.at(p).at;
        require(known_.is_closed(at.slot()) || known_.applied().covers(at), "the log has an entry that the heads lack");
    }
    require(entries_.saved_position() <= position(), "more entries are saved than were logged");
}

} // namespace dunlin
