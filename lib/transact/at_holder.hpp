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

struct fetched_object {
    writer_id common;
    std::string state;
    std::string lines; // all of the schema, if the caller lacks some
};
struct fetch_request {
    std::uint64_t position = 0;
    std::string type, key;
    std::uint64_t known_lines = 0;
    std::uint64_t pin = 0; // of a report
};
awaitable<fetched_object> fetch_object(space main, query_scope in, fetch_request r);
/// The same for a space on the executor of the node, if nothing must wait.
std::optional<fetched_object> fetch_at_once(space const& here, deciding::commit_feed& feed, fetch_request const& r);
/// True if such a space has all commits up to the position.
bool is_at_position(space const& here, deciding::commit_feed& feed, std::uint64_t position);

enum class pin_action : std::uint8_t { pin, cut, unpin };
/// action, id, and for a cut: the hash of the writer, and the number -> nothing. See past_states.hpp
extern rules::step const pin_step;
/// position, whether it waits for the disk -> nothing. The next receipt of the space then covers these commits.
/// The other holders of a shard get a second to apply them, because the next read may go to any
extern rules::step const show_step;

/// Makes the queries of the scope wait for the position. Await it on the executor of `in`.
awaitable<void> at_position(query_scope& in, std::uint64_t position, std::string type);
/// Call it after all other functions were offered.
void offer_steps(sharding::offers& to);

/// Ends the direct changes of a type, and lets transactions begin when all holders have them. It can be repeated.
awaitable<void> make_transactional(space main, query_scope in, std::string type);

} // namespace dunlin::transacting
