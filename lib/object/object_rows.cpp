#include "object_rows.hpp"

namespace dunlin {

void object_rows::moved() {
    for (auto& w : take_waiting()) host_.later(std::move(w));
}

// ---- writing

/// The store may have opened a failed file again before the space has written the entries that the file lacks. No row
/// may get ahead of these entries, so the write is cancelled then.
template <class F> void object_rows::submit(store_write write, F then) {
    if (!host_.has_lost_file()) return file_->write(std::move(write), answer_.to(std::move(then)));
    host_.later(
        [then = std::move(then)] { then(write_result{make_error_code(boost::system::errc::operation_canceled)}); });
}

void object_rows::write(store_write write, write_handler then) {
    ++writes_;
    submit(std::move(write), [this, then = std::move(then)](write_result const& r) {
        write_is_answered();
        then(r);
    });
}

/// The object must not be loaded until this write is done. The store answers loads before it does queued writes, so a
/// load would find the old row.
void object_rows::write_cold(type_and_key const& name, store_write write, write_handler then) {
    begin(name);
    ++writes_;
    submit(std::move(write), [this, name, then = std::move(then)](write_result const& r) {
        write_is_answered();
        then(r);
        cold_row_is_written(name);
    });
}

void object_rows::write_is_answered() {
    if (--writes_ == writes_wanted / 2) moved();
}

void object_rows::cold_row_is_written(type_and_key const& name) {
    auto is = end(name);
    if (is == row::being_written) return;
    if (is == row::wanted) host_.load(*name.type, name.key);
    moved();
    host_.make_room();
    host_.take_in_again();
}

void object_rows::write_other(store_write write, write_handler then) {
    begin();
    submit(std::move(write), [this, then = std::move(then)](write_result const& r) {
        if (end()) moved();
        then(r);
    });
}

void object_rows::when_written(std::function<void()> then) {
    if (host_.has_lost_file()) return;
    if (none()) return then();
    wait([this, then = std::move(then)] { when_written(then); });
}

// ---- reading

void object_rows::read_page(list_query query, page_reader then) {
    begin_page();
    read_after_writes(query, then);
}

void object_rows::read_after_writes(list_query query, page_reader const& then) {
    if (has_objects() && !host_.has_lost_file()) return wait([this, query, then] { read_after_writes(query, then); });
    query.space = host_.readable_space();
    list(query, [this, then](auto ec, list_page&& rows) {
        then(ec, std::move(rows));
        // End the page only after `then` has run, because `then` needs the pending deltas to be still in memory.
        end_page();
        moved();
        host_.make_room();
    });
}

void object_rows::list(list_query query, page_reader then) { file_->list(query, answer_.to(std::move(then))); }

void object_rows::load(std::vector<object_name> const& names, std::function<void(std::vector<object_state>&&)> then) {
    when_written([this, names, then = std::move(then)] {
        auto rows = std::make_shared<std::vector<object_state>>(names.size());
        auto left = std::make_shared<std::size_t>(names.size());
        for (std::size_t k = 0; k < names.size(); ++k)
            file_->load(names[k], answer_.to([then, rows, left, k](auto ec, object_state&& found) {
                (*rows)[k] = std::move(found);
                if (!ec && !--*left) then(std::move(*rows));
            }));
    });
}

// ---- deleting

void object_rows::erase_all(std::uint32_t space, std::function<void(bool)> then) {
    if (!file_) return then(true);
    erase_page(space, ++erasings_[space], then);
}

void object_rows::erase_page(std::uint32_t space, std::uint64_t erasing, std::function<void(bool)> const& then) {
    if (erasings_[space] != erasing) return;
    // Stop deleting if the file has failed. The file may still record an unfinished join that needs these rows.
    if (host_.has_lost_file()) return then(false);
    // Wait for the queued writes first, because a listing would miss their rows.
    if (!none()) return wait([=, this] { erase_page(space, erasing, then); });
    file_->list({space, 0, -1, 512, 1 << 20, false}, answer_.to([=, this](auto ec, list_page const& page) {
        if (erasings_[space] != erasing) return;
        if (ec || host_.has_lost_file() || page.items.empty()) return then(!ec && !host_.has_lost_file());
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
