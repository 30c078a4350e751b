#include "schema_check.hpp"
#include "../../../../crdt/json/json_text.hpp"
#include "../../../../crdt/type/type_changes.hpp"
#include "shapes.hpp"

namespace dunlin {

namespace {
/// The line to add, in the language of the program.
class advice {
    struct_ops const& type_;
    bool const is_python_ =
        std::ranges::any_of(type_.members(), [](auto const& m) { return m.description && m.description->is_typed; });

    std::string choose(std::string const& python, std::string const& cpp, std::string const& words) const {
        return is_python_ ? python : type_.is_struct() ? cpp : words;
    }
    static std::string annotation_of(logical_type const& value) {
        constexpr std::pair<char const*, char const*> names[] = {
            {"string", "str"},          {"double", "float"},
            {"decimal", "Decimal"},     {"time", "datetime"},
            {"uuid", "UUID"},           {"duration", "timedelta"},
            {"json", "dunlin.Json"},    {"unsigned", "dunlin.UInt"},
            {"digits", "str"},          {"struct", "THE_OLD_DATACLASS"},
            {"vector", "THE_OLD_TUPLE"}};
        if (value.kind == 'a')
            return (value.inside.empty() ? "THE_OLD_TYPE" : annotation_of(value.inside[0])) + " | None";
        auto const* const found = std::ranges::find_if(names, [&](auto const& one) { return value.name == one.first; });
        return found == std::end(names) ? value.name : found->second;
    }

public:
    explicit advice(struct_ops const& type) : type_(type) {}

    std::string drop(std::string const& name) const {
        return choose("dropped=[\"" + name + "\"] to the keywords of the class",
                      "`static constexpr dunlin::dropped_names dropped{\"" + name + "\"};` to the struct",
                      "the field \"dropped\": \"dropped<" + name + ">\" to the type");
    }
    std::string stored_as(std::string const& name) const {
        return choose("= dunlin.field(stored_as=\"" + name + "\")", "dunlin::stored_as<\"" + name + "\", ...>",
                      "as " + name);
    }
    std::string named(std::string const& name) const {
        return choose("class " + type_.name() + "(dunlin.Object, name=\"" + name + "\")",
                      "DUNLIN_OBJECT_AS(\"" + name + "\", ...)", "the name " + name);
    }
    std::string was(logical_type const& old, std::string const& kind) const {
        auto const value = kind_name(kind).substr(std::string_view("latest").size());
        return choose("= dunlin.field(was=" + annotation_of(old) + ")",
                      "dunlin::changed_from" + value.substr(0, value.size() - 1) + ", ...>", "was " + old.name);
    }
    std::string type_name(logical_type const& value, std::string const& kind) const {
        return is_python_ && kind[0] == 'R' && value.kind ? annotation_of(value) : kind_name(kind);
    }
};

field_description declared_by(struct_ops::member const& m) { return *read_description(words_of(m)); }

logical_type value_of(stored_field const& f) {
    bool const is_known = !f.versions.empty() && f.versions.back().field->value.kind;
    return is_known ? f.versions.back().field->value : read_description(words_of_kind(plain_kind(f.kind)))->value;
}

earlier_type const* earlier_type_of(struct_ops::member const& m, std::string const& kind) {
    if (!m.rules || kind.size() != 2 || kind[0] != 'R') return nullptr;
    auto const found = std::ranges::find(m.rules->earlier, kind[1], &earlier_type::kind);
    return found == m.rules->earlier.end() ? nullptr : &*found;
}

class struct_check {
    schema_check const& in_;
    struct_ops const& type_;
    std::vector<hidden_field>& found_;
    stored_type const stored_{in_.lines, in_.prefix + type_.name()};
    advice const write_{type_};

    void refuse(std::string const& field, std::string const& text) {
        found_.push_back({type_.name(), field, json_name(type_.name() + (field.empty() ? "" : ".") + field + text)});
    }
    bool drops(std::string const& name) const { return std::ranges::count(type_.dropped(), name) > 0; }
    bool was_dropped(std::string const& name) const { return stored_.own_fields.contains(dropped_line(name)); }
    bool is_given_up(stored_field const& f) const {
        return drops(f.name) || in_.cluster.lack_count(type_.name(), f.name, f.kind) % 2 == 1;
    }
    /// A space that a later program has begun lacks the fields of an earlier one.
    bool is_new(struct_ops::member const& m) const {
        auto const& kind = m.type->kind();
        auto const succeeds_it = [&](stored_field const& f) {
            return kind[0] == 'R' && f.kind != "Ra" && stored_.own_fields.contains(was_line(m.name, kind[1], f.kind));
        };
        bool const is_earlier = was_dropped(m.name) && !std::ranges::count(stored_.fields, m.name, &stored_field::name);
        return m.id && !stored_.find(m.name, kind) && !is_earlier &&
               !in_.cluster.lack_count(type_.name(), m.name, kind) && std::ranges::none_of(stored_.fields, succeeds_it);
    }

    /// Both are stored, and neither has followed the other. Programs that were apart can cause that.
    bool are_rivals(struct_ops::member const& m, stored_field const& f) const {
        auto const is_retyping = [&](std::string const& line) {
            return line.starts_with("dunlin.was ") && line.ends_with(" " + m.name);
        };
        return stored_.find(m.name, m.type->kind()) && !was_dropped(m.name) &&
               !in_.cluster.lack_count(type_.name(), m.name, m.type->kind()) &&
               !in_.cluster.lack_count(type_.name(), f.name, f.kind) &&
               std::ranges::none_of(stored_.own_fields, is_retyping);
    }

    void check_meaning(struct_ops::member const& m, stored_field const& f) {
        if (f.versions.empty() || std::ranges::count(f.versions, words_of(m), &kind_registry::described::text)) return;
        auto const& last = f.versions.back();
        if (last.is_of_struct != type_.is_struct() && (!m.description || m.description->is_plain())) return;
        auto const now = declared_by(m);
        type_comparison const plain{.are_neighbors = false};
        type_comparison compare{
            [&](std::string const& path) { return drops(m.name + path) || was_dropped(m.name + path); },
            [&](std::string const& name) { return !stored_type(in_.lines, name).fields.empty(); }};
        auto wrong = compare.between(*last.field, now);
        compare.are_neighbors = false;
        for (auto const& one : f.versions)
            if (!wrong && !plain.between(*one.field, *last.field)) wrong = compare.between(*one.field, now);
        if (!wrong) return;
        refuse(m.name, wrong.path + " " + wrong.text + ". " +
                           (wrong.lacks.empty() ? "Declare it as before, and give the new one another name"
                                                : "Keep what is stored, or if nobody needs it, add " +
                                                      write_.drop(m.name + wrong.lacks)));
    }

    void check_other_kind(struct_ops::member const& m, stored_field const& f) {
        auto const& kind = m.type->kind();
        auto const old = value_of(f);
        auto const stored_as = " was stored as " + write_.type_name(old, f.kind);
        if (auto const* const was = earlier_type_of(m, f.kind)) {
            auto const now = kind == "C"   ? logical_type{"int", 'i'}
                             : kind == "A" ? logical_type{"string", 's'}
                                           : declared_by(m).value;
            if (was->is_usual && !f.versions.empty() && !keeps_meaning(old, now))
                refuse(m.name, stored_as + ", which would be misread. Convert it with a function of your own, or give "
                                           "the new field another name");
            return;
        }
        if (is_given_up(f) || stored_.own_fields.contains(done_line(f.name, f.kind))) return;
        // Unlike a single value, these two could not tell their readers of a later write in the earlier type.
        if ((f.kind == "C" || f.kind == "A") && stored_.own_fields.contains(done_line(m.name, kind)))
            return refuse(m.name,
                          " is a " + kind_name(f.kind) +
                              " now, and a backfill has finished that change. Run a version that has this type");
        bool const is_single = f.kind.size() == 2 && f.kind[0] == 'R';
        if (is_single && stored_.own_fields.contains(was_line(m.name, f.kind[1], kind)) && stored_.find(m.name, kind) &&
            !stored_.own_fields.contains(was_line(m.name, kind.back(), f.kind)))
            return refuse(m.name, stored_as + ", and no backfill has converted these values. Until then, keep " +
                                      write_.was(old, f.kind));
        if (!is_new(m) && !are_rivals(m, f)) return;
        if (auto const at = kind.find('{'); at != kind.npos && f.kind.starts_with(kind.substr(0, at + 1)))
            return refuse(m.name, stored_as +
                                      ", and these elements would be hidden. If only their type was renamed, write " +
                                      advice(*m.type->nested()).named(f.kind.substr(at + 1, f.kind.size() - at - 2)) +
                                      ". If nobody needs them, add " + write_.drop(m.name));
        bool const can_convert = is_single && (kind[0] == 'R' || kind == "C" || kind == "A");
        refuse(m.name, stored_as + ", and these values would be hidden. " +
                           (can_convert ? "Declare it with " + write_.was(old, f.kind)
                                        : "Declare it as before, and give the new field another name") +
                           ". If nobody needs them, add " + write_.drop(m.name));
    }

    void check_renames() {
        std::vector<struct_ops::member const*> added;
        for (auto const& m : type_.members())
            if (is_new(m) && !std::ranges::count(stored_.fields, m.name, &stored_field::name)) added.push_back(&m);
        for (auto const& f : stored_.fields) {
            if (added.empty() || is_given_up(f) ||
                std::ranges::count(type_.members(), f.name, &struct_ops::member::name))
                continue;
            auto const alike = std::ranges::find_if(added, [&](auto const* m) { return m->type->kind() == f.kind; });
            auto const& successor = (alike == added.end() ? added.front() : *alike)->name;
            refuse(f.name, " is gone, and " + successor + " is new, so stored values would be hidden. If it is " +
                               successor + " now, declare that with " + write_.stored_as(f.name) + ". Otherwise add " +
                               write_.drop(f.name));
        }
    }

    void check_key() {
        for (auto const& f : stored_.fields)
            if (f.name == type_.key_name() && !is_given_up(f) && !was_dropped(f.name))
                refuse(f.name, " was stored as a field, and would show the key instead. Give the Key another name. If "
                               "nobody needs the stored values, add " +
                                   write_.drop(f.name));
    }

public:
    struct_check(schema_check const& in, struct_ops const& type, std::vector<hidden_field>& found)
        : in_(in), type_(type), found_(found) {}

    bool is_stored() const { return !stored_.fields.empty(); }

    /// Another space may have a different type of the same name.
    bool seems_unrelated() const {
        auto const is_shared = [&](stored_field const& f) {
            return std::ranges::count(type_.members(), f.name, &struct_ops::member::name) > 0;
        };
        return stored_.fields.size() > 1 && std::ranges::none_of(stored_.fields, is_shared);
    }

    void check_fields() {
        for (auto const& m : type_.members())
            for (auto const& f : stored_.fields)
                if (f.name == m.name) f.kind == m.type->kind() ? check_meaning(m, f) : check_other_kind(m, f);
        check_renames();
        check_key();
    }

    void check_name() {
        auto const count = std::size_t(std::ranges::count_if(type_.members(), &struct_ops::member::id));
        for (auto const& name : stored_type_names(in_.lines, in_.prefix)) {
            if (drops(name) || !in_.may_replace(type_, name)) continue;
            stored_type const other(in_.lines, in_.prefix + name);
            auto const shared = std::size_t(std::ranges::count_if(type_.members(), [&](auto const& m) {
                return std::ranges::any_of(other.fields, [&](stored_field const& f) {
                    return f.name == m.name && (f.kind == m.type->kind() || earlier_type_of(m, f.kind));
                });
            }));
            auto const most = std::max(count, other.fields.size());
            if (in_.is_unused ? shared == most && shared >= 3 : 2 * shared > most)
                refuse("", " is new, and resembles the stored type " + name +
                               ", which this program lacks. If it is that type, write " + write_.named(name) +
                               ". Otherwise add " + write_.drop(name));
        }
    }
};

void check_elements(schema_check const& in, struct_ops const& type, std::set<struct_ops const*>& seen,
                    std::vector<hidden_field>& found) {
    for (auto const& m : type.members())
        if (auto const* const below = m.type->nested(); below && seen.insert(below).second) {
            struct_check(in, *below, found).check_fields();
            check_elements(in, *below, seen, found);
        }
}
} // namespace

std::vector<hidden_field> schema_check::of(struct_ops const& type) const {
    std::vector<hidden_field> found;
    struct_check whole(*this, type, found);
    if (is_unused && prefix.empty() && whole.seems_unrelated()) return found;
    whole.is_stored() ? whole.check_fields() : whole.check_name();
    std::set<struct_ops const*> seen;
    if (whole.is_stored() || !is_unused) check_elements(*this, type, seen, found);
    return found;
}

std::string moved_text(struct_ops const& type, std::string const& from, std::string const& to) {
    return json_name(type.name() + " is in the space '" + to + "' now, so its objects in '" + from +
                     "' would be hidden. To move them, add " + advice(type).drop(from) + ", run `dunlin copy ADDRESS " +
                     type.name() + " --from " + from + " --to " + to + "` once, and then erase the old ones");
}

std::string text_of(std::vector<hidden_field> const& all) {
    std::string text;
    for (auto const& one : all) text += (text.empty() ? "" : "\n") + one.advice;
    return text;
}

} // namespace dunlin
