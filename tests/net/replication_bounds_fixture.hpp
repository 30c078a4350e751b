// A world with a cloned node, and a single replica whose messages are counted.
#pragma once
#include "gossip_world.hpp"

namespace dunlin::replication_bounds_tests {

using namespace toys;

/// Four nodes. The last is a running clone of the first, made after the first three nodes had the same three entries.
struct cloned : world {
    cloned() : world(1, 4, {}) {
        for (std::size_t b = 1; b < 3; ++b) up(0, b);
        for (int i = 0; i < 3; ++i) {
            nodes[0]->write("before");
            rest();
        }
        clone_of[3] = 0;
        auto& original = *nodes[0];
        nodes[3] = std::make_unique<toy>(original.own, &now);
        auto& copy = *nodes[3];
        copy.contents = original.contents;
        rebuild(copy);
        copy.durable_ = copy.known_.applied();
        copy.log = original.log;
        copy.was_first = false;
    }
    std::uint64_t has(std::size_t i) { return nodes[i]->known_.of(nodes[0]->own).number; }
};

struct bound : testing::Test {
    instant now = 1s;
    toy t{writer_id{node_named(0), 1, 1}, &now};
    std::size_t busy = 0, chunks = 0, pulls = 0;
    void SetUp() override { violations().clear(); }
    void peer(peer_number n, bool counted = true) { t.machine.peer_up(n, node_named(n), counted, now, t.out); }
    void hear(peer_number from, space_message m) {
        t.machine.receive(from, std::move(m), now, t.out);
        t.machine.check_invariants();
    }
    void sort_out() {
        for (auto& a : std::exchange(t.out, {}))
            if (auto s = std::get_if<event::send>(&a)) {
                busy += std::holds_alternative<word::busy>(s->content);
                chunks += std::holds_alternative<word::state_chunk>(s->content);
                pulls += std::holds_alternative<word::pull>(s->content);
            }
    }
    static series alone(writer_id const& w, std::uint64_t first, std::size_t size) {
        series s;
        s.writer = w;
        s.first = first;
        s.first_stamp = first;
        s.prior = first;
        encoder body;
        body.u8(0);
        body.u(1);
        body.u8(0);
        body.raw(std::string(size, 'x'));
        s.add(body.view());
        return s;
    }
};

} // namespace dunlin::replication_bounds_tests
