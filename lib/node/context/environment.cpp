#include "environment.hpp"
#include "../../../net/explain.hpp"
#include "../../error.hpp"
#include "../../options.hpp"
#include <algorithm>
#include <atomic>
#include <cctype>
#include <charconv>
#include <chrono>
#include <cstdlib>
#include <mutex>
#include <numeric>
#include <set>
#include <unistd.h>
#include <utility>

extern "C" char** environ; // not every system declares it in <unistd.h>

namespace dunlin {

namespace {

constexpr std::string_view prefix = "DUNLIN_";
constexpr std::string_view known[] = {"DUNLIN_DATA",
                                      "DUNLIN_LISTEN",
                                      "DUNLIN_ANNOUNCE",
                                      "DUNLIN_JOIN",
                                      "DUNLIN_FOUNDERS",
                                      "DUNLIN_EXPECT",
                                      "DUNLIN_DISPOSABLE",
                                      "DUNLIN_WORKERS", // only Python reads it
                                      "DUNLIN_KEY_FILE",
                                      "DUNLIN_NAME",
                                      "DUNLIN_MEMORY",
                                      "DUNLIN_LOG_BUDGET",
                                      "DUNLIN_SYNC_DEADLINE",
                                      "DUNLIN_REMOVE_AFTER",
                                      "DUNLIN_NODE_MEMORY",
                                      "DUNLIN_SAVE_DELAY",
                                      "DUNLIN_PUSH_DELAY",
                                      "DUNLIN_STOP_GRACE",
                                      "DUNLIN_PRESENCE_TIMEOUT",
                                      "DUNLIN_DETECT_FAILURES",
                                      "DUNLIN_RELEASE_AFTER_CRASH",
                                      "DUNLIN_TRUST_CLEAN_STOP",
                                      "DUNLIN_VOTERS",
                                      "DUNLIN_ZONE",
                                      "DUNLIN_DISK",
                                      "DUNLIN_ARCHIVE",
                                      "DUNLIN_ARCHIVE_KEY_FILE",
                                      "DUNLIN_ARCHIVE_KEEP",
                                      "DUNLIN_ARCHIVE_READ_ONLY",
                                      "DUNLIN_ARCHIVE_TAKE_OVER"};
/// The longest time that a variable can set: nearly 100 years. Clocks count nanoseconds in 64 bits, so a much longer
/// time would overflow.
constexpr std::size_t for_ever_ms = 3'000'000'000'000;
std::atomic<bool> was_read = false;

std::string upper(std::string_view text) {
    std::string out(text);
    for (auto& c : out) c = char(std::toupper(static_cast<unsigned char>(c)));
    return out;
}

/// The edit distance: counts the letters that are wrong, missing, extra, or swapped with the next letter.
std::size_t slips(std::string_view a, std::string_view b) {
    std::vector<std::size_t> before, above(b.size() + 1), row(b.size() + 1);
    std::iota(above.begin(), above.end(), std::size_t(0));
    for (std::size_t i = 1; i <= a.size(); ++i) {
        row[0] = i;
        for (std::size_t j = 1; j <= b.size(); ++j) {
            row[j] = std::min({above[j] + 1, row[j - 1] + 1, above[j - 1] + (a[i - 1] != b[j - 1])});
            bool swapped = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
            if (swapped) row[j] = std::min(row[j], before[j - 2] + 1);
        }
        before = std::exchange(above, row);
    }
    return above.back();
}

/// Trims spaces and line ends, which may come from a settings file written on Windows. Do not use it for paths and
/// names, because their spaces count.
std::string trimmed(std::string const& text) {
    constexpr char const* space = " \t\r\n";
    auto from = text.find_first_not_of(space);
    return from == text.npos ? std::string() : text.substr(from, text.find_last_not_of(space) - from + 1);
}

/// Parses `written`, the value of the variable `name`, as a whole number. `unit` goes into the error message, for
/// example "seconds, such as 86400". If `is_time` is set, a number that overflows gives for_ever_ms.
std::size_t number(std::string const& name, std::string const& written, std::string const& unit, bool is_time = false) {
    auto text = trimmed(written);
    std::size_t n = 0;
    auto [end, ec] = std::from_chars(text.data(), text.data() + text.size(), n);
    if (is_time && ec == std::errc::result_out_of_range && end == text.data() + text.size()) return for_ever_ms;
    if (ec == std::errc() && end == text.data() + text.size()) return n;
    auto why = ec == std::errc::result_out_of_range ? "' is too large" : "' is not a whole number of " + unit;
    throw boost::system::system_error(explained(node_errc::bad_option, name + " '" + printable(text) + why));
}

} // namespace

std::string_view meant_variable(std::string_view name) {
    if (std::find(std::begin(known), std::end(known), name) != std::end(known)) return {};
    auto written = upper(name);
    for (auto k : known) {
        // Allow fewer typos in a short name, because many words resemble it: DUNLIN_PORT is not a misspelt DUNLIN_JOIN.
        std::size_t allowed = k.size() - prefix.size() < 6 ? 1 : 2;
        bool begins = written.size() > prefix.size() && k.starts_with(written + "_") &&
                      written != "DUNLIN_LOG"; // many programs use a ..._LOG variable for their logging
        if (begins || slips(written, k) <= allowed) return k;
    }
    return {};
}

std::vector<std::string> environment_warnings() {
    static std::mutex one_at_a_time;
    static std::set<std::string, std::less<>> warned;
    std::vector<std::string> out;
    if (!was_read) return out;
    std::lock_guard lock(one_at_a_time);
    for (auto v = ::environ; v && *v; ++v) {
        std::string_view name(*v);
        name = name.substr(0, name.find('='));
        if (auto meant = meant_variable(name); !meant.empty() && warned.emplace(name).second)
            out.push_back("the variable " + printable(name) + " is not known and was ignored; did you mean " +
                          std::string(meant) + "?");
        else if (name == "DUNLIN_REPLICATED" && warned.emplace(name).second)
            out.push_back("the variable DUNLIN_REPLICATED is no longer known and was ignored; with "
                          "DUNLIN_DISPOSABLE=1, saved() and all responses wait for a second machine");
    }
    return out;
}

/// Removes CR and LF from the end of a value. They appear if the variable comes from a file with Windows line ends.
static std::string without_line_end(char const* value) {
    std::string v = value ? value : "";
    return v.erase(v.find_last_not_of("\r\n") + 1);
}

std::string setting_name(std::string const& option, std::string const& value) {
    auto variable = std::string(prefix) + upper(option);
    auto set = without_line_end(std::getenv(variable.c_str()));
    if (set.empty() || value.empty()) return "options." + option;
    auto all = options().join(set).join(); // DUNLIN_JOIN may have several addresses
    bool from_there = value == set || std::find(all.begin(), all.end(), value) != all.end();
    return from_there ? variable : "options." + option;
}

std::string setting_text(std::string const& option, std::string const& value) {
    return setting_name(option, value) + " '" + printable(value) + "'";
}

options options::from_env() {
    using namespace std::chrono_literals;
    options o;
    auto text = [](char const* name, auto set) {
        if (auto v = without_line_end(std::getenv(name)); !v.empty()) set(v);
    };
    auto bytes = [&](char const* name, auto set) {
        text(name, [&](std::string const& v) { set(number(name, v, "bytes, such as 268435456")); });
    };
    auto time = [&](char const* name, char const* what, auto unit, auto set) {
        auto const most = for_ever_ms / std::size_t(unit / 1ms);
        text(name, [&](auto v) { set(decltype(unit)(std::min(number(name, v, what, true), most))); });
    };
    text("DUNLIN_DATA", [&](auto v) { o.data(v); });
    text("DUNLIN_LISTEN", [&](auto v) { o.listen(trimmed(v)); });
    text("DUNLIN_ANNOUNCE", [&](auto v) { o.announce(trimmed(v)); });
    text("DUNLIN_JOIN", [&](auto v) { o.join(v); });
    text("DUNLIN_FOUNDERS", [&](auto v) { o.founders(v); });
    text("DUNLIN_KEY_FILE", [&](auto v) { o.key_file(v); });
    text("DUNLIN_NAME", [&](auto v) { o.name(v); });
    bytes("DUNLIN_MEMORY", [&](auto n) { o.memory(n); });
    bytes("DUNLIN_LOG_BUDGET", [&](auto n) { o.log_budget(n); });
    time("DUNLIN_SYNC_DEADLINE", "milliseconds, such as 3000", 1ms, [&](auto t) { o.sync_deadline(t); });
    time("DUNLIN_REMOVE_AFTER", "seconds, such as 86400", 1s, [&](auto t) { o.remove_after(t); });
    bytes("DUNLIN_NODE_MEMORY", [&](auto n) { o.node_memory(n); });
    time("DUNLIN_SAVE_DELAY", "milliseconds, such as 100", 1ms, [&](auto t) { o.save_delay(t); });
    time("DUNLIN_PUSH_DELAY", "milliseconds, such as 20", 1ms, [&](auto t) { o.push_delay(t); });
    time("DUNLIN_STOP_GRACE", "milliseconds, such as 20000", 1ms, [&](auto t) { o.stop_grace(t); });
    time("DUNLIN_PRESENCE_TIMEOUT", "seconds, such as 10", 1s, [&](auto t) { o.presence_timeout(t); });
    auto flag = [&](char const* name, auto set) {
        text(name, [&](std::string const& v) {
            auto const value = trimmed(v);
            if (value != "0" && value != "1")
                throw boost::system::system_error(
                    explained(node_errc::bad_option, name + (" '" + printable(value)) + "' is not 0 or 1"));
            set(value == "1");
        });
    };
    flag("DUNLIN_DETECT_FAILURES", [&](bool on) { o.detect_failures(on); });
    flag("DUNLIN_RELEASE_AFTER_CRASH", [&](bool on) { o.release_after_crash(on); });
    flag("DUNLIN_TRUST_CLEAN_STOP", [&](bool on) { o.trust_clean_stop(on); });
    flag("DUNLIN_DISPOSABLE", [&](bool on) { o.disposable(on); });
    text("DUNLIN_EXPECT", [&](std::string const& v) { o.expect(number("DUNLIN_EXPECT", v, "machines, such as 3")); });
    text("DUNLIN_VOTERS", [&](std::string const& v) { o.voters(number("DUNLIN_VOTERS", v, "voters, such as 3")); });
    text("DUNLIN_ZONE", [&](std::string const& v) { o.zone(v); });
    text("DUNLIN_DISK", [&](std::string const& v) { o.disk(v); });
    text("DUNLIN_ARCHIVE", [&](std::string const& v) { o.archive(trimmed(v)); });
    text("DUNLIN_ARCHIVE_KEY_FILE", [&](std::string const& v) { o.archive_key_file(v); });
    time("DUNLIN_ARCHIVE_KEEP", "seconds, such as 604800", 1s, [&](auto t) { o.archive_keep(t); });
    flag("DUNLIN_ARCHIVE_READ_ONLY", [&](bool on) { o.archive_read_only(on); });
    text("DUNLIN_ARCHIVE_TAKE_OVER", [&](std::string const& v) {
        o.archive_take_over(number("DUNLIN_ARCHIVE_TAKE_OVER", v, "a generation, such as 1"));
    });
    was_read = true;
    return o;
}

} // namespace dunlin
