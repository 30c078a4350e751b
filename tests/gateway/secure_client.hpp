// A TLS client based on asio::ssl::stream, and a generator of certificates. Only one file may include this header.
#pragma once
#include "fixture.hpp"
#include <boost/asio/ssl.hpp>
#include <openssl/pem.h>
#include <openssl/x509.h>
#ifdef BOOST_ASIO_SEPARATE_COMPILATION
#include <boost/asio/ssl/impl/src.hpp>
#endif

namespace gateway_test {

struct certificate_files {
    std::string chain, key;

    /// Writes a new self-signed certificate for `name`, and its key.
    void write(std::string const& name) const {
        std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> own(EVP_EC_gen("P-256"), EVP_PKEY_free);
        std::unique_ptr<X509, decltype(&X509_free)> made(X509_new(), X509_free);
        X509_set_version(made.get(), X509_VERSION_3);
        X509_gmtime_adj(X509_getm_notBefore(made.get()), -3600);
        X509_gmtime_adj(X509_getm_notAfter(made.get()), 3600);
        X509_set_pubkey(made.get(), own.get());
        auto subject = X509_get_subject_name(made.get());
        auto text = reinterpret_cast<unsigned char const*>(name.c_str());
        X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, text, -1, -1, 0);
        X509_set_issuer_name(made.get(), subject);
        X509_sign(made.get(), own.get(), EVP_sha256());
        std::unique_ptr<FILE, decltype(&fclose)> to(fopen(chain.c_str(), "w"), fclose);
        PEM_write_X509(to.get(), made.get());
        to.reset(fopen(key.c_str(), "w"));
        PEM_write_PrivateKey(to.get(), own.get(), nullptr, nullptr, 0, nullptr, nullptr);
    }
};

class secure_client {
    client tcp_;
    asio::ssl::context context_{asio::ssl::context::tls_client};
    asio::ssl::stream<tcp::socket&> stream_{tcp_.socket(), context_};
    std::string left_;

public:
    /// `prepare` may change the settings before the handshake.
    explicit secure_client(std::string const& address, std::function<void(SSL*)> const& prepare = {}) : tcp_(address) {
        if (prepare) prepare(stream_.native_handle());
        stream_.handshake(asio::ssl::stream_base::client);
    }
    tcp::socket& socket() { return tcp_.socket(); }
    asio::ssl::stream<tcp::socket&>& stream() { return stream_; }
    void send(std::string const& text) { asio::write(stream_, asio::buffer(text)); }
    std::string read(std::string const& end = {}) { return read_until(stream_, left_, end); }
    /// Returns the common name (CN) in the server's certificate.
    std::string name() {
        std::unique_ptr<X509, decltype(&X509_free)> its(SSL_get1_peer_certificate(stream_.native_handle()), X509_free);
        char text[100]{};
        X509_NAME_get_text_by_NID(X509_get_subject_name(its.get()), NID_commonName, text, sizeof text);
        return text;
    }
};

} // namespace gateway_test
