#include "pinned.hpp"
#include "../crdt/json/json_text.hpp"
#include "call/any_waiter.hpp"
#include "space/core/object/snapshots.hpp"
#include "space/features/rights.hpp"
#include "space/space_body.hpp"
#include <boost/json/monotonic_resource.hpp>
#include <boost/json/value.hpp>

namespace dunlin {

std::string object_json(object const& o) {
    unsigned char memory[4096]; // avoids allocations for most objects: many are converted each second
    boost::json::monotonic_resource there(memory, sizeof memory);
    boost::json::value v(&there);
    if (o.is_over()) { // an expired object is shown as empty
        std::unique_ptr<object, void (*)(object*)> nothing(object::make(o.host, *o.type, o.key), object::destroy);
        nothing->fields().to_json(nothing->value(), v);
        return json_text(v);
    }
    o.fields().to_json(o.value(), v);
    o.host.show_undeclared_ephemerals(o, v.as_object());
    return json_text(v);
}

void copy_fields(struct_ops const& type, void const* from, void* to) {
    for (auto& m : type.members()) {
        auto source = static_cast<char const*>(from) + m.offset;
        auto target = static_cast<char*>(to) + m.offset;
        if (m.type->ephemerals() != ephemerals_in::all) copy_field(*m.type, source, target);
        type.lend(from, m, target);
        m.type->copy_ephemerals(source, target);
    }
}

pinned::pinned(pinned const& other) : space_(other.space_), object_(other.object_) {
    if (object_) space_ ? space_->objects().pin(*object_) : void(++object_->pins);
}
pinned::~pinned() {
    if (object_) space_ ? space_->unpin(*object_) : unpin_snapshot(*object_);
}

std::string const& pinned::key() const { return held().key; }
bool pinned::exists() const { return held().shows() || !space_; }
object_type* pinned::held_type() const { return held().type; }
void* pinned::user_struct(bool has_expiry) const {
    auto& o = held();
    if (has_expiry || o.undeclared) o.prepare();
    return o.value();
}

std::shared_ptr<space_body> const& pinned::own_space() const {
    held();
    if (!space_) refuse_change_of_snapshot();
    return space_;
}

pinned pinned::frozen() const {
    auto& o = held();
    if (!space_) return *this;
    if (space_->is_shut_out()) throw boost::system::system_error(space_->context().ended());
    o.prepare();
    if (o.in_turn) space_->seal();
    if (!o.shows()) throw_not_found(o.type->name, o.key);
    return {nullptr, read_snapshot(*o.made_by, o.key, snapshot_bytes(o), o.now_ms())};
}

bool pinned::synced() const { return is_frozen() || not_empty(space_, "ref")->synced(); }
std::string pinned::json() const { return object_json(held()); }
void pinned::erase() const {
    auto& o = held();
    own_space()->turns().erase(o);
}
std::int64_t pinned::stranded(bounded_counter const& c) const {
    auto& o = held();
    return own_space()->features().rights.stranded(o, c);
}

void pinned::copy_to(struct_ops const& type, void* to) const {
    auto& o = held();
    if (o.undeclared) o.prepare();
    if (space_) space_->seal();
    if (!o.is_over()) copy_fields(type, o.value(), to);
}

call_start<receipt> pinned::spending(bounded_counter& from, std::int64_t n, std::chrono::nanoseconds deadline) const {
    own_space();
    return [self = *this, &from, n, deadline](auto who) {
        auto handler = handler_of(std::move(who), self.space_->executor());
        auto slot = boost::asio::get_associated_cancellation_slot(handler);
        auto spent = [space = std::weak_ptr(self.space_), h = std::move(handler)](boost::system::error_code ec,
                                                                                  dot at) mutable {
            std::move(h)(ec, at ? receipt(space.lock(), at) : receipt::undone(space.lock()));
        };
        self.space_->features().rights.spend(*self.object_, from, n, deadline,
                                             boost::asio::bind_cancellation_slot(slot, std::move(spent)));
    };
}

} // namespace dunlin
