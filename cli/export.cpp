// Export: writes the objects of one moment as JSON Lines, CSV or SQLite. It reads them from a copy of the data file, so
// the
// node only has to send that file.
#include "archive_source.hpp"
#include "copy.hpp"
#include "sql_export.hpp"
#include "stopped_files.hpp"
#include "stored_objects.hpp"
#include "table/cells.hpp"
#include <boost/json.hpp>
#include <fstream>
#include <iostream>

namespace cli {

namespace {
namespace json = boost::json;
using dunlin::field_shape;

class exporter {
    call const& call_;
    std::ostream& out_;
    bool const is_csv_, has_snapshots_ = call_.option("--format") == "snapshots";
    std::string const space_ = call_.option("--space", is_csv_ ? "main" : ""), type_ = call_.option("--type");
    std::vector<field_shape> columns_; // of a CSV file
    std::uint64_t written_ = 0;
    std::optional<sql_export> tables_;

    void write(std::string line) {
        if (&out_ == &std::cout) line = for_output(std::move(line));
        if (out_ << line) return;
        throw std::runtime_error("the export cannot be written: " + std::generic_category().message(errno));
    }

    /// The first shard decides the columns.
    void set_columns(std::vector<field_shape>& fields) {
        if (columns_.empty()) write(header_line(columns_ = fields));
        for (auto const& f : fields)
            if (!std::ranges::count(columns_, f.name, &field_shape::name))
                throw std::runtime_error("only some shards have the field '" + f.name + "'; export as JSON Lines");
        fields = columns_;
    }

    void write(stored_object& o) {
        ++written_;
        if (tables_) return tables_->add(o);
        write(is_csv_          ? csv_line(o.key, columns_, o.value)
              : has_snapshots_ ? snapshot_line(o)
                               : exported_line(o.name, o));
    }

public:
    exporter(call const& c, std::ostream& out, bool is_csv) : call_(c), out_(out), is_csv_(is_csv) {}

    /// `path` is that of an SQLite file.
    std::uint64_t run(std::string const& path = "") {
        if (!path.empty()) tables_.emplace(path);
        auto const& from = call_.words[0];
        std::optional<connection> node;
        require_archive_for_its_options(call_, from);
        if (from != "-" && !is_archive(from) && !is_file(from)) node.emplace(from, call_.key);
        bool has_space = false, has_type = type_.empty();
        auto const name_of = [&](std::string const& space, dunlin::backup_head const& part, bool is_first) {
            auto name = provided_as(space, part, is_first);
            if (name && (name->starts_with("dunlin") || (!space_.empty() && name != space_))) name.reset();
            has_space = has_space || name || part.sharded.contains(space_);
            return name;
        };
        auto const begin_type = [&](std::vector<field_shape>& fields) {
            has_type = true;
            if (is_csv_) set_columns(fields);
        };
        auto const parts = node ? parts_of_cluster(from, call_.key, space_, nullptr, call_.other_workers)
                           : has_data_files(from) ? part_of_files(from, file_purpose::objects, space_)
                                                  : parts_of_source(call_, from, space_);
        object_source source{parts, name_of, type_, node ? &*node : nullptr, begin_type};
        if (tables_) source.describe_type = std::bind_front(&sql_export::begin_type, &*tables_);
        if (has_snapshots_)
            source.describe_type = [this](auto& space, auto& type, auto&, auto&, dunlin::type_registry const& known) {
                write(schema_line_for(space, type, known));
            };
        read_objects(source, [this](stored_object& o) { write(o); });
        if (!has_space)
            throw std::runtime_error("there is no space '" + space_ + "'; `dunlin status` lists the spaces");
        if (!has_type)
            throw std::runtime_error(
                "no object of the type '" + type_ +
                "' was ever written in this space; `dunlin ls` lists the types, and --space names another space");
        if (!out_.flush()) write("");
        if (tables_) tables_->finish();
        return written_;
    }
};
} // namespace

int export_objects(call const& c) {
    auto const& path = c.words[1];
    auto const format = c.choice("--format", {"jsonl", "csv", "sqlite", "snapshots"});
    bool const is_csv = format.empty() ? path.ends_with(".csv") || path.ends_with(".CSV") : format == "csv";
    if (is_csv && !c.has("--type")) throw wrong_arguments{"a CSV file has one type; name it with --type"};
    if (format == "sqlite" && path == "-")
        throw wrong_arguments{"an SQLite export needs a file; name one in place of -"};
    catch_interrupts();
    if (path == "-") return exporter(c, std::cout, is_csv).run(), 0;
    if (std::filesystem::exists(std::filesystem::symlink_status(path)))
        throw std::runtime_error("'" + path +
                                 "' exists, and was not touched; name another file, or - for standard output");
    private_folder const folder(path + ".partial-");
    auto const partial = folder.file("export");
    std::ofstream out(partial, std::ios::binary);
    auto const written = exporter(c, out, is_csv).run(format == "sqlite" ? std::string(partial) : "");
    std::filesystem::permissions(partial, std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
    put_in_place(partial, path);
    if (c.wants_json) return print_json(json::object{{"exported", written}});
    std::cout << "Exported " << written << " objects.\n";
    return 0;
}

} // namespace cli
