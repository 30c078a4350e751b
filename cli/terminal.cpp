#include "terminal.hpp"
#include <algorithm>
#include <boost/nowide/utf/utf.hpp>
#include <csignal>
#include <dunlin/crdt/bytes/digits.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <iostream>
#include <unistd.h>

namespace cli {

namespace {
std::sig_atomic_t volatile is_interrupted = 0;

bool begins_character(char c) { return (c & 0xC0) != 0x80; }
std::size_t width_of(std::string const& text) { return std::size_t(std::ranges::count_if(text, begins_character)); }

std::string cut_to(std::string text, std::size_t width) {
    if (width_of(text) <= width) return text;
    std::size_t end = 0;
    for (std::size_t taken = 0; !begins_character(text[end]) || ++taken < width;) ++end;
    return text.substr(0, end) + "…";
}

/// Replaces each control character, and each byte that is not UTF-8, by escape(its bytes, the text behind it).
template <class Escape> std::string with_controls_escaped(std::string_view text, Escape escape) {
    namespace utf = boost::nowide::utf;
    std::string out;
    while (!text.empty()) {
        auto const* end = text.data();
        auto const code = utf::utf_traits<char>::decode(end, text.data() + text.size());
        bool const is_valid = utf::is_valid_codepoint(code);
        auto const one = text.substr(0, is_valid ? std::size_t(end - text.data()) : 1);
        text.remove_prefix(one.size());
        if (is_valid && code >= 0x20 && (code < 0x7F || code >= 0xA0))
            out += one;
        else
            out += escape(one, text);
    }
    return out;
}
} // namespace

std::string shown_text(std::string_view text) {
    return with_controls_escaped(text, [](std::string_view one, std::string_view) {
        std::string escapes;
        for (char const& byte : one) escapes += byte == '\n' ? "\\n" : "\\x" + dunlin::to_hex({&byte, 1});
        return escapes;
    });
}

std::string for_output(std::string lines) {
    static bool const is_terminal = ::isatty(STDOUT_FILENO);
    if (!is_terminal) return lines;
    return with_controls_escaped(lines, [](std::string_view one, std::string_view rest) {
        bool const is_layout = one == "\n" || one == "\t" || (one == "\r" && rest.starts_with('\n'));
        return is_layout ? std::string(one) : "\\u00" + dunlin::to_hex(one.substr(one.size() - 1));
    });
}

std::string plain_text(boost::json::value const& v) {
    return v.is_string() ? std::string(v.get_string()) : v.is_null() ? "" : dunlin::json_text(v);
}

std::string size_text(std::uint64_t bytes) {
    constexpr char const* units[] = {" B", " KiB", " MiB", " GiB", " TiB"};
    std::size_t unit = 0;
    for (; bytes >= 10 * 1024 && unit + 1 < std::size(units); ++unit) bytes = (bytes + 512) / 1024;
    return std::to_string(bytes) + units[unit];
}

int print_json(boost::json::value const& v) {
    std::cout << for_output(dunlin::json_text(v)) << std::endl;
    return std::cout ? 0 : 1;
}

void table::add(std::vector<std::string> cells) {
    constexpr std::size_t width_max = 40;
    // The first cell is a key or a name, which must be complete. The last one pushes nothing aside.
    for (auto& c : cells)
        c = cut_to(shown_text(c), &c == &cells.front() ? SIZE_MAX : &c == &cells.back() ? 10 * width_max : width_max);
    rows_.push_back(std::move(cells));
}

void table::print() const {
    if (rows_.size() < 2) return;
    std::vector<std::size_t> widths(rows_.front().size());
    for (auto const& row : rows_)
        for (std::size_t k = 0; k < row.size(); ++k) widths[k] = std::max(widths[k], width_of(row[k]));
    for (auto const& row : rows_) {
        std::string line;
        for (std::size_t k = 0; k < row.size(); ++k)
            line += row[k] + std::string(widths[k] + 2 - width_of(row[k]), ' ');
        std::cout << line.substr(0, line.find_last_not_of(' ') + 1) << "\n";
    }
    std::cout << std::endl;
}

progress::~progress() {
    if (is_shown_) std::cerr << "\r\x1b[K";
}

void progress::show(std::string_view what, double done) {
    if (is_interrupted) throw std::runtime_error("interrupted");
    auto const now = std::chrono::steady_clock::now();
    if (now < next_) return;
    next_ = now + std::chrono::milliseconds(200);
    if (!::isatty(STDERR_FILENO)) return;
    is_shown_ = true;
    std::cerr << "\r\x1b[K" << cut_to(shown_text(what), 60) << ": "
              << (done < 0 ? "" : std::to_string(int(100 * done)) + " %, ")
              << std::chrono::duration_cast<std::chrono::seconds>(now - begun_).count() << " s" << std::flush;
}

/// Only a third signal ends the program at once, because `timeout` sends each one twice.
void catch_interrupts() {
    struct sigaction action {};
    action.sa_handler = [](int signal) {
        is_interrupted = is_interrupted + 1;
        if (is_interrupted == 2) std::signal(signal, SIG_DFL);
    };
    for (int const signal : {SIGINT, SIGTERM, SIGHUP}) ::sigaction(signal, &action, nullptr);
    std::signal(SIGPIPE, SIG_IGN);
    std::signal(SIGXFSZ, SIG_IGN);
}

bool is_confirmed(bool is_given) {
    if (is_given || !::isatty(STDIN_FILENO) || !::isatty(STDERR_FILENO)) return is_given;
    std::cerr << "Go on? [y/N] ";
    std::string answer;
    std::getline(std::cin, answer);
    progress().show(""); // throws if the user has pressed Ctrl-C
    return answer == "y" || answer == "yes";
}

} // namespace cli
