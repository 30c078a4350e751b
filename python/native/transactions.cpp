// Transactions: the steps of lib/transact/call.hpp. rules.cpp has the reads and writes of a Scope.
#include "bindings.hpp"
#include "members.hpp"
#include "states.hpp"
#include <boost/asio/co_spawn.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/transact/call.hpp>

namespace dunlin::python {

namespace {
using shared_call = std::shared_ptr<transacting::call>;
using any_call = held<shared_call>;
using any_scope = held<query_scope>;

// These keep the call alive after Python has given up.
awaitable<std::optional<std::string>> begin_attempt(shared_call one) { co_return co_await one->begin(); }
awaitable<bool> end_attempt(shared_call one, std::optional<std::string> result) {
    co_return co_await one->end(std::move(result));
}

awaitable<pinned> copy_with_life(query_scope in, dynamic_type type, std::string key,
                                 std::optional<std::uint64_t> life) {
    auto copy = co_await static_cast<transacting::attempt&>(in.place()).open_copy(in, type, key);
    if (life && copy.exists() && object_in(copy).life() != *life) throw_not_found(type.name(), key);
    co_return copy;
}

/// For get(): None unless the object exists, and its copy needs no wait.
nb::object existing_copy(any_scope const& s, nb::type_object const& cls, dynamic_type type, std::string const& key,
                         nb::handle space) {
    std::optional<any_field> found;
    if (engine::access const locked(s.its_engine()); !locked.is_in_atomic() && rules::can_be_key(key)) {
        auto copy = static_cast<transacting::attempt&>(s.get().place()).copy_at_once(s.get(), type, key);
        if (!copy.is_empty() && copy.exists()) found = s.with(dynamic_field(std::move(copy), type.form()));
    }
    return found ? make_instance(cls, std::move(*found), nb::make_tuple(space, 0)) : nb::none();
}

template <class T> void bind_place(nb::module_& m, nb::class_<any_call>& calls) {
    m.def(
        "new_call",
        [](held<T> const& of, std::optional<std::string> const& id, double timeout, bool read_only, bool is_awaited) {
            auto const deadline = from_seconds(timeout);
            transacting::call::options const how{read_only, is_awaited};
            return of.read([&](T const& in) {
                return of.with(std::make_shared<transacting::call>(scope_in(in), id, deadline, how));
            });
        },
        nb::arg(), nb::arg().none(), nb::arg(), nb::arg(), nb::arg());
    calls.def("scope", [](any_call const& c, held<T> const& of) {
        return c.read([&](shared_call const& one) { return of.with(scope_in(of.get()).within(one->present())); });
    });
}

void bind_calls(nb::module_& m) {
    auto calls = bind_class<any_call>(m, "Call");
    bind_place<dynamic_objects>(m, calls);
    bind_place<sharded>(m, calls);
    calls.def("begin", [](any_call const& c) {
        auto const start = [&](shared_call const& one, auto done) {
            boost::asio::co_spawn(c.its_engine().executor(), begin_attempt(one), std::move(done));
        };
        return operation(c, start, run_by::caller);
    });
    calls.def(
        "end",
        [](any_call const& c, std::optional<std::string> const& result) {
            auto const start = [&](shared_call const& one, auto done) {
                boost::asio::co_spawn(c.its_engine().executor(), end_attempt(one, result), std::move(done));
            };
            marks::note_change();
            return operation(c, start, run_by::caller_with_disk);
        },
        nb::arg().none());
    calls.def("shard_changes", [](any_call const& c) {
        return c.read([](shared_call const& one) {
            std::vector<std::tuple<std::string, std::string, std::string>> all;
            for (auto const& [space, key, token] : one->present()->shard_changes) all.emplace_back(space, key, token);
            return all;
        });
    });
    calls.def("give_way",
              [](any_call const& c) { c.read([](shared_call const& one) { one->present()->give_way(); }); });
    calls.def("close", [](any_call const& c) { c.read([](shared_call const& one) { one->present()->close(); }); });
    calls.def("queue", [](any_call const& c, held<job_queue> const& q) {
        if (c.node() != q.node()) throw_bad_call("this queue belongs to a different node than the transaction");
        return c.read([&](shared_call const& one) { return q.with(q.get().within(one->present())); });
    });
}
} // namespace

void bind_transactions(nb::module_& m) {
    nb::class_<any_scope>(m, "Scope", nb::is_final(), nb::dynamic_attr())
        .def("query",
             [](any_scope const& s, dynamic_type type) {
                 return s.read([&](query_scope const& in) { return s.with(dynamic_query(in, type)); });
             })
        .def("existing", existing_copy)
        .def(
            "copy_of",
            [](any_scope const& s, dynamic_type type, std::string const& key, std::optional<std::uint64_t> life) {
                auto const start = [&](query_scope const& in, auto done) {
                    boost::asio::co_spawn(in.executor(), copy_with_life(in, type, key, life), std::move(done));
                };
                return operation(s, start, as_object(s, type), run_by::caller);
            },
            nb::arg(), nb::arg(), nb::arg().none());
    bind_calls(m);
    m.def("is_open_copy", is_open_copy);
    m.def("mark_transactions_in", [](nb::object variable) { engine::transaction_mark = variable.release().ptr(); });
}

} // namespace dunlin::python
