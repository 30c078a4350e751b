// Import: creates the objects of a file at one node. It reads the file twice: first the node checks all rows, and only
// then it writes them.
#include "copy.hpp"
#include "exported_rows.hpp"
#include "fields.hpp"
#include "table/cells.hpp"
#include "table/names.hpp"
#include <boost/algorithm/string/split.hpp>
#include <boost/json.hpp>
#include <boost/unordered/unordered_flat_map.hpp>
#include <dunlin/crdt/bytes/digits.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/crdt/type/description.hpp>
#include <dunlin/lib/time_zone.hpp>
#include <dunlin/net/explain.hpp>
#include <fstream>
#include <iconv.h>
#include <iostream>

namespace cli {

namespace {
namespace json = boost::json;

file_hints hints_in(call const& c) {
    file_hints hints;
    hints.format = c.choice("--format", {"jsonl", "csv", "copy"});
    hints.space = c.space();
    hints.type = c.option("--type");
    hints.key = c.option("--key");
    hints.is_key_unnamed = c.has("--key") && hints.key.empty();
    hints.escapes = c.choice("--escapes", {"export", "none"});
    if (c.has("--null")) hints.null = c.option("--null");
    std::map<std::string, char> separators{{"comma", ','}, {"semicolon", ';'}, {"tab", '\t'}, {"bar", '|'}};
    hints.separator = separators[c.choice("--separator", {"comma", "semicolon", "tab", "bar"})];
    std::map<std::string, std::int64_t> units{{"s", 1'000'000'000}, {"ms", 1'000'000}, {"us", 1000}, {"ns", 1}};
    hints.spelling.epoch_unit = units[c.choice("--epoch", {"s", "ms", "us", "ns"})];
    hints.spelling.duration_unit = units[c.choice("--durations", {"s", "ms", "us", "ns"})];
    hints.spelling.rounds = c.has("--round");
    if (auto const names = c.option("--columns"); !names.empty())
        boost::split(hints.columns, names, [](char sign) { return sign == ','; });
    for (auto [it, end] = c.options.equal_range("--as"); it != end; ++it) {
        auto const sign = it->second.rfind('=');
        if (sign == std::string::npos)
            throw wrong_arguments{"--as takes COLUMN=FIELD, or TABLE=TYPE for a database, and got '" + it->second +
                                  "'"};
        hints.renamed[it->second.substr(0, sign)] = it->second.substr(sign + 1);
    }
    for (auto [it, end] = c.options.equal_range("--ignore"); it != end; ++it) hints.ignored.push_back(it->second);
    if (auto const sign = c.choice("--decimal", {"point", "comma"}); !sign.empty())
        hints.spelling.decimal = sign == "point" ? '.' : ',';
    hints.spelling.day_order = c.choice("--dates", {"dmy", "mdy"}).c_str()[0];
    hints.spelling.zone = c.option("--zone");
    if (c.has("--zone") && !dunlin::time_zone::find(hints.spelling.zone))
        throw wrong_arguments{"--zone takes UTC, or a name such as Europe/Berlin, and got '" + hints.spelling.zone +
                              "'"};
    return hints;
}

/// Turns the bytes of an input into UTF-8, piece by piece.
class text_decoder {
    std::string const encoding_;
    iconv_t const converter_ = ::iconv_open("UTF-8", encoding_.c_str());
    std::string waiting_; // the beginning of a character
    std::uint64_t line_ = 1;

public:
    explicit text_decoder(std::string encoding) : encoding_(std::move(encoding)) {
        if (converter_ == iconv_t(-1))
            throw wrong_arguments{"--encoding takes a name that `iconv -l` lists, such as UTF-16, and got '" +
                                  encoding_ + "'"};
    }
    text_decoder(text_decoder const&) = delete;
    ~text_decoder() { ::iconv_close(converter_); }

    /// An empty piece ends the input.
    std::string text_of(std::string_view piece) {
        constexpr std::size_t growth_max = 16; // of any encoding
        waiting_ += piece;
        std::string text(growth_max * (waiting_.size() + 1), '\0');
        char *next = waiting_.data(), *end = text.data();
        std::size_t left = waiting_.size(), room = text.size();
        bool const is_wrong = ::iconv(converter_, left ? &next : nullptr, &left, &end, &room) == std::size_t(-1) &&
                              (errno != EINVAL || piece.empty());
        text.resize(text.size() - room);
        line_ += std::uint64_t(std::ranges::count(text, '\n'));
        if (is_wrong)
            throw bad_row(line_, "",
                          "the byte 0x" + dunlin::to_hex({next, 1}) + " is not " + encoding_ + "; " + encoding_advice);
        waiting_.erase(0, waiting_.size() - left);
        return text;
    }
};

/// Copies a text as UTF-8, and an SQLite database as it is.
void copy_input(std::istream& in, text_decoder& decoder, std::string const& to) {
    std::ofstream out(to, std::ios::binary);
    std::string buffer(1 << 16, '\0');
    progress shown;
    bool is_text = true;
    for (bool is_first = true, is_last = false; !is_last; is_first = false) {
        std::string_view const piece(buffer.data(), std::size_t(in.read(buffer.data(), std::ssize(buffer)).gcount()));
        shown.show("reading the input"); // an interrupt ends the input too
        if (in.bad()) throw std::runtime_error("the input cannot be read");
        if (is_first) refuse_other_formats(piece);
        if (is_first) is_text = !piece.starts_with(database::sqlite_mark);
        is_text ? out << decoder.text_of(piece) : out << piece;
        is_last = piece.empty();
    }
    if (!out.flush()) throw std::runtime_error("there is no room for a copy of the input in TMPDIR");
}

class importer {
    static constexpr std::size_t rows_max = 500, bytes_max = 480 << 10; // a call to a shard has room for twice that
    connection node_;
    file_hints const hints_;
    bool const is_verbatim_; // see lib/service/in_space/import.cpp
    std::unique_ptr<row_source> database_;
    std::map<std::pair<std::string, std::string>, std::vector<dunlin::field_shape>> fields_; // by space and type
    std::map<std::string, std::string> columns_;
    struct batch {
        std::string rows;
        std::vector<place> lines;
    };
    std::map<std::pair<std::string, std::string>, batch> batches_;
    boost::unordered_flat_map<dunlin::octets<16>, place> firsts_; // by the hash of a key, or of a unique value

    struct gaps {
        place first;
        std::uint64_t count = 0;
    };
    std::map<std::string, gaps> zeros_; // by TYPE.FIELD: empty cells that will read as 0
    std::map<std::vector<dunlin::field_shape> const*, std::set<std::string, std::less<>>> zero_fields_;

    void note_zeros(row const& r, std::vector<dunlin::field_shape> const& fields) {
        auto const [names, is_new] = zero_fields_.try_emplace(&fields);
        if (is_new)
            for (auto const& f : fields)
                if (reads_as_zero(f)) names->second.insert(f.name);
        for (auto const& [name, value] : r.value)
            if (value.is_null() && names->second.contains(std::string_view(name)))
                ++zeros_.try_emplace(r.type + "." + std::string(name), gaps{r.at}).first->second.count;
    }

    void require_once(std::pair<std::string, std::string> const& of, place const& at, std::string const& field,
                      std::string const& value, std::string const& shown) {
        auto const hash = dunlin::hash128(of.first + '\0' + of.second + '\0' + field + '\0' + value);
        auto const [first, is_new] = firsts_.emplace(hash, at);
        if (!is_new) throw bad_row(at, field, shown + " is also in " + first->second.text());
    }

    std::vector<dunlin::field_shape> const& fields_of(std::string const& space, std::string const& type) {
        auto it = fields_.find({space, type});
        if (it != fields_.end()) return it->second;
        if (auto const known = node_.ask({"fields", space, type}); known.text.starts_with("dunlin.node.unknown_type"))
            throw std::runtime_error("the node does not know the type '" + type + "' in the space '" + space +
                                     "'; `dunlin ls` lists the types, and --space names another space. Its program can "
                                     "name the type at the start, with declare<" +
                                     type + ">(), or in Python with node.declare()");
        return fields_[{space, type}] = ask_fields(node_, space, type).at(type);
    }

    /// `rows` has commas between them.
    json::value ask_import(std::string const& space, std::string const& type, char const* how,
                           std::string const& rows) {
        return node_.json({"import", space, type, how, is_verbatim_ ? "stored" : "new", "[" + rows + "]"});
    }

    void send(std::pair<std::string, std::string> const& to, batch const& b, char const* how) {
        if (b.lines.empty()) return;
        auto const answer = ask_import(to.first, to.second, how, b.rows);
        if (auto const* const wrong = answer.as_object().if_contains("row")) {
            auto const field = plain_text(answer.at("field"));
            throw bad_row(b.lines.at(wrong->to_number<std::size_t>()),
                          columns_.contains(field) ? columns_[field] : field, plain_text(answer.at("problem")));
        }
        if (auto const* const stranger = answer.as_object().if_contains("stranger"); stranger && refuses_strangers)
            throw bad_row(b.lines.at(stranger->to_number<std::size_t>()), "",
                          "an object with this key exists, and has other values. If the program has created it, the "
                          "references to this row would lead to it, so erase it. If it comes from this row, add "
                          "--skip-existing to keep it, or --replace");
        if (auto const* const names = answer.as_object().if_contains("names")) {
            auto all =
                json::value_to<std::vector<std::tuple<std::size_t, std::string, std::string, std::string>>>(*names);
            std::ranges::sort(all);
            for (auto const& [at, field, hash, text] : all)
                require_once(to, b.lines.at(at), field, hash, "the unique value " + text);
        }
        for (auto& [name, count] : counts) count += answer.at(name).to_number<std::uint64_t>();
    }

    void send_all(char const* how) {
        for (auto const& [to, b] : std::exchange(batches_, {})) send(to, b, how);
    }

    /// Returns what stands for the values in their row.
    std::string send_pieces(row const& r, std::string const& values, char const* how) {
        auto const id = dunlin::to_hex(dunlin::view_of(dunlin::hash128(values)));
        for (std::size_t at = 0; at < values.size(); at += bytes_max) {
            json::object piece;
            piece[""] = json::array{id, at, dunlin::to_base64(values.substr(at, bytes_max))};
            auto const answer =
                ask_import(r.space, r.type, how, dunlin::json_text(json::array{r.key, std::move(piece)}));
            if (answer.as_object().contains("row")) throw bad_row(r.at, "", plain_text(answer.at("problem")));
        }
        return R"({"":)" + dunlin::json_text(json::array{id, values.size()}) + "}";
    }

public:
    std::map<std::string, std::uint64_t> counts;
    bool refuses_strangers = false; // for types whose keys come from a sequence

    importer(call const& c, file_hints hints, bool is_verbatim)
        : node_(c.connect()), hints_(std::move(hints)), is_verbatim_(is_verbatim) {}

    /// From now on, the rows come from this database.
    void open_database(call const& c, std::string const& path) {
        database_hints hints{hints_, {}, hints_.renamed};
        std::vector spaces{hints_.space};
        auto const sharded = c.has("--space") ? json::object() : node_.json({"sharded"}).as_object();
        for (auto const& one : sharded) spaces.emplace_back(one.key());
        for (auto const& space : spaces)
            for (auto const& type : json::value_to<std::vector<std::string>>(node_.json({"types", space})))
                if (!type.starts_with("dunlin")) hints.spaces[type] = space;
        database file(path);
        fields_of_type const fields = std::bind_front(&importer::fields_of, this);
        if (file.has(layout_view))
            database_ = std::make_unique<exported_rows>(std::move(file), hints, fields, c.has("--replace"));
        else
            database_ = std::make_unique<database_rows>(std::move(file), hints, fields);
    }

    void run(std::string const& file, char const* how) {
        bool const writes = how != std::string_view("check") && how != std::string_view("try");
        counts = {{"created", 0}, {"skipped", 0}, {"empty", 0}};
        std::ifstream in;
        if (!database_) in.open(file, std::ios::binary); // closing it would end the locks of SQLite
        auto const size = double(database_ ? database_->size() : std::filesystem::file_size(file));
        firsts_.clear();
        for (auto const& last : writes&& database_ ? database_->last_keys() : std::vector<row>())
            ask_import(last.space, last.type, "reserve", "[\"" + last.key + "\",{}]");
        progress shown;
        auto const take = [&](row&& r) {
            shown.show(writes ? "importing" : "checking", double(r.bytes_read) / size);
            auto const& fields = fields_of(r.space, r.type);
            if (!is_verbatim_) r.key = normalized_key(fields, r.key);
            if (!writes) require_once({r.space, r.type}, r.at, "", r.key, "the key '" + r.key + "'");
            if (!writes && !r.is_exported) note_zeros(r, fields);
            if (database_ && !batches_.contains({r.space, r.type})) send_all(how); // parents come first
            auto values = dunlin::json_text(std::move(r.value));
            bool const is_large = values.size() > bytes_max;
            if (is_large) {
                send_all(how);
                values = send_pieces(r, values, how);
            }
            auto& b = batches_[{r.space, r.type}];
            b.rows.append(b.lines.empty() ? "[" : ",[").append(dunlin::json_text(json::string(r.key)));
            b.rows.append(",").append(values).append("]");
            b.lines.push_back(r.at);
            if (is_large || b.lines.size() == rows_max || b.rows.size() > bytes_max || batches_.size() > 100)
                send_all(how);
        };
        try {
            database_ ? database_->read(take)
                      : read_rows(in, hints_, std::bind_front(&importer::fields_of, this), columns_, take);
        } catch (bad_row const&) {
            if (!writes) send_all(how); // an earlier row may be wrong too
            throw;
        }
        send_all(how);
        for (auto const& [field, found] : std::exchange(zeros_, {}))
            std::cerr << "dunlin: warning: " << shown_text(field) << " has no value in " << found.count
                      << " of the rows, first in " << shown_text(found.first.text())
                      << ". There it reads as 0, false or 1970; to keep the difference, make the field optional\n";
    }
};
} // namespace

std::uint64_t import_exported(call const& c, std::string const& file, char const* how) {
    file_hints hints;
    hints.format = "jsonl";
    hints.space = "main";
    hints.escapes = "export";
    importer reader(c, std::move(hints), true);
    reader.run(file, how);
    return reader.counts["created"];
}

int import_objects(call const& c) {
    importer reader(c, hints_in(c), c.has("--unchecked"));
    reader.refuses_strangers = !c.has("--replace") && !c.has("--skip-existing");
    auto const& path = c.words[1];
    catch_interrupts();
    // The copy cannot change between the check and the writing, and it can be read twice even if the input is a pipe.
    private_folder const folder;
    auto const copy = folder.file("input");
    std::ifstream file(path, std::ios::binary);
    if (path != "-" && (!file || std::filesystem::is_directory(path)))
        throw std::runtime_error("'" + path + "' cannot be read" + dunlin::path_problem(path, dunlin::file_use::read));
    bool const is_sqlite = database::is_sqlite(path), is_dry = c.has("--dry-run");
    if (is_sqlite && c.has("--encoding"))
        throw wrong_arguments{"an SQLite file names its own encoding; leave out --encoding"};
    text_decoder decoder(c.option("--encoding", "UTF-8"));
    auto const open_input = [&] {
        if (!is_sqlite) copy_input(path == "-" ? std::cin : file, decoder, copy);
        file.close();
        if (is_sqlite || database::is_sqlite(copy) || (!c.has("--type") && database::is_dump(copy))) {
            if (c.has("--type") || c.has("--key"))
                throw wrong_arguments{
                    "a database has its own keys, and several tables; name the type of one with --as TABLE=TYPE"};
            reader.open_database(c, is_sqlite ? path : copy);
        } else if (c.has("--as") && !c.has("--type")) {
            throw wrong_arguments{"--as names the fields of one type; name it with --type"};
        }
    };
    for (bool const writes : {false, true}) {
        auto const fail = [&](std::string const& cause) {
            std::cerr
                << "dunlin: " << shown_text(path) << ": " << shown_text(cause) << "\n"
                << (writes && c.has("--replace") ? "Some objects were written. Run the same import again.\n"
                    : writes ? "Some objects were created. Run the same import at the same node again; it skips them.\n"
                             : "Nothing was changed.\n");
            return 1;
        };
        try {
            if (!writes) open_input();
            if (!writes || !is_dry) reader.run(copy, !writes ? "check" : c.has("--replace") ? "replace" : "write");
        } catch (misfit const& e) {
            for (auto const& line : e.lines) std::cerr << shown_text(line) << "\n";
            std::cerr << "Nothing was changed.\n";
            return 1;
        } catch (std::runtime_error const& e) {
            auto const* const of_link = dynamic_cast<boost::system::system_error const*>(&e);
            return fail(of_link ? of_link->code().message() : e.what());
        } catch (std::bad_alloc const&) {
            return fail("the memory has run out; allow this process more, or divide the file. With pandas, write one "
                        "object for each row: to_json(orient='records')");
        }
    }
    auto& n = reader.counts;
    if (c.has("--replace")) n["created"] += std::exchange(n["skipped"], 0);
    if (c.wants_json)
        return print_json(json::object{
            {"created", n["created"]}, {"skipped", n["skipped"]}, {"empty", n["empty"]}, {"dry_run", is_dry}});
    if (c.has("--replace"))
        return std::cout << (is_dry ? "Would write " : "Wrote ") << n["created"] << " objects.\n", 0;
    std::cout << (is_dry ? "Would create " : "Created ") << n["created"] << " objects. " << n["skipped"]
              << " exist already, and " << n["empty"] << " have expired.\n";
    return 0;
}

} // namespace cli
