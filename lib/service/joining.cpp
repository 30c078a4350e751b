#include "joining.hpp"
#include "../space/space_body.hpp"
#include "place.hpp"
#include <boost/asio/post.hpp>

namespace dunlin::service {

bool must_join(query_scope const& in, struct_ops const& type) { return may_join(in) && type.is_transactional(); }

query_scope joined(query_scope const& in, any_io_executor const& awaited_on, struct_ops const& type, use for_use) {
    auto const alone = in.within(nullptr);
    auto const* const mark = transaction_mark::of(awaited_on);
    if (!mark) return alone;
    auto const beside = in.storage().beside(in);
    if (!mark->running->is_at_node_of(beside)) return alone;
    if (type.is_transactional()) return in.within(mark->running);
    if (for_use == use::write) return in.within(mark->running);
    if (in.executor() != mark->running->executor()) return alone;
    return for_use == use::query ? in.within(mark->running).for_type(type) : alone;
}

query_body joined(query_body const& query, any_io_executor const& awaited_on) {
    return query.in(joined(query.scope(), awaited_on, query.type(), use::query));
}

awaitable<void> join(query_scope& in, struct_ops const& type, use for_use) {
    any_io_executor const own = co_await boost::asio::this_coro::executor;
    if (!transaction_mark::of(own)) co_await boost::asio::post(own, boost::asio::use_awaitable);
    in = joined(in, own, type, for_use);
}

awaitable<void> join(query_builder& query, use for_use) {
    any_io_executor const own = co_await boost::asio::this_coro::executor;
    if (!transaction_mark::of(own)) co_await boost::asio::post(own, boost::asio::use_awaitable);
    query.move_to(joined(query.scope(), own, query.type(), for_use));
}

awaitable<void> join(query_body& query) {
    any_io_executor const own = co_await boost::asio::this_coro::executor;
    query = joined(query, own);
}

} // namespace dunlin::service
