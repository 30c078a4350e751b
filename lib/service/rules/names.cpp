#include "names.hpp"
#include "../../../crdt/erase_wins.hpp"
#include "../../../crdt/type/register_ops.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../../decide/names.hpp"
#include "../../space/features/cleanups.hpp"
#include <boost/asio/as_tuple.hpp>

namespace dunlin::rules {

using namespace std::chrono_literals;

namespace {
constexpr std::size_t holdings_max = 32;
constexpr std::chrono::seconds unfinished_for{5};

/// What a step is told of a holding.
struct holding_question {
    std::string type, field, hash;
    holding of;
    bool catches_up = false;

    std::string bytes() const { return sharding::encoded(type, of.key, field, hash, holdings_bytes({of}), catches_up); }
    static holding_question read(bytes_view bytes) {
        using text = std::string;
        auto [type, key, field, hash, one, catches_up] = sharding::decoded<text, text, text, text, text, bool>(bytes);
        auto const all = read_holdings(one);
        if (all.size() != 1) sharding::throw_other_types();
        return {std::move(type), std::move(field), std::move(hash), all.front(), catches_up};
    }
};

/// Null unless the life has begun here, and has not ended.
void const* fields_of(object const& o, std::uint64_t life) {
    auto const* const fields = o.made_by()->find_life(o.value(), life);
    return fields && o.made_by()->live(fields) ? fields : nullptr;
}

/// A newer program may have written the field as an optional, and only that.
bool has_name(object const& o, void const* fields, struct_ops::member const& m, std::string const& hash) {
    if (m.rules->has_computed_name() && hash == hash_of_name(m, unique_name_in(*o.made_by(), fields, m))) return true;
    if (m.type->live(field_in(fields, m))) return is_hash_of(hash, m.type->kind()[1], value_in(fields, m));
    auto const* const optional = struct_ops::find_own_field(fields, m.name, "Ra");
    return optional && is_hash_of(hash, 'a', raw_register('a').shown(optional));
}

standing standing_in(space_body& body, object const& o, holding_question const& q, bool is_token_lost = false) {
    body.turns().try_seal();
    bool const is_confirmed = q.of.at == holding::stage::confirmed,
               has_token = is_token_lost || has_entry(body, q.of.token);
    bool is_over = false;
    if (q.of.life == holding::no_life) {
        if (o.shows()) return standing::held;
        is_over = has_token || q.of.at == holding::stage::revoked;
    } else if (auto const* const fields = fields_of(o, q.of.life)) {
        if (q.field.empty()) return standing::held;
        auto const& m = member_of(o, q.field);
        if (has_name(o, fields, m, q.hash)) return standing::held;
        is_over = register_ops::stamp(field_in(fields, m)) > q.of.version || (has_token && is_confirmed);
    } else {
        auto const* const life = o.made_by()->life_in(o.value());
        is_over = has_token || (life && life->is_barred(q.of.life));
    }
    return is_over ? standing::over : is_confirmed ? standing::held : standing::unfinished;
}

/// Returns true if the entry will never come.
awaitable<bool> await_entry(space here, std::string token) {
    // A restore of lost shards asks this for each of their names, so it must not wait.
    bool is_gone = false;
    if (here.body()->context().setup.is_shard) is_gone = co_await is_lost(here, token);
    if (is_gone) co_return true;
    // The object is probably on its way. A caller that is refused should find it.
    auto const arrival = co_await here.reach(token, 1s, boost::asio::as_tuple(boost::asio::use_awaitable));
    auto const failed = std::get<0>(arrival);
    if (failed && failed != node_errc::timed_out && failed != node_errc::bad_token)
        throw boost::system::system_error(failed);
    co_return co_await is_lost(here, token);
}

awaitable<standing> find_standing(space here, holding_question q, bool ends_expired) {
    auto const o = co_await held_object::open(here, q.type, q.of.key);
    if (q.catches_up) {
        bool const is_level = co_await catch_up(here);
        if (!is_level || !here.synced())
            throw boost::system::system_error(
                reworded(node_errc::timed_out,
                         "a node has not caught up, so it cannot tell whether a unique value is free; try again"));
    }
    auto& body = *here.body();
    bool is_token_lost = false;
    bool const needs_entry = q.of.at != holding::stage::pending || q.catches_up;
    if (needs_entry && !q.of.token.empty() && !has_entry(body, q.of.token))
        is_token_lost = co_await await_entry(here, q.of.token);
    auto const has_expired = [&] {
        return ends_expired && o->is_over() && fields_of(*o, q.of.life) == o->value() &&
               has_name(*o, o->value(), member_of(*o, q.field), q.hash);
    };
    body.turns().try_seal();
    if (has_expired()) {
        bool const is_level = co_await catch_up(here); // a later deadline may be on its way
        body.turns().try_seal();
        if (is_level && has_expired()) body.turns().erase(*o);
    }
    co_return standing_in(body, *o, q, is_token_lost);
}

/// A proof must not be lost in a crash, because what relies on it may be in another shard.
awaitable<std::string> tell_standing(space here, std::string arguments) {
    auto const q = holding_question::read(arguments);
    auto const found = co_await find_standing(here, q, !q.field.empty());
    if (found == standing::over) co_await save_all(here);
    co_return sharding::encoded(std::uint8_t(found));
}

/// Writes the present name again, with a greater version than the rename has. That needs a holding like any write.
awaitable<void> outrank_rename(space here, held_object o, holding_question q) {
    auto& body = *here.body();
    auto const scope = co_await scope_of(here);
    auto const& named = member_of(*o, q.field);
    bool const is_paired = named.rules->is_paired;
    auto version = is_paired ? next_paired_version(body.context(), q.of.version) : q.of.version + 1;
    std::vector<std::pair<struct_ops::member const*, std::string>> values;
    std::vector<name_claim> claims;
    for (auto const& m : o->made_by()->members()) {
        if (&m != &named && !(is_paired && m.rules && m.rules->is_paired)) continue;
        values.emplace_back(&m, value_in(o->value(), m));
        if (auto const hash = hash_of_name(m, unique_name_in(*o->made_by(), o->value(), m));
            m.rules->is_unique && !hash.empty())
            claims.emplace_back(here, scope, q.type, m.name, hash, body.context().now() + usual_decision_deadline);
    }
    for (auto& again : claims) {
        again.want({.key = q.of.key, .life = q.of.life, .version = version, .token = q.of.token});
        bool const is_ours = co_await again.take(0, true);
        if (!is_ours) co_return;
        version = again.version();
    }
    body.turns().try_seal();
    auto const is_unchanged = [&](auto const& one) {
        return register_ops::stamp(field_in(o->value(), *one.first)) < version &&
               value_in(o->value(), *one.first) == one.second;
    };
    if (fields_of(*o, q.of.life) != o->value() || !std::ranges::all_of(values, is_unchanged) ||
        (!claims.empty() && claims.front().version() != version))
        co_return;
    auto const made = here.atomic([&] {
        for (auto const& [m, value] : values) {
            static_cast<register_ops const*>(m->type)->offer(field_in(o->value(), *m), value);
            register_ops::raise_stamp(field_in(o->value(), *m), version);
        }
    });
    co_await save_all(here);
    for (auto& again : claims) co_await again.confirm(made.token());
}

awaitable<std::string> make_void(space here, std::string arguments) {
    auto const q = holding_question::read(arguments);
    auto const o = co_await held_object::open(here, q.type, q.of.key);
    auto& body = *here.body();
    if (q.of.life == holding::no_life || standing_in(body, *o, q) != standing::unfinished) co_return std::string();
    auto const* const fields = fields_of(*o, q.of.life);
    if (rare_path<"names: a rename is outranked">(fields == o->value())) {
        co_await outrank_rename(here, o, q);
    } else if (rare_path<"names: a creation is barred">(!fields && q.of.token.empty())) {
        here.atomic([&] {
            body.features().cleanups.note(*o, {q.of.life}, {});
            body.turns().bar_life(*o, q.of.life);
        });
    }
    co_return std::string();
}
} // namespace

step const standing_step{"dunlin.standing", tell_standing}, voiding_step{"dunlin.void", make_void};

std::string holdings_bytes(std::vector<holding> const& all) {
    encoder out;
    for (auto const& one : all) {
        out.u8(std::uint8_t(one.at));
        out.u64(one.nonce);
        out.bytes(one.key);
        out.u64(one.life);
        out.u64(one.version);
        out.bytes(one.token);
    }
    return out.take();
}

std::vector<holding> read_holdings(bytes_view bytes) {
    std::vector<holding> all;
    for (decoder in(bytes); !in.done();) {
        holding one{holding::stage(std::min(in.u8(), std::uint8_t(holding::stage::revoked))), in.u64(),
                    std::string(in.bytes())};
        one.life = in.u64();
        one.version = in.u64();
        one.token = in.bytes();
        if (in.ok()) all.push_back(std::move(one));
    }
    return all;
}

awaitable<standing> standing_of(space in, query_scope there, std::string type, holding one, std::string field,
                                std::string hash, bool catches_up) {
    holding_question const q{std::move(type), std::move(field), std::move(hash), std::move(one), catches_up};
    auto const answer = co_await run_step(in, there, standing_step, q.of.key, q.bytes());
    co_return standing(std::get<0>(sharding::decoded<std::uint8_t>(answer)));
}

/// It follows the clock, so that the later of two concurrent renames wins.
std::uint64_t next_version(space_context const& in, std::uint64_t seen) {
    auto const by_clock = std::uint64_t(1) << 63 | hybrid_clock::of(std::chrono::milliseconds(in.now_ms()));
    return std::max(by_clock, seen + 2) + in.setup.chance->next() % 0x10000;
}

std::uint64_t next_paired_version(space_context const& in, std::uint64_t seen) {
    return next_version(in, seen) + in.setup.chance->next() % 0x1000000;
}

// ---- claims

name_claim::name_claim(space in, query_scope scope, std::string type, std::string field, std::string hash,
                       instant deadline)
    : in_(std::move(in)), scope_(std::move(scope)), type_(std::move(type)), field_(std::move(field)),
      hash_(std::move(hash)),
      key_(deciding::hashed_key("unique/", name_of(scope_), sharding::encoded(type_, field_, hash_))),
      deadline_(deadline) {}

awaitable<bool> name_claim::ask(group all, std::function<deciding::request(name_claim const&)> make) {
    if (all.empty()) co_return true;
    std::vector<deciding::request> requests;
    for (auto* const one : all) {
        requests.push_back(make(*one));
        one->is_unsure_ = one->is_unsure_ || requests.back().operation != deciding::operation::read;
    }
    auto answers = co_await decide_all(all.front()->in_, std::move(requests), all.front()->deadline_);
    for (std::size_t k = 0; k < all.size(); ++k) {
        all[k]->is_unsure_ = false;
        all[k]->is_early_ = answers[k].is_early;
        all[k]->record_ = std::move(answers[k].value);
    }
    co_return std::ranges::all_of(answers, &deciding::result::is_yes);
}

awaitable<void> name_claim::read(group all) {
    auto const reading = [](name_claim const& one) { return deciding::request{deciding::operation::read, one.key_}; };
    co_await ask(std::move(all), reading);
}

deciding::request name_claim::replacing(std::vector<holding> const& all) const {
    return {deciding::operation::replace, key_, {}, holdings_bytes(all), hash64(record_)};
}

/// Returns false if the record has changed since it was last seen.
awaitable<bool> name_claim::replace(std::vector<holding> const& all) {
    return ask({this}, [what = replacing(all)](name_claim const&) { return what; });
}

bool name_claim::has_own_holding() const {
    return std::ranges::count(read_holdings(record_), mine_.nonce, &holding::nonce) != 0;
}

std::size_t name_claim::revoked_holdings() const {
    return std::size_t(std::ranges::count(read_holdings(record_), holding::stage::revoked, &holding::at));
}

awaitable<void> name_claim::void_write(holding dead) {
    auto all = read_holdings(record_);
    if (dead.at != holding::stage::revoked) {
        auto const found = co_await standing_of(in_, scope_, type_, dead, field_, hash_, true);
        if (found == standing::held) co_return;
        std::ranges::find(all, dead.nonce, &holding::nonce)->at = holding::stage::revoked;
        bool const is_revoked = co_await replace(all);
        if (!is_revoked) co_return;
    }
    holding_question const q{type_, field_, hash_, dead};
    co_await run_step(in_, scope_, voiding_step, dead.key, q.bytes());
}

void name_claim::want(holding mine) {
    mine_ = std::move(mine);
    mine_.nonce = in_.body()->context().setup.chance->next();
}

awaitable<void> name_claim::take_free(group all, deciding::timing when) {
    auto const taking = [when](name_claim const& one) {
        auto what = one.replacing({one.mine_});
        what.timing = when;
        return what;
    };
    co_await ask(all, taking);
    all.erase(all.begin(), std::ranges::find_if_not(all, &name_claim::has_own_holding));
    co_await try_to_withdraw(all);
    for (auto* const one : all) co_await one->step_back();
}

awaitable<void> name_claim::try_to_withdraw(group all) {
    std::erase_if(all, [](name_claim const* one) { return !one->without_own(); });
    auto const removing = [](name_claim const& one) { return one.replacing(*one.without_own()); };
    co_await ask(std::move(all), removing);
}

awaitable<bool> name_claim::take(std::uint64_t least_version, bool only_renews) {
    if (has_own_holding()) co_return true;
    mine_.version = std::max(mine_.version, least_version);
    std::optional<std::pair<std::uint64_t, instant>> watched; // an unfinished holding, and since when we know it
    while (now() < deadline_) {
        auto all = read_holdings(record_);
        if (has_own_holding()) co_return true;
        std::optional<holding> unfinished;
        for (auto const& other : all) {
            if (other.is_of_same_object(mine_)) {
                mine_.version = std::max(mine_.version, other.version + 2);
                continue;
            }
            if (only_renews) co_return false;
            auto const found = co_await standing_of(in_, scope_, type_, other, field_, hash_);
            if (found == standing::held) co_return false;
            if (found == standing::unfinished && !unfinished) unfinished = other;
        }
        if (!unfinished) {
            if (all.size() >= holdings_max) all.erase(all.begin());
            all.push_back(mine_);
            bool const is_added = co_await replace(all);
            if (is_added) co_return true;
            continue;
        }
        if (!watched || watched->first != unfinished->nonce) watched.emplace(unfinished->nonce, now());
        auto const waited = now() - watched->second;
        if (waited >= unfinished_for || unfinished->at == holding::stage::revoked) co_await void_write(*unfinished);
        auto const time = std::clamp<std::chrono::nanoseconds>(waited / 4, 2ms, 100ms);
        co_await pause(in_, time);
        co_await read();
    }
    auto const what = field_.empty() ? "key of " + printable(type_) : "value of " + printable(type_ + "." + field_);
    throw boost::system::system_error(
        reworded(node_errc::timed_out, "another call is taking this " + what + ", so nothing was changed; try again"));
}

/// The holdings before ours are over, or are outranked by ours.
std::vector<holding> name_claim::confirmed(std::string const& token) const {
    auto all = read_holdings(record_);
    auto const own = std::ranges::find(all, mine_.nonce, &holding::nonce);
    if (own == all.end() || own->at != holding::stage::pending) return all;
    own->at = holding::stage::confirmed;
    own->token = token;
    all.erase(all.begin(), own);
    return all;
}

/// A later confirmation may have dropped our holding.
awaitable<bool> name_claim::confirm(std::string token) {
    for (;;) {
        auto all = read_holdings(record_);
        auto const own = std::ranges::find(all, mine_.nonce, &holding::nonce);
        if (own == all.end()) co_return !all.empty() && all.front().is_of_same_object(mine_);
        if (own->at != holding::stage::pending) co_return own->at == holding::stage::confirmed;
        all = confirmed(token);
        co_await replace(all);
    }
}

awaitable<void> name_claim::try_to_confirm(group all, std::string token) {
    auto const confirming = [&](name_claim const& one) { return one.replacing(one.confirmed(token)); };
    co_await ask(std::move(all), confirming);
}

void name_claim::confirm_later(std::string const& token) const { decide_later(in_, replacing(confirmed(token))); }

awaitable<void> name_claim::withdraw() {
    deadline_ = now() + 1s; // otherwise the next caller voids it
    if (is_unsure_) co_await read();
    for (auto all = read_holdings(record_); std::erase_if(all, [&](auto& one) { return one.nonce == mine_.nonce; });
         all = read_holdings(record_))
        co_await replace(all);
}

/// A revoked holding stays, and lets the confirmation fail. Its write is being voided, so a new holding would not help.
std::optional<std::vector<holding>> name_claim::without_own() const {
    auto all = read_holdings(record_);
    auto const is_pending = [&](auto& one) { return one.nonce == mine_.nonce && one.at == holding::stage::pending; };
    return std::erase_if(all, is_pending) ? std::optional(all) : std::nullopt;
}

awaitable<void> name_claim::step_back() {
    while (auto const others = without_own()) co_await replace(*others);
}

awaitable<bool> name_claim::is_left_by(std::string key, std::vector<std::uint64_t> ended_lives) {
    auto const all = read_holdings(record_);
    for (auto const& one : all) {
        if (one.key != key) co_return false;
        // A crash may have kept a lone node from confirming the creation.
        if (!one.version && std::ranges::count(ended_lives, one.life) && in_.body()->features().cleanups.is_alone())
            continue;
        holding_question const q{type_, field_, hash_, one};
        auto const found = co_await find_standing(in_, q, false);
        bool const is_here = field_.empty() && found == standing::held &&
                             (one.at != holding::stage::confirmed || has_entry(*in_.body(), one.token));
        if (found != standing::over && !is_here) co_return false;
    }
    co_return !all.empty();
}

awaitable<bool> name_claim::release(group all) {
    auto const deleting = [](name_claim const& one) { return one.replacing({}); };
    co_return co_await ask(std::move(all), deleting);
}

} // namespace dunlin::rules
