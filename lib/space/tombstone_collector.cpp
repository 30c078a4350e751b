#include "tombstone_collector.hpp"
#include "../../net/system/rare_path.hpp"
#include "../call/while_alive.hpp"

namespace dunlin {

namespace {
constexpr std::size_t marked_max = 65'536;
constexpr std::chrono::seconds collection_pause{30}, poll_time{30};

/// Walks over the tombstones of the object. Returns true if it finds any, or if the object is unpinned and empty.
bool has_garbage(object& o, tombstone_walk walk) {
    o.fields().sweep(o.value(), walk);
    return walk.found || (!o.pins && o.fields().vacant(o.value()));
}
} // namespace

/// The first daily collection is due after only an hour, because some nodes never run for a whole day.
tombstone_collector::tombstone_collector(tombstone_host& host, space_setup const& setup, heads const& known,
                                         version_vector const& on_disk)
    : host_(host), setup_(setup), known_(known), poll_(known, on_disk), timer_(setup.clock->make_timer(setup.executor)),
      due_(now() + setup.closing.every / 24), not_before_(now() + collection_pause) {}

void tombstone_collector::receive(peer_number from, word::progress const& theirs) {
    if (stage_ == stage::waiting) poll_.receive(from, theirs);
    if (!theirs.reply) return;
    if (auto mine = poll_.own_progress(false)) setup_.send(from, std::move(*mine));
}

void tombstone_collector::look() {
    if (stage_ != stage::idle) return;
    auto const time = now();
    bool is_worth_it = new_bytes_ > std::min(host_.resident_bytes() + cold_bytes_, setup_.memory_bytes) / 8 &&
                       (new_bytes_ >= setup_.thresholds.collection_bytes || time >= not_before_);
    if ((!is_worth_it && time < due_) || !host_.may_free_tombstones()) return;
    stage_ = stage::marking;
    new_bytes_ = cold_bytes_ = 0;
    after_ = -1;
    host_.later([this] { read_page(); });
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
        host_.later([this] { load_has_ended(); });
    };
    host_.each_object(nullptr, after_.value_or(-1), setup_.thresholds.collection_step_objects,
                      while_alive(host_.life(), read));
}

void tombstone_collector::mark(object& listed) {
    bool const is_copy = host_.in_memory(*listed.type, listed.key) != &listed;
    if (is_copy) cold_bytes_ += listed.bytes();
    if (!has_garbage(listed, {})) return;
    marked_.push_back({listed.type, listed.key});
    if (!is_copy) return;
    loaded_bytes_ += listed.bytes();
    rare_path<"collection: a cold object has tombstones">();
    ++loads_;
    auto loaded = [this](boost::system::error_code, object* o) {
        if (o) {
            host_.end_running_turn();
            has_garbage(*o, {});
            host_.unpin(*o);
        }
        host_.later([this] { load_has_ended(); });
    };
    host_.open(*listed.type, listed.key, while_alive(host_.life(), loaded));
}

void tombstone_collector::load_has_ended() {
    if (--loads_) return;
    if (after_ && marked_.size() + setup_.thresholds.collection_step_objects <= marked_max &&
        loaded_bytes_ < setup_.memory_bytes / 8)
        return read_page();
    if (marked_.empty()) return end();
    stage_ = stage::waiting;
    poll_.begin();
    position_ = host_.log_position();
    row_ = 0;
    wait({});
}

/// Waits for the peers to report their progress. Asks them again after pauses that double, up to two seconds.
void tombstone_collector::wait(std::chrono::milliseconds waited) {
    using std::chrono::milliseconds;
    thread_check::scope inside(*setup_.threads);
    auto const missing = poll_.missing();
    bool const is_late = waited >= poll_time;
    bool may = host_.may_free_tombstones() &&
               (known_.closed().closing() ? missing.empty() || is_late
                                          : missing.empty() && host_.is_checkpointed(position_, row_));
    if (may) {
        informed_ = poll_.informed();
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
    host_.end_running_turn();
    if (!host_.may_free_tombstones()) return give_up();
    for (std::size_t n = 0; n < setup_.thresholds.collection_step_objects && !marked_.empty(); ++n) {
        auto o = host_.in_memory(*marked_.back().type, marked_.back().key);
        marked_.pop_back();
        if (o && !o->in_turn && has_garbage(*o, {&informed_})) host_.tombstones_are_freed(*o);
    }
    if (!marked_.empty()) return host_.later([this] { sweep(); });
    loaded_bytes_ = 0;
    after_ ? read_page() : end();
}

void tombstone_collector::end() {
    rest(setup_.closing.every);
    look();
}

void tombstone_collector::rest(instant at_most) {
    stage_ = stage::idle;
    marked_ = std::vector<type_and_key>();
    loaded_bytes_ = 0;
    due_ = now() + std::max<instant>(at_most, std::chrono::seconds(1));
    not_before_ = now() + collection_pause;
}

void tombstone_collector::stop() {
    stage_ = stage::stopped;
    timer_->cancel();
}

} // namespace dunlin
