// Explained errors: error codes whose message() also names the address, path or option that caused the error.
//
// For example, these are the messages of a plain code and of an explained one:
//   plain      dunlin.net.bad_address: an address is host:port, ...
//   explained  dunlin.net.bad_address: DUNLIN_LISTEN 'foo': an address is host:port, ...
//
// An explained code equals the plain one, so `ec == net_error::bad_address` still holds, thrown or with as_tuple. Codes
// are copied freely and may outlive everything, so their texts are never freed. There is room for 256 texts. After
// that, codes stay plain. Explain only values that the user has set, not values that peers send.
//
// Each text needs an error category of its own. A code consists of a number and a category, and message() sees nothing
// else. The number must stay the same, or the code would not equal the plain one. So only the category can hold the
// text. It has the id of the plain category, because Boost treats categories with the same id as equal.
// Threads Any thread may use it.
#pragma once
#include <boost/system/error_code.hpp>
#include <boost/system/system_error.hpp>
#include <cstdint>
#include <string>
#include <string_view>

namespace dunlin {

constexpr std::size_t explained_most = 256;
// Pass this as `most` if the subject may come from a client, such as the key of an object. Such subjects then cannot
// use up the room for all 256 texts.
constexpr std::size_t explained_by_others = 128;

/// Puts `subject` between the name of the error and its text. A code that is explained already stays as it is. If
/// `most` texts are stored already, no new one is added, and the code stays plain.
boost::system::error_code explained(boost::system::error_code ec, std::string const& subject,
                                    std::size_t most = explained_most);

/// Returns the same code and name with another text. Use it where the usual text would be wrong.
boost::system::error_code reworded(boost::system::error_code ec, std::string const& text,
                                   std::size_t most = explained_most);

/// Like reworded(), for a text that names a client's value. If there is no room for it, the text is `general`.
boost::system::error_code reworded_for_others(boost::system::error_code ec, std::string const& text,
                                              char const* general);

/// The text that was thrown together with the code, usually an address or a path.
std::string subject_of(boost::system::error_code const& ec, std::string_view what);
inline std::string subject_of(boost::system::system_error const& e) { return subject_of(e.code(), e.what()); }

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
/// True if the file is on another disk than its folder, as when a single file is mounted into a container.
bool is_mounted_alone(std::string const& path);

} // namespace dunlin
