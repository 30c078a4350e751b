#include "cold_objects.hpp"
#include "../../../../net/system/rare_path.hpp"

namespace dunlin {

void cold_objects::clear_deltas() {
    received.clear();
    replayed.clear();
}

void cold_objects::drop_deltas(type_and_key const& name) {
    auto number = codec_.number_of(*name.type);
    received.take(number, name.key);
    replayed.take(number, name.key);
}

bool cold_objects::has_deltas(type_and_key const& name) const {
    auto number = codec_.number_of(*name.type);
    return received.contains(number, name.key) || replayed.contains(number, name.key);
}

std::shared_ptr<object> cold_objects::copy(object_type& type, std::string_view key, object_state const& row) const {
    auto o = codec_.make(type, key);
    if (is_unknown(*o)) return nullptr;
    auto number = codec_.number_of(type);
    bool whole = (row.state.empty() || codec_.decode(*o, row.state)) && codec_.apply(*o, row.deltas) &&
                 codec_.apply(*o, replayed.look(number, key), row.upto) && codec_.apply(*o, received.look(number, key));
    return whole ? o : nullptr;
}

bool cold_objects::complete(object& o, object_state const& row, std::optional<std::uint64_t>& since) {
    if (is_unknown(o)) return false; // its deltas were dropped, so its row is old even if it can be read by now
    auto number = codec_.number_of(*o.type());
    bool whole = (row.state.empty() || codec_.decode(o, row.state)) && codec_.apply(o, row.deltas);
    auto old = replayed.take(number, o.key);
    if (!whole || !codec_.apply(o, old.records, row.upto)) return false;
    if (rare_path<"open: replayed deltas are applied">(!old.records.empty())) since = 0;
    auto recent = received.take(number, o.key);
    if (recent.records.empty()) return true;
    require(codec_.apply(o, recent.records), "deltas that were checked could not be applied");
    rare_path<"open: pending deltas are applied">();
    if (!since) since = recent.since;
    return true;
}

bool cold_objects::set_unknown(type_and_key const& name, version_vector const& needs) {
    drop_deltas(name);
    return unknown_.try_emplace(name, needs).second;
}

bool cold_objects::needs(object_type& type, std::string_view key, dot at) {
    if (!has_unknown()) return false;
    auto it = unknown_.find({&type, std::string(key)});
    if (it == unknown_.end()) return false;
    it->second.see(at);
    return true;
}

bool cold_objects::replace(type_and_key const& name, version_vector const& reach) {
    auto& needs = unknown_.at(name);
    bool is = reach.covers(needs);
    is ? void(unknown_.erase(name)) : needs.join(reach);
    return is;
}

std::vector<type_and_key> cold_objects::with_deltas() const {
    std::vector<type_and_key> names;
    auto add = [&](std::uint64_t, pending_deltas::place const& where) {
        names.push_back({&codec_.type_of(where.type), where.key});
        return true;
    };
    received.each_after(-1, add);
    replayed.each_after(-1, add);
    return names;
}

std::vector<type_and_key> cold_objects::all() const {
    auto names = with_deltas();
    for (auto& [name, needs] : unknown_) names.push_back(name);
    return names;
}

} // namespace dunlin
