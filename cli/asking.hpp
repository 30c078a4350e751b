// Asking: the program `dunlin` connects to a node with the key that the user names, and shows the node's answer.
#pragma once
#include <dunlin/net/key.hpp>
#include <dunlin/net/mesh/tool.hpp>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace cli {

struct wrong_arguments {
    std::string what;
};

struct key_source {
    std::string option, file; // the option or variable that named the key file; `file` is empty if none did

    std::string text() const;
    std::optional<dunlin::cluster_key> read() const;
};
/// Removes `--key-file FILE` from the arguments and returns it. Without this option, uses DUNLIN_KEY_FILE.
key_source key_of(std::vector<std::string>& words);

/// Asks the node and returns its answer. Gives up after a minute, in case the node hangs. Throws system_error, whose
/// message names the address or the key.
dunlin::tool_reply ask(std::string const& address, key_source const& source, std::vector<std::string> words);
/// Asks the node a series of questions, beginning with `words`. `next` gets each answer and returns the next question,
/// or an empty one to stop. Waits at most a minute for each answer.
void ask_on(std::string const& address, key_source const& source, std::vector<std::string> words,
            std::function<std::vector<std::string>(dunlin::tool_reply const&)> next);

/// Prints the answer and returns the exit status. An error goes to standard error, with `asked` as a prefix.
int print(dunlin::tool_reply const& answer, std::string const& asked);

} // namespace cli
