#include "withheld_rights.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../call/any_waiter.hpp"
#include "node_body.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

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

void release_in_all_spaces(node_body& of, ended_pockets::release_handler done) {
    struct answer {
        std::size_t missing;
        boost::system::error_code error;
        std::int64_t released = 0;
    };
    auto all = std::make_shared<answer>(answer{of.spaces().size(), {}});
    auto add = [all, done, to = of.executor(), weak = of.weak_from_this()](auto ec, std::int64_t released) {
        boost::asio::post(to, while_alive(weak, [all, done, ec, released] {
                              if (ec) all->error = ec;
                              all->released = saturated(wide_int(all->released) + released);
                              if (--all->missing == 0) done(all->error, all->released);
                          }));
    };
    if (of.spaces().empty()) return done(node_errc::stopped, 0);
    for (auto& [name, s] : of.spaces())
        boost::asio::post(s->executor(), [one = space(s, of.weak_from_this()), add] { release_and_save(one, add); });
}
} // namespace

void show_withheld(ended_pockets::report const& withheld, boost::json::object& out) {
    out["rights"] = withheld.rights;
    out["objects"] = withheld.objects;
    auto& first = out["first"].emplace_array();
    for (auto& o : withheld.first)
        first.push_back(
            boost::json::object{{"type", json_name(o.type)}, {"key", json_name(o.key)}, {"rights", o.rights}});
}

void release_withheld(node_body& of, ended_pockets::release_handler done) {
    // The node knows the spaces of its file only when it has started.
    of.start(while_alive(of.weak_from_this(), [&of, done](boost::system::error_code ec) {
        ec ? done(ec, 0) : release_in_all_spaces(of, done);
    }));
}

call_start<std::int64_t> node::releasing() const {
    return [b = not_empty(body_, "node")](auto who) {
        auto h = std::make_shared<any_handler_of<std::int64_t>::type>(handler_of(std::move(who)));
        release_withheld(*b,
                         [h](boost::system::error_code ec, std::int64_t released) { std::move (*h)(ec, released); });
    };
}

} // namespace dunlin
