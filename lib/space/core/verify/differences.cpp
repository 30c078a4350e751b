#include "differences.hpp"
#include "../../../../net/explain.hpp"
#include "../object/object_state.hpp"

namespace dunlin {

void differences::add(std::vector<object_digest> const& here, std::vector<object_digest> const& there) {
    auto note = [this](std::string_view type, std::string_view key, kind is) {
        if (count++ < named_max) named.push_back({std::string(type), std::string(key), is});
    };
    std::map<std::pair<std::string_view, std::string_view>, std::uint64_t> unmatched;
    for (auto& o : there) unmatched[{o.type, o.key}] = o.digest;
    for (auto& o : here) {
        auto theirs = unmatched.extract({o.type, o.key});
        if (!theirs || theirs.mapped() != o.digest) note(o.type, o.key, theirs ? kind::content : kind::only_here);
    }
    for (auto& [name, digest] : unmatched) note(name.first, name.second, kind::only_there);
}

std::string differences::alarm_text(std::string_view space, node_id const& peer) const {
    auto text = "This node and node " + hex_of(peer) + " have the same changes, but differ in " +
                std::to_string(count) + (count == 1 ? " object" : " objects") + " of space " + printable(space);
    auto const shown = std::min(named.size(), named_in_alarm);
    for (std::size_t k = 0; k < shown; ++k)
        text += (k ? ", " : ": ") + printable(named[k].type) + " '" + printable(named[k].key) + "' (" +
                text_of(named[k].is) + ")";
    if (count > shown) text += ", and " + std::to_string(count - shown) + " more";
    return text + ". Find the wrong node with `dunlin verify`, and refill it with `dunlin repair`.";
}

char const* text_of(differences::kind k) {
    constexpr char const* texts[] = {"other content", "missing there", "missing here"};
    return texts[std::size_t(k)];
}

char const* text_of(comparison_result::obstacle o) {
    constexpr char const* texts[] = {
        "",
        "The peer does not answer. Look at its alarms. If it runs dunlin 0.1 or 0.2, it cannot compare: update it.",
        "This node cannot read all its objects at the moment. Read its alarms, and try again.",
        "The peer cannot read all its objects at the moment. Read its alarms, and try again.",
        "One of the two nodes lacks changes that the other has. Try again when it has caught up.",
        "The link to the peer has ended. Try again when the nodes are linked."};
    return texts[std::size_t(o)];
}

} // namespace dunlin
