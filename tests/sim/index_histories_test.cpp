// Random queries must equal a plain scan of the same node, whatever has happened to it (docs/guides/queries.md).
// DUNLIN_SEED replays a history, and is the first seed of a long run.
#include "damage.hpp"
#include "menu.hpp"
#include <boost/asio/use_awaitable.hpp>
#include <boost/json/parse.hpp>
#include <dunlin/lib/any_objects.hpp>
#include <dunlin/lib/dynamic.hpp>
#include <dunlin/lib/space/features/indexes.hpp>
#include <dunlin/net/explain.hpp>
#include <dunlin/net/system/rare_path.hpp>
#include <ranges>

namespace index_histories {
namespace {

using namespace clusters;
using boost::asio::use_awaitable;
using dunlin::dynamic_query, dunlin::dynamic_type, dunlin::dynamic_value;
namespace json = boost::json;

constexpr std::chrono::seconds beat{20}; // all deadlines are multiples of it, so a comparison can lie between two
constexpr int accounts = 12;

dynamic_type post_type(bool expires, bool has_price = true) {
    std::vector<dunlin::field_declaration> all{{"author", "indexed<string>"},
                                               {"score", "indexed<counter>"},
                                               {"tags", "indexed<set<string>>"},
                                               {"note", "string"}};
    if (has_price) all.push_back({"price", "indexed<variant<int>>"});
    if (expires) all.insert(all.end(), {{"expires", "expiry"}, {"guests", "map<string, expiry>"}});
    return {"post", all};
}
dynamic_type account_type() { return {"account", {{"balance", "indexed<counter>"}}}; }

/// A value of any field. A missing price comes first.
struct any_value {
    bool is_present = false;
    std::int64_t number = 0;
    std::string text;

    any_value() = default;
    any_value(std::int64_t n) : is_present(true), number(n) {}
    any_value(std::string t) : is_present(true), text(std::move(t)) {}
    auto operator<=>(any_value const&) const = default;
};

std::vector<any_value> values_in(json::object const& o, std::string const& field) {
    auto const* const v = o.if_contains(field);
    std::vector<any_value> all;
    if (field == "tags")
        for (auto const& tag : v ? v->as_array() : json::array()) all.emplace_back(std::string(tag.as_string()));
    else if (field == "author")
        all.emplace_back(v && v->is_string() ? std::string(v->as_string()) : "");
    else if (v && !v->is_null())
        all.emplace_back(v->to_number<std::int64_t>());
    else
        all.push_back(field == "price" ? any_value() : any_value(std::int64_t(0)));
    return all;
}

dynamic_value native(std::string const& field, any_value const& v) {
    if (field == "price") return v.is_present ? std::optional(v.number) : std::nullopt;
    return field == "score" ? dynamic_value(v.number) : dynamic_value(v.text);
}

/// A query, which can be asked of a node and of a list of objects.
struct question {
    struct condition {
        std::string field;
        std::vector<any_value> values;
        enum { equal, one_of, bound } is;
        dunlin::comparison_with how{};

        bool holds(any_value const& v) const {
            if (is != bound) return std::ranges::count(values, v) > 0;
            std::array const results{v >= values[0], v > values[0], v <= values[0], v < values[0]};
            return v != any_value() && results.at(std::size_t(how));
        }
    };
    using row = std::pair<any_value, std::string>;

    std::vector<condition> conditions;
    std::string order, count_by;
    bool descending = false, scans = false;
    std::size_t skip = 0, limit = 100;
    std::optional<row> after;

    /// Empty if the rows have no values.
    std::string last_field() const {
        if (!count_by.empty() || !order.empty()) return count_by + order;
        return conditions.back().is == condition::one_of ? "" : conditions.back().field;
    }

    dynamic_query at(dunlin::node& n, dynamic_type type) const {
        auto q = dunlin::dynamic_objects(n.space("main")).all(type);
        if (scans) q = q.scan();
        for (auto const& c : conditions) {
            std::vector<dynamic_value> values;
            for (auto const& v : c.values) values.push_back(native(c.field, v));
            q = c.is == condition::equal    ? q.where(c.field, values[0])
                : c.is == condition::one_of ? q.where_any(c.field, values)
                                            : q.where(c.field, c.how, values[0]);
        }
        if (!order.empty()) q = q.order_by(order, descending ? dunlin::descending : dunlin::ascending);
        if (!count_by.empty()) q = q.count_by(count_by);
        if (after)
            q = last_field().empty() ? q.after(after->second)
                                     : q.after(after->second, native(last_field(), after->first));
        return q.skip(skip).limit(limit);
    }

    std::vector<row> all_rows(std::map<std::string, json::object> const& objects) const {
        std::vector<row> rows;
        for (auto const& [key, o] : objects) {
            auto const holds = [&o = o](condition const& c) {
                return std::ranges::any_of(values_in(o, c.field), [&](auto const& v) { return c.holds(v); });
            };
            if (!std::ranges::all_of(conditions, holds)) continue;
            if (last_field().empty())
                rows.emplace_back(any_value(), key);
            else if (last_field() == "tags" && count_by.empty())
                rows.emplace_back(conditions.back().values[0], key);
            else
                for (auto const& v : values_in(o, last_field())) rows.emplace_back(v, key);
        }
        std::ranges::sort(rows);
        if (descending) std::ranges::reverse(rows);
        return rows;
    }

    dunlin::index_row as_index_row(row const& r) const {
        if (last_field().empty()) return {r.second, {}};
        auto const v = native(last_field(), r.first);
        return {r.second, dunlin::sortable_value(v.kind(), v.bytes())};
    }

    dunlin::index_page right_page(std::map<std::string, json::object> const& objects) const {
        auto const rows = all_rows(objects);
        std::vector<dunlin::index_row> all;
        std::size_t first = 0;
        for (auto const& r : rows) {
            first += after && (descending ? r >= *after : r <= *after);
            all.push_back(as_index_row(r));
        }
        if (!count_by.empty()) {
            std::map<std::string, std::size_t> counts;
            for (auto const& r : std::exchange(all, {})) ++counts[r.value];
            for (auto const& [value, count] : counts) all.push_back(dunlin::counted_row(value, count));
            std::ranges::stable_sort(all, std::greater(), dunlin::count_in);
        }
        first = std::min(first + skip, all.size());
        auto const end = std::min(first + limit, all.size());
        return {{all.begin() + std::ptrdiff_t(first), all.begin() + std::ptrdiff_t(end)}, first, all.size()};
    }
};

/// What makes an ordered question more than one index can answer.
struct refinement {
    std::optional<question::condition> excluded; // an equality
    std::string then_by;
    bool then_descends = false;

    dynamic_query of(question q, dunlin::node& n, dynamic_type type) const {
        using dunlin::query_expression;
        q.after.reset();
        auto made = q.at(n, type);
        if (!then_by.empty()) made = made.then_by(then_by, then_descends ? dunlin::descending : dunlin::ascending);
        if (!excluded) return made;
        auto const& [field, values] = std::tie(excluded->field, excluded->values);
        auto const test = dynamic_query::test(type, field, "exact", {native(field, values[0])});
        return made.where(query_expression::combined(query_expression::form::none, {test}));
    }

    std::vector<std::string> all_keys(question const& q, std::map<std::string, json::object> const& objects) const {
        auto rows = q.all_rows(objects);
        std::erase_if(rows, [&](auto const& row) {
            return excluded &&
                   std::ranges::count(values_in(objects.at(row.second), excluded->field), excluded->values[0]) > 0;
        });
        auto const second = [&](auto const& row) { return values_in(objects.at(row.second), then_by).at(0); };
        std::ranges::stable_sort(rows, [&](auto const& a, auto const& b) {
            if (a.first != b.first) return (a.first < b.first) != q.descending;
            return !then_by.empty() && (then_descends ? second(b) < second(a) : second(a) < second(b));
        });
        std::vector<std::string> keys;
        keys.reserve(rows.size());
        for (auto const& row : rows) keys.push_back(row.second);
        return keys;
    }
};

std::string shown(dunlin::index_page const& page, bool with_total = true) {
    std::string text;
    for (auto const& row : page.rows) text += dunlin::printable(row.key) + ":" + dunlin::to_hex(row.value) + " ";
    if (with_total) text += "from " + std::to_string(page.first) + " of " + std::to_string(page.total);
    return text + (page.exact ? "" : " perhaps");
}

class index_history {
public:
    explicit index_history(std::uint64_t of_seed)
        : draw_(of_seed, "indexes"), opens_in_atomics_(of_seed % 2), expires_(draw_.happens(0.6)),
          type_(post_type(expires_)), objects_(20 + int(draw_.below(200))), sizes_(draw_.below(3)),
          c_(3, of_seed, options_for(sizes_), false) {
        auto t = clusters::draw_thresholds(draw_);
        t.index_memory_rows = draw_.happens(0.7) ? draw_.below(20) : 1000;
        t.index_page_objects = 1 + draw_.below(30);
        t.index_run_objects = 1 + draw_.below(60);
        t.index_unsaved_objects = 5 + draw_.below(200);
        t.index_loads = draw_.happens(0.5) ? 1 : 64;
        t.index_set_elements = 1 + t.index_page_objects % 3;
        t.index_waiting_loads = draw_.happens(0.3) ? draw_.below(4) : 65'536;
        c_.set_thresholds(t);
        for (int k = 0; k < 5; ++k) shapes_.push_back(any_shape());
        for (std::size_t i = 0; i < 3; ++i) start(i);
    }
    index_history(index_history const&) = delete;
    index_history& operator=(index_history const&) = delete;
    ~index_history() {
        for (std::size_t i = 0; i < 3; ++i)
            if (c_.running(i)) c_.crash(i);
    }

    void run(int steps) {
        write(0, objects_);
        for (int step = 0; step < steps && !testing::Test::HasFailure(); ++step) {
            auto const i = std::size_t(draw_.below(3));
            auto const event = draw_.below(22);
            SCOPED_TRACE("step " + std::to_string(step) + ", event " + std::to_string(event) + " at " +
                         std::to_string(i));
            try {
                event < 10 ? write((i + 1) % 3, 1 + int(draw_.below(40))) : disturb(i, event - 10);
                c_.advance(std::chrono::microseconds(draw_.below(draw_.happens(0.7) ? 20'000 : 8'000'000)));
                compare(i);
            } catch (std::exception const& e) { FAIL() << std::string_view(e.what()).substr(0, 300); }
        }
        for (std::size_t i = 0; i < 2 && !testing::Test::HasFailure(); ++i) check_indexes(i);
    }

private:
    struct watched {
        question asks;
        std::optional<dunlin::index_page> last;
    };
    using objects = std::map<std::string, json::object>;

    dunlin::sim::generator draw_;
    bool opens_in_atomics_, expires_;
    dynamic_type type_;
    int objects_;
    std::uint64_t sizes_; // chooses the memory of the nodes
    std::vector<question> shapes_;
    std::array<watched, 3> watches_{};
    std::array<bool, 3> was_damaged_{};
    cluster c_;

    /// Node 2 has no file.
    static cluster::adjuster options_for(std::uint64_t size) {
        return [size](std::size_t i, dunlin::options& o) {
            o.log_budget(32 << 10).join("n0:1 n1:1");
            if (i == 2) o.data(":memory:");
            if (i < 2) o.memory(std::array{48, 100, 4000}.at((size + i) % 3) << 10);
        };
    }

    any_value any_value_of(std::string const& field) {
        if (field == "author" || field == "tags")
            return std::string(draw_.below(3), 'a') + (draw_.happens(0.5) ? "" : "\xC3\xA9");
        return field == "price" && draw_.happens(0.2) ? any_value()
                                                      : any_value(std::int64_t(draw_.below(9) * 40) - 100);
    }

    question any_shape() {
        using condition = question::condition;
        static std::array<std::string, 4> const fields{"author", "score", "price", "tags"};
        question q;
        for (auto n = draw_.below(4); n; --n) {
            auto const& field = fields.at(draw_.below(4));
            auto const is = draw_.below(field == "tags" ? 2 : 3);
            q.conditions.push_back({field, {}, decltype(condition::is)(is), dunlin::comparison_with(draw_.below(4))});
        }
        if (draw_.happens(0.25))
            q.count_by = fields.at(draw_.below(4));
        else if (q.conditions.empty() || draw_.happens(0.6))
            q.order = fields.at(draw_.below(3));
        return q;
    }

    question any_question() {
        auto q = shapes_.at(draw_.below(shapes_.size()));
        for (auto& c : q.conditions)
            for (auto n = c.is == question::condition::one_of ? draw_.below(5) : 1; c.values.size() < n;)
                if (auto v = any_value_of(c.field); c.is != question::condition::bound || v != any_value())
                    c.values.push_back(v);
        q.descending = !q.order.empty() && draw_.happens(0.5);
        q.skip = draw_.happens(0.3) ? draw_.below(9) : 0;
        q.limit = draw_.happens(0.8) ? draw_.below(12) : 1000;
        if (q.count_by.empty() && draw_.happens(0.3))
            q.after = {q.last_field().empty() ? any_value() : any_value_of(q.last_field()),
                       key_of(int(draw_.below(99)))};
        return q;
    }

    /// Each shape has two, so that their indexes stay few.
    refinement any_refinement(question const& q) {
        static std::array<std::string, 4> const fields{"author", "score", "tags", "price"};
        auto const chosen = q.conditions.size() + q.order.size() + draw_.below(2);
        refinement r{.excluded = {},
                     .then_by = fields.at(std::array{0U, 1U, 3U}.at(chosen % 3)),
                     .then_descends = chosen % 2 == 0};
        if (draw_.happens(0.3)) r.then_by.clear();
        if (auto const& field = fields.at(draw_.below(3)); r.then_by.empty() || draw_.happens(0.5))
            r.excluded = {field, {any_value_of(field)}, question::condition::equal};
        return r;
    }

    // ---- what the programs do

    void start(std::size_t i) {
        c_.restart(i);
        watches_[i] = {any_question(), {}};
        if (draw_.happens(0.7)) c_.spawn(i, [this, i](dunlin::node& n) { return watch(n, watches_[i]); });
        if (draw_.happens(0.3)) c_.spawn(i, [this](dunlin::node& n) { return add_up_balances(n); });
        c_.advance(0s);
    }

    awaitable<void> watch(dunlin::node& n, watched& to) {
        auto const q = to.asks.at(n, type_);
        auto const last = std::make_shared<dunlin::reported_page>();
        try {
            for (;;) {
                to.last = co_await q.next(last, use_awaitable);
                if (!to.last) co_return;
            }
        } catch (boost::system::system_error const&) { to.last.reset(); }
    }

    /// Only atomics move money, so no query may ever see another sum.
    awaitable<void> add_up_balances(dunlin::node& n) {
        auto const all = dunlin::dynamic_objects(n.space("main")).all(account_type()).order_by("balance").limit(100);
        auto const last = std::make_shared<dunlin::reported_page>();
        try {
            for (;;) {
                auto const page = co_await all.next(last, use_awaitable);
                if (!page) co_return;
                std::int64_t sum = 0;
                for (auto const& row : page->rows) sum += dunlin::decoder(row.value).i();
                EXPECT_EQ(sum, 0) << shown(*page);
            }
        } catch (boost::system::system_error const&) {} // the disk is full
    }

    std::chrono::milliseconds to_next_beat(std::size_t i) {
        return beat - c_.clock(i).wall_now() % std::chrono::milliseconds(beat);
    }

    void change(std::size_t i, dunlin::dynamic_ref const& o) {
        auto const later = to_next_beat(i) + beat * std::int64_t(draw_.below(4));
        switch (draw_.below(expires_ ? 11 : 9)) {
        case 0:
            return o.erase();
        case 1:
            return void(o["note"].set(std::string(draw_.below(700), 'n')));
        case 2:
            return void(o["tags"].remove(native("tags", any_value_of("tags"))));
        case 3:
        case 4:
            return void(o["tags"].insert(native("tags", any_value_of("tags"))));
        case 5:
            return void(o["score"].as<dunlin::counter>() += draw_.happens(0.5) ? 40 : -20);
        case 6:
            return void(o["price"].set(native("price", any_value_of("price"))));
        case 9:
            return o["expires"].as<dunlin::expiry>()(later);
        case 10:
            return o["guests"].at(draw_.happens(0.5) ? "x" : "y").as<dunlin::expiry>()(later);
        default:
            o["author"].set(native("author", any_value_of("author")));
        }
    }

    awaitable<void> write_at(dunlin::node& n, std::size_t i, int count) {
        dunlin::dynamic_objects const all(n.space("main"));
        auto const type = account_type();
        for (; count; --count) {
            auto const key = key_of(int(draw_.below(std::uint64_t(objects_))));
            auto const o = co_await all.open(type_, key, use_awaitable);
            for (auto k = 1 + draw_.below(3); k; --k) change(i, o);
            if (draw_.happens(0.7)) continue;
            auto const from = key_of(int(draw_.below(accounts))), to = key_of(int(draw_.below(accounts)));
            std::vector<dunlin::dynamic_ref> warm;
            if (!opens_in_atomics_) {
                warm.push_back(co_await all.open(type, from, use_awaitable));
                warm.push_back(co_await all.open(type, to, use_awaitable));
            }
            n.atomic([&] {
                all.open_now(type, from)["balance"].as<dunlin::counter>() -= count;
                all.open_now(type, to)["balance"].as<dunlin::counter>() += count;
                return !opens_in_atomics_ || count % 4 != 0;
            });
        }
    }
    void write(std::size_t i, int count) {
        try {
            c_.run(i, [&](dunlin::node& n) { return write_at(n, i, count); });
        } catch (boost::system::system_error const& e) { // these writers never wait for the disk
            if (e.code() != dunlin::node_errc::overloaded) throw;
            c_.advance(1s);
        }
    }

    // ---- what happens to a node

    void disturb(std::size_t i, std::uint64_t event) {
        auto const other = (i + 1) % 2;
        if (i == 2 && event > 4) return;
        switch (event) {
        case 0:
            c_.crash(i);
            return start(i);
        case 1:
            c_.kill(i);
            return start(i);
        case 2:
            c_.stop(i);
            write(other, 30);
            return start(i);
        case 3:
            return join_a_state(i, other);
        case 4:
            return set_the_clock_wrong(i);
        case 5:
        case 6:
            return run_another_program(i, other, event == 5);
        case 7:
            return fill_the_disk(i, other);
        case 8:
            return drop_an_index(i);
        case 9:
            return damage_an_index(i);
        case 10:
            return check_indexes(i);
        default: // as a migration does
            c_.stop(i);
            change_file(c_, i, "DROP TABLE IF EXISTS index_term");
            start(i);
        }
    }

    void join_a_state(std::size_t i, std::size_t other) {
        c_.partition({i}, {(i + 1) % 3, (i + 2) % 3});
        write(i, 10);
        write(other, 60);
        fill_log(c_, other, 120);
        c_.heal();
    }

    void set_the_clock_wrong(std::size_t i) {
        c_.clock(i).skew(2 * beat);
        compare(i, false);
        c_.clock(i).skew(0s);
        compare(i, false);
        c_.advance(61s); // so long a watch may take to notice
    }

    void run_another_program(std::size_t i, std::size_t other, bool knows_some_fields) {
        c_.stop(i);
        c_.restart(i);
        if (knows_some_fields) dunlin::dynamic_objects(c_.node(i).space("main")).declare(post_type(expires_, false));
        write(other, objects_);
        c_.advance(3s);
        draw_.happens(0.5) ? c_.stop(i) : c_.kill(i);
        start(i);
    }

    /// A load waits for a write of its row that is stuck, so a query may fail then. It must never be wrong.
    void fill_the_disk(std::size_t i, std::size_t other) {
        c_.disk(i).add(dunlin::sim::disk_fault(dunlin::sim::on_write, 1 + draw_.below(20)).for_good().no_room());
        write(other, 30);
        c_.advance(2s);
        try {
            compare(i, false);
        } catch (boost::system::system_error const& e) {
            bool const is_new = e.code() == dunlin::node_errc::timed_out && !c_.node(i).space("main").synced();
            EXPECT_TRUE(e.code() == dunlin::store_errc::disk_full || e.code() == dunlin::node_errc::memory_full ||
                        is_new)
                << e.what();
        }
        c_.disk(i).clear_faults();
        c_.advance(3s);
    }

    dunlin::indexes& indexes_at(std::size_t i) { return c_.node(i).space("main").body()->features().indexes; }

    void drop_an_index(std::size_t i) {
        for (auto const* title : {"count", "score", "author,score", "count:tags", "tags"})
            indexes_at(i).drop("post", title);
    }

    /// Each of these is seen by the checksum of its row.
    void damage_an_index(std::size_t i) {
        c_.stop(i);
        static std::array const changes{"index_term SET bytes = x'00' WHERE id % 7 = 1",
                                        "index_object SET terms = x'0000' WHERE sum % 7 = 0",
                                        "index_def SET terms = terms + 1"};
        if (has_index_tables(i)) change_file(c_, i, "UPDATE " + std::string(changes.at(draw_.below(3))));
        was_damaged_[i] = true;
        start(i);
    }

    bool has_index_tables(std::size_t i) {
        return change_file(c_, i,
                           "UPDATE meta SET k = k WHERE EXISTS(SELECT 1 FROM sqlite_master WHERE name = 'index_def')") >
               0;
    }

    void check_indexes(std::size_t i) {
        indexes_at(i).check();
        for (int k = 0; k < 20 && indexes_at(i).checks().running; ++k) {
            write(i, 8);
            c_.advance(2ms);
        }
        for (int k = 0; k < 600 && indexes_at(i).checks().running; ++k) c_.advance(100ms);
        auto const found = indexes_at(i).checks();
        EXPECT_EQ(found.running, 0u);
        if (was_damaged_[i]) return;
        EXPECT_TRUE(found.damaged.empty()) << found.damaged[0].second;
        for (auto const& alarm : c_.alarms(i)) EXPECT_EQ(alarm.find("is damaged"), alarm.npos) << alarm;
    }

    // ---- comparing

    awaitable<objects> scan(dunlin::node& n) {
        objects all;
        for (auto q = dunlin::any_objects(n.space("main")).keys("post").with_objects();;) {
            auto const page = co_await q.read(use_awaitable);
            for (std::size_t k = 0; k < page.keys.size(); ++k)
                all[page.keys[k]] = json::parse(page.objects[k]).as_object();
            if (!page.has_more) co_return all;
            q = q.after(page.keys.back());
        }
    }

    struct answers {
        dunlin::index_page page, without_total;
        std::size_t count = 0;
        std::optional<std::size_t> rank, rank_at_once;
        std::vector<std::string> iterated;
        std::optional<refinement> refined;
        dunlin::index_page refined_page;
        objects snapshots;
        std::string greatest_score;
    };

    awaitable<void> ask_further(dunlin::node& n, question q, answers& a) {
        a.refined = any_refinement(q);
        auto const query = a.refined->of(q, n, type_);
        auto const found = co_await query.page();
        a.refined_page = found.rows;
        for (auto const& one : found.objects) {
            auto const& o = object_in(one);
            json::value fields;
            o.made_by()->to_json(o.value(), fields);
            a.snapshots[o.key] = fields.as_object();
        }
        auto whole = query.builder();
        whole.wish.page.skip = 0;
        whole.wish.page.limit = 1;
        whole.has_limit = false;
        auto const sums = co_await read_extreme(whole, dynamic_query::field_of(type_, "score"), true);
        if (sums.count) a.greatest_score = sums.greatest;
    }

    static void expect_further(question const& q, answers const& a, objects const& all) {
        auto const keys = a.refined->all_keys(q, all);
        auto const page = keys | std::views::drop(q.skip) | std::views::take(q.limit);
        EXPECT_TRUE(std::ranges::equal(page, a.refined_page.rows, {}, {}, &dunlin::index_row::key))
            << q.order << " then " << a.refined->then_by << ": " << shown(a.refined_page);
        EXPECT_EQ(a.refined_page.total, keys.size());
        EXPECT_EQ(a.snapshots.size(), a.refined_page.rows.size());
        for (auto const& [key, fields] : a.snapshots)
            for (auto const* const name : {"author", "score", "price", "tags"})
                EXPECT_TRUE(values_in(fields, name) == values_in(all.at(key), name)) << key << ", " << name;
        any_value greatest;
        for (auto const& key : keys) greatest = std::max(greatest, values_in(all.at(key), "score").at(0));
        auto const number = native("score", greatest);
        EXPECT_EQ(a.greatest_score, keys.empty() ? "" : dunlin::sortable_value(number.kind(), number.bytes()));
    }

    awaitable<answers> ask(dunlin::node& n, question const& q, std::string const& key) {
        answers a;
        auto const query = q.at(n, type_);
        a.page = co_await query.read(use_awaitable);
        a.count = co_await query.keys().count(use_awaitable);
        if (!q.count_by.empty()) co_return a;
        a.without_total = co_await query.without_total().read(use_awaitable);
        if (!q.scans) a.rank = co_await query.read_rank(key, use_awaitable);
        if (draw_.happens(0.05)) a.rank_at_once = query.rank(key);
        if (q.limit > 20) co_return a; // they are pinned together
        if (!q.order.empty() && draw_.happens(0.6)) co_await ask_further(n, q, a);
        auto const place = query.begin_iteration();
        auto opened = co_await query.next_objects(place, use_awaitable);
        for (auto const& o : opened.take()) a.iterated.push_back(o.key());
        co_return a;
    }

    void expect_right(question const& q, std::string const& key, answers const& a, objects const& all) {
        auto const right = q.right_page(all);
        EXPECT_EQ(shown(a.page), shown(right)) << q.last_field() << ", " << q.conditions.size() << " conditions";
        EXPECT_EQ(a.count, all.size());
        if (!q.count_by.empty()) return;
        EXPECT_EQ(shown(a.without_total, false), shown(right, false));
        EXPECT_EQ(a.without_total.has_more(), right.has_more());
        auto const rows = q.all_rows(all);
        auto const at = std::ranges::find(rows, key, &question::row::second);
        auto const rank = at == rows.end() || q.scans ? std::nullopt : std::optional(std::size_t(at - rows.begin()));
        EXPECT_EQ(a.rank, rank);
        EXPECT_TRUE(!a.rank_at_once || a.rank_at_once == rank);
        EXPECT_TRUE(q.limit > 20 || std::ranges::equal(a.iterated, right.rows, {}, {}, &dunlin::index_row::key));
        if (a.refined) expect_further(q, a, all);
    }

    /// 48 KiB hold the patches of only about 60 objects that exist through expiring elements
    /// (docs/guides/queries.md).
    std::optional<answers> answers_within_memory(std::size_t i, question const& q, std::string const& key) {
        try {
            return c_.run(i, [&](dunlin::node& n) { return ask(n, q, key); });
        } catch (boost::system::system_error const& e) {
            if (e.code() != dunlin::node_errc::memory_full || !expires_ || i == 2 || (sizes_ + i) % 3 != 0) throw;
            return std::nullopt;
        }
    }

    /// The query comes first, so that the scan cannot mend anything. Both are repeated if the objects may have changed.
    void compare(std::size_t i, bool with_watch = true) {
        for (int tries = 0; tries < 50; ++tries) {
            auto q = any_question();
            q.scans = draw_.happens(0.1);
            auto const key = key_of(int(draw_.below(std::uint64_t(objects_))));
            c_.node(i).seal();
            auto const moment = [&] { return std::pair(c_.vector(i), c_.clock(i).wall_now() / beat); };
            auto const before = moment();
            auto const found = answers_within_memory(i, q, key);
            if (!found) return;
            auto const all = c_.run(i, [&](dunlin::node& n) { return scan(n); });
            if (moment() != before) continue;
            expect_right(q, key, *found, all);
            auto const& [asks, last] = watches_[i];
            auto const is_told = [&, &asks = asks, &last = last] {
                return !last || shown(*last, false) == shown(asks.right_page(all), false);
            };
            if (!with_watch) return;
            for (int k = 0; k < 100 && !is_told() && moment() == before; ++k) c_.advance(30ms);
            EXPECT_TRUE(is_told() || moment() != before) << "the watch of " << asks.last_field();
            return;
        }
        ADD_FAILURE() << "the node never stood still";
    }
};

void run_histories(std::uint64_t first, std::uint64_t count) {
    for (auto s = first; s < first + count && !testing::Test::HasFailure(); ++s) {
        SCOPED_TRACE("DUNLIN_SEED=" + std::to_string(s));
        EXPECT_NO_THROW(index_history(s).run(40));
    }
}

TEST(index_histories, equal_a_scan) { run_histories(seed(1), 6); }

TEST(heavy_index_histories, equal_a_scan_and_reach_every_rare_path) {
    run_histories(seed(100), 150);
    for (auto const* m = dunlin::path_mark::first; m; m = m->next)
        EXPECT_TRUE(m->count || !std::string_view(m->name).starts_with("index:")) << m->name;
}

} // namespace
} // namespace index_histories
