// Settings check: refuses options with which a node cannot start. Each error names the setting and its value.
#pragma once
#include "../../../net/explain.hpp"
#include "../../options.hpp"
#include "environment.hpp"

namespace dunlin {

/// Checks what can be checked before the data file, the keys and the port are opened.
void check_settings(options const& o);

/// For a path that is used later, when the working directory may differ. After an error it stays relative.
std::string absolute_path(std::string const& path);

[[noreturn]] inline void refuse_start(boost::system::error_code ec, std::string const& subject) {
    throw boost::system::system_error(explained(ec, subject));
}
/// Runs f. If f throws, the new exception names the setting, and says what is wrong with its value.
template <class F> void about_setting(std::string const& setting, std::string const& value, F f) {
    try {
        f();
    } catch (boost::system::system_error const& e) { refuse_start(e.code(), setting + remark_on(value, e)); }
}

} // namespace dunlin
