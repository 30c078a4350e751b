#include "past_states.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../core/entries/entry_delta.hpp"
#include "../core/object/object_state.hpp"
#include "../core/object/snapshots.hpp"

namespace dunlin {

using boost::system::system_error;

void past_states::pin(std::uint64_t id) {
    constexpr std::size_t pins_max = 4096;
    tick();
    if (pins_.size() >= pins_max)
        throw system_error(reworded(node_errc::overloaded, "4,096 reports are reading this space; try again later"));
    pins_.try_emplace(id, one_pin{context_.now() + longest_pin});
}

void past_states::tick() {
    std::erase_if(pins_, [this](auto const& one) { return one.second.until <= context_.now(); });
}

void past_states::cut(std::uint64_t id, std::uint32_t writer, std::uint64_t number) {
    auto const it = pins_.find(id);
    if (it == pins_.end() || it->second.cut) return;
    auto& own = it->second;
    if (number && std::exchange(own.writer, writer).value_or(writer) != writer) return unpin(id);
    own.cut = number;
    own.bytes = 0;
    for (auto& [type, key, old] : std::exchange(own.before_cut, {})) keep(own, type, key, std::move(old));
}

void past_states::keep(one_pin& in, std::string const& type, std::string const& key, old_object old) const {
    constexpr std::size_t overhead = 100;
    auto const bytes = key.size() + old.state.size() + overhead;
    if (in.is_too_large || old.number <= in.cut.value_or(0)) return;
    if (!in.cut)
        in.before_cut.emplace_back(type, key, std::move(old));
    else if (!in.types[type].try_emplace(key, std::move(old)).second)
        return;
    in.bytes += bytes;
    if (in.bytes > context_.setup.thresholds.report_bytes) in = {.until = in.until, .is_too_large = true};
}

/// The numbers of two common writers cannot be compared.
void past_states::entry_coming(entry const& e, entry_body const& body) {
    if (pins_.empty() || !is_common(e.writer)) return;
    tick();
    auto const writer = short_hash(e.writer);
    std::erase_if(pins_, [&](auto const& one) { return one.second.writer.value_or(writer) != writer; });
    for (auto& one : pins_) one.second.writer = writer;
    auto const keep_state = [&](object_delta const& one) {
        auto& type = types_.registry.named(one.type);
        std::string const key(one.key);
        auto const lacks_it = [&](auto const& pin) {
            auto const it = pin.second.types.find(type.name);
            return !pin.second.is_too_large && (it == pin.second.types.end() || !it->second.contains(key));
        };
        if (type.name.starts_with("dunlin") || std::ranges::none_of(pins_, lacks_it)) return true;
        rare_path<"report: an old state is kept">();
        auto& o = objects_.open_now(type, key);
        old_object const old{e.number, encoded(o)};
        objects_.unpin(o);
        for (auto& pin : pins_) keep(pin.second, type.name, key, old);
        return true;
    };
    try {
        each_object_delta(body.delta, keep_state);
    } catch (system_error const&) { pins_.clear(); }
}

past_states::one_pin& past_states::sound(std::uint64_t id) {
    auto const it = pins_.find(id);
    if (it != pins_.end() && it->second.is_too_large)
        throw system_error(reworded(node_errc::memory_full,
                                    "more than 64 MiB of objects in the space '" + printable(context_.setup.name) +
                                        "' have changed during this transaction; make it shorter"));
    if (it == pins_.end() || !it->second.cut) throw system_error(node_errc::conflict);
    return it->second;
}

std::string const* past_states::state_of(std::uint64_t id, std::string const& type, std::string const& key) {
    auto const& all = sound(id).types;
    auto const of_type = all.find(type);
    if (of_type == all.end()) return nullptr;
    auto const it = of_type->second.find(key);
    return it == of_type->second.end() ? nullptr : &it->second.state;
}

bool past_states::has_state_of(std::uint64_t id, object const& o) const {
    auto const pin = pins_.find(id);
    if (pin == pins_.end()) return false;
    auto const of_type = pin->second.types.find(o.type()->name);
    return of_type != pin->second.types.end() && of_type->second.contains(o.key);
}

void past_states::each_old(std::uint64_t id, object_type const& type, std::int64_t time_ms,
                           std::function<void(object const&)> const& f) {
    if (!has_changed(id, type.name)) return;
    for (auto& [key, old] : sound(id).types.at(type.name)) {
        if (old.state.empty()) continue;
        if (!old.decoded || old.decoded->made_by() != type.ops)
            old.decoded = decoded(*type.ops, key, old.state, time_ms);
        f(*old.decoded);
    }
}

std::string past_states::encoded(object const& o) const {
    return o.fields().vacant(o.value()) ? std::string() : encode_object(o, context_.table, full_names(context_.table));
}

std::shared_ptr<object const> past_states::at_time(object const& o, std::int64_t time_ms) const {
    return decoded(*o.made_by(), o.key, encode_object(o, o.host().table(), full_names(o.host().table())), time_ms);
}

std::shared_ptr<object const> past_states::decoded(struct_ops const& type, std::string const& key, bytes_view state,
                                                   std::int64_t time_ms) const {
    auto* const made = snapshot_of_state(type, key, state, types_.registry.kinds(), time_ms);
    require(made != nullptr, "the state of an object in memory cannot be read again");
    return {made, [](object* o) { unpin_snapshot(*o); }};
}

} // namespace dunlin
