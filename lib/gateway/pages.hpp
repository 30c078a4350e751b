// Pages: the answers at fixed paths, such as /livez. Most pages answer only GET requests, with one text. pages_of()
// lists the pages that every gateway has.
#pragma once
#include "../../net/system/seams.hpp"
#include "response.hpp"
#include "target.hpp"
#include <functional>
#include <memory>
#include <vector>

namespace dunlin {
class node_body;
}

namespace dunlin::web {

struct page {
    std::string path;                     // "/livez"
    bool is_open = false;                 // clients need no token
    std::function<void(response&)> write; // runs on the node's executor, and does not wait
    /// If set, this function answers instead of `write`, for all methods. If `path` ends with a slash, the function
    /// also answers for all paths below it.
    std::function<awaitable<void>(request const&, response&)> answer = {};
    bool is_inspected = false; // the program decides who may read it (access::inspect)

    bool is_at(std::string_view asked) const {
        return asked == path || (answer && path.size() > 1 && path.ends_with('/') && asked.starts_with(path));
    }
};

page openapi_page();
/// /metrics, /livez and /readyz.
std::vector<page> monitoring_pages(std::shared_ptr<node_body> const& node);
std::vector<page> pages_of(std::shared_ptr<node_body> const& node);

} // namespace dunlin::web
