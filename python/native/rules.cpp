// Rules: create, update, get and snapshots, in a space or at the holder of a shard. Also the check of types.
//
// A write travels to a holder as a draft (notation: crdt/bytes/codec.hpp):
//   draft := {bytes name of the field, state}
//   state := u n, n x {u8 kind, bytes value}, u m, m x state
#include "bindings.hpp"
#include "states.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/json/object.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/lib/rules/places.hpp>
#include <dunlin/lib/space/core/object/snapshots.hpp>
#include <dunlin/lib/space/features/cleanups.hpp>

namespace dunlin::python {

namespace {
using space_handle = held<dynamic_objects>;
using sharded_handle = held<sharded>;
using draft = std::vector<std::pair<std::string, field_state>>;

draft draft_of(dynamic_type type, nb::dict const& states) {
    draft all;
    for (auto const [name, state] : states) {
        auto const& member = type.form().at(nb::cast<std::string>(name));
        all.emplace_back(member.name, to_state(*member.form, state));
    }
    return all;
}

dynamic_objects::filler filler_of(draft all) {
    return [all = std::move(all)](dynamic_ref const& object) {
        for (auto const& [name, state] : all) write_state(object[name], state);
    };
}

void put_state(field_state const& state, encoder& out) {
    out.u(state.values.size());
    for (auto const& one : state.values) {
        out.u8(std::uint8_t(one.kind()));
        out.bytes(one.bytes());
    }
    out.u(state.parts.size());
    for (auto const& part : state.parts) put_state(part, out);
}

field_state take_state(decoder& in, unsigned depth = 0) {
    field_state state;
    if (depth > depth_max) in.fail();
    for (auto n = in.count(2); n && in.ok(); --n) {
        auto const kind = char(in.u8());
        state.values.emplace_back(kind, std::string(in.bytes()));
    }
    for (auto n = in.count(2); n && in.ok(); --n) state.parts.push_back(take_state(in, depth + 1));
    return state;
}

std::string draft_bytes(draft const& all) {
    encoder out;
    for (auto const& [name, state] : all) {
        out.bytes(name);
        put_state(state, out);
    }
    return out.take();
}

draft read_draft(bytes_view bytes) {
    draft all;
    decoder in(bytes);
    while (!in.done()) {
        std::string name(in.bytes());
        all.emplace_back(std::move(name), take_state(in));
    }
    if (!in.ok()) sharding::throw_other_types();
    return all;
}

// ---- in a sharded space

std::string write_function(dynamic_type type) { return "write " + type.name().substr(0, 200); }

/// key, "create", "update" or "erase", the draft -> the snapshot, the time
awaitable<std::string> write_at_holder(dynamic_type type, space here, std::string arguments) {
    auto const asked = sharding::decoded<std::string, std::string, std::string>(arguments);
    auto const& key = std::get<0>(asked);
    auto const& how = std::get<1>(asked);
    dynamic_objects const all(here);
    auto const fill = filler_of(read_draft(std::get<2>(asked)));
    auto opening = how == "create"   ? all.create(type, key, fill)
                   : how == "update" ? all.update(type, key, fill)
                                     : all.open(type, key, boost::asio::use_awaitable);
    auto const object = co_await std::move(opening);
    if (how == "erase") object.erase();
    if (how != "erase" && !object.exists()) throw_not_found(type.name(), key);
    here.body()->seal();
    auto const& o = *here.body()->find(here.body()->type_of(type), key);
    auto const answer = sharding::encoded(snapshot_bytes(o), o.now_ms());
    co_await rules::save_all(here);
    co_await rules::spread(here);
    co_return answer;
}

awaitable<pinned> write_in_shard(sharding::address in, dynamic_type type, std::string key, std::string how,
                                 std::string bytes) {
    constexpr std::chrono::seconds patience{30}; // a unique name may take ten seconds
    auto const node = in.node.lock();
    if (!node) throw boost::system::system_error(node_errc::stopped);
    if (key.empty()) key = new_key(node->spaces.at("main")->context());
    auto const arguments = sharding::encoded(key, how, bytes);
    auto const answer =
        co_await sharding::call(in, sharding::shard_of(in, key), write_function(type), arguments, patience);
    auto const [copy, now_ms] = sharding::decoded<std::string, std::int64_t>(answer);
    auto* const made = read_snapshot(type, key, copy, now_ms);
    if (!made) sharding::throw_other_types();
    co_return pinned(nullptr, made);
}

// ---- for Python

query_scope scope_in(dynamic_objects const& all) { return all.space(); }
query_scope scope_in(sharded const& all) { return all.scope(); }

/// Makes an operation of the coroutine make(scope).
template <class T, class Make, class Convert> operation spawning(held<T> const& of, Make make, Convert convert) {
    auto const start = [&](T const& all, auto done) {
        auto const scope = scope_in(all);
        boost::asio::co_spawn(scope.executor(), make(scope), std::move(done));
    };
    return operation(of, start, convert);
}

template <class T> auto as_object(held<T> const& of, dynamic_type type) {
    return [of, type](pinned object) { return later(of.with(dynamic_field(std::move(object), type.form()))); };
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

void bind_writes(nb::module_& m) {
    m.def("write", [](space_handle const& s, dynamic_type type, std::string const& key, std::string const& how,
                      nb::dict const& states) {
        auto const fill = filler_of(draft_of(type, states));
        auto const make = [&](query_scope const& /*in*/) {
            return how == "create" ? s.get().create(type, key, fill) : s.get().update(type, key, fill);
        };
        return spawning(s, make, holding(s));
    });
    m.def("write", [](sharded_handle const& s, dynamic_type type, std::string const& key, std::string const& how,
                      nb::dict const& states) {
        auto const bytes = draft_bytes(draft_of(type, states));
        auto const make = [&](query_scope const& in) { return write_in_shard(*in.shards(), type, key, how, bytes); };
        return spawning(s, make, as_object(s, type));
    });
    // None outside of an atomic.
    m.def("write_now",
          [](space_handle const& s, dynamic_type type, std::string const& key, std::string const& how,
             nb::dict const& states) -> std::optional<any_field> {
              if (!engine::access(s.its_engine()).is_in_atomic()) return std::nullopt;
              auto const fill = filler_of(draft_of(type, states));
              return s.change([&](dynamic_objects const& all) {
                  if (how == "create") return s.with(all.create_now(type, key, fill));
                  auto const object = all.open_now(type, key);
                  if (!object.exists()) throw_not_found(type.name(), key);
                  fill(object);
                  return s.with(object);
              });
          });
    m.def("offer_writes", [](sharded_handle const& s, dynamic_type type) {
        s.read([&](sharded const& all) {
            all.function_of_bytes(write_function(type), std::bind_front(write_at_holder, type));
        });
    });
    m.def("spread", [](space_handle const& s) {
        return spawning(
            s, [](query_scope const& in) { return rules::spread(in.in()); }, [] { return later(); });
    });
}

type_list types_in(std::vector<dynamic_type> const& all) {
    type_list found;
    for (auto const& one : all) found.push_back(&static_cast<struct_ops const&>(one));
    return found;
}

void bind_checks(nb::module_& m) {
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
    bind_writes(m);
    bind_checks(m);
    m.def("freeze",
          [](any_field const& f) { return f.read([&](dynamic_field const& d) { return f.with(d.frozen()); }); });
    m.def("is_frozen", [](any_field const& f) { return f.get().is_frozen(); });
    m.def("earlier", [](any_field const& f, std::string const& name) {
        auto const found = f.read([&](dynamic_field const& d) { return d.earlier(d.form().at(name)); });
        return found ? from_value(*found) : nb::none();
    });
}

} // namespace dunlin::python
