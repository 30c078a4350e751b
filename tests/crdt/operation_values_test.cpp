// Numbers, times and JSON as clients write them: each is stored as it was meant, or refused with the reason.
#include "everything.hpp"
#include <charconv>
#include <cmath>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/crdt/list.hpp>
#include <gtest/gtest.h>

namespace operation_values_test {
using by_name::named_replica;

struct measures {
    dunlin::latest<float> angle;
    dunlin::latest<double> ratio;
    dunlin::latest<std::optional<float>> perhaps;
    dunlin::latest<std::vector<float>> path;
    dunlin::latest<std::optional<std::uint64_t>> id;
    dunlin::latest<std::variant<int, std::string>> either;
    dunlin::latest<std::chrono::sys_time<std::chrono::nanoseconds>> time;
    dunlin::counter hits;
    dunlin::set<int> numbers;
    dunlin::list<std::int8_t> bytes;
    dunlin::map<int, dunlin::counter> votes;
};
DUNLIN_OBJECT(measures, angle, ratio, perhaps, path, id, either, time, hits, numbers, bytes, votes)

/// The field after the operation, or "refused".
std::string result(std::string const& op, std::string const& path, std::string const& value) {
    named_replica<measures> r(true);
    auto why = r.refusal(R"({"op":")" + op + R"(","path":"/)" + path + R"(","value":)" + value + "}");
    return why.empty() ? r.shown(path.substr(0, path.find('/'))) : "refused";
}

TEST(operation_values, a_float_takes_the_nearest_value) {
    EXPECT_EQ(result("set", "angle", "13.4049541"), "13.404954");
    EXPECT_EQ(result("set", "perhaps", "0.3333333333333333"), "0.33333334");
    EXPECT_EQ(result("set", "path", "[0.3333333333333333,1]"), "[0.33333334,1]");
    EXPECT_EQ(result("set", "angle", "1e39"), "refused");
    EXPECT_EQ(result("set", "ratio", "1e999"), "refused");
}

TEST(operation_values, a_number_never_becomes_another_whole_number) {
    for (auto const* exact :
         {"9007199254740993.0", "9.007199254740993e15", "90071992547409930E-1", "0.09007199254740993e+17"})
        for (auto const* field : {"time", "id"}) EXPECT_EQ(result("set", field, exact), "9007199254740993") << exact;
    EXPECT_EQ(result("set", "id", "1.8446744073709551615e19"), "18446744073709551615");
    EXPECT_EQ(result("add", "hits", "-1.2345678901234568e18"), "-1234567890123456800");
    EXPECT_EQ(result("add", "hits", "2.50e1"), "25");
    for (auto const* other : {"1.00000000000000000001", "4503599627370496.5", "1e-999", "12e34567",
                              "-9223372036854775809", "18446744073709551617"})
        for (auto const* field : {"time", "id", "ratio", "either"})
            EXPECT_EQ(result("set", field, other), "refused") << other;
    EXPECT_EQ(result("set", "ratio", "9007199254740993"), "refused");
    named_replica<measures> r(true);
    EXPECT_NE(r.refusal(R"({"op":"add","path":"/hits","value":-1.5e-999})").find("-1.5e-999"), std::string::npos);
}

TEST(operation_values, a_double_is_read_back_however_it_was_printed) {
    for (int power = -1074; power <= 1023; power += power > 40 && power < 80 ? 1 : 9)
        for (double const mantissa : {1.0, -1.2345678901234567, 1.9999999999999998}) {
            double const d = std::ldexp(mantissa, power);
            auto const shown = dunlin::number_text(d);
            ASSERT_EQ(result("set", "ratio", shown), shown);
            for (int const precision : {-1, 16, 18, 30}) { // -1: as few as possible
                char text[64] = {};
                auto const format = std::chars_format::scientific;
                precision < 0 ? std::to_chars(text, std::end(text), d, format)
                              : std::to_chars(text, std::end(text), d, format, precision);
                ASSERT_EQ(result("set", "ratio", text), shown) << text;
            }
        }
}

TEST(operation_values, a_whole_number_may_be_a_string_but_must_fit) {
    EXPECT_EQ(result("set", "id", R"("369553424691494913")"), "369553424691494913");
    EXPECT_EQ(result("add", "hits", R"("-7")"), "-7");
    EXPECT_EQ(result("set", "either", R"("5")"), R"("5")");
    EXPECT_EQ(result("insert", "numbers", "4294967297"), "refused");
    EXPECT_EQ(result("push_back", "bytes", "128"), "refused");
    EXPECT_EQ(result("add", "votes/4294967297", "1"), "refused");
    EXPECT_EQ(result("set", "time", "-9223372036854775809"), "refused");
}

TEST(operation_values, a_time_may_be_written_as_in_rfc_3339) {
    EXPECT_EQ(result("set", "time", R"("1985-04-12T23:20:50.52Z")"), "482196050520000000");
    EXPECT_EQ(result("set", "time", R"("1996-12-19t16:39:57-08:00")"), "851042397000000000");
    for (auto wrong : {R"("2026-02-30T00:00:00Z")", R"("2026-12-24T18:00:00")", R"("2300-01-01T00:00:00Z")"})
        EXPECT_EQ(result("set", "time", wrong), "refused") << wrong;
    EXPECT_EQ(result("add", "hits", R"("1985-04-12T23:20:50Z")"), "refused");
}

TEST(operation_values, a_body_from_an_editor_works_or_its_error_names_the_cause) {
    named_replica<measures> r(true);
    EXPECT_EQ(r.refusal("\xEF\xBB\xBF{\"op\":\"add\",\r\n\"path\":\"/hits\",\"value\":1}\r\n"), "");
    std::map<std::string, std::string> const causes{{"\xFF\xFE{", "UTF-16"},
                                                    {"{\"op\":\"\xE4\"}", "Latin-1"},
                                                    {"{'op':1}", "double quotes"},
                                                    {"{\"op\":1,\n}", "line 2: no comma"},
                                                    {R"({"op":"add","op":"reset","path":"/hits"})", "twice"}};
    for (auto& [body, cause] : causes) EXPECT_NE(r.refusal(body).find(cause), std::string::npos) << r.refusal(body);
    EXPECT_EQ(r.shown("hits"), "1");
}
} // namespace operation_values_test
