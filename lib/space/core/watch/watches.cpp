#include "watches.hpp"
#include "../../../../crdt/json/json_text.hpp"
#include "../../../call/refusal.hpp"
#include "../../features/watch_notifier.hpp"
#include "../../space_body.hpp"
#include "../object/object.hpp"
#include "watch_group.hpp"
#include <boost/asio/post.hpp>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin {

std::string change_json(struct_ops const& type, change_record const& c) {
    std::map<unsigned, std::string const*> names; // in the order of declaration
    for (auto& m : type.members())
        if (m.id && c.members & struct_ops::bit(m.number)) names[m.number] = &m.name;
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

/// A repair ends the watches as a stop does, without an error.
static boost::system::error_code failure_of_watches(space_body& of) {
    bool const has_failed = of.is_shut_out() && of.context().ended() != node_errc::stopped;
    return has_failed ? of.context().ended() : boost::system::error_code();
}

object_watch::object_watch(std::shared_ptr<space_body> space, object* of, object_type* type, when w)
    : space_(std::move(space)), object_(of), type_(type), when_(w), first_(of) {
    if (first_ && when_ == when::saved) {
        if (!space_->turns().in_atomic() && !space_->stopped()) space_->seal();
        if (!space_->log().all_saved()) held_ = space_->known().applied();
        if (held_) space_->log().hurry();
    }
    group_ = space_->features().watches.add(*this, of, type);
    stopped_ = space_->stopped() || space_->is_shut_out();
}

object_watch::~object_watch() {
    thread_check::borrowed_lock const locked(space_->context().threads());
    space_->features().watches.remove(*this, object_, type_);
    cancel();
}

void object_watch::next(change_handler handler) {
    thread_check::scope inside(space_->context().threads());
    if (waiting_) return refuse_call(space_->executor(), std::move(handler), second_next());
    if (auto why = failure_of_watches(*space_)) return refuse_call(space_->executor(), std::move(handler), why);
    waiting_ = std::make_shared<change_handler>(std::move(handler));
    auto slot = boost::asio::get_associated_cancellation_slot(*waiting_);
    if (slot.is_connected())
        slot.assign([this, weak = std::weak_ptr(waiting_)](boost::asio::cancellation_type type) {
            if (!weak.expired() && type != boost::asio::cancellation_type::none) cancel();
        });
    group_->look_at(*this);
}

void object_watch::cancel() {
    thread_check::borrowed_lock const locked(space_->context().threads());
    if (!waiting_) return;
    auto h = std::make_shared<change_handler>(std::move(*waiting_));
    waiting_.reset();
    if (waits.is_linked()) waits.unlink();
    boost::asio::post(space_->executor(), [h] {
        std::move (*h)(boost::system::error_code(boost::asio::error::operation_aborted),
                       std::optional<change_record>());
    });
}

void object_watch::append_json(object const& o, std::string& out) const { group_->append_json(o, out); }

bool object_watch::release(version_vector const& durable) {
    if (held_ && durable.covers(*held_)) held_.reset();
    return !held_;
}

bool object_watch::has_news() const { return first_ ? !held_ : group_->has_news(*this); }

std::optional<change_record> object_watch::take() {
    if (!has_news()) return std::nullopt;
    if (first_) {
        first_ = false;
        bool erased = group_->has_news(*this) && group_->take(*this).erased;
        return change_record{object_->key, struct_ops::all_members, erased, false, dot()};
    }
    return group_->take(*this);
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
    if (auto why = failure_of_watches(*space_)) return refuse_call(space_->executor(), std::move(*h), why);
    boost::asio::post(space_->executor(),
                      [h, c = take()]() mutable { std::move (*h)(boost::system::error_code(), std::move(c)); });
}

} // namespace dunlin
