// Help: the texts of `dunlin help`, and the page docs/reference/commands.md. All come from the table in commands.cpp.
#pragma once
#include "commands.hpp"

namespace cli {

/// Its own options, and those that all commands have. One with an empty help is accepted, but not shown.
std::vector<command_option> options_of(command const& c);

std::string overview();
std::string help_of(command const& c);
/// All commands and options, in Markdown.
std::string reference_page();

} // namespace cli
