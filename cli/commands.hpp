// Commands: what the program `dunlin` can do. Each function gets its checked arguments, and returns the exit status.
#pragma once
#include "asking.hpp"
#include <map>

namespace cli {

struct call {
    std::vector<std::string> words;
    std::multimap<std::string, std::string, std::less<>> options; // by their names, such as "--space"
    key_source key;
    std::vector<std::string> other_workers; // their addresses, if the user has named a Python folder
    bool wants_json = true;                 // standard output is no terminal, or the user has said --json

    bool has(std::string_view option) const { return options.contains(option); }
    std::string option(std::string_view name, std::string usual = {}) const {
        auto const [first, end] = options.equal_range(name);
        return first == end ? std::move(usual) : std::prev(end)->second;
    }
    std::uint64_t number(std::string_view name, std::uint64_t usual, std::uint64_t least, std::uint64_t most) const;
    /// The value of an option that has a few possible values. Empty if it was not given.
    std::string choice(std::string_view name, std::vector<std::string> const& possible) const;
    std::string word(std::size_t k) const { return k < words.size() ? words[k] : std::string(); }
    std::string space() const { return option("--space", "main"); }
    connection connect() const { return {words.at(0), key}; }
};

struct command_option {
    char const *name, *value, *help; // `value` is null for a switch
};

enum command_trait : std::uint8_t {
    reads_files = 1,     // it also takes the files of stopped nodes
    shows_one_node = 2,  // each node gives another answer
    changes_one_node = 4 // so the user must choose among the workers of a folder
};

struct command {
    std::string name; // one word, or two
    char const *arguments, *summary;
    std::size_t least, most; // arguments, with the address
    int (*run)(call const&);
    std::vector<command_option> options{};
    char const* more = ""; // for its own help
    unsigned traits = 0;

    bool takes_address() const { return std::string_view(arguments).starts_with("ADDRESS"); }
};
std::vector<command> const& commands();

/// True if the word has the form host:port.
bool looks_like_address(std::string const& word);
/// True if the word names a file or a folder, and not a node. Throws if it looks like neither.
bool is_file(std::string const& word);

// cluster.cpp
struct cluster_node {
    std::string id, address;
    bool answers = false; // the asked node reaches it
    bool has_file = false;
};
/// The nodes of the cluster, with the asked one first.
std::vector<cluster_node> ask_for_nodes(connection& node);
int new_key(call const& c);
int status(call const& c);
int members(call const& c);
int schema(call const& c);
int remove_member(call const& c);
int purge(call const& c);
// join.cpp, leave.cpp
int join(call const& c);
int leave(call const& c);
// decisions.cpp
int decisions(call const& c);
int force_decisions(call const& c);
int trust_files(call const& c);
int jobs(call const& c);
int retry_job(call const& c);
int start_jobs(call const& c);
// spaces.cpp
int list_spaces(call const& c);
int restore_space(call const& c);
int drop_space(call const& c);
// shards.cpp
int shards(call const& c);
int list_sharded(call const& c);
int set_copies(call const& c);
int drop_sharded(call const& c);
int refound_shards(call const& c);
int drain(call const& c);
/// What `dunlin shards list` has about the sharded space that the second argument names. Throws if there is none.
boost::json::object ask_about_sharded(connection& node, call const& c);
/// Waits while holders of that space are away only because their removal has not ended. Throws after a minute.
void await_removed_holders(connection& node, call const& c);
// transfer_commands.cpp
int copy_type(call const& c);
int restore_shards(call const& c);
int adopt_strays(call const& c);
// health.cpp
int health(call const& c);
// objects.cpp
int get(call const& c);
int set(call const& c);
int watch(call const& c);
int erase(call const& c);
int make_transactional(call const& c);
// listings.cpp
int list(call const& c);
int count(call const& c);
int sizes(call const& c);
// queries.cpp
int query(call const& c);
int list_indexes(call const& c);
int drop_index(call const& c);
/// Prints a table of the member `indexes` of a status.
void print_indexes(boost::json::value const& all);
/// Lets the node check its indexes, and says the result on standard error. Null if it has none.
boost::json::value check_indexes(connection& node);
// backup.cpp, restore.cpp, revert.cpp, export.cpp, import.cpp
int backup(call const& c);
int verify_file(call const& c);
int restore(call const& c);
int revert(call const& c);
int export_objects(call const& c);
int import_objects(call const& c);
/// Checks or writes lines of an export. Returns how many objects it has created, or throws.
std::uint64_t import_exported(call const& c, std::string const& file, char const* how);
// classes.cpp
int write_classes(call const& c);
// serve.cpp
int serve(call const& c);
// completion.cpp
int completion(call const& c);

} // namespace cli
