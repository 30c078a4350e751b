#include "request.hpp"

namespace dunlin::deciding {

namespace {
constexpr unsigned has_deadline_bit = 0x80;
} // namespace

std::string call_message::bytes() const {
    encoder out;
    term.write(out);
    out.u(attempt);
    for (auto const& [id, r] : requests) {
        out.u(id);
        out.u8(std::uint8_t(unsigned(r.operation) | (r.deadline ? has_deadline_bit : 0)));
        out.bytes(r.key);
        out.bytes(r.mark);
        out.bytes(r.value);
        out.u(r.amount);
        out.u(r.lease);
        if (r.deadline) out.u(*r.deadline);
    }
    return out.take();
}

std::optional<call_message> call_message::read(bytes_view bytes) {
    decoder in(bytes);
    call_message m;
    m.term = deciding::term::read(in);
    m.attempt = in.u();
    while (!in.done()) {
        auto& [id, r] = m.requests.emplace_back();
        id = in.u();
        unsigned const code = in.u8();
        r.operation = operation(code & ~has_deadline_bit);
        r.key = in.bytes(key_bytes_max);
        r.mark = in.bytes(key_bytes_max);
        r.value = in.bytes(r.is_about_commits() ? commit_bytes_max : value_bytes_most);
        r.amount = in.u();
        r.lease = in.u();
        if (code & has_deadline_bit) r.deadline = in.u();
    }
    return in.ok() ? std::optional(std::move(m)) : std::nullopt;
}

std::string reply_message::bytes() const {
    encoder out;
    out.u(attempt);
    for (auto const& [id, r] : results) {
        out.u(id);
        out.u8(std::uint8_t(r.outcome));
        out.u(r.number);
        out.bytes(r.value);
    }
    return out.take();
}

std::optional<reply_message> reply_message::read(bytes_view bytes) {
    decoder in(bytes);
    reply_message m;
    m.attempt = in.u();
    while (!in.done()) {
        auto& [id, r] = m.results.emplace_back();
        id = in.u();
        r.outcome = outcome(std::min(in.u8(), std::uint8_t(outcome::invalid)));
        r.number = in.u();
        r.value = in.bytes(value_bytes_most);
    }
    return in.ok() ? std::optional(std::move(m)) : std::nullopt;
}

} // namespace dunlin::deciding
