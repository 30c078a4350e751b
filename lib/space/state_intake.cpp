#include "state_intake.hpp"
#include "../../net/system/rare_path.hpp"
#include "../call/while_alive.hpp"

namespace dunlin {

// ---- receiving

/// Takes the next piece of a state. If the space has no rows yet, the state is written directly into its own rows.
void state_intake::take(std::string piece) {
    bool has_no_row = first().is_fresh() && !cold_.has_unknown() && progress_.is(join_progress::stage::fitting);
    receiver_.take(std::move(piece), codec_.has_file() && has_no_row);
}

void state_intake::abandon() {
    if (!joiner_) receiver_.give_up();
}

void state_intake::finish(bool may_join) {
    bool enough = !progress_.rows_mislead() || (receiver_.get() && receiver_->covers(progress_));
    // A state that replaces all our rows must also include all entries up to our current heads. Our heads may be ahead
    // of those in `progress_`, because the last start may have read log rows that were unreadable before.
    enough = enough && (!progress_.replaces_rows() || receiver_->covers(known_, self_));
    if (!receiver_.get() || !receiver_->whole() || !enough || !may_join) {
        receiver_.give_up();
        return host_.state_finished(false);
    }
    rare_path<"join: at a node without a file">(!codec_.has_file());
    rare_path<"join: a first state is written in place">(receiver_->in_place);
    rare_path<"join: a state replaces rows that have fallen behind">(progress_.replaces_rows());
    begin_joining();
    if (!codec_.has_file()) return switch_over();
    if (receiver_->in_place) return joiner_->join_in_place(names_to_join_in_place());
    rare_path<"join: with the rows of the file">();
    progress_.begin(receiver_->heads);
    host_.save_progress();
    joiner_->join_rows();
}

// ---- progress that is stored in the file

bool state_intake::found(bytes_view joined, std::uint64_t last_row, bool is_new) {
    progress_.read(joined, last_row);
    heads reached(known_.table());
    bool is_read = !progress_.is(join_progress::stage::ahead) || progress_.read_heads(reached);
    first().found(is_new, reached);
    if (first().hides_rows()) progress_.end();
    return is_read;
}

void state_intake::erase_hidden_rows() {
    if (first().hides_rows()) receiver_.erase_hidden_rows();
}

/// Forgets the incoming state, because its last rows may not have reached the disk. A join begins only after all rows
/// are on disk. So if a join had begun, join_again() can still use the rows.
void state_intake::file_was_lost() {
    if (joiner_ && receiver_->in_place) host_.state_finished(false);
    joiner_.reset();
    receiver_.end();
}

void state_intake::join_again() {
    rare_path<"join: it is repeated after a crash or a failure">();
    receiver_.resume();
    begin_joining();
    if (!progress_.read_heads(receiver_->heads)) return join_failed("what is staged cannot be read");
    if (progress_.replaces_rows() && !receiver_->covers(known_, self_))
        return join_failed("more of its rows can be read than before");
    rows_.load({receiver_->schema_row(host_.place_of_state(false))}, while_joining([this](auto&& rows) {
                   if (!receiver_->learn_schema(rows[0])) return join_failed("the staged schema cannot be read");
                   joiner_->join_rows();
               }));
}

// ---- joining the rows

void state_intake::begin_joining() {
    join_host& host = *this;
    nameless_.clear();
    joiner_ = std::make_shared<state_joiner>(host, codec_, known_, receiver_->heads, self_, receiver_->objects);
}

/// Returns the objects that may differ from the received rows. These are the objects in memory, the objects with
/// pending deltas, and the objects changed by the entries at the end of the transfer.
std::vector<type_and_key> state_intake::names_to_join_in_place() const {
    auto names = cold_.all();
    for (auto o : host_.objects_in_memory()) names.push_back({o->type, o->key});
    names.insert(names.end(), receiver_->late.begin(), receiver_->late.end());
    std::sort(names.begin(), names.end());
    names.erase(std::unique(names.begin(), names.end()), names.end());
    return names;
}

void state_intake::list_rows(rows_of whose, std::int64_t after, std::function<void(row_page&&)> then) {
    constexpr std::size_t queued_max = 4 << 20;
    auto space = host_.place_of_state(whose == rows_of::space);
    auto read = [this, then = std::move(then)](boost::system::error_code ec, list_page&& page) {
        if (ec) return;
        row_page rows;
        rows.last = page.end ? std::int64_t(hash_max) : std::int64_t(page.items.back().hash);
        for (auto& i : page.items) {
            auto type = codec_.type_of(i);
            rows.rows.push_back({i.hash, type, std::move(i.key), std::move(i.object)});
        }
        then(std::move(rows));
    };
    auto list = [this, space, after, read = std::move(read)] {
        rows_.list({space, 0, after, codec_.thresholds().join_page_rows, 1 << 20, true}, read);
    };
    // The rows that the join has queued for writing have smaller hashes than its next page. So the next page can be
    // read before they are written, unless too much is queued.
    bool at_once = after >= 0 && rows_.queued_bytes() < queued_max;
    at_once ? list() : rows_.when_written(std::move(list));
}

void state_intake::load_rows(std::vector<type_and_key> const& names,
                             std::function<void(std::vector<object_state>&&)> then) {
    std::vector<object_name> rows;
    for (auto& [type, key] : names) rows.push_back(codec_.name_of(*type, key));
    rows_.load(rows, std::move(then));
}

/// Returns our copy of a cold object for the join. If our row cannot be read, the peer's object replaces it, but only
/// if the peer has all entries that the row may have held. Otherwise the object stays unknown and its pending deltas
/// are dropped. A later state must then also include the entries of these deltas.
join_host::cold_object state_intake::take_cold(type_and_key const& name, object_state const& row,
                                               version_vector const& reach) {
    auto& [type, key] = name;
    // The deltas for an unknown object were dropped. So its row is not complete, even if it can be read by now.
    bool is_whole = row.is != row_presence::damaged && !cold_.is_unknown(name);
    auto o = is_whole && !progress_.replaces_rows() ? cold_.copy(*type, key, row) : nullptr;
    if (!o && !progress_.replaces_rows()) {
        rare_path<"join: a row is damaged">();
        host_.now_unknown(*type, key);
        if (!cold_.replace(name, reach)) return {};
    }
    // If the state was written in place and the join fails, the received rows are deleted. Our pending deltas are then
    // needed again, so they are kept until the join ends.
    if (!receiver_->in_place) cold_.drop_deltas(name);
    cold_.set_known(name);
    return o ? cold_object{o, true} : cold_object{codec_.make(*type, key), false};
}

void state_intake::note_joined(object const& o, bool has_changed) {
    receiver_->changed[o.type->name].erase(o.key);
    if (has_changed) receiver_->note_change(*o.type, o.key, !o.shows());
}

// ---- the end of a join

void state_intake::rows_are_joined() {
    rows_.when_written(while_joining([this] { switch_over(); }));
}

void state_intake::switch_over() {
    // switch_to() also writes each object that is in memory to its row. This must come first: the damaged rows and the
    // received rows are deleted below, and they may hold the only other stored copy of such an object.
    host_.switch_to(*receiver_.get());
    for (auto hash : std::exchange(nameless_, {}))
        rows_.write(erase_write{{host_.place_of_state(true), 0, hash, {}}}, [](auto&) {});
    if (!receiver_->in_place) rows_.erase_all(host_.place_of_state(false), [](bool) {});
    end(true);
}

void state_intake::rows_fit() {
    progress_.end();
    if (!receiver_.get() || !receiver_->in_place) return;
    cold_.clear_deltas();
    first().end(true);
}

/// Called if the join cannot be completed, because the remaining incoming rows are lost. The rows joined so far may
/// hold more than our version vector says. But the vector cannot be raised, because the other rows were not joined.
void state_intake::join_failed(std::string const& why) {
    host_.joined_in_part(why);
    if (!receiver_->in_place) {
        progress_.lose();
        host_.save_progress();
    }
    end(false);
}

void state_intake::end(bool ok) {
    joiner_.reset();
    ok ? receiver_.end() : receiver_.give_up();
    host_.state_finished(ok);
    host_.join_has_ended();
}

} // namespace dunlin
