#include "tls.hpp"
#include "../../net/explain.hpp"
#include "../error.hpp"
#include <fcntl.h>
#include <filesystem>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace dunlin::web {

namespace asio = boost::asio;

namespace {
using socket_type = tls::socket;

constexpr std::string_view not_encrypted = // the answer to a client that does not speak TLS
    "HTTP/1.1 400 Bad Request\r\nContent-Type: application/problem+json\r\nConnection: close\r\n\r\n"
    R"({"type":"about:blank","title":"Bad Request","status":400,"detail":"This port speaks TLS: use https://."})"
    "\n";

// ---- the socket as OpenSSL sees it: Asio's functions never raise SIGPIPE ----

socket_type& socket_of(BIO* b) { return *static_cast<socket_type*>(BIO_get_data(b)); }

int bytes_from(BIO* b, char* to, std::size_t size, std::size_t* n) {
    boost::system::error_code ec;
    *n = socket_of(b).read_some(asio::buffer(to, size), ec);
    BIO_clear_retry_flags(b);
    if (ec == asio::error::would_block) BIO_set_retry_read(b);
    return !ec;
}

int bytes_to(BIO* b, char const* from, std::size_t size, std::size_t* n) {
    boost::system::error_code ec;
    *n = socket_of(b).write_some(asio::buffer(from, size), ec);
    BIO_clear_retry_flags(b);
    if (ec == asio::error::would_block) BIO_set_retry_write(b);
    return !ec;
}

long control(BIO*, int what, long, void*) { return what == BIO_CTRL_FLUSH; } // there is nothing to flush

BIO_METHOD const* socket_method() {
    static std::unique_ptr<BIO_METHOD, decltype(&BIO_meth_free)> const one = [] {
        std::unique_ptr<BIO_METHOD, decltype(&BIO_meth_free)> m(
            BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "dunlin"), &BIO_meth_free);
        if (!m) throw std::bad_alloc();
        BIO_meth_set_read_ex(m.get(), bytes_from);
        BIO_meth_set_write_ex(m.get(), bytes_to);
        BIO_meth_set_ctrl(m.get(), control);
        return m;
    }();
    return one.get();
}

// ---- settings ----

int choose_protocol(SSL*, unsigned char const** out, unsigned char* out_size, unsigned char const* offered,
                    unsigned size, void*) {
    static constexpr unsigned char ours[] = "\x08http/1.1\x08http/1.0";
    auto found =
        SSL_select_next_proto(const_cast<unsigned char**>(out), out_size, ours, sizeof ours - 1, offered, size);
    return found == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

int no_password(char*, int, int, void*) { return 0; } // keeps OpenSSL from asking on the terminal

std::shared_ptr<SSL_CTX> new_context() {
    std::shared_ptr<SSL_CTX> made(SSL_CTX_new(TLS_server_method()), SSL_CTX_free);
    if (!made) throw std::bad_alloc();
    auto c = made.get();
    SSL_CTX_set_min_proto_version(c, TLS1_2_VERSION);
    SSL_CTX_set_cipher_list(c, "ECDHE+AESGCM:ECDHE+CHACHA20"); // applies to TLS 1.2 only
    SSL_CTX_set_options(c, SSL_OP_NO_RENEGOTIATION);
    SSL_CTX_set_mode(c, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_read_ahead(c, 1);
    SSL_CTX_set_session_cache_mode(c, SSL_SESS_CACHE_OFF); // clients keep their sessions themselves, in tickets
    SSL_CTX_set_alpn_select_cb(c, choose_protocol, nullptr);
    SSL_CTX_set_default_passwd_cb(c, no_password);
    return made;
}

std::string problem_with(std::string const& file, std::string const& advice) {
    auto reason = ERR_reason_error_string(ERR_peek_last_error());
    auto seen = path_problem(file, file_use::read);
    if (seen.empty() && reason) seen = std::string(" (") + reason + ")";
    return "gateway_options.tls '" + printable(file) + "'" + seen + ": " + advice;
}
} // namespace

certificate::certificate(std::string chain_file, std::string key_file)
    : chain_file_(std::move(chain_file)), key_file_(std::move(key_file)) {
    if (!refresh().empty())
        throw boost::system::system_error(reworded(make_error_code(node_errc::bad_option), problem_));
}

/// Describes the certificate file and the key file. The result changes when either file is replaced or written again,
/// or gets another owner or other permissions.
certificate::stamp certificate::now() const {
    stamp all{};
    auto at = all.begin();
    for (auto file : {&chain_file_, &key_file_}) {
        struct stat s{};
        std::error_code ec;
        ::stat(file->c_str(), &s);
        *at++ = std::int64_t(s.st_ino);
        *at++ = std::int64_t(s.st_size);
        *at++ = std::int64_t(s.st_ctime);
        *at++ = std::int64_t(s.st_mode);
        *at++ = ::faccessat(AT_FDCWD, file->c_str(), R_OK, AT_EACCESS);
        *at++ = std::int64_t(std::filesystem::last_write_time(*file, ec).time_since_epoch().count());
    }
    return all;
}

std::string const& certificate::refresh() {
    if (auto present = now(); !context_ || present != seen_) {
        problem_ = read();
        seen_ = present;
    }
    return problem_;
}

std::string certificate::read() {
    auto made = new_context();
    ERR_clear_error();
    if (SSL_CTX_use_certificate_chain_file(made.get(), chain_file_.c_str()) != 1)
        return problem_with(chain_file_, "this must be a certificate with its chain, in the format PEM");
    if (SSL_CTX_use_PrivateKey_file(made.get(), key_file_.c_str(), SSL_FILETYPE_PEM) != 1 ||
        SSL_CTX_check_private_key(made.get()) != 1)
        return problem_with(key_file_, "this must be the private key of the certificate '" + printable(chain_file_) +
                                           "', in the format PEM and without a password");
    context_ = std::move(made);
    return {};
}

// ---- one connection ----

void tls::deleter::operator()(ssl_st* s) const { SSL_free(s); }

tls::tls(socket& over, certificate const& with) : socket_(over), ssl_(SSL_new(with.context())) {
    auto bio = BIO_new(socket_method());
    if (!ssl_ || !bio) {
        BIO_free(bio);
        throw std::bad_alloc();
    }
    BIO_set_data(bio, &socket_);
    BIO_set_init(bio, 1);
    SSL_set_bio(ssl_.get(), bio, bio);
    SSL_set_accept_state(ssl_.get());
}

bool tls::is_ready() const { return SSL_is_init_finished(ssl_.get()); }

boost::system::error_code tls::why(int result) {
    auto error = SSL_get_error(ssl_.get(), result);
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) {
        wanted_ = error == SSL_ERROR_WANT_READ ? socket::wait_read : socket::wait_write;
        return asio::error::would_block;
    }
    if (error == SSL_ERROR_ZERO_RETURN) return asio::error::eof;
    auto reason = ERR_GET_REASON(ERR_peek_error());
    if (!is_ready() && (reason == SSL_R_HTTP_REQUEST || reason == SSL_R_WRONG_VERSION_NUMBER)) {
        error_code gone;
        socket_.write_some(asio::buffer(not_encrypted), gone);
    }
    failed_ = true;
    return asio::error::connection_aborted;
}

std::size_t tls::read_some(asio::mutable_buffer to, error_code& ec) {
    std::size_t n = 0;
    ec = {};
    if (to.size() == 0) return 0;
    // Discard errors that other users of OpenSSL have left in this thread, so that why() does not read them.
    ERR_clear_error();
    auto result = SSL_read_ex(ssl_.get(), to.data(), to.size(), &n);
    if (result != 1) ec = why(result);
    return n;
}

std::size_t tls::write_some(asio::const_buffer from, error_code& ec) {
    std::size_t all = 0;
    for (ec = {}; !ec && from.size() > 0;) {
        std::size_t n = 0;
        ERR_clear_error();
        auto result = SSL_write_ex(ssl_.get(), from.data(), from.size(), &n);
        if (result != 1) ec = why(result);
        from += n;
        all += n;
    }
    // If some bytes were written, report only these. The next call reports the error.
    if (all > 0) ec = {};
    return all;
}

void tls::end() {
    if (failed_ || !is_ready()) return;
    ERR_clear_error();
    SSL_shutdown(ssl_.get());
    failed_ = true; // not an error: the flag only prevents further writes
}

} // namespace dunlin::web
