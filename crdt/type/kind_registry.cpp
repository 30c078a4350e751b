#include "kind_registry.hpp"
#include "../bounded_counter.hpp"
#include "../counter.hpp"
#include "../disable_wins_flag.hpp"
#include "../ephemeral.hpp"
#include "../erase_wins.hpp"
#include "../expiry.hpp"
#include "../flag.hpp"
#include "../latest.hpp"
#include "../list.hpp"
#include "../map.hpp"
#include "../set.hpp"
#include "../text.hpp"
#include "later_kind.hpp"
#include "peer_rules.hpp"
#include "struct.hpp"
#include <boost/system/system_error.hpp>

namespace dunlin {

namespace {
/// Removes a leading `<name>` (later_kind.hpp) from `kind`, and returns the name. Empty if there is no such prefix.
std::string_view cut_name(std::string_view& kind) {
    auto end = kind[0] == '<' ? kind.find('>') : kind.npos;
    if (end == kind.npos) return {};
    auto name = kind.substr(1, end - 1);
    if (!name.empty()) kind.remove_prefix(end + 1);
    return name;
}
/// True if `kind` may follow a `<name>` (later_kind.hpp). That is allowed for kinds that a node only has to store and
/// join, but not for kinds that need deadlines, leases, rights or ephemerals.
bool may_stand_behind_a_name(std::string_view kind) {
    return !kind.empty() && std::string_view("RXNVSGWM").find(kind[0]) != std::string_view::npos;
}
} // namespace

std::unique_ptr<type_ops const> later_kind(std::string_view name, std::unique_ptr<type_ops const> behind) {
    if (name.empty() || name.find('>') != name.npos || !may_stand_behind_a_name(behind->kind()))
        throw_bad_struct(
            "a later kind has a name, and stands for a register, a set or a map: see crdt/type/later_kind.hpp");
    // The cast is safe: the object was not created const, and no other code has seen it yet.
    const_cast<std::string&>(behind->kind()).insert(0, "<" + std::string(name) + ">");
    return behind;
}

bool kind_registry::add(std::string_view type, std::string_view name, std::string_view kind_text) {
    if (kind_text.size() > kind_bytes_max || name.empty()) return false;
    auto id = field_id(name, kind_text);
    if (!id && (name != erase_wins::name() || kind_text != "I")) return false;
    if (auto known = find(type, id)) return known->name == name && known->type->kind() == kind_text;
    // A field cannot have a struct as its kind: a struct needs a header in front of it, and a field has none.
    bool is_struct = kind_text.starts_with('{');
    auto made = is_struct || lines_ == lines_max ? nullptr : kind(kind_text);
    if (!made) return false;
    types_[std::string(type)].emplace(id, line{std::string(name), made});
    ++lines_;
    has_secrets_ = has_secrets_ || is_expected_secret(type, id);
    note_retyping(type, name);
    return true;
}

/// Reads a was_line().
void kind_registry::note_retyping(std::string_view type, std::string_view line) {
    constexpr std::string_view head = "dunlin.was R";
    if (!line.starts_with(head)) return;
    line.remove_prefix(head.size() - 1);
    auto const end = line.find(' ', 3);
    if (line.size() < 3 || line[1] < 'a' || line[1] > 'z' || end == line.npos) return;
    auto const old = line.substr(0, 2), now = line.substr(3, end - 3), name = line.substr(end + 1);
    if (now == "C" || now == "A" || (now.size() == 2 && now[0] == 'R' && now != old))
        retypings_[std::string(type)].push_back(
            {std::string(name), std::string(old), std::string(now), field_id(name, old), field_id(name, now)});
}

std::span<kind_registry::retyping const> kind_registry::retypings(std::string_view type) const {
    auto const found = retypings_.find(type);
    return found == retypings_.end() ? std::span<retyping const>() : found->second;
}

bool kind_registry::has_secrets() const { return has_secrets_ || (peers && peers->has_secrets()); }

bool kind_registry::is_secret_at_peers(std::string_view type, std::uint32_t id) const {
    return peers && peers->has_secrets() && peers->is_secret(type, id);
}

kind_registry::line const* kind_registry::find(std::string_view type, std::uint32_t id) const {
    auto t = types_.find(type);
    if (t == types_.end()) return nullptr;
    auto l = t->second.find(id);
    return l == t->second.end() ? nullptr : &l->second;
}

void kind_registry::describe(std::string_view type, std::uint32_t id, described one) {
    auto const rank = [](described const& d) { return std::tie(d.version, d.text, d.is_of_struct); };
    auto const* const known = description(type, id);
    if (known ? rank(*known) >= rank(one) : described_ == lines_max) return;
    try {
        one.field = read_description(one.text);
    } catch (boost::system::system_error const&) { return; } // it has the words of a later release
    described_ += !known;
    has_rules_ = has_rules_ || one.field->has_rules();
    has_secrets_ = has_secrets_ || one.field->is_secret;
    descriptions_[std::string(type)].insert_or_assign(id, std::move(one));
}

void kind_registry::expect_secrets(struct_ops const& type) {
    if (!type.has_secrets()) return;
    for (auto const& m : type.members()) {
        if (m.description && m.description->is_secret) {
            expected_secrets_.emplace(type.name(), m.name);
            has_secrets_ = has_secrets_ || names(type.name(), m.name);
        }
        if (auto const* const inner = m.type->nested()) expect_secrets(*inner);
    }
}

bool kind_registry::is_expected_secret(std::string_view type, std::uint32_t id) const {
    auto const* const known = expected_secrets_.empty() ? nullptr : find(type, id);
    return known && expected_secrets_.contains({std::string(type), known->name});
}

kind_registry::described const* kind_registry::description(std::string_view type, std::uint32_t id) const {
    auto const of_type = descriptions_.find(type);
    if (of_type == descriptions_.end()) return nullptr;
    auto const found = of_type->second.find(id);
    return found == of_type->second.end() ? nullptr : &found->second;
}

bool kind_registry::names(std::string_view type, std::string_view field) const {
    auto t = types_.find(type);
    return t != types_.end() &&
           std::any_of(t->second.begin(), t->second.end(), [&](auto& one) { return one.second.name == field; });
}

/// Unlike kind(), this function does not parse `type`. So the name may contain any character, even a `}`.
type_ops const* kind_registry::object(std::string_view type) {
    auto text = "{" + std::string(type) + "}";
    auto it = kinds_.find(text);
    if (it == kinds_.end()) it = kinds_.emplace(std::move(text), std::make_unique<struct_ops>(std::string(type))).first;
    return it->second.get();
}

type_ops const* kind_registry::kind(std::string_view text) {
    auto rest = text;
    fresh_.clear();
    auto made = parse(rest, 0);
    if (made && rest.empty()) return made;
    // The kind is invalid. Erase what parse() has added, or a peer could fill the memory by sending invalid kinds.
    while (!fresh_.empty()) {
        kinds_.erase(fresh_.back());
        fresh_.pop_back();
    }
    return nullptr;
}

/// The operations for the kind at the start of `kind`, if that kind has no parameter (such as a counter). Else null.
static type_ops const* fixed_type(std::string_view kind, unsigned depth) {
    for (auto type : {&counter::of(), &flag::of(), &disable_wins_flag::of(), &text::of(), &expiry::of()})
        if (kind.starts_with(type->kind())) return type;
    // These two are allowed only at depth 0, that is, not inside a map or a list.
    for (auto type : {&bounded_counter::of(), &erase_wins::of()})
        if (kind.starts_with(type->kind()) && !depth) return type;
    return nullptr;
}

/// Makes the operations for a kind of two letters, such as "Ss" for a set of strings. `letter` names the type, and
/// `value` the kind of its values. Returns null if no such type has this letter.
static std::unique_ptr<type_ops const> make_type_of_values(char letter, char value) {
    auto undeclared = [](auto access) {
        access.is_declared = false;
        return access;
    };
    switch (letter) {
    case 'P':
    case 'R':
    case 'X':
    case 'N':
    case 'V':
        return make_register_ops(undeclared(latest<raw_value>::access(value)), register_view(letter));
    case 'T':
        return std::make_unique<ephemeral_ops>(undeclared(ephemeral<raw_value>::access(value)));
    case 'S':
    case 'G':
        return make_set_ops(letter, value);
    case 'W':
        return make_remove_wins_ops(value);
    case 'L':
        return make_list_ops(value, nullptr);
    default:
        return nullptr;
    }
}

/// Parses a kind with parameters, such as a set or a map, from the start of `rest`. Null if there is no valid one.
std::unique_ptr<type_ops const> kind_registry::make_type(std::string_view& rest, unsigned depth) {
    if (rest.size() < 2) return nullptr;
    char const letter = rest[0], value = rest[1];
    if (letter == '{') {
        auto end = rest.find('}');
        if (end == rest.npos || end == 1) return nullptr;
        std::string name(rest.substr(1, end - 1));
        rest.remove_prefix(end + 1);
        return std::make_unique<struct_ops>(name);
    }
    bool const has_value = value >= 'a' && value <= 'z';
    rest.remove_prefix(has_value ? 2 : 1);
    bool const has_child = letter == (has_value ? 'M' : 'L');
    if (!has_child) return has_value ? make_type_of_values(letter, value) : nullptr;
    auto child = parse(rest, depth + 1);
    if (!child) return nullptr;
    if (letter == 'M') return make_map_ops(value, *child);
    return make_list_ops(0, child);
}

type_ops const* kind_registry::parse(std::string_view& rest, unsigned depth) {
    auto refuse = [&rest]() -> type_ops const* {
        rest = "?";
        return nullptr;
    };
    if (rest.empty() || depth > depth_max) return refuse();
    auto whole = rest;
    auto name = cut_name(rest);
    if (!name.empty() && !may_stand_behind_a_name(rest)) return refuse();
    if (auto type = fixed_type(rest, depth)) {
        rest.remove_prefix(type->kind().size());
        return type;
    }
    auto made = make_type(rest, depth);
    if (!made) return refuse();
    auto [it, is_new] = kinds_.try_emplace(std::string(whole.substr(0, whole.size() - rest.size())));
    if (is_new) {
        it->second = name.empty() ? std::move(made) : later_kind(name, std::move(made));
        fresh_.push_back(it);
    }
    return it->second.get();
}

bool kind_registry::describes(std::string_view type) const { return descriptions_.contains(type); }
bool kind_registry::knows(std::string_view type) const { return types_.contains(type); }

} // namespace dunlin
