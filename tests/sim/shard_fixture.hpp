// A cluster in which every node offers the functions of a sharded space of players.
#pragma once
#include "decision_fixture.hpp"
#include <boost/asio/use_awaitable.hpp>

namespace sharded_players {

using namespace decided;

inline awaitable<std::int64_t> add_points(dunlin::space here, std::string key, std::int64_t points,
                                          std::uint32_t copies) {
    dunlin::ref<player> p = co_await here.open<player>(key);
    if (points) p->score += points;
    dunlin::receipt const change = here.seal();
    if (copies) co_await change.copies(copies, 2s);
    co_return p->score.value();
}

struct sensor {
    dunlin::indexed<dunlin::latest<std::string>> room;
    dunlin::indexed<dunlin::latest<double>> celsius;
    dunlin::latest<std::string> note;
};
DUNLIN_OBJECT(sensor, room, celsius, note)

/// An empty room erases the sensor.
inline awaitable<void> put_sensor(dunlin::space here, std::string key, std::string room, double celsius,
                                  std::string note) {
    dunlin::ref<sensor> s = co_await here.open<sensor>(key);
    here.atomic([&] { room.empty() ? s.erase() : void((s->room = room, s->celsius = celsius, s->note = note)); });
}

class fleet : public cluster {
    static void join_first(std::size_t i, dunlin::options& o) { o.join(i == 0 ? "n1:1" : "n0:1 n1:1 n2:1"); }
    /// A founding needs an answer from each address.
    static void join_pair(std::size_t i, dunlin::options& o) { o.join(i == 0 ? "n1:1" : "n0:1 n1:1"); }

public:
    struct offers {
        dunlin::sharded players;
        dunlin::shard_function<std::int64_t, std::int64_t, std::uint32_t> add;
        dunlin::shard_function<void, std::string> act;
        dunlin::shard_function<void, std::string, double, std::string> put;
    };
    dunlin::shard_options terms;
    std::map<std::size_t, offers> at;
    int begun = 0, ended = 0; // runs of `act`
    std::function<void(std::size_t, dunlin::node&)> declares_more;

    fleet(std::size_t nodes, std::uint64_t of_seed, dunlin::shard_options o, adjuster const& adjust = {},
          dunlin::thresholds const& t = {})
        : cluster(nodes, of_seed, adjust ? adjust : adjuster(nodes == 2 ? join_pair : join_first), false),
          terms(std::move(o)) {
        set_thresholds(t);
        before_start([this](std::size_t i, dunlin::node& n) {
            auto const players = n.sharded("players", terms);
            auto const acts = [this](dunlin::space const&, std::string const&, std::string how) {
                return act(std::move(how));
            };
            players.declare<sensor>();
            at.insert_or_assign(i, offers{players, players.function("add", add_points), players.function("act", acts),
                                          players.function("put", put_sensor)});
            if (declares_more) declares_more(i, n);
        });
        for (std::size_t i = 0; i < nodes; ++i) restart(i);
    }
    fleet(fleet const&) = delete;
    fleet& operator=(fleet const&) = delete;
    ~fleet() {
        for (std::size_t i = 0; i < size(); ++i)
            if (running(i)) crash(i);
    }

    awaitable<void> act(std::string how) {
        ++begun;
        if (how == "throw") throw std::runtime_error("the sensor is broken");
        if (how == "refuse") throw boost::system::system_error(node_errc::bad_name, "key 'x'");
        for (int k = 0; how == "sleep" && k < 50; ++k) co_await time().sleep(100ms);
        ++ended;
    }

    std::size_t grow() {
        auto const i = add(join_first);
        restart(i);
        return i;
    }
    template <class T> T await(std::size_t i, awaitable<T> work) {
        return run(i, [&](dunlin::node&) { return std::move(work); });
    }
    /// Returns the error, and its whole text.
    template <class T> std::pair<error_code, std::string> failure(std::size_t i, awaitable<T> work) {
        try {
            await(i, std::move(work));
        } catch (boost::system::system_error const& e) { return {e.code(), e.what()}; }
        return {};
    }
    std::int64_t points(std::size_t i, std::string const& key, std::int64_t more = 0, std::uint32_t copies = 0) {
        return await(i, at.at(i).add(key, more, copies));
    }
    void put(std::size_t i, std::string const& key, std::string const& room, double celsius = 0,
             std::string const& note = {}) {
        await(i, at.at(i).put(key, room, celsius, note));
    }
    std::size_t held(std::size_t i) {
        return std::size_t(std::ranges::count_if(at.at(i).players.stats().shards, &dunlin::shard_stats::is_here));
    }
    bool holds(std::size_t i, std::string const& key) {
        return std::ranges::count(at.at(i).players.holders(key), node(i).id()) > 0;
    }
    /// A running node that holds the key, or that does not.
    std::size_t find(std::string const& key, bool holder) {
        std::size_t i = 0;
        while (!running(i) || holds(i, key) != holder) ++i;
        return i;
    }

    std::string describe_shard(std::size_t k) {
        auto text = "shard " + std::to_string(k);
        for (std::size_t i = 0; i < size(); ++i) {
            if (!running(i)) continue;
            auto const s = at.at(i).players.stats().shards.at(k);
            text += "\n" + dunlin::hex_of(node(i).id()).substr(0, 4) + (s.is_here ? " has it, and" : "") + " sees";
            for (auto const& n : s.holders) text += " " + dunlin::hex_of(n).substr(0, 4);
            text += "; waits for '" + s.waits_for + "'; " + (alarms(i).empty() ? "" : alarms(i).back());
        }
        return text;
    }
    /// Empty if nothing moves, and each node reaches exactly the wanted number of copies of each shard.
    std::string unrest() {
        std::size_t nodes = 0;
        for (std::size_t i = 0; i < size(); ++i) nodes += running(i) && !node(i).stats().address.empty();
        for (std::size_t i = 0; i < size(); ++i)
            for (std::size_t k = 0;
                 auto const& s : running(i) ? at.at(i).players.stats().shards : std::vector<dunlin::shard_stats>()) {
                if (!s.waits_for.empty() || s.answering != std::min<std::size_t>(nodes, terms.copies()))
                    return describe_shard(k);
                ++k;
            }
        return {};
    }
    std::string come_to_rest(nanoseconds most = 3min) {
        for (auto const until = time().now() + most; time().now() < until;)
            if (advance(1s); unrest().empty()) break;
        return unrest();
    }
};

inline dunlin::shard_options shards(std::uint32_t count, std::uint32_t copies) {
    return dunlin::shard_options().shards(count).copies(copies);
}

#define ASSERT_RESTS(c) ASSERT_TRUE((c).come_to_rest().empty()) << (c).unrest()

} // namespace sharded_players
