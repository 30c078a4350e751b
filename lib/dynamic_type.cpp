#include "dynamic_type.hpp"
#include "../crdt/json/parse_json.hpp"
#include "../crdt/latest.hpp"
#include "../crdt/list.hpp"
#include "../crdt/map.hpp"
#include "../crdt/transactional.hpp"
#include "../crdt/tree_shape.hpp"
#include "../crdt/type/description_reader.hpp"
#include "../crdt/type/index_values.hpp"
#include "../crdt/type/kept_members.hpp"
#include "../crdt/type/register_ops.hpp"
#include "../crdt/type/shown_value.hpp"
#include "../crdt/type/type_changes.hpp"
#include "../net/explain.hpp"
#include "error.hpp"
#include <boost/json/value.hpp>
#include <mutex>
#include <set>

namespace dunlin {

namespace {
constexpr std::size_t declared_name_max = 250;

/// Owns all forms. It is never destroyed, because objects may outlive static variables.
class form_store {
public:
    static form_store& one() {
        static auto* const store = new form_store;
        return *store;
    }

    std::mutex mutex;

    /// `identity` is the same only for equal forms. `make` fills in the operations.
    template <class Make> field_form const& find(std::string const& identity, Make make) {
        constexpr std::size_t forms_max = 65'536;
        if (auto const it = forms_.find(identity); it != forms_.end()) return it->second;
        if (forms_.size() == forms_max) throw_bad_struct("a process may declare at most 65,536 types at run time");
        field_form form = make();
        if (form.members.empty()) {
            auto& blank = blanks_.emplace_back(form.ops->size() / sizeof(std::uint64_t) + 1);
            form.ops->make(blank.data());
            form.blank = blank.data();
        }
        return forms_.emplace(identity, std::move(form)).first->second;
    }
    type_ops const* keep(std::unique_ptr<type_ops const> ops) { return ops_.emplace_back(std::move(ops)).get(); }
    field_rules const* keep(std::string const& identity, field_rules rules) {
        return &rules_.try_emplace(identity, std::move(rules)).first->second;
    }
    type_ops const* of_kind(std::string const& kind) { return kinds_.kind(kind); }

private:
    std::map<std::string, field_form> forms_;
    std::vector<std::unique_ptr<type_ops const>> ops_;
    std::vector<std::vector<std::uint64_t>> blanks_;
    std::map<std::string, field_rules> rules_;
    kind_registry kinds_;
};

std::string identity_of(field_form const& form) { return std::to_string(reinterpret_cast<std::uintptr_t>(&form)); }

bool has_member(std::vector<field_form::member> const& all, char const* kind) {
    return std::ranges::any_of(all, [&](auto const& m) { return m.form->ops->kind() == kind; });
}

using letters = std::initializer_list<std::pair<std::string_view, char>>;
char letter_of(std::string_view name, letters all) {
    auto const* const found = std::ranges::find(all, name, &letters::value_type::first);
    return found == all.end() ? '\0' : found->second;
}

field_form const& struct_form(std::string const& name, std::vector<field_declaration> const& fields,
                              std::vector<dynamic_type> const& structs);

/// Reads the type of one field, such as "map<string, counter>" or "int = 5".
class form_reader : description_reader {
public:
    form_reader(std::string_view text, std::vector<dynamic_type> const& structs, std::string where, bool is_typed)
        : description_reader(text, std::move(where)), structs_(structs), said_{.is_typed = is_typed} {}

    /// The result lacks its name and its offset.
    field_form::member read() {
        auto const whole = rest_;
        bool is_indexed = word() == "indexed" && take('<');
        if (!is_indexed) rest_ = whole;
        auto const& form = field(0);
        if (is_indexed) expect('>');
        field_form::member made{{}, 0, &form, is_indexed};
        read_rules(made);
        is_indexed = made.is_indexed;
        if (default_) fail("only a field with one value can have a default");
        if (is_indexed && !index_kind(*form.ops))
            fail(
                "only a counter, a flag, one number, string or time, an optional one, or a set of them can be indexed");
        if (form.members.empty() && form.ops->kind().size() > kind_registry::kind_bytes_max)
            fail("its type is too long");
        if (!form.members.empty()) return made;
        complete_description(said_, where(), *form.ops, made.rules);
        if (auto const problem = form.has_default ? said_.value.problem_with(
                                                        static_cast<register_ops const*>(form.ops)->empty_value(), true)
                                                  : "";
            !problem.empty())
            fail("its default " + problem); // a default of zero is none for the register
        made.is_checked = said_.is_typed ? said_.value.has_limits() : said_.value.is_special();
        made.is_needed = std::string_view("RXN").find(form.ops->kind()[0]) != std::string_view::npos &&
                         (said_.has_factory || (said_.is_required && !said_.value.choices.empty()));
        made.has_members = has_members(said_.value);
        made.description = std::make_shared<field_description>(said_);
        return made;
    }

private:
    std::vector<dynamic_type> const& structs_;
    field_description said_;
    form_store& store_ = form_store::one();

    /// The words behind the type.
    void read_rules(field_form::member& of) {
        field_rules rules;
        encoder identity;
        auto const& form = *of.form;
        for (take(','); !rest_.empty(); take(',')) {
            if (take_rule(said_)) continue;
            auto const next = word();
            if (next == "unique")
                rules.is_unique = true;
            else if (next == "cascade" || next == "set_none" || next == "protect")
                std::tie(rules.cascade_from, rules.with_target) =
                    std::pair(word(), next == "cascade"   ? on_erase::cascade
                                      : next == "protect" ? on_erase::protect
                                                          : on_erase::set_none);
            else if (next == "ignore_case")
                rules.ignores_case = true;
            else if (next == "unique_with")
                rules.add_partners(word());
            else if (next == "paired")
                rules.is_paired = true;
            else if (next == "searchable")
                rules.is_searchable = true;
            else if (next == "as")
                of.stored_name = word();
            else if (next == "was" || next == "was_raw")
                rules.earlier.push_back(earlier(form, next == "was", identity));
            else if (next == "was_alike")
                require_same_meaning(value(), form);
            else
                fail("its type has unexpected text after its end");
        }
        bool const has_rules =
            rules.is_guarded() || !rules.earlier.empty() || rules.ignores_case || rules.is_searchable;
        if (!form.members.empty() && (has_rules || said_.has_rules()))
            fail("a struct has no rules; give them to its fields");
        if (!has_rules) return;
        if (!rules.cascade_from.empty() && said_.value.without_optional().kind != 's')
            fail("a reference is a string, or an optional one");
        rules.is_set = !rules.cascade_from.empty() && form.ops->kind() == "Ss";
        of.is_indexed = of.is_indexed || rules.is_set;
        if (rules.is_guarded()) {
            of.is_indexed = true;
            of.form = &store_.find("guarded " + identity_of(form), [&] {
                auto guarded = form;
                guarded.is_guarded = true;
                return guarded;
            });
        }
        identity.bytes((rules.is_unique ? "+" : "-") + rules.cascade_from + rules.name_words());
        identity.raw(
            std::string{char(rules.with_target), char(rules.is_paired), char(rules.is_searchable), char(rules.is_set)});
        of.rules = store_.keep(identity.take(), std::move(rules));
    }
    void require_same_meaning(logical_type const& was, field_form const& now) const {
        auto const& kind = now.ops->kind();
        if (keeps_meaning(was, kind == "C"   ? logical_type{"int", 'i'}
                               : kind == "A" ? logical_type{"string", 's'}
                                             : said_.value))
            return;
        fail("it would misread the values of its earlier type, " + was.text() + "; " +
             (was.kind == now.value_kind ? "" : "convert them with a function of your own, or ") +
             "give the new field another name");
    }
    earlier_type earlier(field_form const& now, bool converts, encoder& identity) {
        auto const was = value();
        identity.bytes(was.kind + was.sample());
        identity.bytes(converts ? now.ops->kind() + said_.value.sample() : "");
        if (!converts) return {was.kind};
        require_same_meaning(was, now);
        char const kind = now.ops->kind() == "A" ? 's' : now.value_kind;
        return {was.kind, usual_conversion(was.kind, kind, said_.value.sample()),
                usual_conversion(kind, was.kind, was.sample()), true};
    }
    std::string take_default(logical_type const& of) {
        auto const text = *std::exchange(default_, std::nullopt);
        boost::system::error_code failed;
        auto const json = parse_json(text, failed);
        std::string problem = "'" + printable(text) + "' is not valid JSON; a string needs quotes";
        auto bytes = failed ? std::nullopt : value_from_json(of.kind, of.normalized(json), {of.sample()}, problem);
        if (!bytes) fail("its default: " + problem);
        return std::move(*bytes);
    }
    bool is_at_value() {
        auto const from = rest_;
        logical_type const next{word()};
        rest_ = from;
        // A struct may have a name such as `date`.
        bool const is_struct =
            next.basic_name() != next.name && std::ranges::count(structs_, next.name, &dynamic_type::name);
        return kind_of_logical_type(next.name) && !is_struct;
    }

    field_form const& simple(std::string const& name, std::string const& kind) {
        return store_.find(name, [&] {
            auto const* const ops = store_.of_kind(kind);
            return field_form{name, ops, kind.size() > 1 ? kind[1] : shown_kind(*ops)};
        });
    }
    field_form const& a_register(std::string const& view, char letter, logical_type const& of, unsigned depth) {
        if (letter != 'R' && (of.kind == 'v' || of.kind == 'a' || of.name == "vector"))
            fail("a " + of.name + " has no order");
        auto const name = view + "<" + of.basic_name() + ">";
        said_.value = of;
        auto const empty = default_ && !depth ? std::optional(take_default(of)) : std::nullopt;
        return store_.find(empty ? name + " = " + *empty : name, [&] {
            auto access = latest<raw_value>::access(of.kind);
            access.is_declared = false;
            access.is_time = of.basic_name() == "time";
            auto ops = empty ? make_register_ops(access, register_view(letter), *empty)
                             : make_register_ops(access, register_view(letter));
            field_form made{name, store_.keep(std::move(ops)), access.kind};
            made.has_default = empty.has_value();
            return made;
        });
    }
    field_form const& an_ephemeral() {
        said_.value = value();
        return simple("ephemeral<" + said_.value.basic_name() + ">", {'T', said_.value.kind});
    }
    field_form const& a_presence() {
        said_.keys.push_back({"string", 's'});
        said_.value = value();
        auto const name = "<" + said_.value.basic_name() + ">";
        auto const& child = simple("present" + name, {'P', said_.value.kind});
        return store_.find("presence" + name, [&] {
            return field_form{"presence" + name, store_.keep(make_map_ops('s', *child.ops)), 's', &child};
        });
    }
    field_form const& a_set() {
        auto const of = value();
        auto const policy = take(',') ? word() : "add_wins";
        auto const letter = letter_of(policy, {{"add_wins", 'S'}, {"grow_only", 'G'}, {"remove_wins", 'W'}});
        if (!letter) fail("'" + printable(policy) + "' is not a set policy; use add_wins, remove_wins or grow_only");
        said_.value = of;
        return simple("set<" + of.basic_name() + (letter == 'S' ? "" : ", " + policy) + ">", {letter, of.kind});
    }
    field_form const& element(unsigned depth) {
        auto const& child = field(depth + 1);
        if (child.ops->kind() == "B" || has_member(child.members, "B"))
            fail("a bounded_counter cannot be in a map or a list; give it an object of its own");
        return child;
    }
    field_form const& a_list(unsigned depth) {
        if (is_at_value()) {
            auto const of = value();
            said_.value = of;
            return simple("list<" + of.basic_name() + ">", {'L', of.kind});
        }
        auto const& child = element(depth);
        return store_.find("list " + identity_of(child), [&] {
            return field_form{"list<" + child.name + ">", store_.keep(make_list_ops(0, child.ops)), 0, &child};
        });
    }
    field_form const& a_map(unsigned depth) {
        auto const key = value();
        said_.keys.push_back(key);
        expect(',');
        return map_of(key, element(depth));
    }
    /// As in crdt/tree.hpp. The rules of the values belong to the member `values`.
    field_form const& a_tree(unsigned depth) {
        auto const from = rest_;
        auto const outer = said_;
        auto const& value = element(depth + 2);
        std::vector<field_declaration> parts{
            {"edges", "map<string, set<string>>"},
            {"order", "map<string, flag>"},
            {"values", "map<string, " + std::string(from.substr(0, from.size() - rest_.size())) + ">"}};
        if (outer.is_typed) parts.push_back({"", "typed"});
        said_ = outer;
        said_.keys.push_back({"string", 's'});
        return map_of(said_.keys.back(), struct_form(tree_shape::struct_name(*value.ops), parts, structs_));
    }
    field_form const& map_of(logical_type const& key, field_form const& child) {
        return store_.find("map " + key.basic_name() + " " + identity_of(child), [&] {
            auto const kind = key.kind;
            return field_form{"map<" + key.basic_name() + ", " + child.name + ">",
                              store_.keep(make_map_ops(kind, *child.ops)), kind, &child};
        });
    }

    field_form const& field(unsigned depth) {
        if (depth == depth_max) fail("its type is nested too deeply");
        auto const from = rest_;
        auto const name = word();
        if (auto const known = std::ranges::find(structs_, name, &dynamic_type::name); known != structs_.end())
            return known->form();
        if (kind_of_logical_type(name)) {
            rest_ = from;
            return a_register("latest", 'R', value(), depth);
        }
        if (auto const letter = letter_of(
                name,
                {{"counter", 'C'}, {"bounded_counter", 'B'}, {"flag", 'F'}, {"disable_wins_flag", 'D'}, {"text", 'A'}}))
            return simple(name, {letter});
        if (name == "expiry") return simple(name, "Ei");
        auto const view = letter_of(name, {{"latest", 'R'}, {"maximum", 'X'}, {"minimum", 'N'}});
        if (!view && name != "set" && name != "list" && name != "map" && name != "ephemeral" && name != "presence" &&
            name != "tree")
            fail("'" + printable(name) +
                 "' is not a valid type here; use counter, bounded_counter, flag, text, expiry, a value such as int or "
                 "string, maximum<int>, set<string>, list<string>, map<string, counter>, or a struct that was declared "
                 "before");
        expect('<');
        auto const& form = view                  ? a_register(name, view, value(), depth)
                           : name == "set"       ? a_set()
                           : name == "list"      ? a_list(depth)
                           : name == "ephemeral" ? an_ephemeral()
                           : name == "presence"  ? a_presence()
                           : name == "tree"      ? a_tree(depth)
                                                 : a_map(depth);
        expect('>');
        return form;
    }
};

unsigned depth_of(field_form const& form) {
    unsigned below = form.child ? depth_of(*form.child) : 0;
    for (auto const& m : form.members) below = std::max(below, depth_of(*m.form));
    return below + 1;
}

/// The description of the keys. Empty if it declares a field.
std::string key_words_in(field_declaration const& f) {
    return f.type == "key<int>"        ? "digits"
           : f.type == "key<sequence>" ? "digits sequence"
           : f.type == "key<uuid>"     ? "uuid"
                                       : "";
}
bool is_dropped(field_declaration const& f) { return f.type.starts_with("dropped<") && f.type.ends_with('>'); }
bool is_key_name(field_declaration const& f) { return f.type == "key_name"; }
bool is_key(field_declaration const& f) { return !key_words_in(f).empty(); }

/// As in a C++ struct, the members of a nested struct become members of the outer one.
std::vector<field_form::member> read_members(std::string const& type, std::vector<field_declaration> const& fields,
                                             std::vector<dynamic_type> const& structs) {
    constexpr std::size_t members_max = 1023;
    std::vector<field_form::member> all;
    std::set<std::string> names, stored_names;
    bool const is_typed = std::ranges::count(fields, "typed", &field_declaration::type) > 0;
    std::size_t offset = 0;
    for (auto const& f : fields) {
        if (f.type == "erase_wins" || f.type == "transactional" || f.type == "typed" || is_key(f) || is_key_name(f) ||
            is_dropped(f))
            continue;
        auto const where = "the field '" + printable(f.name) + "' of '" + printable(type) + "'";
        auto const add = [&](field_form::member m) {
            auto const& form = *m.form;
            auto const& name = m.stored_name;
            if (f.name.empty() || name.size() > declared_name_max || !is_utf8(name) || name.find('\0') != name.npos)
                throw_bad_struct(where + ": a name has 1 to 250 bytes of UTF-8");
            if (!names.insert(m.name).second || !stored_names.insert(name).second)
                throw_bad_struct(where + " is there twice");
            if (all.size() == members_max) throw_bad_struct(where + ": a type has at most 1,023 fields");
            if (depth_of(form) >= depth_max) throw_bad_struct(where + ": its type is nested too deeply");
            m.offset = offset;
            m.id = field_id(name, form.ops->kind());
            all.push_back(std::move(m));
            offset += (form.ops->size() + 7) / 8 * 8;
        };
        form_reader reader(f.type, structs, where, is_typed);
        auto whole = reader.read();
        auto const& form = *whole.form;
        whole.name = f.name;
        if (whole.stored_name.empty()) whole.stored_name = f.name;
        if (form.members.empty()) add(whole);
        for (auto m : form.members) {
            m.name.insert(0, f.name + ".");
            m.stored_name.insert(0, whole.stored_name + ".");
            add(std::move(m));
        }
        if (has_member(all, "B") && has_member(all, "Ei"))
            throw_bad_struct(where + ": an object with a bounded_counter cannot have an expiry, because its rights may "
                                     "be at nodes that are unreachable");
    }
    return all;
}

/// The caller holds the lock of the store.
field_form const& struct_form(std::string const& name, std::vector<field_declaration> const& fields,
                              std::vector<dynamic_type> const& structs) {
    auto& store = form_store::one();
    auto members = read_members(name, fields, structs);
    if (members.empty()) throw_bad_struct("the type '" + printable(name) + "' has no fields");
    bool const is_transactional = std::ranges::count(fields, "transactional", &field_declaration::type) > 0;
    bool const has_lives = is_transactional || std::ranges::count(fields, "erase_wins", &field_declaration::type) > 0 ||
                           std::ranges::any_of(members, [](auto const& m) { return m.form->is_guarded; });
    auto const key = std::ranges::find_if(fields, is_key);
    std::string const keys = key == fields.end() ? "" : key_words_in(*key);
    std::string dropped;
    for (auto const& f : fields)
        if (auto const from = f.type.find('<') + 1; is_dropped(f))
            dropped += f.type.substr(from, f.type.size() - from - 1) + ",";
    auto const shown_key = std::ranges::find_if(fields, is_key_name);
    auto const key_name = shown_key == fields.end() ? "" : shown_key->name;
    encoder identity;
    identity.bytes(dropped);
    identity.bytes(key_name);
    identity.raw("{" + name + "}" + keys + (is_transactional ? "!" : has_lives ? "+" : "-"));
    for (auto const& m : members) {
        identity.bytes(m.name + (m.is_indexed ? "+" : "-") + identity_of(*m.form));
        identity.bytes(m.stored_name);
        identity.bytes(m.description->text() + (m.description->is_typed ? "+" : "-"));
        identity.u(reinterpret_cast<std::uintptr_t>(m.rules));
    }
    return store.find(identity.take(), [&] {
        std::vector<struct_ops::member> parts;
        for (auto const& m : members) {
            add_member(parts, "", m.stored_name.c_str(), m.offset, *m.form->ops, m.form->ops->size(), m.rules);
            parts.back().description = m.description;
            parts.back().is_indexed = m.is_indexed;
        }
        auto size = members.back().offset + (members.back().form->ops->size() + 7) / 8 * 8;
        if (has_lives)
            add_member(parts, "", "", std::exchange(size, size + sizeof(erase_wins)), erase_wins::of(),
                       sizeof(erase_wins), is_transactional ? &transactional::rules() : nullptr);
        auto const* const ops = store.keep(std::make_unique<struct_ops>(name, size, nullptr, nullptr, std::move(parts),
                                                                        keys.empty() ? nullptr : read_description(keys),
                                                                        dropped, key_name));
        return field_form{name, ops, 0, nullptr, std::move(members)};
    });
}
} // namespace

void field_form::member::check(std::string const& type, bytes_view value) const {
    if (is_checked && !description->value.problem_with(value, description->is_typed).empty())
        description->check(type + "." + name, description->value, value, description->is_typed);
}

field_form::member const& field_form::at(std::string_view member_name) const {
    auto const found = std::ranges::find(members, member_name, &member::name);
    if (found == members.end())
        throw_bad_call("'" + printable(name) + "' has no field '" + printable(member_name) + "'");
    return *found;
}

dynamic_type::dynamic_type(std::string const& name, std::vector<field_declaration> const& fields,
                           std::vector<dynamic_type> const& structs) {
    if (name.empty() || name.size() > declared_name_max || !is_utf8(name) || name.starts_with("dunlin") ||
        name.find_first_of("{}<>, ") != name.npos)
        throw_bad_struct("the type '" + printable(name) +
                         "': a name has 1 to 250 bytes of UTF-8, does not begin with "
                         "'dunlin', and has no spaces, commas, braces or angle brackets");
    std::lock_guard const lock(form_store::one().mutex);
    form_ = &struct_form(name, fields, structs);
}

std::vector<dynamic_type> read_types(std::string_view json) {
    constexpr char example[] = R"(; write them like {"page": {"title": "string", "visits": "counter"}})";
    boost::system::error_code failed;
    auto all = parse_json(json, failed); // unlike read_json(), it takes a name twice
    std::string problem;
    if (failed) all = read_json(json, problem);
    if (!problem.empty()) throw_bad_struct(problem);
    if (!all.is_object()) throw_bad_struct(std::string("the types are no JSON object") + example);
    std::vector<dynamic_type> types;
    for (auto const& [name, fields] : all.get_object()) {
        if (!fields.is_object()) throw_bad_struct("the type '" + printable(name) + "' is no JSON object" + example);
        std::vector<field_declaration> declared;
        for (auto const& [field, type] : fields.get_object()) {
            if (!type.is_string())
                throw_bad_struct("the field '" + printable(field) + "' of '" + printable(name) +
                                 "' needs a string that names its type" + example);
            declared.push_back({field, std::string(type.get_string())});
        }
        types.push_back(dynamic_type(name, declared, types));
    }
    return types;
}

} // namespace dunlin
