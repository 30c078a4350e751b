#include "draft.hpp"
#include "../../crdt/bounded_counter.hpp"
#include "../../crdt/counter.hpp"
#include "../../crdt/expiry.hpp"
#include "../../crdt/text.hpp"
#include "../../crdt/type/description.hpp"
#include <cmath>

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

void write_content(dynamic_field const& field, field_content const& content) {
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
    for (auto const& [member, content] : fields) write_content(whole[*member], content);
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
