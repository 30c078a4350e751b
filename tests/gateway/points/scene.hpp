// A gateway and its clients in one thread. The requests make every coroutine of lib/gateway/ wait at least once.
#pragma once
#include "point.hpp"
#include "still_clock.hpp"
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/strand.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/websocket.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/gateway/gateway.hpp>
#include <dunlin/net/link/tcp.hpp>
#include <dunlin/net/system.hpp>
#include <optional>

namespace gateway_points {
namespace asio = boost::asio;
using asio::ip::tcp;
using dunlin::awaitable;
using namespace std::chrono_literals;

struct thing {
    dunlin::indexed<dunlin::counter> n;
    dunlin::latest<std::string> text;
    dunlin::text note;
    dunlin::map<std::string, dunlin::ephemeral<std::int64_t>> pointers;
};
DUNLIN_OBJECT(thing, n, text, note, pointers)

struct purse {
    dunlin::bounded_counter coins;
};
DUNLIN_OBJECT(purse, coins)

struct post {
    dunlin::counter n;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(post, n, life)

/// The fault that the test injects while a coroutine of the gateway is suspended.
enum class event { none, stop, destroy, clients_leave, fails, is_aborted, no_memory };

/// Each takes paths that those before do not. With shards, the gateway asks the program too.
enum class setting : std::uint8_t { plain, authorizes, sharded };

class scene {
    struct held_object {
        dunlin::space in;
        dunlin::ref<thing> object;
    };
    struct visit {
        std::string name;
        tcp::socket socket;
        bool ended = false, served = false;
        visit(std::string n, asio::io_context& io) : name(std::move(n)), socket(io) {}
    };

    still_clock clock_;
    dunlin::machine_chance chance_;
    dunlin::tcp_transport transport_;
    asio::io_context io_{1};
    // The clock and the registry hold strands of io_. This member's destructor releases them before io_ is destroyed.
    struct executors {
        still_clock& clock;
        ~executors() {
            clock.forget_alarms();
            dunlin::points::registry::now().waits.clear();
        }
    } executors_{clock_};
    std::optional<dunlin::node> node_, holder_; // only a scene with shards has a holder
    std::optional<dunlin::gateway> web_, web_of_holder_;
    std::vector<std::unique_ptr<visit>> visits_;
    std::vector<std::unique_ptr<dunlin::timer>> pauses_;
    std::vector<held_object> held_;
    std::string address_; // the address at which the gateway listens
    std::string shard_token_;
    event const event_;
    long owners_ = 0; // the use count of the node's body when there is no gateway
    bool stopped_ = false;
    bool const authorizes_, has_shards_;
    int asked_for_brief_ = 0;

public:
    dunlin::points::registry& points = dunlin::points::registry::now();
    std::string failure; // describes the first failure; empty if there was none

    scene(event e, setting s) : event_(e), authorizes_(s != setting::plain), has_shards_(s == setting::sharded) {}
    ~scene();
    /// Runs all clients, and injects the fault `event_` meanwhile. Then runs new clients, which must all be served.
    void live();

private:
    void fail(std::string const& what) {
        if (failure.empty()) failure = what;
    }
    bool run_until(std::function<bool()> const& done);
    bool all_ended() const;
    void look_for_target();
    void strike();
    void open_gateway();
    void close_gateway();
    void begin_visits();
    void begin_few_visits();
    void end_visits(bool must_be_served);

    awaitable<void> fill();
    awaitable<void> fill_shard();
    awaitable<void> make(dunlin::space in, std::string key);
    void change_all();
    awaitable<void> rest(std::chrono::nanoseconds time);
    awaitable<void> connect(tcp::socket& s);
    awaitable<void> send(tcp::socket& s, std::string text);
    /// Reads until `end` has arrived `times` times, and returns true. Throws if the connection ends before that.
    awaitable<bool> read(tcp::socket& s, std::string end, std::size_t times);

    void start(char const* name, awaitable<bool> (scene::*how)(tcp::socket&));
    awaitable<void> follow(visit& v, awaitable<bool> work);
    awaitable<bool> asks(tcp::socket& s);
    awaitable<bool> makes_calls(tcp::socket& s);
    awaitable<bool> edits_a_text(tcp::socket& s);
    awaitable<bool> reads_slowly(tcp::socket& s);
    awaitable<bool> watches(tcp::socket& s, std::string target, std::size_t states = 1);
    awaitable<bool> watches_object(tcp::socket& s) { return watches(s, "/v1/main/thing/small?watch"); }
    awaitable<bool> watches_type(tcp::socket& s) { return watches(s, "/v1/main/thing?watch", 2); }
    awaitable<bool> watches_order(tcp::socket& s) { return watches(s, "/v1/main/thing?order=n&watch"); }
    awaitable<bool> watches_first(tcp::socket& s) { return watches(s, "/v1/main/thing?order=n&limit=1&watch"); }
    /// Hidden objects make a scene slower, so only those that need them have them.
    bool hides_many() const {
        auto const& line = points.target_line;
        return authorizes_ && (line.empty() || line.starts_with("lib/gateway/ordered_watch.cpp"));
    }
    awaitable<bool> watches_elsewhere(tcp::socket& s) { return watches(s, "/v1/side/thing/small?watch&patches"); }
    awaitable<bool> holds_a_pointer(tcp::socket& s);
    awaitable<bool> asks_shard(tcp::socket& s);
    awaitable<bool> watches_at_holder(tcp::socket& s) { return watches(s, "/v1/far/thing/small?watch"); }
    awaitable<bool> watches_shards(tcp::socket& s) { return watches(s, "/v1/far/thing?watch"); }
    awaitable<bool> watches_slowly(tcp::socket& s);
    awaitable<bool> opens_websocket(tcp::socket& s);
    awaitable<bool> allow(std::string key);
    awaitable<bool> is_refused_later(tcp::socket& s);
    awaitable<bool> passes_on(tcp::socket& s);
    awaitable<bool> waits_long(tcp::socket& s);
};

} // namespace gateway_points
