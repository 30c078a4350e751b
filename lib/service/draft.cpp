#include "draft.hpp"
#include "../../crdt/bounded_counter.hpp"
#include "../../crdt/counter.hpp"
#include "../../crdt/expiry.hpp"
#include "../../crdt/text.hpp"
#include "../../crdt/type/peer_rules.hpp"
#include "../../crdt/type/register_ops.hpp"
#include "../../net/explain.hpp"
#include "../space/core/object/object.hpp"
#include <cmath>
#include <map>
#include <set>

namespace dunlin::service {

namespace {
bool is_among(char letter, std::string_view all) { return all.find(letter) != all.npos; }

void write_deadline(expiry& field, double seconds) {
    using namespace std::chrono;
    if (std::isinf(seconds)) return field.never();
    milliseconds const now(field.head().up->now_ms(field.head()));
    field(round<milliseconds>(duration<double>(seconds)) - now);
}

void write_one_value(dynamic_field const& field, dynamic_value const& value) {
    switch (letter_of(field.form())) {
    case 'C':
        field.as<counter>() += value.as<std::int64_t>();
        break;
    case 'B':
        field.as<bounded_counter>().deposit(value.as<std::int64_t>());
        break;
    case 'A':
        field.as<text>() = value.bytes();
        break;
    case 'E':
        write_deadline(field.as<expiry>(), value.as<double>());
        break;
    case 'S':
        field.insert(value);
        break;
    default:
        field.set(value);
    }
}

void fill_content(dynamic_field const& field, field_content const& content) {
    auto const letter = letter_of(field.form());
    for (std::size_t at = 0; at < content.parts.size(); ++at) {
        auto const part = letter == '{'   ? field[field.form().members.at(at)]
                          : letter == 'M' ? field.at(content.values.at(at))
                                          : field.insert_field(at);
        fill_content(part, content.parts[at]);
    }
    if (letter == 'M' || content.values.empty()) return;
    if (letter == 'L') return field.insert_at(0, content.values);
    for (auto const& value : content.values) write_one_value(field, value);
}

bool is_assigned(field_form const& form) { return is_among(letter_of(form), "RXNFABP"); }

void check_member(std::string const& type, field_form::member const& m, field_content const& content) {
    if (m.is_checked && !m.form->child)
        for (auto const& value : content.values) m.check(type, value.bytes());
    check_content(*m.form, content);
}

/// `form` lies `level` maps below the member `m` of the struct `type`.
void check_below(peer_rules const& peers, field_form const& type, field_form::member const& m, field_form const& form,
                 field_content const& content, std::size_t level) {
    auto const letter = letter_of(form);
    for (auto const& value : is_among(letter, "CBAE") ? std::span<dynamic_value const>() : content.values)
        peers.check(type.name, m.stored_name, m.id, m.rules, value.bytes(),
                    letter == 'M' ? std::optional(level) : std::nullopt);
    for (std::size_t at = 0; at < content.parts.size(); ++at)
        form.child ? check_below(peers, type, m, *form.child, content.parts[at], level + (letter == 'M'))
                   : check_below(peers, form, form.members.at(at), *form.members[at].form, content.parts[at], 0);
}

// ---- an update that merges

field_content const no_content;

/// The content of a struct that was left out has no parts.
field_content const& part_of(field_content const& whole, std::size_t at) {
    return at < whole.parts.size() ? whole.parts[at] : no_content;
}

/// True if a missing element stays missing with this content.
bool writes_nothing(field_form const& form, field_content const& content) {
    auto const letter = letter_of(form);
    for (std::size_t at = 0; at < content.parts.size(); ++at)
        if (letter == 'L' || !writes_nothing(form.child ? *form.child : *form.members[at].form, content.parts[at]))
            return false;
    if (letter == 'M' || content.values.empty()) return true;
    auto const& value = content.values[0];
    return (letter == 'C' && !value.as<std::int64_t>()) || (letter == 'F' && !value.as<bool>()) ||
           (letter == 'A' && value.bytes().empty());
}

bool reads_as(dynamic_field const& field, field_content const& content);

bool is_tree(field_form const& form) { return form.child && form.child->name.starts_with(tree_shape::name_prefix); }

/// Equal trees may have other links, and an item needs no value.
bool tree_reads_as(dynamic_field const& tree, field_content const& content) {
    auto const& maps = part_of(content, 0);
    auto const &edges = part_of(maps, 0), &values = part_of(maps, 2);
    tree_links links;
    for (std::size_t at = 0; at < edges.values.size(); ++at)
        for (auto const& edge : edges.parts[at].values) links.edges[edges.values[at].bytes()]->insert(edge.bytes());
    for (auto const& line : part_of(maps, 1).values) links.order[line.bytes()] = true;
    auto const items = tree_shape({&links.edges, &links.order, nullptr}).items("");
    std::map<std::string_view, field_content const*> given;
    for (std::size_t at = 0; at < values.values.size(); ++at) given[values.values[at].bytes()] = &values.parts[at];
    return items == tree.view_tree().items("") && std::ranges::all_of(items, [&](tree_item const& one) {
               return reads_as(tree.in_tree(one.key), given.contains(one.key) ? *given.at(one.key) : no_content);
           });
}

bool reads_as(dynamic_field const& field, field_content const& content) {
    auto const& form = field.form();
    if (is_tree(form)) return tree_reads_as(field, content);
    auto const letter = letter_of(form);
    auto const& values = content.values;
    auto const each = [](std::size_t count, auto test) {
        for (std::size_t at = 0; at < count; ++at)
            if (!test(at)) return false;
        return true;
    };
    if (letter == '{')
        return each(form.members.size(),
                    [&](auto at) { return reads_as(field[form.members[at]], part_of(content, at)); });
    if (letter == 'L' && form.child)
        return field.size() == content.parts.size() &&
               each(field.size(), [&](auto at) { return reads_as(field.field_at(at), content.parts[at]); });
    if (letter == 'L') return field.size() == values.size() && field.values() == values;
    if (is_among(letter, "SM")) {
        std::size_t held = 0;
        auto const is_same = [&](auto at) {
            if (!field.contains(values[at])) return form.child && writes_nothing(*form.child, content.parts[at]);
            return ++held, !form.child || reads_as(field.at(values[at]), content.parts[at]);
        };
        return each(values.size(), is_same) && held == field.size();
    }
    if (!field.is_readable()) return false;
    if (!field.exists() && (values.empty() || content.is_blank)) return true;
    if (values.empty() && letter == 'R')
        return field.has_bytes(static_cast<register_ops const*>(form.ops)->empty_value());
    if (values.empty()) return letter == 'C' && !field.view<counter>().value();
    if (letter == 'A') return field.view<text>().str() == values[0].bytes();
    if (letter != 'E') return field.get() == values[0];
    auto const seconds = values[0].as<double>();
    return field.view<expiry>().deadline_ms() == (std::isinf(seconds) ? never_ms : std::llround(seconds * 1000));
}

bool adds_up(field_form const& form) {
    return is_among(letter_of(form), "CBL") || (form.child && adds_up(*form.child)) ||
           std::ranges::any_of(form.members, [](auto const& m) { return adds_up(*m.form); });
}

/// Two nodes may both empty a counter or a list.
void refuse_doubling(dynamic_field const& field, field_content const& content, std::string const& name) {
    auto const& form = field.form();
    auto const letter = letter_of(form);
    if (!adds_up(form)) return;
    if (is_among(letter, "{M")) {
        for (std::size_t at = 0; at < content.parts.size(); ++at)
            refuse_doubling(form.child ? field.at(content.values[at]) : field[form.members[at]], content.parts[at],
                            name);
        return;
    }
    if (writes_nothing(form, content) ? letter != 'B' : reads_as(field, content)) return;
    std::string const advice = letter == 'L'   ? "a list; use extend() or clear()"
                               : letter == 'C' ? "a counter; use += or -="
                                               : "a bounded counter; use deposit() or spend()";
    throw boost::system::system_error(
        reworded(crdt_errc::bad_operation, "two nodes would each add the new value that update() gives to " + advice +
                                               ", or declare the type as transactional"),
        printable(name));
}

void write_difference(dynamic_field const& field, field_content const& content, bool is_element) {
    auto const& form = field.form();
    auto const letter = letter_of(form);
    if (is_tree(form) && reads_as(field, content)) return;
    if (letter == '{') {
        for (std::size_t at = 0; at < form.members.size(); ++at)
            write_difference(field[form.members[at]], part_of(content, at), true);
    } else if (is_among(letter, "SM")) {
        std::set<std::string_view> kept;
        for (auto const& key : content.values) kept.insert(key.bytes());
        for (auto const& key : field.values())
            if (!kept.contains(key.bytes())) field.remove(key);
        for (std::size_t at = 0; at < content.values.size(); ++at) {
            auto const& key = content.values[at];
            if (form.child && field.contains(key)) write_difference(field.at(key), content.parts[at], true);
            if (!field.contains(key))
                form.child ? fill_content(field.at(key), content.parts[at]) : void(field.insert(key));
        }
    } else if (is_among(letter, "PT") || form.is_guarded || !reads_as(field, content)) {
        // The rules compare guarded fields themselves. A presence and an ephemeral belong to their last writer.
        if (is_element && (is_among(letter, "XN") || content.values.empty())) field.erase();
        write_content(field, content);
    }
}

struct draft_operations {
    std::vector<operation> all;
    std::vector<std::string> path;

    static std::string name_of(field_form::member const& m) {
        return json_name(m.stored_name + ":" + m.form->ops->kind());
    }

    operation& add(char const* name, boost::json::value argument = {}) {
        return all.emplace_back(operation{path, name, std::move(argument), false, true});
    }

    void add_value(char letter, dynamic_value const& value) {
        if (letter == 'C') return void(add("add", value.as<std::int64_t>()));
        if (letter == 'A') return void(add("set", boost::json::string(value.bytes())));
        if (letter == 'E' && std::isinf(value.as<double>())) return void(add("never"));
        if (letter == 'E') return void(add("set", std::max<std::int64_t>(std::llround(value.as<double>() * 1000), 1)));
        char const* const name = letter == 'X'   ? "raise"
                                 : letter == 'N' ? "lower"
                                 : letter == 'L' ? "push_back"
                                 : letter == 'P' ? "announce"
                                                 : "set";
        add(is_among(letter, "SGW") ? "insert" : name).bytes = value.bytes();
    }

    void fill(field_form const& form, field_content const& content) {
        auto const letter = letter_of(form);
        for (std::size_t at = 0; at < content.parts.size(); ++at) {
            if (letter == 'L') add("push_back");
            path.push_back(letter == '{'   ? name_of(form.members.at(at))
                           : letter == 'M' ? value_to_key(form.value_kind, content.values.at(at).bytes())
                                           : std::to_string(at));
            fill(letter == '{' ? *form.members[at].form : *form.child, content.parts[at]);
            path.pop_back();
        }
        if (letter != 'M')
            for (auto const& value : content.values) add_value(letter, value);
    }
};
} // namespace

void check_for_peers(dynamic_field const& field, field_content const& content) {
    if (auto const at = field.place_for_peers(); at.peers)
        check_below(*at.peers, *at.type, *at.member, field.form(), content, at.level);
}

void write_content(dynamic_field const& field, field_content const& content) {
    check_for_peers(field, content);
    if (!is_assigned(field.form())) field.erase();
    fill_content(field, content);
}

void check_content(field_form const& form, field_content const& content) {
    for (std::size_t at = 0; at < content.parts.size(); ++at)
        form.child ? check_content(*form.child, content.parts[at])
                   : check_member(form.name, form.members.at(at), content.parts[at]);
}

void draft::write_to(pinned const& object) const {
    dynamic_ref const whole(object, type.form());
    check_for(object_in(object).type()->peers);
    for (auto const& [member, content] : fields)
        if (merges && adds_up(*member->form))
            refuse_doubling(whole[*member], content, type.name() + "." + member->name);
    for (auto const& [member, content] : fields)
        merges ? write_difference(whole[*member], content, false) : write_content(whole[*member], content);
}

void draft::check_for(peer_rules const* peers) const {
    if (!peers || !peers->has_demands()) return;
    for (auto const& [member, content] : fields) check_below(*peers, type.form(), *member, *member->form, content, 0);
}

bool draft::needs_object() const {
    return merges && std::ranges::any_of(fields, [](auto const& one) {
               auto const& form = *one.first->form;
               return adds_up(form) && (letter_of(form) == 'B' || !writes_nothing(form, one.second));
           });
}

void draft::check(std::string const* new_key) const {
    for (auto const& [member, content] : fields) check_member(type.name(), *member, content);
    auto const has_value = [&](std::uint32_t id) {
        return std::ranges::any_of(fields, [&](auto const& one) {
            auto const& kind = one.first->form->ops->kind();
            auto const& values = one.second.values;
            return field_id(one.first->stored_name, kind) == id && !values.empty() &&
                   (kind != "A" || !values[0].bytes().empty());
        });
    };
    if (new_key && checks_new_objects(type, nullptr)) check_new_object(type, *new_key, has_value, nullptr);
}

std::vector<operation> draft::operations() const {
    draft_operations out;
    for (auto const& [member, content] : fields) {
        out.path = {draft_operations::name_of(*member)};
        boost::json::string earlier; // a holder with an older program does not know what a counter was before
        if (auto const* const rules = static_cast<struct_ops const&>(type).at_offset(member->offset).rules)
            for (auto const& was : rules->earlier) earlier += was.kind;
        if (!is_assigned(*member->form)) out.add(empty_operation, earlier);
        out.fill(*member->form, content);
    }
    return std::move(out.all);
}

} // namespace dunlin::service
