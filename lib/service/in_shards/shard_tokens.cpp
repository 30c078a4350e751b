#include "shard_tokens.hpp"
#include "../../../net/explain.hpp"
#include "../../call/awaited.hpp"
#include "../../call/change_token.hpp"
#include "../../node/node_body.hpp"
#include "../../shards/sharded_spaces.hpp"
#include "../../space/features/space_waits.hpp"
#include "shard_survey.hpp"

namespace dunlin::sharding {

namespace {
/// The check of a token is short, so now and then it fits a second shard.
std::vector<std::uint32_t> shards_of_token(address const& in, std::string const& token) {
    std::vector<std::uint32_t> all;
    for (std::uint32_t k = 0; k < in.shards; ++k)
        if (change_token::read(token, space_of_shard(in.name, k))) all.push_back(k);
    return all;
}

struct token_spread {
    bool is_ours = false;
    std::size_t have = 0, lack = 0; // holders
};

/// A holder that fails takes no calls, so it does not count.
awaitable<void> ask_for_change(address in, node_id holder, std::uint32_t shard, std::string token,
                               std::shared_ptr<token_spread> found) {
    constexpr std::chrono::milliseconds patience{1000};
    auto asking = call_at(holder, in, shard, "dunlin.reach", encoded(token, patience.count()), patience + query_time);
    try {
        co_await std::move(asking);
        ++found->have;
    } catch (boost::system::system_error const& e) {
        found->lack += e.code() == node_errc::timed_out || e.code() == node_errc::shard_busy;
    }
}

std::vector<node_id> serving_holders(address const& in, std::uint32_t shard) {
    auto const node = in.node.lock();
    if (!node) throw boost::system::system_error(node_errc::stopped);
    return node->sharded_spaces().keepers().at(in.name)->serving(shard);
}

std::size_t replicated_copies(address const& in) {
    auto const node = in.node.lock();
    if (!node) throw boost::system::system_error(node_errc::stopped);
    return std::min(node->members.view().replicated_copies, node->sharded_spaces().keepers().at(in.name)->copies());
}
} // namespace

awaitable<void> reach_in_shards(address in, std::vector<std::string> tokens, std::chrono::milliseconds deadline) {
    for (auto const& token : tokens) {
        auto const shards = shards_of_token(in, token);
        if (shards.empty()) throw boost::system::system_error(node_errc::bad_token);
        for (auto const shard : shards) try {
                auto asking = call(in, shard, "dunlin.reach", encoded(token, deadline.count()), deadline + query_time);
                co_await std::move(asking);
                break;
            } catch (boost::system::system_error const& e) {
                if (e.code() != node_errc::timed_out || shard == shards.back()) throw;
            }
    }
}

awaitable<bool> await_copies(address in, std::string key, std::string token, std::size_t count,
                             std::chrono::milliseconds deadline, bool is_the_callers) {
    auto const shard = shard_of(in, key);
    auto const change = change_token::read(token, space_of_shard(in.name, shard));
    if (!change) throw boost::system::system_error(node_errc::bad_token);
    std::optional<node_id> writer = change->writer.node;
    if (!std::ranges::count(serving_holders(in, shard), *writer)) writer.reset();
    if (!writer && !is_the_callers) co_return false;
    // A shard counts only the holders that it has now, which may be too few while it moves.
    if (count == receipt::second_machine) count = replicated_copies(in);
    auto const arguments = encoded(token, count, deadline.count(), is_the_callers);
    co_await call_at(writer, in, shard, copies_function, arguments, deadline + std::chrono::seconds(1));
    co_return true;
}

awaitable<std::string> answer_copies(space here, std::string arguments) {
    auto const asked = decoded<std::string, std::size_t, std::int64_t, bool>(arguments);
    auto& body = *here.body();
    auto const& context = body.context();
    auto const end =
        context.now() + std::chrono::milliseconds(std::clamp<std::int64_t>(std::get<2>(asked), 0, INT32_MAX));
    co_await here.reach(std::get<0>(asked), end - context.now(), boost::asio::use_awaitable);
    if (std::get<1>(asked) == receipt::in_archive) {
        auto const wait = [&](auto done) { body.waits().for_archive(end - context.now(), done); };
        co_await awaited(wait);
        co_return std::string();
    }
    auto const change = change_token::read(std::get<0>(asked), here.name());
    if (!change || body.known().closed().contains(change->writer)) co_return std::string(); // all holders have it
    auto const count = std::min(std::get<1>(asked), std::get<3>(asked) ? SIZE_MAX : context.setup.copies_max);
    receipt const made(here.body(), dot(body.table().find(change->writer), change->number));
    co_await made.copies(count, end - context.now(), boost::asio::use_awaitable);
    co_return std::string();
}

/// A change that no holder has is lost, so its token goes too. Otherwise it would delay each later write.
awaitable<std::vector<std::string>> shortened(address in, std::vector<std::string> tokens) {
    constexpr std::size_t long_list = 32, newest = 16, tokens_max = 60;
    if (tokens.size() < long_list) co_return tokens;
    std::vector<std::shared_ptr<token_spread>> found;
    std::vector<awaitable<void>> questions;
    for (std::size_t k = 0; k + newest < tokens.size(); ++k) {
        auto const& spread = found.emplace_back(std::make_shared<token_spread>());
        for (auto const shard : shards_of_token(in, tokens[k])) {
            spread->is_ours = true;
            for (auto const& holder : serving_holders(in, shard))
                questions.push_back(ask_for_change(in, holder, shard, tokens[k], spread));
        }
    }
    auto asking = run_together(in.executor, std::move(questions));
    co_await std::move(asking);
    std::vector<std::string> kept;
    std::size_t needed = newest;
    for (std::size_t k = 0; k < tokens.size(); ++k) {
        bool const is_on_its_way = k < found.size() && found[k]->have && found[k]->lack;
        needed += is_on_its_way;
        if (k >= found.size() || is_on_its_way || !found[k]->is_ours) kept.push_back(std::move(tokens[k]));
    }
    if (needed >= tokens_max)
        throw boost::system::system_error(
            reworded(node_errc::overloaded,
                     "the holders lack too many earlier changes of this client, so nothing was changed; try again"));
    co_return kept;
}

} // namespace dunlin::sharding
