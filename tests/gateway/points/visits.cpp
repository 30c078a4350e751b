// The clients of the scene. Each client is a coroutine that returns whether the gateway has served it.
#include "scene.hpp"

namespace gateway_points {

namespace {
constexpr std::size_t large = 300'000; // bytes; several answers of this size do not fit into the socket buffers
constexpr char const* small_target = "/v1/main/thing/small";
std::string const small = small_target, add = R"({"op":"add","path":"/n","value":1})";

/// The targets that the WebSocket client watches. The answer for the first target does not fit into the socket buffers,
/// so the gateway has to hold back the other answers.
constexpr char const* watched[] = {"/v1/main/thing/large", small_target,     "/v1/nowhere",
                                   "/v1/main/none/x",      "/v1/main/thing", "/inspector/main/thing/small"};

std::string request(std::string const& method, std::string const& target, std::string const& body = {},
                    std::string const& more = {}) {
    return method + " " + target + " HTTP/1.1\r\nHost: localhost\r\n" + more +
           "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
}
} // namespace

awaitable<void> scene::fill() {
    auto here = node_->space("main"), elsewhere = node_->space("side", asio::make_strand(io_));
    for (int k = 0; k < 110 && hides_many(); ++k) co_await make(here, "hidden " + std::to_string(k));
    co_await make(here, "small");
    co_await make(here, "large");
    auto making = asio::co_spawn(elsewhere.executor(), make(elsewhere, "small"), asio::use_awaitable);
    co_await std::move(making);
}

/// Leaves the only shard at the holder.
awaitable<void> scene::fill_shard() {
    auto const terms = dunlin::shard_options().shards(1).copies(1);
    auto const here = node_->sharded("far", terms), there = holder_->sharded("far", terms);
    here.declare<thing>();
    there.declare<thing>();
    co_await holder_->start();
    for (bool is_empty = false; !is_empty;) {
        co_await rest(100ms);
        try {
            here.drain();
            is_empty = !here.stats().shards[0].is_here && here.stats().shards[0].answering;
        } catch (boost::system::system_error const&) {} // the holder is not known yet
    }
    dunlin::space const shard = co_await there.shard_of("small");
    co_await make(shard, "small");
    shard_token_ = shard.seal().token();
}

/// Creates an object, and keeps it open in `held_`. Must run on the executor of the space `in`.
awaitable<void> scene::make(dunlin::space in, std::string key) {
    dunlin::ref<thing> one = co_await in.open<thing>(key);
    one->n += 1;
    if (key == "large") one->text = std::string(large, 'x');
    held_.push_back({in, one});
}

void scene::change_all() {
    for (auto& one : held_) asio::post(one.in.executor(), [object = one.object] { object->n += 1; });
}

awaitable<void> scene::rest(std::chrono::nanoseconds time) {
    auto wait = [this, time](auto handler) {
        auto kept = std::make_shared<decltype(handler)>(std::move(handler));
        pauses_.push_back(clock_.make_timer(io_.get_executor()));
        pauses_.back()->expires_after(time, [kept] { std::move (*kept)(); });
    };
    co_await asio::async_initiate<asio::use_awaitable_t<> const, void()>(wait, asio::use_awaitable);
}

awaitable<void> scene::connect(tcp::socket& s) {
    auto port = std::uint16_t(std::stoi(address_.substr(address_.rfind(':') + 1)));
    s.open(tcp::v4());
    s.set_option(tcp::socket::receive_buffer_size(4096));
    tcp::endpoint where(asio::ip::address_v4::loopback(), port);
    co_await s.async_connect(where, asio::use_awaitable);
}

awaitable<void> scene::send(tcp::socket& s, std::string text) {
    co_await asio::async_write(s, asio::buffer(text), asio::use_awaitable);
}

awaitable<bool> scene::read(tcp::socket& s, std::string what, std::size_t times) {
    std::string all;
    std::vector<char> bytes(100'000);
    for (std::size_t at = 0; times > 0;) {
        auto found = all.find(what, at);
        if (found != all.npos) {
            --times;
            at = found + what.size();
            continue;
        }
        auto n = co_await s.async_read_some(asio::buffer(bytes), asio::use_awaitable);
        all.append(bytes.data(), n);
    }
    co_return true;
}

/// Sends one request of each kind that makes the gateway wait. Then reads until the gateway closes the connection.
awaitable<bool> scene::asks(tcp::socket& s) {
    co_await connect(s);
    if (auto const p = node_->local<purse>("p"); !p->coins.value()) {
        p->coins.deposit(3);
        p->coins.put_back(3); // so the first spend has to wait
    }
    std::string const key = "Idempotency-Key: " + std::to_string(chance_.next()) + "\r\n";
    std::string const token = "Dunlin-Token: " + node_->seal().token() + "\r\n";
    node_->declare<post>();
    auto all =
        request("PATCH", "/v1/main/purse/p?wait=rights&deadline=20", R"({"op":"spend","path":"/coins","value":1})") +
        request("PATCH", "/v1/main/post/" + std::to_string(chance_.next()), add, "If-None-Match: *\r\n") +
        request("GET", small, {}, token) + request("PATCH", small, add, token) + request("GET", "/parts") +
        request("GET", "/inspector/node") + request("PATCH", small, add) +
        request("PATCH", small + "?copies=2&deadline=20", add) + request("PATCH", small, add, key) +
        request("PATCH", small, add, key) + request("GET", "/v1/main/thing/none") + request("GET", "/v1/main/thing") +
        request("GET", "/v1/main") + request("GET", "/v1/main/thing?order=n") + request("GET", "/rest") +
        request("GET", "/v1/main/thing?order=n&objects&limit=1") + request("GET", "/v1/main/thing?order=n&count") +
        request("GET", "/v1/main/thing?count_by=n") + request("GET", "/v1/main/thing?prefix=s&objects&resume=x") +
        request("GET", "/v1/main/thing?count") + request("GET", "/v1/main/thing?fields") +
        request("GET", "/v1/main/thing?usage") + request("GET", "/v1/side/thing/small") +
        request("GET", "/inspector/rights?space=main&type=thing&key=small&erase") +
        request("GET", "/v1/main/thing?order=text&scan&explain") + request("GET", "/v1/main/thing?aggregate=n&scan") +
        request("GET", "/v1", {}, "Connection: close\r\n");
    co_await send(s, all);
    bool answered = co_await read(s, "HTTP/1.1 ", 27);
    char byte[1];
    for (boost::system::error_code ec; !ec;) {
        auto [failed, n] = co_await s.async_read_some(asio::buffer(byte), asio::as_tuple(asio::use_awaitable));
        ec = failed;
    }
    co_return answered;
}

/// Makes each call once. The last one is served only if the order was given back.
awaitable<bool> scene::makes_calls(tcp::socket& s) {
    co_await connect(s);
    std::string const claim = R"({"name":"a","holder":"b"})", job = R"({"id":"1"})";
    std::string const id = "1";
    auto const queue = node_->queue("q");
    std::chrono::sys_seconds const long_ago;
    co_await queue.remind(id, long_ago, id);
    std::string const more = "Idempotency-Key: push\r\nDunlin-Token: " + node_->seal().token() + "\r\n";
    auto const all = request("POST", "/v1/dunlin.claims/k/claim", claim) +
                     request("POST", "/v1/dunlin.claims/k/holder", R"({"name":"a"})") +
                     request("POST", "/v1/dunlin.claims/k/release", claim) +
                     request("POST", "/v1/dunlin.sequences/n/next") + request("GET", "/v1/dunlin.owners/n/owner") +
                     request("POST", "/v1/dunlin.queues/q/push", R"({"payload":""})", more) +
                     request("GET", "/v1/dunlin.queues/q/failed") + request("POST", "/v1/dunlin.queues/q/retry", job) +
                     request("POST", "/v1/dunlin.queues/q/cancel", job) +
                     request("POST", "/v1/dunlin.stock/n/add", R"({"amount":3,"delivery":"d"})") +
                     request("POST", "/v1/dunlin.stock/n/take", R"({"amount":1,"order":"o"})") +
                     request("POST", "/v1/dunlin.stock/n/give_back", R"({"order":"o"})") +
                     request("GET", "/v1/dunlin.stock/n/left", {}, "Connection: close\r\n");
    co_await send(s, all);
    co_return co_await read(s, R"({"left":3})", 1);
}

awaitable<bool> scene::edits_a_text(tcp::socket& s) {
    co_await connect(s);
    co_await send(s, request("GET", small + "?text=note"));
    std::string const before = "\"version\":\"";
    std::string all;
    std::size_t from = 0, to = all.npos;
    while (to == all.npos) {
        char some[1000];
        auto n = co_await s.async_read_some(asio::buffer(some), asio::use_awaitable);
        all.append(some, n);
        from = all.find(before) + before.size();
        if (from >= before.size()) to = all.find('"', from);
    }
    auto version = all.substr(from, to - from);
    co_await send(
        s, request("PATCH", small + "?text=note", R"({"at":0,"erase":0,"insert":"x","version":")" + version + "\"}"));
    co_await read(s, "HTTP/1.1 200", 1);
    co_await send(s, request("GET", small + "?text=note&watch&since=" + version));
    co_return co_await read(s, "\"edits\":", 1);
}

awaitable<bool> scene::reads_slowly(tcp::socket& s) {
    constexpr std::size_t count = 15; // the 15 answers have 4.5 MB in total
    co_await connect(s);
    std::string all;
    for (std::size_t n = 0; n < count; ++n) all += request("GET", "/v1/main/thing/large");
    co_await send(s, all);
    co_await rest(5s);
    co_return co_await read(s, "HTTP/1.1 200", count);
}

/// `states` is the number of events that the watch sends before anything changes.
awaitable<bool> scene::watches(tcp::socket& s, std::string target, std::size_t states) {
    co_await connect(s);
    if (target.starts_with("/v1/main")) target += "&reach=" + node_->seal().token();
    if (target.starts_with("/v1/far")) target += "&reach=" + shard_token_;
    co_await send(s, request("GET", target));
    co_await read(s, "data: ", states);
    co_await rest(1s);
    change_all();
    co_return co_await read(s, "data: ", 1);
}

awaitable<bool> scene::holds_a_pointer(tcp::socket& s) {
    co_await connect(s);
    co_await send(s, request("GET", "/v1/main/thing/small?watch&holds=pointers/ada"));
    bool const is_served = co_await read(s, "data: ", 1);
    co_await rest(1s);
    co_return is_served;
}

awaitable<bool> scene::asks_shard(tcp::socket& s) {
    co_await connect(s);
    auto tokens = shard_token_; // so many that the gateway shortens the list
    for (int k = 0; k < 31; ++k) tokens += "," + shard_token_;
    auto const all = request("GET", "/v1/far/thing/small") + request("GET", "/v1/far/thing/small?text=note") +
                     request("GET", "/v1/far/thing/small", {}, "Dunlin-Token: " + shard_token_ + "\r\n") +
                     request("PATCH", "/v1/far/thing/small?text=note", R"({"at":0,"erase":0,"insert":"x"})") +
                     request("PATCH", "/v1/far/thing/small", add, "Dunlin-Token: " + tokens + "\r\n") +
                     request("GET", "/v1/far/thing?objects", {}, "Dunlin-Token: " + shard_token_ + "\r\n");
    co_await send(s, all);
    co_return co_await read(s, "HTTP/1.1 ", 6);
}

awaitable<bool> scene::watches_slowly(tcp::socket& s) {
    co_await connect(s);
    co_await send(s, request("GET", "/v1/main/thing/large?watch"));
    co_await rest(5s);
    co_return co_await read(s, "data: ", 1);
}

awaitable<bool> scene::opens_websocket(tcp::socket& s) {
    co_await connect(s);
    boost::beast::websocket::stream<tcp::socket&> messages(s);
    std::string const host = "localhost", path = "/v1";
    co_await messages.async_handshake(host, path, asio::use_awaitable);
    for (auto target : watched) {
        auto text = std::string(R"({"watch":")") + target + "\"}";
        co_await messages.async_write(asio::buffer(text), asio::use_awaitable);
    }
    co_await rest(5s);
    boost::beast::flat_buffer buffer;
    for (auto n = std::size(watched); n > 0; --n) co_await messages.async_read(buffer, asio::use_awaitable);
    std::string const over = R"({"unwatch":"/v1/main/thing/small"})";
    co_await messages.async_write(asio::buffer(over), asio::use_awaitable);
    std::string const ping = R"({"ping":1})";
    co_await messages.async_write(asio::buffer(ping), asio::use_awaitable);
    co_await messages.async_close(boost::beast::websocket::close_code::normal, asio::use_awaitable);
    co_return true;
}

/// Allows everything, but the object `brief` only once.
awaitable<bool> scene::allow(std::string key) {
    co_await asio::post(io_, asio::use_awaitable);
    if (key.starts_with("hidden")) co_return false;
    co_return key != "brief" || ++asked_for_brief_ == 1;
}

awaitable<bool> scene::is_refused_later(tcp::socket& s) {
    co_await connect(s);
    boost::beast::websocket::stream<tcp::socket&> messages(s);
    std::string const host = "localhost", path = "/v1", watch = R"({"watch":"/v1/main/thing/brief"})";
    co_await messages.async_handshake(host, path, asio::use_awaitable);
    co_await messages.async_write(asio::buffer(watch), asio::use_awaitable);
    boost::beast::flat_buffer buffer;
    for (;;) {
        co_await messages.async_read(buffer, asio::use_awaitable);
        std::string_view all(static_cast<char const*>(buffer.cdata().data()), buffer.size());
        if (all.find("\"error\"") != all.npos) co_return all.find("dunlin.node.forbidden") != all.npos;
    }
}

awaitable<bool> scene::waits_long(tcp::socket& s) {
    co_await connect(s);
    co_await send(s, request("PATCH", small + "?copies=2&deadline=60000", add));
    co_return co_await read(s, "HTTP/1.1 ", 1);
}

awaitable<bool> scene::passes_on(tcp::socket&) {
    if (!web_) co_return false;
    dunlin::gateway::request q(boost::beast::http::verb::get, "/v1/main/thing", 11);
    q.set("Host", "localhost");
    tcp::endpoint from(asio::ip::address_v4::loopback(), 1);
    auto answer = co_await web_->handle(q, from);
    co_return answer.result_int() == 200;
}

} // namespace gateway_points
