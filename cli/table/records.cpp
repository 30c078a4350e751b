#include "records.hpp"
#include "spelling.hpp"

namespace cli {

namespace {
constexpr int end_of_file = std::char_traits<char>::eof();

int digit_value(int c) {
    return c >= '0' && c <= '9'                              ? c - '0'
           : c > 0 && (c | 0x20) >= 'a' && (c | 0x20) <= 'f' ? (c | 0x20) - 'a' + 10
                                                             : 99;
}
} // namespace

record_reader::record_reader(std::istream& in, dialect d) : in_(*in.rdbuf()), dialect_(std::move(d)) {
    in_.pubseekpos(0);
}

bool record_reader::begin_row(bool is_long) {
    row_mib_max_ = is_long ? 512 : 8;
    row_line_ = line_;
    row_start_ = bytes_;
    if (peek() == std::uint8_t(byte_order_mark[0]) && (!bytes_ || !(dialect_.is_export || dialect_.is_copy))) {
        if (unread_.size() < byte_order_mark.size()) restart_row();
        if (unread_.starts_with(byte_order_mark))
            for (std::size_t k = 0; k < byte_order_mark.size(); ++k) take();
    }
    return peek() != end_of_file;
}

void record_reader::restart_row() {
    in_.pubseekpos(std::streamoff(bytes_ = row_start_));
    line_ = row_line_;
    unread_ = {};
    peek();
}

int record_reader::peek() {
    if (unread_.empty()) {
        buffer_.resize(64 << 10);
        unread_ = {buffer_.data(), std::size_t(in_.sgetn(buffer_.data(), std::ssize(buffer_)))};
    }
    return unread_.empty() ? end_of_file : std::uint8_t(unread_[0]);
}

/// Takes some bytes at once, but no line end and none of `special`.
void record_reader::take_until(std::string_view special, std::string& text) {
    auto plain = unread_.substr(0, 1024);
    for (auto const some : {special, std::string_view("\n\r")})
        for (char const c : some) plain = plain.substr(0, plain.find(c));
    text += plain;
    bytes_ += plain.size();
    unread_.remove_prefix(plain.size());
}

int record_reader::take() {
    if (++bytes_ - row_start_ > row_mib_max_ << 20)
        throw bad_row(row_line_, "",
                      "the row has more than " + std::to_string(row_mib_max_) + " MiB; is a quote not closed?");
    int const c = peek();
    if (c != end_of_file) unread_.remove_prefix(1);
    if (c == '\n' || (c == '\r' && peek() != '\n')) ++line_;
    return c;
}

bool record_reader::ends_line(int c) {
    if (c == '\r' && peek() == '\n') take();
    return c == '\n' || c == '\r' || c == end_of_file;
}

bool record_reader::next_line(std::string& text) {
    text.clear();
    if (!begin_row(true)) return false;
    for (int c = take(); !ends_line(c); c = take()) take_until({}, text += char(c));
    return true;
}

bool record_reader::next_heading(std::vector<cell>& cells) {
    try {
        return next(cells);
    } catch (bad_row const&) {
        restart_row();
        return read_row(cells, false);
    }
}

void record_reader::end_cell(cell& c, bool has_escape) const {
    if (!c.is_quoted && !has_escape) {
        c.has_space_after = c.text.ends_with(' ');
        if (dialect_.is_padded) c.text.erase(c.text.find_last_not_of(' ') + 1);
        c.is_null = dialect_.null ? c.text == *dialect_.null : !dialect_.is_copy && c.text.empty();
    }
    c.ends_data = has_escape && c.is_null && c.text == ".";
}

bool record_reader::read_row(std::vector<cell>& cells, bool has_quotes) {
    constexpr std::size_t cells_max = 16'384; // as in Excel
    cells.assign(1, cell());
    if (!begin_row(dialect_.is_export)) return false;
    for (bool has_escape = false;;) {
        auto& present = cells.back();
        int const c = take();
        if (c == ' ' && present.text.empty() && !present.is_quoted) present.has_space_before = true;
        if (bool const is_last = ends_line(c); is_last || c == dialect_.separator) {
            end_cell(present, has_escape);
            if (is_last) return true;
            if (cells.size() == cells_max) throw bad_row(row_line_, "", "the row has more than 16,384 cells");
            cells.emplace_back();
            has_escape = false;
        } else if (present.is_quoted) {
            present.has_space_after = true;
            if (c == ' ') continue;
            throw bad_row(line_, std::to_string(cells.size()),
                          "text follows a closing quote; double each quote inside a quoted cell");
        } else if (dialect_.is_copy && c == '\\') {
            present.is_null = present.text.empty() && peek() == 'N';
            if (present.text.empty() && cells.size() == 1 && peek() == '.') present.is_null = true;
            present.text += read_escape();
            has_escape = true;
        } else if (has_quotes && c == '"' && present.text.find_first_not_of(' ') == std::string::npos) {
            read_quoted(present.text, cells.size());
            present.is_quoted = true;
        } else if (!dialect_.is_padded || c != ' ' || !present.text.empty()) {
            take_until(std::string{dialect_.separator, '"', '\\'}, present.text += char(c));
            present.is_null = false;
        }
    }
}

void record_reader::read_quoted(std::string& text, std::size_t column) {
    text.clear();
    for (int c = take(); c != '"' || peek() == '"'; c = take()) {
        if (c == end_of_file)
            throw bad_row(row_line_, std::to_string(column), "the quote is never closed; is the file complete?");
        text += char(c == '"' ? take() : c);
        take_until("\"", text);
    }
}

/// See "File Formats" in PostgreSQL's manual of COPY.
char record_reader::read_escape() {
    constexpr std::string_view letters = "bfnrtv", meanings = "\b\f\n\r\t\v";
    int const c = take();
    if (c == end_of_file) throw bad_row(row_line_, "", "the file ends with a backslash; is it complete?");
    if (auto const at = letters.find(char(c)); at != letters.npos) return meanings[at];
    int const base = c == 'x' && digit_value(peek()) < 16 ? 16 : digit_value(c) < 8 ? 8 : 0;
    int value = base == 16 ? 0 : base == 8 ? c - '0' : c;
    for (int k = 0; k < 2 && digit_value(peek()) < base; ++k) value = value * base + digit_value(take());
    return char(value);
}

} // namespace cli
