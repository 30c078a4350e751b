#include "file_loan.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../node/node_body.hpp"
#include "../purge/node_purge.hpp"
#include <boost/json/object.hpp>

namespace dunlin {

file_loan::file_loan(node_body& node) : node_(node), watch_(node.context.make_timer()) {}

void file_loan::require_fit() const {
    auto const is_whole = [&](auto const& one) {
        auto& s = *one.second;
        return s.executor() != node_.context.executor ||
               (!s.context().state.is_rebuilding() && !s.objects().cold().has_unknown());
    };
    if (!node_.file.store() || node_.parts.readiness() != readiness::ready || !node_.file.can_save() ||
        node_.file.order() || node_.file.heir() || node_.spaces.first_syncs().is_awaited("main") ||
        !std::ranges::all_of(node_.spaces.all(), is_whole))
        throw std::runtime_error("this node is new, is stopping, or is being repaired, so its file cannot be copied");
}

awaitable<std::string> file_loan::begin(std::function<bool()> is_linked) {
    using namespace std::chrono_literals;
    require_fit();
    watch();
    auto const run = node_.file.highest_run();
    auto const held = co_await node_.context.tasks.call<error_and<store::snapshot_handle>>(&store::snapshot,
                                                                                           node_.file.store().get());
    if (held.first || !held.second->in_wal.empty()) throw std::runtime_error("a backup runs, or the disk is full");
    if (run != node_.file.highest_run()) throw std::runtime_error("this node has learned of a later run");
    auto const purge = co_await node_.purge.run(false, 0s); // it cannot have ended here since the file is held
    if (!purge.waits_for.empty()) throw std::runtime_error("a purge runs");
    node_.file.lent = snapshot_ = held.second;
    id_ = std::to_string(node_.context.seams.chance.next());
    borrowers_.push_back({std::move(is_linked), node_.context.now() + 10min});
    watch();
    co_return json_text(boost::json::object{
        {"id", id_}, {"node", hex_of(node_.file.id())}, {"run", run}, {"bytes", held.second->bytes}});
}

awaitable<std::string> file_loan::check(std::string id) {
    if (!snapshot_ || id != id_) throw std::runtime_error("the copy has taken too long");
    require_fit();
    auto const held = std::exchange(snapshot_, nullptr);
    co_await read_snapshot(node_.parts, held, held->bytes); // it fails if the file has changed
    co_return "{}";
}

/// If a worker is killed after its copy, a sibling starts its node within a few seconds.
void file_loan::watch() {
    using namespace std::chrono_literals;
    auto const is_gone = [&](borrower const& one) { return !one.is_linked() || node_.context.now() > one.until; };
    if (!borrowers_.empty() && is_gone(borrowers_.back())) snapshot_.reset();
    std::erase_if(borrowers_, is_gone);
    if (borrowers_.empty()) return;
    node_.file.copied_until = node_.context.now() + 7s;
    watch_->expires_after(200ms, [this] { watch(); });
}

} // namespace dunlin
