// Shard answers: what a holder runs for the queries and watches that cover all shards (shard_queries.hpp). The values
// are those of sharding::encoded():
//
//   dunlin.count    key_question                 -> u count
//   dunlin.keys     key_question, u limit        -> batch; a value is the object as JSON, or empty
//   dunlin.rows     index_name, index_range      -> batch
//   dunlin.object   s type, s key                -> s JSON, or null
//   dunlin.types                                 -> list of names
//   dunlin.fields   s type                       -> s JSON, see lib/schema/shapes.hpp
//   dunlin.usage    s type, i after              -> s JSON, see lib/space/usage.hpp; an empty type means all
//   dunlin.reach    s token, i milliseconds      -> nothing
//   dunlin.pages    index_name, index_range      -> a stream of batches: the present rows, and each different page
//   dunlin.changes  s type                       -> a stream of batches: an empty one, then one row for each change.
//                                                   Its value is not empty if the object was erased
#pragma once
#include "../index/index_page.hpp"
#include "offers.hpp"

namespace dunlin::sharding {

struct key_question {
    std::string type, prefix, after;
    bool with_objects = false;

    std::string bytes(std::uint64_t limit) const;
};

/// Names an index on all nodes.
struct index_name {
    std::string type;
    std::vector<std::string> fields;

    /// `skip` is not sent.
    std::string bytes(index_range const& range) const;
};

/// Some rows of one shard.
struct batch {
    index_page page;
    bool has_more = false;

    std::string bytes() const;
    static batch read(bytes_view bytes);
};

void offer_answers(offers& to);

} // namespace dunlin::sharding
