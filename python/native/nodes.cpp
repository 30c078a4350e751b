// Nodes: their options, their life, their decisions and their jobs.
#include "bindings.hpp"
#include "last_stop.hpp"
#include <dunlin/lib/leave/leave.hpp>
#include <dunlin/lib/metrics.hpp>
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/lib/space/features/ended_pockets.hpp>
#include <dunlin/net/key.hpp>
#include <dunlin/net/system.hpp>
#include <nanobind/stl/map.h>

namespace dunlin::python {

namespace {
using any_node = held<node>;
using any_queue = held<job_queue>;
using std::chrono::milliseconds;

milliseconds in_ms(double seconds) { return std::chrono::ceil<milliseconds>(from_seconds(std::min(seconds, 9e9))); }

std::size_t count_of(std::string const& name, double number) {
    if (!(number >= 0 && number < 1e18)) throw nb::value_error(("the option " + name + " is out of range").c_str());
    return std::size_t(number);
}

/// What is not named comes from the environment.
options options_of(std::map<std::string, std::string> const& texts, std::map<std::string, double> const& numbers) {
    auto o = options::from_env();
    std::map<std::string, options& (options::*)(std::string)> const of_text{
        {"data", &options::data},         {"listen", &options::listen},
        {"announce", &options::announce}, {"name", &options::name},
        {"key_file", &options::key_file}, {"zone", &options::zone},
        {"disk", &options::disk},         {"folder", &options::folder},
        {"archive", &options::archive},   {"archive_key_file", &options::archive_key_file}};
    std::map<std::string, options& (options::*)(std::size_t)> const of_count{
        {"memory", &options::memory},         {"node_memory", &options::node_memory},
        {"log_budget", &options::log_budget}, {"expect", &options::expect},
        {"voters", &options::voters},         {"archive_take_over", &options::archive_take_over}};
    for (auto const& [name, text] : texts) {
        if (name == "join")
            o.join(text);
        else if (name == "founders")
            o.founders(text);
        else if (name == "is_copy") // it must not mix its changes with those of the original
            o.archive_read_only(true);
        else
            (o.*of_text.at(name))(text);
    }
    for (auto const& [name, number] : numbers) {
        if (name == "save_delay")
            o.save_delay(in_ms(number));
        else if (name == "push_delay")
            o.push_delay(in_ms(number));
        else if (name == "trust_clean_stop")
            o.trust_clean_stop(number != 0);
        else if (name == "save_at_members")
            o.save_at_members(number != 0);
        else if (name == "disposable")
            o.disposable(number != 0);
        else if (name == "release_after_crash")
            o.release_after_crash(number != 0);
        else if (name == "archive_read_only")
            o.archive_read_only(number != 0);
        else if (name == "archive_keep")
            o.archive_keep(std::chrono::ceil<std::chrono::seconds>(std::chrono::duration<double>(number)));
        else if (name == "sync_deadline")
            o.sync_deadline(in_ms(number));
        else if (name == "stop_grace")
            o.stop_grace(in_ms(number));
        else
            (o.*of_count.at(name))(count_of(name, number));
    }
    return o;
}

any_node make_node(std::map<std::string, std::string> const& texts, std::map<std::string, double> const& numbers,
                   mailbox const& log) {
    auto const o = options_of(texts, numbers);
    auto& e = engine::current();
    engine::access const locked(e);
    locked.require_no_atomic();
    node made(e.executor(), o);
    allow_for_jobs(o.stop_grace());
    made.on_log([log](severity level, std::string const& text, log_fields const& fields) {
        // Texts may have names from other nodes, which need not be UTF-8.
        log.put(
            [=, line = later_bytes(text)] {
                nb::dict more;
                for (auto const& [name, value] : fields) more[name.c_str()] = later_bytes(value)();
                return nb::make_tuple(0, int(level), line(), more);
            },
            true);
    });
    return {e, nullptr, std::move(made)};
}

template <class F> auto outside_atomics(any_node const& n, F f) {
    engine::access const locked(n.its_engine());
    locked.require_no_atomic();
    return f(n.get());
}

awaitable<void> without_result(awaitable<std::string> asking) { co_await std::move(asking); }

operation start_node(any_node const& n) {
    return operation(n, [&](node& it, auto done) {
        stop_at_the_end(n);
        it.start(std::move(done));
    });
}

operation stop_node(any_node const& n) {
    return operation(n, [&](node& it, auto done) {
        it.stop(std::move(done));
        // Python may cancel its wait, so this is a second one.
        auto const forget = [n](boost::system::error_code) { forget_at_the_end(n); };
        it.stop(boost::asio::bind_executor(n.its_engine().executor(), forget));
    });
}

operation leave_cluster(any_node const& n, double timeout) {
    return operation(n,
                     [deadline = from_seconds(timeout)](node& it, auto done) { it.leave(deadline, std::move(done)); });
}

/// Makes the node dial the node with this identity.
void meet_node(any_node const& n, std::string const& identity_text, std::string const& address) {
    known_peer const peer{identity::parse(identity_text).node(), {}, {address}};
    outside_atomics(n, [&](node const& it) {
        if (auto* const links = it.body()->members.links()) links->mesh.learn(peer, peers::source::learned);
    });
}

/// An heir could spend the pocket of a crashed run at once. And it gets no rights while any node is away.
bool must_keep_rights(node const& it) {
    auto const* const links = it.body()->members.links();
    auto const is_away = [&](known_peer const& p) {
        return p.node != it.id() && !links->roster.linked().contains(p.node);
    };
    bool const lacks_nodes = links && std::ranges::any_of(links->roster.nodes(), is_away);
    return std::ranges::any_of(it.body()->spaces.all(), [&](auto const& one) {
        auto const& pockets = one.second->features().pockets;
        return !one.second->types().registry.with_rights().empty() &&
               (lacks_nodes || !pockets.has_counted() || pockets.stranded().objects || pockets.withheld().objects);
    });
}

/// True if all nodes of the cluster have their files on the disk of this one.
bool is_one_machine(node const& it) {
    auto const* const links = it.body()->members.links();
    if (!links) return true;
    auto const& view = links->roster.view();
    auto const& context = it.body()->context;
    auto const is_here = [&, self = it.id()](node_id const& n) {
        if (n == self) return true;
        auto const found = view.disks.find(n);
        return context.has_file() && view.members.contains(n) && found != view.disks.end() &&
               found->second == context.settings.disk();
    };
    return view.is_founded && std::ranges::all_of(view.members, is_here) && std::ranges::all_of(view.others, is_here) &&
           std::ranges::all_of(links->roster.linked(), [&](auto const& one) { return is_here(one.first); });
}

/// Unlike node::space(), it opens nothing.
std::optional<held<dynamic_objects>> held_space(any_node const& n, std::string const& name) {
    engine::access const locked(n.its_engine());
    auto const& all = n.get().body()->spaces.all();
    auto const found = all.find(name);
    if (found == all.end() || found->second->context().ended()) return std::nullopt;
    return n.with(dynamic_objects(space(found->second, n.get().body())));
}

std::vector<std::string> named_spaces(node const& it) {
    std::vector<std::string> all;
    auto& spaces = it.body()->spaces;
    for (auto const& [name, _] : spaces.all())
        if (name != "main" && !name.starts_with("dunlin") && !spaces.is_shard(name)) all.push_back(name);
    return all;
}

void bind_life(nb::class_<any_node>& c) {
    c.def("start", start_node)
        .def("stop", stop_node)
        .def("prepare_stop", [](any_node const& n) { outside_atomics(n, [](node& it) { it.prepare_stop(); }); })
        .def("prepare_restart", [](any_node const& n) { outside_atomics(n, [](node& it) { it.prepare_restart(); }); })
        .def("is_disposable",
             [](any_node const& n) {
                 return n.read([](node const& it) { return it.body()->context.settings.disposable(); });
             })
        .def("leave", leave_cluster)
        .def("is_live", [](any_node const& n) { return live_answer(n.read(std::mem_fn(&node::readiness))).ok; })
        .def("meet", meet_node)
        .def("is_one_machine", [](any_node const& n) { return n.read(is_one_machine); })
        .def("held_space", held_space)
        .def("named_spaces", [](any_node const& n) { return n.read(named_spaces); })
        .def("must_keep_rights", [](any_node const& n) { return outside_atomics(n, must_keep_rights); })
        .def("would_leave_with_disk",
             [](any_node const& n) {
                 return n.read([](node const& it) { return it.body()->leave.would_leave_with_disk(); });
             })
        .def("has_left",
             [](any_node const& n) { return n.read([](node const& it) { return it.body()->members.has_left(); }); })
        .def("id", [](any_node const& n) { return n.read([](node const& it) { return hex_of(it.id()); }); })
        .def("address", [](any_node const& n) { return n.read(std::mem_fn(&node::address)); })
        .def("status", [](any_node const& n) { return outside_atomics(n, std::mem_fn(&node::status)); })
        .def("metrics",
             [](any_node const& n) {
                 return outside_atomics(n, [](node const& it) { return metrics_text(it.stats()); });
             })
        .def("is_ready", [](any_node const& n) { return n.read(std::mem_fn(&node::readiness)) == readiness::ready; })
        .def(
            "space",
            [](any_node const& n, std::string const& name, std::uint32_t copies) {
                auto const o = copies ? space_options().copies(copies) : space_options();
                return n.read([&](node const& it) { return n.with(dynamic_objects(it.space(name, o))); });
            },
            nb::arg("name"), nb::arg("copies") = 0)
        .def("sharded",
             [](any_node const& n, std::string const& name, std::uint32_t shards, std::uint32_t copies) {
                 return outside_atomics(n, [&](node const& it) {
                     return n.with(it.sharded(name, shard_options().shards(shards).copies(copies)));
                 });
             })
        .def("queue",
             [](any_node const& n, std::string const& name) {
                 return n.read([&](node const& it) { return n.with(it.queue(name)); });
             })
        .def("every",
             [](any_node const& n, std::string const& name, double period, mailbox const& box, std::uint64_t handler) {
                 auto const work = [&e = n.its_engine(), box, handler] {
                     return without_result(request::ask(e, box, handler, later(), true));
                 };
                 outside_atomics(n, [&, each = in_ms(period)](node const& it) { it.every(name, each, work); });
             });
}

/// Binds a call whose last arguments are a deadline and a handler.
template <class T, class... A, class Call> auto with_timeout(Call call) {
    return [call](held<T> const& of, A const&... arguments, double timeout) {
        auto const deadline = from_seconds(timeout);
        return operation(of, [&](T const& it, auto done) { call(it, arguments..., deadline, std::move(done)); });
    };
}

void bind_decisions(nb::module_& m, nb::class_<any_node>& c) {
    using text = std::string;
    c.def("claim", with_timeout<node, text, text, text>([](auto& n, auto&&... a) { n.claim(std::move(a)...); }))
        .def("release_claim",
             with_timeout<node, text, text, text>([](auto& n, auto&&... a) { n.release_claim(std::move(a)...); }))
        .def("holder_of", with_timeout<node, text, text>([](auto& n, auto&&... a) { n.holder_of(std::move(a)...); }))
        .def("next_number",
             with_timeout<node, text>([](auto& n, auto& name, auto&&... a) { n.sequence(name).next(std::move(a)...); }))
        .def("add_stock", with_timeout<node, text, std::int64_t, text>(
                              [](auto& n, auto& name, auto&&... a) { n.stock(name).add(std::move(a)...); }))
        .def("take_stock", with_timeout<node, text, std::int64_t, text>(
                               [](auto& n, auto& name, auto&&... a) { n.stock(name).take(std::move(a)...); }))
        .def("give_back_stock", with_timeout<node, text, text>(
                                    [](auto& n, auto& name, auto&&... a) { n.stock(name).give_back(std::move(a)...); }))
        .def("stock_left",
             with_timeout<node, text>([](auto& n, auto& name, auto&&... a) { n.stock(name).left(std::move(a)...); }))
        .def(
            "own",
            [](any_node const& n, text const& name, std::optional<double> timeout) {
                auto const deadline = from_seconds(timeout);
                return operation(
                    n, [&](node const& it, auto done) { it.own(name, deadline, std::move(done)); }, holding(n));
            },
            nb::arg(), nb::arg().none())
        .def("owner_of", [](any_node const& n, text const& name, double timeout) {
            auto const deadline = from_seconds(timeout);
            return operation(
                n, [&](node const& it, auto done) { it.owner_of(name, deadline, std::move(done)); },
                [](std::optional<node_id> const& id) { return id ? later(hex_of(*id)) : later(); });
        });
    using owned = held<ownership>;
    bind_class<owned>(m, "Ownership")
        .def("valid", [](owned const& o) { return o.read(std::mem_fn(&ownership::valid)); })
        .def("token", [](owned const& o) { return o.read(std::mem_fn(&ownership::token)); })
        .def("value", [](owned const& o) { return later_bytes(o.read(std::mem_fn(&ownership::value)))(); })
        .def("store",
             [](owned const& o, nb::bytes const& value, double timeout) {
                 return with_timeout<ownership, text>([](auto& it, auto&&... a) { it.store(std::move(a)...); })(
                     o, string_of(value), timeout);
             })
        .def("release", with_timeout<ownership>([](auto& it, auto&&... a) { it.release(std::move(a)...); }))
        .def("ended",
             [](owned const& o) { return operation(o, [](auto& it, auto done) { it.ended(std::move(done)); }); });
}

for_python job_for_python(queued_job job) {
    return [job = std::move(job)] {
        auto const due = std::chrono::duration<double>(job.due.time_since_epoch()).count();
        return nb::make_tuple(job.id, later_bytes(job.payload)(), due, job.attempt, later_bytes(job.error)());
    };
}

void work_on(any_queue const& q, mailbox const& box, std::uint64_t handler, std::size_t concurrency,
             std::size_t attempts, std::pair<double, double> pauses, double time_limit, bool spread) {
    auto const o = job_options()
                       .concurrency(concurrency)
                       .attempts(attempts)
                       .spread(spread)
                       .pauses(in_ms(pauses.first), in_ms(pauses.second))
                       .time_limit(from_seconds(time_limit));
    auto const run = [&e = q.its_engine(), box, handler](queued_job job) {
        return without_result(request::ask(e, box, handler, job_for_python(std::move(job)), true));
    };
    engine::access const locked(q.its_engine());
    locked.require_no_atomic();
    q.get().work(run, o);
}

void bind_jobs(nb::module_& m) {
    bind_class<any_queue>(m, "Queue")
        .def("push",
             [](any_queue const& q, nb::bytes const& payload, double delay) {
                 return q.change([bytes = string_of(payload), after = in_ms(delay)](job_queue const& it) {
                     return it.push(bytes, after);
                 });
             })
        .def("push_with_id",
             [](any_queue const& q, nb::bytes const& payload, double delay, std::string const& id, double unique_for) {
                 return q.change([bytes = string_of(payload), own = unique_job_id(id, in_ms(unique_for)),
                                  after = in_ms(delay)](job_queue const& it) { return it.push(bytes, own, after); });
             })
        .def("remind",
             [](any_queue const& q, std::string const& id, double due, std::string const& zone,
                nb::bytes const& payload, double period) {
                 auto const since = std::chrono::microseconds(std::llround(std::clamp(due, -9e9, 9e9) * 1e6));
                 auto const at = zone.empty() ? due_time(std::chrono::sys_days() + since)
                                              : due_time(time_zone(zone), std::chrono::local_days() + since);
                 auto const start = [&, bytes = string_of(payload), each = in_ms(period)](job_queue const& it,
                                                                                          auto done) {
                     it.remind(id, at, bytes, each, std::move(done));
                 };
                 return operation(q, start, holding(q)).as_change();
             })
        .def("cancel",
             [](any_queue const& q, std::string const& id) {
                 return operation(
                            q, [&](job_queue const& it, auto done) { it.cancel(id, std::move(done)); }, holding(q))
                     .as_change();
             })
        .def("retry",
             [](any_queue const& q, std::string const& id) {
                 return operation(
                            q, [&](job_queue const& it, auto done) { it.retry(id, std::move(done)); }, holding(q))
                     .as_change();
             })
        .def("failed",
             [](any_queue const& q, std::size_t limit) {
                 auto const convert = [](std::vector<queued_job> jobs) -> for_python {
                     return [jobs = std::move(jobs)] {
                         nb::list all;
                         for (auto const& one : jobs) all.append(job_for_python(one)());
                         return all;
                     };
                 };
                 return operation(
                     q, [&](job_queue const& it, auto done) { it.failed(limit, std::move(done)); }, convert);
             })
        .def("work", work_on);
}
} // namespace

void bind_nodes(nb::module_& m) {
    auto c = bind_class<any_node>(m, "Node");
    m.def("make_node", make_node);
    m.def("node_of", [](std::string const& identity_text) { return hex_of(identity::parse(identity_text).node()); });
    m.def("new_key", [] {
        machine_chance chance;
        return cluster_key::make(chance).text();
    });
    bind_life(c);
    bind_decisions(m, c);
    bind_jobs(m);
}

} // namespace dunlin::python
