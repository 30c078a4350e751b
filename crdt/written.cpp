#include "written.hpp"
#include "bytes/value.hpp"
#include <algorithm>
#include <tuple>

namespace dunlin {

namespace {
/// Reads the state of a field (the grammars are in register.hpp, map.hpp and struct.hpp).
class write_finder {
    decoder& in_;
    std::vector<std::uint32_t> const& slots_;
    kind_registry const& kinds_;
    std::size_t const most_;
    std::vector<std::string> path_;

public:
    std::vector<written_value> found;

    write_finder(decoder& in, std::vector<std::uint32_t> const& slots, kind_registry const& kinds, std::size_t most)
        : in_(in), slots_(slots), kinds_(kinds), most_(most) {}

    /// Reads the state of a value of this kind. Returns false if it stops before the end of that state. The caller must
    /// then stop too, because it does not know where the next value begins.
    bool read(std::string_view kind) {
        if (found.size() >= most_) return false;
        // A kind of the form <name>kind is treated as the kind that follows the name (later_kind.hpp).
        if (kind.starts_with('<')) kind.remove_prefix(kind.find('>') + 1);
        switch (kind.front()) {
        case 'R':
        case 'V':
        case 'X':
        case 'N':
        case 'E':
        case 'P':
            return read_register(kind[0], kind[1]);
        case 'M':
            return read_map(kind[1], kind.substr(2));
        case '{':
            return read_struct(kind.substr(1, kind.size() - 2));
        default:
            return false;
        }
    }

private:
    bool read_register(char view, char kind) {
        auto begin = found.size();
        for (auto n = in_.u(); n && in_.ok(); --n) {
            auto index = in_.u();
            auto number = in_.u();
            std::uint64_t stamp = view == 'R' || view == 'P' ? in_.u() : 0;
            auto value = cut_value(in_, kind);
            if (!in_.ok() || index >= slots_.size()) return false;
            found.push_back({path_, dot(slots_[index], number), stamp, kind, std::string(value)});
        }
        show(view, begin);
        return in_.ok();
    }

    /// Marks the write that the register shows. For siblings, marks all writes.
    void show(char view, std::size_t from) {
        auto it = found.begin() + std::ptrdiff_t(from);
        auto is_less = [](auto& a, auto& b) { return std::tie(a.stamp, a.value) < std::tie(b.stamp, b.value); };
        if (it == found.end()) return;
        if (view == 'V')
            std::for_each(it, found.end(), [](auto& w) { w.is_shown = true; });
        else if (view == 'N')
            std::min_element(it, found.end(), is_less)->is_shown = true;
        else
            std::max_element(it, found.end(), is_less)->is_shown = true;
    }

    bool read_map(char key_kind, std::string_view child) {
        for (auto n = in_.u(); n && in_.ok(); --n) {
            path_.push_back(value_to_key(key_kind, cut_value(in_, key_kind)));
            if (!read(child)) return false;
            path_.pop_back();
        }
        return in_.ok();
    }

    /// Each member is stored with its length, so a member that cannot be read is skipped.
    bool read_struct(std::string_view type) {
        for (auto n = in_.u(); n && in_.ok(); --n) {
            auto line = kinds_.find(type, in_.u32());
            decoder member(in_.bytes());
            if (!in_.ok() || !line) continue;
            write_finder below(member, slots_, kinds_, most_ - std::min(most_, found.size()));
            below.path_ = path_;
            below.path_.push_back(line->name);
            below.read(line->type->kind());
            found.insert(found.end(), below.found.begin(), below.found.end());
        }
        return in_.ok();
    }
};
} // namespace

std::vector<written_value> written_in(type_ops const& type, void const* field, kind_registry const& kinds,
                                      std::size_t most) {
    if (type.ephemerals() == ephemerals_in::all) return {}; // an ephemeral field has no stored state
    slot_set used;
    type.each_slot(field, used);
    std::vector<std::uint32_t> slots;
    boost::unordered_flat_map<std::uint32_t, std::uint32_t> indices;
    used.each([&](std::uint32_t slot) {
        indices.emplace(slot, std::uint32_t(slots.size()));
        slots.push_back(slot);
    });
    encoder state;
    state_writer s{state, indices};
    type.encode(field, s);
    decoder in(state.view());
    write_finder reader(in, slots, kinds, most);
    reader.read(type.kind());
    return std::move(reader.found);
}

} // namespace dunlin
