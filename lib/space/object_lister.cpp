#include "object_lister.hpp"
#include "../error.hpp"

namespace dunlin {

void object_lister::list(object_type* type, std::int64_t after, std::size_t limit, object_page done) {
    waiting_.emplace(++requests_, std::move(done));
    read({requests_, type, after, limit});
}

void object_lister::read(request const& r) {
    if (!rows_) return complete(r, no_rows);
    host_.end_running_turn();
    if (auto why = host_.rows_error()) return fail(r, why);
    if (host_.rebuilding()) return host_.when_rows_have_moved([this, r] { read(r); });
    // Free memory now, because pending deltas cannot be written to rows while a page is being read.
    host_.make_room();
    rows_->read_page(pages_.rows_for(r.type, r.after, r.limit), [this, r](auto ec, list_page const& rows) {
        if (ec) return fail(r, ec);
        host_.rebuilding() ? read(r) : complete(r, rows);
    });
}

void object_lister::complete(request const& r, list_page const& rows) {
    host_.end_running_turn();
    auto page = pages_.objects(r.type, r.after, r.limit, rows);
    for (auto& name : page.damaged) host_.now_unknown(*name.type, name.key);
    if (page.has_nameless) host_.want_state();
    auto ec = page.whole ? boost::system::error_code() : node_errc::object_unknown;
    if (auto done = waiting_.extract(r.number)) done.mapped()(ec, page.objects, page.last, page.end);
}

void object_lister::fail(request const& r, boost::system::error_code why) {
    if (auto done = waiting_.extract(r.number)) done.mapped()(why, {}, r.after, true);
}

std::vector<object_page> object_lister::stop() {
    std::vector<object_page> all;
    for (auto& [number, done] : std::exchange(waiting_, {})) all.push_back(std::move(done));
    return all;
}

void object_lister::list_states(std::int64_t after, std::size_t limit, std::function<void(state_page&&)> then) {
    auto states = [this, after, limit, then = std::move(then)](boost::system::error_code ec, list_page const& rows) {
        if (ec) return then({});
        host_.end_running_turn();
        auto page = pages_.states(after, limit, rows);
        if (!page.whole) host_.want_state();
        then(std::move(page));
    };
    if (!rows_) return states({}, no_rows);
    rows_->read_page({0, 0, after, limit, state_sender::piece_bytes, true}, std::move(states));
}

} // namespace dunlin
