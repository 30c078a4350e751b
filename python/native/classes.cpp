// Classes: the list of the classes that this process has, and their check against stored data.
#include "bindings.hpp"
#include <dunlin/crdt/json/parse_json.hpp>
#include <dunlin/crdt/type/description.hpp>
#include <dunlin/crdt/type/program_structs.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/lib/node/node_program.hpp>
#include <dunlin/lib/space/core/object/snapshots.hpp>
#include <dunlin/lib/space/core/schema/schema_check.hpp>
#include <dunlin/lib/type_check.hpp>
#include <nanobind/stl/tuple.h>

namespace dunlin::python {

namespace {
/// A node may still have the result of program_structs() when the class is gone, so the name is never freed.
char const* lasting_home(std::string const& name) {
    static std::mutex mutex;
    static auto& all = *new std::set<std::string>;
    std::lock_guard const locked(mutex);
    return name.empty() ? nullptr : all.insert(name).first->c_str();
}

void make_listing(struct_listing* self, dynamic_type type, std::string const& home) {
    new (self) struct_listing({type.name(), lasting_home(home), nullptr, &static_cast<struct_ops const&>(type)});
}

/// Declares the classes that need work or hide secrets without a call, in each space that has had objects of them.
/// The other spaces only learn which fields are secret, because objects may arrive before the next call.
void declare_stored(held<node> const& of) {
    auto const listed = program_structs();
    of.read([&](node const& running) {
        auto& spaces = running.body()->spaces;
        for (auto const& [name, space] : spaces.all()) {
            if (name.starts_with("dunlin") || spaces.is_shard(name) || space->context().ended()) continue;
            auto& kinds = space->types().registry.kinds();
            for (auto const& one : listed) try {
                    if (!one.dynamic || one.home) continue;
                    kinds.knows(one.name) ? space->declare_if_it_has_work(*one.dynamic)
                                          : kinds.expect_secrets(*one.dynamic);
                } catch (boost::system::system_error const& e) {
                    if (e.code() != crdt_errc::bad_struct) throw; // its first use says why it is refused
                }
        }
    });
}

std::vector<std::string> types_in_shards(held<node> const& of) {
    return of.read([](node const& running) {
        std::set<std::string> names;
        auto& spaces = running.body()->spaces;
        for (auto const& [name, space] : spaces.all())
            if (auto const* const lines = spaces.is_shard(name) ? space->types().schema.lines() : nullptr)
                names.merge(stored_type_names(*lines, ""));
        return std::vector(names.begin(), names.end());
    });
}

operation check_program(held<node> const& of) {
    return operation(of, [](node const& running, auto done) {
        auto& body = *running.body();
        body.context.tasks.spawn(body.program.check(node_program::language::python), std::move(done));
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
} // namespace

void bind_classes(nb::module_& m) {
    nb::class_<struct_listing>(m, "Listing").def("__init__", make_listing);
    m.def("declare_stored", declare_stored);
    m.def("types_in_shards", types_in_shards);
    m.def("check_program", check_program);
    m.def("value_of_json", value_of_json);
    m.def("read_stored_object", read_stored_object);
    m.def("moved_text",
          [](dynamic_type type, std::string const& from, std::string const& to) { return moved_text(type, from, to); });
    m.def("fields_json", [](std::vector<dynamic_type> const& types, std::string const& stored) {
        return fields_json(types_in(types), stored);
    });
    m.def("hidden_fields", [](std::string const& stored, std::vector<dynamic_type> const& types) {
        std::vector<std::tuple<std::string, std::string, std::string>> all;
        for (auto const& one : hidden_fields(stored, types_in(types)))
            all.emplace_back(one.type, one.field, one.advice);
        return all;
    });
}

} // namespace dunlin::python
