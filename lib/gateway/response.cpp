#include "response.hpp"
#include "../../crdt/error.hpp"
#include "../../net/explain.hpp"
#include "../error.hpp"
#include <algorithm>
#include <boost/beast/core/string.hpp>
#include <boost/beast/http/status.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/string.hpp>
#include <charconv>
#include <ctime>

namespace dunlin::web {

namespace {
std::string_view reason(unsigned status) {
    auto text = boost::beast::http::obsolete_reason(boost::beast::http::int_to_status(status));
    return {text.data(), text.size()};
}

/// Tells clients whether the request was wrong (4xx), or could succeed later (5xx). After 504, a change may
/// have been made.
unsigned status_of(boost::system::error_code const& ec) {
    if (ec == crdt_errc::bad_operation || ec == crdt_errc::not_utf8 || ec == node_errc::bad_name) return 400;
    if (ec == node_errc::bad_token || ec == node_errc::bad_call) return 400;
    if (ec == node_errc::read_only || ec == node_errc::forbidden) return 403;
    if (ec == node_errc::unknown_type || ec == node_errc::not_found) return 404;
    if (ec == node_errc::taken || ec == node_errc::conflict || ec == node_errc::is_protected) return 409;
    if (ec == crdt_errc::too_few_rights || ec == node_errc::rights_elsewhere) return 409;
    if (ec == node_errc::turn_too_large) return 413;
    if (ec == crdt_errc::out_of_bound || ec == crdt_errc::invalid_value) return 422;
    if (ec == node_errc::timed_out || ec == node_errc::unknown_outcome || ec == node_errc::unsaved) return 504;
    return ec.category() == node_category() ? 503 : 500;
}
} // namespace

void append_number(std::uint64_t n, std::string& out) {
    char digits[20];
    out.append(digits, std::to_chars(digits, digits + sizeof digits, n).ptr);
}

void append_json(std::string_view text, std::string& out) {
    bool is_plain = true;
    for (unsigned char c : text) is_plain &= c >= 0x20 && c != '"' && c != '\\';
    if (!is_plain) {
        out += boost::json::serialize(boost::json::string_view(text.data(), text.size()));
        return;
    }
    out += '"';
    out += text;
    out += '"';
}

void response::add_header(std::string_view name, std::string_view value) {
    auto& [its_name, text] = headers.emplace_back(name, value);
    auto is_control = [](char c) { return std::uint8_t(c) < 0x20 || c == 0x7f; };
    std::erase_if(its_name, is_control);
    std::erase_if(text, is_control);
}

std::string_view response::header(std::string_view name) const {
    for (auto& [its_name, value] : headers)
        if (boost::beast::iequals(its_name, name)) return value;
    return {};
}

void response::problem(boost::system::system_error const& e) {
    // The node's own text has the names and addresses of its peers, which a client must not see.
    bool const names_peers = e.code() == node_errc::no_majority;
    auto text = names_peers ? make_error_code(node_errc::no_majority).message() : e.code().message();
    auto subject = names_peers ? std::string() : subject_of(e);
    std::string_view name = text;
    name = name.starts_with("dunlin.") ? name.substr(0, name.find(": ")) : std::string_view();
    auto advice = name.empty() ? text : text.substr(std::min(name.size() + 2, text.size()));
    bool names_subject = subject.empty() || advice.find(subject) != advice.npos;
    problem(status_of(e.code()), names_subject ? advice : subject + ": " + advice, name);
}

void response::problem(unsigned with_status, std::string_view detail, std::string_view code) {
    // These fields describe the answer that this error replaces.
    std::erase_if(headers, [](auto& h) {
        return boost::beast::iequals(h.first, "ETag") || boost::beast::iequals(h.first, "Cache-Control");
    });
    status = with_status;
    type = "application/problem+json";
    body = R"({"type":"about:blank","title":)";
    append_json(reason(with_status), body);
    body += R"(,"status":)";
    append_number(with_status, body);
    if (!code.empty()) {
        body += R"(,"code":)";
        append_json(code, body);
    }
    body += R"(,"detail":)";
    append_json(detail, body);
    body += "}\n";
}

std::string const& response_writer::common(std::chrono::milliseconds now) {
    auto second = now.count() / 1000;
    if (second == second_) return common_;
    second_ = second;
    std::time_t t = second;
    std::tm parts{};
    gmtime_r(&t, &parts);
    char date[40];
    // HTTP needs the English names of days and months, but the program may have set another locale.
    static constexpr char const* days[] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
    static constexpr char const* months[] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                             "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
    std::snprintf(date, sizeof date, "%s, %02d %s %04d %02d:%02d:%02d GMT", days[parts.tm_wday], parts.tm_mday,
                  months[parts.tm_mon], parts.tm_year + 1900, parts.tm_hour, parts.tm_min, parts.tm_sec);
    common_ = std::string("X-Content-Type-Options: nosniff\r\nDate: ") + date + "\r\n\r\n";
    return common_;
}

void response_writer::begin(response const& r, std::string& out) {
    if (r.status == 200) {
        out += "HTTP/1.1 200 OK\r\n";
    } else {
        out += "HTTP/1.1 ";
        append_number(r.status, out);
        out += ' ';
        out += reason(r.status);
        out += "\r\n";
    }
    for (auto& [name, value] : r.headers) out.append(name).append(": ").append(value).append("\r\n");
    if (r.header("Cache-Control").empty()) out += "Cache-Control: no-store\r\n";
}

void response_writer::write(response const& r, request const& q, bool keep_alive, std::chrono::milliseconds now,
                            std::string& out) {
    begin(r, out);
    if (!keep_alive)
        out += "Connection: close\r\n";
    else if (q.version < 11)
        out += "Connection: keep-alive\r\n";
    if (r.has_body()) {
        out += "Content-Type: ";
        out += r.type;
        out += "\r\nContent-Length: ";
        append_number(r.body.size(), out);
        out += "\r\n";
    }
    out += common(now);
    if (q.method != verb::head && r.has_body()) out += r.body;
}

void response_writer::begin_stream(response const& r, bool in_chunks, bool keep_alive, std::chrono::milliseconds now,
                                   std::string& out) {
    begin(r, out);
    if (in_chunks) out += "Transfer-Encoding: chunked\r\n";
    if (!keep_alive) out += "Connection: close\r\n";
    out += "X-Accel-Buffering: no\r\n"; // or nginx would hold the parts back
    out.append("Content-Type: ").append(r.type).append("\r\n").append(common(now));
}

} // namespace dunlin::web
