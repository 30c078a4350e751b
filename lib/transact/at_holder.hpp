// At the holder: what a transaction does where its objects are. Each read first waits until the space has all commits
// up to the position of the transaction. It may show later ones, but then the transaction has a conflict anyway.
#pragma once
#include "../decide/commit_feed.hpp"
#include "../service/rules/steps.hpp"

namespace dunlin::transacting {

/// Await it on the executor of the space. Returns its common writer.
awaitable<writer_id> reach_position(space here, std::uint64_t position);
/// Throws unless transactions can use the type in this space. It marks a type that is new there.
void admit_type(space_body& here, std::string const& type);
void require_no_older_node(space_context const& main);

/// position, type, key, the lines that the caller has -> writer, state, all lines if there are more
extern rules::step const fetch_step;
/// position, whether it waits for the disk -> nothing. The next receipt of the space then covers these commits
extern rules::step const show_step;

/// Makes the queries of the scope wait for the position. Await it on the executor of `in`.
awaitable<void> at_position(query_scope& in, std::uint64_t position, std::string type);
/// Call it after all other functions were offered.
void offer_steps(sharding::offers& to);

/// Ends the direct changes of a type, and lets transactions begin when all holders have them. It can be repeated.
awaitable<void> make_transactional(space main, query_scope in, std::string type);

} // namespace dunlin::transacting
