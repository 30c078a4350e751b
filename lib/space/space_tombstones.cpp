// The space's part in freeing the tombstones of counters: it implements the calls that tombstone_collector.hpp makes.
#include "../../net/system/rare_path.hpp"
#include "space_body.hpp"

namespace dunlin {

bool space_body::may_free_tombstones() const {
    auto& cluster = closer_.cluster();
    auto is_away = [this](node_id const& n) { return n != setup_.node && !contact_.is_linked(n); };
    bool may_be_needed = !cluster.is_known || !cluster.older.empty() || !cluster.absent.empty() ||
                         std::any_of(cluster.others.begin(), cluster.others.end(), is_away);
    if (may_be_needed && !heads_.closed().closing()) return false;
    return !is_busy() && !overloaded() && (!store_ || (loaded_ && may_checkpoint() && !store_->half_full()));
}

bool space_body::is_checkpointed(std::uint64_t position, std::uint64_t& row) {
    if (!store_) return true;
    if (log_.saved_position() < position) return false;
    if (!row) row = log_.last_row();
    if (store_->checkpoint_row() >= row) return true;
    fold_log();
    return false;
}

void space_body::tombstones_are_freed(object& o) {
    rare_path<"collection: tombstones are freed">();
    figures_.changed();
    objects_.measure(o);
    if (store_) {
        mark_unsaved(o, log_.next_position());
        if (o.dirty) saver_.save(o);
    }
    if (!o.pins && o.fields().vacant(o.value())) objects_.evict(o);
}

} // namespace dunlin
