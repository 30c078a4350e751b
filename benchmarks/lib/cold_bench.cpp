// Measures open() of a cold object, and the start of a whole node. The file for the start has a million objects and a
// million entries above the checkpoint row. store_bench.cpp measures the store alone.
#include "bench_node.hpp"
#include <dunlin/lib/space/listing.hpp>
#include <dunlin/lib/store/store_file.hpp>
#include <dunlin/net/system.hpp>

using namespace bench;

namespace {
/// Opens the objects of a file one after the other, least recently used first. The file is in the system's cache.
void cold_object_opened(benchmark::State& state) {
    constexpr int count = 30'000;
    folder f;
    auto name = [](std::uint64_t k) { return "p" + std::to_string(k % count); };
    {
        asio::io_context io;
        dunlin::node node{io.get_executor(), dunlin::options().data(f.file("a.db")).memory(1 << 20)};
        run(io, [&]() -> asio::awaitable<void> {
            // When the node stops, its latest changes are only in the log. The last 10,000 changes all go to one
            // object, so that all other objects can be read from their rows alone.
            for (int k = 0; k < count + 10'000; ++k) {
                auto key = name(std::uint64_t(k < count ? k : 0));
                dunlin::ref<player> p = co_await node.open<player>(key);
                p->score += k, p->name = "a name of twenty byte";
                auto r = node.seal();
                if (k % 100 == 0) co_await r.saved();
            }
            co_await node.stop();
        });
    }
    asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options().data(f.file("a.db")).memory(8 << 20)};
    samples us;
    run(io, [&]() -> asio::awaitable<void> {
        co_await node.start();
        std::uint64_t k = 0;
        for (auto _ : state) {
            auto key = name(k++ * 7919);
            auto begun = steady::now();
            dunlin::ref<player> p = co_await node.open<player>(key);
            us.add(us_since(begun));
            if (!p.exists()) state.SkipWithError("not there");
        }
        co_await node.stop();
    });
    us.tell(state);
}
BENCHMARK(cold_object_opened)->Iterations(25'000)->UseRealTime()->Unit(benchmark::kMicrosecond);

struct thing {
    dunlin::latest<std::string> what;
    dunlin::counter n;
};
DUNLIN_OBJECT(thing, what, n)

std::string key_of(std::uint64_t k) { return "thing" + std::to_string(k); }

/// A space without a file, which changes objects of the type `thing`. It keeps the entries that it pushes to its only
/// peer.
class thing_author {
    asio::io_context io_;
    dunlin::machine_clock clock_;
    dunlin::machine_chance chance_;
    std::vector<dunlin::word::push> pushed_;
    std::shared_ptr<dunlin::space_body> body_;
    dunlin::object_type* type_ = nullptr;

public:
    explicit thing_author(dunlin::writer_id const& me) {
        dunlin::space_setup s;
        s.name = "main";
        s.executor = io_.get_executor();
        s.clock = &clock_;
        s.chance = &chance_;
        s.node = me.node;
        s.log_bytes = 1;
        s.send = [this](dunlin::peer_number, dunlin::space_message&& said) {
            if (auto push = std::get_if<dunlin::word::push>(&said)) pushed_.push_back(std::move(*push));
        };
        body_ = std::make_shared<dunlin::space_body>(std::move(s));
        body_->own(me);
        auto other = me.node;
        other[0] = 2;
        body_->gossip().peer_up(1, other, false);
        type_ = &body_->type_of(dunlin::struct_of<thing>());
    }
    /// Creates the first thing, and returns its state. Its entry is dropped, because the state includes it.
    std::string create_first() {
        dunlin::object* o = body_->objects().local(*type_, key_of(0));
        auto& t = *static_cast<thing*>(o->value());
        t.what = std::string(160, 'w');
        t.n += 1;
        body_->seal();
        dunlin::writer_names names;
        names.write = [](dunlin::encoder& out, std::uint32_t) { out.u(1); };
        auto state = dunlin::encode_object(*o, body_->table(), names);
        body_->unpin(*o);
        pushed_.clear();
        return state;
    }
    void add_one_to(std::uint64_t k) {
        dunlin::object* o = body_->objects().local(*type_, key_of(k));
        static_cast<thing*>(o->value())->n += 1;
        body_->seal();
        body_->unpin(*o);
    }
    void move_entries_to(dunlin::store_file& to) {
        for (auto& push : pushed_) {
            dunlin::encoder bytes;
            push.series.write(bytes);
            to.add(dunlin::log_write{{1, 1, push.series.first, push.series.last()}, bytes.take()});
        }
        pushed_.clear();
    }
    std::string heads() {
        dunlin::encoder out;
        body_->known().write(out);
        return out.take();
    }
    void stop() {
        body_->stop();
        io_.run();
    }
};

void write_names(dunlin::store_file& to, dunlin::writer_id const& me) {
    to.begin(1);
    to.add(dunlin::name_write{dunlin::name_kind::space, 1, "main"});
    to.add(dunlin::name_write{dunlin::name_kind::type, 1, "thing"});
    to.add(dunlin::name_write{dunlin::name_kind::writer, 1, dunlin::view_of_writer(me)});
    to.commit();
}

/// The objects differ only in their keys, so all of them use the bytes of one object.
void write_states(dunlin::store_file& to, std::string const& state, std::uint64_t count) {
    std::vector<dunlin::object_name> all;
    for (std::uint64_t k = 0; k < count; ++k) all.push_back({1, 1, dunlin::object_hash("thing", key_of(k)), key_of(k)});
    std::sort(all.begin(), all.end(), [](auto& a, auto& b) { return a.hash < b.hash; });
    for (std::size_t k = 0; k < all.size();) {
        to.begin(1);
        for (int n = 0; n < 5000 && k < all.size(); ++n, ++k) to.add(dunlin::state_write{std::move(all[k]), state});
        to.commit();
        to.checkpoint();
    }
}

void write_additions(dunlin::store_file& to, thing_author& author, std::uint64_t count) {
    bench::sequence next;
    for (std::uint64_t n = 0; n < count;) {
        to.begin(1);
        for (int k = 0; k < 100 && n < count; ++k, ++n) author.add_one_to(next() % count);
        author.move_entries_to(to);
        to.commit();
        if (to.wal_frames() > 1000) to.checkpoint();
    }
}

/// The file that a node leaves if it crashes long after its last checkpoint. It has `count` objects of 200 bytes in
/// their rows, and `count` entries above the checkpoint row. Each entry is one addition to a random object.
struct left_file : folder {
    explicit left_file(std::uint64_t count) {
        dunlin::writer_id me;
        me.node[0] = 1;
        me.run = 1;
        me.nonce = 7;
        thing_author author(me);

        dunlin::store_file to;
        dunlin::store_options options;
        options.path = file("a.db");
        if (auto e = to.open(options)) throw boost::system::system_error(e);
        write_names(to, me);
        write_states(to, author.create_first(), count);
        to.begin(1);
        to.add(dunlin::space_write{1, {}, author.heads()});
        to.commit();
        write_additions(to, author, count);
        to.checkpoint();
        author.stop();
    }
};

/// Measures node.start() on a `left_file`, and then the first open() of an object.
void start_of_a_node(benchmark::State& state) {
    left_file f(std::uint64_t(state.range(0)));
    samples first;
    for (auto _ : state) {
        asio::io_context io;
        dunlin::node node{io.get_executor(), dunlin::options().data(f.file("a.db"))};
        run(io, [&]() -> asio::awaitable<void> {
            // The file has no schema, so the space must learn the type before it starts.
            node.space("main").body()->type_of(dunlin::struct_of<thing>());
            auto begun = steady::now();
            co_await node.start();
            state.SetIterationTime(us_since(begun) / 1e6);
            begun = steady::now();
            dunlin::ref<thing> t = co_await node.open<thing>(key_of(5));
            first.add(us_since(begun));
            if (!t.exists()) state.SkipWithError("not there");
        });
    }
    state.counters["first_open_us"] = first.at(0.5);
    state.counters["file_MB"] = double(std::filesystem::file_size(f.file("a.db"))) / 1e6;
}
BENCHMARK(start_of_a_node)->Arg(100'000)->Arg(1'000'000)->Iterations(3)->UseManualTime()->Unit(benchmark::kMillisecond);

/// Measures listing the first 1,000 keys after a start. The log has as many entries to replay as there are objects.
void first_list_after_a_start(benchmark::State& state) {
    left_file f(std::uint64_t(state.range(0)));
    samples next;
    for (auto _ : state) {
        asio::io_context io;
        dunlin::node node{io.get_executor(), dunlin::options().data(f.file("a.db"))};
        run(io, [&]() -> asio::awaitable<void> {
            auto main = node.space("main").body();
            // The file has no schema, so the space must learn the type before it starts.
            auto& type = main->type_of(dunlin::struct_of<thing>());
            co_await node.start();
            std::int64_t after = -1;
            for (int page = 0; page < 10; ++page) {
                bell answered(io.get_executor());
                std::size_t found = 0;
                auto begun = steady::now();
                dunlin::list_keys(*main, type, after, 1000, [&](auto, auto listed) {
                    found = listed.first.size(), after = listed.second.after, answered.ring();
                });
                while (!found) co_await answered.rung();
                auto us = us_since(begun);
                if (page)
                    next.add(us);
                else
                    state.SetIterationTime(us / 1e6);
                if (found < 1000) state.SkipWithError("too few keys");
            }
        });
    }
    state.counters["next_ms"] = next.at(0.5) / 1000;
}
BENCHMARK(first_list_after_a_start)
    ->Arg(100'000)
    ->Arg(1'000'000)
    ->Iterations(3)
    ->UseManualTime()
    ->Unit(benchmark::kMillisecond);
} // namespace
