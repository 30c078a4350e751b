// Joining: lets a call of a node or a space become part of the transaction whose function awaits it. Private to lib.
//
// Only scopes from query_scope::of_program() do that. Those that dunlin makes for its own reads do not, although they
// are awaited by the same coroutine.
#pragma once
#include "../call/transaction_mark.hpp"
#include "../query_builder.hpp"

namespace dunlin::service {

/// What a call does. That matters for an ordinary type: a query may follow a reference to a transactional one, and the
/// transaction refuses each write that it cannot make itself.
enum class use : std::uint8_t { fetch, query, write };

inline bool may_join(query_scope const& in) { return in.is_of_program() && transaction_mark::now(); }

/// The same, if the transaction must check what is read of this type.
bool must_join(query_scope const& in, struct_ops const& type);

///@{
/// `awaited_on` is the executor of the caller.
query_scope joined(query_scope const& in, any_io_executor const& awaited_on, struct_ops const& type, use for_use);
query_body joined(query_body const& query, any_io_executor const& awaited_on);
///@}

///@{
/// The same for the calling coroutine. Await these only if may_join(). A coroutine that stays outside first leaves the
/// handler of the transaction, where its changes would be refused.
awaitable<void> join(query_scope& in, struct_ops const& type, use for_use);
awaitable<void> join(query_builder& query, use for_use = use::query);
awaitable<void> join(query_body& query);
///@}

/// For a call with a token: `make` gets the query of the caller that starts it.
template <class Make> auto joining_call(query_body query, Make make) -> decltype(make(query)) {
    return [query = std::move(query), make](auto who) {
        auto const start = make(joined(query, who->executor()));
        start(std::move(who));
    };
}

} // namespace dunlin::service
