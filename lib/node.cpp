#include "node.hpp"
#include "../net/system.hpp"
#include "call/any_waiter.hpp"
#include "node/node_body.hpp"
#include <boost/asio/post.hpp>

namespace dunlin {

node::node(any_io_executor executor, options const& o)
    : body_(std::make_shared<node_body>(executor, o, std::nullopt)), main_(body_->space_named("main", executor)) {}

node::node(any_io_executor executor, options const& o, surroundings const& outside)
    : body_(std::make_shared<node_body>(executor, o, outside)), main_(body_->space_named("main", executor)) {}

node::~node() {
    if (body_) body_->drop();
}

call_start<nothing> node::starting() const {
    return [b = body()](auto who) { b->start(handler_of(std::move(who))); };
}

/// Posts to the node's executor if another thread runs it: many programs end with node.stop(use_future).get() in
/// main().
call_start<nothing> node::stopping() const {
    return [b = body()](auto who) {
        auto stop = [weak = std::weak_ptr(b), handler = handler_of(std::move(who))]() mutable {
            if (auto alive = weak.lock()) return alive->stop(std::move(handler));
            std::move(handler)(node_errc::stopped); // the node was destroyed meanwhile, and did not save everything
        };
        auto executor = b->executor();
        if (runs_elsewhere(executor))
            boost::asio::post(executor, std::move(stop));
        else
            stop();
    };
}

call_start<nothing> node::removing(std::string member) const {
    return [b = body(), member = std::move(member)](auto who) { b->remove(member, handler_of(std::move(who))); };
}
std::string node::id_text(node_id const& n) { return hex_of(n); }

dunlin::space node::space(std::string const& name) const { return body()->space_named(name, executor()); }
dunlin::space node::space(std::string const& name, any_io_executor executor) const {
    return body()->space_named(name, std::move(executor));
}

node_id const& node::id() const { return body()->id(); }
std::string node::address() const { return body()->address(); }
std::string node::status() const { return body()->status(); }
node_stats node::stats() const { return body()->stats(); }
readiness node::readiness() const { return body()->readiness(); }
void node::on_log(log_handler handler) {
    thread_check::scope inside(body()->threads());
    body()->log_ = std::move(handler);
}
void node::on_alarm(std::function<void(std::string const&)> handler) {
    thread_check::scope inside(body()->threads());
    body()->alarm_ = std::move(handler);
}

} // namespace dunlin
