// An import never guesses: a file gives the values that its writer meant, or an error that names the deciding option.
#include "../../cli/table/rows.hpp"
#include "../source_dir.hpp"
#include <boost/json.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <fstream>
#include <gtest/gtest.h>
#include <sstream>

namespace readings_test {

namespace json = boost::json;

std::vector<dunlin::field_shape> const item{{"name", "Rs"},
                                            {"stock", "Ri"},
                                            {"price", "Rd"},
                                            {"paid", "Rb"},
                                            {"at", "Ri", true},
                                            {"tags", "Ls"},
                                            {"ends", "Ei"},
                                            {"home.city", "Rs"},
                                            {"value", "MsC"},
                                            {"count", "Ra", false, 'i'},
                                            {"note", "Ra", false, 's'},
                                            {"sent", "Ra", false, 'i', true},
                                            {"days", "Si", false, 0, true}};

cli::file_hints hints_of(std::string const& options) {
    cli::file_hints hints;
    hints.type = "item";
    std::istringstream words(options);
    for (std::string name, value; words >> name >> value;) {
        if (value == "''") value.clear();
        if (name == "--format") hints.format = value;
        if (name == "--escapes") hints.escapes = value;
        if (name == "--null") hints.null = value;
        if (name == "--ignore") hints.ignored.push_back(value);
        if (name == "--key") hints.is_key_unnamed = (hints.key = value).empty();
        if (name == "--separator") hints.separator = value[0];
        if (name == "--decimal") hints.spelling.decimal = value[0];
        if (name == "--dates") hints.spelling.day_order = value[0];
        if (name == "--epoch") hints.spelling.epoch_unit = value == "s" ? 1'000'000'000 : 1'000'000;
        if (name == "--round") hints.spelling.rounds = true;
        std::istringstream columns(name == "--columns" ? value : "");
        for (std::string column; std::getline(columns, column, ',');) hints.columns.push_back(column);
    }
    return hints;
}

/// Each row as its key and the values that it has; or else the error.
std::string reading(std::string const& file, std::string const& options = "") {
    std::istringstream in(file);
    std::map<std::string, std::string> columns;
    std::string all;
    auto const take = [&](cli::row&& r) {
        all += r.key;
        for (auto const& [name, v] : r.value)
            if (!v.is_null() && v != "")
                all += " " + (v.is_string() ? std::string(v.get_string()) : dunlin::json_text(v));
        all += ";";
    };
    try {
        cli::read_rows(
            in, hints_of(options), [](auto&, auto&) -> auto const& { return item; }, columns, take);
    } catch (std::runtime_error const& e) { return e.what(); }
    return all;
}

std::string sample(std::string const& name) {
    std::ostringstream all;
    all << std::ifstream(source_dir() + "/tests/cli/files/" + name, std::ios::binary).rdbuf();
    return all.str();
}

/// Without its last option, the file must be refused with a line and the name of that option.
void expect_reading(std::string const& file, std::string const& options, std::string const& rows) {
    EXPECT_EQ(reading(file, options), rows) << file;
    auto const last = options.rfind("--");
    if (last == options.npos) return;
    auto const error = reading(file, options.substr(0, last));
    EXPECT_NE(error.find("line "), error.npos) << error;
    EXPECT_NE(error.find(options.substr(last, options.find(' ', last) - last)), error.npos) << error << "\n" << file;
}

TEST(readings, of_pandas_postgresql_and_mongoexport_are_the_same) {
    std::string const rows = R"(1 C:\temp\new 25000 1.125 true 1609556645250000000 ["a","b, c"];)"
                             "2 \"Zoë\", a;b|c\td\ne -9007199254740993 1234.5 false -626400000000000 [];"
                             R"(3 '39 0 1e-7 true 1719792000000000000 ["it's","x\"\\"];4;)";
    std::string const columns = "--columns id,name,stock,price,paid,at,tags";
    std::map<std::string, std::vector<char const*>> const by_options{
        {"",
         {"pandas.csv", "pandas_german.csv", "pandas_digits.csv", "pandas_quoted.csv", "pandas_iso.jsonl",
          "copy_header.csv", "copy_quoted.csv", "copy_semicolons.csv", "pg_dump.sql", "mongo.jsonl",
          "mongo_canonical.jsonl", "mongo.json", "mongo.csv"}},
        {"--key ''", {"pandas_index.csv"}},
        {"--epoch ms", {"pandas.json", "pandas.jsonl", "pandas_records.json"}},
        {"--null NULL", {"pandas_null.csv"}},
        {"--null \\N", {"copy_null.csv"}},
        {"--format csv", {"pandas_tabs.tsv", "copy_tabs.csv"}},
        {"--format copy", {"copy_header.txt", "copy_bars.txt", "copy_commas.txt"}},
        {"--null '' --format copy", {"copy_null.txt"}},
        {columns, {"copy.csv"}},
        {columns + " --format csv", {"pandas_no_header.tsv"}},
        {columns + " --format copy", {"copy.txt"}}};
    for (auto const& [options, names] : by_options)
        for (auto const* const name : names) expect_reading(sample(name), options, rows);
    EXPECT_TRUE(reading(sample("copy.bin")).starts_with("this is the binary format"));
}

TEST(readings, that_differ_are_left_to_an_option) {
    expect_reading("id,stock\n1,25.000\n2,500", "--decimal ,", "1 25000;2 500;");
    expect_reading("id,price\n1,1.234", "--decimal .", "1 1.234;");
    expect_reading("id,count\n1,1.000", "--decimal ,", "1 1000;");
    expect_reading("\xEF\xBB\xBFkey,stock\r\na,25.000", "--decimal ,", "a 25000;");
    expect_reading("1\t25.000", "--columns id,stock --decimal ,", "1 25000;");
    expect_reading("1\t\"a\"", "--columns id,name --format csv", "1 a;");
    expect_reading("id\tname\n1\t\"a\"", "--format copy", "1 \"a\";");
    expect_reading("1;a,b", "--columns id,name --separator ;", "1 a,b;");
    expect_reading("id,name\n1,NULL", "--null ''", "1 NULL;");
    expect_reading("key,name\n'007,'=1", "--escapes export", "007 =1;");
    expect_reading("key,name\na,'39", "--escapes none", "a '39;");
    expect_reading("id,name\nTotal,a", "--escapes none", "Total a;");
    expect_reading("id,tags\n1,{'a'}", "--escapes none", R"(1 ["'a'"];)");
    expect_reading(",id,name\n5,1,a", "--ignore ''", "1 a;");
    expect_reading(R"({"name":{"x":"a"}})", "--key ''", "x a;");
    expect_reading(R"({"id":1,"ends":4102444800})", "--epoch s", "1 4102444800000;");
    expect_reading(R"({"id":1,"sent":1609459200.123456})", "--epoch s", "1 1609459200123456000;");
    expect_reading(R"({"id":1,"days":[5]})", "--epoch ms", "1 [5000000];");
    expect_reading(R"({"_id":1,"id":2})", "--ignore _id --key id", "2;");
    expect_reading(R"({"key":1,"value":{"stock":2}})", "--escapes none", R"(1 {"stock":2};)");
}

TEST(readings, need_no_option_if_only_one_fits) {
    EXPECT_EQ(reading("1;a,b\n2;c", "--columns id,name"), "1 a,b;2 c;");
    EXPECT_EQ(reading("1\t\\N\n2\t1.234", "--columns id,price"), "1;2 1.234;");
    EXPECT_EQ(reading("id,name,note\n'1,$bytes:QQ==,null"), "'1 $bytes:QQ== null;");
    EXPECT_EQ(reading("id,tags\n1,\"{a, b}\""), R"(1 ["a","b"];)");
    EXPECT_EQ(reading(R"({"id":1,"at":"2/1/1970"})"
                      "\n"
                      R"({"id":2,"at":"13/1/1970"})"),
              "1 86400000000000;2 1036800000000000;");
    EXPECT_EQ(reading(R"({"_id":{"$oid":"0a"},"home":{"city":"Rome"}})"), "0a Rome;");
    EXPECT_EQ(reading(R"({"type":"item","key":"k","value":{"at":5,"value":{"$date":1}}})"), R"(k 5 {"$date":1};)");
    EXPECT_EQ(reading("\xEF\xBB\xBFkey,price,sent\r\n'1,1.234,5\r\n"), "1 1.234 5;");
}

TEST(readings, do_not_change_from_row_to_row) {
    for (auto const* const file : {"id;price\n1;0.5\n2;0,5", "id,at\n1,13/1/2026\n2,1/13/2026", "id,name\n1,a\nid,name",
                                   "\n{\"id\":1}\n{\"key\":2}"})
        EXPECT_TRUE(reading(file).starts_with("line 3")) << reading(file);
    EXPECT_TRUE(reading("id,price\n1,0.5", "--decimal ,").ends_with("--decimal"));
    EXPECT_TRUE(reading("id,at\n1,1/13/2026", "--dates dmy").ends_with("--dates"));
}

TEST(readings, of_numbers_are_exact) {
    for (auto const& [written, nearest] :
         std::map<std::string, std::string>{{"9007199254740993", "9007199254740992"},
                                            {"0.33333333333333333333", "0.3333333333333333"},
                                            {"1e-400", "0"}}) {
        expect_reading("id,price\n1," + written, "--round yes", "1 " + nearest + ";");
        expect_reading(R"({"id":1,"price":)" + written + "}", "--round yes", "1 " + nearest + ";");
    }
    EXPECT_EQ(reading("id,price\n1,0.10000000000000001\n2,5e-324\n3,-0.0\n4,1e23"), "1 0.1;2 5e-324;3 -0.0;4 1e23;");
    EXPECT_EQ(reading(R"({"id":1,"value":{"a":9007199254740993.0}})"), R"(1 {"a":9007199254740993};)");
    EXPECT_EQ(reading(R"({"id":1,"x":1e999})", "--ignore x"), "1;");
    for (std::string const number : {"-9223372036854775809", "1.00000000000000000001"})
        EXPECT_TRUE(reading(R"({"id":1,"stock":)" + number + "}", "--round yes").starts_with("line 1")) << number;
}

} // namespace readings_test
