// Environment: lists the environment variables DUNLIN_... that options::from_env reads, and warns of misspelt ones.
//
// An unknown variable DUNLIN_... need not be a mistake. An application may have its own variables, and Kubernetes sets
// DUNLIN_PORT, DUNLIN_SERVICE_HOST and more for a service called dunlin. So a name causes a warning only if it nearly
// matches a known name.
#pragma once
#include <string>
#include <string_view>
#include <vector>

namespace dunlin {

/// The known variable of which `name` is a misspelling. Empty if `name` is known itself, or is similar to none.
std::string_view meant_variable(std::string_view name);

/// Returns a warning for each misspelt or deleted variable, but only once per process. Returns nothing until
/// options::from_env has been called.
std::vector<std::string> environment_warnings();

/// For error messages: names the source of the value. For example, returns DUNLIN_LISTEN if that variable has this
/// value, otherwise options.listen.
std::string setting_name(std::string const& option, std::string const& value);
/// For error messages: the name of the setting, and its value: DUNLIN_LISTEN 'foo'.
std::string setting_text(std::string const& option, std::string const& value);

} // namespace dunlin
