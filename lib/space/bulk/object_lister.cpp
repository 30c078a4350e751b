#include "object_lister.hpp"
#include "../../../net/explain.hpp"
#include "../context/stuck_join.hpp"

namespace dunlin {

/// The page that goes with an error.
static objects_page last_page(std::int64_t after) {
    objects_page none;
    none.last = after;
    none.end = true;
    return none;
}

void object_lister::list(object_type* type, std::int64_t after, std::size_t limit, object_page done) {
    begin({0, type, after, limit, {}},
          [done = std::move(done)](auto ec, objects_page const& page) { done(ec, page.objects, page.last, page.end); });
}

void object_lister::list(object_type& type, key_range range, std::size_t limit, page_taker done) {
    begin({0, &type, -1, limit, std::move(range)}, std::move(done));
}

void object_lister::open(object_type& type, std::int64_t after, std::size_t limit, page_taker done) {
    begin({0, &type, after, limit, {}, true}, std::move(done));
}

void object_lister::begin(request r, page_taker done) {
    thread_check::scope inside(context_.threads());
    auto& executor = context_.setup.executor;
    // The node itself can still read a space that is shut out. space::when_synced() refuses the program.
    if (auto why = context_.ended(); why == node_errc::forked || context_.is_stopped())
        return boost::asio::post(executor,
                                 [done = std::move(done), why = owned_error(why)] { done(why, last_page(-1)); });
    if (turns_.in_atomic()) { // a page begins with the end of the running turn
        auto again = [this, r, done = std::move(done)] { begin(r, done); };
        return boost::asio::post(executor, while_alive(context_.life(), std::move(again)));
    }
    waiting_.emplace(r.number = ++requests_, std::move(done));
    read(r);
}

void object_lister::read(request const& r) {
    if (!file_.exists()) return complete(r, no_rows);
    turns_.seal();
    if (file_.error()) return fail(r, file_.error());
    if (context_.state.is(rows_stage::mismatched)) return fail(r, node_errc::object_unknown);
    if (is_join_stuck(context_.state, file_))
        return context_.post([this, r] { fail(r, explained(store_errc::disk_full, context_.setup.file)); });
    if (context_.state.is_rebuilding()) return objects_.rows().wait([this, r] { read(r); });
    // Free memory now, because pending deltas cannot be written to rows while a page is being read.
    objects_.make_room();
    auto query = pages_.rows_for(r.type, r.after, r.limit);
    query.by_key = r.by_key;
    auto const arrived = [this, r](auto ec, list_page const& rows) {
        if (ec) return fail(r, ec);
        context_.state.is_rebuilding() ? read(r) : complete(r, rows);
    };
    objects_.rows().read_page(std::move(query), arrived, true);
}

void object_lister::complete(request const& r, list_page const& rows) {
    turns_.seal();
    if (r.opens) return open_page(r, rows);
    answer(r, r.by_key ? pages_.objects(*r.type, *r.by_key, r.limit, rows)
                       : pages_.objects(r.type, r.after, r.limit, rows));
}

void object_lister::open_page(request const& r, list_page const& rows) {
    std::vector<object*> pinned;
    auto const take = [&](std::string const& key, std::uint64_t hash, object_state const& row) {
        auto* o = objects_.find(*r.type, key);
        if (!o && (o = objects_.take_row(*r.type, key, hash, row))) o->is_passing = true;
        if (o) objects_.pin(*pinned.emplace_back(o));
        return o;
    };
    for (auto const& row : rows.items)
        if (row.object.is == row_presence::present) take(row.key, row.hash, row.object);
    auto page = pages_.objects(r.type, r.after, r.limit, rows);
    // Only the objects without a row are still copies, which the page owns.
    for (auto& o : page.objects)
        if (o.use_count()) o = {std::shared_ptr<object>(), take(o->key, o->hash, {})};
    page.whole = std::erase(page.objects, nullptr) == 0 && page.whole;
    answer(r, page);
    for (auto* const o : pinned) objects_.unpin(*o);
}

void object_lister::answer(request const& r, objects_page const& page) {
    for (auto& name : page.damaged) objects_.set_unknown(*name.type, name.key);
    if (page.has_nameless) gossip_.want_state();
    auto ec = page.whole ? boost::system::error_code() : node_errc::object_unknown;
    if (auto done = waiting_.extract(r.number)) done.mapped()(ec, page);
}

void object_lister::fail(request const& r, boost::system::error_code why) {
    if (auto done = waiting_.extract(r.number)) done.mapped()(why, last_page(r.after));
}

void object_lister::stop() {
    for (auto& waiting : std::exchange(waiting_, {}))
        boost::asio::post(context_.setup.executor,
                          [done = std::move(waiting.second), why = context_.stop_reason] { done(why, last_page(-1)); });
}

void object_lister::list_states(std::int64_t after, std::size_t limit, std::function<void(state_page&&)> then) {
    auto states = [this, after, limit, then = std::move(then)](boost::system::error_code ec, list_page const& rows) {
        if (ec) return then({});
        turns_.seal();
        auto page = pages_.states(after, limit, rows);
        if (!page.whole) gossip_.want_state();
        then(std::move(page));
    };
    if (!file_.exists()) return states({}, no_rows);
    objects_.rows().read_page({0, 0, after, limit, state_sender::piece_bytes, true}, std::move(states));
}

} // namespace dunlin
