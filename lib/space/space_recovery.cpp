#include "space_recovery.hpp"
#include "../../net/system/rare_path.hpp"

namespace dunlin {

space_recovery::space_recovery(space_context& context, space_file& file, space_types& types, space_log& log,
                               gossip_runner& gossip, space_objects& objects, space_turns& turns,
                               entry_applier& applier, checkpointer& checkpoints, state_intake& intake)
    : context_(context), file_(file), types_(types), log_(log), gossip_(gossip), objects_(objects), turns_(turns),
      applier_(applier), checkpoints_(checkpoints), intake_(intake),
      rereader_({.read = [this](auto from, auto handler) { read_rows(from, std::move(handler)); },
                 .replay = [this](auto row, auto& s) { replay(row, s); },
                 .done =
                     [this](bool is_whole) {
                         reread(is_whole);
                         end_reopening();
                     }}) {}

// ---- a start

void space_recovery::found(stored_space const& held) {
    file_.set_number(held.number);
    file_.set_refusals(held.refusals);
    types_.codec.set_space(held.number);
    rereader_.set_space(held.number);
    has_lost_entries_ = held.last_hole > 0;
    intake_.found(held);
    log_.found(held);
    context_.observer().file_found(held);
}

void space_recovery::end_replay(std::vector<series> const& in_ring) {
    log_.start();
    auto const first = log_.position();
    entry_body body;
    for (auto const& one : in_ring)
        if (series_cursor at(one); at.next() && body.read(at.entry().body)) log_.recover(at.entry(), body, one.prior);
    if (log_.position() == first || !context_.state.allows(activity::write)) return;
    log_.write_again();
    applier_.restore_pending(first);
}

void space_recovery::start(std::function<void()> done) {
    if (has_lost_entries_) { // the stored objects may lack these entries too
        context_.setup.alarm("the file has lost entries of space " + context_.setup.name +
                             ": its objects are unavailable until a peer sends a full copy");
        context_.state.progress.rows_lost(log_.known());
        log_.save_heads();
    }
    objects_.open_reserved([this, done = std::move(done)] {
        finish_start();
        done();
    });
}

void space_recovery::finish_start() {
    auto& state = context_.state;
    state.enter(start_stage::done);
    // If the file has failed meanwhile, reread() does this.
    if (state.is(file_stage::open)) intake_.resume(true);
    if (state.is(rows_stage::mismatched)) gossip_.want_state();
    // Without this checkpoint, every start would replay the rows that a crash left above the checkpoint row.
    auto const waiting = objects_.cold().replayed.size();
    bool are_many = rare_path<"start: replayed deltas go on waiting">(
        waiting > context_.setup.thresholds.checkpoint_at_start_objects);
    if (log_.had_old_heads() || (waiting && !are_many)) checkpoints_.begin();
    context_.observer().started();
    if (is_alone_) nobody_else();
    if (gossip_.synced()) context_.observer().synced(); // a node that is alone has no peer to wait for
}

void space_recovery::nobody_else() {
    auto& state = context_.state;
    if (state.is(start_stage::loading)) return void(is_alone_ = true);
    if (context_.is_stopped() || state.is_rebuilding() || !state.progress.is(join_progress::stage::behind)) return;
    context_.setup.alarm("no other member has what the file has lost of space " + context_.setup.name +
                         ": it continues with the remaining data");
    state.progress.end();
    for (auto o : objects_.reserved()) objects_.cold().set_known({o->type(), o->key});
    log_.save_heads();
    objects_.resume();
    checkpoints_.begin_in_all_spaces();
}

// ---- a file that is open again

void space_recovery::reopened(stored_space const& held, store_summary const& summary) {
    if (context_.is_stopped()) return;
    // Nothing is written from here on. So the entry of this turn goes only to the log in memory, and is written later.
    file_.begin_rereading();
    is_reopening_ = true;
    turns_.seal();
    intake_.file_was_lost();
    log_.reopened(held, summary.checkpoint_row);
    objects_.cold().clear_deltas();
    objects_.rows().clear();
    rereader_.begin(summary.checkpoint_row + 1, summary.last_row, context_.state.progress.last_joined_row());
}

void space_recovery::after_reopening(std::function<void()> then) {
    is_reopening_ ? after_reopening_.push_back(std::move(then)) : then();
}

void space_recovery::end_reopening() {
    is_reopening_ = false;
    for (auto& f : std::exchange(after_reopening_, {})) f();
}

void space_recovery::read_rows(std::uint64_t from, log_rereader::rows_handler handler) {
    constexpr std::size_t bytes_max = 1 << 20;
    auto answered = [this, handler = std::move(handler)](auto ec, std::vector<log_row> const& rows) {
        if (!ec) return handler(rows);
        file_.is_failure(ec);
        end_reopening();
    };
    file_->read_rows(from, bytes_max, file_.answer(std::move(answered)));
}

void space_recovery::reread(bool is_whole) {
    file_.end_rereading(is_whole);
    if (!is_whole) {
        context_.needs_restart("the file has lost saved entries of space " + context_.setup.name +
                               ": nothing more of it is saved; restart this node");
        return objects_.resume();
    }
    log_.write_again();
    // If a peer's state was joined after an entry, the rows of all objects include that entry already.
    applier_.restore_pending(intake_.joined_position());
    // Changes from a peer's state are not in the log. So save the objects first, and then the heads, which count these
    // changes as applied.
    if (file_.readable_number()) objects_.saver().save_all(1);
    log_.save_heads();
    if (context_.state.is(start_stage::done)) intake_.resume(false);
    if (!context_.state.is_rebuilding()) objects_.resume();
}

} // namespace dunlin
