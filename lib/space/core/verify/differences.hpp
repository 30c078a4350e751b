// Differences: the objects in which a space differs from that of a peer, and the text of the alarm about them.
// Size  It counts all objects, and keeps the names of the first 100.
#pragma once
#include "../../../../net/wire/message.hpp"

namespace dunlin {

struct differences {
    static constexpr std::size_t named_max = 100, named_in_alarm = 5;
    enum class kind : std::uint8_t { content, only_here, only_there };
    struct item {
        std::string type, key;
        kind is = kind::content;
    };
    std::uint64_t count = 0;
    std::vector<item> named;

    /// Adds the objects that only one of the lists has, or that have different digests in them.
    void add(std::vector<object_digest> const& here, std::vector<object_digest> const& there);
    std::string alarm_text(std::string_view space, node_id const& peer) const;
};

/// The words for people, such as "missing here".
char const* text_of(differences::kind k);

/// The outcome of a round of comparisons with one peer.
struct comparison_result {
    /// Why the round has ended before its last page.
    enum class obstacle : std::uint8_t { none, no_answer, unreadable_here, unreadable_there, not_level, link_ended };
    node_id peer{};
    differences found;
    std::uint64_t objects = 0; // compared so far
    std::uint64_t from = 0;    // the first hash that is not compared yet
    bool has_ended = false;
    obstacle stopped_by = obstacle::none;
};

/// A sentence for the operator, which says what is wrong and what to do.
char const* text_of(comparison_result::obstacle o);

} // namespace dunlin
