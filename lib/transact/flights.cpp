#include "flights.hpp"
#include "../decide/node_decisions.hpp"
#include "../node/node_body.hpp"
#include "private_copy.hpp"

namespace dunlin::transacting {

std::shared_ptr<flights> flights::of(node_body& node) {
    if (node.flights) return node.flights;
    auto* const made = (node.flights = std::make_shared<flights>(node.decisions.feed())).get();
    made->self_ = node.flights;
    made->feed->on_batch = while_alive(made->self_, [made](deciding::commit_batch const& batch) {
        for (auto const& one : batch.writes)
            if (auto const it = made->by_id_.find(one.id); it != made->by_id_.end())
                made->end(*std::shared_ptr(it->second), flight::stage::committed);
    });
    return node.flights;
}

std::uint64_t flights::next_number() { return provisional_numbers + ++numbers_; }

void flights::add(std::shared_ptr<flight> const& sent) {
    by_id_[sent->id] = sent;
    for (auto const& one : sent->objects) by_name_[one.first] = sent;
}

void flights::end(flight& one, flight::stage at) {
    if (one.at != flight::stage::sent) return;
    one.at = at;
    for (auto const& written : std::exchange(one.objects, {}))
        if (writing(written.first).get() == &one) by_name_.erase(written.first);
    by_id_.erase(one.id);
    feed->notify();
}

std::shared_ptr<flight> flights::writing(std::uint64_t name) const {
    auto const it = by_name_.find(name);
    return it == by_name_.end() ? nullptr : it->second;
}

awaitable<std::shared_ptr<void>> flights::take_turn(std::uint64_t name, instant deadline) {
    constexpr std::chrono::milliseconds turn_max{100};
    auto const ticket = next_number();
    lines_.try_emplace(name, line{{}, feed->now()}).first->second.tickets.push_back(ticket);
    auto const leave = while_alive(self_, [this, name, ticket](void*) { leave_line(name, ticket); });
    std::shared_ptr<void> place(this, leave);
    auto const is_first = [&] { return !has_line(name) || lines_.at(name).tickets.front() >= ticket; };
    while (!is_first() && feed->now() < deadline) {
        auto const end_of_turn = lines_.at(name).moved_at + turn_max;
        if (feed->now() >= end_of_turn)
            leave_line(name, lines_.at(name).tickets.front());
        else
            co_await feed->until(is_first, end_of_turn);
    }
    co_return place;
}

void flights::leave_line(std::uint64_t name, std::uint64_t ticket) {
    auto const it = lines_.find(name);
    if (it == lines_.end() || feed->decisions().refusal()) return;
    auto& tickets = it->second.tickets;
    if (tickets.front() == ticket) it->second.moved_at = feed->now();
    if (auto const own = std::ranges::find(tickets, ticket); own != tickets.end()) tickets.erase(own);
    if (tickets.empty()) lines_.erase(it);
    feed->notify();
}

} // namespace dunlin::transacting
