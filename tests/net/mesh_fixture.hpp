// Meshes on loopback, with spaces that record what they receive.
#pragma once
#include "run.hpp"
#include <algorithm>
#include <boost/asio/thread_pool.hpp>
#include <dunlin/net/link/tcp.hpp>
#include <dunlin/net/mesh/mesh.hpp>
#include <dunlin/net/system.hpp>
#include <gtest/gtest.h>
#include <thread>

namespace dunlin::mesh_tests {

using namespace std::chrono_literals;
using boost::system::error_code;

/// A space that only listens.
struct listener : space_side {
    std::map<peer_number, node_id> up;
    std::vector<std::pair<peer_number, space_message>> heard;
    std::vector<bool> congestion;
    std::vector<peer_number> idles;
    std::thread::id thread;
    std::size_t downs = 0;

    void peer_up(peer_number p, node_id const& n) override {
        up[p] = n;
        thread = std::this_thread::get_id();
    }
    void peer_down(peer_number p) override { downs += up.erase(p); }
    void receive(peer_number p, space_message&& m) override { heard.emplace_back(p, std::move(m)); }
    void congested(peer_number, bool is) override { congestion.push_back(is); }
    void idle(peer_number p) override { idles.push_back(p); }
    peer_number peer(node_id const& n) const {
        for (auto& [p, id] : up)
            if (id == n) return p;
        return 0;
    }
};

/// A TCP stream that counts the calls of write().
struct counted_stream : stream {
    std::unique_ptr<stream> inner;
    std::size_t& writes;
    counted_stream(std::unique_ptr<stream> s, std::size_t& w) : inner(std::move(s)), writes(w) {}
    awaitable<std::size_t> read_some(boost::asio::mutable_buffer into) override {
        auto n = co_await inner->read_some(into);
        co_return n;
    }
    awaitable<void> write(boost::asio::const_buffer bytes) override {
        ++writes;
        co_await inner->write(bytes);
    }
    void close() override { inner->close(); }
    std::string remote_address() const override { return inner->remote_address(); }
};
struct counted_transport : transport {
    tcp_transport tcp;
    std::size_t writes = 0;
    awaitable<std::unique_ptr<stream>> connect(any_io_executor e, std::string a) override {
        auto s = co_await tcp.connect(e, a);
        std::unique_ptr<stream> counted = std::make_unique<counted_stream>(std::move(s), writes);
        co_return counted;
    }
    std::unique_ptr<acceptor> listen(any_io_executor e, std::string const& a) override { return tcp.listen(e, a); }
    awaitable<std::vector<std::string>> lookup(any_io_executor, std::string a) override {
        auto it = names.find(a);
        auto found = it == names.end() ? std::vector<std::string>(1, a) : it->second;
        co_return found;
    }
    std::map<std::string, std::vector<std::string>> names;
};

struct mesh_test : testing::Test {
    boost::asio::io_context io;
    machine_clock clock;
    machine_chance chance;
    counted_transport net;
    seams world{clock, chance, net};
    cluster_key key = cluster_key::make(chance);

    struct node {
        identity own;
        std::unique_ptr<mesh> m;
        std::shared_ptr<listener> main = std::make_shared<listener>();
        std::unique_ptr<space_line> line;
        std::vector<std::string> faults;
        node_id id() const { return own.node(); }
        std::string address() const { return m->local_address(); }
    };
    std::vector<std::unique_ptr<node>> nodes;

    node& make(std::vector<std::string> join = {}, std::string listen = "127.0.0.1:0", std::optional<identity> as = {},
               std::optional<cluster_key> with = {}) {
        auto own = as ? *as : identity::make(chance);
        nodes.push_back(std::make_unique<node>(node{own, {}, std::make_shared<listener>(), {}, {}}));
        auto& n = *nodes.back();
        mesh_options o(own);
        o.key = with ? *with : key;
        o.listen = std::move(listen);
        o.join = std::move(join);
        o.name = "node " + std::to_string(nodes.size());
        n.m = std::make_unique<mesh>(world, io.get_executor(), o);
        n.m->on_fault([&n](auto& address, error_code, auto& text) { n.faults.push_back(address + " " + text); });
        n.m->start();
        n.line = n.m->open_space("main", io.get_executor(), n.main);
        return n;
    }
    template <class F> bool until(F yes, std::chrono::seconds most = 20s) {
        auto end = std::chrono::steady_clock::now() + most;
        io.restart();
        while (!yes())
            if (!io.run_one_until(end)) return false;
        return true;
    }
    void stop(node& n) {
        auto work = n.m->stop();
        test::run(io, std::move(work));
        n.m.reset();
    }
    void TearDown() override {
        for (auto& n : nodes)
            if (n->m) stop(*n);
    }
    bool meshed(std::size_t links) {
        for (auto& n : nodes)
            if (n->m && (n->main->up.size() != links || n->m->links().size() != links)) return false;
        return true;
    }
};

inline word::state_pull word_number(std::uint64_t n) { return {n, "cursor"}; }

} // namespace dunlin::mesh_tests
