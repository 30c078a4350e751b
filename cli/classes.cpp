// Classes: prints a module of Python with a class for each table of a database, into which an import needs no option.
// Text from the database gets there only through python_names.hpp, as an identifier or as a string.
#include "column_types.hpp"
#include "commands.hpp"
#include "exported_rows.hpp"
#include "python_names.hpp"
#include "table/names.hpp"
#include "terminal.hpp"
#include <boost/json/parse.hpp>
#include <dunlin/net/explain.hpp>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <set>

namespace cli {

namespace {
struct class_draft;

struct field_draft {
    std::string name;
    column_type type;
    class_draft* target = nullptr;
    std::string on_erase{};
    bool is_set = false, is_optional = false, is_indexed = false, is_unique = false, is_paired = false,
         ignores_case = false;
    std::vector<std::string> partners{}, arguments{}, remarks{};

    void guess(std::string const& why) { remarks.push_back("Guess: " + why); }
};

struct class_draft {
    database_table const* table;
    python_names names;
    std::vector<field_draft> fields{}; // one for each column, and then its sets
    std::vector<std::string> remarks{};
    bool is_set = false; // a join table that needs no class
    bool needs_transactions = false, is_visited = false, is_written = false;

    bool has_field(std::size_t k) const { return !table->is_key(k) || key_needs_field(*table); }
};

std::string with_commas(std::vector<std::string> const& all) {
    std::string out;
    for (auto const& one : all) out += (out.empty() ? "" : ", ") + one;
    return out;
}

std::string comment_lines(std::vector<std::string> const& all, std::string const& indent) {
    std::string out;
    for (auto const& one : all) out += indent + "# " + one + "\n";
    return out;
}

bool has_word(std::string const& name, std::initializer_list<char const*> words) {
    return std::ranges::any_of(words,
                               [&](char const* word) { return ("_" + name).ends_with(std::string("_") + word); });
}

class class_writer {
public:
    explicit class_writer(database& file) : file_(file), tables_(file.tables()), is_of_django_(file.is_of_django()) {
        auto names = python_names_of(tables_);
        for (auto const& t : tables_)
            if (!t.is_bookkeeping()) classes_.emplace(t.name, class_draft{&t, names.at(t.name)});
        if (classes_.empty()) throw std::runtime_error("the database has no table with data of its own");
        for (auto& [name, one] : classes_) add_columns(one);
        for (auto& [name, one] : classes_) add_set(one);
        for (auto& [name, one] : classes_)
            if (!one.is_set) add_rules(one);
        for (auto& [name, one] : classes_)
            if (!one.is_set) add_erase_rules(one);
        choose_transactional();
    }

    std::string module() {
        for (auto& [name, one] : classes_) write_after_targets(one);
        std::string imports;
        if (uses_.contains("dt")) imports += "import datetime as dt\n";
        if (uses_.contains("Decimal")) imports += "from decimal import Decimal\n";
        if (uses_.contains("Annotated")) imports += "from typing import Annotated\n";
        if (uses_.contains("UUID")) imports += "from uuid import UUID\n";
        std::string all;
        for (auto const& one : written_) all += "    " + one + ",\n";
        return introduction() + imports + (imports.empty() ? "" : "\n") + "import dunlin\n" + body_ +
               "\n\nCLASSES = (\n" + all + ")\n";
    }

private:
    database& file_;
    std::vector<database_table> const tables_;
    bool const is_of_django_;
    std::map<std::string, class_draft> classes_;                                  // by their tables
    std::map<std::string, boost::unordered_flat_set<dunlin::octets<16>>> values_; // by the SQL that selects them
    std::string body_;
    std::vector<std::string> written_;
    std::set<std::string> uses_; // the names that the annotations need

    // ---- references

    /// Calls f for each key in the column, also in the lists of a dump.
    template <class F> void each_key(database_table const& t, std::string const& column, F f) {
        file_.run("SELECT " + as_key_in_sql(sql_name(column)) + " FROM " + sql_name(t.name), {},
                  [&](database_row const& r) {
                      if (!file_.has_json_cells()) return trimmed(r[0].text).empty() ? void() : f(r[0].text);
                      if (r[0].text.empty() || r[0].text == "null") return;
                      if (!r[0].text.starts_with('[')) return f(file_.text_in(r[0]));
                      boost::system::error_code no_json;
                      auto const list = boost::json::parse(r[0].text, no_json);
                      if (!list.is_array()) return f(r[0].text);
                      for (auto const& one : list.get_array()) f(plain_text(one));
                  });
    }

    /// How many values of the column the other column lacks. SQLite enforces foreign keys only on request.
    std::uint64_t strays_in(database_table const& t, std::string const& column, database_table const& parent,
                            std::string const& parent_column) {
        auto const [it, is_new] = values_.try_emplace(sql_name(parent.name) + sql_name(parent_column));
        auto& known = it->second;
        if (is_new)
            each_key(parent, parent_column, [&](std::string const& key) { known.insert(dunlin::hash128(key)); });
        std::uint64_t strays = 0;
        each_key(t, column, [&](std::string const& key) { strays += !known.contains(dunlin::hash128(key)); });
        return strays;
    }

    /// The tables that the name of a column suggests, the likeliest first: home_team_id may refer to league_teams.
    std::vector<class_draft*> suggested_by(std::string const& words, class_draft& from) {
        std::vector<class_draft*> all;
        auto const add_named = [&](std::string const& wanted) {
            auto const app = from.table->name.substr(0, from.table->name.find('_') + 1);
            for (bool const is_of_app : {true, false})
                for (auto& [name, one] : classes_) {
                    auto const found = bare_name(is_of_django_ ? name.substr(name.rfind('_') + 1) : name);
                    if (name.starts_with(app) == is_of_app &&
                        (found == wanted || is_plural_of(found, wanted) || is_plural_of(wanted, found)))
                        all.push_back(&one);
                }
        };
        for (std::size_t at = 0; at < words.size(); at = std::min(words.find('_', at), words.size()) + 1)
            add_named(bare_name(words.substr(at)));
        if (has_word(words, {"parent"})) all.push_back(&from);
        if (has_word(words, {"author", "authors", "owner", "owners", "creator", "by", "assignee", "members"}))
            add_named("user");
        return all;
    }

    void guess_target(class_draft& of, std::size_t k) {
        auto const& c = of.table->columns[k];
        auto& f = of.fields[k];
        auto words = snake_case(c.name);
        bool const has_id = words.ends_with("_id");
        if (of.table->is_key(k) || !f.type.values || (file_.has_json_cells() ? has_id : !has_id || is_of_django_))
            return;
        if (f.type.name != "int" && f.type.name != "float" && f.type.name != "str" && f.type.name != "UUID" &&
            !f.type.has_lists)
            return;
        if (has_id) words.resize(words.size() - 3);
        for (auto* const one : suggested_by(words, of)) {
            auto const& to = *one->table;
            if (to.key.size() != 1 || strays_in(*of.table, c.name, to, to.columns[to.key[0]].name)) continue;
            f.target = one;
            f.is_set = f.type.has_lists;
            return f.guess("A reference, because of its name, and because all its values are keys there.");
        }
    }

    void find_target(class_draft& of, std::size_t k) {
        auto const& c = of.table->columns[k];
        auto& f = of.fields[k];
        if (c.parent.empty()) return guess_target(of, k);
        auto const parent = classes_.find(c.parent);
        if (parent == classes_.end())
            return f.remarks.push_back("It refers to the table " + python_string(c.parent) +
                                       ", which is not imported.");
        auto const& to = *parent->second.table;
        if (auto const strays = strays_in(*of.table, c.name, to, c.parent_column))
            return f.guess("No reference to " + parent->second.names.type + ", because that table lacks " +
                           std::to_string(strays) + " of its values.");
        f.target = &parent->second;
        if (to.key.size() != 1 || to.columns[to.key[0]].name != c.parent_column)
            f.remarks.push_back("It holds the key of its target, and not the value of " +
                                python_string(c.parent_column) + ".");
    }

    // ---- fields

    void add_columns(class_draft& of) {
        for (auto& type : column_types_of(file_, *of.table)) {
            auto const k = of.fields.size();
            auto const& t = *of.table;
            auto& f = of.fields.emplace_back(field_draft{of.names.fields[k], std::move(type)});
            find_target(of, k);
            bool const blanks_are_none = f.type.blanks && (f.target || !f.type.takes_blanks());
            bool const may_be_null =
                !file_.has_json_cells() && !t.columns[k].is_not_null && !std::ranges::count(t.key, k);
            f.is_optional = !f.is_set && (may_be_null || f.type.nulls || blanks_are_none);
            if (!f.target && !f.type.guess.empty()) f.guess(f.type.guess);
            if (blanks_are_none) f.guess("Its empty texts mean None. It has " + std::to_string(f.type.blanks) + ".");
            if (f.type.is_too_large)
                f.remarks.emplace_back("Some values have more than 1 MiB, which no field takes. Store them elsewhere.");
            if (t.columns[k].is_generated)
                f.remarks.emplace_back("The database computes this column. Your program must do that now.");
        }
    }

    /// A join table becomes a set, unless that would lose something.
    void add_set(class_draft& join) {
        auto const& t = *join.table;
        auto const ends = t.ends_of_join_table();
        auto const is_link = [&](std::size_t k) {
            auto const& f = join.fields[k];
            bool const is_known = f.target || (k != join.names.owner && !classes_.contains(t.columns[k].parent));
            auto const is_unique = [&](auto const& index) {
                return index.is_unique && index.columns == std::vector{k};
            };
            return is_known && !f.type.nulls && !f.type.blanks && !t.is_key(k) &&
                   std::ranges::none_of(t.indexes, is_unique);
        };
        if (ends.empty() || !std::ranges::all_of(ends, is_link)) return;
        for (auto const& [name, one] : classes_)
            if (std::ranges::count(one.fields, &join, &field_draft::target)) return;
        file_.run("SELECT count(*) FROM (SELECT DISTINCT " + sql_name(t.columns[ends[0]].name) + ", " +
                      sql_name(t.columns[ends[1]].name) + " FROM " + sql_name(t.name) + ")",
                  {}, [&](database_row const& r) { join.is_set = std::stoull(r[0].text) == t.rows; });
        if (!join.is_set) return;
        auto made = join.fields[ends[0] == join.names.owner ? ends[1] : ends[0]];
        made.name = join.names.set;
        made.is_set = true;
        made.is_optional = false;
        made.remarks.insert(made.remarks.begin(), "From the table " + python_string(t.name) + ".");
        if (auto const& said = t.columns[ends[0] == join.names.owner ? ends[1] : ends[0]].on_delete;
            !is_of_django_ && !said.empty() && said != "CASCADE")
            made.guess("set_none, in place of ON DELETE " + said +
                       ". To refuse such erases, make the table a class, with protect.");
        join.fields[join.names.owner].target->fields.push_back(std::move(made));
    }

    static void add_index(class_draft& to, database_table::index const& index) {
        std::vector<field_draft*> fields, caseless;
        std::vector<std::string> names;
        for (auto const k : index.columns) {
            if (to.table->is_key(k) && index.is_unique) {
                if (index.caseless.contains(k)) to.remarks.emplace_back("Left out: its keys ignore case.");
                return;
            }
            if (!to.has_field(k) || std::ranges::count(fields, &to.fields[k])) continue;
            fields.push_back(&to.fields[k]);
            if (index.caseless.contains(k) && fields.back()->type.name == "str" && !fields.back()->target)
                caseless.push_back(fields.back());
            names.push_back(to.fields[k].name);
        }
        auto const has_order = [](field_draft const* f) {
            return f->type.name != "dunlin.Json" && f->type.name != "dunlin.Text";
        };
        auto const is_alone = [](field_draft const* f) { return f->is_unique && f->partners.empty(); };
        // A field carries one such rule, and only that field can ignore case.
        auto host = std::ranges::find(fields, false, &field_draft::is_unique);
        if (!caseless.empty() && !caseless[0]->is_unique) host = std::ranges::find(fields, caseless[0]);
        if (index.is_unique && std::ranges::any_of(fields, is_alone)) return;
        if (!std::ranges::all_of(fields, has_order) || (index.is_unique && host == fields.end()))
            return to.remarks.push_back(std::string("Left out: the ") + (index.is_unique ? "unique " : "") +
                                        "index of " + with_commas(names) + ".");
        for (auto* const f : fields) {
            f->is_indexed = f->is_indexed || fields.size() > 1 || !index.is_unique;
            f->is_paired = f->is_paired || (index.is_unique && fields.size() > 1);
            if (index.is_unique && f != *host) (*host)->partners.push_back(python_string(f->name));
        }
        if (!index.is_unique) return;
        (*host)->is_unique = true;
        (*host)->ignores_case = std::erase(caseless, *host) > 0;
        for (auto* const f : caseless)
            f->remarks.push_back("Left out: the unique index of " + with_commas(names) + " ignores its case.");
    }

    void add_value_rules(database_table::column const& c, field_draft& f) const {
        bool const is_string = !f.target && f.type.name == "str";
        bool const is_secret =
            is_string && has_word(f.name, {"password", "password_hash", "passwd", "secret", "token", "api_key"});
        auto const usual = f.target ? "" : default_in_python(c, f.type);
        if (!usual.empty())
            f.arguments.push_back(usual);
        else if (!c.default_sql.empty() && lower_case(c.default_sql) != "null")
            f.remarks.push_back("Left out: the default " + python_string(c.default_sql) + ".");
        // Django gives a string the default "". An export for reports lacks secrets, and can still be imported.
        bool const may_be_empty = is_secret || (is_string && is_of_django_) || f.type.name == "dunlin.Text";
        if (usual.empty() && !f.is_optional && !may_be_empty && !file_.has_json_cells())
            f.arguments.emplace_back("required=True");
        if (is_string && f.type.max_length) f.arguments.push_back("max_length=" + std::to_string(*f.type.max_length));
        if (!is_secret) return;
        f.arguments.emplace_back("secret=True");
        f.guess("A secret, because of its name.");
    }

    void add_rules(class_draft& to) {
        auto const& t = *to.table;
        if (key_needs_field(t)) to.fields[t.key[0]].is_unique = true;
        for (bool const is_single : {true, false})
            for (auto const& index : t.indexes)
                if ((index.columns.size() == 1) == is_single) add_index(to, index);
        for (std::size_t k = 0; k < t.columns.size(); ++k)
            if (to.has_field(k)) add_value_rules(t.columns[k], to.fields[k]);
        for (auto const& one : t.other_rules) to.remarks.push_back("Left out: " + python_string(one) + ".");
        auto const sql = lower_case(t.sql);
        if (!is_of_django_ && (sql.find("check(") != sql.npos || sql.find("check (") != sql.npos))
            to.remarks.emplace_back("Left out: its CHECK constraints.");
    }

    /// The cascade to a child that is protected must be refused too.
    static void make_transactional(class_draft& one) {
        if (std::exchange(one.needs_transactions, true)) return;
        for (auto const& f : one.fields)
            if (f.on_erase == "cascade") make_transactional(*f.target);
    }

    void add_erase_rules(class_draft& to) const {
        for (std::size_t k = 0; k < to.fields.size(); ++k) {
            auto& f = to.fields[k];
            if (!f.target) continue;
            auto const said = f.is_set ? "" : to.table->columns[k].on_delete;
            if (f.is_set || (said == "SET NULL" && f.is_optional)) {
                f.on_erase = "set_none";
            } else if (said == "CASCADE") {
                f.on_erase = "cascade";
            } else if (is_of_django_) {
                f.on_erase = f.is_optional ? "set_none" : "cascade";
                f.guess("Its erase rule. Compare it with the on_delete of your model, which Django does not store.");
            } else if (!said.empty()) {
                f.on_erase = "protect";
                if (said.starts_with("SET")) f.guess("protect, in place of ON DELETE " + said + ".");
            }
        }
    }

    void choose_transactional() {
        for (auto& [name, one] : classes_)
            for (auto const& f : one.fields) {
                if (f.on_erase == "protect") make_transactional(*f.target);
                if (f.on_erase == "protect" || (f.on_erase == "set_none" && (f.is_unique || f.is_paired)))
                    make_transactional(one);
            }
    }

    // ---- writing

    std::string introduction() {
        std::vector<std::string> remarks{
            "`dunlin classes` has written this file. Check each line that is marked as a guess.",
            "Let your program call node.declare() for each of CLASSES. While it runs, `dunlin import` fills them."};
        if (file_.has_json_cells())
            remarks.insert(remarks.end(), {"Guess: All types are from the values. A dump shows no foreign keys, unique "
                                           "fields, indexes or empty tables,",
                                           "so compare the classes with your models: an int may be a reference, and "
                                           "more fields may be optional."});
        if (std::ranges::any_of(classes_, [](auto const& one) { return one.second.needs_transactions; }))
            remarks.insert(remarks.end(),
                           {"Some rules, such as protect=True, need transactional classes, whose writes wait for a "
                            "majority of the voters.",
                            "A class without such rules can have erase_wins=True in place of transactional=True."});
        file_.run("SELECT CASE type WHEN 'table' THEN 'virtual table' WHEN 'view' THEN 'view' ELSE 'trigger' END, name "
                  "FROM sqlite_master WHERE rootpage = 0 ORDER BY 1, 2",
                  {}, [&](database_row const& r) {
                      remarks.push_back("Left out: the " + r[0].text + " " + python_string(r[1].text) + ".");
                  });
        return comment_lines(remarks, "") + "\n";
    }

    std::string used(std::string annotation) {
        for (auto const* const name : {"dt", "Decimal", "Annotated", "UUID"})
            if (annotation.find(name) != annotation.npos) uses_.insert(name);
        return annotation;
    }

    bool has_long_keys(database_table const& t) {
        bool found = false;
        if (!t.key.empty())
            file_.run("SELECT 1 FROM " + sql_name(t.name) + " WHERE CAST(" + t.key_in_sql(sql_name(t.name)) +
                          " AS INTEGER) >= 1e15 LIMIT 1",
                      {}, [&](database_row const&) { found = true; });
        return found;
    }

    std::string key_lines(class_draft const& of) {
        auto const& t = *of.table;
        std::vector<std::string> names, remarks;
        for (auto const k : t.key) names.push_back(python_string(t.columns[k].name));
        if (t.key.size() > 1)
            return comment_lines(
                {"An imported object has the values of " + with_commas(names) + " as its key, joined by commas."},
                "    ");
        if (!t.has_primary_key)
            remarks.push_back("Guess: The table has no usable primary key, so the keys are " +
                              (names.empty() ? "the numbers of its rows" : "in " + names[0]) + ".");
        auto const type = t.key.empty() ? column_type{"int"} : of.fields[t.key[0]].type;
        if (type.nulls || type.blanks) remarks.emplace_back("Some rows have no key. Give them one before the import.");
        bool const has_sequence = type.name == "int" && !key_needs_field(t);
        if (has_sequence && has_long_keys(t))
            remarks.emplace_back(
                "Guess: A sequence. It ignores the keys of 16 or more digits, so new keys sort before them.");
        if (key_needs_field(t) && of.fields[t.key[0]].target)
            remarks.push_back("An imported object has the key of its " + of.fields[t.key[0]].name +
                              ". Pass that key to create() too.");
        return comment_lines(remarks, "    ") + "    " + of.names.key + ": dunlin.Key[" +
               (type.name == "int" || type.name == "UUID" ? used(type.name) : "str") + "]" +
               (has_sequence ? " = dunlin.field(sequence=True)" : "") + "\n";
    }

    std::string annotation_of(field_draft const& f) {
        auto text = !f.target
                        ? used(f.type.name)
                        : "dunlin.Ref[" +
                              (f.target->is_written ? f.target->names.type : python_string(f.target->names.type)) + "]";
        if (f.is_set) return "dunlin.Set[" + text + "]";
        if (f.is_optional && text != "dunlin.Json" && text != "dunlin.Text") text += " | None";
        if (f.is_unique && f.partners.empty()) return "dunlin.Unique[" + text + "]";
        return f.is_indexed && !f.target && !f.is_unique ? "dunlin.Indexed[" + text + "]" : text;
    }

    std::string field_lines(field_draft f) {
        if (!f.on_erase.empty()) f.arguments.push_back(f.on_erase + "=True");
        if (f.ignores_case) f.arguments.emplace_back("ignore_case=True");
        if (!f.partners.empty())
            f.arguments.push_back("unique_with=" +
                                  (f.partners.size() == 1 ? f.partners[0] : "(" + with_commas(f.partners) + ")"));
        return comment_lines(f.remarks, "    ") + "    " + f.name + ": " + annotation_of(f) +
               (f.arguments.empty() ? "" : " = dunlin.field(" + with_commas(f.arguments) + ")") + "\n";
    }

    void write_after_targets(class_draft& one) {
        if (one.is_set || std::exchange(one.is_visited, true)) return;
        for (auto const& f : one.fields)
            if (f.target) write_after_targets(*f.target);
        auto const& t = *one.table;
        auto remarks = one.remarks;
        if (bare_name(t.name) != bare_name(one.names.type))
            remarks.insert(remarks.begin(), "From the table " + python_string(t.name) + ".");
        body_ += "\n\nclass " + one.names.type + "(dunlin.Object, " +
                 (one.needs_transactions ? "transactional" : "erase_wins") + "=True):\n" +
                 comment_lines(remarks, "    ") + key_lines(one);
        for (std::size_t k = 0; k < one.fields.size(); ++k) {
            auto f = one.fields[k];
            auto const column = k < t.columns.size() ? bare_name(t.columns[k].name) : bare_name(f.name);
            if (column != bare_name(f.name) && column != bare_name(f.name) + "id")
                f.remarks.insert(f.remarks.begin(), "From the column " + python_string(t.columns[k].name) + ".");
            if (one.has_field(k)) body_ += field_lines(std::move(f));
        }
        if (one.fields.size() == 1 && !one.has_field(0))
            body_ += "    # A class needs a field.\n    " + one.names.key + "_note: str | None\n";
        one.is_written = true;
        written_.push_back(one.names.type);
    }
};
} // namespace

int write_classes(call const& c) {
    auto const& path = c.words[0];
    if (!std::filesystem::is_regular_file(path) || !std::ifstream(path))
        throw std::runtime_error("'" + path + "' cannot be read as a file" +
                                 dunlin::path_problem(path, dunlin::file_use::read));
    if (!database::is_sqlite(path) && !database::is_dump(path))
        throw std::runtime_error("'" + path +
                                 "' is neither an SQLite database nor the JSON of Django's dumpdata in UTF-8; let "
                                 "dumpdata write it with --output");
    catch_interrupts();
    database file(path);
    if (file.has(layout_view))
        throw std::runtime_error("'" + path +
                                 "' is an export of dunlin; import it with the classes of the program that it is from");
    auto const text = class_writer(file).module();
    return (std::cout << for_output(text)).flush() ? 0 : 1;
}

} // namespace cli
