// Files as people have them give the right rows, or a message that names the cause (docs/operating/import.md).
#include "../../cli/table/dates.hpp"
#include "../../cli/table/rows.hpp"
#include <boost/json.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/lib/time_zone.hpp>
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

TEST(table, reads_each_part_of_a_date) {
    for (auto const* date :
         {"2026. 12. 24. 오후 6:00:00", "2026년 12월 24일 오후 6:00", "2026/12/24 下午 06:00:00",
          "2026年12月24日午後6:00", "24.12.2026 - 18:00", "24.12.2026, 18:00", "Thu, 24 Dec 2026 18:00:00 GMT",
          "Dec. 24, 2026 at 6:00\u202Fp.m.", "2026-12-24 Thu 18:00", "2026-12-24T23:30:00.0000000000+0530"})
        EXPECT_EQ(shown(std::string("key;born\n1;") + date, spelled({0, 0, "UTC"})), "1=2026-12-24T18:00:00Z;") << date;
    EXPECT_EQ(shown("key;born\n1;2026/12/24 上午 12:30", spelled({0, 0, "UTC"})), "1=2026-12-24T00:30:00Z;");
}

TEST(table, refuses_a_date_of_which_it_would_have_to_skip_a_part) {
    auto const expect_refused = [](std::string const& date) {
        EXPECT_ERROR(shown("key;born\n1;" + date, spelled({0, 0, "UTC"})), "line 2, column 2 (born): '" + date + "'");
    };
    for (auto const* date :
         {"2026-12-24+01:00", "2026-12-24-05:00", "2026-12-24 -05:00", "-2026-12-24", "2026-12-24 م 6:00",
          "2026-12-24T", "Fri 2026-12-24", "Payday 2026-12-24", "2026-12-24 18:00.5", "2026-12-24 18:00:00.",
          "2026-12-24 18:00+130", "2026-12-24 18:00Z+01", "2026-12-24 17:00-19:00", "2026-12-24 오후 6:00 AM",
          "2026月12年24日", "2026-12-24 18:00:00.0000000001", "24.12.202"})
        expect_refused(date);
    std::string const whole = "24 Dec 2026 18:00:30+01:00";
    for (std::size_t at = 0; at <= whole.size(); ++at)
        for (auto const* stranger : {"?", "~", "<", "(", "é", "晚"})
            expect_refused(std::string(whole).insert(at, stranger));
}

TEST(table, takes_spaces_around_all_separators_for_padding) {
    for (auto const* file :
         {"id , name , visits\n1  , Ada  , 3\n2  , \"Bob\" , 4\n", "id |name |visits\n1  |Ada  |3\n2  |Bob  |4",
          "\"id\", \"name\", \"visits\"\n1, Ada, 3\n2, Bob , 4"})
        EXPECT_EQ(shown(file), "1=Ada,3;2=Bob,4;") << file;
    cli::file_hints hints;
    hints.columns = {"key", "name"};
    EXPECT_EQ(shown("1 , Ada\n2 , Bob", hints), "1=Ada;2=Bob;");
    EXPECT_EQ(shown("1, Ada\n2,Bob", hints), "1= Ada;2=Bob;");
    EXPECT_EQ(shown("id , name\n\"1 \" , \" a \""), "1 = a ;");
    EXPECT_EQ(shown("id,name ,visits\n1, a ,3"), "1= a ,3;");
    EXPECT_ERROR(shown("id,name\n1 ,a"), "line 2, column 1 (id): '1 ' begins or ends with a space");
    for (auto const* file : {"1 \ta", "1\u00A0,a"}) EXPECT_ERROR(shown(file, hints), "begins or ends with a space");
}

TEST(table, finds_its_header_below_a_title_with_quotes) {
    for (std::string const title : {"\"Best\" guests", "\"Best guests", "[Draft] guests", "\"A\" and \"B\"\n\"C\"!"})
        for (auto const* rest : {"\nid,name\n1,Ada", "\n\"id\",\"name\"\n1,\"Ada\""})
            EXPECT_EQ(shown(title + rest), "1=Ada;") << title << rest;
    EXPECT_ERROR(shown("1,\"A\"da\nid,name\n2,Bob"), "line 1: this is above the header");
    EXPECT_ERROR(shown("\"Best\" guests\nid,name\n1,\"A\"da"), "line 3, column 2: text follows a closing quote");
}

TEST(table, refuses_a_second_header) {
    for (std::string const mark : {"", "\uFEFF"})
        for (auto const* header : {"id,name,tags", "\"id\",\"name\",\"tags\"", "ID,Name,TAGS", "tags,id,name",
                                   "key,name,tags", "id,name,other", "id,name"})
            EXPECT_ERROR(shown("id,name,tags\na,Ada,\n" + mark + header + "\nb,Bob,"),
                         "line 3: this seems to be a second");
    auto const exported = cli::header_line(fields) + cli::csv_line("a", fields, {});
    EXPECT_ERROR(shown(exported + exported), "line 3: this seems to be a second header");
    EXPECT_EQ(shown("key,name\nkey,Key\nname,Name"), "key=Key;name=Name;");
}

TEST(table, drops_the_byte_order_marks_of_joined_files_wherever_its_buffer_ends) {
    cli::file_hints hints;
    hints.columns = {"key", "name"};
    for (std::size_t size = 65'528; size < 65'536; ++size)
        EXPECT_EQ(rows_in("1," + std::string(size, 'x') + "\n\uFEFF\"2\",Bob", hints).at(1).key, "2");
}

TEST(table, refuses_a_header_where_columns_are_named) {
    cli::file_hints hints;
    hints.columns = {"id", "name"};
    for (auto const* file : {"Code,Name (full)\na,Depot", "Nummer,Bezeichnung\n1,Depot", "ID,Label\na,Depot"})
        EXPECT_ERROR(shown(file, hints), "line 1: this seems to be a header; leave out --columns");
    EXPECT_EQ(shown("a,name one\nb,name two", hints), "a=name one;b=name two;");
    hints.columns = {"id", "visits"};
    EXPECT_ERROR(shown("Code,Count\na,1", hints), "If this is a header, leave out --columns");
}

TEST(table, refuses_a_row_of_totals) {
    std::string const named = "id,name,visits\na,Ada,5\nb,Bob,7\n", numbered = "id,name,visits\n1,Ada,5\n2,Bob,7\n";
    for (auto const* total : {"total,,12", "Subtotal,,7", "GRAND TOTAL:,,12", "Sub-total,2 guests,12", "ИТОГО,,12",
                              "합계,,12", "Oslo Total,,12", "Total (all),,12", "c,Total,12"})
        EXPECT_ERROR(shown(named + total), "seems to be a row of sums");
    EXPECT_ERROR(shown(numbered + "Yhteensä,,12"), "line 4: 'Yhteensä' seems to be a row of sums");
    for (auto const* object : {"c,,12", "total,The sum,3", "Total Recall,,1990"})
        EXPECT_EQ(rows_in(named + object).size(), 3u) << object;
    EXPECT_EQ(rows_in(numbered + "3,Cy,12").size(), 3u);
    EXPECT_EQ(shown("key,name\nsubtotal,Zwischensumme\ntotal,合計"), "subtotal=Zwischensumme;total=合計;");
}

TEST(table, gives_any_column_to_the_field_that_the_user_names) {
    auto const as = [](std::map<std::string, std::string> renamed, std::string key = "") {
        cli::file_hints hints;
        hints.renamed = std::move(renamed);
        hints.key = std::move(key);
        return hints;
    };
    EXPECT_ERROR(shown("id,Price (€)\n1,2"), "--as 'Price (€)=FIELD'");
    EXPECT_EQ(shown("No.;Price (€)\n1;2,5", as({{"price (€)", "price"}}, "No.")), "1=2.5;");
    EXPECT_EQ(shown("id,name,visits\n1,3,Ada", as({{"name", "visits"}, {"visits", "name"}})), "1=3,Ada;");
    EXPECT_EQ(shown("id,Name,Name,\n1,Ada,3,yes", as({{"3", "visits"}, {"4", "vip"}})), "1=Ada,3,true;");
    EXPECT_EQ(shown("id,name,2\n1,Ada,3", as({{"2", "visits"}})), "1=Ada,3;");
    EXPECT_EQ(shown("id,\"\"\"A\"\",\nÖ\"\n1,Ada", as({{"\"a\", ö", "name"}})), "1=Ada;");
    EXPECT_EQ(shown("COPY t (id, \"a, b\") FROM stdin;\n1\tAda\n\\.", as({{"a, b", "name"}})), "1=Ada;");
    EXPECT_EQ(shown(R"x({"id":1,"Who?":"Ada","of":{"n":3}})x", as({{"Who?", "name"}, {"of.n", "visits"}})), "1=Ada,3;");
    for (auto const* file : {"id,name\n1,Ada", R"({"id":1,"name":"Ada"})"}) {
        EXPECT_ERROR(shown(file, as({{"nome", "name"}})), "there is no column 'nome'; correct --as");
        EXPECT_ERROR(shown(file, as({{"name", "nome"}})), "guest has no field 'nome'; correct --as");
    }
}

TEST(table, is_read_from_json_in_any_layout) {
    std::string const a = "{\n \"id\": 1,\n \"name\": \"}\\\"\"\n}", b = R"({"id":2,"name":"Bob"})";
    for (auto const& file : {"[\n" + a + ",\n" + b + "\n]\n", "\uFEFF\r\n[ " + a + "," + b + "]", a + b,
                             "[" + a + "]\n\uFEFF[]\n[" + b + "]"})
        EXPECT_EQ(shown(file), "1=}\";2=Bob;") << file;
    EXPECT_EQ(shown("[\n]\n"), "");
    EXPECT_EQ(shown(R"({"id":{"1":2,"0":1},"name":{"0":"Ada","1":"Bob"}})"), "2=Bob;1=Ada;");
    std::pair<std::string, char const*> const cases[] = {
        {"[" + a + "\n" + b + "]", "line 5: a comma or ] must come next"},
        {"[" + a + ",\n]", "line 5: no comma may follow"},
        {"[" + b + ",,", "a JSON object must come next, but the file has ','"},
        {"[" + b + ",7]", "a JSON object must come next, but the file has '7]'"},
        {b + "\n\xBB" + b, "line 2: a JSON object must come next"},
        {"[" + b, "ends too early"},
        {"// guests\n" + b, "line 2: this looks like JSON, but other text is above it"},
        {b + "\n{\"id\":\"3}\n" + b, "line 2: a string is not closed"},
        {b + "\n{\n\"id\":3,\n}", "line 4: no comma may follow"},
        {b + "\n{\"id\":3,\"id\":4}", "the same name twice: \"{"},
        {R"({"id":1,"name":1.2.3.4.5.6.7.8.9})", "line 1: this object cannot be read"},
        {"[" + a + ",\n{\"id\":2,\"age\":3}]", "line 5, row 2, column age"}};
    for (auto const& [file, cause] : cases) EXPECT_ERROR(shown(file), cause);
}

TEST(table, reads_values_in_quotes_of_json_like_cells) {
    EXPECT_EQ(shown(R"({"id":"1","price":"12.5","visits":"3","vip":"true"})"), "1=12.5,3,true;");
    EXPECT_EQ(shown(R"([{"id":1,"price":"1.234"},{"id":2,"price":"0,5"},{"id":3,"price":""}])"),
              "1=1234;2=0.5;3=null;");
    EXPECT_ERROR(shown(R"({"id":1,"price":"1,234"})"), "--decimal");
}

TEST(table, refuses_a_number_beyond_all_doubles_even_if_it_may_round) {
    cli::file_hints hints;
    hints.spelling.rounds = true;
    for (auto const* file : {"id,price\n1,1e400", "id,price\n1,-1.8e308", R"({"id":1,"price":1e400})"})
        EXPECT_ERROR(shown(file, hints), "is too large");
    EXPECT_EQ(shown("id,price\n1,1e-400\n2,-1e-400", hints), "1=0;2=-0.0;");
}

TEST(table, reads_local_times_unless_the_clocks_were_changed) {
    if (!dunlin::time_zone::find("Europe/Berlin")) GTEST_SKIP() << "this machine has no time zones: install tzdata";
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
        {"COPY guest (id, name) FROM stdin;\n1\tAda\n2\tB", "is the file complete?"},
        {"id,name\n1.23457E+15,a", "rounded by a spreadsheet"},
        {"id,visits\n1,2\nTotal,2", "line 3, column 1 (id): 'Total' seems to be a row of sums"},
        {"1,Ada,2\nid,name,visits\n2,Bob,3", "line 1: this is above the header"},
        {"ada,A\nid,name\nzoe,Z", "line 1: this is above the header"},
        {"1,,2\nid,name,visits\n2,Bob,3", "line 1: this is above the header"},
        {"PK\3\4", "a workbook"},
        {"{\"key\":1}\n{\"key\":", "line 2: the file ends too early"}};
    for (auto const& [file, cause] : cases) EXPECT_ERROR(shown(file), cause);
}

TEST(table, exports_text_that_stays_text_and_comes_back_unchanged) {
    for (std::string const text :
         {"=1+2",          "+1",  "-x",          "@SUM(A1)", "\t=1",      " =1",   "'=1",     "007", "1/2",
          "TRUE",          "1e5", "Mar 1",       "'",        "it's",      "Total", "1.2E+15", "",    " ",
          "a,\"b\";\r\nc", "\\N", "$bytes:AA==", "é",        "\uFEFFkey", "total"}) {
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
