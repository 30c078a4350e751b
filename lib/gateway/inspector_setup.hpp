// Inspector setup: tells the inspector's page which controls to offer. It grants nothing: the page changes objects with
// the requests below /v1, which check the rights themselves.
//
//   GET /inspector/setup     {"indexes":{"post":[["author"],["author","likes"]]},"sharded":{"devices":["device"]},
//                             "references":{"post":{"author":{"type":"user","on_erase":"cascade"}}},"jobs":true,
//                             "searchable":{"post":["body"]},"views":{"post":{"label":"title","columns":["likes"]}},
//                             "descriptions":{"post":{"place":"struct<x int, y int>"}},
//                             "unique":{"post":{"slug":{"ignores_case":true,"partners":["author"]}}}}
//   GET /inspector/rights    takes wishes, and answers with those that this client may have: {"allowed":["erase"]}
//                            ?space=main&type=post&key=17&erase&change.likes=add    or    ?queue=mail&retry&cancel
//
// Threads  It runs on the node's executor.
#pragma once
#include "inspector_view.hpp"
#include "ordered.hpp"

namespace dunlin::web {

class router;

/// A field that holds the key of an object of the type `target`.
struct served_reference {
    std::string type, field, target;
};

struct served_view {
    /// Throws bad_call for an unknown or a secret field.
    served_view(struct_ops const& of, inspector_view chosen);

    struct_ops const* type;
    inspector_view how;
};

/// A reference whose description names its target need not be among `references`.
std::string setup_json(node_body& node, std::deque<served_index> const& indexes,
                       std::vector<served_reference> const& references, std::vector<served_view> const& views,
                       bool serves_jobs);

awaitable<void> answer_rights(router const& of, request const& q, response& a);

} // namespace dunlin::web
