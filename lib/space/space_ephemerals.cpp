// The space's part in exchanging ephemeral values: it implements the calls that ephemeral_exchange.hpp makes.
#include "space_body.hpp"

namespace dunlin {

/// At most this many objects are loaded at a time only to notify watches.
constexpr std::size_t watch_loads_max = 1024;

/// Notifies watches of ephemeral values. A cold object is loaded if its type is watched, because only the object itself
/// shows whether it is erased. One load serves all values that arrive meanwhile. If nothing can be loaded now, or too
/// much is being loaded, the object is reported as not erased.
void space_body::ephemerals_changed(object_type& type, std::string_view key, std::uint64_t members, bool remote) {
    if (auto o = find(type, key)) return note_change(*o, members, remote, dot(), true);
    if (!type.watches) return;
    type_and_key name{&type, std::string(key)};
    auto it = watch_loads_.find(name);
    if (it != watch_loads_.end()) return void(it->second |= members);
    if (rebuilding() || watch_loads_.size() >= watch_loads_max)
        return watches_.note(type, {name.key, members, false, remote, dot(), true}, true);
    watch_loads_.emplace(name, members);
    open(type, name.key, while_running([this, name, remote](boost::system::error_code, object* o) {
             change_record c{name.key, watch_loads_[name], o && !o->shows(), remote, dot(), true};
             watch_loads_.erase(name);
             watches_.note(*name.type, c, true);
             if (o) unpin(*o);
             notify_watches();
         }));
}

void space_body::show_undeclared_ephemerals(object const& o, boost::json::object& out) const {
    ephemerals_.show_undeclared(o, out);
}

void space_body::when_link_is_idle(peer_number p) {
    if (!stopped_) setup_.when_idle ? setup_.when_idle(p) : idle(p);
}

void space_body::idle(peer_number p) {
    if (!stopped_) ephemerals_.idle(p);
}

} // namespace dunlin
