// Index query: a planned query with the names of its type and fields, so that any place can answer it.
#pragma once
#include "../space/core/index/query_plan.hpp"

namespace dunlin::sharding {

/// Names an index on all nodes.
struct index_name {
    std::string type;
    std::vector<std::string> fields, filters{};
    bool is_counted = false;
    row_origin origin = row_origin::index;
    std::shared_ptr<examination const> examined{}; // at the caller
    std::string examined_bytes{};                  // at a holder

    static index_name of(struct_ops const& type, index_shape const& shape, row_origin origin);
    /// The reverse.
    index_shape shape_in(struct_ops const& declared) const;
};
/// For a transaction. Without a pin, the answer has the present objects, and says for which time it holds.
struct query_moment {
    std::uint64_t pin = 0;    // see lib/space/features/past_states.hpp
    std::int64_t time_ms = 0; // 0: that of the holder
};
struct index_query {
    static constexpr auto name = "dunlin.rows";
    index_name index;
    index_range range; // `skip` is not sent
    std::optional<query_moment> moment{};

    std::string bytes() const;
    static index_query read(bytes_view bytes);
};

} // namespace dunlin::sharding
