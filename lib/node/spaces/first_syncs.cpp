#include "first_syncs.hpp"

namespace dunlin {

namespace {
struct first_sync_observer final : space_observer {
    std::function<void()> then;
    void synced() override { then(); }
};
} // namespace

void first_syncs::found(std::vector<std::uint32_t> const& marked) {
    for (auto const number : marked) awaited_[number] = nullptr;
}

bool first_syncs::is_awaited(std::string const& space) const {
    return awaited_.contains(file_.store()->find(name_kind::space, space));
}

void first_syncs::watch(std::shared_ptr<space_body> const& s, bool needs_filling) {
    if (s->name().starts_with("dunlin")) return;
    auto const number = file_.store()->intern(name_kind::space, s->name());
    if (needs_filling)
        file_.store()->write(meta_write{meta_never_synced + number, std::string(1, '\1')});
    else if (!awaited_.contains(number))
        return;
    // This write is queued after the entries with which the space has caught up.
    std::function<void()> const unmark = node_.guarded([this, number] {
        if (file_.store() && awaited_.erase(number))
            file_.store()->write(meta_write{meta_never_synced + number, {}, true});
    });
    auto const observer = std::make_shared<first_sync_observer>();
    observer->then = [unmark, to = node_.executor] { boost::asio::post(to, unmark); };
    awaited_[number] = observer;
    boost::asio::post(s->executor(), [s, weak = std::weak_ptr(observer)] {
        s->gossip().set_new_copy();
        s->features().attach(weak);
    });
}

} // namespace dunlin
