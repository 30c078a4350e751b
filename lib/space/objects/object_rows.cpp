#include "object_rows.hpp"
#include "../../../net/explain.hpp"
#include "../context/space_texts.hpp"

namespace dunlin {

void object_rows::moved() {
    for (auto& w : take_waiting()) context_.post(std::move(w));
}

// ---- writing

void object_rows::note_queued(std::int64_t ends_ms) {
    ++writes_;
    context_.state.first.row_written();
    context_.observer().row_queued(ends_ms);
}

/// A row with many terms takes the store as long as several rows, so it counts as several writes.
void object_rows::write(store_write write, std::int64_t ends_ms, write_handler then) {
    constexpr std::size_t usual_term_bytes = 64, bytes_for_a_write = 4;
    auto const* const state = std::get_if<state_write>(&write);
    auto const term_bytes = std::max(state ? state->terms.bytes.size() : 0, usual_term_bytes);
    auto const further = std::min((term_bytes - usual_term_bytes) / bytes_for_a_write, writes_wanted);
    writes_ += further;
    note_queued(ends_ms);
    file_.write(std::move(write), [this, further, then = std::move(then)](write_result const& r) {
        for (std::size_t k = 0; k <= further; ++k) write_is_answered();
        then(r);
    });
}

/// The object must not be loaded until this write is done. The store answers loads before it does queued writes, so a
/// load would find the old row.
void object_rows::write_cold(type_and_key const& name, store_write write, std::int64_t ends_ms) {
    begin(name);
    note_queued(ends_ms);
    file_.write(std::move(write), [this, name](write_result const& r) {
        write_is_answered();
        if (r.error) cold_write_failed(name, r);
        cold_row_is_written(name);
        if (r.wants_fold) calls_.fold(name);
    });
}

/// If the whole file has failed, the node reports that once, and the log is read again. Otherwise only a peer has what
/// the row lacks.
void object_rows::cold_write_failed(type_and_key const& name, write_result const& r) {
    bool refused = file_.is_refused(r);
    if (!refused && file_.is_failure(r.error)) return;
    if (refused || !context_.state.is(run_stage::draining))
        context_.setup.alarm("the row of " + object_text(*name.type, name.key) + ": " + r.error.message());
    gossip_.want_state();
}

void object_rows::write_is_answered() {
    if (--writes_ == writes_wanted / 2) moved();
}

void object_rows::cold_row_is_written(type_and_key const& name) {
    auto is = end(name);
    if (is == row::being_written) return;
    if (is == row::wanted) calls_.load(name);
    moved();
    calls_.may_append();
}

void object_rows::write_other(store_write write, write_handler then) {
    begin();
    file_.write(std::move(write), [this, then = std::move(then)](write_result const& r) {
        if (end()) moved();
        then(r);
    });
}

void object_rows::when_written(std::function<void()> then) {
    if (file_.error()) return;
    if (none()) return then();
    wait([this, then = std::move(then)] { when_written(then); });
}

// ---- reading

void object_rows::read_page(list_query query, page_reader then, bool gives_up) {
    begin_page();
    // End the page only after `then` has run, because `then` needs the pending deltas to be still in memory.
    auto const answer = [this, then = std::move(then)](boost::system::error_code ec, list_page&& rows) {
        then(ec, std::move(rows));
        end_page();
        moved();
        calls_.may_append();
    };
    read_after_writes(std::move(query), answer, gives_up);
}

void object_rows::read_after_writes(list_query query, page_reader const& then, bool gives_up) {
    if (has_objects() && !file_.error()) {
        if (gives_up && file_->state() == store_state::disk_full)
            return context_.post([this, then] { then(explained(store_errc::disk_full, context_.setup.file), {}); });
        return wait([=, this] { read_after_writes(query, then, gives_up); });
    }
    query.space = file_.readable_number();
    list(query, then);
}

void object_rows::list(list_query query, page_reader then) { file_->list(query, file_.answer(std::move(then))); }

void object_rows::load(std::vector<object_name> const& names, std::function<void(std::vector<object_state>&&)> then) {
    when_written([this, names, then = std::move(then)] {
        auto rows = std::make_shared<std::vector<object_state>>(names.size());
        auto left = std::make_shared<std::size_t>(names.size());
        for (std::size_t k = 0; k < names.size(); ++k)
            file_->load(names[k], file_.answer([then, rows, left, k](auto ec, object_state&& found) {
                (*rows)[k] = std::move(found);
                if (!ec && !--*left) then(std::move(*rows));
            }));
    });
}

// ---- deleting

void object_rows::erase_all(std::uint32_t space, std::function<void(bool)> then) {
    if (!file_.exists()) return then(true);
    erase_page(space, ++erasings_[space], then);
}

void object_rows::erase_page(std::uint32_t space, std::uint64_t erasing, std::function<void(bool)> const& then) {
    if (erasings_[space] != erasing) return;
    // Stop deleting if the file has failed. The file may still record an unfinished join that needs these rows.
    if (file_.error()) return then(false);
    // Wait for the queued writes first, because a listing would miss their rows.
    if (!none()) return wait([=, this] { erase_page(space, erasing, then); });
    file_->list({space, 0, -1, 512, 1 << 20, false}, file_.answer([=, this](auto ec, list_page const& page) {
        if (erasings_[space] != erasing) return;
        if (ec || file_.error() || page.items.empty()) return then(!ec && !file_.error());
        auto left = std::make_shared<std::size_t>(page.items.size());
        auto erased = [=, this](write_result const& r) {
            if (r.error) {
                *left = 0;
                then(false);
            } else if (*left && --*left == 0)
                erase_page(space, erasing, then);
        };
        for (auto& i : page.items) write_other(erase_write{{space, i.type, i.hash, i.key}}, erased);
    }));
}

} // namespace dunlin
