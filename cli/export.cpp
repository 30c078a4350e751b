// Export: writes the objects of one moment as JSON Lines or CSV. It reads them from a copy of the data file, so the
// node only has to send that file.
#include "copy.hpp"
#include "fields.hpp"
#include "table/cells.hpp"
#include <boost/json.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/lib/any_objects.hpp>
#include <fstream>
#include <iostream>

namespace cli {

namespace {
namespace json = boost::json;
using dunlin::field_shape;

/// Removes the presences and ephemerals below a value.
void keep_lasting(dunlin::struct_shapes const& shapes, std::string_view kind, json::value& value) {
    if (auto const of_struct = shapes.find(dunlin::struct_name(kind)); of_struct != shapes.end()) {
        for (auto const& f : of_struct->second)
            if (auto* const member = value.as_object().if_contains(f.name))
                dunlin::is_lasting(f.kind) ? keep_lasting(shapes, f.kind, *member)
                                           : void(value.as_object().erase(f.name));
    } else if (auto const child = dunlin::child_kind(kind); !child.empty() && value.is_array()) {
        for (auto& element : value.get_array()) keep_lasting(shapes, child, element);
    } else if (!child.empty()) {
        for (auto& element : value.as_object()) keep_lasting(shapes, child, element.value());
    }
}

/// The copy has no program, so all its fields are undeclared.
json::value value_of(dunlin::object const& o, field_shape const& f, dunlin::struct_shapes const& shapes) {
    json::value value;
    if (f.kind == "C" || f.kind == "B") value = 0;
    if (f.kind == "F" || f.kind == "D") value = false;
    if (!o.undeclared) return value;
    for (auto const& field : *o.undeclared) {
        auto const& kind = field.type->kind();
        if (dunlin::plain_kind(kind) != f.kind || !field.type->live(field.value)) continue;
        if (f.name != dunlin::json_name(*field.name) && f.name != dunlin::json_name(*field.name + ":" + kind)) continue;
        field.type->to_json(field.value, value);
        keep_lasting(shapes, f.kind, value);
    }
    return with_date(f, std::move(value));
}

class exporter {
    call const& call_;
    std::ostream& out_;
    bool const is_csv_;
    std::optional<connection> source_;
    std::string const space_ = call_.option("--space", is_csv_ ? "main" : ""), type_ = call_.option("--type");
    bool has_space_ = false, has_type_ = type_.empty();
    std::map<std::pair<std::string, std::string>, std::optional<dunlin::struct_shapes>> declared_; // by space and type
    std::vector<field_shape> columns_;                                                             // of a CSV file
    std::uint64_t written_ = 0;

    void write(std::string const& line) {
        if (out_ << line) return;
        throw std::runtime_error("the export cannot be written: " + std::generic_category().message(errno));
    }

    /// The program of a running node knows the order of the fields, and which are times.
    dunlin::struct_shapes shapes_of(dunlin::space const& in, std::string const& space,
                                    dunlin::object_type const& type) {
        auto const [it, is_new] = declared_.try_emplace({space, type.name});
        if (is_new && source_ && !source_->ask({"fields", space, type.name}).failed)
            it->second = ask_fields(*source_, space, type.name);
        auto all = dunlin::shapes_of(in.body()->types().registry, *type.ops);
        for (auto [name, fields] : it->second.value_or(dunlin::struct_shapes())) {
            for (auto const& f : all[name]) { // one shard may have a field that the others lack
                auto const is_same = [&](auto const& known) {
                    return f.name == known.name || f.name == known.name + ":" + known.kind;
                };
                if (std::ranges::none_of(fields, is_same)) fields.push_back(f);
            }
            all[name] = std::move(fields);
        }
        return all;
    }

    /// The first shard decides the columns.
    void set_columns(std::vector<field_shape>& fields) {
        if (columns_.empty()) write(header_line(columns_ = fields));
        for (auto const& f : fields)
            if (!std::ranges::count(columns_, f.name, &field_shape::name))
                throw std::runtime_error("only some shards have the field '" + f.name + "'; export as JSON Lines");
        fields = columns_;
    }

    void write_type(lone_node& node, dunlin::space const& in, std::string const& space, std::string const& name) {
        auto& type = in.body()->types().registry.named(name);
        auto const shapes = shapes_of(in, space, type);
        auto fields = shapes.at(name);
        std::erase_if(fields, [](field_shape const& f) { return !dunlin::is_lasting(f.kind); });
        if (is_csv_) set_columns(fields);
        node.each_object(in, &type, [&](dunlin::object const& o) {
            if (!o.shows()) return;
            json::object value;
            for (auto const& f : fields)
                if (auto one = value_of(o, f, shapes); !one.is_null()) value[f.name] = std::move(one);
            ++written_;
            if (is_csv_) return write(csv_line(o.key, fields, value));
            json::object line;
            if (space != "main") line["space"] = space;
            line["type"] = name;
            line["key"] = o.key;
            line["value"] = std::move(value);
            write(dunlin::json_text(line) + "\n");
        });
    }

    void write_part(std::string const& database, dunlin::backup_head const& part, bool is_first) {
        lone_node node(database, part.made);
        has_space_ = has_space_ || part.sharded.contains(space_);
        for (auto const& in : node.open_spaces()) {
            auto const space = provided_as(in.name(), part, is_first);
            if (!space || space->starts_with("dunlin") || (!space_.empty() && space != space_)) continue;
            has_space_ = true;
            std::set<std::string> names;
            in.body()->types().registry.kinds().each(
                [&](std::string const& name, auto&, auto&) { names.insert(name); });
            for (auto const& name : names) {
                if (name.starts_with("dunlin") || (!type_.empty() && name != type_)) continue;
                has_type_ = true;
                write_type(node, in, *space, name);
            }
        }
        node.require_sound();
    }

public:
    exporter(call const& c, std::ostream& out, bool is_csv) : call_(c), out_(out), is_csv_(is_csv) {}

    std::uint64_t run() {
        auto const& from = call_.words[0];
        if (!is_file(from)) source_.emplace(from, call_.key);
        bool is_first = true;
        each_copy(source_ ? parts_of_cluster(from, call_.key) : parts_of_backup(from),
                  [&](std::string const& database, dunlin::backup_head const& part) {
                      write_part(database, part, std::exchange(is_first, false));
                  });
        if (!has_space_)
            throw std::runtime_error("there is no space '" + space_ + "'; `dunlin status` lists the spaces");
        if (!has_type_)
            throw std::runtime_error(
                "no object of the type '" + type_ +
                "' was ever written in this space; `dunlin ls` lists the types, and --space names another space");
        if (!out_.flush()) write("");
        return written_;
    }
};
} // namespace

int export_objects(call const& c) {
    auto const& path = c.words[1];
    auto const format = c.choice("--format", {"jsonl", "csv"});
    bool const is_csv = format.empty() ? path.ends_with(".csv") || path.ends_with(".CSV") : format == "csv";
    if (is_csv && !c.has("--type")) throw wrong_arguments{"a CSV file has one type; name it with --type"};
    catch_interrupts();
    if (path == "-") return exporter(c, std::cout, is_csv).run(), 0;
    if (std::filesystem::exists(std::filesystem::symlink_status(path)))
        throw std::runtime_error("'" + path +
                                 "' exists, and was not touched; name another file, or - for standard output");
    private_folder const folder(path + ".partial-");
    auto const partial = folder.file("export");
    std::ofstream out(partial, std::ios::binary);
    auto const written = exporter(c, out, is_csv).run();
    std::filesystem::permissions(partial, std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
    put_in_place(partial, path);
    if (c.wants_json) return print_json(json::object{{"exported", written}});
    std::cout << "Exported " << written << " objects.\n";
    return 0;
}

} // namespace cli
