// The handshake of a link, for the caller and the answerer. link.hpp has the diagram.
#include "../mesh/foreign_node.hpp"
#include "../mesh/twins.hpp"
#include "../system/address.hpp"
#include "../system/stop_signal.hpp"
#include "link.hpp"
#include <algorithm>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>

namespace dunlin {

namespace asio = boost::asio;
using boost::system::system_error;

namespace {

constexpr bytes_view magic = "dnln";
constexpr std::uint8_t format_version = 1;
constexpr octets<4> no_key_id{};
constexpr std::size_t header_size = magic.size() + 1 + no_key_id.size();
constexpr std::size_t mac_size = 16, message1_size = 32 + tag_size;
constexpr std::size_t introduction_max = link_bounds::hello_max + 96;
constexpr std::size_t greeting_frame_max = introduction_max + 32 + 2 * tag_size + 32;
constexpr std::size_t ready_frame_size = 2 + 1 + tag_size;
constexpr std::string_view pattern_name = "XXpsk3";

// Why the answerer refuses a caller. It is sent unencrypted, so that the caller can tell its user what to do. The
// numbers are part of the protocol.
enum class reason : std::uint8_t { version = 1, needs_key = 2, has_no_key = 3, other_key = 4, other_user = 5 };

net_error error_of(std::uint8_t code) {
    switch (reason(code)) {
    case reason::version:
        return net_error::wrong_version;
    case reason::needs_key:
        return net_error::key_missing;
    case reason::has_no_key:
        return net_error::peer_without_key;
    case reason::other_key:
        return net_error::wrong_key;
    case reason::other_user:
        return net_error::other_user;
    }
    return net_error::not_dunlin;
}

std::string header_of(octets<4> const& key_id) {
    encoder e;
    e.raw(magic);
    e.u8(format_version);
    e.raw(view_of(key_id));
    return e.take();
}

octets<16> mac1_of(cluster_key const& key, bytes_view header, bytes_view message1) {
    auto mac_key = key.mac_key();
    hasher<16> h(mac_key.view());
    h.update(header);
    h.update(message1);
    return h.finish();
}

noise::handshake noise_of(noise::role role, link_options const& o, cluster_key const& key) {
    noise::keys keys(make_key_pair(o.chance));
    keys.own = o.own.keys;
    keys.psk = key.psk();
    auto prologue = std::string("dunlin/1").append(pattern_name).append(view_of(key.id()));
    return noise::handshake(*noise::pattern_named(pattern_name), role, prologue, keys);
}

std::string introduction_of(link_options const& o) {
    encoder e;
    e.u(o.protocol);
    e.u(o.protocol);
    e.u8(o.key ? 1 : 0);
    auto own = o.own.node();
    if (!o.key) e.raw(view_of(own));
    e.bytes(o.hello);
    e.u8(o.cluster ? 1 : 0);
    if (o.cluster) e.u64(*o.cluster);
    e.bytes(release_name);
    return e.take();
}

cluster_key const* key_with_id(link_options const& o, bytes_view id) {
    auto const has_it = [&](cluster_key const& key) { return view_of(key.id()) == id; };
    if (has_it(*o.key)) return &*o.key;
    auto const other = std::ranges::find_if(o.other_keys, has_it);
    return other == o.other_keys.end() ? nullptr : &*other;
}

bool hung_up(boost::system::error_code const& e) {
    return e == net_error::truncated || e == asio::error::broken_pipe || e == asio::error::connection_reset;
}

void set_length(std::string& frame) {
    frame[0] = char((frame.size() - 2) >> 8);
    frame[1] = char(frame.size() - 2);
}

std::string plain_frame(bytes_view text) {
    std::string frame(2, '\0');
    frame.append(text);
    set_length(frame);
    return frame;
}

std::string noise_frame(noise::handshake& h, bytes_view payload) {
    std::string frame(2, '\0');
    if (!h.write(payload, frame)) fail(net_error::handshake_failed, "a key of the other node is weak");
    set_length(frame);
    return frame;
}

} // namespace

struct greeting {
    link& l;
    link_options const& o;
    std::function<bool()> const& admit;

    [[noreturn]] void refuse(net_error e) { fail(e, l.remote_address()); }

    awaitable<void> write(std::string bytes) {
        auto all = asio::buffer(std::as_const(bytes));
        co_await l.stream_->write(all);
    }

    /// Takes the next `size` bytes from the input buffer. The view is valid until more bytes are awaited.
    bytes_view take(std::size_t size) {
        bytes_view taken(l.in_.data() + l.from_, size);
        l.from_ += size;
        return taken;
    }

    awaitable<bytes_view> read_frame() {
        co_await l.arrive(2);
        auto size = l.frame_size();
        if (size > 2 + greeting_frame_max) refuse(net_error::not_dunlin);
        if (size == 2) {
            co_await l.arrive(3);
            refuse(error_of(std::uint8_t(take(3)[2])));
        }
        co_await l.arrive(size);
        co_return take(size).substr(2);
    }

    // Checks the other node's introduction. `h` is null if the nodes have no cluster key. Each side calls this only
    // after both introductions were sent, so that both can report the error.
    void meet(bytes_view introduction, noise::handshake const* h) {
        decoder d(introduction);
        auto const least = d.u(), most = d.u();
        bool claims_secure = d.u8() == 1;
        if (h) {
            l.remote_node_ = node_of(*h->remote_key());
        } else {
            auto claimed = d.raw(16);
            std::copy(claimed.begin(), claimed.end(), l.remote_node_.begin());
        }
        l.remote_hello_ = d.bytes(link_bounds::hello_max);
        if (d.left()) l.remote_cluster_ = d.u8() ? cluster_id(d.u64()) : std::nullopt;
        auto const release = d.left() ? d.bytes() : bytes_view();
        // Later versions may append fields: ignore them.
        if (!d.ok() || claims_secure != (h != nullptr)) refuse(net_error::handshake_failed);
        if (!may_link(o.cluster, l.remote_cluster_)) refuse(net_error::other_cluster);
        if (least != o.protocol || most != o.protocol) {
            auto other = foreign_node::of(l.remote_node_, l.remote_hello_, release, l.remote_address());
            other.is_new = !l.remote_cluster_;
            throw met_foreign_node(std::move(other));
        }
        if (l.remote_node_ == o.own.node())
            throw met_itself(l.remote_address(), h ? std::string(view_of(h->hash())) : "", l.remote_hello_);
        if (o.expected && *o.expected != l.remote_node_) refuse(net_error::other_node);
        if (!h) return;
        l.handshake_hash_ = h->hash();
        auto ciphers = h->split();
        l.send_ = ciphers.send, l.receive_ = ciphers.receive;
    }

    awaitable<void> call() {
        auto h = noise_of(noise::role::caller, o, *o.key);
        l.key_id_ = o.key->id();
        std::string message1, introduction;
        if (!h.write({}, message1)) refuse(net_error::handshake_failed);
        auto header = header_of(o.key->id());
        auto mac1 = mac1_of(*o.key, header, message1);
        co_await write(header + std::string(view_of(mac1)) + message1);
        auto message2 = co_await read_frame();
        if (!h.read(message2, introduction)) refuse(net_error::handshake_failed);
        auto message3 = noise_frame(h, introduction_of(o));
        co_await write(message3);
        meet(introduction, &h);
        // So far the answerer has not proved that it knows the cluster key. Only a correct `ready` frame proves that.
        std::optional<link::frame> f;
        while (!f) {
            auto wanted = l.frame_size();
            if (wanted > ready_frame_size) refuse(net_error::handshake_failed);
            co_await l.arrive(wanted);
            f = l.next_frame();
        }
        if (f->what != link::ready) refuse(net_error::handshake_failed);
    }

    awaitable<void> answer() {
        co_await l.arrive(header_size);
        std::string header(take(header_size));
        if (!header.starts_with(magic)) refuse(net_error::not_dunlin);
        if (std::uint8_t(header[magic.size()]) != format_version) {
            co_await turn_away(reason::version);
            refuse(net_error::wrong_version);
        }
        auto key_id = bytes_view(header).substr(magic.size() + 1);
        if (key_id == view_of(no_key_id)) {
            co_await answer_in_clear();
        } else {
            // Wait here, because a caller that waits in answer_sealed() would hold a larger coroutine frame. Read the
            // whole first frame even if we will refuse the caller: closing with unread bytes could lose our refusal.
            co_await l.arrive(mac_size + message1_size);
            co_await answer_sealed(header);
        }
    }

    awaitable<void> turn_away(reason why) {
        std::string refusal(2, '\0');
        refusal.push_back(char(why));
        co_await write(refusal);
    }

    awaitable<void> answer_sealed(std::string const& header) {
        auto key_id = bytes_view(header).substr(magic.size() + 1);
        auto mac1 = take(mac_size), message1 = take(message1_size);
        if (!o.key) {
            co_await turn_away(reason::has_no_key);
            refuse(net_error::key_missing);
        }
        auto const* key = key_with_id(o, key_id);
        if (!key) {
            co_await turn_away(reason::other_key);
            refuse(net_error::wrong_key);
        }
        auto right = mac1_of(*key, header, message1);
        if (!same_bytes(mac1, view_of(right))) refuse(net_error::wrong_key);
        if (admit && !admit()) refuse(net_error::busy);
        auto h = noise_of(noise::role::answerer, o, *key);
        l.key_id_ = key->id();
        std::string introduction;
        if (!h.read(message1, introduction)) refuse(net_error::handshake_failed);
        auto message2 = noise_frame(h, introduction_of(o));
        co_await write(message2);
        auto message3 = co_await read_frame();
        if (!h.read(message3, introduction)) refuse(net_error::handshake_failed);
        meet(introduction, &h);
        l.put_frame(link::ready, {});
        co_await l.flush();
    }

    /// Called when a node without a key has dialled another machine. This always fails. But it sends a first frame, so
    /// that both nodes can report the missing key if the answerer has one. The frame says nothing about this node, and
    /// names the protocol 0, which nobody accepts.
    awaitable<void> ask_for_a_key() {
        encoder nobody;
        nobody.u(0), nobody.u(0), nobody.u8(0), nobody.raw(std::string(16, '\0')), nobody.bytes({});
        auto first = header_of(no_key_id) + plain_frame(nobody.view());
        try {
            co_await write(first);
            co_await read_frame();
        } catch (system_error const& e) {
            if (!hung_up(e.code())) throw;
        }
        refuse(net_error::insecure_not_loopback);
    }

    awaitable<void> call_in_clear() {
        if (!is_loopback(l.remote_address())) co_await ask_for_a_key();
        auto first = header_of(no_key_id) + plain_frame(introduction_of(o));
        co_await write(first);
        auto introduction = co_await read_frame();
        meet(introduction, nullptr);
        // Another user may have taken the port of a peer that is down.
        if (!o.is_tool && l.stream_->is_of_other_user()) refuse(net_error::other_user);
    }

    awaitable<void> answer_in_clear() {
        auto introduction = co_await read_frame();
        if (o.key) {
            co_await turn_away(reason::needs_key);
            refuse(net_error::peer_without_key);
        }
        if (!is_loopback(l.remote_address())) refuse(net_error::insecure_not_loopback);
        if (l.stream_->is_of_other_user()) {
            co_await turn_away(reason::other_user);
            refuse(net_error::other_user);
        }
        if (admit && !admit()) refuse(net_error::busy);
        auto own = plain_frame(introduction_of(o));
        co_await write(own);
        meet(introduction, nullptr);
    }

    static std::unique_ptr<link> link_over(std::unique_ptr<stream> s, link_options const& o) {
        return std::unique_ptr<link>(new link(std::move(s), o));
    }

    static awaitable<std::unique_ptr<link>> run(std::unique_ptr<stream> over, std::shared_ptr<link_options const> terms,
                                                std::function<bool()> admit, bool caller) {
        auto& o = *terms;
        auto executor = co_await asio::this_coro::executor;
        auto made = link_over(std::move(over), o);
        if (o.hello.size() > link_bounds::hello_max) fail(net_error::hello_too_large, made->remote_address());
        bool late = false, ended = false;
        auto limit = o.clock.make_timer(executor);
        limit->expires_after(o.handshake_time, [&] { late = true, made->drop(); });
        greeting g{*made, o, admit};
        try {
            if (!caller)
                co_await g.answer();
            else if (o.key)
                co_await g.call();
            else
                co_await g.call_in_clear();
        } catch (system_error const& e) {
            made->drop();
            ended = caller && hung_up(e.code());
            if (!late && !ended) throw;
        }
        // After a timeout, the other side may not be a node at all. If we dialled another machine without a key, report
        // the missing key and not the timeout, because the user can correct that.
        bool needs_key = caller && !o.key && !is_loopback(made->remote_address());
        if (late) fail(needs_key ? net_error::insecure_not_loopback : net_error::timed_out, made->remote_address());
        if (ended) fail(net_error::refused, made->remote_address());
        made->open_ = true;
        co_return made;
    }
};

awaitable<std::unique_ptr<link>> initiate(std::unique_ptr<stream> connected, link_options options) {
    return greeting::run(std::move(connected), std::make_shared<link_options const>(std::move(options)), {}, true);
}

awaitable<std::unique_ptr<link>> respond(std::unique_ptr<stream> accepted, std::shared_ptr<link_options const> options,
                                         std::function<bool()> admit) {
    return greeting::run(std::move(accepted), std::move(options), std::move(admit), false);
}

namespace {

/// Dials one address. Connecting may take handshake_time, and the handshake may take the same time again.
awaitable<std::unique_ptr<link>> dial_one(transport& by, std::string address, link_options const& options) {
    auto executor = co_await asio::this_coro::executor;
    auto cancellation = co_await asio::this_coro::cancellation_state;
    auto caller = cancellation.slot();
    stop_signal stop(executor);
    // Only `stop` can cancel the connect() below. So if dial_one() is cancelled, pass that on to `stop`.
    if (caller.is_connected()) caller.assign([&](asio::cancellation_type how) { stop.emit(how); });
    bool late = false;
    auto limit = options.clock.make_timer(executor);
    limit->expires_after(options.handshake_time, [&] {
        late = true;
        stop.emit(asio::cancellation_type::terminal);
    });
    std::unique_ptr<stream> connected;
    auto connecting = by.connect(executor, address);
    auto token = asio::bind_cancellation_slot(stop.slot(), asio::use_awaitable);
    try {
        connected = co_await asio::co_spawn(executor, std::move(connecting), token);
    } catch (...) {
        if (caller.is_connected()) caller.clear();
        if (!late) throw;
    }
    if (caller.is_connected()) caller.clear();
    limit->cancel();
    if (late) fail(net_error::timed_out, address);
    auto made = co_await initiate(std::move(connected), options);
    co_return made;
}

/// Whether `e` is a more useful error to report than `than`. A refusal is more useful than no answer.
bool tells_more(boost::system::error_code const& e, boost::system::error_code const& than) {
    auto is_refusal = [](auto& c) { return c.category() == net_category() && c != net_error::timed_out; };
    return !than || (is_refusal(e) && !is_refusal(than));
}

} // namespace

awaitable<std::unique_ptr<link>> dial(transport& by, std::string address, link_options options) {
    auto executor = co_await asio::this_coro::executor;
    auto all = co_await by.lookup(executor, address);
    std::unique_ptr<link> made;
    boost::system::error_code failed;
    std::exception_ptr why;
    for (std::size_t at = 0, keys_tried = 0; at < all.size() && !made;) {
        try {
            made = co_await dial_one(by, all[at], options);
        } catch (system_error const& e) {
            if (e.code() == asio::error::operation_aborted) throw;
            if (tells_more(e.code(), failed)) failed = e.code(), why = std::current_exception();
            if (e.code() == net_error::wrong_key && keys_tried < options.other_keys.size()) {
                std::swap(*options.key, options.other_keys[keys_tried++]);
            } else {
                ++at;
                keys_tried = 0;
            }
        }
    }
    if (!made && why) std::rethrow_exception(why);
    if (!made) fail(net_error::not_found, address);
    co_return made;
}

} // namespace dunlin
