#include "blocking.hpp"
#include "threads/node_thread.hpp"
#include "transact/attempt.hpp"

namespace dunlin::blocking {

link::link(std::shared_ptr<node_thread> const& to) : node_(to) {}
link::link(link const&) = default;
link& link::operator=(link const&) = default;
link::~link() { is_alive_ = false; }

std::shared_ptr<node_thread> link::get() const {
    if (!is_alive_) throw_bad_call("this handle was destroyed; a job or a watch must capture it by value");
    auto alive = node_.lock();
    if (!alive) throw boost::system::system_error(node_errc::stopped);
    return alive;
}

void link::locked(function_view<void()> f) const { get()->locked(f); }

void call(node_thread& at, function_view<void(node&)> f) { at.call(f); }
void wait(node_thread& at, function_view<awaitable<void>(node&)> make) {
    at.await_first_contact();
    at.wait(make, {.is_marked = true, .is_change = true});
}

query_scope in_transaction(node_thread const& at, query_scope const& in) { return in.within(at.transaction()); }

void freeze(pinned& object) {
    if (!object.is_in_transaction()) object = snapshot_or_nothing(object);
}

} // namespace dunlin::blocking
