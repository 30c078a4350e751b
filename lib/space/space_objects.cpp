// How a space finds, loads, pins, evicts and erases its objects.
#include "../../crdt/type/table.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/rare_path.hpp"
#include "../schema/schema.hpp"
#include "space_body.hpp"
#include "space_texts.hpp"
#include <boost/asio/post.hpp>

namespace dunlin {

object* space_body::find(object_type& type, std::string_view key) { return objects_.find(type, key); }

void space_body::pin(object& o) {
    threads().look();
    objects_.pin(o);
}

void space_body::unpin(object& o) {
    threads().look();
    bool is_idle = objects_.unpin(o);
    figures_.changed();
    if (!is_idle) return;
    thread_check::scope inside(threads());
    if (stopped_) return objects_.release(o);
    if (!store_ && !o.watches && o.fields().vacant(o.value())) return objects_.forget(o);
    objects_.release(o);
    make_room();
}

bool space_body::put_rights_back(object& o) {
    if (is_busy() || overloaded()) return false;
    rights_.put_back(o);
    return true;
}

/// Evicts objects until the space is within its memory limit.
void space_body::make_room() {
    if (!store_ || store_error_ || stopped_ || rebuilding() || intake_.first().hides_rows()) return;
    auto others = cold_.received.bytes() + indexes_.bytes();
    bool more = objects_.make_room(setup_.memory_bytes - std::min(setup_.memory_bytes, others));
    if (more && !std::exchange(room_posted_, true))
        post([this] {
            room_posted_ = false;
            make_room();
        });
    deltas_.limit(std::min(setup_.pending_bytes_max(), setup_.thresholds.pending_bytes));
}

void space_body::take_in_again() {
    if (!was_full_ || stopped_ || rebuilding() || overloaded() || indexes_.hold_back() ||
        cold_.received.bytes() > setup_.pending_bytes_max() / 2)
        return;
    was_full_ = false;
    gossip_->room(now(), gossip_.out());
    gossip_.act();
}

object* space_body::local(object_type& type, std::string_view key) {
    thread_check::scope inside(threads());
    auto o = find(type, key);
    if (!o && store_) return nullptr;
    if (!o) o = &objects_.make(type, key);
    pin(*o);
    return o;
}

void space_body::open(object_type& type, std::string key, open_handler handler) {
    thread_check::scope inside(threads());
    auto answer = [&](boost::system::error_code ec, object* o) {
        boost::asio::post(setup_.executor, [h = std::move(handler), ec, o]() mutable { std::move(h)(ec, o); });
    };
    if (auto why = ended()) return answer(why, nullptr);
    if (key.empty() || key.size() > 512 || !is_utf8(key))
        return answer(explained(node_errc::bad_name, object_text(type, key), explained_by_others), nullptr);
    if (rare_path<"open: it waits for the end of a join">(rebuilding())) {
        auto shared = std::make_shared<open_handler>(std::move(handler));
        return after_joining_.push_back([this, &type, key, shared] { open(type, key, std::move(*shared)); });
    }
    ++counts_.opens;
    figures_.changed();
    if (auto o = local(type, key)) {
        if (type.known) return answer({}, o);
        // The program has no struct for this type yet. If it declares one before the handler runs, relocate() moves the
        // pinned object to a new address. So the posted function looks the object up again.
        return boost::asio::post(setup_.executor,
                                 while_alive(weak_from_this(), [this, &type, key, h = std::move(handler)]() mutable {
                                     std::move(h)(boost::system::error_code(), find(type, key));
                                 }));
    }
    // The objects for the schema, the leases and the closings are always pinned, so the check below leaves them out.
    auto own = schema_.get() ? schema_.get()->counted_bytes + leases_.bytes() : 0;
    if (auto o = closer_.get()) own += o->counted_bytes;
    if (objects_.bytes() - own > setup_.memory_bytes && objects_.nothing_is_idle())
        return answer(memory_full(), nullptr);
    if (objects_.load({&type, key}, std::move(handler))) load(type, key);
}

void space_body::begin_load(type_and_key const& name) {
    if (objects_.load(name)) load(*name.type, name.key);
}

void space_body::load(object_type& type, std::string const& key) {
    // The file has failed and may lack changes of this run: an object that is loaded from it would lose them.
    if (store_error_) return post([this, &type, key] { finish_open(type, key, store_errc::reopen_needed, nullptr); });
    if (rare_path<"open: it waits for a write to the row">(rows_.load_after({&type, key}))) {
        if (store_->state() == store_state::disk_full) post([this] { file_full(); });
        return;
    }
    ++counts_.loads;
    auto name = codec_.name_of(type, key);
    name.space = readable_space();
    // The store answers at once if it knows that the object has no row. With `behind`, it reads the file anyway. So if
    // the disk cannot keep up, a program that creates many objects slows down before the space has to refuse changes.
    // At start, this also makes the load finish after that of the schema, which is needed to change an object.
    bool behind = !schema_.get() || store_->half_full() || checkpointer_.is_behind() ||
                  log_.unsaved_bytes() > setup_.log_bytes / 2;
    auto then = [this, &type, name](auto ec, object_state row) { loaded(type, name, ec, std::move(row)); };
    store_->load(std::move(name), answers_.to(std::move(then)), behind);
}

void space_body::file_full() {
    if (stopped_) return;
    auto waiting = rows_.give_up_loading([this](type_and_key const& name) { return objects_.is_awaited(name); });
    for (auto& name : waiting) finish_open(*name.type, name.key, store_errc::disk_full, nullptr);
}

void space_body::loaded(object_type& type, object_name const& name, boost::system::error_code ec, object_state&& row) {
    thread_check::scope inside(threads());
    auto& key = name.key;
    if (rebuilding()) return after_joining_.push_back([this, &type, key] { load(type, key); });
    if (ec) return finish_open(type, key, ec, nullptr);
    if (auto o = find(type, key)) return finish_open(type, key, {}, o);
    if (rows_mislead() && loaded_) return finish_open(type, key, node_errc::object_unknown, nullptr);
    if (row.is == row_presence::damaged) {
        now_unknown(type, key);
        return finish_open(type, key, node_errc::object_unknown, nullptr);
    }
    auto& o = objects_.make(type, key, name.hash);
    std::optional<std::uint64_t> since;
    if (!cold_.complete(o, row, since)) {
        objects_.forget(o);
        now_unknown(type, key);
        return finish_open(type, key, node_errc::object_unknown, nullptr);
    }
    objects_.measure(o);
    if (since) mark_dirty(o, *since);
    // The deadline in a row with deltas may be too early. A watch needs the right one when the object is cold again.
    if (type.may_end && type.watches && !row.deltas.empty()) mark_unsaved(o, log_.next_position());
    if (type.may_end) expiry_sweeper_.loaded(o);
    finish_open(type, key, {}, &o);
}

/// Called when the row of the object cannot be read.
void space_body::now_unknown(object_type& type, std::string const& key) {
    gossip_->want_state();
    indexes_.unknown(type);
    rare_path<"open: a row is damaged">();
    if (cold_.set_unknown({&type, key}, heads_.applied()))
        setup_.alarm("the row of " + object_text(type, key) + " is damaged: it is unknown here until a peer sends it");
}

void space_body::finish_open(object_type& type, std::string const& key, boost::system::error_code ec, object* o) {
    auto waiting = objects_.end_load({&type, key});
    if (!waiting) return;
    if (ec.category() == store_category())
        ec = explained(ec, setup_.file);
    else if (ec == node_errc::object_unknown)
        ec = explained(ec, object_text(type, key), explained_by_others);
    if (o)
        for (std::size_t k = 0; k < waiting->size(); ++k) pin(*o);
    for (auto& h : *waiting) {
        auto call = std::move(h);
        std::move(call)(ec, o);
    }
    if (o) make_room();
    rows_.moved();
}

void space_body::erase(object& o) {
    thread_check::scope inside(threads());
    if (!o.fields().may_erase(o.value()))
        throw boost::system::system_error(node_errc::rights_elsewhere, object_text(*o.type, o.key));
    if (o.fields().holds_sequence(o.value())) changes_sequence();
    o.fields().erase(o.value());
    o.past_kept = true;
}

} // namespace dunlin
