#include "database_plan.hpp"
#include "python_names.hpp"
#include "table/names.hpp"
#include <dunlin/crdt/type/description.hpp>
#include <set>

namespace cli {

namespace {
bool names_type(std::string const& name, std::string const& type) {
    return bare_name(name) == bare_name(type) || is_plural_of(name, type);
}

dunlin::field_shape const* field_exactly(table_plan const& in, std::string const& name) {
    auto const found = std::ranges::find(*in.fields, name, &dunlin::field_shape::name);
    return found == in.fields->end() ? nullptr : &*found;
}

class table_planner {
public:
    table_planner(std::vector<database_table> const& tables, database_hints const& hints, fields_of_type const& fields)
        : tables_(tables), names_(python_names_of(tables)), hints_(hints), fields_(fields) {}

    std::vector<table_plan> plan() {
        for (auto const& t : tables_) {
            if (!is_wanted(t)) continue;
            auto const type = type_for(t);
            type.empty() ? others_.push_back(&t) : add_table(t, type);
        }
        for (auto const* const t : others_)
            if (!add_links(*t) && t->rows)
                problems_.emplace_back("the table " + t->name + " has " + std::to_string(t->rows) +
                                       " rows, but no class" +
                                       (t->ends_of_join_table().empty() ? "" : " has a set of references for it"));
        if (plans_.empty() && problems_.empty()) problems_.emplace_back("no table has a class");
        if (!problems_.empty()) refuse();
        for (auto const& one : plans_) add_after_parents(one);
        return std::move(ordered_);
    }

private:
    std::vector<database_table> const& tables_;
    std::map<std::string, python_names> const names_;
    database_hints const& hints_;
    fields_of_type const& fields_;
    std::vector<database_table const*> others_; // without a class
    std::vector<table_plan> plans_, ordered_;
    std::set<table_plan const*> visited_;
    std::vector<std::string> problems_;

    [[noreturn]] void refuse() const {
        std::string known;
        for (auto const& [type, space] : hints_.spaces) known += (known.empty() ? "" : ", ") + type;
        std::vector<std::string> lines{"dunlin: the classes do not fit the database:"};
        for (auto const& one : problems_) lines.push_back("  " + one);
        lines.insert(lines.end(),
                     {"`dunlin classes FILE` writes classes that fit.",
                      "Name a class with --as TABLE=CLASS, and a field with --as TABLE.COLUMN=FIELD.",
                      "Or leave them out, with --ignore TABLE or --ignore TABLE.COLUMN.",
                      "The program has declared or used these classes: " + (known.empty() ? "none" : known)});
        throw misfit(std::move(lines));
    }

    bool is_left_out(std::string const& name) const { return std::ranges::count(hints_.file.ignored, name) > 0; }
    std::string named(std::string const& name) const {
        return hints_.names.contains(name) ? hints_.names.at(name) : "";
    }

    bool is_wanted(database_table const& t) const {
        return !is_left_out(t.name) && (!t.is_bookkeeping() || hints_.names.contains(t.name));
    }

    /// The name of the table may begin with that of its application. That of a join table, blog_article_tags, has more.
    std::string type_for(database_table const& t) const {
        if (auto const given = named(t.name); !given.empty())
            return given.find('.') == given.npos || hints_.spaces.contains(given) ? given : "";
        if (auto const& own = names_.at(t.name).type; hints_.spaces.contains(own)) return own;
        bool const may_join = !t.ends_of_join_table().empty();
        auto const is_free = [&](std::string const& type) {
            auto const is_parent = [&](auto const& c) {
                return !c.parent.empty() &&
                       (names_type(c.parent, type) || names_type(c.parent.substr(c.parent.rfind('_') + 1), type));
            };
            auto const is_owner = [&](database_table const& other) {
                return names_.at(other.name).type == type && is_wanted(other) && named(other.name).empty();
            };
            return !(may_join && std::ranges::any_of(t.columns, is_parent)) && std::ranges::none_of(tables_, is_owner);
        };
        for (std::size_t at = 0; at < t.name.size(); at = std::min(t.name.find('_', at), t.name.size()) + 1)
            for (bool const is_plural : {false, true})
                for (auto const& [type, space] : hints_.spaces) {
                    auto const name = t.name.substr(at);
                    if ((is_plural ? is_plural_of(name, type) : bare_name(name) == bare_name(type)) && is_free(type))
                        return type;
                }
        return {};
    }

    void add_table(database_table const& t, std::string const& type) {
        if (auto const same = std::ranges::find(plans_, type, &table_plan::type); same != plans_.end())
            return problems_.push_back("the tables " + same->table.name + " and " + t.name + " both seem to be " +
                                       type);
        auto const space = hints_.spaces.contains(type) ? hints_.spaces.at(type) : hints_.file.space;
        auto& made = plans_.emplace_back(table_plan{t, space, type, &fields_(space, type)});
        if (t.key.size() > 1 && !made.fields->empty() && !made.fields->front().key.empty())
            problems_.emplace_back("the primary key of " + t.name + " has several columns, so the keys of " + type +
                                   " are strings such as \"7,12\"; remove its Key, or make it a Key[str]");
        for (std::size_t k = 0; k < t.columns.size(); ++k) made.columns.push_back(field_for(made, k));
        for (auto const& f : *made.fields) {
            if (!f.described || !f.described->has_cascade || f.kind != "Rs" || std::ranges::count(made.columns, &f))
                continue;
            problems_.push_back("no column has the parent " + type + "." + f.name);
            // A dump does not say that its pk is a OneToOneField.
            if (t.key.size() == 1 && (t.columns[t.key[0]].name == "pk" || !t.columns[t.key[0]].parent.empty()))
                problems_.back() +=
                    "; if that is the primary key, say --as " + t.name + "." + t.columns[t.key[0]].name + "=" + f.name;
        }
    }

    /// The field that has the name of the column, or the name that `dunlin classes` makes of it.
    dunlin::field_shape const* own_field(table_plan const& in, std::size_t column) const {
        auto const* const exact = field_exactly(in, in.table.columns[column].name);
        return exact ? exact : field_exactly(in, names_.at(in.table.name).fields[column]);
    }

    /// Artist_ID and ArtistId may be `artist_id` or `artist`, and so may `artist`.
    dunlin::field_shape const* similar_field(table_plan const& in, std::size_t column) const {
        auto const& c = in.table.columns[column];
        auto const words = snake_case(c.name);
        // The key of a class Artist is not its field `artist`.
        bool const has_id =
            words.ends_with("_id") && (!in.table.is_key(column) || !c.parent.empty() || c.name.ends_with("_id"));
        auto const* field = field_named(*in.fields, c.name);
        if (!field)
            field = field_named(*in.fields, c.name == "pk" ? "id"
                                            : has_id       ? words.substr(0, words.size() - 3)
                                                           : c.name + "_id");
        for (std::size_t k = 0; field && k < in.table.columns.size(); ++k)
            if (own_field(in, k) == field && !is_left_out(in.table, k) &&
                named(in.table.name + "." + in.table.columns[k].name).empty())
                return nullptr;
        return field;
    }

    bool is_left_out(database_table const& t, std::size_t column) const {
        return is_left_out(t.name + "." + t.columns[column].name) || is_left_out(t.columns[column].name);
    }

    dunlin::field_shape const* field_for(table_plan const& in, std::size_t column) {
        auto const whole = in.table.name + "." + in.table.columns[column].name, given = named(whole);
        if (is_left_out(in.table, column)) return nullptr;
        auto const* field = given.empty() ? own_field(in, column) : field_named(*in.fields, given);
        if (!field && given.empty()) field = similar_field(in, column);
        if (!field && (!in.table.is_key(column) || !given.empty()))
            problems_.emplace_back("the column " + whole + " has no field in " + in.type);
        if (field && std::ranges::count(in.columns, field))
            problems_.emplace_back("the column " + whole + " maps to the same field as an earlier column");
        return field;
    }

    /// True if `dunlin classes` makes this set of the join table.
    bool is_set_for(database_table const& join, table_plan const& owner, dunlin::field_shape const& f) const {
        auto const& its = names_.at(join.name);
        return its.set == f.name && join.columns[its.owner].parent == owner.table.name;
    }

    /// Django names a join table after its table and its field. Otherwise each side may have one set of the other.
    bool add_links(database_table const& t) {
        auto const ends = t.ends_of_join_table();
        for (bool const by_name : {true, false}) {
            bool has_set = false;
            for (std::size_t k = 0;
                 k < ends.size() && !(has_set && t.columns[ends[0]].parent == t.columns[ends[1]].parent); ++k)
                has_set = add_link(t, ends[k], ends[1 - k], by_name) || has_set;
            if (has_set) return true;
        }
        return false;
    }

    bool add_link(database_table const& t, std::size_t from, std::size_t to, bool by_name) {
        auto const plan_of = [&](std::size_t column) {
            return std::ranges::find(plans_, t.columns[column].parent,
                                     [](table_plan const& p) { return p.table.name; });
        };
        auto const owner = plan_of(from), other = plan_of(to);
        if (owner == plans_.end()) return false;
        auto const given = named(t.name);
        auto const is_own = [&](dunlin::field_shape const& f) { return is_set_for(t, *owner, f); };
        bool const has_own = std::ranges::any_of(*owner->fields, is_own);
        auto const fits = [&](dunlin::field_shape const& f) {
            if (std::string_view("SWGL").find(f.kind[0]) == std::string::npos || std::ranges::count(owner->columns, &f))
                return false;
            if (!given.empty()) return given == owner->type + "." + f.name;
            if (by_name) return bare_name(t.name) == bare_name(owner->table.name + f.name) && (is_own(f) || !has_own);
            if (has_own) return is_own(f);
            auto const has_it = [&](auto const* join) { return is_set_for(*join, *owner, f); };
            return other != plans_.end() && target_of(f) == other->type && std::ranges::none_of(others_, has_it);
        };
        if (std::ranges::count_if(*owner->fields, fits) != 1) return false;
        auto const* const field = &*std::ranges::find_if(*owner->fields, fits);
        if (std::ranges::count(owner->links, field, &table_plan::link::field))
            problems_.emplace_back("the table " + t.name + " and another one both seem to be " + owner->type + "." +
                                   field->name);
        owner->links.push_back({field, t, from, to});
        return true;
    }

    void add_after_parents(table_plan const& one) {
        if (!visited_.insert(&one).second) return;
        for (auto const& f : *one.fields)
            if (auto const parent = std::ranges::find(plans_, target_of(f), &table_plan::type);
                parent != plans_.end() && f.described->has_cascade)
                add_after_parents(*parent);
        ordered_.push_back(one);
    }
};
} // namespace

bool is_plural_of(std::string const& name, std::string const& type) {
    auto const one = bare_name(type), found = bare_name(name);
    return found == one + "s" || found == one + "es" ||
           (one.ends_with('y') && found == one.substr(0, one.size() - 1) + "ies");
}

std::string target_of(dunlin::field_shape const& field) {
    return field.described ? field.described->value.without_optional().target : "";
}

std::vector<table_plan> plan_tables(std::vector<database_table> const& tables, database_hints const& hints,
                                    fields_of_type const& fields) {
    return table_planner(tables, hints, fields).plan();
}

} // namespace cli
