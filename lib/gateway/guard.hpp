// Guard: decides from the header of a request who sent it, and whether it may read or write. It checks these fields:
//
//   Host             must be an IP address, localhost or a name in the options. This prevents DNS rebinding: a site
//                    could point its own name at this machine, and the browser would treat the gateway as part of that
//                    site.
//   Origin           must be the gateway itself, or an origin in the options. Browsers send it whenever a page writes.
//   Sec-Fetch-Site   reveals pages of other sites that load from here without an Origin, for example with
//                    <img src="http://localhost/...">.
//   Authorization    carries the token. Tokens are compared in constant time.
#pragma once
#include "options.hpp"
#include "request.hpp"
#include "token_file.hpp"
#include <span>

namespace dunlin::web {

/// The token that the client has sent; empty if there is none.
std::string secret_in(request const& q);

class guard {
    gateway_options const& options_;
    std::vector<token_file> files_;

public:
    /// Throws refused_listen or bad_option if the settings are not safe.
    explicit guard(gateway_options const& o);

    /// For a gateway without authorize(). Throws refused_listen unless the options alone say who has access.
    void require_access_rule() const;
    /// Returns the reason if the request must be refused. `is_local` is true if the client is on this machine. An
    /// anonymous gateway without tokens serves only such clients. `is_open` is true if the page needs no token.
    refusal check(request const& q, bool is_local, bool is_open = false) const;
    /// True if the client has sent one of the tokens of the options, and that token allows the request.
    bool has_token(request const& q) const { return has_tokens() && !check_token(q, false); }
    /// Also true if the files have become empty, which must not open the gateway to everybody.
    bool has_tokens() const { return !options_.tokens().empty() || !options_.read_tokens().empty() || !files_.empty(); }
    bool knows(std::string_view secret) const { return is_among(true, secret) || is_among(false, secret); }
    bool has_write_token(request const& q) const { return is_among(true, secret_in(q)); }
    std::span<token_file> files() { return files_; }
    /// True if the options allow the request's Origin. The answer then needs Access-Control-Allow-Origin.
    bool is_known_page(request const& q) const;

private:
    bool is_among(bool those_that_write, std::string_view secret) const;
    refusal check_host(std::string_view host) const;
    refusal check_page(request const& q) const;
    refusal check_token(request const& q, bool is_local) const;
};

} // namespace dunlin::web
