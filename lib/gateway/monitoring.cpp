// Monitoring: the pages from which monitoring systems read the state of a node. See docs/operating/monitoring.md.
#include "../metrics.hpp"
#include "../node/node_status.hpp"
#include "pages.hpp"

namespace dunlin::web {

namespace {
page probe(char const* path, std::shared_ptr<node_body> const& node, probe_answer (*answer)(readiness)) {
    return {path, true, [node, answer](response& r) {
                auto a = answer(node->probed_readiness());
                if (!a.ok) return r.problem(503, a.text);
                r.type = "text/plain; charset=utf-8";
                r.body = std::move(a.text);
            }};
}
} // namespace

std::vector<page> monitoring_pages(std::shared_ptr<node_body> const& node) {
    auto metrics = [node](response& r) {
        r.type = metrics_type;
        r.body = metrics_text(stats_of(*node));
    };
    return {{"/metrics", false, metrics}, probe("/livez", node, live_answer), probe("/readyz", node, ready_answer)};
}

} // namespace dunlin::web
