// Rule commands: the questions with which `dunlin verify` checks unique fields and cascades
// (lib/service/rules/audit.hpp).
#include "../../net/explain.hpp"
#include "../decide/space_values.hpp"
#include "../node/node_body.hpp"
#include "../service/calls/query_words.hpp"
#include "../service/rules/audit.hpp"
#include "commands.hpp"

namespace dunlin::tooling {

namespace {
awaitable<struct_ops const*> find_declared(query_scope in, std::string type) {
    co_return service::declared_type(in, type);
}
} // namespace

awaitable<std::string> list_rules(request const& r) {
    return rules::guarded_fields(scope_named(r.node(), "main").in(), rules::all_scopes(r.node()));
}

awaitable<std::string> check_field(request const& r) {
    auto const in = scope_named(r.node(), r.words[1]);
    auto const main = scope_named(r.node(), "main").in();
    auto const* const type = co_await rules::run_at(main, in.executor(), find_declared(in, r.words[2]));
    for (std::size_t k = 0; type && k < type->members().size(); ++k) {
        rules::scoped_field const where{in, type, &type->members()[k]};
        if (where.member->name == r.words[3] && where.member->is_guarded())
            co_return co_await rules::audit_field(main, where, r.words[4]);
    }
    throw refusal("this node declares no rule for '" + printable(r.words[2] + "." + r.words[3]) + "'");
}

awaitable<std::string> check_values(request const& r) {
    auto& node = r.node();
    if (!node.spaces.all().contains(deciding::space_name))
        co_return R"({"unused":[],"freed":0,"unchecked":0,"next":null})";
    space const decisions(node.spaces.at(deciding::space_name), node.context.body);
    co_return co_await rules::audit_values(decisions, rules::all_scopes(node), r.words[1] == "free", r.words[2]);
}

} // namespace dunlin::tooling
