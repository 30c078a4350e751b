#include "merge.hpp"
#include <dunlin/net/gossip/rounds.hpp>

namespace cli {

namespace {
using dunlin::space_body;

/// In this stage a space makes no changes, but takes those of its peers.
void stop_own_changes(space_body& s) {
    if (s.context().state.is(dunlin::run_stage::serving)) s.context().state.enter(dunlin::run_stage::leaving);
}

struct space_pair {
    std::shared_ptr<space_body> target, source;
    std::uint64_t closing = source->known().closed().closing();
    dunlin::id_vector entries = dunlin::named_entries(source->known(), source->known().applied());

    bool is_merged() const {
        return target->context().state.is(dunlin::rows_stage::matching) && !target->objects().cold().has_unknown() &&
               dunlin::includes_entries(target->known(), target->known().applied(), closing, entries);
    }
};

struct exchange {
    dunlin::peer_number peer;                                                       // on both sides
    std::chrono::steady_clock::time_point moved = std::chrono::steady_clock::now(); // when data was last sent
};

/// Messages are dropped once `link` has ended.
void send_to(space_body& from, std::shared_ptr<space_body> const& to, std::weak_ptr<exchange> const& link) {
    from.context().setup.send = [other = std::weak_ptr(to), link,
                                 on = from.executor()](dunlin::peer_number, dunlin::space_message&& content) {
        boost::asio::post(on, [other, link, content = std::move(content)]() mutable {
            auto const receiver = other.lock();
            auto const open = link.lock();
            if (!receiver || !open) return;
            auto const* const range = std::get_if<dunlin::word::range>(&content);
            if ((range && range->more) || std::holds_alternative<dunlin::word::state_chunk>(content))
                open->moved = std::chrono::steady_clock::now();
            receiver->receive(open->peer, std::move(content));
        });
    };
}
} // namespace

std::set<std::string> hold_still(lone_node& node) {
    std::set<std::string> closed;
    for (auto const& [name, held] : node->body()->spaces.ended().closed()) closed.insert(name);
    for (auto const& s : node.open_spaces()) stop_own_changes(*s.body());
    return closed;
}

std::optional<std::string> merge_into(lone_node& target, lone_node& source, std::set<std::string> const& only) {
    constexpr std::chrono::minutes stalled_after{1};
    static dunlin::peer_number last_peer = 0;
    std::vector<space_pair> pairs;
    for (auto const& [name, s] : source->body()->spaces.all())
        if (only.empty() || only.contains(name)) pairs.push_back({target->body()->spaces.open(name, s->executor()), s});
    hold_still(target);
    std::erase_if(pairs, std::mem_fn(&space_pair::is_merged));

    auto const link = std::make_shared<exchange>(exchange{++last_peer});
    for (auto const& p : pairs) {
        send_to(*p.target, p.source, link);
        send_to(*p.source, p.target, link);
        p.target->gossip().peer_up(link->peer, source->id(), false);
        p.source->gossip().peer_up(link->peer, target->id(), false);
    }
    auto waiting = pairs.begin();
    target.run_until([&] {
        waiting = std::find_if_not(waiting, pairs.end(), std::mem_fn(&space_pair::is_merged));
        if (waiting == pairs.end()) return true;
        auto const now = std::chrono::steady_clock::now();
        if (waiting->target->context().state.is(dunlin::rows_stage::joining)) link->moved = now;
        return now - link->moved > stalled_after;
    });
    for (auto const& p : pairs) p.target->gossip().peer_down(link->peer);
    return waiting == pairs.end() ? std::nullopt : std::optional(waiting->target->name());
}

void finish_merge(lone_node& target, std::set<std::string> const& closed) {
    auto const wal = target->body()->file.path() + "-wal";
    target.require_sound();
    for (auto const& name : closed) {
        target->body()->spaces.at(name)->context().state.enter(dunlin::run_stage::serving);
        target.await([&](auto done) { target->space(name).close(done); });
    }
    target.await([&](auto done) { target->stop(done); });
    if (std::filesystem::exists(wal))
        throw std::runtime_error("the copy could not be closed. Set TMPDIR to a folder with room for two data files");
}

} // namespace cli
