#include "request.hpp"
#include <boost/beast/core/string.hpp>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/version.hpp>

namespace dunlin::web {

namespace {
namespace http = boost::beast::http;
using boost::system::error_code;
using beast_text = boost::beast::string_view;

std::string_view view(beast_text t) { return {t.data(), t.size()}; }
} // namespace

/// Receives the callbacks of Beast's parser. A body of known length is not copied. Only a chunked body is assembled.
class body_reader final : public http::basic_parser<true> {
public:
    request* into;
    std::string_view header;
    std::string body, wrong;
    std::size_t used = 0; // how many bytes of a chunked body were parsed so far
    bool expects = false;

    body_reader(request* r, std::string_view h, std::size_t header_max, std::size_t body_max) : into(r), header(h) {
        header_limit(std::uint32_t(header_max));
        body_limit(body_max);
    }

private:
    void refuse(std::string why, error_code& ec) {
        wrong = std::move(why);
        ec = http::error::bad_value;
    }

    void on_request_impl(verb method, beast_text, beast_text target, int version, error_code&) override {
        into->method = method;
        into->target = view(target);
        into->version = unsigned(version);
    }
    void on_field_impl(http::field f, beast_text name, beast_text value, error_code& ec) override {
        if (!into) return; // trailer fields are ignored
        // Refuse a value that spans several lines, as RFC 9112 allows. The parser copies such a value into its own
        // memory, so it is recognized by lying outside `header`.
        bool is_folded = value.data() < header.data() || value.data() > header.data() + header.size();
        if (is_folded && !value.empty()) return refuse("a header field goes over several lines", ec);
        if (f == http::field::transfer_encoding && !boost::beast::iequals(value, "chunked"))
            return refuse("the only Transfer-Encoding here is 'chunked'", ec);
        if (f == http::field::expect && boost::beast::iequals(value, "100-continue")) expects = into->version >= 11;
        if (!into->take_field(f, view(name), view(value)))
            refuse("the header field " + std::string(view(name)) + " is there twice", ec);
    }
#if BOOST_VERSION >= 109000 // earlier versions pass trailer fields to on_field_impl
    void on_trailer_field_impl(http::field, beast_text, beast_text, error_code&) override {}
#endif
    void on_header_impl(error_code&) override {
        into->keep_alive = keep_alive();
        into = nullptr;
    }
    std::size_t on_chunk_body_impl(std::uint64_t, beast_text bytes, error_code&) override {
        body.append(bytes.data(), bytes.size());
        return bytes.size();
    }
    std::size_t on_body_impl(beast_text bytes, error_code&) override { return bytes.size(); }
    void on_response_impl(int, beast_text, int, error_code&) override {}
    void on_body_init_impl(boost::optional<std::uint64_t> const&, error_code&) override {}
    void on_chunk_header_impl(std::uint64_t, beast_text, error_code&) override {}
    void on_finish_impl(error_code&) override {}
};

request_reader::request_reader(std::size_t header_max, std::size_t body_max)
    : header_max_(header_max), body_max_(body_max) {}
request_reader::~request_reader() = default;
request_reader::request_reader(request_reader&&) noexcept = default;

void request_reader::reset() {
    searched_ = header_size_ = size_ = 0;
    chunks_.reset();
    expects_ = false;
}

request_reader::state request_reader::refuse(unsigned status, std::string detail) {
    refusal_ = {status, std::move(detail)};
    return state::refused;
}

request_reader::state request_reader::read(std::string_view bytes) {
    if (bytes.size() < size_) return state::incomplete;
    if (header_size_ == 0) {
        auto end = bytes.substr(0, header_max_).find("\r\n\r\n", searched_);
        if (end == bytes.npos) {
            if (bytes.size() >= header_max_)
                return refuse(431, "The header has more than " + std::to_string(header_max_) + " bytes.");
            searched_ = bytes.size() < 3 ? 0 : bytes.size() - 3;
            return state::incomplete;
        }
        header_size_ = end + 4;
        auto found = read_header(bytes.substr(0, header_size_));
        if (found != state::complete) return found;
        if (!chunks_ && bytes.size() < size_) return state::incomplete;
    } else if (!chunks_) {
        read_header(bytes.substr(0, header_size_)); // parse again: the buffer may have moved since the last call
    }
    if (chunks_) return read_chunks(bytes);
    request_.body = bytes.substr(header_size_, size_ - header_size_);
    return state::complete;
}

request_reader::state request_reader::read_header(std::string_view header) {
    request_ = {};
    body_reader reader(&request_, header, header_max_, body_max_);
    error_code ec;
    auto used = reader.put({header.data(), header.size()}, ec);
    if (ec == http::error::body_limit)
        return refuse(413, "The body has more than " + std::to_string(body_max_) + " bytes. Send several requests.");
    if (ec == http::error::bad_version) return refuse(505, "This server speaks HTTP/1.1 and HTTP/1.0.");
    if (ec || used != header.size() || !reader.is_header_done())
        return refuse(400, "This is not a valid HTTP request: " + (reader.wrong.empty() ? ec.message() : reader.wrong) +
                               ".");
    if (request_.version >= 11 && !request_.host.data()) return refuse(400, "The request has no Host header.");
    if (reader.chunked() && request_.version < 11) return refuse(400, "HTTP/1.0 has no chunked bodies.");
    request_.header = header;
    bool is_new = size_ == 0;
    size_ = header_size_ + std::size_t(reader.content_length().value_or(0));
    if (is_new) expects_ = reader.expects && !reader.is_done();
    if (reader.chunked() && !chunks_) {
        request unused;
        chunks_ = std::make_unique<body_reader>(&unused, header, header_max_, body_max_);
        chunks_->eager(false);
        chunks_->put({header.data(), header.size()}, ec);
        chunks_->eager(true);
    }
    return state::complete;
}

request_reader::state request_reader::read_chunks(std::string_view bytes) {
    // Twice the body limit leaves room for the size line of each chunk.
    auto const most = header_size_ + header_max_ + 2 * body_max_;
    error_code ec;
    while (!chunks_->is_done() && !ec) {
        auto rest = bytes.substr(header_size_ + chunks_->used);
        if (rest.empty()) break;
        chunks_->used += chunks_->put({rest.data(), rest.size()}, ec);
    }
    auto whole = chunks_->is_done() ? header_size_ + chunks_->used : bytes.size();
    if (ec == http::error::body_limit || whole > most)
        return refuse(413, "The body has more than " + std::to_string(body_max_) + " bytes. Send several requests.");
    if (ec && ec != http::error::need_more)
        return refuse(400, "The chunks of the body are not valid: " + ec.message() + ".");
    if (!chunks_->is_done()) return state::incomplete;
    read_header(bytes.substr(0, header_size_));
    size_ = whole;
    request_.body = chunks_->body;
    return state::complete;
}

} // namespace dunlin::web
