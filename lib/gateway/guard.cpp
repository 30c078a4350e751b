#include "guard.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/address.hpp"
#include "../../net/system/crypto.hpp"
#include "../error.hpp"
#include "calls.hpp"
#include "target.hpp"
#include <algorithm>
#include <boost/beast/core/string.hpp>

namespace dunlin::web {

namespace {
[[noreturn]] void refuse(node_errc e, std::string const& text) {
    throw boost::system::system_error(reworded(make_error_code(e), text));
}

bool any_is(std::vector<std::string> const& all, std::string_view text) {
    return std::any_of(all.begin(), all.end(), [&](auto& one) { return boost::beast::iequals(one, text); });
}

/// Always compares with all tokens, so that the response time does not reveal which token was nearly right.
bool any_is_same(std::vector<std::string> const& all, std::string_view secret) {
    bool found = false;
    for (auto& one : all) found |= same_bytes(one, secret);
    return found;
}

/// The host of a Host header, without its port.
std::string_view without_port(std::string_view host) {
    auto colon = host.rfind(':');
    if (colon == host.npos || host.find(']', colon) != host.npos) return host;
    return host.substr(0, colon);
}

/// A browser that uses a forwarded port, as with `kubectl port-forward`, comes past the TLS proxy.
bool is_past_proxy(request const& q) {
    auto const name = without_port(q.host);
    return (name == "localhost" || name == "127.0.0.1" || name == "[::1]") && !q.is_forwarded &&
           (q.fetch_site.empty() || q.fetch_site == "same-origin");
}
} // namespace

/// A web page cannot set headers for a WebSocket, so it sends the token as a subprotocol. That token is
/// percent-encoded, because browsers refuse a subprotocol with a slash or an equals sign.
std::string secret_in(request const& q) {
    constexpr std::string_view scheme = "Bearer ", protocol = "token.";
    if (boost::beast::iequals(q.authorization.substr(0, scheme.size()), scheme)) {
        auto sent = q.authorization.substr(scheme.size());
        return std::string(sent.substr(std::min(sent.find_first_not_of(' '), sent.size())));
    }
    auto const offered = q.protocols();
    for (auto sent : items_of(offered)) {
        if (!sent.starts_with(protocol)) continue;
        sent.remove_prefix(protocol.size());
        std::string secret;
        return append_decoded(sent, false, secret) ? secret : std::string(sent);
    }
    return {};
}

guard::guard(gateway_options const& o) : options_(o) {
    for (auto all : {&o.tokens(), &o.read_tokens()})
        if (!std::ranges::all_of(*all, is_valid_token))
            refuse(node_errc::bad_option, std::string("gateway_options.token: ") + token_advice);
    for (auto const& path : o.token_files()) files_.emplace_back(path, true);
    for (auto const& path : o.read_token_files()) files_.emplace_back(path, false);
    bool has_token = has_tokens() || o.is_anonymous();
    if (o.is_behind_tls_proxy() && !has_token)
        refuse(node_errc::refused_listen,
               "gateway_options.behind_tls_proxy: everybody who can reach the proxy could " +
                   std::string("read and write; set a token, or use anonymous() and authorize()"));
    if (is_loopback(o.listen()) || (has_token && (o.has_tls() || o.is_behind_tls_proxy()))) return;
    refuse(node_errc::refused_listen,
           "gateway_options.listen '" + printable(o.listen()) + "': other machines can reach this address; " +
               (has_token ? "tokens must not travel without TLS: " : "set a token, and use TLS: ") +
               "name a certificate with tls(), or put a TLS proxy in front and call behind_tls_proxy()" +
               ", or listen on 127.0.0.1");
}

void guard::require_access_rule() const {
    if (!options_.is_anonymous() && !has_tokens())
        refuse(node_errc::refused_listen,
               "every user of this machine could read and change all objects through the gateway; set "
               "gateway_options::token() or token_file(), or call gateway::authorize() before start(), or allow it "
               "with gateway_options::anonymous()");
    if (options_.is_anonymous() && (has_tokens() || options_.is_behind_tls_proxy() || !is_loopback(options_.listen())))
        refuse(node_errc::refused_listen,
               "gateway_options.anonymous: everybody could read and write; call gateway::authorize() before start()");
}

refusal guard::check(request const& q, bool is_local, bool is_open) const {
    if (auto r = check_host(q.host)) return r;
    if (auto r = check_page(q)) return r;
    if (is_open || q.method == verb::options) return {};
    return check_token(q, is_local);
}

refusal guard::check_host(std::string_view host) const {
    auto name = without_port(host);
    if (name == "localhost" || name == "127.0.0.1" || name.empty()) return {};
    if (any_is(options_.hosts(), name)) return {};
    if (name.starts_with('[') || !is_name(std::string(name) + ":0")) return {};
    if (boost::beast::iequals(name, "localhost")) return {};
    return {421, "This gateway does not serve the host '" + printable(name) +
                     "'. If that is one of its names, set it with gateway_options::host(), or --host for "
                     "`dunlin serve`."};
}

bool guard::is_known_page(request const& q) const { return any_is(options_.origins(), q.origin); }

refusal guard::check_page(request const& q) const {
    if (!q.origin.empty()) {
        auto const is_own = [&](std::string_view scheme) {
            return q.origin.starts_with(scheme) && boost::beast::iequals(q.origin.substr(scheme.size()), q.host);
        };
        if (is_own(options_.has_tls() || options_.is_behind_tls_proxy() ? "https://" : "http://")) return {};
        if (!options_.has_tls() && is_own("http://") && is_past_proxy(q)) return {};
        if (is_known_page(q)) return {};
        return {403, "Pages from '" + printable(q.origin) +
                         "' may not use this gateway. To allow it, set gateway_options::origin(), or --origin for "
                         "`dunlin serve`."};
    }
    if (q.fetch_site.empty() || q.fetch_site == "same-origin" || q.fetch_site == "none") return {};
    if (q.fetch_mode == "navigate" && !is_write(q)) return {}; // a link to a page of the gateway
    return {403, "Pages from another site may not load this. To allow it, set gateway_options::origin(), or --origin "
                 "for `dunlin serve`, and load it with CORS."};
}

bool guard::is_among(bool those_that_write, std::string_view secret) const {
    bool found = any_is_same(those_that_write ? options_.tokens() : options_.read_tokens(), secret);
    for (auto const& file : files_)
        if (file.may_write() == those_that_write) found |= any_is_same(file.tokens(), secret);
    return found;
}

refusal guard::check_token(request const& q, bool is_local) const {
    if (!has_tokens()) {
        if (!options_.is_anonymous())
            return {403, "This needs a token, but the gateway has none. Set gateway_options::token(), or serve every "
                         "user of its machine with gateway_options::anonymous()."};
        if (is_local && !q.is_forwarded && !options_.is_behind_tls_proxy()) return {};
        return {
            403,
            "This gateway has no token, so it serves only clients on its own machine, and none through a proxy. Set "
            "gateway_options::token(), or --token-file for `dunlin serve`."};
    }
    auto secret = secret_in(q);
    if (secret.empty()) return {401, "Send a token: Authorization: Bearer TOKEN."};
    bool may_write = is_among(true, secret), may_read = is_among(false, secret);
    if (may_write || (may_read && (!is_write(q) || is_reading_call(q)))) return {};
    if (may_read) return {403, "This token can only read."};
    return {401, "The token is not known."};
}

} // namespace dunlin::web
