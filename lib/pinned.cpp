#include "pinned.hpp"
#include "../crdt/json/json_text.hpp"
#include "call/any_waiter.hpp"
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

namespace {
void copy_state(type_ops const& type, void const* from, void* to) {
    slot_set used;
    type.each_slot(from, used);
    std::vector<std::uint32_t> slots;
    boost::unordered_flat_map<std::uint32_t, std::uint32_t> indices;
    used.each([&](std::uint32_t s) {
        indices.emplace(s, std::uint32_t(slots.size()));
        slots.push_back(s);
    });
    encoder bytes;
    state_writer out{bytes, indices, nullptr, true};
    type.encode(from, out);
    decoder in(bytes.view());
    state_reader l{in, slots, writers::none, nullptr, 0, true};
    type.decode(to, l);
}
} // namespace

void copy_fields(struct_ops const& type, void const* from, void* to) {
    for (auto& m : type.members()) {
        auto source = static_cast<char const*>(from) + m.offset;
        auto target = static_cast<char*>(to) + m.offset;
        if (m.type->ephemerals() != ephemerals_in::all) copy_state(*m.type, source, target);
        m.type->copy_ephemerals(source, target);
    }
}

pinned::pinned(pinned const& other) : space_(other.space_), object_(other.object_) {
    if (object_) space_->objects().pin(*object_);
}
pinned::~pinned() {
    if (object_) space_->unpin(*object_);
}

std::string const& pinned::key() const { return held().key; }
bool pinned::exists() const { return held().shows(); }
object_type* pinned::held_type() const { return held().type; }
void* pinned::user_struct(bool has_expiry) const {
    auto& o = held();
    if (has_expiry || o.undeclared) o.begin_anew();
    return o.value();
}

bool pinned::synced() const { return not_empty(space_, "ref")->synced(); }
std::string pinned::json() const { return object_json(held()); }
void pinned::erase() const {
    auto& o = held();
    space_->turns().erase(o);
}
std::int64_t pinned::stranded(bounded_counter const& c) const {
    auto& o = held();
    return space_->features().rights.stranded(o, c);
}

void pinned::copy_to(struct_ops const& type, void* to) const {
    auto& o = held();
    space_->seal();
    if (!o.is_over()) copy_fields(type, o.value(), to);
}

call_start<receipt> pinned::spending(bounded_counter& from, std::int64_t n, std::chrono::nanoseconds deadline) const {
    not_empty(object_, "ref");
    return [self = *this, &from, n, deadline](auto who) {
        auto handler = handler_of(std::move(who));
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
