#include "inspector.hpp"

#ifdef DUNLIN_WITH_GATEWAY
#include <boost/asio/co_spawn.hpp>
#include <dunlin/lib/gateway/inspector.hpp>
#include <dunlin/lib/gateway/router.hpp>
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/lib/service/place.hpp>

namespace dunlin::python {

namespace {
struct mounted {
    std::shared_ptr<node_body> body;
    gateway_options const options = gateway_options().anonymous().jobs(); // it has no port; Python asks `access`
    web::router router{body, options};

    explicit mounted(node const& of) : body(of.body()) {}
};
using any_mounted = held<std::shared_ptr<mounted>>;

/// WSGI has no WebSockets. So the page asks again and again for what a watch would send first.
awaitable<void> answer_with_first_report(web::router& router, web::request const& q, web::response& a) {
    auto const from = router.watch(q.target, {}, true, nullptr, a);
    if (!from) co_return;
    co_await from->begin();
    co_await from->read(a.body);
}

awaitable<void> route_request(mounted& to, web::request const& q, web::response& a) {
    web::target const t(q.target);
    bool const is_shown = web::is_inspected(t) && !t.why() && !web::check_names(to.options, t[1], t[2]);
    auto const shards = is_shown ? to.body->sharded_address(t[1]) : nullptr;
    if (shards) { // only the gateway of a holder could tell who has written the values
        query_scope const in(shards);
        service::object_request const one{std::string(t[2]), std::string(t[3])};
        auto const json = co_await service::ask(in, one);
        a.body = R"({"value":)" + json + R"(,"fields":{}})";
    } else if (web::is_inspected(t)) {
        co_await answer_with_first_report(to.router, q, a);
    } else if (auto const next = to.router.begin(q, true, a); next == web::outcome::waits) {
        co_await to.router.finish(q, a);
    } else if (next != web::outcome::answered) {
        a.problem(501, "A mounted inspector has no watches. Leave out `watch`.");
    }
}

awaitable<web::response> answer_request(std::shared_ptr<mounted> to, std::string bytes) {
    web::response a;
    web::request_reader reader(bytes.size() + 1, bytes.size());
    if (reader.read(bytes) != web::request_reader::state::complete) {
        a.problem(400, "This is not a valid HTTP request.");
        co_return a;
    }
    try {
        co_await route_request(*to, reader.found(), a);
    } catch (boost::system::system_error const& e) { a.problem(e); }
    co_return a;
}

for_python response_for_python(web::response a) {
    return [status = a.status, type = a.type, headers = a.headers, body = later_bytes(std::move(a.body))] {
        return nb::make_tuple(status, type, headers, body());
    };
}

operation ask_inspector(any_mounted const& m, std::string const& header, nb::bytes const& body) {
    auto const start = [bytes = header + string_of(body)](std::shared_ptr<mounted> const& to, auto done) {
        boost::asio::co_spawn(to->body->context.executor, answer_request(to, bytes), std::move(done));
    };
    return {m, start, response_for_python};
}

void add_indexes(any_mounted const& m, dynamic_type type) {
    m.read([&](auto const& to) {
        struct_ops const& ops = type;
        for (auto const& field : type.form().members)
            if (field.is_indexed)
                to->router.add(web::served_index{&ops, {indexed_field_named(ops, field.stored_name)}});
    });
}

/// A worker knows the rules of a class only after its first use. A name in a URL must make no space and no type.
void declare_if_stored(any_mounted const& m, std::string const& space, dynamic_type type,
                       std::vector<dynamic_type> const& followers) {
    engine::access const locked(m.its_engine());
    locked.require_no_atomic();
    auto& spaces = m.get()->body->spaces;
    auto const found = spaces.all().find(space);
    if (found == spaces.all().end() || spaces.is_shard(space)) return;
    if (!found->second->types().registry.kinds().knows(type.name())) return;
    found->second->type_of(type);
    for (auto const& one : followers) found->second->type_of(one);
}
} // namespace

void bind_inspector(nb::module_& m) {
    bind_class<any_mounted>(m, "Inspector")
        .def("__init__",
             [](any_mounted* self, held<node> const& n) {
                 new (self) any_mounted(n.read([&](node const& it) { return n.with(std::make_shared<mounted>(it)); }));
             })
        .def("add_indexes", add_indexes)
        .def("declare", declare_if_stored)
        .def("ask", ask_inspector);
}

} // namespace dunlin::python

#else

void dunlin::python::bind_inspector(nb::module_&) {}

#endif
