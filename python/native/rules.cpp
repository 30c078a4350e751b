// Rules: create, update, get and snapshots, in a space or at the holder of a shard. Also the check of types.
#include "bindings.hpp"
#include "states.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/json/object.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/crdt/json/parse_json.hpp>
#include <dunlin/crdt/type/description.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/service/in_shards/translators.hpp>
#include <dunlin/lib/service/rules/places.hpp>
#include <dunlin/lib/space/core/object/snapshots.hpp>

namespace dunlin::python {

namespace {
using space_handle = held<dynamic_objects>;
using sharded_handle = held<sharded>;
using life_id = std::optional<std::uint64_t>;
using service::write_action;

service::draft draft_of(dynamic_type type, nb::dict const& states) {
    service::draft all{type, {}};
    for (auto const [name, state] : states) {
        auto const& member = type.form().at(nb::cast<std::string>(name));
        all.fields.emplace_back(&member, to_state(*member.form, state));
    }
    return all;
}

/// Makes an operation of the coroutine make(scope).
template <class T, class Make, class Convert> operation spawning(held<T> const& of, Make make, Convert convert) {
    auto const start = [&](T const& all, auto done) {
        auto const scope = scope_in(all);
        boost::asio::co_spawn(scope.executor(), make(scope), std::move(done));
    };
    return operation(of, start, convert, std::same_as<T, dynamic_objects> ? run_by::caller_with_disk : run_by::caller);
}

template <class T> void bind_reads(nb::module_& m) {
    m.def("get_by_key", [](held<T> const& of, dynamic_type type, std::string const& key) {
        return spawning(
            of, [&](query_scope const& in) { return rules::get(in, type, key); }, as_object(of, type));
    });
    m.def("get_by_value", [](held<T> const& of, dynamic_type type, std::string const& field, nb::handle value) {
        auto const& member = type.form().at(field);
        auto const bytes = to_value(member.form->value_kind, value).bytes();
        auto const make = [&](query_scope const& in) { return rules::get(in, type, member.stored_name, bytes); };
        return spawning(of, make, as_object(of, type));
    });
    m.def("load", [](held<T> const& of, dynamic_type type, std::vector<std::string> const& keys) {
        auto const convert = [of, type](std::vector<pinned> found) {
            std::vector<any_field> all;
            for (auto& one : found)
                if (one.is_frozen()) all.push_back(of.with(dynamic_field(std::move(one), type.form())));
            return later(std::move(all));
        };
        return spawning(
            of, [&](query_scope const& in) { return rules::load(in, type, keys); }, convert);
    });
}

/// Python gets: the object or None, the token, whether all holders have it, whether it was made, and a method's
/// outcome.
template <class T> operation writing(held<T> const& of, dynamic_type type, life_id life, service::write_request r) {
    r.declared = &static_cast<struct_ops const&>(type);
    r.condition.life = life;
    engine::mark_change();
    if (engine::transaction_mark && !std::same_as<T, query_scope>) engine::mark_transaction(false);
    auto const make = [&](query_scope const& in) { return service::write(in, std::move(r)); };
    return spawning(of, make, [of, type](service::write_result done) -> for_python {
        return [object = done.object.is_empty() ? later() : as_object(of, type)(std::move(done.object)),
                token = done.token, is_spread = done.is_spread, is_made = done.is == service::verdict::made,
                value = later_bytes(std::move(done.value))] {
            return nb::make_tuple(object(), token, is_spread, is_made, value());
        };
    });
}

/// `how` is create, update, erase, or fill: that updates one field, unless it has a value.
template <class T> operation write_values(held<T> const& of, dynamic_type type, std::string const& key,
                                          std::string const& how, nb::dict const& states, life_id life) {
    service::write_request r{type.name(), key,
                             how == "create"  ? write_action::create
                             : how == "erase" ? write_action::erase
                                              : write_action::update};
    auto const& values = r.values.emplace(draft_of(type, states));
    if (auto const* const m = how == "fill" ? values.fields.at(0).first : nullptr)
        r.condition.unwritten = field_id(m->stored_name, m->form->ops->kind());
    return writing(of, type, life, std::move(r));
}

operation call_method(sharded_handle const& of, dynamic_type type, std::string const& key, std::string const& name,
                      nb::bytes const& arguments, life_id life) {
    service::write_request r{type.name(), key, write_action::call};
    r.method = name;
    r.arguments = string_of(arguments);
    r.patience = std::chrono::seconds(10);
    return writing(of, type, life, std::move(r));
}

void offer_method(sharded_handle const& s, dynamic_type type, std::string const& name, mailbox const& box,
                  std::uint64_t handler) {
    auto const code = [&e = s.its_engine(), node = std::weak_ptr(s.node()), type, box,
                       handler](service::method_call c) {
        auto const may_begin = [ticket = c.ticket] { return ticket->may_begin(machine_clock().steady_now()); };
        space_handle const in(e, node.lock(), dynamic_objects(std::move(c.here)));
        return request::ask(e, box, handler,
                            [in, may_begin, object = as_object(in, type)(std::move(c.object)),
                             arguments = later_bytes(std::move(c.arguments)), is_older = c.is_from_older] {
                                return nb::make_tuple(nb::cpp_function(may_begin), later(in)(), object(), arguments(),
                                                      is_older);
                            });
    };
    s.read([&](sharded const& all) {
        service::offer_method(all.address(), type.name(), name, code);
        service::offer_older_method(all.address(), type.name(), name, code);
    });
}

/// True if create() has nothing to wait for.
bool creates_at_once(space const& in, struct_ops const& type, std::string const& key) {
    return key.empty() && !type.has_lives() && rules::makes_uuids(type) && rules::serves_at_once(in) &&
           !in.body()->overloaded();
}

/// Nothing if the call may have to wait, which it cannot in an atomic.
std::optional<any_field> write_now(space_handle const& s, dynamic_type type, std::string const& key,
                                   std::string const& how, nb::dict const& states, life_id life) {
    if (engine::access const locked(s.its_engine());
        !locked.is_in_atomic() && !(how == "create" && creates_at_once(s.get().space(), type, key)))
        return std::nullopt;
    auto const values = draft_of(type, states);
    // The program may catch the error, and go on with its atomic. Any valid key stands for the one that create() makes.
    std::string const some_key = rules::makes_uuids(type) ? "00000000-0000-0000-0000-000000000000" : "0";
    values.check(how != "create" ? nullptr : key.empty() ? &some_key : &key);
    auto const fill = [&](pinned const& object) { values.write_to(object); };
    return s.change([&](dynamic_objects const& all) {
        if (how == "create")
            return s.with(dynamic_ref(rules::create_now(all.space(), type, key, fill, {false}), type.form()));
        auto object = rules::insider::open_now(all.space(), type, key).tied(life);
        if (!object.exists()) throw_not_found(type.name(), key);
        fill(object);
        return s.with(dynamic_ref(std::move(object), type.form()));
    });
}

void bind_writes(nb::module_& m) {
    auto const bind = [&](char const* name, auto write) {
        m.def(name, write, nb::arg(), nb::arg(), nb::arg(), nb::arg(), nb::arg(), nb::arg().none());
    };
    bind("write", write_values<dynamic_objects>);
    bind("write", write_values<sharded>);
    bind("write", write_values<query_scope>);
    bind("write_now", write_now);
    bind("call_method", call_method);
    m.def("offer_method", offer_method);
    m.def("offer_older_writes", [](sharded_handle const& s, dynamic_type type) {
        s.read([&](sharded const& all) { service::offer_older_writes(all.address(), type); });
    });
}

type_list types_in(std::vector<dynamic_type> const& all) {
    type_list found;
    for (auto const& one : all) found.push_back(&static_cast<struct_ops const&>(one));
    return found;
}

/// None if the JSON is no such value. The node says why, when it gets the change.
nb::object value_of_json(std::string const& type, std::string const& text) {
    auto const as = read_description(type)->value;
    std::string problem;
    auto const bytes = value_from_json(as.kind, as.normalized(read_json(text, problem)), {as.sample()}, problem);
    return bytes ? from_value(as.kind, *bytes) : nb::none();
}

/// Returns the object, and what is wrong with it (lib/type_check.hpp).
auto read_stored_object(dynamic_type type, std::string const& key, nb::bytes const& snapshot) {
    auto* const made = read_snapshot(type, key, string_of(snapshot), 0);
    if (!made) throw nb::value_error("the program `dunlin` has another release than this package");
    pinned const object(nullptr, made);
    std::vector<std::tuple<std::string, std::string, std::string>> all;
    for (auto const& one : stored_problems(type, key, made->value())) all.emplace_back(one.field, one.is, one.text);
    return std::tuple(any_field(engine::current(), nullptr, dynamic_field(object, type.form())), all);
}

void bind_checks(nb::module_& m) {
    m.def("value_of_json", value_of_json);
    m.def("read_stored_object", read_stored_object);
    m.def("stored_sharded_fields", [](sharded_handle const& s) {
        return s.read([](sharded const& all) { return stored_fields_in(all.address()); });
    });
    m.def("stored_fields", [](space_handle const& s) {
        return s.read([](dynamic_objects const& all) {
            boost::json::object out;
            all.space().body()->types().schema.to_json(out);
            return json_text(out);
        });
    });
    m.def("fields_json", [](std::vector<dynamic_type> const& types, std::string const& stored) {
        return fields_json(types_in(types), stored);
    });
    m.def("hidden_fields", [](std::string const& stored, std::vector<dynamic_type> const& types) {
        std::vector<std::tuple<std::string, std::string, std::string, std::string>> all;
        for (auto const& one : hidden_fields(stored, types_in(types)))
            all.emplace_back(one.type, one.field, one.kind, one.successor);
        return all;
    });
}
} // namespace

void bind_rules(nb::module_& m) {
    bind_reads<dynamic_objects>(m);
    bind_reads<sharded>(m);
    bind_reads<query_scope>(m);
    bind_writes(m);
    bind_checks(m);
    m.def("freeze",
          [](any_field const& f) { return f.read([&](dynamic_field const& d) { return f.with(d.frozen()); }); });
    m.def("life", [](any_field const& f) { return f.get().life(); });
    m.def(
        "tied",
        [](any_field const& f, life_id life) {
            return f.read([&](dynamic_field const& d) { return f.with(d.tied(life)); });
        },
        nb::arg(), nb::arg().none());
    m.def("is_frozen", [](any_field const& f) { return f.get().is_frozen(); });
    m.def("earlier", [](any_field const& f, std::string const& name) {
        auto const found = f.read([&](dynamic_field const& d) { return d.earlier(d.form().at(name)); });
        return found ? from_value(*found) : nb::none();
    });
}

} // namespace dunlin::python
