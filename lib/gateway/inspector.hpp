// Inspector: a web page at /inspector that shows the node, its links, its objects and its failed jobs. It uses these
// requests:
//
//   GET /inspector, /inspector/main.js, ...    the files of the page, which the build embeds from
//                                              lib/gateway/inspector/. They need no token; the page asks for one.
//   GET /inspector/node                        the statistics of this node (stats.hpp) and its last alarms
//   GET /inspector/setup, /inspector/rights    which controls the page offers (inspector_setup.hpp)
//   watch /inspector/SPACE/TYPE/KEY            an object, and who has written its values, in this form:
//
//     {"value":{"title":"Start"},"fields":{"title":{"kind":"Rs","writers":[{"node":"0c2b...","run":3}],
//      "writes":[{"path":[],"value":"Start","node":"0c2b...","run":3,"time":1766361600000,"shown":true}]}}}
//
// Everything else that the page shows or changes goes through the requests below /v1, which any client can use.
#pragma once
#include "feed.hpp"
#include "pages.hpp"
#include "target.hpp"

namespace dunlin::web {

std::vector<page> inspector_pages(std::shared_ptr<node_body> const& node);
bool is_inspected(target const& t);
/// Returns a feed of an object, with the writers of its values.
std::unique_ptr<feed> inspect(any_objects const& in, std::string type, std::string key);

/// A file of the inspector's web page. The build embeds these files in the library (cmake/embed.cmake).
struct inspector_file {
    std::string_view name, text;
};
extern std::vector<inspector_file> const inspector_files;

} // namespace dunlin::web
