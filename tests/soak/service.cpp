// The service that the soak tests: a node with a gateway. DUNLIN_* variables set up the node.
//
//   soak_service HOST:PORT SOURCE SHIFT
//
// HOST:PORT is the address of the gateway. The program replaces two functions of the C library, so that dunlin itself
// stays unchanged. Outgoing connections come from the loopback address SOURCE, which tells a relay who is dialling. The
// wall clock is SHIFT seconds ahead, so that a test need not wait for the next day.
#include <arpa/inet.h>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <dlfcn.h>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/gateway/gateway.hpp>
#include <iostream>
#include <map>
#include <sys/prctl.h>
#include <sys/syscall.h>

namespace soak {

using dunlin::awaitable;
using request = dunlin::gateway_request;
using answer = dunlin::gateway_page;

in_addr source_address{};
long shift_seconds = 0;

/// One atomic adds an id to each of the first five fields, or erases it from each. So they must always agree.
struct doc {
    dunlin::counter count;
    dunlin::set<std::string> tags;
    dunlin::map<std::string, dunlin::counter> marks;
    dunlin::list<std::string> items;
    dunlin::text body;
    dunlin::latest<std::string> last;
    dunlin::list<std::string> queue; // edited and moved at random positions
};
DUNLIN_OBJECT(doc, count, tags, marks, items, body, last, queue)

struct purse {
    dunlin::bounded_counter coins;
    dunlin::map<std::string, dunlin::counter> ledger; // the amount of each deposit and spend, by its id
};
DUNLIN_OBJECT(purse, coins, ledger)

struct session {
    dunlin::latest<std::string> user;
    dunlin::expiry ends;
};
DUNLIN_OBJECT(session, user, ends)

/// Grows and shrinks, through `data` and through `pages`.
struct blob {
    dunlin::latest<std::string> data;
    dunlin::text pages;
    dunlin::counter writes;
};
DUNLIN_OBJECT(blob, data, pages, writes)

awaitable<void> confirm(dunlin::receipt done, request const& q) {
    auto const copies = q.query_value("copies");
    if (copies.empty()) co_return co_await done.saved();
    std::chrono::milliseconds const deadline(std::stol(q.query_value("deadline")));
    co_await done.copies(std::stoul(copies), deadline);
}

/// Erases an id from a doc. The gateway's own operations can erase from a list or a text only by position.
awaitable<void> erase_id(dunlin::node& node, request const& q, answer& a) {
    auto d = co_await node.open<doc>(q.query_value("key"));
    auto const id = q.query_value("id");
    if (!d->tags.contains(id)) {
        a.status = 404;
        co_return;
    }
    dunlin::receipt done = node.atomic([&] {
        d->count -= 1;
        d->tags.erase(id);
        d->marks.erase(id);
        d->items.erase(std::size_t(std::find(d->items.begin(), d->items.end(), id) - d->items.begin()));
        d->body.erase(d->body.str().find(id), id.size());
    });
    co_await confirm(done, q);
}

/// Spends with rights from peers. The gateway's own operation uses only the rights that this node has.
awaitable<void> drain(dunlin::node& node, request const& q, answer& a) {
    auto p = co_await node.open<purse>(q.query_value("key"));
    dunlin::receipt spent;
    try {
        spent = co_await p.spend(p->coins, std::stol(q.query_value("amount")), std::chrono::seconds(1));
    } catch (boost::system::system_error const& e) {
        if (e.code() != dunlin::crdt_errc::too_few_rights) throw;
    }
    if (!spent) {
        a.status = 409;
        co_return;
    }
    co_await confirm(spent, q);
}

/// About as long as an election, so that some calls last through one, and others fail.
constexpr std::chrono::milliseconds decision_deadline{1500};

awaitable<void> claim(dunlin::node& node, request const& q, answer& a) {
    bool const won = co_await node.claim("soak", q.query_value("name"), q.query_value("holder"), decision_deadline);
    a.body = won ? "won" : "lost";
}

awaitable<void> release_claim(dunlin::node& node, request const& q) {
    co_await node.release_claim("soak", q.query_value("name"), q.query_value("holder"), decision_deadline);
}

awaitable<void> read_claim(dunlin::node& node, request const& q, answer& a) {
    auto const holder = co_await node.holder_of("soak", q.query_value("name"), decision_deadline);
    a.body = holder.value_or("");
}

/// The ownerships that clients have, by holder. Each has a time limit, because its client may never get the answer.
class owners {
    struct kept {
        dunlin::ownership name;
        boost::asio::steady_timer limit;
    };
    using by_holder = std::map<std::string, kept>;
    std::shared_ptr<by_holder> kept_ = std::make_shared<by_holder>();

    void keep(dunlin::node& node, std::string const& holder, dunlin::ownership name, std::chrono::milliseconds limit) {
        kept one{std::move(name), boost::asio::steady_timer(node.executor(), limit)};
        one.limit.async_wait([weak = std::weak_ptr(kept_), holder](boost::system::error_code) {
            if (auto const all = weak.lock()) all->erase(holder);
        });
        kept_->emplace(holder, std::move(one));
    }

public:
    awaitable<void> own(dunlin::node& node, request const& q, answer& a) {
        std::chrono::milliseconds const limit(std::stol(q.query_value("limit")));
        dunlin::ownership name = co_await node.own(q.query_value("name"), decision_deadline);
        a.body = std::to_string(name.token());
        keep(node, q.query_value("holder"), std::move(name), limit);
    }

    /// Says whether the ownership has lasted until now. If the release fails, the ownership ends all the same.
    awaitable<void> release(request const& q, answer& a) {
        auto const one = kept_->extract(q.query_value("holder"));
        a.body = one && one.mapped().name.valid() ? "valid" : "ended";
        if (!one) co_return;
        co_await one.mapped().name.release(decision_deadline);
    }
};

awaitable<void> serve(dunlin::node& node, dunlin::gateway& web) {
    boost::asio::signal_set stop(node.executor(), SIGTERM);
    owners owned;
    co_await node.start();
    web.declare<doc, purse, session, blob>();
    web.page("/erase", [&](request const& q, answer& a) { return erase_id(node, q, a); });
    web.page("/drain", [&](request const& q, answer& a) { return drain(node, q, a); });
    web.page("/claim", [&](request const& q, answer& a) { return claim(node, q, a); });
    web.page("/release", [&](request const& q, answer&) { return release_claim(node, q); });
    web.page("/read", [&](request const& q, answer& a) { return read_claim(node, q, a); });
    web.page("/own", [&](request const& q, answer& a) { return owned.own(node, q, a); });
    web.page("/disown", [&](request const& q, answer& a) { return owned.release(q, a); });
    web.page("/status", [&](answer& a) { a.body = node.status(); });
    web.start();
    co_await stop.async_wait(boost::asio::use_awaitable);
    co_await web.stop();
    co_await node.stop();
}

} // namespace soak

extern "C" int connect(int socket, sockaddr const* to, socklen_t size) {
    sockaddr_in from{};
    from.sin_family = AF_INET;
    from.sin_addr = soak::source_address;
    if (to->sa_family == AF_INET && ::bind(socket, reinterpret_cast<sockaddr*>(&from), sizeof from)) return -1;
    return int(::syscall(SYS_connect, socket, to, size));
}

extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
    static auto const real = reinterpret_cast<int (*)(clockid_t, timespec*)>(::dlsym(RTLD_NEXT, "clock_gettime"));
    int const result = real(clock, time);
    if (!result && clock == CLOCK_REALTIME) time->tv_sec += soak::shift_seconds;
    return result;
}

int main(int count, char** arguments) {
    if (count != 4 || ::inet_pton(AF_INET, arguments[2], &soak::source_address) != 1) {
        std::cerr << "usage: soak_service HOST:PORT SOURCE SHIFT (soak.py starts this program)\n";
        return 2;
    }
    soak::shift_seconds = std::stol(arguments[3]);
    ::prctl(PR_SET_PDEATHSIG, SIGKILL); // no node stays behind if the soak itself is killed
    boost::asio::io_context io{1};
    dunlin::node node{io.get_executor(), dunlin::options::from_env()};
    dunlin::gateway web{node, dunlin::gateway_options().listen(arguments[1]).anonymous()};
    boost::asio::co_spawn(io, soak::serve(node, web), [](std::exception_ptr const& failed) {
        if (failed) std::rethrow_exception(failed);
    });
    io.run();
}
