#include "procedures.hpp"
#include "../../net/explain.hpp"

namespace dunlin {

void procedures::spawn(awaitable<void> work) {
    spawn(std::move(work), [](boost::system::error_code ec) {
        if (ec && ec != node_errc::stopped) throw boost::system::system_error(ec);
    });
}

awaitable<void> procedures::sleep(std::chrono::nanoseconds time) {
    auto const pause = clock_.make_timer(executor_);
    co_await call(&timer::expires_after, pause.get(), time);
}

awaitable<void> procedures::suspend(std::uint64_t number) {
    auto const keep = [this, number](auto handler) { waits_->emplace(number, std::move(handler)); };
    return boost::asio::async_initiate<boost::asio::use_awaitable_t<> const, void(std::exception_ptr)>(
        keep, boost::asio::use_awaitable);
}

procedures::resumer procedures::take(std::weak_ptr<waits> const& all, std::uint64_t number) {
    auto const alive = all.lock();
    if (!alive || !alive->contains(number)) return nullptr;
    return std::move(alive->extract(number).mapped());
}

boost::system::error_code procedures::code_of(std::exception_ptr const& e) {
    try {
        if (e) std::rethrow_exception(e);
        return {};
    } catch (boost::system::system_error const& failed) { return dunlin::code_of(failed); } catch (interrupted const&) {
        return node_errc::stopped;
    }
}

void procedures::end(std::shared_ptr<waits> next) {
    if (!waits_) return;
    auto all = std::move(*std::exchange(waits_, std::move(next)));
    for (auto& [number, resume] : all) std::move(resume)(std::make_exception_ptr(interrupted()));
}

} // namespace dunlin
