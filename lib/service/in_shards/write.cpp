#include "../../../net/explain.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../../call/awaited.hpp"
#include "../../node/node_body.hpp"
#include "../../shards/call_outcome.hpp"
#include "../../space/core/object/snapshots.hpp"
#include "../../space/core/schema/schema.hpp"
#include "../in_space/space_place.hpp"
#include "../rules/guards.hpp"
#include "message.hpp"
#include "rehearsal.hpp"
#include "shard_queries.hpp"
#include "shards_place.hpp"

namespace dunlin::service {

namespace {
constexpr char const* write_function = "dunlin.write";
constexpr char const* edit_function = "dunlin.edit_text";

std::string method_function(std::string const& type, std::string const& name) { return type + "." + name; }

// ---- at the holder

awaitable<std::string> answer_write(method_code method, edit_code edit, space here, std::string bytes,
                                    std::shared_ptr<sharding::call_ticket> ticket) {
    auto r = read_write_request(bytes);
    auto* const call = std::get_if<method_request>(&r.change);
    if (bool(method) != bool(call) || (call && !r.lines)) sharding::throw_other_types();
    if (bool(edit) != bool(r.as<own_edit>()) || (edit && (r.lines || r.action != write_action::change)))
        sharding::throw_other_types();
    r.may_begin = [&] { return ticket->may_begin(here.body()->context().now()); };
    auto const arguments = call ? std::move(call->arguments) : std::string();
    if (call) call->run = [&](pinned object) { return method({here, std::move(object), arguments, ticket}); };
    try {
        if (edit) r.change = edit(here, r);
        auto const done = co_await in_space::write(here, std::move(r));
        co_return outcome_bytes(done);
    } catch (boost::system::system_error const& e) {
        // These are about the call itself, or would seem to be. Its router knows what to tell the caller.
        if (e.code() == boost::asio::error::operation_aborted || e.code() == node_errc::stopped ||
            sharding::says_not_run(e.code()) || ticket->has_expired())
            throw;
        co_return outcome_bytes(e);
    }
}

// ---- at the caller

awaitable<write_result> send_write(sharding::address const& in, write_request const& r) {
    auto const* const call = r.as<method_request>();
    std::string function = r.as<own_edit>() ? edit_function : write_function;
    if (call) function = method_function(r.type, call->name);
    auto const bytes =
        co_await sharding::call(in, sharding::shard_of(in, r.key), function, request_bytes(r), r.patience);
    co_return read_write_outcome(bytes);
}

/// Like that of a transaction, this function may run again. So a simulator throws its first run away.
std::vector<operation> rehearse_update(space const& main, write_request const& r, bytes_view snapshot,
                                       std::int64_t now_ms) {
    auto const* const peers = main.body()->types().registry.kinds().peers;
    if (r.is_of_program && rules::living_node(main)->context.discards_first_runs())
        rehearse(r, snapshot, now_ms, peers);
    return rehearse(r, snapshot, now_ms, peers);
}

/// The change is made only if the object is still as the function has seen it.
awaitable<write_result> send_function(sharding::address const& in, space const& main, write_request const& r) {
    using namespace std::chrono_literals;
    auto const& context = main.body()->context();
    auto sent = r;
    auto const end = context.now() + r.patience;
    for (std::chrono::nanoseconds pause = 1ms; context.now() < end;
         pause = std::min<std::chrono::nanoseconds>(2 * pause, 250ms)) {
        sent.change = operation_list();
        sent.condition.version = 0; // no object has it, so this only fetches the snapshot
        auto const seen = co_await send_write(in, sent);
        if (!seen.exists) throw_not_found(r.type, r.key);
        sent.change = operation_list{rehearse_update(main, r, seen.snapshot, seen.now_ms)};
        sent.condition.version = version_of(seen.snapshot);
        auto done = co_await send_write(in, sent);
        if (!rare_path<"write: the object has changed since its copy">(done.is == verdict::no_match)) co_return done;
        std::chrono::nanoseconds const random(context.setup.chance->below(std::uint64_t(pause.count())));
        co_await rules::pause(main, random);
    }
    throw boost::system::system_error(
        reworded(node_errc::overloaded,
                 "others have changed the object each time before this update() arrived, so it has changed "
                 "nothing; change such a busy object in a function of the sharded space"));
}

/// The caller checks the values, because the holder may have an older version of the program.
void prepare(sharding::address const& in, space const& main, write_request& r) {
    if (r.lines) return;
    auto const& context = main.body()->context();
    bool const creates = r.action == write_action::create,
               has_values = !r.as<method_request>() && r.action != write_action::erase;
    sharding::declare(in, *r.declared);
    if (creates && r.key.empty()) r.key = rules::new_key_for(*r.declared, context), r.has_new_key = true;
    if (auto const* const values = r.as<draft>()) values->check(creates ? &r.key : nullptr);
    auto const* const peers = main.body()->types().registry.kinds().peers;
    if (auto const* const values = r.as<draft>()) values->check_for(peers);
    if (auto const* const values = r.as<draft>(); values && values->needs_object())
        r.change = rules::filler([all = *values](pinned const& copy) { all.write_to(copy); });
    if (creates && r.as<rules::filler>()) r.change = operation_list{rehearse(r, {}, context.now_ms(), peers)};
    r.lines = has_values ? schema_lines(*r.declared) : std::vector<std::string>();
}

/// Makes the request on a copy of its object, and returns the guarded fields that this changes. Throws if it fails.
std::vector<rules::guard> try_on_copy(space const& main, write_request& r, in_shards::holders_snapshot const& seen) {
    constexpr std::size_t bytes_max = 512 << 10;              // well below the limit of a call
    if (auto const* const function = r.as<rules::filler>()) { // it need not run again while the object stays as it is
        r.change = operation_list{rehearse_update(main, r, seen.bytes, seen.now_ms), {}, *function};
        r.condition.version = version_of(seen.bytes);
    }
    if (!rules::can_be_key(r.key) || request_bytes(r).size() > bytes_max) throw_bad_call("it may be refused");
    auto const copy = seen.read(*r.declared, r.key);
    auto& o = const_cast<object&>(object_in(copy));
    auto const before = r.creates() ? std::vector<rules::guard>() : rules::guards_of(o);
    allow_changes(o);
    apply_change(r, copy, [&](operation const& one) { dunlin::apply(*r.declared, o.value(), one); });
    if (r.creates()) rules::fill_guarded_fields(o, false);
    auto all = rules::guards_of(o);
    std::erase_if(all, [&](auto const& one) { return std::ranges::count(before, one); });
    return all;
}

awaitable<void> fetch_into(query_scope scope, struct_ops const& type, std::string key,
                           std::shared_ptr<in_shards::holders_snapshot> to) {
    *to = co_await in_shards::fetch(std::move(scope), type, std::move(key));
}

/// Returns how many of the requests come before the first that would fail.
awaitable<std::size_t> count_possible(query_scope scope, space main, std::span<write_request> rows) {
    auto const& type = *rows.front().declared;
    in_shards::holders_snapshot const none{.now_ms = main.body()->now_ms()};
    auto const seen = std::make_shared<std::vector<in_shards::holders_snapshot>>(rows.size(), none);
    std::vector<awaitable<void>> reads;
    for (std::size_t k = 0; k < rows.size(); ++k)
        if (rules::can_be_key(rows[k].key)) reads.push_back(fetch_into(scope, type, rows[k].key, {seen, &(*seen)[k]}));
    co_await run_together(scope.executor(), std::move(reads));
    std::vector<rules::guard_of_row> wanted;
    std::size_t count = 0;
    try {
        for (; count < rows.size() && !(rows[count].creates() && (*seen)[count].exists); ++count) {
            prepare(*scope.shards(), main, rows[count]);
            if (!rows[count].creates() && !(*seen)[count].exists) continue; // it is gone, which ends no list
            for (auto const& one : try_on_copy(main, rows[count], (*seen)[count])) wanted.push_back({count, one});
        }
    } catch (std::exception const&) {} // the request itself reports that
    auto const refused = co_await rules::first_refused(main, scope, type, std::move(wanted), true);
    co_return refused ? std::min(refused->row, count) : count;
}

awaitable<void> write_into(query_scope scope, write_request r, std::shared_ptr<write_result> to) {
    *to = co_await with_failure(in_shards::write(std::move(scope), std::move(r)));
}
} // namespace

/// The rows go to many holders at once. So that none overtakes one that fails, they are tried here first.
awaitable<write_results> in_shards::write_some(query_scope scope, std::span<write_request> rows) {
    constexpr std::size_t at_once = 128;
    rows = rows.first(std::min(rows.size(), at_once));
    if (rows.size() > 1 && rows.front().action != write_action::erase) {
        auto const count = co_await count_possible(scope, the_place().beside(scope), rows);
        rows = rows.first(std::max<std::size_t>(count, 1));
    }
    auto const results = std::make_shared<write_results>(rows.size());
    std::vector<awaitable<void>> writes;
    for (auto const& r : rows) writes.push_back(write_into(scope, r, {results, &(*results)[writes.size()]}));
    co_await run_together(scope.executor(), std::move(writes));
    co_return std::move(*results);
}

awaitable<write_result> in_shards::write(query_scope scope, write_request r) {
    auto const& in = *scope.shards();
    if (!r.declared) co_return co_await send_write(in, r);
    auto const main = the_place().beside(scope);
    prepare(in, main, r);
    auto sending = r.as<rules::filler>() ? send_function(in, main, r) : send_write(in, r);
    auto done = co_await std::move(sending);
    if (auto const* const list = r.as<operation_list>(); list && list->source && done.is == verdict::no_match) {
        r.change = rules::filler(list->source);
        done = co_await send_function(in, main, r);
    }
    if (r.creates() && done.is == verdict::made) main.body()->context().loops.note_created(in.name, r.type, r.key);
    // A change may have let its object expire.
    if (done.exists || r.creates() || r.action == write_action::update)
        done.object = holders_snapshot{done.exists, std::move(done.snapshot), done.now_ms}.read(*r.declared, r.key);
    co_return done;
}

void offer_writes(sharding::offers& to) {
    to.functions.emplace(write_function, std::bind_front(answer_write, method_code(), edit_code()));
}

void offer_edits(sharding::offers& to, edit_code const& code) {
    to.functions.emplace(edit_function, std::bind_front(answer_write, method_code(), code));
}

void offer_method(sharding::address const& in, std::string const& type, std::string const& name,
                  method_code const& code) {
    sharding::offer_without_wait(in, method_function(type, name), std::bind_front(answer_write, code, edit_code()));
}

} // namespace dunlin::service
