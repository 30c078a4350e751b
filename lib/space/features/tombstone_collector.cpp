#include "tombstone_collector.hpp"
#include "../../../crdt/tree_shape.hpp"
#include "../../../crdt/type/register_ops.hpp"
#include "../../../net/system/rare_path.hpp"

namespace dunlin {

namespace {
constexpr std::size_t marked_max = 65'536;
constexpr std::chrono::seconds collection_pause{30}, poll_time{30};

/// Walks over the tombstones of the object. Returns true if it finds any, or if the object is unpinned and empty.
bool has_garbage(object& o, tombstone_walk& walk) {
    o.fields().sweep(o.value(), walk);
    return walk.found || (!o.pins && o.fields().vacant(o.value()));
}

bool has_losers(object const& o, tombstone_walk const& walk) {
    return !walk.with_losers.empty() && !o.type()->name.starts_with("dunlin");
}

std::uint64_t hash_of_item(object const& o, std::string const& key) {
    return hash64(o.type()->name + '\0' + std::string(o.key) + '\0' + key);
}
} // namespace

/// The first daily collection is due after only an hour, because some nodes never run for a whole day.
tombstone_collector::tombstone_collector(space_parts const& parts, run_closer const& closer)
    : context_(parts.context), setup_(context_.setup), file_(parts.file), log_(parts.log),
      contact_(parts.gossip.contact()), objects_(parts.objects), turns_(parts.turns), checkpoints_(parts.checkpoints),
      lister_(parts.lister), closer_(closer),
      poll_(log_.known(), file_.exists() ? log_.durable() : log_.known().applied()), timer_(context_.make_timer()),
      due_(now() + setup_.closing.every / 24), not_before_(now() + collection_pause) {}

bool tombstone_collector::receive(peer_number from, space_message& content) {
    auto theirs = std::get_if<word::progress>(&content);
    if (!theirs) return false;
    if (context_.self == writers::none || !context_.state.allows(activity::messages)) return true; // it asks again
    if (stage_ == stage::waiting) poll_.receive(from, *theirs);
    if (!theirs->reply) return true;
    if (auto mine = poll_.own_progress(false)) setup_.send(from, std::move(*mine));
    return true;
}

void tombstone_collector::count_new() {
    auto before = std::exchange(counted_, turns_.tombstones());
    new_bytes_ += (counted_ - before) * tombstone_bytes;
    look();
}

bool tombstone_collector::has_all_nodes() const {
    auto& cluster = closer_.cluster();
    auto is_away = [this](node_id const& n) { return n != setup_.node && !contact_.is_linked(n); };
    return cluster.is_known && cluster.absent.empty() && std::ranges::none_of(cluster.members, is_away) &&
           std::ranges::none_of(cluster.others, is_away);
}

bool tombstone_collector::mark_garbage(object& o) {
    tombstone_walk first{.frees_erased_elements = is_for_purge_};
    bool has_some = has_garbage(o, first) || has_losers(o, first);
    for (auto const& maps : first.trees)
        for (auto const& key : tree_shape(maps).erased_keys()) {
            erased_items_.insert(hash_of_item(o, key));
            has_some = true;
        }
    return has_some;
}

/// This is an ordinary change, which may leave tombstones for the next collection. Inner trees are listed first, so no
/// change goes to one that is erased.
void tombstone_collector::free_erased_items(object& o, tombstone_walk const& walk) try {
    if (has_losers(o, walk)) {
        for (auto* const one : walk.with_losers) register_ops::drop_losers(*one);
        o.is_swept = true; // so that it keeps no list element alive
        has_left_some_ = true;
        return void(turns_.seal()); // that may move the trees, so they wait for the next collection
    }
    for (auto const& maps : walk.trees)
        for (tree_shape tree(maps); auto const& key : tree.erased_keys()) {
            if (!erased_items_.contains(hash_of_item(o, key))) continue;
            has_left_some_ = true;
            tree.free(key);
        }
    turns_.seal();
} catch (boost::system::system_error const&) { // the space takes no changes now
    turns_.seal();
}

/// True if objects can be loaded and saved now, and no node of the cluster needs tombstones.
bool tombstone_collector::may_free() const {
    if (!has_all_nodes() && !log_.known().closed().closing()) return false;
    return turns_.may_housekeep() && (!file_.exists() || (checkpoints_.is_possible() && !file_->half_full()));
}

/// True if a restart would not replay the entries before position_. If it would, this asks for a checkpoint.
bool tombstone_collector::is_checkpointed() {
    if (!file_.exists()) return true;
    if (log_.entries().saved_position() < position_) return false;
    if (!row_) row_ = log_.entries().last_row();
    if (file_->checkpoint_row() >= row_) return true;
    checkpoints_.begin_in_all_spaces();
    return false;
}

bool tombstone_collector::is_busy() {
    look();
    if (stage_ == stage::idle && std::exchange(is_requested_, false)) has_left_some_ = true;
    return stage_ != stage::idle && stage_ != stage::stopped;
}

void tombstone_collector::look() {
    if (stage_ != stage::idle) return;
    auto const time = now();
    bool is_worth_it = new_bytes_ > std::min(objects_.cache().bytes() + cold_bytes_, setup_.memory_bytes) / 8 &&
                       (new_bytes_ >= setup_.thresholds.collection_bytes || time >= not_before_);
    if ((!is_worth_it && time < due_ && !is_requested_) || !may_free()) return;
    is_for_purge_ = std::exchange(is_requested_, false);
    has_left_some_ = false;
    stage_ = stage::marking;
    new_bytes_ = cold_bytes_ = 0;
    after_ = -1;
    context_.post([this] { read_page(); });
}

void tombstone_collector::read_page() {
    stage_ = stage::marking;
    auto read = [this](auto ec, auto const& objects, std::int64_t last, bool is_end) {
        if (stage_ == stage::stopped) return;
        // If the page has objects, an error only means that some rows are damaged, and the collection goes on.
        if (ec && objects.empty()) return give_up();
        after_ = is_end ? std::nullopt : std::optional(last);
        loads_ = 1;
        for (auto& o : objects) mark(*o);
        context_.post([this] { load_has_ended(); });
    };
    lister_.list(nullptr, after_.value_or(-1), setup_.thresholds.collection_step_objects,
                 while_alive(context_.life(), read));
}

void tombstone_collector::mark(object& listed) {
    bool const is_copy = objects_.find(*listed.type(), listed.key) != &listed;
    if (is_copy) cold_bytes_ += listed.bytes();
    if (!mark_garbage(listed)) return;
    marked_.push_back({listed.type(), listed.key});
    if (!is_copy) return;
    loaded_bytes_ += listed.bytes();
    rare_path<"collection: a cold object has tombstones">();
    ++loads_;
    auto loaded = [this](boost::system::error_code, object* o) {
        if (o) {
            turns_.seal();
            mark_garbage(*o);
            objects_.unpin(*o);
        }
        context_.post([this] { load_has_ended(); });
    };
    objects_.open(*listed.type(), listed.key, while_alive(context_.life(), loaded));
}

void tombstone_collector::load_has_ended() {
    if (--loads_) return;
    if (after_ && marked_.size() + setup_.thresholds.collection_step_objects <= marked_max &&
        loaded_bytes_ < setup_.memory_bytes / 8)
        return read_page();
    if (marked_.empty()) return end();
    stage_ = stage::waiting;
    poll_.begin();
    position_ = log_.position();
    row_ = 0;
    wait({});
}

/// Waits for the peers to report their progress. Asks them again after pauses that double, up to two seconds.
void tombstone_collector::wait(std::chrono::milliseconds waited) {
    using std::chrono::milliseconds;
    thread_check::scope inside(*setup_.threads);
    auto const missing = poll_.missing();
    bool const is_late = waited >= poll_time;
    bool may = may_free() &&
               (log_.known().closed().closing() ? missing.empty() || is_late : missing.empty() && is_checkpointed());
    if (may) {
        informed_ = poll_.informed();
        are_all_informed_ = missing.empty() && has_all_nodes();
        has_left_some_ = has_left_some_ || (is_for_purge_ && !are_all_informed_);
        return sweep();
    }
    if (is_late) return give_up();
    if (auto question = poll_.own_progress(true))
        for (auto p : missing) setup_.send(p, *question);
    auto pause = std::clamp(waited, milliseconds(5), milliseconds(2000));
    timer_->expires_after(pause, [this, then = waited + pause] { wait(then); });
}

void tombstone_collector::sweep() {
    thread_check::scope inside(*setup_.threads);
    stage_ = stage::sweeping;
    turns_.seal();
    if (!may_free()) return give_up();
    for (std::size_t n = 0; n < setup_.thresholds.collection_step_objects && !marked_.empty(); ++n) {
        auto o = objects_.find(*marked_.back().type, marked_.back().key);
        marked_.pop_back();
        tombstone_walk walk{.seen_by = &informed_, .frees_erased_elements = is_for_purge_ && are_all_informed_};
        bool const can_walk = o && !o->in_turn;
        if (can_walk && has_garbage(*o, walk)) freed(*o);
        if (can_walk && (!walk.trees.empty() || has_losers(*o, walk))) free_erased_items(*o, walk);
        has_left_some_ = has_left_some_ || !can_walk || walk.kept;
    }
    if (!marked_.empty()) return context_.post([this] { sweep(); });
    loaded_bytes_ = 0;
    erased_items_ = {};
    after_ ? read_page() : end();
}

/// Saves the object after its tombstones were freed. An object that is empty now leaves memory.
void tombstone_collector::freed(object& o) {
    rare_path<"collection: tombstones are freed">();
    context_.figures.changed();
    objects_.cache().measure(o);
    objects_.saver().changed_without_entry(o);
    if (o.saving().is_dirty()) objects_.saver().save(o);
    if (!o.pins && o.fields().vacant(o.value())) objects_.evict(o);
}

void tombstone_collector::end() {
    rest(setup_.closing.every);
    look();
}

void tombstone_collector::rest(instant at_most) {
    stage_ = stage::idle;
    marked_ = std::vector<type_and_key>();
    erased_items_ = {};
    loaded_bytes_ = 0;
    due_ = now() + std::max<instant>(at_most, std::chrono::seconds(1));
    not_before_ = now() + collection_pause;
}

void tombstone_collector::stopped() {
    stage_ = stage::stopped;
    timer_->cancel();
}

} // namespace dunlin
