#include "help.hpp"
#include <algorithm>
#include <sstream>

namespace cli {

namespace {
constexpr char general_help[] = R"(
ADDRESS is host:port of a running node, or the data folder of a Python program. If it is left out, DUNLIN_ADDRESS is
used. If the cluster has a key, name its file with --key-file FILE or DUNLIN_KEY_FILE. A folder brings its own key.
DATAFILE is the data file of a stopped node, or the folder of a stopped Python program.
A terminal gets tables; other outputs, and --json, get JSON.
)";

constexpr char page_head[] = R"(# Commands

<!-- Generated from cli/commands.cpp: dunlin help --markdown > docs/reference/commands.md -->

This page lists all commands of the tool `dunlin`. [Using the tool](../operating/tool.md) has examples.
`dunlin help COMMAND` prints the same texts, and `dunlin --version` prints the release.
)";

constexpr char exit_statuses[] = R"(
| Exit status | Meaning |
|---|---|
| 0 | success, perhaps with warnings on standard error |
| 1 | the command has failed |
| 2 | the arguments are wrong |
| 3 | the command has found a problem; see its description |
)";

constexpr command_option key_option{"--key-file", "FILE", "the cluster key; the default is DUNLIN_KEY_FILE"};
constexpr command_option json_option{"--json", nullptr, "prints JSON also on a terminal"};

std::string usage_of(command const& c) { return "dunlin " + c.name + (*c.arguments ? " " : "") + c.arguments; }
std::string usage_of(command_option const& o) { return o.name + (o.value ? std::string(" ") + o.value : ""); }

std::string in_two_columns(std::string const& left, std::size_t column, char const* right) {
    auto const gap = left.size() < column ? std::string(column - left.size(), ' ') : "\n" + std::string(column, ' ');
    return left + gap + right + "\n";
}

std::string details_of(command const& c) {
    std::string text = *c.more ? c.more + std::string("\n") : "";
    if (c.traits & (shows_one_node | changes_one_node))
        text += "To choose one of several Python workers, name its slot file as ADDRESS: state/1.slot.\n";
    return text;
}

/// Escapes what Markdown would obey, except in `code`.
std::string as_markdown(std::string_view text) {
    std::string out;
    for (bool is_code = false; char const c : text) {
        is_code = is_code != (c == '`');
        if (!is_code && std::string_view("\\*[]|").find(c) != std::string_view::npos) out += '\\';
        if (!is_code && c == '_' && (out.ends_with('_') || out.ends_with(' '))) out += '\\';
        out += !is_code && c == '<' ? "&lt;" : std::string(1, c);
    }
    return out;
}

std::string option_table(std::vector<command_option> const& options) {
    std::string text = options.empty() ? "" : "\n| Option | Meaning |\n|---|---|\n";
    for (auto const& o : options) text += "| `" + usage_of(o) + "` | " + as_markdown(o.help) + " |\n";
    return text;
}

/// An indented line of the details is an example.
std::string section_of(command const& c) {
    auto summary = as_markdown(c.summary);
    summary[0] = char(std::toupper(summary[0]));
    auto text = "\n## " + c.name + "\n\n    " + usage_of(c) + "\n\n" + summary + ".\n";
    std::istringstream details(details_of(c));
    for (std::string line; std::getline(details, line);)
        text += (line.starts_with("    ") ? "\n" + line : as_markdown(line)) + "\n";
    return text + option_table(c.options);
}
} // namespace

std::vector<command_option> options_of(command const& c) {
    auto all = c.options;
    all.push_back(key_option);
    if (!c.takes_address()) all.back().help = ""; // scripts may pass a key to every command
    all.push_back(json_option);
    return all;
}

std::string overview() {
    std::string text;
    for (auto const& c : commands()) text += in_two_columns(usage_of(c), 37, c.summary);
    return text + general_help +
           "\n`dunlin help COMMAND` explains a command and its options. `dunlin --version` prints the release.\n";
}

std::string help_of(command const& c) {
    auto const details = details_of(c);
    auto text = usage_of(c) + "\n    " + c.summary + "\n\n" + details + (details.empty() ? "" : "\n") + "Options:\n";
    for (auto const& o : options_of(c))
        if (*o.help) text += in_two_columns("  " + usage_of(o), 26, o.help);
    return text;
}

std::string reference_page() {
    auto text = page_head + as_markdown(general_help) + option_table({key_option, json_option}) + exit_statuses +
                "\n| Command | Purpose |\n|---|---|\n";
    for (auto const& c : commands()) {
        auto anchor = c.name;
        std::ranges::replace(anchor, ' ', '-');
        text += "| [`" + c.name + "`](#" + anchor + ") | " + as_markdown(c.summary) + " |\n";
    }
    for (auto const& c : commands()) text += section_of(c);
    return text;
}

} // namespace cli
