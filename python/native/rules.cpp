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
#include <dunlin/lib/service/shard_survey.hpp>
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

using life_id = std::optional<std::uint64_t>;

rules::filler filler_of(dynamic_type type, draft all) {
    return [type, all = std::move(all)](pinned const& object) {
        dynamic_ref const fields(object, type.form());
        for (auto const& [name, state] : all) write_state(fields[name], state);
    };
}

awaitable<pinned> erase_life(space here, dynamic_type type, std::string key, life_id life) {
    auto object = co_await rules::insider::open(here, type, key);
    pinned(object).tied(life).erase();
    co_return object;
}

awaitable<pinned> write_here(space const& here, dynamic_type type, std::string const& key, std::string const& how,
                             rules::filler const& fill, life_id life) {
    if (how == "erase") return erase_life(here, type, key, life);
    return (how == "create" ? rules::create : rules::update)(here, type, key, fill, {false, life});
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

/// key, "create", "update" or "erase", the draft, the life -> the snapshot, the time, the token, all holders have it
awaitable<std::string> write_at_holder(dynamic_type type, space here, std::string arguments) {
    auto const asked = sharding::decoded<std::string, std::string, std::string, life_id>(arguments);
    auto const& key = std::get<0>(asked);
    auto const& how = std::get<1>(asked);
    auto const fill = filler_of(type, read_draft(std::get<2>(asked)));
    auto const object = co_await write_here(here, type, key, how, fill, std::get<3>(asked));
    if (how != "erase" && !object.exists()) throw_not_found(type.name(), key);
    auto const token = here.seal().token();
    auto const answer = sharding::encoded(snapshot_bytes(object_in(object)), object_in(object).now_ms(), token);
    co_await rules::save_all(here);
    bool const is_spread = co_await rules::spread(here);
    co_return answer + sharding::encoded(is_spread);
}

/// The same for release 0.4, without the life, and with only the first two results.
awaitable<std::string> write_for_older(dynamic_type type, space here, std::string arguments) {
    auto const answer = co_await write_at_holder(type, here, arguments + sharding::encoded(life_id()));
    auto const parts = sharding::decoded<std::string, std::int64_t, std::string, bool>(answer);
    co_return sharding::encoded(std::get<0>(parts), std::get<1>(parts));
}

struct written_in_shard {
    pinned snapshot;
    std::string token; // empty from a holder of release 0.4
    bool is_spread = true;
};

awaitable<written_in_shard> write_in_shard(sharding::address in, dynamic_type type, std::string key, std::string how,
                                           std::string bytes, life_id life) {
    constexpr std::chrono::seconds patience{30}; // a unique name may take ten seconds
    auto const node = in.node.lock();
    if (!node) throw boost::system::system_error(node_errc::stopped);
    if (key.empty()) key = new_key(node->spaces.at("main")->context());
    auto const arguments = sharding::encoded(key, how, bytes);
    auto const shard = sharding::shard_of(in, key);
    auto answer = co_await sharding::unless_older(
        sharding::call(in, shard, write_function(type) + "#2", arguments + sharding::encoded(life), patience));
    if (!answer) {
        auto const older = co_await sharding::call(in, shard, write_function(type), arguments, patience);
        answer = older + sharding::encoded(std::string(), true);
    }
    auto const [copy, now_ms, token, is_spread] =
        sharding::decoded<std::string, std::int64_t, std::string, bool>(*answer);
    auto* const made = read_snapshot(type, key, copy, now_ms);
    if (!made) sharding::throw_other_types();
    co_return written_in_shard{pinned(nullptr, made), token, is_spread};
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

operation write_in_space(space_handle const& s, dynamic_type type, std::string const& key, std::string const& how,
                         nb::dict const& states, life_id life) {
    auto const fill = filler_of(type, draft_of(type, states));
    auto const make = [&](query_scope const& in) { return write_here(in.in(), type, key, how, fill, life); };
    return spawning(s, make, as_object(s, type));
}

operation write_in_sharded(sharded_handle const& s, dynamic_type type, std::string const& key, std::string const& how,
                           nb::dict const& states, life_id life) {
    auto const bytes = draft_bytes(draft_of(type, states));
    auto const make = [&](query_scope const& in) { return write_in_shard(*in.shards(), type, key, how, bytes, life); };
    return spawning(s, make, [s, type](written_in_shard done) {
        return later(
            std::tuple(s.with(dynamic_field(std::move(done.snapshot), type.form())), done.token, done.is_spread));
    });
}

/// Nothing outside of an atomic.
std::optional<any_field> write_now(space_handle const& s, dynamic_type type, std::string const& key,
                                   std::string const& how, nb::dict const& states, life_id life) {
    if (!engine::access(s.its_engine()).is_in_atomic()) return std::nullopt;
    auto const fill = filler_of(type, draft_of(type, states));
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
    bind("write", write_in_space);
    bind("write", write_in_sharded);
    bind("write_now", write_now);
    m.def("offer_writes", [](sharded_handle const& s, dynamic_type type) {
        s.read([&](sharded const& all) {
            all.function_of_bytes(write_function(type), std::bind_front(write_for_older, type));
            all.function_of_bytes(write_function(type) + "#2", std::bind_front(write_at_holder, type));
        });
    });
    m.def("spread", [](space_handle const& s) {
        return spawning(
            s, [](query_scope const& in) { return rules::spread(in.in()); },
            [](bool is_spread) { return later(is_spread); });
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
