#include "programs.hpp"
#include "../../../../crdt/type/type_changes.hpp"
#include <boost/system/system_error.hpp>
#include <charconv>

namespace dunlin {

namespace {
std::string lack_name(std::string const& type, std::string const& field, std::string const& kind) {
    return type + "." + field + ":" + kind;
}

/// Cuts the text before the next zero byte off the line.
std::string_view next_part(std::string_view& line) {
    auto const part = line.substr(0, line.find('\0'));
    line.remove_prefix(std::min(part.size() + 1, line.size()));
    return part;
}

constexpr std::string_view was_word = "was "; // before the guard of an earlier type, which the program only converts

/// The rules of an optional hold for its earlier, plain type too. Of other earlier types, only uniqueness does.
void add_lines_of(std::string const& type, struct_ops::member const& m, programs::lines& to) {
    auto const add = [&](std::uint32_t id, std::string const& guard, std::string const& words) {
        to.insert(type + '\0' + std::to_string(id) + '\0' + guard + '\0' + words);
    };
    add(m.id, guard_words(m.rules), words_of(m));
    for (auto const& was : m.rules ? std::span(m.rules->earlier) : std::span<earlier_type const>()) {
        auto const inner = m.description ? m.description->value.without_optional() : logical_type();
        bool const has_rules = inner.kind == was.kind && inner.is_special();
        if (has_rules || !guard_words(m.rules).empty())
            add(field_id(m.name, std::string{'R', was.kind}), std::string(was_word) + guard_words(m.rules),
                has_rules ? inner.text() : "any");
    }
}
} // namespace

std::string words_of(struct_ops::member const& m) {
    constexpr std::size_t text_max = 64 << 10;
    if (!m.description) return words_of_kind(m.type->kind());
    auto text = m.description->text();
    if (text.size() <= text_max) return text;
    return field_description{.is_required = m.description->is_required, .is_secret = m.description->is_secret}.text();
}

// ---- our own program

void programs::on_change(std::function<void()> changed) {
    std::lock_guard const locked(mutex_);
    changed_ = std::move(changed);
}

void programs::announce() {
    std::lock_guard const locked(mutex_);
    if (changed_) changed_();
}

void programs::add(struct_ops const& type, bool is_used) {
    std::lock_guard const locked(mutex_);
    if (!add_struct(type, is_used)) return;
    find_demands();
    if (changed_) changed_();
}

bool programs::add_struct(struct_ops const& type, bool is_used) {
    auto& known = own_[type.name()];
    if (known.is_used && !is_used) return false;
    if (!known.is_used && !known.all.contains(&type)) known.all.clear();
    bool const was_used = std::exchange(known.is_used, is_used);
    bool has_changed = known.all.insert(&type).second;
    if (!has_changed && was_used == is_used) return false;
    for (auto const& m : type.members())
        if (auto const* const below = m.type->nested()) has_changed |= add_struct(*below, is_used);
    return has_changed;
}

struct_ops const* programs::find(std::string const& type) const {
    std::lock_guard const locked(mutex_);
    auto const known = own_.find(type);
    return known == own_.end() || known->second.all.empty() ? nullptr : *known->second.all.begin();
}

programs::lines programs::own_lines() const {
    lines all;
    for (auto const& [name, known] : own_)
        for (auto const* const type : known.all)
            for (auto const& m : type->members())
                if (m.id) add_lines_of(name, m, all);
    return all;
}

programs::lines programs::own() const {
    std::lock_guard const locked(mutex_);
    return own_lines();
}

// ---- the programs of peers

/// Null for the words of a later release.
field_description const* programs::read(std::string_view text) {
    if (auto const known = descriptions_.find(text); known != descriptions_.end()) return known->second.get();
    if (descriptions_.size() == kind_registry::lines_max) return nullptr;
    auto& made = descriptions_[std::string(text)];
    try {
        made = read_description(text);
    } catch (boost::system::system_error const&) { return nullptr; }
    return made.get();
}

void programs::set_peers(std::vector<peer> const& all) {
    std::lock_guard const locked(mutex_);
    peers_.clear();
    for (auto const& one : all)
        for (auto const& line : one.declared) {
            std::string_view rest = line;
            auto const type = next_part(rest), number = next_part(rest), guard = next_part(rest);
            std::uint32_t id = 0;
            std::from_chars(number.data(), number.data() + number.size(), id);
            auto const* const said = id ? read(rest) : nullptr;
            if (!said) continue;
            auto& known = peers_[{std::string(type), id}];
            bool const is_earlier = guard.starts_with(was_word);
            auto const is_same = [&](of_peer const& other) { return other.line == line && other.is_running; };
            if (std::ranges::none_of(known, is_same))
                known.push_back({{said, std::string(guard.substr(is_earlier ? was_word.size() : 0)), one.name},
                                 line,
                                 one.is_running,
                                 is_earlier});
        }
    find_demands();
    ++version_;
}

void programs::find_demands() {
    auto const own = peers_.empty() ? lines() : own_lines();
    bool has_demands = false, has_secrets = false;
    std::set<field_name> secrets;
    for (auto& [field, all] : peers_)
        for (auto& one : all) {
            bool const restricts = !one.guard.empty() || one.said->value.is_special() ||
                                   std::ranges::any_of(one.said->keys, &logical_type::is_special);
            one.is_demand = one.is_running && restricts && !own.contains(one.line);
            has_demands |= one.is_demand;
            has_secrets |= one.said->is_secret;
            if (one.said->is_secret && !own.contains(one.line)) secrets.insert(field);
        }
    set_state(has_demands, has_secrets);
    note_secrets(std::move(secrets));
}

void programs::note_secrets(std::set<field_name> of_peers) const {
    std::lock_guard const locked(secrets_mutex_);
    secrets_of_peers_.erase(this);
    if (!of_peers.empty()) secrets_of_peers_.emplace(this, std::move(of_peers));
    has_secrets_of_peers_ = !secrets_of_peers_.empty();
}

bool programs::is_secret_of_peers(std::string const& type, std::uint32_t id) {
    if (!has_secrets_of_peers()) return false;
    std::lock_guard const locked(secrets_mutex_);
    return std::ranges::any_of(secrets_of_peers_, [&](auto const& one) { return one.second.contains({type, id}); });
}

std::span<programs::of_peer const> programs::peers_of(std::string_view type, std::uint32_t id) const {
    auto const found = peers_.find({std::string(type), id});
    return found == peers_.end() ? std::span<of_peer const>() : found->second;
}

programs::of_peer const* programs::running_with(std::string_view type, std::uint32_t id) const {
    of_peer const* best = nullptr;
    for (auto const& one : peers_of(type, id))
        if (one.is_running && !one.is_earlier && (!best || (one.said->has_rules() && !best->said->has_rules())))
            best = &one;
    return best;
}

std::vector<peer_rules::declaration> programs::demands(std::string_view type, std::uint32_t id) const {
    std::lock_guard const locked(mutex_);
    std::vector<declaration> all;
    for (auto const& one : peers_of(type, id))
        if (one.is_demand) all.push_back({one.said, one.guard, one.member});
    return all;
}

field_description const* programs::description(std::string_view type, std::uint32_t id) const {
    std::lock_guard const locked(mutex_);
    auto const* const found = running_with(type, id);
    return found ? found->said : nullptr;
}

std::string programs::peer_with(std::string_view type, std::uint32_t id) const {
    std::lock_guard const locked(mutex_);
    auto const* const found = running_with(type, id);
    return found ? found->member : "";
}

bool programs::is_secret(std::string_view type, std::uint32_t id) const {
    std::lock_guard const locked(mutex_);
    return std::ranges::any_of(peers_of(type, id), [](of_peer const& one) { return one.said->is_secret; });
}

// ---- fields that were given up

void programs::add_lack(std::string const& type, std::string const& field, std::string const& kind) {
    std::lock_guard const locked(mutex_);
    if (lacking_.try_emplace(lack_name(type, field, kind), type, field_id(field, kind)).second && changed_) changed_();
}

void programs::learn_lack(std::string_view name) {
    unsigned count = 0;
    auto const* const end = std::from_chars(name.data(), name.data() + name.size(), count).ptr;
    name.remove_prefix(std::min(std::size_t(end - name.data()) + 1, name.size()));
    std::lock_guard const locked(mutex_);
    auto& known = lack_counts_[std::string(name)];
    known = std::max(known, count);
}

unsigned programs::lack_count(std::string const& type, std::string const& field, std::string const& kind) const {
    std::lock_guard const locked(mutex_);
    auto const found = lack_counts_.find(lack_name(type, field, kind));
    return found == lack_counts_.end() ? 0 : found->second;
}

/// Two programs that take turns must not add a line at each start. So in the end, their field counts as present.
std::vector<std::string> programs::new_lacks() const {
    constexpr unsigned count_max = 16;
    std::lock_guard const locked(mutex_);
    std::vector<std::string> names;
    if (lacking_.empty() && lack_counts_.empty()) return names;
    std::map<std::string, bool> wanted; // true if the field is given up
    for (auto const& [name, field] : lacking_)
        if (version_ && !running_with(field.first, field.second)) wanted[name] = true;
    for (auto const& [name, known] : own_)
        for (auto const* const type : known.all)
            for (auto const& m : type->members()) wanted[lack_name(name, m.name, m.type->kind())] = false;
    for (auto const& [name, is_given_up] : wanted) {
        auto const count = lack_counts_.contains(name) ? lack_counts_.at(name) : 0;
        if (count < count_max && (count % 2 == 1) != is_given_up)
            names.push_back(std::to_string(count + 1) + " " + name);
    }
    return names;
}

std::vector<std::string> programs::known_lacks() const {
    std::lock_guard const locked(mutex_);
    std::vector<std::string> names;
    for (auto const& [name, count] : lack_counts_) names.push_back(std::to_string(count) + " " + name);
    return names;
}

} // namespace dunlin
