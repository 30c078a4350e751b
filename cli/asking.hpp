// Asking: the program `dunlin` connects to a node with the key that the user names, and shows the node's answer.
#pragma once
#include <boost/json/value.hpp>
#include <dunlin/net/key.hpp>
#include <dunlin/net/mesh/tool.hpp>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace cli {

struct wrong_arguments {
    std::string what;
};

struct key_source {
    std::string option, file; // the option or variable that named the key file; `file` is empty if none did
    std::string folder{};     // of the workers that have this key; they are reached through its sockets

    std::string text() const;
    std::vector<dunlin::cluster_key> read() const;
};

/// Throws unless all words can be sent to a node.
void require_utf8(std::vector<std::string> const& words);

/// A link to one node, for any number of questions. It is opened by the first.
class connection {
public:
    connection(std::string address, key_source key);
    ~connection();

    std::string const& address() const { return address_; }
    /// Gives up after a minute. Throws system_error, whose message names the address or the key.
    dunlin::tool_reply ask(std::vector<std::string> const& words);
    /// Like ask(), but an error of the node is thrown too, as runtime_error.
    std::string text(std::vector<std::string> const& words);
    boost::json::value json(std::vector<std::string> const& words);

private:
    struct link;
    std::string address_;
    key_source key_;
    std::unique_ptr<link> link_;

    void connect();
    /// If the node has refused the question because of its type, lets the answer name the types that exist.
    void explain_unknown_type(std::vector<std::string> const& question, dunlin::tool_reply& answer);
};

/// Asks one question over a connection of its own.
dunlin::tool_reply ask(std::string const& address, key_source const& source, std::vector<std::string> words);
/// Asks the node a series of questions, beginning with `words`. `next` gets each answer and returns the next question,
/// or an empty one to stop.
void ask_on(std::string const& address, key_source const& source, std::vector<std::string> words,
            std::function<std::vector<std::string>(dunlin::tool_reply const&)> next);

/// Prints the answer and returns the exit status. An error goes to standard error, with `asked` as a prefix.
int print(dunlin::tool_reply const& answer, std::string const& asked);

} // namespace cli
