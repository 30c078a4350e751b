#include "archive_peers.hpp"

namespace dunlin::archiving {

/// The events of the roster's space come in the middle of its work.
void archive_peers::post(std::function<void()> f) {
    boost::asio::post(node_.context.executor, while_alive(weak_from_this(), [this, f = std::move(f)] {
                          if (!node_.context.state.is(node_stage::stopped)) f();
                      }));
}

std::set<node_id> archive_peers::uploaders() const {
    std::set<node_id> all;
    for (auto const& [n, status] : statuses_)
        if (status.uploads) all.insert(n);
    return all;
}

// ---- sending

std::optional<peer_number> archive_peers::link_to(node_id const& n) const {
    auto const found =
        std::ranges::find(links_.rbegin(), links_.rend(), n, [](auto const& one) { return one.second.node; });
    return found == links_.rend() ? std::nullopt : std::optional(found->first);
}

void archive_peers::send(peer_number to, topic what, std::uint64_t ticket, bytes_view bytes) {
    constexpr std::size_t part_bytes = 512 << 10;
    auto const roster = node_.spaces.all().find("dunlin");
    if (roster == node_.spaces.all().end() || !links_.contains(to)) return;
    encoder message;
    message.u8(std::uint8_t(what));
    message.u(ticket);
    message.raw(bytes);
    for (auto left = message.view(); !left.empty(); left.remove_prefix(std::min(left.size(), part_bytes)))
        roster->second->context().setup.send(
            to, word::archive{left.size() > part_bytes, std::string(left.substr(0, part_bytes))});
}

void archive_peers::send_status(peer_number to) {
    encoder out;
    for (auto const one : {own_.archive, own_.generation_id, own_.mark, own_.base_mark, own_.weight}) out.u(one);
    out.u(unsigned(own_.uploads) | unsigned(own_.takes_uploads) << 1 | unsigned(own_.makes_base) << 2);
    out.u8(std::uint8_t(own_.founding));
    send(to, topic::status, 0, out.view());
}

void archive_peers::announce(std::function<void(peer_status&)> const& change) {
    auto const before = own_;
    change(own_);
    if (own_ == before) return;
    for (auto const& one : links_) send_status(one.first);
}

void archive_peers::tell(node_id const& to, topic what, bytes_view bytes) {
    if (auto const p = link_to(to)) send(*p, what, 0, bytes);
}

void archive_peers::ask(node_id const& to, topic what, bytes_view bytes, std::chrono::nanoseconds patience,
                        answerer done) {
    auto const p = link_to(to);
    auto const ticket = ++last_ticket_;
    auto const& asked = questions_[ticket] = {p.value_or(0), std::move(done), node_.context.make_timer()};
    asked.deadline->expires_after(p ? patience : patience.zero(),
                                  [this, ticket] { post([this, ticket] { end_question(ticket, std::nullopt); }); });
    if (p) send(*p, what, ticket, bytes);
}

void archive_peers::end_question(std::uint64_t ticket, std::optional<std::string> answer) {
    if (auto const asked = questions_.extract(ticket)) asked.mapped().done(std::move(answer));
}

awaitable<std::map<node_id, std::string>> archive_peers::ask_all(std::set<node_id> nodes, topic what, std::string bytes,
                                                                 std::chrono::nanoseconds patience) {
    auto const answers = std::make_shared<std::map<node_id, std::string>>();
    auto const begin = [&](auto done) {
        auto const open = std::make_shared<std::size_t>(nodes.size());
        for (auto const& n : nodes)
            ask(n, what, bytes, patience, [answers, open, n, done](std::optional<std::string> answer) {
                if (answer) answers->emplace(n, std::move(*answer));
                if (--*open == 0) done();
            });
    };
    if (!nodes.empty()) co_await tasks_.call(begin);
    co_return std::move(*answers);
}

// ---- receiving

void archive_peers::peer_up(peer_number p, node_id const& n) {
    links_[p] = {n};
    send_status(p);
}

void archive_peers::peer_down(peer_number p) {
    auto const ended = links_.extract(p);
    if (!ended) return;
    auto const n = ended.mapped().node;
    if (!link_to(n) && statuses_.erase(n)) post([this, n] { on_status(n); });
    for (auto const& [ticket, asked] : questions_)
        if (asked.to == p) post([this, open = ticket] { end_question(open, std::nullopt); });
}

bool archive_peers::receive(peer_number from, space_message& content) {
    constexpr std::size_t message_bytes_max = 256 << 20;
    auto const* const part = std::get_if<word::archive>(&content);
    auto const at = links_.find(from);
    if (!part || at == links_.end()) return part != nullptr;
    auto& received = at->second.received;
    if (received.size() < message_bytes_max) received += part->bytes;
    if (part->has_more) return true;
    if (received.size() < message_bytes_max) post([this, from, message = std::move(received)] { take(from, message); });
    received = {};
    return true;
}

void archive_peers::take(peer_number from, std::string const& message) {
    if (!links_.contains(from)) return;
    auto const n = links_.at(from).node;
    decoder in(message);
    auto const what = topic(in.u8());
    auto const ticket = in.u();
    if (what == topic::status) {
        peer_status told{in.u(), in.u(), in.u(), in.u(), in.u()};
        auto const flags = in.u();
        told.uploads = flags & 1;
        told.takes_uploads = flags & 2;
        told.makes_base = flags & 4;
        told.founding = peer_status::founding_stage(in.u8());
        if (!in.ok() || told.archive != own_.archive) return;
        statuses_[n] = told;
        return on_status(n);
    }
    if (!in.ok() || !statuses_.contains(n)) return;
    if (what == topic::answer) {
        bool const is_given = in.u8();
        if (questions_.contains(ticket) && questions_.at(ticket).to == from)
            end_question(ticket, is_given ? std::optional<std::string>(in.raw(in.left())) : std::nullopt);
        return;
    }
    on_message(n, what, std::string(in.raw(in.left())),
               while_alive(weak_from_this(), [this, from, ticket](std::optional<std::string> const& answer) {
                   send(from, topic::answer, ticket, char(answer.has_value()) + answer.value_or(""));
               }));
}

} // namespace dunlin::archiving
