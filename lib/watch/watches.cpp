#include "watches.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../net/system/rare_path.hpp"
#include "../call/refusal.hpp"
#include "../object/object.hpp"
#include "../space/space_body.hpp"
#include "watch_group.hpp"
#include <boost/asio/post.hpp>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin {

std::string change_json(struct_ops const& type, change_record const& c) {
    std::map<unsigned, std::string const*> names; // in the order of declaration
    for (auto& m : type.members())
        if (c.members & struct_ops::bit(m.number)) names[m.number] = &m.name;
    boost::json::object out;
    out["type"] = type.name();
    if (c.key.empty())
        out["key"] = nullptr;
    else
        out["key"] = c.key;
    auto& touched = out["touched"].emplace_array();
    for (auto& [number, name] : names) touched.emplace_back(*name);
    out["erased"] = c.erased;
    out["remote"] = c.remote;
    return json_text(std::move(out));
}

object_watch::object_watch(std::shared_ptr<space_body> space, object* of, object_type* type, when w)
    : space_(std::move(space)), object_(of), type_(type), when_(w), first_(of) {
    if (first_ && when_ == when::saved) {
        if (!space_->in_atomic() && !space_->stopped()) space_->seal();
        if (!space_->all_saved()) held_ = space_->applied();
    }
    group_ = space_->add_watch(*this, of, type);
    stopped_ = space_->stopped();
}

object_watch::~object_watch() {
    space_->remove_watch(*this, object_, type_);
    cancel();
}

void object_watch::next(change_handler handler) {
    thread_check::scope inside(space_->threads());
    if (waiting_) return refuse_call(space_->executor(), std::move(handler), second_next());
    waiting_ = std::make_shared<change_handler>(std::move(handler));
    auto slot = boost::asio::get_associated_cancellation_slot(*waiting_);
    if (slot.is_connected())
        slot.assign([this, weak = std::weak_ptr(waiting_)](boost::asio::cancellation_type type) {
            if (!weak.expired() && type != boost::asio::cancellation_type::none) cancel();
        });
    group_->look_at(*this);
}

void object_watch::cancel() {
    if (!waiting_) return;
    auto h = std::make_shared<change_handler>(std::move(*waiting_));
    waiting_.reset();
    if (waits.is_linked()) waits.unlink();
    boost::asio::post(space_->executor(), [h] {
        std::move (*h)(boost::system::error_code(boost::asio::error::operation_aborted),
                       std::optional<change_record>());
    });
}

void object_watch::join(change_record& to, change_record const& c) {
    to.members |= c.members;
    // For one object, the later change decides whether it is erased. A record without a key covers several objects, and
    // stays marked if any of them was erased. An ephemeral creates no object.
    to.erased = c.erased || (to.erased && (to.key.empty() || c.ephemeral));
    to.ephemeral = to.ephemeral && c.ephemeral;
    to.remote |= c.remote;
    if (c.last) to.last = c.last;
}

/// Adds a change to the record of its key. If there are too many keys, the change goes into one record without a key.
/// The user can then find changed objects by listing them, but not erased objects. So the limit is higher for the keys
/// of erased objects.
void changes_by_key::add(change_record const& c, thresholds const& t) {
    auto most = t.watch_keys + (c.erased ? 1 + 16 * t.watch_keys : 0);
    bool fits = records_.size() < most || records_.contains(c.key);
    auto [it, fresh] = records_.try_emplace(fits ? c.key : std::string(), c);
    if (rare_path<"watch: a change is reported without its key">(!fits)) it->second.key.clear();
    if (!fresh) object_watch::join(it->second, c);
}

/// A change that needs no save still waits behind the unsaved ones, because the last change of an object decides
/// whether it is reported as erased.
void object_watch::note(change_record c, bool saved) {
    if (c.ephemeral && when_ == when::saved) return;
    bool needs_save = when_ == when::saved && !saved && c.last;
    if (!needs_save && unsaved_.empty()) return ready_.add(c, space_->thresholds());
    bool is_new = needs_save && (unsaved_.empty() || !unsaved_.back().entries.covers(c.last));
    if (is_new && unsaved_.size() < unsaved_max) unsaved_.emplace_back();
    if (is_new) unsaved_.back().entries.add(c.last);
    unsaved_.back().changes.add(c, space_->thresholds());
}

void object_watch::saved(version_vector const& durable) {
    if (held_ && durable.covers(*held_)) held_.reset();
    for (; !unsaved_.empty(); unsaved_.pop_front()) {
        auto& [entries, changes] = unsaved_.front();
        if (!std::all_of(entries.begin(), entries.end(), [&](dot d) { return durable.covers(d); })) break;
        for (auto& [key, c] : changes) ready_.add(c, space_->thresholds());
    }
    if (waits.is_linked() && has_news()) group_->look_at(*this);
}

std::optional<change_record> object_watch::take() {
    if (!has_news()) return std::nullopt;
    if (first_) {
        first_ = false;
        bool erased = !ready_.empty() && ready_.take().erased;
        return change_record{object_->key, ~std::uint64_t(0) >> 1, erased, false, dot()};
    }
    return ready_.take();
}

void object_watch::deliver() {
    auto h = std::move(*waiting_);
    waiting_.reset();
    auto c = take();
    std::move(h)(boost::system::error_code(), std::move(c));
}

/// Stops the watch, and posts the waiting handler. The posted function owns the handler. So if the executor never runs
/// again, it destroys the handler, and with it the coroutine that owns this watch.
void object_watch::stop() {
    stopped_ = true;
    if (!waiting_) return;
    auto h = std::make_shared<change_handler>(std::move(*waiting_));
    waiting_.reset();
    if (waits.is_linked()) waits.unlink();
    boost::asio::post(space_->executor(),
                      [h, c = take()]() mutable { std::move (*h)(boost::system::error_code(), std::move(c)); });
}

} // namespace dunlin
