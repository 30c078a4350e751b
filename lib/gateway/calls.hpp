// Calls: answers the requests for claims, sequences, stock, owners and jobs. Their paths are /v1/FAMILY/NAME/CALL:
//
//   POST /v1/dunlin.stock/tea/take   {"amount":2,"order":"17"}
//
// No space of a program can have the name of a family, and no page of a program is below /v1. What may be personal data
// is in the body, because proxies log paths.
//
// The first decision of a node makes the whole cluster choose voters. So a request is checked completely, also by the
// program, before it touches the node.
// Threads  It runs on the node's executor.
#pragma once
#include "../space.hpp"
#include "options.hpp"
#include "permit.hpp"
#include "response.hpp"
#include "target.hpp"

namespace dunlin::web {

/// True if the path is one for calls, even if the options do not allow them.
bool is_call(target const& t);
/// True for a call that changes nothing, although its method is POST.
bool is_reading_call(request const& q);
/// The methods of a path for calls, as the header field Allow names them.
std::string_view methods_of_call(target const& t);

/// What the calls need of their gateway.
struct call_setting {
    std::shared_ptr<node_body> node;
    gateway_options const& options;
};

/// `who` is null if the program does not authorize requests.
awaitable<void> answer_call(call_setting const& in, request const& q, target& t, std::shared_ptr<applicant const> who,
                            response& a);

} // namespace dunlin::web
