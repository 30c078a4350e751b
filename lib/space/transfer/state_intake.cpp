#include "state_intake.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../core/state/state_sender.hpp"

namespace dunlin {

state_intake::state_intake(space_context& context, space_file& file, space_types& types, space_log& log,
                           gossip_runner& gossip, space_objects& objects, space_turns& turns, space_runs& runs,
                           peer_checks& checks, checkpointer& checkpoints)
    : context_(context), file_(file), types_(types), log_(log), gossip_(gossip), objects_(objects), turns_(turns),
      runs_(runs), checkpoints_(checkpoints), progress_(context.state.progress),
      receiver_(context, file, types.codec, log, gossip, objects, checks) {}

// ---- a state that has arrived

void state_intake::abandon() {
    if (!joiner_) receiver_.give_up();
}

bool state_intake::may_join() const {
    if (!receiver_.get() || !receiver_->whole() || context_.state.is_rebuilding()) return false;
    if (progress_.rows_mislead() && !receiver_->covers(progress_)) return false;
    // A state that replaces all our rows must also include all entries up to our current heads. Our heads may be ahead
    // of those in `progress_`, because the last start may have read log rows that were unreadable before.
    return !progress_.replaces_rows() || receiver_->covers(log_.known(), context_.self);
}

void state_intake::finish() {
    turns_.seal();
    if (!may_join() || runs_.shut_out_if_ended_by(receiver_->heads.closed())) {
        abandon();
        return answer_gossip(false);
    }
    rare_path<"join: at a node without a file">(!file_.exists());
    rare_path<"join: a first state is written in place">(receiver_->in_place);
    rare_path<"join: a state replaces rows that have fallen behind">(progress_.replaces_rows());
    begin_joining();
    if (!file_.exists()) return switch_over();
    // The joiner may end the join before its function returns, so it must not be destroyed then.
    auto joiner = joiner_;
    if (receiver_->in_place) return joiner->join_in_place();
    rare_path<"join: with the rows of the file">();
    progress_.begin(receiver_->heads);
    log_.save_heads();
    joiner->join_rows();
}

/// The heads come alone, because the rows of an earlier transfer are erased after them.
void state_intake::take_from_archive(std::vector<std::string> pieces, std::function<void(bool)> done) {
    constexpr std::ptrdiff_t pieces_at_once = 8;
    if (pieces.empty()) return done(true);
    auto const end = pieces.begin() +
                     std::min(pieces[0].starts_with(char(piece_kind::heads)) ? 1 : pieces_at_once, std::ssize(pieces));
    std::vector const first(std::move_iterator(pieces.begin()), std::move_iterator(end));
    pieces.erase(pieces.begin(), end);
    struct staging {
        std::size_t open;
        std::vector<std::string> rest;
        std::function<void(bool)> done;
    };
    receiver_.on_written =
        [this, all = std::make_shared<staging>(staging{first.size(), std::move(pieces), std::move(done)})](bool ok) {
            if (ok && --all->open) return;
            receiver_.on_written = nullptr;
            ok ? take_from_archive(std::move(all->rest), all->done) : all->done(false);
        };
    for (auto const& piece : first) receiver_.take(piece);
    log_.hurry();
}

void state_intake::finish_from_archive(std::function<void(bool)> done) {
    on_joined_ = std::move(done);
    finish();
}

void state_intake::begin_joining() {
    context_.state.begin_join();
    joiner_ = std::make_shared<state_joiner>(context_, file_, types_.codec, log_.known(), objects_, *receiver_.get(),
                                             [this](auto& error) { error.empty() ? switch_over() : fail(error); });
}

// ---- after a start, or when the file is open again

void state_intake::found(stored_space const& held) {
    progress_.read(held.joined, held.as_of);
    heads reached(context_.table);
    if (progress_.is(join_progress::stage::ahead) && !progress_.read_heads(reached))
        context_.setup.alarm("how far rows of space " + context_.setup.name + " reach cannot be read");
    auto& first = context_.state.first;
    first.found(held.joined.empty() && held.heads.empty() && !held.last_hole, reached);
    if (first.hides_rows()) progress_.end();
}

/// A join begins only after all received rows are on disk. So if one had begun, resume() can still use them.
void state_intake::file_was_lost() {
    if (joiner_) {
        report_unknown_changes();
        if (receiver_->in_place) answer_gossip(false);
        end_joining();
    }
    receiver_.end();
}

void state_intake::resume(bool is_start) {
    if (progress_.is_under_way())
        join_again();
    else if (is_start && file_.has_staging_rows())
        objects_.rows().erase_all(file_.number_for_state(false), [](bool) {});
    if (context_.state.first.hides_rows()) receiver_.erase_hidden_rows();
}

void state_intake::join_again() {
    rare_path<"join: it is repeated after a crash or a failure">();
    receiver_.resume();
    begin_joining();
    if (!progress_.read_heads(receiver_->heads)) return fail("what is staged cannot be read");
    if (progress_.replaces_rows() && !receiver_->covers(log_.known(), context_.self))
        return fail("more of its rows can be read than before");
    auto loaded = [this](auto&& rows) {
        if (!receiver_->learn_schema(rows[0])) return fail("the staged schema cannot be read");
        joiner_->join_rows();
    };
    objects_.rows().load({receiver_->schema_row(file_.number_for_state(false))},
                         while_alive(std::weak_ptr(joiner_), loaded));
}

// ---- the end of a join

void state_intake::switch_over() {
    auto& theirs = *receiver_.get();
    auto& observer = context_.observer();
    turns_.seal();
    std::vector<object*> changed;
    turns_.apply([&] { changed = joiner_->join_residents(); });
    log_.adopt(theirs.heads);
    runs_.close(theirs.heads.closed());
    // The next start must not find the damaged log rows again, and report their loss a second time.
    if (progress_.replaces_rows()) context_.post([this] { checkpoints_.begin_in_all_spaces(); });
    progress_.end();
    joined_position_ = log_.position();
    if (theirs.in_place) {
        objects_.cold().clear_deltas();
        context_.state.first.end(true);
        observer.row_queued(theirs.first_end_ms);
    }
    if (file_.exists()) log_.save_heads(true);
    types_.schema.learn_all(*types_.schema.get());
    for (auto o : changed) observer.object_changed(*o, {change_cause::state, true});
    observer.state_joined(theirs.changed);
    observer.changes_ended();
    // This comes last: the damaged rows and the received rows may hold the only other stored copy of an object that
    // join_residents() has just queued.
    joiner_->erase_nameless_rows();
    if (!theirs.in_place) objects_.rows().erase_all(file_.number_for_state(false), [](bool) {});
    end(true);
}

/// Called if the join cannot be completed, because the remaining incoming rows are lost. The rows joined so far may
/// hold more than our version vector says. But the vector cannot be raised, because the other rows were not joined.
void state_intake::fail(std::string const& why) {
    report_unknown_changes();
    context_.setup.alarm("a peer's full copy of space " + context_.setup.name + " was only partly merged: " + why +
                         "; objects that are not in memory are unavailable until a peer sends a new copy");
    if (!receiver_->in_place) {
        progress_.lose();
        log_.save_heads();
    }
    end(false);
}

/// The list of changed objects is lost with the incoming state, and a later join finds these rows unchanged.
void state_intake::report_unknown_changes() {
    for (auto& [name, type] : types_.registry) context_.observer().type_changed(*type, true);
}

void state_intake::end_joining() {
    joiner_.reset();
    context_.state.end_join();
}

void state_intake::end(bool ok) {
    end_joining();
    ok ? receiver_.end() : receiver_.give_up();
    answer_gossip(ok);
    objects_.resume();
}

void state_intake::answer_gossip(bool ok) {
    if (on_joined_) return context_.post([tell = std::exchange(on_joined_, nullptr), ok] { tell(ok); });
    context_.post([this, ok] {
        gossip_.run([&](auto& m, auto& out) {
            m.state_finished(ok, context_.now(), out);
            if (objects_.cold().has_unknown() || context_.state.is(rows_stage::mismatched)) m.want_state();
        });
    });
}

} // namespace dunlin
