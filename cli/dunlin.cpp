// The program `dunlin`: makes keys, and asks running nodes. It is not a member of the cluster: to change something, it
// asks a node to make the change.
//
// The exit status is 0 on success, 1 if the command failed (no answer, wrong key, no such object), and 2 if the
// arguments are wrong. `verify` ends with 3 if nodes differ.
#include "asking.hpp"
#include "decisions.hpp"
#include "objects.hpp"
#include "release.hpp"
#include "repair.hpp"
#include "verify.hpp"
#include <dunlin/lib/schema/schema.hpp>
#include <dunlin/net/explain.hpp>
#include <dunlin/net/system.hpp>
#include <filesystem>
#include <iostream>

using namespace cli;

namespace {

constexpr char usage[] =
    R"(dunlin key new FILE                  makes a cluster key in FILE, which nobody else can read; without FILE it is printed
dunlin status ADDRESS                members, links and spaces of a running node, and a digest of its state
dunlin schema ADDRESS or FILE        types and fields of each space, and which node brought them
dunlin get ADDRESS TYPE KEY          an object, as that node sees it
dunlin watch ADDRESS TYPE KEY        the same, and again after each change, until Ctrl-C
dunlin set ADDRESS TYPE KEY PATH OPERATION [VALUE]
                                     changes a field of an object; prints the object when the change is saved
dunlin verify ADDRESS                compares the objects of a node and its peers; exit status 3 if they differ
dunlin remove ADDRESS MEMBER         takes a member that will never return out of the cluster, for good
dunlin release ADDRESS               lets the cluster spend the rights that this node withholds ("withheld" in its status)
dunlin repair ADDRESS SOURCE         replaces the state of a node with that of the node at SOURCE; needs a restart
dunlin repair ADDRESS                follows the repair of that node until it ends
dunlin decisions ADDRESS             the voters, who is missing, and the names and queues that the node owns
dunlin decisions force ADDRESS       chooses the voters anew from this node, when most are gone for good
dunlin jobs ADDRESS QUEUE            the jobs that were set aside, because they keep failing
dunlin jobs retry ADDRESS QUEUE ID   starts such a job again
dunlin help                          this text

ADDRESS is host:port of any running node. FILE is the data file of a node that does not run. MEMBER is the id of a node
in the "roster" of `dunlin status`, or its beginning. Answers are JSON in one line.

PATH is a field, or a field and keys below it: score, bag/sword. VALUE is JSON; any other text is a string. After a
comma follows the next change: all are made together, or none.
    dunlin set 127.0.0.1:7700 player alice score add 5 , bag/sword erase fire , name set Alice

If the cluster has a key, name its file with --key-file FILE or DUNLIN_KEY_FILE.
)";

int new_key(std::string const& file) {
    dunlin::machine_chance chance;
    auto key = dunlin::cluster_key::make(chance);
    if (file.empty()) return std::cout << key.text() << std::endl, std::cout ? 0 : 1;
    try {
        key.write_file(file, chance);
    } catch (boost::system::system_error const& e) {
        throw boost::system::system_error(
            dunlin::explained(e.code(), "'" + dunlin::printable(file) + "'" + dunlin::remark_on(file, e)));
    }
    return 0;
}

int schema(std::string const& where, key_source const& key) {
    if (std::filesystem::exists(where)) return print({false, dunlin::schema_of_file(where)}, where);
    bool is_uri = where.starts_with("file:");
    if (is_uri || where == ":memory:" || where.find(':') == where.npos) {
        std::cerr << "dunlin: '" << dunlin::printable(where)
                  << "' is neither a file nor an address such as 127.0.0.1:7700"
                  << (is_uri ? "; name the path alone, without file:" : "") << "\n";
        return 1;
    }
    return print(ask(where, key, {"schema"}), where);
}

struct command {
    char const *name, *arguments;
    std::size_t count, most = count;
};
constexpr command commands[] = {{"key", "new, and perhaps a FILE for it", 1, 2},
                                {"status", "ADDRESS", 1},
                                {"verify", "ADDRESS", 1},
                                {"schema", "ADDRESS or FILE", 1},
                                {"get", "ADDRESS TYPE KEY", 3},
                                {"watch", "ADDRESS TYPE KEY", 3},
                                {"set", "ADDRESS TYPE KEY PATH OPERATION, and perhaps a VALUE", 4, 10'000},
                                {"release", "ADDRESS", 1},
                                {"repair", "ADDRESS SOURCE, or ADDRESS alone to follow a repair", 1, 2},
                                {"decisions", "ADDRESS, or force ADDRESS", 1, 2},
                                {"jobs", "ADDRESS QUEUE, or retry ADDRESS QUEUE ID", 2, 4},
                                {"remove", "ADDRESS MEMBER", 2}};

/// Throws unless `words` is a known command with the right number of arguments.
void check(std::vector<std::string> const& words) {
    if (words.empty()) throw wrong_arguments{"name a command"};
    for (auto& c : commands) {
        if (words[0] != c.name) continue;
        bool right = words.size() > c.count && words.size() <= c.most + 1;
        if (right && (words[0] != "key" || words[1] == "new")) return;
        auto text = "'" + words[0] + "' takes " + c.arguments + ", and got ";
        for (std::size_t k = 1; k < words.size(); ++k) text += (k > 1 ? " '" : "'") + words[k] + "'";
        throw wrong_arguments{words.size() > 1 ? text : text + "nothing"};
    }
    throw wrong_arguments{(words[0].starts_with("-") ? "option '" : "command '") + words[0] + "' is not understood"};
}

int run(std::vector<std::string> words) {
    auto key = key_of(words);
    bool help = !words.empty() && (words[0] == "help" || words[0] == "--help" || words[0] == "-h");
    if (help) return std::cout << usage, 0;
    check(words);
    if (words[0] == "key") return new_key(words.size() > 2 ? words[2] : "");
    if (words[0] == "status") return print(ask(words[1], key, {"status"}), words[1]);
    if (words[0] == "verify") return verify(words[1], key);
    if (words[0] == "schema") return schema(words[1], key);
    if (words[0] == "remove") return print(ask(words[1], key, {"remove", words[2]}), words[1]);
    if (words[0] == "release") return release(words[1], key);
    if (words[0] == "decisions") return decisions(words, key);
    if (words[0] == "jobs") return jobs(words, key);
    if (words[0] == "repair") return words.size() > 2 ? repair(words[1], words[2], key) : follow_repair(words[1], key);
    object_name const object{words[1], words[2], words[3]};
    if (words[0] == "watch") return watch(object, key);
    if (words[0] == "set") return set(object, {words.begin() + 4, words.end()}, key);
    return get(object, key);
}

} // namespace

int main(int argc, char** argv) {
    try {
        return run(std::vector<std::string>(argv + 1, argv + argc));
    } catch (wrong_arguments const& e) {
        std::cerr << "dunlin: " << dunlin::printable(e.what) << "\n" << (argc > 1 ? "Try `dunlin help`.\n" : usage);
        return 2;
    } catch (boost::system::system_error const& e) { // avoid e.what(), which adds the source location
        auto subject = dunlin::subject_of(e);
        auto error = subject.empty() ? e.code() : dunlin::explained(e.code(), "'" + dunlin::printable(subject) + "'");
        std::cerr << "dunlin: " << error.message() << "\n";
        return 1;
    } catch (std::exception const& e) {
        std::cerr << "dunlin: " << e.what() << "\n";
        return 1;
    }
}
