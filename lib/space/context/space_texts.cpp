#include "space_texts.hpp"
#include "../../../net/explain.hpp"
#include "../core/object/object_state.hpp"

namespace dunlin {

std::string writer_text(writer_id const& w) { return "run " + std::to_string(w.run) + " of node " + hex_of(w.node); }

std::string object_text(object_type const& type, std::string_view key) {
    constexpr std::size_t valid_bytes_max = 512;
    if (key.size() <= valid_bytes_max) return type.name + " '" + printable(key) + "'";
    std::size_t shown = 40;
    while (shown && (std::uint8_t(key[shown]) & 0xC0) == 0x80) --shown; // do not cut a UTF-8 character
    return type.name + " '" + printable(key.substr(0, shown)) + "...' (" + std::to_string(key.size()) + " bytes)";
}

/// A text about an entry names its writer, but not its number. So if many entries of a writer have the same problem,
/// they count as one alarm.
std::string alarm_text(action const& a) {
    if (auto x = std::get_if<event::fork_proved>(&a))
        return writer_text(x->writer) +
               " was cloned while it ran, so its changes are ignored; stop one of the two processes";
    if (auto x = std::get_if<event::fork_alarm>(&a))
        return "two different versions of one log entry of " + writer_text(x->writer) +
               " exist, says another node; this node keeps its own. Check whether that process runs twice";
    if (std::get_if<event::own_forged>(&a))
        return "a peer has sent changes under this node's own name that it has not made; look for a clone of this "
               "process, or a forger";
    if (auto x = std::get_if<event::entry_refused>(&a)) return "an entry of " + writer_text(x->writer) + " was refused";
    if (auto x = std::get_if<event::stranger>(&a))
        return "node " + hex_of(x->node) +
               " has another history, so nothing is exchanged with it: it belongs to another cluster, or its data file "
               "is an old copy. Give each cluster a key of its own, or start that node with a new data file";
    return {};
}

} // namespace dunlin
