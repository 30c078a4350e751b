// Terminal: tables and progress for people, and the keys that interrupt a command.
#pragma once
#include <boost/json/value.hpp>
#include <chrono>
#include <string>
#include <vector>

namespace cli {

/// Writes control characters, and bytes that are not UTF-8, as \x1b. So a terminal shows text, and does not obey it.
std::string shown_text(std::string_view text);
/// For data on standard output. If that is a terminal, control characters become escapes of JSON, such as \u001b. Tabs
/// and line ends stay.
std::string for_output(std::string lines);
/// A string as it is, null as nothing, and any other value as JSON.
std::string plain_text(boost::json::value const& v);
std::string size_text(std::uint64_t bytes);

/// Prints one line of JSON, and returns the exit status.
int print_json(boost::json::value const& v);

class table {
    std::vector<std::vector<std::string>> rows_;

public:
    explicit table(std::vector<std::string> titles) { add(std::move(titles)); }
    void add(std::vector<std::string> cells);
    /// Prints nothing if it has only its titles.
    void print() const;
};

/// One line on standard error. It appears after a second, and only on a terminal. The destructor erases it.
class progress {
    std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
    std::chrono::steady_clock::time_point next_ = begun_ + std::chrono::seconds(1);
    bool is_shown_ = false;

public:
    progress() = default;
    progress(progress const&) = delete;
    ~progress();
    /// `done` is from 0 to 1, or negative if it is not known. Throws if the user has interrupted the command.
    void show(std::string_view what, double done = -1);
};

/// True with `is_given`. Otherwise it asks the user, if there is a terminal.
bool is_confirmed(bool is_given);

/// From now on, SIGINT and SIGTERM make progress::show() throw. So destructors can delete unfinished files.
void catch_interrupts();

} // namespace cli
