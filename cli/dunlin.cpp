// The program `dunlin`: reads the command line, and runs one of the commands (commands.cpp). It is not a member of the
// cluster: to change something, it asks a node to make the change.
//
// The exit status is 0 on success, 1 if the command failed (no answer, wrong key, no such object), and 2 if the
// arguments are wrong. `verify` and `purge` can also end with 3.
#include "archive_source.hpp"
#include "help.hpp"
#include "terminal.hpp"
#include "workers.hpp"
#include <CLI/CLI.hpp>
#include <dunlin/net/explain.hpp>
#include <filesystem>
#include <iostream>
#include <unistd.h>

using namespace cli;

namespace {

#ifndef DUNLIN_RELEASE // the build defines it
#define DUNLIN_RELEASE "unknown"
#endif

std::string variable(char const* name) {
    auto const* const value = std::getenv(name);
    return value ? value : "";
}

/// Finds the command, and takes its name out of `words`.
command const& take_command(std::vector<std::string>& words) {
    std::size_t at = 0;
    while (at < words.size() && words[at].starts_with("--key-file")) at += words[at] == "--key-file" ? 2 : 1;
    if (at >= words.size()) throw wrong_arguments{"name a command"};
    auto const first = words[at], second = at + 1 < words.size() ? words[at + 1] : "";
    auto const asks_for_help = first == "key" && (second == "--help" || second == "-h");
    for (auto const& name : {first + " " + (asks_for_help ? "new" : second), first}) {
        auto const found = std::ranges::find(commands(), name, &command::name);
        if (found == commands().end()) continue;
        auto const place = words.begin() + std::ptrdiff_t(at);
        words.erase(place, place + (name == first || asks_for_help ? 1 : 2));
        return *found;
    }
    if (first == "key") throw wrong_arguments{"'key' takes new and an optional FILE, and got '" + second + "'"};
    throw wrong_arguments{(first.starts_with("-") ? "option '" : "command '") + first + "' is not understood"};
}

/// Lets CLI11 read the options of a command. Returns false if it has printed the help instead.
///
/// Keys and values may look like options (-5, -h, ++), and scripts rely on that. So CLI11 gets them with a mark in
/// front. After `--`, and where a command has no options of its own, that also holds for words that begin with `--`.
bool read_options(command const& of, std::vector<std::string> words, call& to) {
    constexpr char mark = '\1';
    bool const has_free_text = of.most >= 3 && of.options.empty();
    bool const is_alone = words.size() == 1;
    bool options_ended = false;
    std::vector<std::string> marked;
    for (auto const& word : words) {
        bool const is_common =
            word.starts_with("--key-file") || (marked.size() < 2 && (word == "--help" || word == "--json"));
        bool const is_option = word.starts_with("--") && (!has_free_text || is_common);
        if (word == "--" && !has_free_text && !std::exchange(options_ended, true)) continue;
        marked.push_back((is_option && !options_ended) || (word == "-h" && (is_alone || !has_free_text)) ? word
                                                                                                         : mark + word);
    }
    auto const unmarked = [&](std::string const& word) { return word.substr(word.starts_with(mark) ? 1 : 0); };

    CLI::App app;
    auto const options = options_of(of);
    for (auto const& o : options)
        o.value ? app.add_option(o.name, CLI::callback_t())->take_all() : app.add_flag(o.name);
    app.allow_extras();
    try {
        std::ranges::reverse(marked);
        app.parse(marked);
    } catch (CLI::CallForHelp const&) {
        std::cout << help_of(of);
        return false;
    } catch (CLI::ParseError const& e) {
        auto const last = std::ranges::find(options, words.back(), &command_option::name);
        if (last == options.end() || !last->value) throw wrong_arguments{e.what()};
        throw wrong_arguments{words.back() + " needs " + (last->value == std::string("FILE") ? "a file" : last->value) +
                              " after it"};
    }
    for (auto const& o : options)
        for (auto const& value : app.get_option(o.name)->results()) to.options.emplace(o.name, unmarked(value));
    for (auto const& word : app.remaining()) {
        if (!word.starts_with(mark))
            throw wrong_arguments{"option '" + word + "' is not understood by '" + of.name + "'"};
        to.words.push_back(unmarked(word));
    }
    return true;
}

/// A type may have the name of a folder. So where the first word can be either, a folder needs a slash.
bool lacks_address(command const& of, std::vector<std::string> const& words, std::string const& usual) {
    if (words.empty()) return true;
    if (words[0].find('/') != std::string::npos && names_workers(words[0])) return false;
    if (words.size() < of.least) return words[0] != usual;
    return (words.size() < of.most || of.most >= 3) && !looks_like_address(words[0]) && words[0] != usual;
}

/// Adds the default address, and throws unless the number of arguments is right.
void complete_arguments(command const& of, std::vector<std::string>& words) {
    std::string given;
    for (auto const& word : words) given += (given.empty() ? "'" : " '") + word + "'";
    auto const address = variable("DUNLIN_ADDRESS");
    if (of.takes_address() && !address.empty() && lacks_address(of, words, address))
        words.insert(words.begin(), address);
    bool const has_no_node = of.takes_address() && words.size() < of.least &&
                             (words.empty() || !(looks_like_address(words[0]) || names_workers(words[0])));
    if (words.size() < of.least || words.size() > of.most)
        throw wrong_arguments{
            "'" + (of.name == "key new" ? "key' takes new " : of.name + "' takes ") +
            (of.most ? of.arguments : "only options") + ", and got " + (given.empty() ? "nothing" : given) +
            (has_no_node ? ". ADDRESS is host:port of a node, or the folder of a Python program" : "")};
}

/// Puts an address in place of a folder. Throws if the word is nothing that the command takes.
void find_node(command const& of, std::string& word, call& c) {
    if (is_archive(word) && std::ranges::count(std::array{"backup", "export", "verify"}, of.name)) return;
    if (looks_like_address(word) && word.find('/') == word.npos) return;
    bool const takes_files = (of.traits & reads_files) && !c.has("--cluster");
    find_worker(of, word, c, takes_files);
    if (takes_files || word.find(':') != word.npos) return;
    if (std::error_code ignored; std::filesystem::exists(word, ignored))
        throw std::runtime_error("'" + word + "' is a file, and '" + of.name +
                                 "' needs a running node. Name its address, or the folder of a Python program");
    throw std::runtime_error("there is no folder '" + word +
                             "'. Name the data folder of a Python program, or the host:port of a node");
}

/// Sets `name` to that of the command, as soon as it is known.
int run(std::vector<std::string> words, std::string& name) {
    auto const first = words.empty() ? "" : words[0];
    if (first == "--version" || first == "version") return std::cout << "dunlin " DUNLIN_RELEASE "\n", 0;
    if (first == "help" || first == "--help" || first == "-h") {
        if (words.size() == 2 && words[1] == "--markdown") return (std::cout << reference_page()).flush() ? 0 : 1;
        if (words.size() == 1 || words[1].starts_with('-')) return std::cout << overview(), 0;
        words.erase(words.begin());
        words.emplace_back("--help");
    }
    if (words.size() == 3 && words[0] == "--key-file" && words[2] == "help") return std::cout << overview(), 0;
    auto const& chosen = take_command(words);
    name = chosen.name;
    call c;
    if (!read_options(chosen, std::move(words), c)) return 0;
    complete_arguments(chosen, c.words);
    c.key = c.has("--key-file") ? key_source{"--key-file", c.option("--key-file")}
                                : key_source{"DUNLIN_KEY_FILE", variable("DUNLIN_KEY_FILE")};
    c.wants_json = c.has("--json") || !::isatty(STDOUT_FILENO);
    if (chosen.takes_address()) find_node(chosen, c.words[0], c);
    if (chosen.name == "repair" && c.words.size() > 1) find_node(chosen, c.words[1], c);
    return chosen.run(c);
}

} // namespace

int main(int argc, char** argv) {
    std::string name;
    try {
        return run(std::vector<std::string>(argv + 1, argv + argc), name);
    } catch (wrong_arguments const& e) {
        std::cerr << "dunlin: " << shown_text(e.what) << "\n"
                  << (argc > 1 ? "Try `dunlin help" + (name.empty() ? "" : " " + name) + "`.\n" : overview());
        return 2;
    } catch (boost::system::system_error const& e) { // avoid e.what(), which adds the source location
        auto subject = dunlin::subject_of(e);
        auto error = subject.empty()             ? e.code()
                     : subject.starts_with('\'') ? dunlin::reworded(e.code(), subject)
                                                 : dunlin::explained(e.code(), "'" + dunlin::printable(subject) + "'");
        std::cerr << "dunlin: " << error.message() << "\n";
        return 1;
    } catch (std::bad_alloc const&) {
        std::cerr << "dunlin: the memory has run out; raise the limit of this process, or use a larger machine\n";
        return 1;
    } catch (std::exception const& e) {
        std::cerr << "dunlin: " << shown_text(e.what()) << "\n";
        return 1;
    }
}
