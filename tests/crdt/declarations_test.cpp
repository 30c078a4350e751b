// Rules and keys as types, sums of single values, and assignments of sets.
#include "lone_object.hpp"
#include <boost/describe/operators.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value_from.hpp>
#include <dunlin/crdt/decimal.hpp>
#include <dunlin/crdt/field_of.hpp>
#include <dunlin/crdt/list.hpp>
#include <dunlin/crdt/reference.hpp>
#include <dunlin/crdt/stored_as.hpp>
#include <dunlin/crdt/type/description.hpp>
#include <ranges>
#include <set>

namespace declarations_test {
using namespace std::chrono_literals;
using dunlin::crdt_errc;
using dunlin::decimal;
using dunlin::field_of;
using dunlin::latest;
using dunlin::with_rules;
using std::string;
namespace rule = dunlin::rule;

template <class F> boost::system::error_code error_of(F f) {
    try {
        f();
    } catch (boost::system::system_error const& e) { return e.code(); }
    return {};
}

// ---- rules

static_assert(std::same_as<field_of<int>, latest<int>> && std::same_as<field_of<dunlin::text>, dunlin::text>);
static_assert(std::same_as<field_of<int, rule::min<-5>, rule::max<150>>, with_rules<latest<int>, "min -5, max 150">>);
static_assert(std::same_as<field_of<dunlin::unique<string>, rule::required, rule::max_length<80>>,
                           with_rules<dunlin::unique<string>, "required, max_length 80">>);
static_assert(std::same_as<field_of<dunlin::text, rule::required>, with_rules<dunlin::text, "required">>);
static_assert(std::same_as<field_of<dunlin::counter, rule::secret>, with_rules<dunlin::counter, "secret">>);

enum class level { low = 1, high = 2 };

template <class Typed, class F, dunlin::rule_text Words> void expect_same() {
    auto const text = [](string const& words) { return dunlin::read_description(words)->text(); };
    EXPECT_EQ(text(dunlin::field_words::of<Typed>()), text(dunlin::field_words::of<with_rules<F, Words>>()));
    EXPECT_EQ(Typed::of().kind(), F::of().kind());
}
template <class T, dunlin::rule_text Words, class... Rules> void expect_words() {
    expect_same<field_of<T, Rules...>, field_of<T>, Words>();
}

TEST(field_of, describes_its_field_like_the_words) {
    expect_words<double, "above -0.25, below 99.9", rule::above<-0.25>, rule::below<99.9>>();
    expect_words<decimal, "min 0.01, max 12.5, places 2", rule::min<0.01>, rule::max<"12.50">, rule::places<2>>();
    expect_words<std::chrono::minutes, "min 0, max PT8H", rule::min<0>, rule::max<"PT8H">>();
    expect_words<std::chrono::sys_days, "min 2026-12-24", rule::min<"2026-12-24">>();
    expect_words<std::optional<std::int64_t>, "min -9223372036854775808", rule::min<INT64_MIN>>();
    expect_words<std::uint64_t, "max 18446744073709551615", rule::max<UINT64_MAX>>();
    expect_words<string, R"(choices(a, "b, \"c\"\n"))", rule::choices<"a", "b, \"c\"\n">>();
    expect_words<level, "choices(1, 2)", rule::choices<level::low, level::high>>();
    expect_words<int, "choices(LOW: 1, HIGH: 2)", rule::choices<rule::choice{"LOW", 1}, rule::choice{"HIGH", 2}>>();
    expect_words<string, "json, secret, min_length 2", rule::json, rule::secret, rule::min_length<2>>();
    expect_words<std::vector<int>, "max_length 3", rule::max_length<3>>();
    expect_words<dunlin::indexed<dunlin::set<string>>, "uuid", rule::uuid>();
    expect_words<dunlin::list<string>, "uuid", rule::uuid>();
    expect_words<dunlin::map<int, latest<string>>, "choices(a)", rule::choices<"a">>();
    expect_words<dunlin::maximum<int>, "max 9", rule::max<9>>();
}

TEST(field_of, refuses_what_its_rules_forbid) {
    field_of<int, rule::min<0>, rule::below<10>> n;
    n = 9;
    EXPECT_EQ(error_of([&] { n = 10; }), crdt_errc::invalid_value);
    EXPECT_EQ(error_of([&] { n = -1; }), crdt_errc::invalid_value);
    EXPECT_EQ(n, 9);
}

TEST(with_rules, compiles_the_words_that_the_reader_knows) {
    for (string const words : {"", "required", " secret,required ", "min_length 1 max_length 2", "uuid", "json",
                               "digits sequence", "target min", R"x(choices (a"b, "c) \" d", e: f) secret)x",
                               R"(target "a b" secret)", "requird", "secret, max_lenght 3", "choices(a) b", "Secret"})
        EXPECT_EQ(dunlin::has_known_rule_words(words), !error_of([&] { dunlin::read_description("string " + words); }))
            << words;
    static_assert(dunlin::has_known_rule_words(R"(date, above "2026-01-01T00:00:00Z" below -1e3, duration, places 2)"));
}

namespace with_own_names {
using namespace dunlin;
using namespace std;
static_assert(min(1, 2) == 1 && max<int>(1, 2) == 2);
} // namespace with_own_names

// ---- keys and members

template <class Key> struct keyed { using key_type = Key; };
static_assert(dunlin::keys_of_type<keyed<std::int64_t>> == dunlin::key_form::integer);
static_assert(dunlin::keys_of_type<keyed<dunlin::uuid_key>> == dunlin::key_form::uuid);
static_assert(dunlin::keys_of_type<keyed<dunlin::sequence_key>> == dunlin::key_form::sequence);
static_assert(dunlin::keys_of_type<keyed<int>> == dunlin::key_form::string);
static_assert(dunlin::keys_of_type<level> == dunlin::key_form::string);

struct base {
    latest<int> inherited;
};
struct derived final : base {
    latest<int> own;
};
DUNLIN_OBJECT(derived, inherited, own, )
struct point {
    int x = 0, y = 0;
};
DUNLIN_OBJECT(point, x, y)
struct hollow {};
DUNLIN_OBJECT(hollow)

TEST(dunlin_object, describes_its_struct_for_boost) {
    EXPECT_EQ(dunlin::struct_of<derived>().members().size(), 2u);
    static_assert(boost::describe::has_describe_members<hollow>::value);
    EXPECT_EQ(boost::json::serialize(boost::json::value_from(point{1, 2})), R"({"x":1,"y":2})");
    EXPECT_TRUE(boost::describe::operators::operator==(point{1, 2}, point{1, 2}));
}

// ---- sums

TEST(a_sum, works_on_each_kind_of_number) {
    latest<int> n;
    dunlin::counter c;
    c += 3;
    (n += 10) -= c;
    n += n;
    EXPECT_EQ(n++, 14);
    EXPECT_EQ(--n, 14);
    dunlin::indexed<dunlin::with_default<unsigned, 5u>> u;
    u += -2;
    EXPECT_EQ(u, 3u);
    latest<float> f;
    f += 1.5;
    EXPECT_EQ(++f, 2.5F);
    latest<std::chrono::seconds> time;
    (time += 2min) -= 1s;
    EXPECT_EQ(time++, 119s);
    dunlin::map<int, field_of<decimal, rule::min<0>>> prices;
    prices[1] += decimal("0.1");
    prices[1] += prices[1];
    ++prices[1];
    EXPECT_EQ(error_of([&] { prices[1] -= 2; }), crdt_errc::invalid_value);
    EXPECT_EQ(prices[1].value().text(), "1.2");
    static_assert(sizeof(latest<std::int64_t>) == 32);
}

TEST(a_sum, that_overflows_changes_nothing) {
    latest<std::int64_t> n;
    latest<std::uint8_t> small;
    latest<std::chrono::nanoseconds> time;
    latest<decimal> large;
    n = INT64_MAX;
    large = decimal("9e254");
    EXPECT_EQ(error_of([&] { ++n; }), crdt_errc::out_of_bound);
    EXPECT_EQ(error_of([&] { small--; }), crdt_errc::out_of_bound);
    EXPECT_EQ(error_of([&] { small += 256; }), crdt_errc::out_of_bound);
    EXPECT_EQ(error_of([&] { time += std::chrono::hours::max(); }), crdt_errc::out_of_bound);
    EXPECT_EQ(error_of([&] { large += large; }), crdt_errc::out_of_bound);
    EXPECT_TRUE(n == INT64_MAX && small == 0 && time == 0ns && large == decimal("9e254"));
    EXPECT_EQ(n -= UINT64_MAX, INT64_MIN);
}

TEST(a_sum, of_decimals_is_exact) {
    auto const thousandths = [](int n) { return decimal(std::to_string(n) + "e-3"); };
    for (int const a : {0, 1, -1, 999, 1000, -1000, 12500, -99999, 100000})
        for (int const b : {0, 1, -1, 10, -999, 1000, 87500, 99999}) {
            EXPECT_EQ(thousandths(a).plus(thousandths(b)), thousandths(a + b));
            EXPECT_EQ(thousandths(a).minus(thousandths(b)), thousandths(a - b));
        }
}

// ---- sets

struct tagged {
    dunlin::set<string> tags;
    dunlin::set<int, dunlin::remove_wins> numbers;
};
DUNLIN_OBJECT(tagged, tags, numbers)

template <class Set> string joined(Set const& all) {
    std::set<string> sorted;
    for (auto const one : all) sorted.emplace(one);
    string text;
    for (auto const& one : sorted) text += one;
    return text;
}

template <class Set> void expect_assignments(Set&& to) {
    dunlin::set<string> other;
    other.insert("o");
    to = {"a", "b"};
    EXPECT_EQ(joined(to), "ab");
    to = std::vector<string>{"c", "b", "c"};
    EXPECT_EQ(joined(to), "bc");
    to = to | std::views::filter([](auto x) { return x != "b"; });
    EXPECT_EQ(joined(to), "c");
    to = other;
    EXPECT_EQ(joined(to), "o");
}
template <class Set> void expect_assignments() {
    Set to, same;
    expect_assignments(to);
    same = to;
    to = {};
    EXPECT_EQ(joined(to) + "|" + joined(same), "|o");
}

TEST(a_set, takes_a_list_a_range_or_a_set) {
    expect_assignments<dunlin::set<string>>();
    expect_assignments<dunlin::set<string, dunlin::remove_wins>>();
    expect_assignments<dunlin::indexed<dunlin::set<string>>>();
    expect_assignments<field_of<dunlin::indexed<dunlin::set<string>>, rule::secret>>();
    expect_assignments<dunlin::stored_as<"old", dunlin::set<string>>>();
    expect_assignments<dunlin::reference_set<tagged>>();
    dunlin::map<int, dunlin::set<string>> by_key;
    by_key[1] = {"a", "b"};
    by_key[2] = by_key[1];
    by_key[1] = std::set<string>{"c"};
    EXPECT_EQ(joined(by_key[1]) + joined(by_key[2]), "cab");
    static_assert(!std::is_assignable_v<dunlin::set<int, dunlin::grow_only>&, std::vector<int>>);
}

TEST(a_set, changes_only_the_difference_in_an_assignment) {
    rig::replica a(rig::writer(1), {&dunlin::struct_of<tagged>()}), b(rig::writer(2), {&dunlin::struct_of<tagged>()});
    auto &x = a.get<tagged>(), &y = b.get<tagged>();
    b.absorb(*a.turn([&] { x.tags = {"a", "b", "c"}, x.numbers = {1, 2}; }));
    EXPECT_FALSE(a.turn([&] { x.tags = {"c", "b", "a"}, x.numbers = {2, 1}; }));
    a.turn([&] { x.tags = {"a", "b", "d"}, x.numbers = {1}; });
    a.absorb(*b.turn([&] { y.tags.erase("a"), y.tags.insert("e"), y.numbers.insert(1); }));
    EXPECT_EQ(joined(x.tags), "bde");
    EXPECT_TRUE(x.numbers.contains(1) && x.numbers.size() == 1);
}

TEST(a_set, stays_as_it_is_if_an_assignment_fails) {
    dunlin::set<string> tags;
    tags = {"a"};
    EXPECT_EQ(error_of([&] { tags = {"b", string(2 << 20, 'x')}; }), crdt_errc::out_of_bound);
    EXPECT_EQ(joined(tags), "a");
}
} // namespace declarations_test
