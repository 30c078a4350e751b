// Earlier changes: the changes that a client has made before, perhaps at other nodes. The client names them by tokens
// (receipt::token), and its request waits until this node has them.
// Bounds   A request has at most 64 tokens in its query, and 128 with those of its header.
#pragma once
#include "../key_query.hpp"
#include "target.hpp"

namespace dunlin::web {

inline constexpr std::string_view token_field = "Dunlin-Token";

class earlier_changes {
    std::string tokens_; // separated by commas
    std::optional<std::chrono::milliseconds> deadline_;

public:
    /// Takes the parameters `reach` and `deadline`. `more` has further tokens. Sets t.why() if something is wrong.
    earlier_changes(target& t, std::string_view more);

    bool empty() const { return tokens_.empty(); }
    std::string const& tokens() const { return tokens_; }
    /// How long each wait of the request may take.
    std::chrono::milliseconds deadline() const { return deadline_.value_or(std::chrono::seconds(10)); }
    bool has_deadline() const { return deadline_.has_value(); }
    /// Keeps only the tokens of this space, and returns the others.
    std::string split_off_others(std::string_view space);
    /// Call it on the executor of the space.
    awaitable<void> wait(query_scope in) const;
};

} // namespace dunlin::web
