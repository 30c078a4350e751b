#include "space_texts.hpp"
#include "../../../net/explain.hpp"
#include "../core/object/object_state.hpp"

namespace dunlin {

std::string writer_text(writer_id const& w) { return "run " + std::to_string(w.run) + " of node " + hex_of(w.node); }

std::string object_text(object_type const& type, std::string_view key) {
    return type.name + " '" + printable(key) + "'";
}

/// A text about an entry names its writer, but not its number. So if many entries of a writer have the same problem,
/// they count as one alarm.
std::string alarm_text(action const& a) {
    if (auto x = std::get_if<event::fork_proved>(&a))
        return writer_text(x->writer) +
               " was cloned while it ran: its entries are no longer taken; stop one of the two";
    if (auto x = std::get_if<event::fork_alarm>(&a))
        return "two contents of one entry of " + writer_text(x->writer) + " are told by a third node; ours stays";
    if (std::get_if<event::own_forged>(&a))
        return "entries were told under this node's own name that it has not made: a forgery, or a clone of this "
               "process";
    if (auto x = std::get_if<event::entry_refused>(&a)) return "an entry of " + writer_text(x->writer) + " was refused";
    if (auto x = std::get_if<event::too_old>(&a))
        return "node " + hex_of(x->node) +
               " runs a release that is too old for what is stored here, and is sent nothing; update it";
    if (auto x = std::get_if<event::stranger>(&a))
        return "node " + hex_of(x->node) +
               " has another history: it belongs to another cluster, or its data file is an old copy; nothing is "
               "exchanged "
               "with it; give each cluster a key of its own, or start that node with a new data file";
    return {};
}

} // namespace dunlin
