// Text requests: the reads, watches and edits of a text with its version (shown_text.hpp).
#pragma once
#include "../service/write_request.hpp"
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

/// Gets the path at which the text is now, and throws if it must not be edited there.
using move_check = std::function<awaitable<void>(std::vector<std::string> path)>;
/// The change of `r` for the edit in `body`. A version follows its list element, so the text may have left `path`. Then
/// `may_move` is asked, unless it is null. Use the result on the executor of the space.
service::own_edit edit_of_text(space const& in, service::write_request const& r, std::string const& path,
                               std::string_view body, move_check may_move);

} // namespace dunlin::web
