// Fuzzes the reader of `dunlin import`. It may only throw its own errors. Any text must come back from an export.
//
//   input := mode u8 | file
#include "../../cli/table/json_parts.hpp"
#include "../../cli/table/rows.hpp"
#include "driver.hpp"
#include <dunlin/crdt/bytes/value.hpp>
#include <sstream>

namespace {
std::vector<dunlin::field_shape> const table_fields{{"name", "Rs"},
                                                    {"n", "C"},
                                                    {"x", "Rd"},
                                                    {"at", "Ri", true},
                                                    {"tags", "Ss"},
                                                    {"b", "Ry"},
                                                    {"f", "F"},
                                                    {"m", "MsC"},
                                                    {"o", "Ra", false, 's'},
                                                    {"v", "Ra"},
                                                    {"h.e", "Ei"},
                                                    {"value", "Rv"},
                                                    {"days", "Si", false, 0, true}};

std::vector<cli::row> table_rows(std::string const& file, cli::file_hints const& hints) {
    std::istringstream in(file);
    std::map<std::string, std::string> columns;
    std::vector<cli::row> all;
    cli::read_rows(
        in, hints, [](auto&, auto&) -> auto const& { return table_fields; }, columns,
        [&](cli::row&& r) { all.push_back(std::move(r)); });
    return all;
}

bool cuts_as_dump(std::string const& file) {
    std::istringstream in(file);
    try {
        cli::json_objects objects(in);
        for (std::string object; objects.next(object);)
            for (auto const& member : cli::json_members(object))
                fuzz::must(file.find(member.second) != file.npos, "a part has changed");
    } catch (std::runtime_error const&) { return false; }
    return true;
}
} // namespace

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    if (size) cuts_as_dump(std::string(data + 1, data + size));
    fuzz::input in(data, size);
    auto const mode = in.u8();
    std::string const file(in.rest());
    cli::file_hints hints;
    hints.type = "t";
    if (dunlin::is_utf8(file)) {
        auto const back =
            table_rows(cli::header_line(table_fields) + cli::csv_line("k", table_fields, {{"name", file}}), hints);
        fuzz::must(back.size() == 1 && back[0].value.at("name") == boost::json::string(file), "a text has changed");
    }
    if (mode & 1) hints.spelling = {',', 'd', "UTC"};
    if (mode & 2) hints.columns = {"key", "name", "at"};
    if ((mode & 6) == 6) hints.renamed = {{"2", "x"}, {"a.b", "h"}};
    if (mode & 8) hints.spelling.epoch_unit = 1'000'000;
    if (mode & 16) hints.format = "copy";
    if (mode & 32) hints.escapes = mode & 4 ? "export" : "none";
    if (mode & 64) hints.null = "NULL";
    hints.is_key_unnamed = hints.spelling.rounds = mode & 128;
    try {
        table_rows(file, hints);
    } catch (std::runtime_error const& e) {
        fuzz::must(typeid(e) == typeid(cli::bad_row) || typeid(e) == typeid(std::runtime_error), e.what());
        return -1;
    }
    return 0;
}

std::vector<std::string> fuzz_samples() {
    return {"\1Title\r\n\r\nKey;Name;N;X;At;F\r\n1;\"a;\"\"b\";1.000;2,5e3;24.12.2026 6:00 PM;yes\r\n",
            "\4COPY t (id, name, at) FROM stdin;\n1\t\\x41\\101\t2026-01-02 03:04:05.6+01\n\\.\n",
            "\4id\ttags\tb\n1\t{a,\"b\"}\t\\\\x00\n\\.\n",
            "\4,id,tags,o,v,x\n0,7,\"['a\\x00', None]\",null,1.5,0.10000000000000001\n",
            "\10{\"id\":{\"0\":7},\"days\":{\"0\":[1609459200000.25]},\"n\":{\"0\":9007199254740993.0}}",
            "\4[{\"_id\":{\"$oid\":\"0a\"},\"h\":{\"e\":{\"$date\":{\"$numberLong\":\"-5\"}}},\"x\":1e-7}]",
            "\1\"A\" title\nid | n | at\n1  | 2 | 2026년 12월 24일 Thu 오후 6:00\n2  | 3 | \nx  | 4 | \n",
            "\6[\n {\"id\": 1, \"2\": \"2.5\",\n  \"a\": {\"b\": {\"e\": 0}}}\n]\n\xEF\xBB\xBF[]",
            "\3k\t\\N\tMay 1st, 2026\n",
            "\4key,m,tags\n'=1,\"{\"\"a\"\":1}\",[]\n",
            "\4{\"key\":\"k\",\"value\":{\"at\":\"2026-01-02\"}}\n{\"id\":7,\"n\":1}\n"};
}
