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

    /// Answers the request at once if it does not have to wait. `is_local` is true if the client is on this machine.
    outcome begin(request const& q, bool is_local, response& a);
    awaitable<void> finish(request const& q, response& a);
    std::unique_ptr<feed> watch(std::string_view target, response& a);

    /// Declares this type in the space `main`.
    void declare(struct_ops const& type);
    void add(page p) { pages_.push_back(std::move(p)); }
    void add(served_index index) { objects_.add(index); }

private:
    std::shared_ptr<node_body> node_;
    gateway_options const& options_;
    guard guard_;
    objects objects_;
    std::deque<page> pages_; // a deque, so that pages do not move when the program adds one

    page const* page_at(std::string_view path) const;
    outcome route(request const& q, bool is_local, response& a);
    void answer_options(request const& q, response& a) const;
};

} // namespace dunlin::web
