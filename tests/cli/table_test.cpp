// Files as people have them give the right rows, or a message that names the cause (docs/operating/import.md).
#include "../../cli/table/dates.hpp"
#include "../../cli/table/rows.hpp"
#include <boost/json.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <gtest/gtest.h>
#include <sstream>

namespace {

namespace json = boost::json;

std::vector<dunlin::field_shape> const fields{{"name", "Rs"}, {"visits", "C"},      {"price", "Rd"},
                                              {"vip", "F"},   {"born", "Ri", true}, {"tags", "Ss"}};

std::vector<cli::row> rows_in(std::string const& file, cli::file_hints hints = {}) {
    hints.type = "guest";
    std::istringstream in(file);
    std::map<std::string, std::string> columns;
    std::vector<cli::row> all;
    cli::read_rows(
        in, hints, [](auto&, auto&) -> auto const& { return fields; }, columns,
        [&](cli::row&& r) { all.push_back(std::move(r)); });
    return all;
}

/// Each row as KEY=VALUE,VALUE; or else the error.
std::string shown(std::string const& file, cli::file_hints const& hints = {}) {
    std::string all;
    try {
        for (auto const& r : rows_in(file, hints)) {
            all += r.key + "=";
            for (auto const& [name, v] : r.value)
                all += (all.ends_with('=') ? "" : ",") + (name == "born" && v.is_int64() ? cli::date_text(v.get_int64())
                                                          : v.is_string()                ? std::string(v.get_string())
                                                                                         : dunlin::json_text(v));
            all += ";";
        }
    } catch (std::runtime_error const& e) { return e.what(); }
    return all;
}

cli::file_hints spelled(cli::spelling s) {
    cli::file_hints hints;
    hints.spelling = std::move(s);
    return hints;
}

#define EXPECT_ERROR(text, part) EXPECT_NE((text).find(part), std::string::npos) << (text)

TEST(table, is_read_with_any_separator_line_end_title_and_letter_case) {
    for (auto const* file :
         {"key,name,visits\n1,Ada,3\n2,Bob,4", "\xEF\xBB\xBFKey;NAME;Visits\r\n1;Ada;3\r\n;;\r\n\r\n2;\"Bob\";4\r\n",
          "Guests, December\n\nID\tName\tvisits\n1\tAda\t3\n2\tBob\t4\n",
          "sep=;\rid;name;visits;\r1;Ada;3,0;\r2;Bob; 4 ;\r", "id|name|visits\n1|Ada|3\n2|Bob|4\n",
          "id, name, visits\n1, Ada, 3\n2, \"Bob\", 4\n",
          "{\"id\":1,\"Name\":\"Ada\",\"visits\":3}\n\n{\"id\":2,\"name\":\"Bob\",\"visits\":4}"})
        EXPECT_EQ(shown(file), "1=Ada,3;2=Bob,4;") << file;
}

TEST(table, keeps_quotes_line_ends_and_the_difference_between_empty_and_absent) {
    EXPECT_EQ(shown("key,name\n1,\"a \"\"b\"\",\r\nc\"\n2,\"\"\n3,\n"), "1=a \"b\",\r\nc;2=;3=null;");
}

TEST(table, is_read_as_postgresql_writes_it) {
    EXPECT_EQ(
        shown("--\nCOPY public.guest (id, name, vip, born, tags) FROM stdin;\n"
              "1\ta\\tb\\\\\tt\t1990-05-01 12:00:00.25+02\t{red,\"dark, blue\"}\n2\t\\N\tf\t\\N\t{}\n\\.\n\n-- end\n"),
        "1=a\tb\\,true,1990-05-01T10:00:00.25Z,[\"red\",\"dark, blue\"];2=null,false,null,[];");
    cli::file_hints hints;
    hints.columns = {"key", "name"};
    EXPECT_ERROR(shown("1\tline\\nbreak\n", hints), "--format copy");
    EXPECT_EQ(shown("1\tline\\nbreak\n\\.\n", hints), "1=line\nbreak;");
    EXPECT_EQ(shown("Key,Name\n1,Ada\n", hints), "1=Ada;");
    EXPECT_ERROR(shown("1\tAda\n"), "--columns");
    EXPECT_ERROR(shown("id\tname\n1\tC:\\new\n"), "line 2: a backslash may be");
}

TEST(table, learns_the_decimal_sign_from_the_whole_file) {
    EXPECT_EQ(shown("key;price\n1;1.234\n2;0,5\n"), "1=1234;2=0.5;");
    EXPECT_EQ(shown("key;price\n1;1,234\n2;1 000,25\n"), "1=1.234;2=1000.25;");
    EXPECT_EQ(shown("key,price\n1,1.234\n2,\"1,234.5\"\n"), "1=1.234;2=1234.5;");
    EXPECT_ERROR(shown("key;price\n1;1,234\n"), "line 2, column 2 (price): '1,234' may be 1234 or 1.234");
    EXPECT_EQ(shown("key;price\n1;1,234\n", spelled({',', 0, {}})), "1=1.234;");
}

TEST(table, reads_dates_in_many_spellings) {
    for (auto const* date :
         {"2026-12-24T18:00:00Z", "2026-12-24 19:00+01:00", "24.12.2026 18:00", "24/12/2026 18:00:00",
          "12/24/2026 6:00 PM", "24-Dec-2026 18:00", "Thursday, December 24th, 2026 6:00 pm"})
        EXPECT_EQ(shown(std::string("key;born\n1;") + date, spelled({0, 0, "UTC"})), "1=2026-12-24T18:00:00Z;") << date;
    EXPECT_EQ(shown("key,born\n1,3/4/2026\n2,13/4/2026"), "1=2026-04-03T00:00:00Z;2=2026-04-13T00:00:00Z;");
    EXPECT_EQ(shown("key,born\n1,3/4/2026", spelled({0, 'm', {}})), "1=2026-03-04T00:00:00Z;");
}

TEST(table, reads_local_times_unless_the_clocks_were_changed) {
    if (!cli::is_zone("Europe/Berlin")) GTEST_SKIP() << "this machine has no time zones: install tzdata";
    auto const berlin = spelled({0, 0, "Europe/Berlin"});
    EXPECT_EQ(shown("key,born\n1,2026-07-01 12:00\n2,2026-01-01 12:00", berlin),
              "1=2026-07-01T10:00:00Z;2=2026-01-01T11:00:00Z;");
    EXPECT_ERROR(shown("key,born\n1,2026-10-25 02:30", berlin), "exists twice");
    EXPECT_ERROR(shown("key,born\n1,2026-03-29 02:30", berlin), "does not exist");
}

TEST(table, names_the_line_the_column_and_the_cause) {
    std::pair<char const*, char const*> const cases[] = {
        {"key,born\n1,3/4/2026", "line 2, column 2 (born): '3/4/2026' may have the day or the month first"},
        {"key,born\n1,2026-02-30", "not a valid calendar date"},
        {"key,born\n1,1.2.26", "two digits"},
        {"key,born\n1,2026-01-01 10:00", "--zone"},
        {"key,born\n1,46000", "format that column as a date"},
        {"key,name,visits\n1,\"a\nb\",1\n2,c,x", "line 4, column 3 (visits): 'x' is not a number"},
        {"key,visits\n1,1.5", "not a whole number"},
        {"key,visits\n1,1.23E+18", "rounded by a spreadsheet"},
        {"key,vip\n1,perhaps", "neither true nor false"},
        {"key,name,age\n1,a,2", "column 3 (age): guest has no field 'age'"},
        {"key,name,Name\n1,a,b", "the same field"},
        {"name,visits\na,1", "--key"},
        {"key,name\n,a", "the key is empty"},
        {"key,name\n1,a,b", "put quotes around"},
        {"key,name,visits\n1,a", "is the file complete?"},
        {"key,name\n1,\"a", "never closed"},
        {"key,name\n1,Ren\xE9", "not UTF-8"},
        {"[\n{\"key\":1}\n]", "a JSON list"},
        {"COPY guest (id, name) FROM stdin;\n1\tAda\n2\tB", "is the file complete?"},
        {"id,name\n1.23457E+15,a", "rounded by a spreadsheet"},
        {"id,visits\n1,2\nTotal,2", "line 3, column 1 (id): 'Total' seems to be a row of sums"},
        {"1,Ada,2\nid,name,visits\n2,Bob,3", "line 1: this is above the header"},
        {"ada,A\nid,name\nzoe,Z", "line 1: this is above the header"},
        {"1,,2\nid,name,visits\n2,Bob,3", "line 1: this is above the header"},
        {"PK\3\4", "a workbook"},
        {"{\"key\":1}\n{\"key\":", "line 2: each line must be one JSON object"}};
    for (auto const& [file, cause] : cases) EXPECT_ERROR(shown(file), cause);
}

TEST(table, exports_text_that_stays_text_and_comes_back_unchanged) {
    for (std::string const text :
         {"=1+2",  "+1", "-x",   "@SUM(A1)", "\t=1",    " =1", "'=1", "007",           "1/2", "TRUE",        "1e5",
          "Mar 1", "'",  "it's", "Total",    "1.2E+15", "",    " ",   "a,\"b\";\r\nc", "\\N", "$bytes:AA==", "é"}) {
        auto const line = cli::csv_line(text.empty() ? "-" : text, fields, {{"name", text}});
        auto const back = rows_in(cli::header_line(fields) + line);
        ASSERT_EQ(back.size(), 1u) << text;
        EXPECT_EQ(back[0].key, text.empty() ? "-" : text);
        EXPECT_EQ(back[0].value.at("name"), json::string(text));
    }
    for (std::string const risky : {"=1+2", "+1", "-x", "@SUM(A1)", "007", "1/2", "TRUE", "1e5", "Mar 1"})
        EXPECT_EQ(cli::csv_line("k", {fields[0]}, {{"name", risky}}), "k,'" + risky + "\r\n");
    EXPECT_EQ(cli::csv_line("k", fields, {{"name", "Ada"}, {"visits", -5}}), "k,Ada,-5,,,,\r\n");
}

} // namespace
