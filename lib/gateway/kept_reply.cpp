#include "kept_reply.hpp"
#include "../../net/system/crypto.hpp"
#include "../space/space_body.hpp"
#include <boost/asio/use_awaitable.hpp>
#include <numeric>

namespace dunlin::web {

namespace asio = boost::asio;

namespace {
constexpr std::chrono::hours kept_for{24};

std::string hash_of(std::initializer_list<std::string_view> texts) {
    hasher<16> h;
    for (auto t : texts) {
        std::uint64_t size = t.size();
        h.update({reinterpret_cast<char const*>(&size), sizeof size});
        h.update(t);
    }
    return to_base64url(view_of(h.finish()));
}

/// A client that repeats a request may want to wait for longer, or for something else.
std::string without_waiting(std::string_view target) {
    auto end = std::min(target.find('?'), target.size());
    std::string rest(target.substr(0, end));
    for (char separator = '?'; end < target.size();) {
        target.remove_prefix(end + 1);
        end = std::min(target.find('&'), target.size());
        auto one = target.substr(0, end), name = one.substr(0, one.find('='));
        if (!one.empty() && name != "deadline" && name != "copies" && name != "wait" && name != "reach")
            rest.append(1, std::exchange(separator, '&')).append(one);
    }
    return rest;
}
} // namespace

std::size_t daily_total::sum(std::chrono::milliseconds now) {
    auto hour = std::chrono::duration_cast<std::chrono::hours>(now).count();
    auto passed = std::min<std::int64_t>(hour - hour_, std::int64_t(by_hour_.size()));
    for (; passed > 0; --passed) by_hour_[std::size_t(++hour_) % by_hour_.size()] = 0;
    hour_ = std::max(hour_, hour);
    return std::accumulate(by_hour_.begin(), by_hour_.end(), std::size_t(0));
}

void daily_total::add(std::size_t n, std::chrono::milliseconds now) {
    sum(now); // forgets hours that have passed
    by_hour_[std::size_t(hour_) % by_hour_.size()] += n;
}

awaitable<reply_keeper> reply_keeper::open(space in, request const& q, std::string scope) {
    auto body = in.body();
    auto& type = body->type_of(struct_of<kept_reply>(), true);
    auto key = scope.empty() ? hash_of({q.idempotency_key}) : hash_of({q.idempotency_key, scope});
    auto begin = [&](auto handler) { body->open(type, key, std::move(handler)); };
    using opened = void(boost::system::error_code, object*);
    auto found = co_await asio::async_initiate<asio::use_awaitable_t<> const, opened>(begin, asio::use_awaitable);
    reply_keeper out;
    out.kept_ = ref<kept_reply>(body, found);
    auto method = q.method == verb::patch ? "PATCH" : q.method == verb::post ? "POST" : "DELETE";
    out.request_ = hash_of({method, q.target, q.body});
    out.change_ = hash_of({method, without_waiting(q.target), q.body});
    co_return out;
}

/// Release 0.2 writes and compares only `request`.
bool reply_keeper::is_same_request() const {
    std::string const& kept = kept_->request.value();
    return kept == request_ || kept == change_ || kept_->change.value() == change_;
}

/// Increments `repeats` to get a new entry, and a receipt for it. That entry depends on the original change, so when
/// the receipt confirms it on a node, that node has the original change too.
receipt reply_keeper::repeat(space const& in, response& a) const {
    if (!is_same_request()) {
        a.problem(422, "This Idempotency-Key was used for another request. Each request needs its own.");
        return receipt(in.body(), dot());
    }
    a.status = unsigned(kept_->status.value());
    a.type = kept_->type.value();
    a.body = kept_->body.value();
    return in.atomic([&] { kept_->repeats += 1; });
}

void reply_keeper::refuse_more(response& a) {
    a.add_header("Retry-After", "3600");
    a.problem(503, "This node has kept too many answers for one day. Send the request without an Idempotency-Key, or "
                   "ask another node.");
}

void reply_keeper::keep(response& a) const {
    if (a.body.size() > body_max) {
        a.status = 204;
        a.body.clear();
    }
    kept_->request = request_;
    if (change_ != request_) kept_->change = change_;
    kept_->status = a.status;
    kept_->type = a.type;
    kept_->body = a.body;
    kept_->ends(kept_for);
}

} // namespace dunlin::web
