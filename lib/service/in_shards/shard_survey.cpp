#include "shard_survey.hpp"
#include "../../../net/explain.hpp"
#include "../../call/awaited.hpp"
#include "../../node/node_body.hpp"
#include "../../shards/group_call.hpp"
#include "../../shards/sharded_spaces.hpp"
#include "subscription.hpp"

namespace dunlin::sharding {

namespace {
using shard_numbers = std::vector<std::uint32_t>;

/// What the coroutines of one survey share.
struct survey {
    address in;
    std::string function;
    bool reads = true;
    shard_texts unasked{}, found{};
    bool needs_all = true; // otherwise a shard may lack the type
    bool has_failed = false;
    std::exception_ptr unknown_type{};
};

void add_terms(address& in, std::string& function, std::string& arguments) {
    if (!in.terms.empty())
        arguments = encoded(std::exchange(in.terms, {}), std::exchange(function, terms_function), arguments);
}

awaitable<void> keep_asking(std::shared_ptr<survey> s) {
    while (!s->has_failed && !s->unasked.empty()) {
        auto q = s->unasked.extract(s->unasked.begin());
        auto asking = s->reads ? read_shard(s->in, q.key(), s->function, std::move(q.mapped()))
                               : call(s->in, q.key(), s->function, std::move(q.mapped()), std::chrono::minutes(1));
        try {
            q.mapped() = co_await std::move(asking);
            s->found.insert(std::move(q));
        } catch (boost::system::system_error const& e) {
            if (s->needs_all || e.code() != node_errc::unknown_type) {
                s->has_failed = true;
                throw;
            }
            s->unknown_type = std::current_exception();
        }
    }
}

awaitable<shard_texts> ask_unasked(std::shared_ptr<survey> s) {
    constexpr std::size_t asked_at_once = 32;
    std::vector<awaitable<void>> askers;
    while (askers.size() < std::min(asked_at_once, s->unasked.size())) askers.push_back(keep_asking(s));
    auto asking = run_together(s->in.executor, std::move(askers));
    co_await std::move(asking);
    if (s->found.empty() && s->unknown_type) std::rethrow_exception(s->unknown_type);
    co_return std::move(s->found);
}

/// Asks again as long as that brings more. After a failure, the calls to single shards find another holder.
awaitable<void> ask_node(std::shared_ptr<survey> s, node_id holder, shard_numbers shards, std::string arguments) {
    for (std::size_t answered = 1; answered && !shards.empty();) {
        auto asking =
            call_at(holder, s->in, shards.front(), group_function, encoded(s->function, arguments, shards), query_time);
        std::string bytes;
        try {
            bytes = co_await std::move(asking);
        } catch (boost::system::system_error const&) { co_return; }
        for (decoder in(bytes); in.ok() && !in.done();) {
            auto const shard = in.u();
            auto const result = in.bytes();
            if (in.ok() && std::ranges::binary_search(shards, shard)) s->found.emplace(std::uint32_t(shard), result);
        }
        answered = std::erase_if(shards, [&](std::uint32_t k) { return s->found.contains(k); });
    }
}

/// Each shard goes to the holder that a call would go to, so that a caller reads its own writes.
std::map<node_id, shard_numbers> shards_by_holder(address const& in) {
    std::map<node_id, shard_numbers> all;
    auto const node = in.node.lock();
    if (!node || !node->context.state.is(node_stage::running)) return all;
    auto& spaces = node->sharded_spaces();
    auto const& keeper = *spaces.keepers().at(in.name);
    spaces.calls().notice_pause();
    for (std::uint32_t k = 0; k < in.shards; ++k)
        if (auto const holders = keeper.answering(k); !holders.empty()) all[holders.front().node].push_back(k);
    return all;
}
} // namespace

awaitable<std::string> read_shard(address in, std::uint32_t shard, std::string function, std::string arguments) {
    constexpr int tries_max = 3;
    add_terms(in, function, arguments);
    for (int tries = 1;; ++tries) try {
            co_return co_await call(in, shard, function, arguments, query_time);
        } catch (boost::system::system_error const& e) {
            if (tries < tries_max && (e.code() == node_errc::unknown_outcome || e.code() == node_errc::closed))
                continue;
            throw boost::system::system_error(with_details(code_of(e), subject_of(e)));
        }
}

awaitable<shard_texts> ask_each(address in, std::string function, shard_texts arguments, bool reads) {
    return ask_unasked(
        std::make_shared<survey>(survey{std::move(in), std::move(function), reads, std::move(arguments)}));
}

awaitable<shard_texts> ask_all(address in, std::string function, std::string arguments) {
    add_terms(in, function, arguments);
    auto const s = std::make_shared<survey>(survey{.in = in, .function = std::move(function), .needs_all = false});
    std::vector<awaitable<void>> askers;
    for (auto& [holder, shards] : shards_by_holder(in))
        askers.push_back(ask_node(s, holder, std::move(shards), arguments));
    auto asking = run_together(in.executor, std::move(askers));
    co_await std::move(asking);
    for (std::uint32_t k = 0; s->found.size() < in.shards && k < in.shards; ++k)
        if (!s->found.contains(k)) s->unasked[k] = arguments;
    co_return co_await ask_unasked(s);
}

} // namespace dunlin::sharding
