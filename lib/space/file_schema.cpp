// File schema: reads the schema from a file whose node is not running. For each space it merges the row of the schema
// object with the newer entries of the log.
#include "../../crdt/json/json_text.hpp"
#include "../../crdt/type/struct.hpp"
#include "../../net/explain.hpp"
#include "../store/store_file.hpp"
#include "core/entries/entry_delta.hpp"
#include "core/entries/log_row.hpp"
#include "core/object/pending_deltas.hpp"
#include "core/schema/schema.hpp"
#include "space_body.hpp"
#include <boost/json/object.hpp>
#include <filesystem>

namespace dunlin {

namespace {
constexpr char const *schema_type = "dunlin.schema", *schema_object_key = "schema";

/// A schema that is not part of an object. The code of a struct expects a header in memory just before the struct, so
/// `above` provides one.
struct lone_schema {
    header above;
    schema_object content;
};

class schema_reader final : public store_sink {
    writers table_;
    kind_registry none_;
    std::map<std::uint32_t, std::string> spaces_;
    std::map<std::uint32_t, std::uint32_t> slots_; // a writer's number in the file -> its slot in table_
    std::uint32_t type_ = 0;
    std::map<std::uint32_t, lone_schema> schemas_; // by space

    static type_ops const& fields() { return struct_of<schema_object>(); }
    static bool is_ours(std::string_view name) { return !name.starts_with(stored_space::staging_prefix); }
    bool slots_of(std::span<std::uint32_t const> numbers, std::vector<std::uint32_t>& slots) {
        for (auto n : numbers) {
            auto it = slots_.find(n);
            if (it == slots_.end()) return false;
            slots.push_back(it->second);
        }
        return true;
    }
    /// Merges a delta into the schema of the space. Ignores a malformed one.
    void join(std::uint32_t space, bytes_view delta, std::vector<std::uint32_t> const& slots, std::uint64_t number,
              std::uint64_t stamp) {
        decoder look(delta), in(delta);
        delta_validator c{look, slots.size(), number, 0, &none_};
        fields().check(c);
        if (!look.finished()) return;
        delta_reader a{in, slots, dot(slots[0], number), stamp, writers::none, &none_};
        fields().join_delta(&schemas_[space].content, a);
    }

public:
    void on_name(name_kind kind, std::uint32_t number, bytes_view bytes) override {
        if (kind == name_kind::space && is_ours(bytes)) spaces_.emplace(number, bytes);
        if (kind == name_kind::type && bytes == schema_type) type_ = number;
        if (kind != name_kind::writer) return;
        decoder in(bytes);
        auto w = read_writer(in);
        if (in.finished()) slots_.emplace(number, table_.intern(w));
    }
    void on_log_row(std::uint64_t, std::vector<entry_span> const& spans, bytes_view bytes) override {
        each_series(spans, bytes, [&](std::uint32_t space, series const& s) {
            entry_body body;
            for (series_cursor c(s); spaces_.contains(space) && c.next();) {
                auto& e = c.entry();
                if (!body.read(e.body)) return;
                std::vector<std::uint32_t> slots{table_.intern(e.writer)};
                for (auto& w : body.writers) slots.push_back(table_.intern(w));
                each_object_delta(body.delta, [&](object_delta const& one) {
                    if (one.type == schema_type && one.key == schema_object_key)
                        join(space, one.delta, slots, e.number, e.stamp);
                    return true;
                });
            }
        });
    }
    /// Merges the stored schema object into the schema that was read from the log. A field that is in both counts once.
    /// Returns false if the row is damaged.
    bool row(std::uint32_t space, object_state const& row) {
        if (row.is == row_presence::damaged) return false;
        if (!row.state.empty()) {
            decoder in(row.state);
            std::vector<std::uint32_t> numbers, slots;
            for (auto n = in.count(); n && in.ok(); --n) numbers.push_back(std::uint32_t(in.u()));
            lone_schema found;
            state_reader l{in, slots, writers::none, &none_};
            if (!slots_of(numbers, slots)) return false;
            l.slots = slots;
            fields().decode(&found.content, l);
            if (!in.finished()) return false;
            for (auto line : found.content.lines)
                if (!schemas_[space].content.lines.contains(line))
                    from_row_[space].emplace(line, found.content.lines.said_by(line));
        }
        return pending_deltas::read(row.deltas, [&](pending_deltas::record const& r) {
            std::vector<std::uint32_t> numbers{r.writer}, slots;
            numbers.insert(numbers.end(), r.writers.begin(), r.writers.end());
            if (!slots_of(numbers, slots)) return false;
            join(space, r.delta, slots, r.number, r.stamp);
            return true;
        });
    }
    std::string json(store_file& file) {
        boost::json::object out;
        for (auto& [number, name] : spaces_) {
            bool whole = !type_ || row(number, file.load(number, type_, object_hash(schema_type, schema_object_key),
                                                         schema_object_key));
            auto all = kinds_of(schemas_[number].content.lines, table_);
            for (auto& [line, by] : from_row_[number]) {
                schema_line l;
                if (read_line(line, l))
                    all[{std::string(l.type), std::string(l.name)}].emplace(
                        l.kind, by ? hex_of(table_.id(by.slot()).node) : "");
            }
            auto& one = out[json_name(name)].emplace_object();
            kinds_json(all, one);
            if (!whole) one["$damaged"] = true;
        }
        return json_text(std::move(out));
    }

private:
    std::map<std::uint32_t, std::map<std::string, dot>> from_row_;
};
} // namespace

std::string schema_of_file(std::string const& path) {
    auto refuse = [&](boost::system::error_code ec) {
        bool may_be_seen = ec == store_errc::unwritable || ec == store_errc::reopen_needed;
        auto problem = may_be_seen ? path_problem(path, file_use::write) : std::string();
        throw boost::system::system_error(explained(ec, "'" + printable(path) + "'" + problem));
    };
    if (!std::filesystem::is_regular_file(path)) refuse(store_errc::unwritable); // open() would create it
    store_options o;
    o.path = path;
    o.only_existing = true;
    o.read_only = true;
    store_file file;
    if (auto ec = file.open(o)) refuse(ec);
    schema_reader all;
    store_summary summary;
    if (auto ec = file.scan(all, summary)) refuse(ec);
    auto text = all.json(file);
    file.close();
    return text;
}

} // namespace dunlin
