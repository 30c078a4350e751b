// Write requests: reads a PATCH or a DELETE as a write request (lib/service/write_request.hpp), and shows its result as
// HTTP.
#pragma once
#include "../service/write_request.hpp"
#include "earlier_changes.hpp"
#include "response.hpp"

namespace dunlin::web {

/// What the answer must wait for, as the client requests it: the local disk, copies on several nodes, or nothing.
struct confirmation {
    bool saved = true;
    bool rights = false; // a spend waits for its rights first
    std::size_t copies = 0;

    /// Takes the last parameters of the target.
    explicit confirmation(target& t);
};

/// For the Idempotency-Key of `q`. Keys in different scopes have nothing to do with each other.
service::write_repeat repeat_of(request const& q, std::string const& scope, std::size_t kept_max);

/// Sets t.why() if something is wrong. `is_authorized`: the program is asked for each request.
service::write_request write_request_of(request const& q, target& t, earlier_changes const& earlier, bool is_authorized,
                                        std::size_t kept_max);
/// Takes the parameter `text`, which makes the request an edit of the text at that path. Call it before the above.
std::optional<std::string> take_text_path(request const& q, target& t);
/// An edit has a reply of its own, which does not show the object.
void set_edit(service::write_request& r, service::own_edit edit);
/// For a client that may change the object, but not read it.
void hide_object(service::write_request& r);

/// Writes the status and the body. Returns false if the request was refused.
bool show_result(service::write_result const& done, response& a);
/// Adds the header fields of the answer to a change of an object.
void describe_answer(request const& q, response& a);
/// Makes the request, and writes the whole answer. `other_tokens` are those of the client that belong to other shards.
awaitable<service::verdict> answer_write(query_scope in, service::write_request r, request const& q,
                                         std::string other_tokens, response& a);

} // namespace dunlin::web
