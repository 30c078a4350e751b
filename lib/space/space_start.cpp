// Starts a space from its file. The node calls found(), then replay() for each series of entries above the checkpoint
// row, then start().
#include "../../net/system/rare_path.hpp"
#include "../schema/schema.hpp"
#include "space_body.hpp"

namespace dunlin {

void space_body::found(stored_space const& held) {
    store_space_ = held.number;
    codec_.set_space(held.number);
    row_.set_space(held.number);
    rereader_.set_space(held.number);
    catch_up_.set_space(held.number);
    objects_hold_ = held.objects_hold;
    bool const damaged = held.last_hole > 0;
    if (!intake_.found(held.joined, held.as_of, held.joined.empty() && held.heads.empty() && !damaged))
        setup_.alarm("how far rows of space " + setup_.name + " reach cannot be read");
    log_damaged_ = damaged;
    pockets_.found(held.file_runs, held.last_run, !damaged);
    decoder in(held.heads);
    if (!held.heads.empty() && !heads_.read_whole(in))
        setup_.alarm("the heads of space " + setup_.name + " cannot be read");
    for (std::uint32_t s = 0; s < heads_.size(); ++s)
        if (heads_[s].number) see_head(s);
    for (auto& r : held.rows) {
        auto here = spans_here(r.spans);
        if (here.empty()) continue;
        log_.row_found(r.row, here);
        // The space has entries in the log, so its objects may have rows. A peer's state must not be written in place.
        if (!intake_.first().hides_rows()) intake_.first().row_written();
    }
    if (held.last_hole > log_.last_row()) log_.row_found(held.last_hole, {});
}

void space_body::see_head(std::uint32_t slot) {
    durable_.raise(slot, heads_[slot].number);
    stamps_.see(heads_[slot].stamp);
}

std::vector<entry_log::span> space_body::spans_here(std::vector<entry_span> const& runs) {
    std::vector<entry_log::span> here;
    for (auto& r : runs) {
        if (r.space != store_space_) continue;
        if (auto slot = codec_.slot_of(r.writer); slot != writers::none) here.push_back({slot, r.first, r.last});
    }
    return here;
}

/// Applies a series of entries from a log row above the checkpoint row. The heads advance if they lack these entries.
/// The deltas wait until their objects are loaded.
void space_body::replay(std::uint64_t row, series const& s) {
    if (row <= intake_.progress().last_joined_row()) return;
    bool const starting = self_ == writers::none;
    // Replayed entries count towards the next checkpoint. Otherwise a node that restarts often would never cut its log.
    if (starting) checkpointer_.log_has_grown(s.size());
    entry_body body;
    auto slot = table_.intern(s.writer);
    auto prior = s.prior;
    for (series_cursor c(s); slot != writers::none && c.next();) {
        auto& e = c.entry();
        if (!body.read(e.body)) return setup_.alarm("a log row cannot be read; its entries come back from peers");
        auto is = heads_.check(e, body, prior);
        // The stored heads may be older than the stored objects, and the entries between them may have been cut from
        // the log. The objects include these entries, so the heads may skip them.
        if (row <= objects_hold_ && (is == verdict::gap || is == verdict::missing)) {
            heads_.assume(e, body, prior);
            is = heads_.check(e, body, prior);
        }
        // If advance() has already hashed the entry, that hash is reused. Hashing twice would slow down the start.
        bool hashed = false;
        if (is == verdict::connects) {
            bool follows = heads_[slot].prior() == prior;
            heads_.advance(e, body);
            hashed = follows && heads_[slot].number == e.number;
            see_head(slot);
            // The next entry of this run must depend on the replayed entry. During a start, start() takes care of that.
            if (!starting) unnamed_.add(slot);
        }
        prior = hashed ? heads_[slot].prior() : prior_of(entry_hash(prior, e.writer, e.number, e.stamp, e.body));
        if (heads_.covers(e.writer, e.number)) join_entry(e, body, 0, row);
    }
}

/// Opens one of the objects that a space always keeps in memory, and calls then(error, object). If its row cannot be
/// read, `then` gets an empty object.
template <class F> void space_body::open_own(char const* type_name, char const* key, F then) {
    auto& type = *types_.find(type_name);
    auto opened = [this, &type, key, then](boost::system::error_code ec, object* o) {
        if (std::exchange(log_damaged_, false)) rows_fell_behind();
        if (!o) {
            o = &objects_.make(type, key);
            pin(*o);
        }
        if (ec || intake_.progress().replaces_rows()) {
            cold_.set_unknown({&type, key}, heads_.applied());
            gossip_->want_state();
        }
        then(ec, *o);
    };
    open(type, key, while_running(opened));
}

void space_body::closings_found(object& o) {
    closer_.start(o);
    if (heads_.is_closed(self_)) run_has_ended(false);
}

/// Called after the node has passed the contents of the file to the space. Finds the previous run of this node, which
/// our first entry has to name. Then loads the objects that a space always keeps in memory.
void space_body::start(std::function<void()> done) {
    log_.begin(heads_.applied());
    durable_.join(heads_.applied());
    pockets_.start(table_.id(self_));
    // The first entry of a run depends on every entry that its node knows. Naming all heads would take too much space,
    // because every past run has one. So the entry names only the latest heads, which imply all others.
    for (auto slot : heads_.latest()) unnamed_.add(slot);
    auto& before = entries_.before;
    for (std::uint32_t s = 0; s < heads_.size(); ++s) {
        auto& w = table_.id(s);
        if (heads_[s].number && w.node == setup_.node && s != self_ && (!before || before->writer.run < w.run))
            before = predecessor{w, heads_[s].number, heads_[s].hash};
    }
    auto with_leases = [this, done = std::move(done)](auto, object& o) {
        leases_.start(o);
        start_is_complete();
        done();
    };
    auto with_closings = [this, with_leases](auto, object& o) {
        closings_found(o);
        open_own(leases::type_name, leases::key, with_leases);
    };
    open_own(space_schema::type_name, space_schema::key, [this, with_closings](auto ec, object& o) {
        if (ec) setup_.alarm("the schema of space " + setup_.name + " cannot be read: " + ec.message());
        schema_.take(o);
        open_own(run_closer::type_name, run_closer::key, with_closings);
    });
}

/// Finishes work that a crash has interrupted: restarts a join, or deletes the rows of a partly received state.
void space_body::start_is_complete() {
    loaded_ = true;
    if (intake_.progress().is_under_way())
        intake_.join_again();
    else if (store_ && store_->find(name_kind::space, stored_space::staging_prefix + setup_.name))
        rows_.erase_all(place_of_state(false), [](bool) {});
    intake_.erase_hidden_rows();
    if (rows_mislead()) gossip_->want_state();
    expiry_sweeper_.start(cold_.replayed.size() != 0);
    // Without this checkpoint, every start would replay the rows that a crash left above the checkpoint row.
    auto const waiting = cold_.replayed.size();
    bool are_many =
        rare_path<"start: replayed deltas go on waiting">(waiting > setup_.thresholds.checkpoint_at_start_objects);
    if (objects_hold_ || (waiting && !are_many)) checkpoint();
    pockets_.look();
    if (synced()) waits_.synced(); // a node that is alone has no peer to wait for
}

} // namespace dunlin
