// Transaction commands: the commands about transactions (commands.hpp).
#include "../../net/explain.hpp"
#include "../service/place.hpp"
#include "../transact/at_holder.hpp"
#include "tool_server.hpp"

namespace dunlin::tooling {

awaitable<std::string> make_transactional(request const& r) {
    auto const main = scope_named(r.node(), "main").in();
    auto const in = scope_named(r.node(), r.words[1]);
    auto const& type = r.words[2];
    service::types_request const all;
    auto const types = co_await rules::run_at(main, in.executor(), service::ask(in, all));
    if (type.starts_with("dunlin") || !std::ranges::count(types, type))
        throw refusal("the space '" + printable(r.words[1]) + "' has no type '" + printable(type) +
                      "'; `dunlin ls` lists its types");
    co_await transacting::make_transactional(main, in, type);
    co_return R"({"transactional":true})";
}

/// Answers whether the cluster has transactions.
/// True if a backup needs parts of other members, even without shards.
static bool lacks_spaces(node_body& node) {
    auto const is_lacking = [&](auto const& one) {
        return !one.first.empty() && !one.first.starts_with("dunlin") && !node.spaces.holds(one.first);
    };
    return node.members.links() && std::ranges::any_of(node.members.links()->lines.directory().all(), is_lacking);
}

awaitable<std::string> pause_commits(request const& r) {
    bool const gathers = r.words[1] == "gather";
    if (gathers && !lacks_spaces(r.node())) co_return "false";
    auto const commits = r.node().context.commits();
    std::shared_ptr<void> paused;
    if (commits && (gathers || r.words[1] == "begin")) paused = co_await commits->pause();
    if (r.words[1] != "ask") r.server().paused_commits = paused;
    co_return commits ? "true" : "false";
}

} // namespace dunlin::tooling
