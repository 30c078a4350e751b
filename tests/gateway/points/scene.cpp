#include "scene.hpp"

namespace gateway_points {

namespace {
constexpr auto patience = 5min; // a wait that lasts longer than this counts as hanging
} // namespace

scene::~scene() {
    web_.reset();
    for (auto& v : visits_) v->socket.close();
    held_.clear();
    web_of_holder_.reset();
    for (auto* const one : {&node_, &holder_}) {
        if (!*one) continue;
        stopped_ = false;
        (*one)->stop([this](boost::system::error_code) { stopped_ = true; });
        run_until([&] { return stopped_; });
    }
}

/// Runs handlers one at a time until `done()` is true. The clock advances only when no handler is ready.
bool scene::run_until(std::function<bool()> const& done) {
    auto const limit = clock_.steady_now() + patience;
    while (!done()) {
        look_for_target();
        try {
            io_.restart();
            if (io_.poll_one() || io_.run_one_for(1ms)) continue; // bytes may still be in transit in the kernel
        } catch (std::exception const& e) {
            fail(std::string("an error came out of the executor: ") + e.what());
            continue;
        }
        if (clock_.steady_now() > limit || !clock_.ring_next()) return false;
    }
    return true;
}

bool scene::all_ended() const {
    for (auto& v : visits_)
        if (!v->ended) return false;
    return true;
}

/// Injects the fault once the chosen co_await (`points.target`) is suspended. If that co_await has ended without
/// suspending, clears the target, so that the next co_await at the same source line is chosen.
void scene::look_for_target() {
    if (look(points)) strike();
    if (!points.target || points.struck || points.target_line.empty()) return;
    for (auto p : points.alive)
        if (p->number() + 1 == points.target) return;
    points.target = 0;
}

void scene::strike() {
    if (event_ == event::stop) {
        stopped_ = false;
        web_->stop([this](boost::system::error_code) { stopped_ = true; });
    } else if (event_ == event::destroy) {
        web_.reset();
    } else if (event_ == event::clients_leave) {
        for (auto& v : visits_) v->socket.close();
    } else {
        return; // the other faults are exceptions: through() in point.hpp throws them when the co_await ends
    }
    points.struck = true;
}

void scene::open_gateway() {
    web_.emplace(*node_, dunlin::gateway_options().listen("127.0.0.1:0").anonymous().decisions().jobs());
    web_->order_by(&thing::n);
    web_->page("/rest", [this](auto&, auto&) { return rest(1s); });
    web_->page("/parts", [](auto&, dunlin::gateway_page& a) { return a.body = "part", a.flush(); });
    if (authorizes_) web_->authorize([this](auto&, dunlin::access const& a) { return allow(a.key); });
    web_->start();
    address_ = web_->address();
}

/// Stops and destroys the gateway. Checks that none of its coroutines or objects remain, whatever fault was injected.
void scene::close_gateway() {
    if (web_) {
        stopped_ = false;
        web_->stop([this](boost::system::error_code) { stopped_ = true; });
        if (!run_until([&] { return stopped_; })) fail("stop() hangs");
        web_.reset();
    }
    if (!run_until([&] { return points.alive.empty() && node_->body().use_count() <= owners_; }))
        fail(points.alive.empty() ? "objects of the gateway are left"
                                  : std::string("left: ") + points.waits[(*points.alive.begin())->number()].where);
}

void scene::start(char const* name, awaitable<bool> (scene::*how)(tcp::socket&)) {
    visits_.push_back(std::make_unique<visit>(name, io_));
    auto& v = *visits_.back();
    auto ended = [](std::exception_ptr) {}; // follow() records the result
    asio::co_spawn(io_, follow(v, (this->*how)(v.socket)), ended);
}

awaitable<void> scene::follow(visit& v, awaitable<bool> work) {
    try {
        v.served = co_await std::move(work);
    } catch (std::exception const&) { v.served = false; }
    boost::system::error_code ignored;
    v.socket.close(ignored);
    v.ended = true;
}

void scene::begin_visits() {
    visits_.clear();
    if (has_shards_) {
        start("asks a shard", &scene::asks_shard);
        start("watches at a holder", &scene::watches_at_holder);
        return start("watches all shards", &scene::watches_shards);
    }
    start("asks", &scene::asks);
    start("edits a text", &scene::edits_a_text);
    start("reads slowly", &scene::reads_slowly);
    start("watches an object", &scene::watches_object);
    start("holds a pointer", &scene::holds_a_pointer);
    start("watches a type", &scene::watches_type);
    start("watches an order", &scene::watches_order);
    start("watches another executor", &scene::watches_elsewhere);
    start("watches slowly", &scene::watches_slowly);
    start("opens a WebSocket", &scene::opens_websocket);
    start("passes a request on", &scene::passes_on);
    if (authorizes_) start("is refused later", &scene::is_refused_later);
    if (hides_many()) start("watches behind hidden rows", &scene::watches_first);
    // Decisions begin a timer that makes the scene slower, so only the scenes that need calls make them.
    auto const& line = points.target_line;
    if (line.empty() || line.starts_with("lib/gateway/calls.cpp") || line.starts_with("lib/gateway/router.cpp"))
        start("makes calls", &scene::makes_calls);
}

void scene::begin_few_visits() {
    visits_.clear();
    start("asks", &scene::asks);
    start("watches an object", &scene::watches_object);
}

void scene::end_visits(bool must_be_served) {
    if (!run_until([&] { return all_ended(); }))
        for (auto& v : visits_)
            if (!v->ended) fail("hangs: " + v->name);
    for (auto& v : visits_)
        if (must_be_served && !v->served) fail("not served: " + v->name);
}

void scene::live() {
    dunlin::surroundings outside{{clock_, chance_, transport_}, {}, {}, {}, {}};
    auto const options = dunlin::options().data(":memory:").listen(has_shards_ ? "127.0.0.1:0" : "");
    node_.emplace(io_.get_executor(), options, outside);
    bool filled = false;
    asio::co_spawn(io_, fill(), [&](std::exception_ptr e) { filled = !e; });
    if (!run_until([&] { return filled; })) return fail("the node does not start");
    if (has_shards_) {
        holder_.emplace(io_.get_executor(), dunlin::options(options).join(node_->address()), outside);
        web_of_holder_.emplace(*holder_, dunlin::gateway_options());
        filled = false;
        asio::co_spawn(io_, fill_shard(), [&](std::exception_ptr const& e) { filled = !e; });
        if (!run_until([&] { return filled; })) return fail("the holder does not start");
    }
    owners_ = node_->body().use_count();
    open_gateway();
    begin_visits();
    end_visits(event_ == event::none);
    bool is_open = web_ && event_ != event::stop;
    if (!is_open) {
        close_gateway();
        open_gateway();
    }
    begin_few_visits();
    end_visits(true);
    start("waits long", &scene::waits_long); // this request is still waiting when the gateway stops
    auto const begun = clock_.steady_now();
    run_until([&] { return clock_.steady_now() > begun + 1s; });
    close_gateway();
    end_visits(false);
}

} // namespace gateway_points
