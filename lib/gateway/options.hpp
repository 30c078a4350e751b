// Gateway options: the settings of the HTTP gateway. Setters can be chained.
//
//   dunlin::gateway_options().token_file("tokens")                                               for this machine
//   dunlin::gateway_options().listen("0.0.0.0:8443").token(secret).tls("chain.pem", "key.pem")   for other machines
//
// A gateway starts only with a token, gateway::authorize() or anonymous().
#pragma once
#include "../../crdt/time_span.hpp"
#include <string>
#include <vector>

namespace dunlin {

class gateway_options {
public:
    gateway_options() {}

    /// The address "host:port" on which the gateway listens. Port 0 takes a free one. Default 127.0.0.1:8080. An
    /// address that other machines can reach needs a token or anonymous(), and tls() or behind_tls_proxy().
    gateway_options& listen(std::string address) {
        listen_ = std::move(address);
        return *this;
    }
    ///@{
    /// A secret of at least 16 characters that clients send as `Authorization: Bearer SECRET`. A token from
    /// read_token() allows only reading. Each call adds a token. Once a token is set, every request needs one, except
    /// OPTIONS and requests for public pages such as /livez. With anonymous(), requests for objects and for the
    /// inspector's figures need none either: gateway::authorize() alone decides about them.
    gateway_options& token(std::string secret) {
        tokens_.push_back(std::move(secret));
        return *this;
    }
    gateway_options& read_token(std::string secret) {
        read_tokens_.push_back(std::move(secret));
        return *this;
    }
    ///@}
    ///@{
    /// A file with such secrets, one on each line. The gateway reads it again each second, until it is stopped. A token
    /// that you remove stops working within three seconds, and its watches end. Users outside the file's group lose
    /// their permissions for it. If that is not possible, the file is refused.
    gateway_options& token_file(std::string path) {
        token_files_.push_back(std::move(path));
        return *this;
    }
    gateway_options& read_token_file(std::string path) {
        read_token_files_.push_back(std::move(path));
        return *this;
    }
    ///@}
    /// Serves clients that have no token. Without gateway::authorize(), every user of this machine may then read and
    /// change all objects, and start() refuses tokens, a proxy, and an address that other machines can reach.
    gateway_options& anonymous(bool yes = true) {
        anonymous_ = yes;
        return *this;
    }
    /// Lets clients use claims, sequences and stock, and ask for owners. Tokens and gateway::authorize() still apply.
    gateway_options& decisions(bool yes = true) {
        decisions_ = yes;
        return *this;
    }
    /// Lets clients read, push, retry and cancel jobs. Tokens and gateway::authorize() still apply.
    gateway_options& jobs(bool yes = true) {
        jobs_ = yes;
        return *this;
    }
    /// Enables TLS. Both files are in PEM format: the certificate with its chain, and its private key. When you replace
    /// the files, new connections use the new ones. If the new files cannot be used, the node raises an alarm, and the
    /// old certificate stays in use.
    gateway_options& tls(std::string certificate_file, std::string key_file) {
        tls_certificate_ = std::move(certificate_file);
        tls_key_ = std::move(key_file);
        has_tls_ = true;
        return *this;
    }
    /// Declares that clients reach the gateway only through a proxy that speaks TLS with them. Needs a token, or
    /// anonymous().
    gateway_options& behind_tls_proxy(bool yes = true) {
        behind_tls_proxy_ = yes;
        return *this;
    }
    /// A name under which clients reach the gateway, without a port: `api.example.org`. IP addresses and `localhost`
    /// are always accepted. Other names are refused, because a malicious site could point its own name at this machine
    /// (DNS rebinding).
    gateway_options& host(std::string name) {
        hosts_.push_back(std::move(name));
        return *this;
    }
    /// Allows web pages from another origin to use the gateway, for example `https://app.example.org`.
    gateway_options& origin(std::string page) {
        origins_.push_back(std::move(page));
        return *this;
    }

    /// The maximum size of a request body. Default 1 MiB. The header is limited to 16 KiB.
    gateway_options& body_max(std::size_t bytes) {
        body_max_ = bytes;
        return *this;
    }
    /// How many connections may be open. Default 4,096, or fewer if the limit of open files is low. Further ones are
    /// answered with status 503, except for /livez, /readyz and /metrics.
    gateway_options& connections_max(std::size_t n) {
        connections_max_ = n;
        return *this;
    }
    /// How many requests the clients of one IP address may send in one second. Default 100,000, which is more than one
    /// core can answer. Further ones are answered with status 429.
    gateway_options& requests_max(std::size_t per_second) {
        requests_max_ = per_second;
        return *this;
    }
    /// How many bytes of answers may wait for clients that are slow to take them. Default 256 MiB. Beyond that, answers
    /// of more than 16 KiB are replaced by status 503.
    gateway_options& unsent_max(std::size_t bytes) {
        unsent_max_ = bytes;
        return *this;
    }
    /// How many bytes of answers this gateway keeps in a day for requests with an Idempotency-Key, in each space.
    /// Default 1 GiB. Further such requests are refused with status 503.
    gateway_options& kept_max(std::size_t bytes) {
        kept_max_ = bytes;
        return *this;
    }
    /// How long a client may take to send a request, or to accept the next bytes of an answer. Default 30 s. A
    /// connection without a request stays open for twice that time.
    gateway_options& patience(time_span<std::chrono::seconds> most) {
        patience_ = most;
        return *this;
    }

    ///@{
    /// Each getter returns the value that was set, or the default.
    std::string const& listen() const { return listen_; }
    std::vector<std::string> const& tokens() const { return tokens_; }
    std::vector<std::string> const& read_tokens() const { return read_tokens_; }
    std::vector<std::string> const& token_files() const { return token_files_; }
    std::vector<std::string> const& read_token_files() const { return read_token_files_; }
    bool is_anonymous() const { return anonymous_; }
    bool serves_decisions() const { return decisions_; }
    bool serves_jobs() const { return jobs_; }
    bool has_tls() const { return has_tls_; }
    std::string const& tls_certificate() const { return tls_certificate_; }
    std::string const& tls_key() const { return tls_key_; }
    bool is_behind_tls_proxy() const { return behind_tls_proxy_; }
    std::vector<std::string> const& hosts() const { return hosts_; }
    std::vector<std::string> const& origins() const { return origins_; }
    std::size_t body_max() const { return body_max_; }
    std::size_t connections_max() const { return connections_max_; }
    std::size_t requests_max() const { return requests_max_; }
    std::size_t unsent_max() const { return unsent_max_; }
    std::size_t kept_max() const { return kept_max_; }
    std::chrono::seconds patience() const { return patience_; }
    ///@}

private:
    std::string listen_ = "127.0.0.1:8080";
    std::vector<std::string> tokens_, read_tokens_, token_files_, read_token_files_, hosts_, origins_;
    std::string tls_certificate_, tls_key_;
    bool has_tls_ = false, behind_tls_proxy_ = false, anonymous_ = false, decisions_ = false, jobs_ = false;
    std::size_t body_max_ = std::size_t(1) << 20, connections_max_ = 4096, requests_max_ = 100'000;
    std::size_t unsent_max_ = std::size_t(256) << 20, kept_max_ = std::size_t(1) << 30;
    std::chrono::seconds patience_{30};
};

} // namespace dunlin
