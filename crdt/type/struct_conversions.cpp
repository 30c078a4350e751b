// Members that had another type before (changed_from.hpp). The earlier field is an undeclared one.
//
// A value or a counter *borrows* the converted value: it shows it in memory, and writes nothing. A text needs units
// that edits can name, so a node *seeds* it: it inserts the string, and notes that in a set. If several have done so,
// the greatest seed stays:
//   seed := 8 stamp of the string | writer 24 | 4 n of the first unit | 4 length
#include "../counter.hpp"
#include "../set.hpp"
#include "../text.hpp"
#include "register_ops.hpp"
#include "struct.hpp"

namespace dunlin {

namespace {
std::uint32_t id_of(struct_ops::member const& m, earlier_type const& was) {
    return field_id(m.name, raw_register(was.kind).kind());
}

struct earlier_write {
    earlier_type const* type = nullptr;
    void const* field = nullptr;
    std::uint64_t stamp = 0;

    std::string value() const { return raw_register(type->kind).shown(field); }
    bool is_empty() const { return value() == register_ops::zero_of(type->kind); }
    std::optional<std::string> converted() const { return type && type->forth ? type->forth(value()) : std::nullopt; }
};

earlier_write last_earlier_write(struct_ops::member const& m, undeclared_fields const* others) {
    earlier_write last;
    for (auto const& was : m.rules->earlier) {
        auto const* const found = others ? others->find(id_of(m, was)) : nullptr;
        if (!found || !found->type->live(found->value)) continue;
        auto const stamp = register_ops::stamp(found->value);
        if (!last.type || stamp > last.stamp) last = {&was, found->value, stamp};
    }
    return last;
}

bool is_later_than(earlier_write const& old, void const* field) {
    return old.type && (!register_ops::has_write(field) || old.stamp > register_ops::stamp(field));
}

char letter_of(struct_ops::member const& m) { return m.rules && !m.rules->earlier.empty() ? m.type->kind()[0] : '\0'; }

// ---- texts

struct seed {
    std::uint64_t stamp = 0;
    writer_id by{};
    std::uint32_t first = 0, length = 0;

    auto operator<=>(seed const&) const = default;
    std::string bytes() const {
        encoder out;
        out.u64(stamp);
        for (auto const b : by.node) out.u8(b);
        for (auto const n : {by.run, by.nonce, first, length}) out.u32(n);
        return out.take();
    }
    static seed read(bytes_view bytes) {
        decoder in(bytes);
        seed s{in.u64()};
        for (auto& b : s.by.node) b = in.u8();
        for (auto* const n : {&s.by.run, &s.by.nonce, &s.first, &s.length}) *n = in.u32();
        s.length = std::min<std::uint32_t>(s.length, value_bytes_max);
        return s;
    }
};

/// The greatest comes last.
std::vector<seed> seeds_of(struct_ops::member const& m, undeclared_fields const* others) {
    std::vector<seed> all;
    if (auto const* const found = others ? others->find(field_id(seeds_line(m.name), "Ss")) : nullptr)
        for (auto const one : *static_cast<set<std::string> const*>(found->value)) all.push_back(seed::read(one));
    std::ranges::sort(all);
    return all;
}

bool is_unseeded(earlier_write const& old, std::vector<seed> const& seeds) {
    return old.type && (seeds.empty() || old.stamp > seeds.back().stamp);
}

/// A text without seeds may have been written by a program that did not know of the string.
bool shows_string(earlier_write const& old, std::vector<seed> const& seeds, bool has_text) {
    return is_unseeded(old, seeds) && !(seeds.empty() && has_text);
}

/// For each unit of the seed, its position in the text, or npos if it was erased.
std::vector<std::size_t> places_of(seed const& s, text::version const& now, writers const& table, std::uint32_t self) {
    std::vector<std::size_t> places(s.length, text::npos);
    std::size_t position = 0;
    for (auto const& run : now.part(0, now.size())) {
        auto const first = now.first_entry_of(run.author);
        if (table.id(first ? first.slot() : self) == s.by)
            for (std::uint32_t k = 0; k < run.length; ++k)
                if (run.n + k - s.first < s.length) places[run.n + k - s.first] = position + k;
        position += run.length;
    }
    return places;
}

/// Erases the other seeds. What users have erased from them is erased from the one that stays.
void keep_last_seed(text& t, std::vector<seed> const& seeds, writers const& table, std::uint32_t self) {
    auto const now = t.seen();
    auto const kept = places_of(seeds.back(), now, table, self);
    std::vector<bool> goes(t.size());
    for (auto const& other : std::span(seeds).first(seeds.size() - 1)) {
        auto const places = places_of(other, now, table, self);
        bool const is_same = other.stamp == seeds.back().stamp && places.size() == kept.size();
        for (std::size_t k = 0; k < places.size(); ++k)
            if (auto const at = places[k] != text::npos ? places[k] : is_same ? kept[k] : text::npos; at != text::npos)
                goes[at] = true;
    }
    for (auto end = goes.size(); end > 0;) {
        auto begin = end;
        while (begin > 0 && goes[begin - 1]) --begin;
        if (begin < end) t.erase(begin, end - begin);
        end = begin - (begin > 0);
    }
}

std::string text_of(earlier_write const& old) {
    auto value = old.converted().value_or("");
    return is_utf8(value) ? value : json_name(value);
}
} // namespace

std::optional<std::pair<char, std::string>> earlier_value_in(undeclared_fields const& all, std::string const& name,
                                                             std::string const& kind, std::string_view earlier) {
    field_rules rules;
    for (auto const was : earlier) rules.earlier.push_back({was});
    struct_ops::member const m{name, field_id(name, kind), 0, nullptr, 0, &rules};
    auto const old = last_earlier_write(m, &all);
    auto const* const now = all.find(m.id);
    bool is_shown = old.type;
    if (kind == "A") {
        is_shown = shows_string(old, seeds_of(m, &all), now && now->type->live(now->value));
    } else if (now && kind != "C") {
        is_shown = is_later_than(old, now->value);
    }
    return is_shown ? std::optional(std::pair(old.type->kind, old.value())) : std::nullopt;
}

struct_ops::seeding struct_ops::seeding_of(void const* v) const {
    auto worst = seeding::done;
    for (auto const& m : members_) {
        if (letter_of(m) != 'A') continue;
        auto const seeds = seeds_of(m, unknown(v));
        if (seeds.size() > 1) return seeding::doubled;
        if (is_unseeded(last_earlier_write(m, unknown(v)), seeds)) worst = seeding::missing;
    }
    return worst;
}

void struct_ops::seed_texts(void* v, kind_registry& kinds, writers const& table, std::uint32_t self) const {
    for (auto const& m : members_) {
        if (letter_of(m) != 'A') continue;
        auto& t = *static_cast<text*>(at(v, m.offset));
        auto const old = last_earlier_write(m, unknown(v));
        auto seeds = seeds_of(m, unknown(v));
        if (is_unseeded(old, seeds)) {
            seed made{old.stamp, table.id(self)};
            if (shows_string(old, seeds, !t.empty())) {
                t.clear();
                t.append(text_of(old));
                made.length = std::uint32_t(t.size());
                made.first = t.empty() ? 0 : t.seen().from(0).n;
            }
            seeds.push_back(made);
        } else if (seeds.size() > 1) {
            keep_last_seed(t, seeds, table, self);
        } else {
            continue;
        }
        auto& noted = *static_cast<set<std::string>*>(own_field(v, kinds, seeds_line(m.name), "Ss"));
        for (auto const& other : std::span(seeds).first(seeds.size() - 1)) noted.erase(other.bytes());
        if (!noted.contains(seeds.back().bytes())) noted.insert(seeds.back().bytes());
    }
}

std::optional<std::string> struct_ops::unseeded_text(void const* v, member const& m) const {
    if (letter_of(m) != 'A') return std::nullopt;
    auto const old = last_earlier_write(m, unknown(v));
    bool const has_text = m.type->live(at(v, m.offset));
    return shows_string(old, seeds_of(m, unknown(v)), has_text) ? std::optional(text_of(old)) : std::nullopt;
}

// ---- values and counters

void struct_ops::lend(void const* v, member const& m, void* to) const {
    auto const letter = letter_of(m);
    if (letter != 'R' && letter != 'C') return;
    auto const old = last_earlier_write(m, unknown(v));
    if (letter == 'C') return static_cast<counter*>(to)->borrow(decoder(old.converted().value_or("\x80")).i());
    auto const& ops = *static_cast<register_ops const*>(m.type);
    if (!is_later_than(old, to) || !old.type->forth) return ops.give_back(to);
    auto const value = old.converted();
    if (!value && !old.is_empty()) static_cast<field*>(to)->set_unreadable(true);
    ops.borrow(to, value);
}

/// A snapshot has no schema, so it keeps the marks that it was made with.
void struct_ops::lend_all(void* v) const {
    bool const is_snapshot = head(v).place == header::frozen;
    for (auto const& m : members_) {
        if (!is_snapshot && m.type->kind()[0] == 'R') static_cast<field*>(at(v, m.offset))->set_unreadable(false);
        if (converts_) lend(v, m, at(v, m.offset));
    }
    mark_outdated(v);
}

bool struct_ops::has_earlier_write(void const* v, member const& m) const {
    return letter_of(m) && last_earlier_write(m, unknown(v)).type;
}

/// A value that cannot be converted stays as it is.
void struct_ops::convert(void* v, member const& m, std::optional<std::string> converted) const {
    auto const old = last_earlier_write(m, unknown(v));
    if (!old.type) return;
    auto const letter = letter_of(m);
    auto* const now = at(v, m.offset);
    if (letter == 'A' && is_unseeded(old, seeds_of(m, unknown(v)))) return;
    if (letter == 'C' || (letter == 'R' && is_later_than(old, now))) {
        if (!converted) converted = old.converted();
        if (!converted && !old.is_empty()) return;
        if (letter == 'C') {
            *static_cast<counter*>(now) += decoder(converted.value_or("\x80")).i();
        } else {
            auto const& ops = *static_cast<register_ops const*>(m.type);
            ops.offer(now, converted.value_or(std::string(ops.empty_value())));
            register_ops::yield(now);
        }
    }
    for (auto const& was : m.rules->earlier)
        if (auto const* const found = unknown(v)->find(id_of(m, was))) found->type->erase(found->value);
}

bool struct_ops::has_edited_text(void const* v, kind_registry::retyping const& r) const {
    auto const* const edited = static_cast<text const*>(any_field(v, r.name, r.new_kind));
    earlier_type const was{r.old_kind[1]};
    earlier_write old;
    if (auto const* const string = any_field(v, r.name, r.old_kind); string && register_ops::has_write(string))
        old = {&was, string, register_ops::stamp(string)};
    member const m{r.name, r.new_id, 0, nullptr, 0};
    if (shows_string(old, seeds_of(m, unknown(v)), edited && !edited->empty())) return false;
    return (edited ? edited->str() : "") != (old.type ? old.value() : "");
}

std::optional<std::pair<char, std::string>> struct_ops::earlier_value(void const* v, member const& m) const {
    auto const* const field = at(v, m.offset);
    if (letter_of(m) != 'R' || static_cast<register_body const*>(field)->is_dirty()) return std::nullopt;
    auto const old = last_earlier_write(m, unknown(v));
    return is_later_than(old, field) ? std::optional(std::pair(old.type->kind, old.value())) : std::nullopt;
}

/// Repeats the changes of this turn in the earlier fields, so that older programs see them.
void struct_ops::write_back(void* v) const {
    for (auto const& m : members_) {
        auto const letter = letter_of(m);
        auto* const now = at(v, m.offset);
        bool const is_written = letter == 'R' && register_ops::is_written(now);
        bool const is_reset = letter == 'C'
                                  ? static_cast<counter*>(now)->is_reset()
                                  : letter == 'R' && !is_written && static_cast<register_body*>(now)->is_dirty();
        if ((!is_written && !is_reset) || (is_written && register_ops::yields(now))) continue;
        for (auto const& was : m.rules->earlier) {
            auto const& ops = raw_register(was.kind);
            auto const id = id_of(m, was);
            auto const* const found = unknown(v) ? unknown(v)->find(id) : nullptr;
            if (!found && !head(v).up->schema_has(head(v), name_, id)) continue;
            if (found && is_reset && register_ops::is_written(found->value)) continue; // as in a revert
            if (found && is_written) register_ops::raise_stamp(now, register_ops::stamp(found->value) + 1);
            auto const* const own = static_cast<register_ops const*>(m.type);
            if (auto const value = is_written && was.back ? was.back(own->shown(now)) : std::nullopt) {
                auto* const old = unknown(v, true)->make(id, m.name, ops);
                ops.offer(old, *value);
                register_ops::raise_stamp(old, register_ops::stamp(now) + 1);
            } else if (found && (is_reset || was.back)) {
                ops.erase(found->value);
            }
        }
    }
}

void struct_ops::supersede(void* v, kind_registry const& kinds, kind_registry::line const& now,
                           std::string_view was) const {
    auto const old = std::ranges::find(members_, now.name, &member::name);
    if (old == members_.end() || old->type->kind()[0] != 'R' || !old->type->live(at(v, old->offset))) return;
    if (now.type->kind() == "C" && was.find(old->type->kind()[1]) != was.npos) old->type->erase(at(v, old->offset));
    auto const id = field_id(seeds_line(now.name), "Ss");
    auto const* const line = now.type->kind() == "A" ? kinds.find(name_, id) : nullptr;
    if (!line) return;
    seed empty{register_ops::stamp(at(v, old->offset))};
    empty.by.node.fill(0xFF); // so it wins against a concurrent copy of the string
    auto& noted = *static_cast<set<std::string>*>(unknown(v, true)->make(id, line->name, *line->type));
    noted.clear();
    noted.insert(empty.bytes());
}

struct_ops::member const* struct_ops::successor_of(std::uint32_t id) const {
    for (auto const& m : members_)
        if (letter_of(m))
            for (auto const& was : m.rules->earlier)
                if (id_of(m, was) == id) return &m;
    return nullptr;
}

} // namespace dunlin
