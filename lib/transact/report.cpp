#include "report.hpp"
#include "../../net/explain.hpp"
#include "../service/in_shards/shard_survey.hpp"
#include "../shards/placement.hpp"
#include "../space/features/past_states.hpp"
#include "at_holder.hpp"
#include <boost/asio/co_spawn.hpp>

namespace dunlin::transacting {

using namespace std::chrono_literals;
using boost::system::system_error;

namespace {
std::vector<std::string> spaces_in(std::span<query_scope const> places) {
    std::vector<std::string> all;
    for (auto const& in : places) {
        if (!in.shards()) all.push_back(in.in().name());
        for (std::uint32_t k = 0; in.shards() && k < in.shards()->shards; ++k)
            all.push_back(sharding::space_of_shard(in.shards()->name, k));
    }
    return all;
}

/// Runs pin_step in each of spaces_in(), with the arguments that next() returns in turn.
awaitable<void> tell_holders(std::vector<query_scope> places, std::function<std::string()> next) {
    for (auto const& in : places) {
        sharding::shard_texts each;
        for (std::uint32_t k = 0; k < (in.shards() ? in.shards()->shards : 1); ++k) each[k] = next();
        if (in.shards()) {
            co_await sharding::ask_each(*in.shards(), pin_step.name, each, true);
        } else {
            co_await pin_step.run(in.in(), each[0]);
        }
    }
}

std::string pin_arguments(pin_action what, std::uint64_t id, std::uint32_t writer = 0, std::uint64_t number = 0) {
    return sharding::encoded(std::uint64_t(what), id, std::uint64_t(writer), number);
}
} // namespace

report::report(std::shared_ptr<flights> shared, space main, std::vector<query_scope> expected)
    : shared_(std::move(shared)), main_(std::move(main)),
      places_(std::move(expected)), moment_{shared_->random(), main_.body()->now_ms()}, began_(shared_->feed->now()) {}

/// A holder that does not hear this forgets the pin after a while.
report::~report() {
    if (main_.body()->context().ended()) return;
    auto const unpin = [id = moment_.pin] { return pin_arguments(pin_action::unpin, id); };
    auto const ended = [](std::exception_ptr const& failure) {
        try {
            if (failure) std::rethrow_exception(failure);
        } catch (system_error const&) { // NOLINT(bugprone-empty-catch): the holder is away, or the node has stopped
        }
    };
    for (auto const& in : places_) boost::asio::co_spawn(main_.executor(), tell_holders({in}, unpin), ended);
}

awaitable<bool> report::cover(query_scope in) {
    auto& feed = *shared_->feed;
    if (feed.now() - began_ >= past_states::longest_pin)
        throw system_error(
            reworded(node_errc::timed_out, "a transaction that only reads may take ten minutes; divide the work"));
    auto const place = std::size_t(std::ranges::find(places_, rules::name_of(in), rules::name_of) - places_.begin());
    if (place == places_.size()) places_.push_back(in.within(nullptr));
    auto const is_free = [this] { return !is_pinning_; };
    if (place >= covered_ && is_pinning_) co_await feed.until(is_free, instant::max());
    if (place < covered_) co_return true;
    is_pinning_ = true;
    std::shared_ptr<void> const until_the_end(nullptr, [this](void*) {
        is_pinning_ = false;
        shared_->feed->notify();
    });
    co_return co_await pin_new_places();
}

awaitable<bool> report::pin_new_places() {
    auto& feed = *shared_->feed;
    std::vector const fresh(places_.begin() + std::ptrdiff_t(covered_), places_.end());
    auto const spaces = spaces_in(fresh);
    encoder question;
    question.i(moment_.time_ms);
    for (auto const& name : spaces) question.bytes(name);
    if (question.size() > deciding::commit_bytes_max || spaces.size() > deciding::value_bytes_most / 12)
        throw system_error(
            reworded(node_errc::turn_too_large, "this transaction reads " + std::to_string(spaces.size()) +
                                                    " spaces and shards, which is too many; divide the work"));
    auto const pin = [this] { return pin_arguments(pin_action::pin, moment_.pin); };
    co_await tell_holders(fresh, pin);
    deciding::request const cut{.operation = deciding::operation::cut, .value = question.take()};
    auto const answer = co_await feed.ask(cut, feed.now() + 10s);
    decoder in(answer.value);
    auto const time_ms = in.i();
    auto const is_unchanged = [&](std::string const& name) { return feed.window().is_unchanged(name, *position_); };
    if (position_ && (feed.window().last() < answer.number || !std::ranges::all_of(spaces, is_unchanged)))
        co_return false;
    if (!position_) {
        position_ = answer.number;
        moment_.time_ms = time_ms;
    }
    auto const next_cut = [&] {
        auto const writer = in.u32();
        return pin_arguments(pin_action::cut, moment_.pin, writer, in.u());
    };
    co_await tell_holders(fresh, next_cut);
    covered_ += fresh.size();
    co_return true;
}

} // namespace dunlin::transacting
