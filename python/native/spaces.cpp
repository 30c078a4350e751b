// Spaces: objects, atomics, receipts and watches, also those of sharded spaces.
#include "bindings.hpp"
#include "members.hpp"
#include "values.hpp"
#include <boost/asio/co_spawn.hpp>
#include <dunlin/lib/call/change_token.hpp>
#include <dunlin/lib/service/in_shards/shard_survey.hpp>
#include <dunlin/lib/service/in_shards/shard_tokens.hpp>
#include <dunlin/lib/service/rules/places.hpp>
#include <dunlin/lib/shards/offers.hpp>
#include <dunlin/lib/shards/placement.hpp>
#include <dunlin/lib/space/space_body.hpp>
#include <dunlin/net/system.hpp>

namespace dunlin::python {

namespace {
using any_space = held<dynamic_objects>;
using any_sharded = held<sharded>;

/// True if the token names a node that this one knows neither as a writer of the space, nor from the roster.
bool is_of_stranger(space_body& in, std::string const& token) {
    auto const change = change_token::read(token, in.name());
    if (!change || in.known().covers(change->writer, change->number)) return false;
    auto const& cluster = in.context().cluster;
    auto const& node = change->writer.node;
    bool is_known = cluster.members.contains(node) || cluster.others.contains(node);
    in.table().each_run(node, [&](auto) { is_known = true; });
    return !is_known;
}

/// It is undone if Python drops it.
class python_atomic {
public:
    explicit python_atomic(any_space const& in) : in_(in), id_(in.its_engine().open_atomic_id()), is_part_(id_) {
        if (is_part_) end_part(false); // refuses another space
        if (is_part_) changes_before_ = in.its_engine().count_changes();
        if (!is_part_) id_ = in.its_engine().begin_atomic(in.get().space());
    }
    python_atomic(python_atomic const&) = delete;
    python_atomic& operator=(python_atomic const&) = delete;
    ~python_atomic() {
        if (!is_part_) in_.its_engine().undo_atomic(id_);
    }

    held<receipt> commit() const { return in_.with(is_part_ ? end_part(false) : in_.its_engine().commit_atomic(id_)); }
    /// A part that has changed nothing leaves nothing to undo.
    void undo() const {
        if (!is_part_) return in_.its_engine().undo_atomic(id_);
        if (in_.its_engine().count_changes() != changes_before_) end_part(true);
    }
    void interrupt() const { in_.its_engine().interrupt_atomic(id_); }

private:
    any_space in_;
    std::uint64_t id_, changes_before_ = 0;
    bool is_part_; // of the atomic id_

    receipt end_part(bool has_failed) const { return in_.its_engine().end_part(id_, in_.get().space(), has_failed); }
};

object_watch::when when_of(bool saved) { return saved ? object_watch::when::saved : object_watch::when::applied; }

bool is_plain_key(std::string const& key) { return !key.empty() && key.size() <= 512; }

/// Nothing if the caller must wait for open(), which also waits for the cluster, and refuses a bad key.
std::optional<any_field> object_at_once(any_space const& s, dynamic_type type, std::string const& key) {
    engine::access const locked(s.its_engine());
    auto const& all = s.get();
    if (locked.is_in_atomic()) return s.with(all.open_now(type, key));
    auto found = all.space().body()->is_current() && is_plain_key(key) ? all.local(type, key) : dynamic_ref();
    return found ? std::optional(s.with(std::move(found))) : std::nullopt;
}

nb::object instance_at_once(nb::pointer_and_handle<any_space> s, nb::type_object const& cls, dynamic_type type,
                            std::string const& key) {
    auto found = object_at_once(*s.p, type, key);
    return found ? make_instance(cls, std::move(*found), nb::make_tuple(s.h, 0)) : nb::none();
}

/// For get(): None unless the object is in memory, and exists. An empty `field` stands for the key.
nb::object existing_at_once(nb::pointer_and_handle<any_space> s, nb::type_object const& cls, dynamic_type type,
                            std::string const& field, nb::handle value) {
    auto const* const member = field.empty() ? nullptr : &type.form().at(field);
    auto const sought = to_value(member ? member->form->value_kind : 's', value);
    std::optional<any_field> found;
    if (engine::access const locked(s.p->its_engine()); !locked.is_in_atomic()) {
        auto const& in = s.p->get().space();
        auto object = member ? rules::get_at_once(in, type, member->offset, sought.bytes())
                             : rules::get_at_once(in, type, sought.bytes());
        if (!object.is_empty()) found = s.p->with(dynamic_field(std::move(object), type.form()));
    }
    return found ? make_instance(cls, std::move(*found), nb::make_tuple(s.h, 0)) : nb::none();
}

/// Like object_at_once() for each key.
std::vector<std::optional<any_field>> objects_at_once(any_space const& s, dynamic_type type,
                                                      std::vector<std::string> const& keys) {
    std::vector<std::optional<any_field>> found(keys.size());
    engine::access const locked(s.its_engine());
    auto const& all = s.get();
    if (locked.is_in_atomic()) {
        for (std::size_t k = 0; k < keys.size(); ++k) found[k] = s.with(all.open_now(type, keys[k]));
    } else if (all.space().body()->is_current() && std::ranges::all_of(keys, is_plain_key)) {
        auto place = found.begin();
        for (auto& one : all.local_many(type, keys)) {
            if (one) *place = s.with(std::move(one));
            ++place;
        }
    }
    return found;
}

nb::list instances_at_once(nb::pointer_and_handle<any_space> s, nb::type_object const& cls, dynamic_type type,
                           std::vector<std::string> const& keys) {
    auto const origin = nb::make_tuple(s.h, 0);
    nb::list all;
    for (auto& one : objects_at_once(*s.p, type, keys))
        all.append(one ? make_instance(cls, std::move(*one), origin) : nb::none());
    return all;
}

operation saving(held<receipt> const& r, bool may_block) {
    auto const start = [](receipt const& made, auto done) { made.saved(std::move(done)); };
    return {r, start, may_block ? run_by::caller_with_commit : run_by::caller};
}

/// Like seal().saved(True), for each answer of a web application.
operation saving_all(any_space const& s) {
    auto const start = [](dynamic_objects& all, auto done) { all.seal_all().saved(std::move(done)); };
    return {s, start, run_by::caller_with_commit};
}

void bind_objects(nb::module_& m) {
    bind_class<any_space>(m, "Space")
        .def("name", [](any_space const& s) { return s.get().space().name(); })
        .def("declare", [](any_space const& s, dynamic_type type) { s.read([&](auto& all) { all.declare(type); }); })
        .def("local", object_at_once)
        .def("instance", instance_at_once)
        .def("existing", existing_at_once)
        .def("instances", instances_at_once)
        .def("is_synced", [](any_space const& s) { return s.read([](auto& all) { return all.space().synced(); }); })
        .def("lacks_data",
             [](any_space const& s) {
                 return s.read([](auto& all) { return all.space().body()->gossip().lacks_first_state(); });
             })
        .def("sync",
             [](any_space const& s) {
                 return operation(s, [](auto& all, auto done) {
                     all.space().when_synced([kept = std::make_shared<decltype(done)>(std::move(done))](
                                                 boost::system::error_code ec) { (*kept)(ec); });
                 });
             })
        .def("open",
             [](any_space const& s, dynamic_type type, std::string const& key, bool is_alone) {
                 return operation(
                     s, [&](auto& all, auto done) { all.open(type, key, std::move(done)); }, holding(s),
                     is_alone ? run_by::caller_with_disk : run_by::caller);
             })
        .def("has_ended",
             [](any_space const& s) {
                 return s.read([](auto& all) { return all.space().body()->context().ended() == node_errc::closed; });
             })
        .def("close",
             [](any_space const& s) {
                 return operation(s, [](auto& all, auto done) { all.space().close(std::move(done)); });
             })
        .def("drop",
             [](any_space const& s, std::size_t copies_left, bool everywhere, double timeout) {
                 auto how = drop_options().copies_left(copies_left).deadline(from_seconds(timeout));
                 if (everywhere) how.everywhere();
                 return operation(s, [&](auto& all, auto done) { all.space().drop(how, std::move(done)); });
             })
        .def("seal", [](any_space const& s) { return outside_atomic(s, std::mem_fn(&dynamic_objects::seal_all)); })
        .def("save", saving_all)
        .def("push", [](any_space const& s) { s.read([](auto& all) { all.space().body()->push(); }); })
        .def("reach",
             [](any_space const& s, std::string const& token, double timeout) {
                 auto const deadline = from_seconds(timeout);
                 return operation(
                     s, [&](auto& all, auto done) { all.space().reach(token, deadline, std::move(done)); },
                     run_by::caller);
             })
        .def("is_of_stranger",
             [](any_space const& s, std::string const& token) {
                 return s.read([&](auto& all) { return is_of_stranger(*all.space().body(), token); });
             })
        .def("level_with_peers",
             [](any_space const& s) {
                 auto const start = [](auto& all, auto done) {
                     boost::asio::co_spawn(all.space().executor(), rules::catch_up(all.space()), std::move(done));
                 };
                 return operation(s, start, [](bool is_level) { return later(is_level); });
             })
        .def("ready",
             [](any_space const& s) {
                 return operation(s, [&](auto& all, auto done) { all.space().ready(std::move(done)); });
             })
        .def("watch",
             [](any_space const& s, dynamic_type type, bool saved) {
                 return outside_atomic(s, [&](auto& all) { return all.watch(type, when_of(saved)); });
             })
        .def("query", [](any_space const& s, dynamic_type type) { return s.with(s.get().all(type)); });
    bind_class<python_atomic>(m, "Atomic")
        .def(nb::init<any_space const&>())
        .def("commit", &python_atomic::commit)
        .def("undo", &python_atomic::undo)
        .def("interrupt", &python_atomic::interrupt);
    m.def("ask_before_blocking", [](nb::callable may_block) { engine::may_block = may_block.release().ptr(); });
    m.def("lock_acquisitions", [] { return engine::current().count_accesses(); });
    m.def("is_in_atomic", [] { return engine::current().open_atomic_id() != 0; });
    m.def("undo_atomic", [] { engine::current().undo_atomic(0); });
    bind_class<held<receipt>>(m, "Receipt")
        .def("is_made", [](held<receipt> const& r) { return bool(r.get()); })
        .def("token", [](held<receipt> const& r) { return r.read(std::mem_fn(&receipt::token)); })
        .def("saved", saving, nb::arg() = false)
        .def(
            "copies",
            [](held<receipt> const& r, std::size_t count, std::optional<double> timeout) {
                auto const deadline = from_seconds(timeout);
                return operation(
                    r, [&](receipt const& made, auto done) { made.copies(count, deadline, std::move(done)); });
            },
            nb::arg(), nb::arg().none());
}

for_python change_for_python(std::optional<dynamic_change> c) {
    return c ? later(std::tuple(c->key, c->touched, c->erased, c->remote)) : later();
}

void bind_watches(nb::module_& m) {
    m.def("watch_object", [](held<dynamic_field> const& object, bool saved) {
        return outside_atomic(object, [&](auto& ref) { return dynamic_objects::watch(ref, when_of(saved)); });
    });
    bind_class<held<dynamic_watch>>(m, "Watch").def("next", [](held<dynamic_watch> const& w) {
        return operation(
            w, [](auto& changes, auto done) { changes.next(std::move(done)); }, change_for_python);
    });
    bind_class<held<shard_watch>>(m, "ShardWatch").def("next", [](held<shard_watch> const& w) {
        auto const convert = [](std::optional<changed_object> const& c) {
            return c ? change_for_python(dynamic_change{c->key, {}, c->erased, true}) : later();
        };
        return operation(
            w, [](auto& changes, auto done) { changes.next(std::move(done)); }, convert);
    });
}

/// Makes an operation of a coroutine of the sharded space.
template <class Make, class Convert> operation awaiting(any_sharded const& s, Make make, Convert convert) {
    auto const start = [&](sharded const& all, auto done) {
        boost::asio::co_spawn(all.address().executor, make(all), std::move(done));
    };
    return operation(s, start, convert);
}

std::chrono::milliseconds whole_ms(double seconds) {
    constexpr double day = 24 * 3600;
    return std::chrono::ceil<std::chrono::milliseconds>(from_seconds(std::min(seconds, day)));
}

/// For two tokens of one holder, in the shard of `key`. Another run counts as later.
bool is_later_change(any_sharded const& s, std::string const& key, std::string const& token, std::string const& than) {
    auto const shard = sharding::space_of_shard(s.get().name(), sharding::shard_of(s.get().address(), key));
    auto const one = change_token::read(token, shard), other = change_token::read(than, shard);
    return one && other && (one->writer != other->writer || one->number > other->number);
}

void offer_function(any_sharded const& s, std::string const& name, mailbox const& box, std::uint64_t handler) {
    auto code = [&e = s.its_engine(), node = std::weak_ptr(s.node()), box,
                 handler](space here, std::string bytes, std::shared_ptr<sharding::call_ticket> const& ticket) {
        auto const may_begin = [ticket] { return ticket->may_begin(machine_clock().steady_now()); };
        any_space const in(e, node.lock(), dynamic_objects(std::move(here)));
        return request::ask(e, box, handler, [in, may_begin, rest = later_bytes(std::move(bytes))] {
            return nb::make_tuple(later(in)(), rest(), nb::cpp_function(may_begin));
        });
    };
    s.read([&](sharded const& all) { sharding::offer_with_ticket(all.address(), name, code); });
}

void bind_shards(nb::module_& m) {
    nb::class_<any_sharded>(m, "Sharded", nb::is_final(), nb::dynamic_attr())
        .def("declare",
             [](any_sharded const& s, dynamic_type type) { s.read([&](sharded const& all) { all.declare(type); }); })
        .def("offer", offer_function)
        .def("call",
             [](any_sharded const& s, std::string const& name, std::string const& key, nb::bytes const& arguments,
                double timeout) {
                 auto const make = [&, bytes = string_of(arguments),
                                    deadline = from_seconds(timeout)](sharded const& all) {
                     return sharding::call(all.address(), sharding::shard_of(all.address(), key), name, bytes,
                                           deadline);
                 };
                 return awaiting(s, make, later_bytes);
             })
        .def("is_later", is_later_change)
        .def("place_of",
             [](any_sharded const& s, std::string const& key) {
                 return std::tuple(s.get().name(), sharding::shard_of(s.get().address(), key));
             })
        .def("copies",
             [](any_sharded const& s, std::string const& key, std::string const& token, std::size_t count,
                double timeout, bool is_the_callers) {
                 auto const make = [&, deadline = whole_ms(timeout)](sharded const& all) {
                     return sharding::await_copies(all.address(), key, token, count, deadline, is_the_callers);
                 };
                 return awaiting(s, make, [](bool has_them) { return later(has_them); });
             })
        .def("reach",
             [](any_sharded const& s, std::string const& token, double timeout) {
                 auto const make = [&, deadline = whole_ms(timeout)](sharded const& all) {
                     return sharding::reach_in_shards(all.address(), {token}, deadline);
                 };
                 return awaiting(s, make, [] { return later(); });
             })
        .def("shard_of",
             [](any_sharded const& s, std::string const& key) {
                 return awaiting(
                     s, [&](sharded const& all) { return all.shard_of(key); },
                     [s](space here) { return later(s.with(dynamic_objects(std::move(here)))); });
             })
        .def("watch",
             [](any_sharded const& s, dynamic_type type) {
                 return awaiting(
                     s, [&](sharded const& all) { return all.watch(type); }, holding(s));
             })
        .def("query",
             [](any_sharded const& s, dynamic_type type) { return s.with(dynamic_query(s.get().scope(), type)); });
}
} // namespace

void bind_spaces(nb::module_& m) {
    bind_objects(m);
    bind_watches(m);
    bind_queries(m);
    bind_shards(m);
}

} // namespace dunlin::python
