#include "key_sequence.hpp"
#include "../../../crdt/type/description.hpp"
#include "../../../net/explain.hpp"
#include "../../decide/names.hpp"
#include <charconv>

namespace dunlin::rules {

namespace {
awaitable<deciding::result> ask_sequence(query_scope in, std::string type, deciding::request what) {
    auto const beside = space_beside(in);
    auto const name = name_of(in);
    what.key = deciding::hashed_key(
        "keys/", beside.body()->context().setup.is_shard ? name.substr(0, name.rfind('#')) : name, type);
    auto const deadline = beside.body()->context().now() + usual_decision_deadline;
    auto deciding = decide(beside, std::move(what), deadline);
    if (beside.executor() != in.executor()) deciding = run_on(beside.executor(), std::move(deciding));
    co_return co_await std::move(deciding);
}

awaitable<std::uint64_t> greatest_key(query_scope in, std::string type) {
    std::uint64_t greatest = 0;
    for (service::keys_request next{std::move(type), {}, {}, false, 1000};;) {
        auto const page = co_await service::ask(in, next);
        for (auto const& key : page.keys) greatest = std::max(greatest, number_in_key(key));
        if (!page.has_more) co_return greatest;
        next.after = page.keys.back();
    }
}

/// A transaction takes no part in the decision: a key that it has taken is not given again if it fails.
awaitable<std::uint64_t> take_free_keys(query_scope in, struct_ops const& type, std::size_t count) {
    constexpr int attempts = 8;
    deciding::request const taking{.operation = deciding::operation::take_numbers, .amount = count};
    for (int k = 0; k < attempts; ++k) {
        auto const taken = co_await ask_sequence(in, type.name(), taking);
        std::vector<std::string> keys;
        while (keys.size() < count) keys.push_back(std::to_string(taken.number + keys.size()));
        auto const found = co_await load(in, type, keys);
        bool const are_free = std::ranges::all_of(found, &pinned::is_empty);
        if (are_free && taken.number > 1) co_return taken.number;
        auto const greatest = co_await greatest_key(in, type.name()); // a type may have objects before its sequence
        if (are_free && (!greatest || taken.number > greatest)) co_return taken.number;
        co_await raise_key_sequence(in, type.name(), greatest);
    }
    throw boost::system::system_error(
        reworded(node_errc::taken, "other calls give " + printable(type.name()) +
                                       " the keys that its sequence has next; create all its objects without a key"));
}
} // namespace

bool has_key_sequence(struct_ops const& type) { return type.keys() && type.keys()->has_sequence; }

std::uint64_t number_in_key(std::string_view key) {
    std::uint64_t number = 0;
    auto const* const end = std::from_chars(key.data(), key.data() + key.size(), number).ptr;
    return end == key.data() + key.size() && number < least_random_key ? number : 0;
}

static awaitable<std::uint64_t> take_keys_outside(query_scope in, struct_ops const& type, std::size_t count) {
    auto const outside = in.within(nullptr);
    auto taking = take_free_keys(outside, type, count);
    if (outside.executor() != in.executor()) taking = run_on(outside.executor(), std::move(taking));
    co_return co_await std::move(taking);
}

/// Only a transaction itself sees the keys that it has chosen so far.
awaitable<std::uint64_t> take_keys(query_scope in, struct_ops const& type, std::size_t count) {
    auto const first = co_await take_keys_outside(in, type, count);
    if (!in.transaction()) co_return first;
    std::vector<std::string> keys;
    while (keys.size() < count) keys.push_back(std::to_string(first + keys.size()));
    auto const found = co_await load(in, type, keys);
    if (std::ranges::all_of(found, &pinned::is_empty)) co_return first;
    auto const greatest = co_await greatest_key(in, type.name());
    co_await raise_key_sequence(in, type.name(), greatest);
    co_return co_await take_keys_outside(in, type, count);
}

/// It replaces the record (lib/decide/batch.hpp), because several callers that each took the difference would add up.
awaitable<void> raise_key_sequence(query_scope in, std::string type, std::uint64_t key) {
    for (deciding::request next{deciding::operation::read};;) {
        auto const answer = co_await ask_sequence(in, type, next);
        decoder record(answer.value);
        auto const epoch = record.u();
        if (record.u() >= key) co_return;
        encoder raised;
        raised.u(epoch);
        raised.u(key);
        next = {deciding::operation::replace, {}, {}, raised.take(), hash64(answer.value)};
    }
}

} // namespace dunlin::rules
