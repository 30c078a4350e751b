// Transaction commands: the commands about transactions (commands.hpp).
#include "../../net/explain.hpp"
#include "../service/operations.hpp"
#include "../transact/at_holder.hpp"
#include "tool_server.hpp"

namespace dunlin::tooling {

awaitable<std::string> make_transactional(request const& r) {
    auto const main = scope_named(r.node(), "main").in();
    auto const in = scope_named(r.node(), r.words[1]);
    auto const& type = r.words[2];
    service::types_request const all;
    auto const types = co_await rules::run_at(main, in.executor(), service::types(in, all));
    if (type.starts_with("dunlin") || !std::ranges::count(types, type))
        throw refusal("the space '" + printable(r.words[1]) + "' has no type '" + printable(type) +
                      "'; `dunlin ls` lists its types");
    co_await transacting::make_transactional(main, in, type);
    co_return R"({"transactional":true})";
}

/// Answers whether the cluster has transactions.
awaitable<std::string> pause_commits(request const& r) {
    auto const commits = r.node().context.commits();
    std::shared_ptr<void> paused;
    if (commits && r.words[1] == "begin") paused = co_await commits->pause();
    if (r.words[1] != "ask") r.server().paused_commits = paused;
    co_return commits ? "true" : "false";
}

} // namespace dunlin::tooling
