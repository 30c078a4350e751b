// Tool: lets a program such as `dunlin` ask a running node questions, over a link of its own. A tool is not a member of
// the cluster, and changes nothing itself.
//
// A question is a `tool_request` message with JSON. `from` is the first byte of the answer that the tool wants:
//   {"ask":["get","player","alice"],"from":0}
// The node replies with a `tool_answer` message. It has the size of the whole text, and the page that begins at `from`:
//   answer 5242880\n{"name":...
//   error 26\nthere is no such type
//
// A question above 64 KiB is sent in pieces. Each begins with `+`, and is answered with `+`. The last begins with `=`.
//
// The node keeps the text while the tool gets it page by page, so the pages fit together even if the data changes.
// Threads Used only on one executor.
// Errors  Errors of the link are thrown. An error of the node is returned as an answer.
#pragma once
#include "../key.hpp"
#include "../system/seams.hpp"
#include <functional>
#include <optional>

namespace dunlin {

struct tool_reply {
    bool failed = false;
    std::string text; // JSON, or an error message for people if `failed` is set
};

/// The error text for a question that the node lacks. A later release may add questions, and keep its protocol number.
constexpr char unknown_question[] = "this node does not know that question; use the program `dunlin` of its release";

namespace tool_bounds {
constexpr std::size_t page_bytes = 1u << 20;
constexpr std::size_t question_bytes = 16u << 20;
} // namespace tool_bounds

/// `words` are the question and its arguments: {"get", "player", "alice"}.
awaitable<tool_reply> ask_node(seams const& world, std::string address, identity own, std::optional<cluster_key> key,
                               std::vector<std::string> words);

/// Asks one question after the other. `next` gets each answer and returns the next question, or an empty one to stop.
awaitable<void> ask_on(seams const& world, std::string address, identity own, std::optional<cluster_key> key,
                       std::vector<std::string> words, std::function<std::vector<std::string>(tool_reply const&)> next);

/// A link of a tool, for a caller that decides itself when to ask. Destroying it closes the link.
struct questioner;
awaitable<std::shared_ptr<questioner>> connect_tool(seams const& world, std::string address, identity const& own,
                                                    std::optional<cluster_key> const& key);
awaitable<tool_reply> whole_answer(questioner& tool, std::vector<std::string> words);
awaitable<void> close_tool(questioner& tool);

/// One page of an answer, as a node sends it. It begins at the byte `from` of the text.
std::string write_page(tool_reply const& whole, std::size_t from);

} // namespace dunlin
