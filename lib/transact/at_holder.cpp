#include "at_holder.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/rare_path.hpp"
#include "../call/awaited.hpp"
#include "../call/change_token.hpp"
#include "../decide/node_decisions.hpp"
#include "../node/node_body.hpp"
#include "../service/in_shards/shard_survey.hpp"
#include "../space/core/schema/schema.hpp"
#include "../space/features/past_states.hpp"
#include "../space/features/space_waits.hpp"
#include "kept_result.hpp"

namespace dunlin::transacting {

using namespace std::chrono_literals;
using deciding::commit_feed;

namespace {
template <class T> awaitable<T> with_feed(space here, std::function<awaitable<T>(commit_feed&)> use) {
    auto const feed = rules::living_node(here)->decisions.feed();
    co_return co_await use(*feed);
}

/// Runs the coroutine use(feed) on the executor of the node.
template <class F> auto at_feed(space const& here, F use) {
    using result = typename std::invoke_result_t<F, commit_feed&>::value_type;
    return rules::run_at(here, rules::living_node(here)->context.executor, with_feed<result>(here, std::move(use)));
}

bool has_reached(space_body& here, deciding::common_stream const& last) {
    return !last.number || here.known().covers(last.writer, last.number);
}

awaitable<void> await_last_entry(space here, deciding::common_stream last) {
    auto const wait = [&](auto done) {
        auto const has_it = [body = here.body().get(), last] { return has_reached(*body, last); };
        here.body()->waits().for_entries(has_it, 1s, [done](boost::system::error_code ec) {
            done(ec == node_errc::timed_out ? boost::system::error_code() : ec);
        });
    };
    co_await awaited(wait);
}

/// All copies of a shard may have been lost. The later entries of its writer could then never be applied.
awaitable<void> renew_if_lost(space here, deciding::common_stream last) {
    auto& body = *here.body();
    auto const feed_again = [&](commit_feed& feed) { return feed.feed_again(here.name()); };
    bool const takes_entries = co_await at_feed(here, feed_again);
    if (!takes_entries || has_reached(body, last)) co_return;
    auto const next = change_token{last.writer, body.known().of(last.writer).number + 1}.text(here.name());
    bool is_lost = co_await rules::is_lost(here, next);
    if (is_lost) is_lost = co_await at_feed(here, feed_again); // what an entry has lacked may have come meanwhile
    if (!rare_path<"commit: the entries of a common writer are lost">(is_lost && !rules::has_entry(body, next)))
        co_return;
    body.context().setup.alarm({alarm_kind::membership,
                                "no holder of the space '" + printable(here.name()) +
                                    "' has all its commits, so transactions go on with what is left. Parts of earlier "
                                    "ones may be missing; check that your data is still consistent",
                                severity::error});
    encoder old;
    write_writer(old, last.writer);
    deciding::request const renewal{.operation = deciding::operation::renew_writer, .value = old.take() + here.name()};
    auto const renew = [&](commit_feed& feed) { return feed.ask(renewal, feed.now() + 3s); };
    co_await at_feed(here, renew);
}

bool has_mark(space_body& here, std::string const& type, char const* mark) {
    return here.schema_has(type, field_id(mark, "F"));
}

/// A shard also knows the fields that other nodes have only declared, so this asks the schema itself.
bool was_written(space_body& here, std::string const& type) {
    for (auto const text : static_cast<schema_object const*>(here.types().schema.get()->value())->lines)
        if (schema_line line; read_line(text, line) && line.type == type) return true;
    return false;
}

void publish_type(space_body& here, object_type& type) {
    here.types().schema.describe(type);
    here.seal();
}

fetched_object fetched(space_body& here, writer_id const& common, object const& o, fetch_request const& r) {
    auto& past = here.features().past;
    auto const* const old = r.pin ? past.state_of(r.pin, r.type, r.key) : nullptr;
    encoder lines;
    if (auto const& all = static_cast<schema_object const*>(here.types().schema.get()->value())->lines;
        all.size() != r.known_lines)
        for (auto const line : all) lines.bytes(line);
    return {common, old ? *old : past.encoded(o), lines.take()};
}

/// the parts of a fetch_request -> the parts of a fetched_object
awaitable<std::string> send_state(space here, std::string arguments) {
    auto const r =
        std::apply([](auto... part) { return fetch_request{std::move(part)...}; },
                   sharding::decoded<std::uint64_t, std::string, std::string, std::uint64_t, std::uint64_t>(arguments));
    auto const common = co_await reach_position(here, r.position);
    admit_type(*here.body(), r.type);
    auto const o = co_await rules::held_object::open(here, r.type, r.key);
    auto const found = fetched(*here.body(), common, *o, r);
    encoder writer;
    write_writer(writer, common);
    co_return sharding::encoded(writer.take(), found.state, found.lines);
}

awaitable<std::string> change_pin(space here, std::string arguments) {
    auto const asked = sharding::decoded<std::uint64_t, std::uint64_t, std::uint64_t, std::uint64_t>(arguments);
    auto const what = pin_action(std::get<0>(asked));
    if (what == pin_action::pin && !rules::serves_at_once(here)) co_await service::ready(here);
    auto& past = here.body()->features().past;
    if (what == pin_action::pin) past.pin(std::get<1>(asked));
    if (what == pin_action::cut) past.cut(std::get<1>(asked), std::uint32_t(std::get<2>(asked)), std::get<3>(asked));
    if (what == pin_action::unpin) past.unpin(std::get<1>(asked));
    co_return std::string();
}

awaitable<std::string> show_commits(space here, std::string arguments) {
    auto const asked = sharding::decoded<std::uint64_t, bool>(arguments);
    auto const common = co_await reach_position(here, std::get<0>(asked));
    here.body()->turns().note_commit();
    if (std::get<1>(asked)) co_await rules::save_all(here);
    if (here.body()->context().setup.is_shard)
        co_await rules::spread(here, common, here.body()->known().of(common).number);
    co_return std::string();
}

awaitable<std::string> run_at_position(std::shared_ptr<sharding::offers const> all, space here, std::string arguments,
                                       std::shared_ptr<sharding::call_ticket> ticket) {
    auto const asked = sharding::decoded<std::string, std::string, std::string>(arguments);
    auto const terms = sharding::decoded<std::uint64_t, std::string>(std::get<0>(asked));
    auto const function = all->functions.find(std::get<1>(asked));
    if (function == all->functions.end()) sharding::throw_other_types();
    query_scope shard(here);
    co_await at_position(shard, std::get<0>(terms), std::get<1>(terms));
    co_return co_await function->second.code(here, std::get<2>(asked), ticket);
}

awaitable<void> require_all_holders(space here) {
    bool const is_level = co_await rules::level_with_all(here);
    if (is_level) co_return;
    throw boost::system::system_error(
        reworded(node_errc::timed_out,
                 "not all nodes that hold the space '" + printable(here.name()) +
                     "' have answered; start or remove the nodes that are unreachable, and run the command again"));
}

/// Commits will depend on the direct changes. So these must be on the disks of all holders first.
awaitable<std::string> end_direct_changes(space here, std::string type) {
    co_await service::ready(here);
    auto& body = *here.body();
    auto const& known = body.types().registry.named(type);
    if (known.holds_rights || known.may_end_below || known.ops->ephemeral_members() || known.ops->converts_to_text())
        throw_bad_call(
            "'" + printable(type) +
            "' has a bounded counter, an ephemeral, a presence, elements that expire, or a text that was a string. "
            "A transactional type cannot; export the other fields, and import them into a new type");
    co_await require_all_holders(here);
    for (auto const* const mark : {transactional_line, ordered_line}) {
        body.types().schema.add_own_field(body.types().registry.named(type), mark, "F");
        publish_type(body, body.types().registry.named(type));
        co_await require_all_holders(here);
        body.turns().note_commit();
        auto const& cluster = body.context().cluster;
        auto const made = here.seal();
        auto const others = std::max<std::size_t>(cluster.disks_of(cluster.members), 1) - 1;
        co_await made.copies(others, 10s, boost::asio::use_awaitable);
    }
    co_return std::string();
}

constexpr char const* ending_function = "dunlin.transactional";
constexpr rules::step fetch_step{"dunlin.fetch", send_state};
} // namespace

rules::step const show_step{"dunlin.show", show_commits}, pin_step{"dunlin.pin", change_pin};

awaitable<fetched_object> fetch_object(space main, query_scope in, fetch_request r) {
    auto arguments = sharding::encoded(r.position, r.type, r.key, r.known_lines, r.pin);
    auto const answer = co_await rules::run_step(main, in, fetch_step, r.key, std::move(arguments));
    auto [writer, state, lines] = sharding::decoded<std::string, std::string, std::string>(answer);
    decoder common(writer);
    co_return fetched_object{read_writer(common), std::move(state), std::move(lines)};
}

bool is_at_position(space const& here, commit_feed& feed, std::uint64_t position) {
    auto const last = rules::serves_at_once(here) ? feed.known_stream_at(here.name(), position) : std::nullopt;
    return last && has_reached(*here.body(), *last);
}

std::optional<fetched_object> fetch_at_once(space const& here, commit_feed& feed, fetch_request const& r) {
    auto& body = *here.body();
    auto const last = rules::serves_at_once(here) ? feed.known_stream_at(here.name(), r.position) : std::nullopt;
    if (!last || !has_reached(body, *last) || r.pin) return std::nullopt;
    admit_type(body, r.type);
    auto& type = body.types().registry.named(r.type);
    auto* o = body.objects().open_at_once(type, r.key);
    if (!o) return std::nullopt;
    auto found = fetched(body, last->writer, *o, r);
    body.unpin(*o);
    return found;
}

awaitable<writer_id> reach_position(space here, std::uint64_t position) {
    constexpr int seconds_max = 5;
    if (!rules::serves_at_once(here)) {
        co_await service::ready(here);
        co_await rules::require_first_data(here);
    }
    auto const find_last = [&](commit_feed& feed) { return feed.stream_at(here.name(), position); };
    for (int seconds = 0; seconds < seconds_max; ++seconds) {
        auto const last = co_await at_feed(here, find_last);
        if (!has_reached(*here.body(), last)) co_await await_last_entry(here, last);
        if (has_reached(*here.body(), last)) co_return last.writer;
        co_await renew_if_lost(here, last);
    }
    throw boost::system::system_error(
        reworded(node_errc::timed_out,
                 "the space '" + printable(here.name()) + "' lacks recent commits at this holder; try again"));
}

void admit_type(space_body& here, std::string const& type) {
    auto& known = here.types().registry.named(type);
    if (!has_mark(here, type, ordered_line)) {
        if (was_written(here, type)) {
            auto const name =
                here.context().setup.is_shard ? here.name().substr(0, here.name().rfind('#')) : here.name();
            throw_bad_call("objects of '" + printable(type) +
                           "' were written without transactions. They can be read, but changed only after " +
                           "`dunlin transactional ADDRESS " + printable(type) +
                           (name == "main" ? "" : " --space " + printable(name)) + "`");
        }
        for (auto const* const mark : {transactional_line, ordered_line})
            here.types().schema.add_own_field(known, mark, "F");
    }
    if (!known.described && here.turns().may_housekeep()) publish_type(here, known);
}

awaitable<void> at_position(query_scope& in, std::uint64_t position, std::string type) {
    if (in.shards()) {
        auto waiting = std::make_shared<sharding::address>(*in.shards());
        waiting->terms = sharding::encoded(position, type);
        in = query_scope(std::move(waiting));
        co_return;
    }
    co_await reach_position(in.in(), position);
    admit_type(*in.in().body(), type);
}

void offer_steps(sharding::offers& to) {
    to.functions.emplace(sharding::terms_function,
                         std::bind_front(run_at_position, std::make_shared<sharding::offers const>(to)));
    to.functions.emplace(ending_function, end_direct_changes);
    for (auto const* const one : {&fetch_step, &show_step, &pin_step}) to.functions.emplace(one->name, one->run);
}

awaitable<void> make_transactional(space main, query_scope in, std::string type) {
    admit_type(*main.body(), public_name<kept_result>());
    if (!in.shards()) {
        co_await rules::run_at(main, in.executor(), end_direct_changes(in.in(), type));
        co_return;
    }
    sharding::shard_texts each;
    for (std::uint32_t k = 0; k < in.shards()->shards; ++k) each[k] = type;
    co_await sharding::ask_each(*in.shards(), ending_function, each, false);
}

} // namespace dunlin::transacting
