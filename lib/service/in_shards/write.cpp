#include "../../../net/explain.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../../node/node_body.hpp"
#include "../../shards/call_outcome.hpp"
#include "../../space/core/object/snapshots.hpp"
#include "../../space/core/schema/schema.hpp"
#include "../in_space/space_place.hpp"
#include "../rules/places.hpp"
#include "message.hpp"
#include "rehearsal.hpp"
#include "shard_queries.hpp"
#include "shards_place.hpp"

namespace dunlin::service {

namespace {
constexpr char const* write_function = "dunlin.write#2";

std::string method_function(std::string const& type, std::string const& name) { return type + "." + name + "#2"; }

// ---- at the holder

awaitable<std::string> answer_write(method_code method, space here, std::string bytes,
                                    std::shared_ptr<sharding::call_ticket> ticket) {
    auto r = read_write_request(bytes);
    if (bool(method) != (r.action == write_action::call && r.lines)) sharding::throw_other_types();
    r.may_begin = [&] { return ticket->may_begin(here.body()->context().now()); };
    auto const arguments = std::exchange(r.arguments, {});
    if (method) r.run = [&](pinned object) { return method({here, std::move(object), arguments, ticket}); };
    try {
        auto const done = co_await in_space::write(here, std::move(r));
        co_return outcome_bytes(done);
    } catch (boost::system::system_error const& e) {
        // These are about the call itself, or would seem to be. Its router knows what to tell the caller.
        if (e.code() == boost::asio::error::operation_aborted || sharding::says_not_run(e.code()) ||
            ticket->has_expired())
            throw;
        co_return outcome_bytes(e);
    }
}

// ---- at the caller

awaitable<write_result> send_write(sharding::address const& in, write_request const& r) {
    auto const function = r.action == write_action::call ? method_function(r.type, r.method) : write_function;
    auto calling = sharding::call(in, sharding::shard_of(in, r.key), function, request_bytes(r), r.patience);
    auto const bytes = co_await sharding::unless_older(std::move(calling));
    if (bytes) co_return read_write_outcome(*bytes);
    if (!r.translates) co_return write_result{verdict::older_holder};
    co_return co_await write_at_older_holder(in, r);
}

/// The change is made only if the object is still as the function has seen it.
awaitable<write_result> send_function(sharding::address const& in, space const& main, write_request& r) {
    using namespace std::chrono_literals;
    auto const& context = main.body()->context();
    rehearsal trial;
    if (r.action == write_action::create) {
        r.checked = trial.run(r, {}, context.now_ms());
        co_return co_await send_write(in, r);
    }
    auto const end = context.now() + r.patience;
    for (std::chrono::nanoseconds pause = 1ms; context.now() < end;
         pause = std::min<std::chrono::nanoseconds>(2 * pause, 250ms)) {
        r.checked.clear();
        r.condition.version = 0; // no object has it, so this only fetches the snapshot
        auto const seen = co_await send_write(in, r);
        if (!seen.exists) throw_not_found(r.type, r.key);
        r.checked = trial.run(r, seen.snapshot, seen.now_ms);
        r.condition.version = version_of(seen.snapshot);
        auto done = co_await send_write(in, r);
        if (!rare_path<"write: the object has changed since its copy">(done.is == verdict::no_match)) co_return done;
        std::chrono::nanoseconds const random(context.setup.chance->below(std::uint64_t(pause.count())));
        co_await rules::pause(main, random);
    }
    throw boost::system::system_error(
        reworded(node_errc::overloaded,
                 "others have changed the object each time before this update() arrived, so it has changed "
                 "nothing; change such a busy object in a function of the sharded space"));
}

} // namespace

/// The caller checks the values, because the holder may have an older version of the program.
awaitable<write_result> in_shards::write(query_scope scope, write_request r) {
    auto const& in = *scope.shards();
    if (!r.declared) co_return co_await send_write(in, r);
    auto const main = the_place().beside(scope);
    bool const creates = r.action == write_action::create;
    sharding::declare(in, *r.declared);
    if (creates && r.key.empty()) r.key = rules::new_key_for(*r.declared, main.body()->context());
    r.lines = r.values || r.function ? schema_lines(*r.declared) : std::vector<std::string>();
    if (r.values) {
        r.values->check(creates ? &r.key : nullptr);
        r.checked = r.values->operations();
    }
    auto sending = r.function ? send_function(in, main, r) : send_write(in, r);
    auto done = co_await std::move(sending);
    if (!done.exists && (creates || r.action == write_action::update)) throw_not_found(r.type, r.key);
    if (!done.exists) co_return done;
    auto* const copy = read_snapshot(*r.declared, r.key, done.snapshot, done.now_ms);
    if (!copy) sharding::throw_other_types();
    done.object = pinned(nullptr, copy);
    co_return done;
}

void offer_writes(sharding::offers& to) {
    to.functions.emplace(write_function, std::bind_front(answer_write, method_code()));
}

void offer_method(sharding::address const& in, std::string const& type, std::string const& name,
                  method_code const& code) {
    sharding::offer_with_ticket(in, method_function(type, name), std::bind_front(answer_write, code));
}

} // namespace dunlin::service
