// Rules: create, update, get and snapshots, in a space or at the holder of a shard.
#include "bindings.hpp"
#include "members.hpp"
#include <boost/asio/co_spawn.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/lib/service/calls/backfill.hpp>
#include <dunlin/lib/service/calls/checked_update.hpp>
#include <dunlin/lib/service/in_shards/shards_place.hpp>
#include <dunlin/lib/service/in_space/space_place.hpp>

namespace dunlin::python {

namespace {
using space_handle = held<dynamic_objects>;
using sharded_handle = held<sharded>;
using life_id = std::optional<std::uint64_t>;
using service::write_action, service::write_request, service::write_result;

/// Makes an operation of the coroutine make(scope).
template <class T, class Make, class Convert> operation spawning(held<T> const& of, Make make, Convert convert) {
    auto const start = [&](T const& all, auto done) {
        auto const scope = scope_in(all);
        boost::asio::co_spawn(scope.executor(), make(scope), std::move(done));
    };
    return operation(of, start, convert, std::same_as<T, dynamic_objects> ? run_by::caller_with_disk : run_by::caller);
}

/// `sought` is a key, a unique field with its value, or the names of some fields with a query for them.
std::function<awaitable<pinned>(query_scope const&)> getter_of(dynamic_type type, nb::handle sought) {
    if (nb::isinstance<nb::str>(sought))
        return [type, key = nb::cast<std::string>(sought)](query_scope const& in) { return rules::get(in, type, key); };
    auto const names = nb::cast<std::string>(sought[0]);
    if (held<dynamic_query>* query = nullptr; nb::try_cast(sought[1], query) && query)
        return [names, of = query->get().builder()](query_scope const&) { return rules::get_only(of, names); };
    auto const& member = type.form().at(names);
    return [type, &member, bytes = to_value(member.form->value_kind, sought[1]).bytes()](query_scope const& in) {
        return rules::get(in, type, member.stored_name, bytes);
    };
}

/// They last as long as the strings.
std::vector<bytes_view> views_of(nb::tuple const& keys) {
    std::vector<bytes_view> all;
    all.reserve(keys.size());
    for (auto const key : keys) {
        Py_ssize_t size = 0;
        auto const* const text = PyUnicode_AsUTF8AndSize(key.ptr(), &size);
        if (!text) throw nb::python_error();
        all.emplace_back(text, std::size_t(size));
    }
    return all;
}

/// load() for objects in memory. None if it must wait.
nb::object load_at_once(nb::pointer_and_handle<space_handle> in, nb::type_object const& cls, dynamic_type type,
                        nb::list const& given) {
    nb::tuple const kept(given); // another thread may change the list
    auto const keys = views_of(kept);
    auto found =
        at_once(*in.p, [&](dynamic_objects const& all) { return rules::load_at_once(all.space(), type, keys); });
    if (!found) return nb::none();
    nb::dict by_key;
    auto const origin = nb::make_tuple(in.h, 0);
    for (auto& one : *found) {
        if (one.is_empty()) continue;
        auto field = in.p->with(dynamic_field(std::move(one), type.form()));
        auto const key = key_of(field);
        by_key[key] = make_instance(cls, std::move(field), origin);
    }
    return by_key;
}

template <class T> void bind_reads(nb::module_& m) {
    m.def("get", [](held<T> const& of, dynamic_type type, nb::handle sought, bool may_miss) {
        auto const get = getter_of(type, sought);
        auto const make = [&](query_scope const& in) { return may_miss ? rules::unless_missing(get(in)) : get(in); };
        return spawning(of, make, as_object(of, type));
    });
    m.def("load", [](held<T> const& of, dynamic_type type, nb::list const& given) {
        nb::tuple const kept(given); // another thread may change the list
        auto const keys = views_of(kept);
        auto const convert = [of, type](std::vector<pinned> found) { return as_fields(of, type, std::move(found)); };
        auto const make = [&](query_scope const& in) { return rules::load(in, type, {keys.begin(), keys.end()}); };
        return spawning(of, make, convert);
    });
}

/// `how` is create, update, erase, call, or fill: that updates one field, unless it has a value. create_missing is as
/// in get_or_create(), and create_new is for a key that nobody else can have.
write_request request_of(std::string const& how, std::string key, service::draft values, life_id life) {
    auto const type = values.type;
    values.merges = how == "update";
    auto const action = how.starts_with("create") ? write_action::create
                        : how == "erase"          ? write_action::erase
                        : how == "call"           ? write_action::call
                                                  : write_action::update;
    write_request r{type.name(), std::move(key), action, std::move(values), {life}};
    r.declared = &static_cast<struct_ops const&>(type);
    r.has_new_key = how == "create_new";
    if (how == "create_missing") service::share_life(r);
    return r;
}

/// Python gets the parts of `Written` in _rules.py.
template <class T> for_python as_written(held<T> const& of, dynamic_type type, write_result done) {
    return [object = as_object(of, type)(std::move(done.object)), token = done.token, is_spread = done.is_spread,
            is_made = done.is == service::verdict::made, value = later_bytes(std::move(done.value))] {
        return nb::make_tuple(object(), token, is_spread, is_made, value());
    };
}

template <class T, class Make, class Convert> nb::object writing(held<T> const& of, Make make, Convert convert) {
    if (engine::transaction_mark && !std::same_as<T, query_scope>)
        engine::mark_transaction([] { return false; }); // see note_write()
    return nb::cast(spawning(of, make, convert).as_change(of.space_name()));
}

std::optional<write_result> write_at_once(space_handle const& in, write_request const& r) {
    bool must_wait = false;
    auto const write = [&](dynamic_objects const& all) {
        auto done = service::in_space::write_at_once(all.space(), r);
        must_wait = !done;
        return done;
    };
    return in.change(write, must_wait);
}

/// update() for an instance of this space. None if it is of another one, or if the call must wait.
nb::object update_at_once(nb::pointer_and_handle<space_handle> in, nb::handle instance, service::draft const& values) {
    auto const field = field_from(in.h, instance);
    if (!field) return nb::none();
    auto done = write_at_once(*in.p, request_of("update", field->get().key(), values, field->get().life()));
    if (!done) return nb::none();
    return make_instance(instance.type(), in.p->with(dynamic_field(std::move(done->object), values.type.form())),
                         nb::make_tuple(in.h, 0));
}

/// Returns the result if nothing must wait, and otherwise an operation. With `sought`, it is get_or_create().
template <class T> nb::object write_one(held<T> const& of, std::string const& how, std::string const& key,
                                        service::draft const& values, life_id life, nb::handle sought) {
    auto const type = values.type;
    auto r = request_of(how, key, values, life);
    if (!sought.is_none()) service::share_life(r);
    if constexpr (std::same_as<T, dynamic_objects>)
        if (auto done = write_at_once(of, r)) return as_written(of, type, std::move(*done))();
    auto const get = sought.is_none() ? nullptr : getter_of(type, sought);
    auto const make = [&](query_scope const& in) {
        return get ? service::write_unless_found(in, std::move(r), std::bind_front(get, in))
                   : service::write(in, std::move(r));
    };
    return writing(of, make, [of, type](write_result done) { return as_written(of, type, std::move(done)); });
}

nb::object exception_for(std::exception_ptr const& failure) {
    try {
        if (failure) std::rethrow_exception(failure);
    } catch (...) { raise_in_python(); }
    return failure ? nb::borrow(nb::python_error().value()) : nb::none();
}

/// A row is a key, values and a life. Python gets how many rows have ended, how many of these were made, the changes
/// of holders, and the exception of the next row or None.
template <class T>
nb::object write_many(held<T> const& of, std::string const& how,
                      std::vector<std::tuple<std::string, service::draft const*, life_id>> const& given,
                      held<std::shared_ptr<selected_objects>> const* selected) {
    std::vector<write_request> rows;
    std::vector<std::string> keys;
    for (auto const& [key, values, life] : given)
        rows.push_back(request_of(how, keys.emplace_back(key), *not_empty(values, "row"), life));
    if (selected)
        for (auto const test = selected->read([](auto const& all) { return all->test(); }); auto& one : rows)
            one.is_selected = test;
    auto const convert = [keys](service::write_results all) -> for_python {
        auto const failure = all.back().failure;
        if (failure) all.pop_back();
        std::vector<std::tuple<std::string, std::string, bool>> of_holders;
        for (std::size_t k = 0; k < all.size(); ++k)
            if (auto const& one = all[k]; !one.token.empty())
                of_holders.emplace_back(keys[k].empty() ? one.object.key() : keys[k], one.token, one.is_spread);
        auto const left_out =
            std::ranges::count_if(all, [](auto const& one) { return one.is >= service::verdict::no_match; });
        return [=, count = all.size()] {
            return nb::make_tuple(count, count - std::size_t(left_out), of_holders, exception_for(failure));
        };
    };
    if constexpr (std::same_as<T, dynamic_objects>)
        if (engine::access(of.its_engine()).is_in_atomic())
            return of.change(
                [&](T const& all) { return convert(service::in_space::write_in_atomic(all.space(), rows)); })();
    return writing(
        of, [&](query_scope const& in) { return service::write_many(in, std::move(rows)); }, convert);
}

nb::object call_method(sharded_handle const& of, dynamic_type type, std::string const& key, std::string const& name,
                       nb::bytes const& arguments, life_id life) {
    auto r = request_of("call", key, {type, {}}, life);
    r.change = service::method_request{name, string_of(arguments)};
    r.patience = std::chrono::seconds(10);
    return writing(
        of, [&](query_scope const& in) { return service::write(in, std::move(r)); },
        [of, type](write_result done) { return as_written(of, type, std::move(done)); });
}

void offer_method(sharded_handle const& s, dynamic_type type, std::string const& name, mailbox const& box,
                  std::uint64_t handler) {
    auto const code = [&e = s.its_engine(), node = std::weak_ptr(s.node()), type, box,
                       handler](service::method_call c) {
        auto const may_begin = [ticket = c.ticket] { return ticket->may_begin(machine_clock().steady_now()); };
        space_handle const in(e, node.lock(), dynamic_objects(std::move(c.here)));
        return request::ask(e, box, handler,
                            [in, may_begin, object = as_object(in, type)(std::move(c.object)),
                             arguments = later_bytes(std::move(c.arguments))] {
                                return nb::make_tuple(nb::cpp_function(may_begin), later(in)(), object(), arguments());
                            });
    };
    s.read([&](sharded const& all) { service::offer_method(all.address(), type.name(), name, code); });
}

/// Python gets their number, or None if it must write them itself.
template <class T> nb::object write_selected(held<T> const& of, std::string const& how, service::draft const& values,
                                             held<dynamic_query> const& query) {
    auto const make = [model = request_of(how, {}, values, {}), all = query.get().builder()](query_scope const&) {
        return service::write_selected_at_once(all, model);
    };
    return writing(of, make, [](std::optional<std::size_t> count) { return later(count); });
}

using shared_backfill = std::shared_ptr<service::backfill_run>;

awaitable<std::vector<service::backfill_run::lacking>> next_of(shared_backfill run, std::vector<std::string> values) {
    auto next = run->next(std::move(values));
    co_return co_await std::move(next);
}

/// Each row has the value for an object of the last result. Python gets pairs of an object and its `is_first`.
template <class T> nb::object backfill_step(held<T> const& of, dynamic_type type, held<shared_backfill> const& run,
                                            std::vector<service::draft const*> const& rows) {
    std::vector<std::string> values;
    for (auto const* const row : rows)
        values.push_back(not_empty(row, "row")->fields.at(0).second.values.at(0).bytes());
    auto const convert = [of, type](std::vector<service::backfill_run::lacking> all) -> for_python {
        std::vector<std::pair<for_python, bool>> objects;
        for (auto& one : all) objects.emplace_back(as_object(of, type)(std::move(one.object)), one.is_first);
        return [objects] {
            nb::list pairs;
            for (auto const& [object, is_first] : objects) pairs.append(nb::make_tuple(object(), is_first));
            return pairs;
        };
    };
    return writing(
        of, [&](query_scope const&) { return next_of(run.get(), std::move(values)); }, convert);
}

template <class T> void bind_writes(nb::module_& m) {
    m.def("backfill", [](held<T> const& of, dynamic_type type, std::string const& field) {
        return of.read(
            [&](T const& all) { return of.with(std::make_shared<service::backfill_run>(scope_in(all), type, field)); });
    });
    m.def("backfill_step", backfill_step<T>);
    m.def("write_selected", write_selected<T>);
    m.def("write", write_one<T>, nb::arg(), nb::arg(), nb::arg(), nb::arg(), nb::arg().none(), nb::arg().none());
    m.def("write_many", write_many<T>, nb::arg(), nb::arg(), nb::arg(), nb::arg().none());
}

void bind_methods(nb::module_& m) {
    m.def("call_method", call_method, nb::arg(), nb::arg(), nb::arg(), nb::arg(), nb::arg(), nb::arg().none());
    m.def("offer_method", offer_method);
}

} // namespace

void bind_rules(nb::module_& m) {
    bind_class<held<shared_backfill>>(m, "Backfill").def("end", [](held<shared_backfill> const& run) {
        return run.read([](shared_backfill const& own) { return own->give_up(), own->count(); });
    });
    bind_reads<dynamic_objects>(m);
    bind_reads<sharded>(m);
    bind_reads<query_scope>(m);
    bind_writes<dynamic_objects>(m);
    bind_writes<sharded>(m);
    bind_writes<query_scope>(m);
    m.def("load_at_once", load_at_once);
    m.def("update_at_once", update_at_once);
    bind_methods(m);
    m.def("refuse_checked_update", [](service::draft const& values, held<dynamic_query> const& query) {
        auto model = request_of("update", {}, values, {});
        service::refuse_checked_update(query.get().builder(), model);
    });
    m.def("freeze",
          [](any_field const& f) { return f.read([&](dynamic_field const& d) { return f.with(d.frozen()); }); });
    m.def("life", [](any_field const& f) { return f.get().life(); });
    m.def(
        "tied",
        [](any_field const& f, life_id life) {
            return f.read([&](dynamic_field const& d) { return f.with(d.tied(life)); });
        },
        nb::arg(), nb::arg().none());
    m.def("is_object", [](any_field const& f) { return f.get().is_object(); });
    m.def("replace", [](any_field const& f, nb::handle state) {
        auto const content = to_state(f.get().form(), state);
        f.change([&](dynamic_field const& d) { service::write_content(d, content); });
    });
    m.def("is_frozen", [](any_field const& f) { return f.get().is_frozen(); });
    m.def("earlier", [](any_field const& f, std::string const& name) {
        auto const found = f.read([&](dynamic_field const& d) { return d.earlier(d.form().at(name)); });
        return found ? from_value(*found) : nb::none();
    });
}

} // namespace dunlin::python
