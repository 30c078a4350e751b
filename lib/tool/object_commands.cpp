// Object commands: each reads its words, runs an operation of lib/service/, and prints the result (commands.hpp).
#include "../../crdt/json/json_text.hpp"
#include "../call/awaited.hpp"
#include "../call/run_on.hpp"
#include "../decide/pause.hpp"
#include "../node/node_body.hpp"
#include "../service/calls/keys.hpp"
#include "../service/in_space/space_place.hpp"
#include "../service/write_request.hpp"
#include "../space/core/object/programs.hpp"
#include "tool_server.hpp"
#include <boost/json/array.hpp>

namespace dunlin::tooling {

query_scope scope_named(node_body& node, std::string const& name) {
    if (auto shards = node.sharded_address(name)) return query_scope(std::move(shards));
    if (auto const in = any_objects::find(node.shared_from_this(), name)) return in->space();
    throw refusal("this node has no such space open: '" + name + "'; `dunlin status` lists its spaces");
}

namespace {
/// Runs the operation in the space that the second word names.
template <class Request> auto perform(request const& r, Request asked) {
    auto const in = scope_named(r.node(), r.words[1]);
    if constexpr (requires { asked.arrived; }) asked.arrived = r.node().context.seams.clock.steady_now();
    return run_on(in.executor(), service::ask(in, std::move(asked)));
}
template <class Request> auto perform(request const& r) { return perform(r, service::from_words<Request>(r.words)); }

awaitable<std::string> write_object(request const& r) {
    auto const in = scope_named(r.node(), r.words[1]);
    return run_on(in.executor(), service::write_words(in, r.words));
}

void refuse_single_shard(request const& r) {
    if (r.node().spaces.is_shard(r.words[1]))
        throw refusal("this is one shard; name the sharded space, so that each key goes to its own shard");
}

std::string names_json(std::vector<std::string> const& names) {
    boost::json::array all;
    for (auto const& name : names) all.emplace_back(is_utf8(name) ? name : json_name(name));
    return json_text(std::move(all));
}
} // namespace

awaitable<std::string> list_types(request const& r) {
    auto const names = co_await perform(r, service::types_request());
    co_return names_json(names);
}

/// The program cannot open a lost space, so the restore of that must declare its types there.
awaitable<std::string> list_fields(request const& r) {
    auto& spaces = r.node().spaces;
    if (auto const* const type = spaces.lost().contains(r.words[1]) ? spaces.program->find(r.words[2]) : nullptr) {
        auto const in = scope_named(r.node(), r.words[1]);
        in.storage().declare(in, *type);
    }
    return perform<service::fields_request>(r);
}

awaitable<std::string> list_objects(request const& r) {
    service::keys_request const asked{r.words[2], r.words[3], r.words[4], r.words[5] == "objects", 1000};
    auto const in = scope_named(r.node(), r.words[1]);
    auto const page = co_await run_on(in.executor(), service::list_keys(in, asked));
    std::string objects;
    for (auto const& one : page.objects) objects.append(objects.empty() ? "" : ",").append(one);
    co_return R"({"keys":)" + names_json(page.keys) + R"(,"objects":[)" + objects + R"(],"more":)" +
        (page.has_more ? "true}" : "false}");
}

awaitable<std::string> show_usage(request const& r) {
    return perform(r, service::usage_request{r.words[2], std::strtoll(r.words[3].c_str(), nullptr, 10)});
}

/// It reads `main` at once, so that an operator can look into a node that is cut off.
awaitable<std::string> get_object(request const& r) {
    service::object_request const asked{r.words[2], r.words[3], r.words[1] != "main"};
    try {
        co_return co_await perform(r, asked);
    } catch (boost::system::system_error const& e) {
        if (e.code() != node_errc::unknown_type) throw;
        throw refusal("this node knows no such type; `dunlin schema` lists the types");
    }
}

awaitable<std::string> set_object(request const& r) {
    refuse_single_shard(r);
    return write_object(r);
}

awaitable<std::string> erase_object(request const& r) { return write_object(r); }

awaitable<std::string> import_objects(request const& r) {
    refuse_single_shard(r);
    return perform<service::import_request>(r);
}

awaitable<std::string> watch_object(request const& r) {
    constexpr long watchers_max = 24;
    if (r.server().watchers.use_count() > watchers_max)
        throw refusal("this node is watched by 24 tools already; end one of them");
    auto const counted = r.server().watchers;
    co_return co_await perform<service::watch_request>(r);
}

awaitable<std::string> start_jobs(request const& r) {
    auto const main = scope_named(r.node(), "main").in();
    co_await service::ready(main);
    if (!main.synced()) throw refusal("this node has not caught up with the cluster; wait, or ask another");
    using pause_ref = ref<deciding::pause_entry>;
    auto& type = main.body()->type_of(struct_of<deciding::pause_entry>(), true);
    auto const load = [&](auto done) {
        main.body()->open(type, deciding::pause_key, [main, done](boost::system::error_code ec, object* o) {
            done(ec, o ? pause_ref(main.body(), o) : pause_ref());
        });
    };
    auto const pause = co_await awaited<pause_ref>(load);
    if (!pause.exists()) co_return R"({"started":false})";
    auto const made = main.atomic([&] { pause.erase(); });
    co_await service::in_space::confirm(made);
    co_return R"({"started":true})";
}

} // namespace dunlin::tooling
