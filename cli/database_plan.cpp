#include "database_plan.hpp"
#include "table/names.hpp"
#include <dunlin/crdt/type/description.hpp>
#include <set>

namespace cli {

namespace {
/// What Django and other tools keep for themselves.
bool is_bookkeeping(std::string const& table) {
    static std::set<std::string> const all{"django_migrations", "django_content_type",      "django_session",
                                           "django_admin_log",  "contenttypes_contenttype", "sessions_session",
                                           "admin_logentry",    "auth_permission",          "alembic_version"};
    return table.starts_with("sqlite_") || all.contains(table);
}

bool names_type(std::string const& name, std::string const& type) {
    auto const one = bare_name(type), found = bare_name(name);
    return found == one || found == one + "s" || found == one + "es" ||
           (one.ends_with('y') && found == one.substr(0, one.size() - 1) + "ies");
}

/// The two foreign keys of a table that has nothing else but its own key.
std::vector<std::size_t> ends_of_join_table(database_table const& t) {
    std::vector<std::size_t> ends;
    for (std::size_t k = 0; k < t.columns.size(); ++k)
        if (!t.columns[k].parent.empty())
            ends.push_back(k);
        else if (!t.columns[k].is_key || bare_name(t.columns[k].name) != "id")
            return {};
    return ends.size() == 2 ? ends : std::vector<std::size_t>();
}

class table_planner {
public:
    table_planner(database_hints const& hints, fields_of_type const& fields) : hints_(hints), fields_(fields) {}

    std::vector<table_plan> plan(std::vector<database_table> const& tables) {
        std::vector<database_table const*> others;
        for (auto const& t : tables) {
            if (is_left_out(t.name) || (is_bookkeeping(t.name) && !hints_.names.contains(t.name))) continue;
            auto const type = type_for(t);
            type.empty() ? others.push_back(&t) : add_table(t, type);
        }
        for (auto const* const t : others)
            if (!add_links(*t) && t->rows)
                problems_.emplace_back("the table " + t->name + " has " + std::to_string(t->rows) +
                                       " rows, but no class" +
                                       (ends_of_join_table(*t).empty() ? "" : " has a set of references for it"));
        if (plans_.empty() && problems_.empty()) problems_.emplace_back("no table has a class");
        if (!problems_.empty()) refuse();
        for (auto const& one : plans_) add_after_parents(one);
        return std::move(ordered_);
    }

private:
    database_hints const& hints_;
    fields_of_type const& fields_;
    std::vector<table_plan> plans_, ordered_;
    std::set<table_plan const*> visited_;
    std::vector<std::string> problems_;

    [[noreturn]] void refuse() const {
        std::string known;
        for (auto const& [type, space] : hints_.spaces) known += (known.empty() ? "" : ", ") + type;
        std::vector<std::string> lines{"dunlin: the classes do not fit the database:"};
        for (auto const& one : problems_) lines.push_back("  " + one);
        lines.insert(lines.end(),
                     {"Name a class with --as TABLE=CLASS, and a field with --as TABLE.COLUMN=FIELD.",
                      "Or leave them out, with --ignore TABLE or --ignore TABLE.COLUMN.",
                      "The program has declared or used these classes: " + (known.empty() ? "none" : known)});
        throw misfit(std::move(lines));
    }

    bool is_left_out(std::string const& name) const { return std::ranges::count(hints_.file.ignored, name) > 0; }
    std::string named(std::string const& name) const {
        return hints_.names.contains(name) ? hints_.names.at(name) : "";
    }

    /// The name of the table may begin with that of its application. That of a join table, blog_article_tags, has more.
    std::string type_for(database_table const& t) const {
        if (auto const given = named(t.name); !given.empty())
            return given.find('.') == given.npos || hints_.spaces.contains(given) ? given : "";
        bool const may_join = !ends_of_join_table(t).empty();
        for (std::size_t at = 0; at < t.name.size(); at = std::min(t.name.find('_', at), t.name.size()) + 1)
            for (auto const& [type, space] : hints_.spaces) {
                auto const is_parent = [&type = type](auto const& c) {
                    return !c.parent.empty() &&
                           (names_type(c.parent, type) || names_type(c.parent.substr(c.parent.rfind('_') + 1), type));
                };
                if (names_type(t.name.substr(at), type) && !(may_join && std::ranges::any_of(t.columns, is_parent)))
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
        if (std::ranges::count(t.columns, true, &database_table::column::is_key) != 1)
            problems_.emplace_back("the table " + t.name + " needs a primary key of one column");
        for (auto const& c : t.columns) {
            if (c.is_key) made.key = made.columns.size();
            made.columns.push_back(field_for(made, c));
        }
        for (auto const& f : *made.fields) // a dump does not say that its pk is a OneToOneField
            if (f.described && f.described->has_cascade && f.kind == "Rs" && !std::ranges::count(made.columns, &f))
                problems_.push_back("no column has the parent " + type + "." + f.name +
                                    "; if that is the primary key, say --as " + t.name + "." +
                                    t.columns[made.key].name + "=" + f.name);
    }

    dunlin::field_shape const* field_for(table_plan const& in, database_table::column const& c) {
        auto const whole = in.table.name + "." + c.name, given = named(whole);
        if (is_left_out(whole) || is_left_out(c.name)) return nullptr;
        auto const* field = field_named(*in.fields, given.empty() ? c.name : given);
        if (!field && given.empty())
            field = field_named(*in.fields, c.name == "pk"            ? "id"
                                            : c.name.ends_with("_id") ? c.name.substr(0, c.name.size() - 3)
                                                                      : c.name + "_id");
        if (!field && (!c.is_key || !given.empty()))
            problems_.emplace_back("the column " + whole + " has no field in " + in.type);
        if (field && std::ranges::count(in.columns, field))
            problems_.emplace_back("the column " + whole + " maps to the same field as an earlier column");
        return field;
    }

    /// Django names a join table after its table and its field. Otherwise each side may have one set of the other.
    bool add_links(database_table const& t) {
        auto const ends = ends_of_join_table(t);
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
        auto const fits = [&](dunlin::field_shape const& f) {
            if (std::string_view("SWGL").find(f.kind[0]) == std::string::npos || std::ranges::count(owner->columns, &f))
                return false;
            if (!given.empty()) return given == owner->type + "." + f.name;
            return by_name ? bare_name(t.name) == bare_name(owner->table.name + f.name)
                           : other != plans_.end() && target_of(f) == other->type;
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

std::string target_of(dunlin::field_shape const& field) {
    return field.described ? field.described->value.without_optional().target : "";
}

std::vector<table_plan> plan_tables(std::vector<database_table> const& tables, database_hints const& hints,
                                    fields_of_type const& fields) {
    return table_planner(hints, fields).plan(tables);
}

} // namespace cli
