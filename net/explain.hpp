// Explained errors: error codes whose message() also names the address, path or option that caused the error.
//
// For example, these are the messages of a plain code and of an explained one:
//   plain      dunlin.net.bad_address: an address is host:port, ...
//   explained  dunlin.net.bad_address: DUNLIN_LISTEN 'foo': an address is host:port, ...
//
// An explained code equals the plain one, so `ec == net_error::bad_address` still holds, thrown or with as_tuple. A
// code cannot own a text. It keeps its details while at least 8,192 further texts, or 4 MiB of them, are made. Later it
// has the plain message. An owned_error and an exception keep theirs.
// Threads Any thread may use it.
#pragma once
#include "owned_error.hpp"
#include <boost/system/error_code.hpp>
#include <boost/system/system_error.hpp>
#include <cstdint>
#include <string>
#include <string_view>

namespace dunlin {

/// Puts `subject` between the name of the error and its text. A code that is explained already stays as it is.
boost::system::error_code explained(boost::system::error_code ec, std::string const& subject);

/// Returns the same code and name with another text. Use it where the usual text would be wrong.
boost::system::error_code reworded(boost::system::error_code ec, std::string const& text);

/// Puts the text that came with an error into its code. From a holder, that may be the whole message that it had there.
boost::system::error_code with_details(boost::system::error_code ec, std::string const& text);

/// e.code(), with the details that it had when it was thrown.
boost::system::error_code code_of(boost::system::system_error const& e);

/// The text that was thrown together with the code, usually an address or a path.
std::string subject_of(boost::system::error_code const& ec, std::string_view what);
inline std::string subject_of(boost::system::system_error const& e) { return subject_of(code_of(e), e.what()); }

/// What to do about an error of the operating system, such as a port that is taken; empty if that is not known.
std::string advice_for(boost::system::error_code const& ec);

/// Returns the text as one line. Control characters are written as \n or \x1b. Long text is cut.
std::string printable(std::string_view text);

/// The part of subject_of(e) that follows `value`, such as " (there is no such file)". Usually empty.
std::string remark_on(std::string const& value, boost::system::system_error const& e);

enum class file_use { read, write };
/// Says why the file at this path cannot be used, such as " (there is no folder 'saves')". Empty if no reason is found.
/// Call it only after a failure, because it may be wrong on a system with further kinds of permissions.
std::string path_problem(std::string const& path, file_use use);
/// True if the path names something other than a file, or its folder is missing. Then no attempt can succeed.
bool is_no_place_for_a_file(std::string const& path);
/// True if the file is a mount point, as when a single file is mounted into a container.
bool is_mounted_alone(std::string const& path);

} // namespace dunlin
