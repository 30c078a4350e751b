// Router: answers requests. It does not use sockets, so it works both for the gateway's own port and for a server in
// the user's program.
//
//   begin()    answers at once, if the request does not have to wait for the file or for other nodes
//   finish()   answers a request for which begin() returned `waits`
//   watch()    supplies the states, one after the other, for a request for which begin() returned `watches`
//
// Threads  It runs on the node's executor.
#pragma once
#include "guard.hpp"
#include "inspector_setup.hpp"
#include "objects.hpp"
#include "pages.hpp"
#include "response.hpp"
#include <boost/asio/ip/address.hpp>
#include <deque>

namespace dunlin::web {

/// Whether a client with this address is on the same machine as the gateway.
bool is_this_machine(boost::asio::ip::address const& client);

class router {
public:
    router(std::shared_ptr<node_body> node, gateway_options const& o);
    router(router const&) = delete;

    /// Answers the request at once if it does not have to wait. `is_local` is true if the client is on this machine.
    outcome begin(request const& q, bool is_local, response& a);
    awaitable<void> finish(request const& q, response& a);
    /// `tokens` names changes that the watch must show. `who` is from applicant_of().
    std::unique_ptr<feed> watch(std::string_view target, std::string_view tokens, bool is_read_only,
                                std::shared_ptr<applicant const> const& who, response& a);
    bool has_read_token(request const& q) const;
    /// Who has sent the request, for the program that authorizes it. Null if the program does not do that.
    std::shared_ptr<applicant const> applicant_of(request const& q) const;
    /// Adds the header fields that let a page from another origin read the answer. begin() does this by itself.
    void add_cors(request const& q, response& a) const;
    /// True for a request of a monitoring system, which is served even if there are too many connections.
    static bool is_probe(request const& q);

    web::guard& guard() { return guard_; }
    void authorize(decltype(authority::decides) decides);
    bool authorizes() const { return bool(authority_); }
    /// For a client that was admitted: whether its token, if it needs one, allows this request for an object too.
    bool token_allows(request const& q) const;

    /// Declares this type in the space `main`.
    void declare(struct_ops const& type);
    void add(page p) { pages_.push_back(std::move(p)); }
    void add(served_index index) { objects_.add(index); }
    void add(served_reference one) { references_.push_back(std::move(one)); }
    void add(served_view one) { views_.push_back(std::move(one)); }
    /// From now on this node serves the watches and the texts of its shards to other gateways.
    void serve_shards() { offers_ = objects_.offer_to_gateways(); }

private:
    std::shared_ptr<node_body> node_;
    gateway_options const& options_;
    web::guard guard_;
    objects objects_;
    std::vector<served_reference> references_;
    std::vector<served_view> views_;
    std::shared_ptr<sharding::offers const> offers_;
    std::deque<page> pages_;                     // a deque, so that pages do not move when the program adds one
    std::shared_ptr<authority const> authority_; // null if the program does not authorize requests

    page const* page_at(std::string_view path) const;
    outcome route(request const& q, bool is_local, response& a);
    void answer_options(request const& q, target const& t, page const* at, response& a) const;
    awaitable<void> answer_later(request const& sent, response& a);
    awaitable<void> inspect_page(request const& q, page const& at, response& a) const;
};

} // namespace dunlin::web
