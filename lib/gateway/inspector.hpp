// Inspector: a page for browsers at /inspector that shows the node, its links and its objects, and changes nothing.
//
//   GET /inspector, /inspector/main.js, ...    the page: the files in lib/gateway/inspector/, embedded by the build.
//                                              They need no token; the page asks the user for one.
//   GET /inspector/node                        the figures of this node (stats.hpp) and its last alarms
//   watch /inspector/SPACE/TYPE/KEY            an object, and who has written its values:
//
//     {"value":{"title":"Start"},"fields":{"title":{"kind":"Rs","writers":[{"node":"0c2b...","run":3}],
//      "writes":[{"path":[],"value":"Start","node":"0c2b...","run":3,"time":1766361600000,"shown":true}]}}}
//
// Everything else that the page shows comes from the requests below /v1, which any client can use.
#pragma once
#include "feed.hpp"
#include "pages.hpp"
#include "target.hpp"

namespace dunlin::web {

std::vector<page> inspector_pages(std::shared_ptr<node_body> const& node);
bool is_inspected(target const& t);
/// Returns a feed of the object that `t` names, with the writers of its values. On failure, returns null and writes the
/// error to `a`.
std::unique_ptr<feed> inspect(node_body& node, target const& t, response& a);

/// A file of the inspector's web page. The build embeds these files in the library (cmake/embed.cmake).
struct inspector_file {
    std::string_view name, text;
};
extern std::vector<inspector_file> const inspector_files;

} // namespace dunlin::web
