#include "group_call.hpp"
#include "../call/run_on.hpp"

namespace dunlin::sharding {

namespace {
struct group_host {
    std::weak_ptr<shard_keeper> keeper;
    std::weak_ptr<offers const> functions;
    any_io_executor executor;
    clock const* time; // it lives while the keeper takes calls
};

struct running_shard {
    shard_keeper& keeper;
    std::uint32_t number;
    ~running_shard() { keeper.end_call(number); }
};

awaitable<std::string> run_group(group_host host, std::string request, std::shared_ptr<call_ticket> ticket) {
    constexpr std::chrono::milliseconds time_max{200};
    constexpr std::size_t bytes_max = 512 << 10;
    auto const asked = decoded<std::string, std::string, std::vector<std::uint32_t>>(request);
    auto const keeper = host.keeper.lock();
    auto const all = host.functions.lock();
    if (!keeper || !all || !all->functions.contains(std::get<0>(asked))) co_return std::string();
    auto const& code = all->functions.at(std::get<0>(asked)).code;
    encoder out;
    std::optional<std::chrono::nanoseconds> until;
    for (auto const number : std::get<2>(asked)) {
        auto const shard = keeper->begin_call(number);
        if (!shard) continue;
        running_shard const running{*keeper, number};
        auto const now = host.time->steady_now();
        if (!until) until = now + time_max;
        if (now > *until || out.view().size() > bytes_max) break;
        auto work = code(*shard, std::get<1>(asked), ticket);
        auto placed = shard->executor() == host.executor ? std::move(work) : run_on(shard->executor(), std::move(work));
        try {
            auto const result = co_await std::move(placed);
            out.u(number);
            out.bytes(result);
        } catch (boost::system::system_error const& e) {
            if (e.code() == boost::asio::error::operation_aborted) throw;
        }
    }
    co_return out.take();
}
} // namespace

void offer_group_calls(std::shared_ptr<shard_keeper> const& keeper, std::shared_ptr<offers const> const& functions,
                       node_context const& node) {
    group_host const host{keeper, functions, node.executor, &node.seams.clock};
    keeper->offered.functions[group_function] = [host](space const& here, std::string request,
                                                       std::shared_ptr<call_ticket> const& ticket) {
        auto work = run_group(host, std::move(request), ticket);
        return here.executor() == host.executor ? std::move(work) : run_on(host.executor, std::move(work));
    };
}

} // namespace dunlin::sharding
