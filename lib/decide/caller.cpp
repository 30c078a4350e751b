#include "caller.hpp"
#include "../error.hpp"

namespace dunlin::deciding {

void caller::add(request r, instant deadline, result_handler done, instant now) {
    if (calls_.empty()) heard_at_ = now;
    if (r.timing != timing::late)
        last_awaited_ = last_id_ + 1;
    else if (last_sent_ == last_id_)
        late_until_ = now + std::chrono::milliseconds(10);
    calls_.emplace_hint(calls_.end(), ++last_id_, call{std::move(r), deadline, std::move(done)});
    deadlines_.emplace(deadline, last_id_);
}

std::optional<call_message> caller::next_message(route const& to, instant now, instant ahead) {
    constexpr std::size_t sent_bytes_max = 512 << 10; // a link drops messages when it has 4 MiB to send
    if (to != route_ || (sent_bytes_ && now >= std::max(sent_at_, heard_at_) + patience_)) {
        patience_ = to == route_ ? std::min(2 * patience_, longest_patience) : first_patience;
        route_ = to;
        attempt_ += 2;
        last_sent_ = sent_bytes_ = 0;
    }
    if (last_awaited_ <= last_sent_ && now < late_until_) return std::nullopt;
    if (!sent_bytes_) sent_at_ = now;
    call_message m{to.term, attempt_, {}};
    for (auto it = calls_.upper_bound(last_sent_); it != calls_.end() && sent_bytes_ < sent_bytes_max; ++it) {
        last_sent_ = it->first;
        sent_bytes_ += it->second.request.bytes();
        auto& sent = m.requests.emplace_back(it->first, it->second.request).second;
        if (it->second.deadline != instant::max()) sent.deadline = clock_number(it->second.deadline + ahead);
    }
    return m.requests.empty() ? std::nullopt : std::optional(std::move(m));
}

result_handler caller::take(std::uint64_t id) {
    auto one = std::move(calls_.extract(id).mapped());
    deadlines_.erase({one.deadline, id});
    if (id <= last_sent_) sent_bytes_ -= one.request.bytes();
    return std::move(one.done);
}

void caller::receive(reply_message&& reply, instant now) {
    if (reply.attempt != attempt_) return;
    // If the decider has dropped an older request, replies to later ones must not put off the next attempt.
    if (!reply.results.empty() && (calls_.empty() || reply.results.front().first <= calls_.begin()->first)) {
        heard_at_ = now;
        patience_ = first_patience;
    }
    for (auto& [id, r] : std::move(reply).results)
        if (calls_.contains(id)) take(id)(boost::system::error_code(), std::move(r));
}

void caller::fail(instant until, boost::system::error_code why) {
    std::vector<result_handler> late;
    while (!deadlines_.empty() && deadlines_.begin()->first <= until) late.push_back(take(deadlines_.begin()->second));
    for (auto& done : late) std::move(done)(why, result());
}

void caller::forget_leases() {
    std::vector<std::uint64_t> ids;
    for (auto const& [id, one] : calls_)
        if (one.request.lease) ids.push_back(id);
    for (auto const id : ids) take(id)(node_errc::not_owner, result());
}

} // namespace dunlin::deciding
