#include "withheld_rights.hpp"
#include "../space/features/ended_pockets.hpp"
#include "../space/features/space_waits.hpp"

namespace dunlin {

namespace {
void release_and_save(dunlin::space const& s, ended_pockets::release_handler const& done) {
    s.when_synced([weak = std::weak_ptr(s.body()), done](boost::system::error_code failed) {
        auto body = weak.lock();
        if (!failed && (!body || body->stopped())) failed = node_errc::stopped;
        if (failed) return done(failed, 0);
        // The space owns this handler and calls it, so the space is alive then.
        body->features().pockets.release([&space = *body, done](boost::system::error_code ec, std::int64_t released) {
            if (ec || !released) return done(ec, released);
            space.waits().for_saving(dot(space.self(), space.known().applied()[space.self()]),
                                     [done, released](boost::system::error_code unsaved) { done(unsaved, released); });
        });
    });
}
} // namespace

awaitable<std::int64_t> release_withheld(node_parts node) {
    auto const release = [of = node.context.body](std::shared_ptr<space_body> const& s, auto const& done) {
        release_and_save(space(s, of), [done](auto ec, std::int64_t released) { done({ec, released}); });
    };
    auto const all = co_await node.spaces.ask<error_and<std::int64_t>>(release);
    wide_int sum = 0;
    for (auto const& [name, one] : all) {
        if (one.first) throw boost::system::system_error(one.first);
        sum += one.second;
    }
    co_return saturated(sum);
}

} // namespace dunlin
