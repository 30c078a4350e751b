// Text requests: the reads and watches of a text with its version (shown_text.hpp).
#pragma once
#include "feed.hpp"
#include "shown_text.hpp"
#include "target.hpp"

namespace dunlin::web {

struct text_query {
    std::string path;
    std::optional<std::string> since; // if set, the client gets edits in place of the whole text
    text_unit unit = text_unit::utf16;

    /// Takes the parameters `text`, `since` and `unit`. Sets t.why() if one is wrong.
    explicit text_query(target& t);
};

/// `deadline` limits the wait for the version `since`.
std::unique_ptr<feed> feed_of_text(any_objects const& in, target const& t, text_query const& q,
                                   std::chrono::milliseconds deadline);

/// Waits until this node has all that the version includes. Call it on the executor of the space.
awaitable<void> until_arrived(space const& in, any_ref const& object, shown_text& version,
                              std::chrono::milliseconds deadline);

} // namespace dunlin::web
