#include "threaded_query.hpp"
#include "threads/node_thread.hpp"

namespace dunlin {

namespace blocking {

namespace {
/// It needs the lock.
query_builder as_called(node_thread const& at, query_builder query) {
    query.move_to(in_transaction(at, query.scope()));
    return query;
}

query_body body_of(node_thread const& at, query_builder const& query) {
    return as_called(at, query.with_order()).body();
}

awaitable<std::vector<pinned>> next_snapshots(query_body query, std::shared_ptr<iteration_place> place) {
    auto reading = wait_for<void(boost::system::error_code, opened_objects)>(boost::asio::use_awaitable,
                                                                             query.next_objects(place));
    auto found = co_await std::move(reading);
    auto all = found.take();
    for (auto& one : all) freeze(one);
    std::erase_if(all, [](pinned const& one) { return one.is_empty(); });
    co_return all;
}
} // namespace

index_page rows_of(link const& db, query_builder const& query) {
    auto const at = db.get();
    return at->result([&] { return body_of(*at, query).reading_complete(); });
}

std::shared_ptr<loaded_page> page_of(link const& db, query_builder const& query) {
    auto const at = db.get();
    return at->result([&] { return load_shared_page(body_of(*at, query)); });
}

std::size_t count_of(link const& db, query_builder const& query) {
    auto const at = db.get();
    if (!query.has_all()) return at->result([&] { return body_of(*at, query).counting(); });
    return at->result(
        [&] { return key_query(in_transaction(*at, query.scope()), query.type()).count(boost::asio::use_awaitable); });
}

pinned first_of(link const& db, query_builder const& query) {
    auto const at = db.get();
    return at->result([&] { return first_object(as_called(*at, query)); }, [](pinned* one) { freeze(*one); });
}

struct cursor::state {
    link db;
    query_builder query;
    std::shared_ptr<iteration_place> place{};
    std::vector<pinned> batch{};
    std::size_t taken = 0;
};

cursor::cursor(link const& db, query_builder const& query) : state_(std::make_shared<state>(state{db, query})) {}

pinned cursor::next() {
    auto& s = *state_;
    while (s.taken == s.batch.size()) {
        if (s.place && !s.place->left) return {};
        auto const at = s.db.get();
        s.batch = at->result([&] {
            auto const body = as_called(*at, s.query).body_for_loop();
            if (!s.place) s.place = body.begin_iteration();
            return next_snapshots(body, s.place);
        });
        s.taken = 0;
    }
    return std::move(s.batch[s.taken++]);
}

} // namespace blocking

key_page threaded_keys::read() const {
    auto const at = db_.get();
    return at->result([&] { return keys_.in(in_transaction(*at, keys_.scope())).read(boost::asio::use_awaitable); });
}

std::size_t threaded_keys::count() const {
    auto const at = db_.get();
    return at->result([&] { return keys_.in(in_transaction(*at, keys_.scope())).count(boost::asio::use_awaitable); });
}

} // namespace dunlin
