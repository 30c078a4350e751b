// Tool changes: the answers to a tool whose change comes too late, or was made and is not confirmed.
// Threads  These functions only compute.
#pragma once
#include "../../net/mesh/tool.hpp"

namespace dunlin {

/// So long a node waits for a holder on behalf of a tool. The tool itself waits a minute.
constexpr std::chrono::seconds tool_patience{30};

/// Nothing if a change may still be made after it has waited so long.
inline std::optional<tool_reply> refusal_after(std::chrono::nanoseconds waited) {
    if (waited < tool_patience) return std::nullopt;
    return tool_reply{
        true, "the object was not ready within 30 s, so nothing was changed; see `dunlin status`, and try again"};
}

inline tool_reply unconfirmed_change(boost::system::error_code why) {
    return {true,
            "the change was made, but may not be saved; read the object before you repeat it (" + why.message() + ")"};
}

} // namespace dunlin
