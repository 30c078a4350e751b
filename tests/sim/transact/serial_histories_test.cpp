// Random transactions reach their objects by every route, while machines fail. A model then runs the commits one by
// one, and must see what each has seen. Each commit creates an ordinary object, whose entry in `main` gives the order.
#include "../shard_fixture.hpp"
#include <random>

namespace serial_histories {
using namespace sharded_players;
using dunlin::the, dunlin::transaction;
using std::to_string;

struct room {
    dunlin::indexed<dunlin::latest<bool>> is_open;
};
DUNLIN_OBJECT(room, is_open)

struct visit {
    dunlin::reference<room> where;
    dunlin::indexed<dunlin::latest<std::int64_t>> day;
    dunlin::unique<std::optional<std::string>> tag;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(visit, where, day, tag, rule)

struct far_visit : visit {};
DUNLIN_OBJECT(far_visit, where, day, tag, rule)

struct hold : visit {
    dunlin::expiry ends;
};
DUNLIN_OBJECT(hold, where, day, tag, rule, ends)

struct log_line {
    dunlin::latest<bool> is_there;
};
DUNLIN_OBJECT(log_line, is_there)

namespace {

enum class table : std::uint8_t { main, named, shards, holds };
enum class route : std::uint8_t {
    get,
    load,
    by_tag,
    count,
    range,
    first_rows,
    keys,
    key_count,
    sum,
    count_by,
    loop,
    either,
    join,
    through_shard,
    pause,
    put,
    erase,
    tag,
    update_all,
    add_through_shard
};

struct step {
    table in;
    route by;
    std::string key, room;
    std::int64_t day;
};
struct run {
    std::vector<std::string> seen;
    std::vector<std::int64_t> deadlines; // for each step
};
struct one_call {
    std::vector<step> steps;
    std::size_t returned_before = 0;
    bool writes = false;
    std::shared_ptr<run> last{};
    std::string line{}; // of the last run
    bool has_returned = false;
};

std::string text_of(std::string const& key, std::string const& room, std::int64_t day) {
    return key + ":" + room + "/" + to_string(day) + " ";
}
template <class T> std::string text_of(dunlin::ref<T> const& o) {
    return o && o.exists() ? text_of(o.key(), o->where.value(), o->day.value()) : "- ";
}
template <class Rows> std::string keys_in(Rows const& rows) {
    std::string all;
    for (auto const& row : rows) all += row.key + " ";
    return all;
}
std::string tag_of(step const& s) { return "t" + to_string(s.day % 3); }

// ---- what the transactions do

template <class T> awaitable<std::string> read_by_key(transaction t, step s) {
    std::vector<std::string> const keys{s.key, "a0"};
    std::optional<std::string> const tag = tag_of(s);
    if (s.by == route::load) {
        auto const found = co_await t.load<T>(keys);
        co_return text_of(found[0]) + text_of(found[1]);
    }
    auto finding = s.by == route::by_tag ? t.find<T>(&T::tag, tag) : t.find<T>(s.key);
    auto const found = co_await std::move(finding);
    co_return text_of(found);
}

template <class T> awaitable<std::string> read_by_query(transaction t, step s) {
    auto const all = t.all<T>();
    auto const of_room = all.where(&T::where, s.room);
    std::string text;
    if (s.by == route::count) {
        auto const count = co_await of_room.count();
        text = to_string(count);
    } else if (s.by == route::range) {
        auto const query = of_room.order_by(&T::day).at_least(s.day).at_most(s.day + 1);
        auto const rows = co_await query.read();
        text = keys_in(rows) + to_string(rows.total());
    } else if (s.by == route::first_rows) {
        auto const query = all.order_by(&T::day, s.day % 2 ? dunlin::descending : dunlin::ascending)
                               .after({s.key, s.day})
                               .limit(1)
                               .without_total();
        auto const rows = co_await query.read();
        text = keys_in(rows) + to_string(rows.has_more());
    } else if (s.by == route::keys) {
        auto const query = all.keys().prefix(s.key.substr(0, 1)).limit(1);
        auto const page = co_await query.read();
        text = (page.keys.empty() ? "" : page.keys[0] + " ") + to_string(page.has_more);
    } else if (s.by == route::key_count) {
        auto const query = all.keys().after(s.key);
        auto const count = co_await query.count();
        text = to_string(count);
    } else if (s.by == route::sum) {
        auto const days = co_await of_room.aggregate(&T::day);
        text = to_string(days.sum());
    } else if (s.by == route::count_by) {
        auto const query = of_room.count_by(&T::day);
        auto const counts = co_await query.read();
        std::map<std::int64_t, std::size_t> sorted;
        for (auto const& one : counts) sorted[one.value] = one.count;
        for (auto const& [day, count] : sorted) text += to_string(day) + "=" + to_string(count) + " ";
    } else if (s.by == route::loop) {
        auto cursor = all.where_at_least(&T::day, s.day).objects();
        for (bool has_more = true; has_more;) {
            auto const some = co_await cursor.next();
            for (auto const& o : some) text += text_of(o);
            has_more = !some.empty();
        }
    } else if (s.by == route::either) {
        auto const query = all.where(the<T>(&T::where) == s.room || the<T>(&T::day) == s.day);
        auto const count = co_await query.count();
        text = to_string(count);
    }
    co_return text;
}

template <class T> awaitable<std::string> write(transaction t, step s, std::int64_t& deadline) {
    auto const set_day = [&](T& o) { o.day = s.day; };
    if (s.by == route::update_all) {
        auto const query = t.all<T>().where(&T::where, s.room);
        auto const count = co_await query.update(set_day);
        co_return to_string(count);
    }
    auto found = co_await t.find<T>(s.key);
    auto const before = text_of(found);
    if (s.by == route::put) {
        if (!found) found = co_await t.create<T>(s.key, set_day);
        found->where = s.room;
        found->day = s.day;
        if constexpr (std::same_as<T, hold>) {
            found->ends(std::chrono::milliseconds(20 + 60 * s.day));
            deadline = found->ends.deadline_ms();
        }
    }
    if (!found) co_return before;
    if (s.by == route::erase) co_await t.erase(found);
    if (s.by == route::add_through_shard) found->day = (found->day.value() + 1) % 6;
    auto const set_tag = [&](T& o) { o.tag = tag_of(s), o.day = s.day; };
    try {
        if (s.by == route::tag) co_await t.update(found, set_tag);
    } catch (boost::system::system_error const& e) {
        if (e.code() != node_errc::taken) throw;
        co_return "taken";
    }
    co_return before;
}

template <class T> awaitable<std::string> join(transaction t, step s) {
    auto const query = t.all<room>().where(the<T>(&T::where).from(the<T>(&T::day) == s.day));
    auto const rows = co_await query.read();
    co_return keys_in(rows);
}

template <class T> awaitable<std::string> perform(transaction const& t, step const& s, std::int64_t& deadline) {
    if (s.by >= route::put) return write<T>(t, s, deadline);
    return s.by <= route::by_tag || s.by == route::through_shard ? read_by_key<T>(t, s) : read_by_query<T>(t, s);
}

// ---- the model

struct model_object {
    std::string room, tag;
    std::int64_t day = 0, deadline = INT64_MAX;
};
using model_table = std::map<std::string, model_object>;
using model = std::map<table, model_table>;

std::string read_in_model(model_table const& all, step const& s) {
    auto const text = [&](std::string const& key) {
        return all.contains(key) ? text_of(key, all.at(key).room, all.at(key).day) : "- ";
    };
    std::vector<std::pair<std::int64_t, std::string>> rows;
    auto const select = [&](auto is_selected) {
        for (auto const& [key, o] : all)
            if (is_selected(key, o)) rows.emplace_back(o.day, key);
        std::ranges::sort(rows);
        return rows.size();
    };
    auto const in_room = [&](auto const&, model_object const& o) { return o.room == s.room; };
    std::string out;
    std::map<std::int64_t, std::size_t> days;
    std::set<std::string> keys;
    switch (s.by) {
    case route::load:
        return text(s.key) + text("a0");
    case route::by_tag:
        return select([&](auto const&, auto const& o) { return o.tag == tag_of(s); }) ? text(rows[0].second) : "- ";
    case route::count:
        return to_string(select(in_room));
    case route::range:
        select([&](auto const& key, auto const& o) { return in_room(key, o) && o.day >= s.day && o.day <= s.day + 1; });
        for (auto const& row : rows) out += row.second + " ";
        return out + to_string(rows.size());
    case route::first_rows:
        select([&](auto const& key, auto const& o) {
            return s.day % 2 ? std::tie(o.day, key) < std::tie(s.day, s.key)
                             : std::tie(o.day, key) > std::tie(s.day, s.key);
        });
        return (rows.empty() ? "" : (s.day % 2 ? rows.back() : rows.front()).second + " ") + to_string(rows.size() > 1);
    case route::keys:
        for (auto const& one : all)
            if (one.first[0] == s.key[0]) keys.insert(one.first);
        return (keys.empty() ? "" : *keys.begin() + " ") + to_string(keys.size() > 1);
    case route::key_count:
        return to_string(select([&](auto const& key, auto const&) { return key > s.key; }));
    case route::sum:
        select(in_room);
        return to_string(
            std::accumulate(rows.begin(), rows.end(), 0L, [](auto sum, auto const& row) { return sum + row.first; }));
    case route::count_by:
        select(in_room);
        for (auto const& row : rows) ++days[row.first];
        for (auto const& [day, count] : days) out += to_string(day) + "=" + to_string(count) + " ";
        return out;
    case route::loop:
        select([&](auto const&, auto const& o) { return o.day >= s.day; });
        for (auto const& row : rows) out += text(row.second);
        return out;
    case route::either:
        return to_string(select([&](auto const& key, auto const& o) { return in_room(key, o) || o.day == s.day; }));
    case route::join:
        for (auto const& one : all)
            if (one.second.day == s.day) keys.insert(one.second.room);
        for (auto const& key : keys) out += key + " ";
        return out;
    case route::pause:
        return "";
    default:
        return text(s.key);
    }
}

std::string perform_in_model(model_table& all, step const& s, std::int64_t deadline) {
    if (s.by == route::update_all) {
        for (auto& one : all)
            if (one.second.room == s.room) one.second.day = s.day;
        return read_in_model(all, {s.in, route::count, s.key, s.room, s.day});
    }
    auto seen = read_in_model(all, s);
    if (s.by == route::put) all[s.key] = {s.room, all[s.key].tag, s.day, deadline};
    auto const it = all.find(s.key);
    if (it == all.end()) return seen;
    if (s.by == route::add_through_shard) it->second.day = (it->second.day + 1) % 6;
    auto const is_rival = [&](auto const& one) { return one.first != s.key && one.second.tag == tag_of(s); };
    if (s.by == route::tag && std::ranges::any_of(all, is_rival)) return "taken";
    if (s.by == route::tag) it->second = {it->second.room, tag_of(s), s.day, it->second.deadline};
    if (s.by == route::erase) all.erase(it);
    return seen;
}

/// Tries each later time at which something expires. Time does not go back, so what has expired stays out of the model.
bool explains(model& state, std::vector<step> const& steps, run const& real) {
    for (auto at_time = state;;) {
        auto next = at_time;
        bool is_alike = true;
        for (std::size_t k = 0; k < steps.size() && is_alike; ++k)
            is_alike = perform_in_model(next[steps[k].in], steps[k], real.deadlines[k]) == real.seen[k];
        if (is_alike) return state = next, true;
        auto& holds = at_time[table::holds];
        if (holds.empty()) return false;
        auto const first =
            std::ranges::min_element(holds, {}, [](auto const& one) { return one.second.deadline; })->second.deadline;
        std::erase_if(holds, [&](auto const& one) { return one.second.deadline == first; });
    }
}

std::string describe(std::vector<step> const& steps, run const& real, model const& state) {
    std::string text;
    for (std::size_t k = 0; auto const& s : steps)
        text += "\ntable " + to_string(int(s.in)) + ", route " + to_string(int(s.by)) + ", " +
                text_of(s.key, s.room, s.day) + "saw " + real.seen[k++];
    for (auto const& [in, all] : state) {
        text += "\ntable " + to_string(int(in)) + " has ";
        for (auto const& [key, o] : all) text += text_of(key, o.room + "/" + o.tag, o.day);
    }
    return text;
}

// ---- the history

class history final : public dunlin::space_observer {
public:
    explicit history(std::uint64_t of_seed)
        : chance_(of_seed), c_(0, of_seed, dunlin::shard_options().shards(2).copies(3)) {
        dunlin::thresholds limits;
        if (happens(2)) limits.commit_retention = std::chrono::milliseconds(200 + below(2000));
        if (happens(3)) limits.decision_bytes = 1 + below(500);
        if (happens(3)) limits.index_page_objects = 1 + below(3);
        if (of_seed % 3 == 0) limits.value_reads = 1;
        c_.set_thresholds(limits);
        c_.discard_first_runs(false); // as in production; the history has real conflicts
        c_.declares_more = [this](std::size_t i, dunlin::node& n) {
            c_.at.at(i).players.declare<far_visit>();
            are_holds_sharded_ ? c_.at.at(i).players.declare<hold>() : n.declare<hold>();
            n.declare<visit>();
            n.space("main").body()->features().attach(observer_);
        };
        for (auto count = 1 + below(3); count--;) tables_.push_back(table(below(4)));
        for (auto count = 1 + below(5); count--;) reads_.push_back(route(below(int(route::put))));
    }

    void play() {
        for (int k = 0; k < 3; ++k) grow();
        c_.advance(3s);
        for (auto const* const key : {"r0", "r1", "r2"})
            c_.run(0, [key](dunlin::node& n) { return n.create<room>(key, [](room& r) { r.is_open = true; }); });
        c_.advance(1s);
        for (int k = 0; k < 150; ++k) {
            if (auto const i = below(c_.size()); c_.running(i)) begin_call(i, random_steps());
            c_.advance(std::chrono::microseconds(happens(4) ? below(100'000) : below(2000)));
            if (has_faults_ && k > 20 && happens(25)) disturb();
        }
        calm_down();
        for (std::size_t i = 0; i < c_.size(); ++i) {
            if (!c_.running(i)) continue;
            std::vector<step> everything;
            for (auto const in : tables_) everything.push_back({in, route::loop, "", "", 0});
            auto const last = begin_call(i, everything);
            ASSERT_TRUE(c_.time().run_until([&] { return last->has_returned; }, 1min)) << failure_;
        }
        check();
        c_.advance(1min);
        for (std::size_t i = 0; i < c_.size(); ++i)
            EXPECT_TRUE(!c_.running(i) || figures(c_, i).backlogs.empty()) << figures(c_, i).backlogs[0].space;
    }

    void delta_arrived(dunlin::object_type& type, std::string_view key, dunlin::bytes_view,
                       dunlin::entry const& e) override {
        if (type.name == "log_line") order_[e.number] = key;
    }

private:
    std::mt19937_64 chance_;
    bool const are_holds_sharded_ = happens(2), has_faults_ = happens(2), is_cold_ = happens(4);
    std::vector<table> tables_;
    std::vector<route> reads_;
    std::vector<std::shared_ptr<one_call>> calls_;
    std::vector<std::string> returned_;                                                      // lines
    std::map<std::string, std::pair<std::shared_ptr<one_call>, std::shared_ptr<run>>> runs_; // by their line
    std::map<std::uint64_t, std::string> order_;
    std::optional<std::size_t> away_, lost_;
    std::string failure_;
    std::shared_ptr<space_observer> const observer_{this, [](auto*) {}};
    fleet c_;

    std::size_t below(std::size_t n) { return chance_() % n; }
    bool happens(std::size_t once_in) { return below(once_in) == 0; }

    void grow() {
        c_.restart(c_.add([this](std::size_t i, dunlin::options& o) {
            o.join(i == 0 ? "" : "n0:1 n1:1 n2:1");
            if (is_cold_) o.memory(48 << 10);
        }));
    }

    std::vector<step> random_steps() {
        std::vector<step> all;
        bool const writes = !happens(4);
        for (auto count = 2 + below(3); count--;) {
            step s{tables_[below(tables_.size())], happens(6) ? route::pause : reads_[below(reads_.size())],
                   std::string(1, "ab"[below(2)]) + to_string(below(3)), "r" + to_string(below(3)),
                   std::int64_t(below(6))};
            if (writes && (!count || happens(4))) s.by = happens(2) ? route::put : route(int(route::put) + below(5));
            if (s.by == route::join && s.in == table::named) s.by = route::count;
            all.push_back(s);
        }
        return all;
    }

    awaitable<void> run_steps(std::size_t i, transaction main, std::shared_ptr<one_call> call) {
        auto const own = call->last = std::make_shared<run>();
        auto const shards = c_.at.at(i).players;
        for (auto const& s : call->steps) {
            bool const is_sharded = s.in == table::shards || (s.in == table::holds && are_holds_sharded_);
            auto t = is_sharded ? main.in(shards) : s.in == table::named ? main.in(c_.node(i).space("match")) : main;
            if (is_sharded && (s.by == route::through_shard || s.by == route::add_through_shard)) {
                auto const shard = co_await shards.shard_of(s.key);
                t = main.in(shard);
            }
            if (s.by == route::pause) co_await c_.time().sleep(std::chrono::milliseconds(1 + 20 * s.day));
            auto& deadline = own->deadlines.emplace_back(INT64_MAX);
            auto const by_type = [&]<class T>(T*) {
                return s.by == route::join ? join<T>(main, s) : perform<T>(t, s, deadline);
            };
            auto doing = s.in == table::holds    ? by_type(static_cast<hold*>(nullptr))
                         : s.in == table::shards ? by_type(static_cast<far_visit*>(nullptr))
                                                 : by_type(static_cast<visit*>(nullptr));
            auto seen = co_await std::move(doing);
            own->seen.push_back(std::move(seen));
        }
        auto const mark = [](log_line& one) { one.is_there = true; };
        if (!call->writes) co_return;
        auto const line = co_await main.create<log_line>(mark);
        runs_[call->line = line.key()] = {call, own};
    }

    awaitable<void> make_call(std::size_t i, std::shared_ptr<one_call> call) {
        auto const f = [this, i, call](transaction t) { return run_steps(i, std::move(t), call); };
        auto running = !call->writes && happens(2) ? c_.node(i).transact_read_only(f) : c_.node(i).transact(f);
        try {
            co_await std::move(running);
            call->has_returned = true;
            if (call->writes) returned_.push_back(call->line);
        } catch (boost::system::system_error const& e) {
            failure_ = e.what();
            EXPECT_TRUE(has_faults_ && e.code() != node_errc::bad_call && e.code() != node_errc::not_found) << e.what();
        }
    }

    std::shared_ptr<one_call> begin_call(std::size_t i, std::vector<step> const& steps) {
        auto call = calls_.emplace_back(std::make_shared<one_call>(one_call{steps, returned_.size()}));
        call->writes = steps.back().by >= route::put;
        c_.spawn(i, [this, i, call](dunlin::node&) { return make_call(i, call); });
        return call;
    }

    /// At most one machine is in trouble at a time.
    void disturb() {
        if (away_) return bring_back();
        if (happens(5) && c_.size() < 5) return grow();
        auto const i = below(c_.size());
        if (!c_.running(i)) return;
        away_ = i;
        for (std::size_t k = 0, cuts = happens(3); cuts && k < c_.size(); ++k)
            c_.wire().block("n" + to_string(i), "n" + to_string(k)),
                c_.wire().block("n" + to_string(k), "n" + to_string(i));
        if (happens(2)) c_.crash(i);
        c_.advance(std::chrono::milliseconds(below(3000)));
    }

    void bring_back() {
        c_.heal();
        if (auto const i = std::exchange(away_, {}); i && !c_.running(*i)) c_.restart(*i);
        c_.advance(std::chrono::milliseconds(below(3000)));
    }

    /// Then it may lose a machine for good.
    void calm_down() {
        bring_back();
        c_.advance(40s);
        if (!has_faults_ || happens(2)) return;
        auto const i = below(c_.size()), other = (i + 1) % c_.size();
        auto const id = dunlin::hex_of(c_.node(i).id());
        for (int k = 0; k < 5; ++k) begin_call(i, random_steps());
        c_.advance(std::chrono::milliseconds(below(50)));
        c_.crash(i);
        c_.advance(1min);
        value_of(decided::call<bool>(c_, other, [&](dunlin::node& n, auto done) { n.remove(id, done); }));
        c_.advance(30s);
    }

    void check() {
        std::vector<model> states(1);
        std::map<std::string, std::size_t> state_after; // by line
        std::set<one_call const*> committed;
        auto const first_state_of = [&](one_call const& call) {
            std::size_t least = 0;
            for (auto const& line : std::span(returned_).first(call.returned_before))
                least = std::max(least, state_after.contains(line) ? state_after.at(line) : SIZE_MAX);
            return least;
        };
        for (auto const& [number, line] : order_) {
            auto const& [call, own] = runs_.at(line);
            ASSERT_TRUE(committed.insert(call.get()).second) << "a call has committed twice";
            ASSERT_LT(first_state_of(*call), states.size()) << "a call comes before one that had returned";
            auto next = states.back();
            ASSERT_TRUE(explains(next, call->steps, *own)) << describe(call->steps, *own, next);
            state_after[line] = states.size();
            states.push_back(std::move(next));
        }
        for (auto const& line : returned_) ASSERT_TRUE(state_after.contains(line)) << "a commit is lost";
        EXPECT_GT(returned_.size(), 10U) << failure_;
        for (auto const& call : calls_) {
            if (call->writes || !call->has_returned) continue;
            auto const first = states.begin() + std::ptrdiff_t(first_state_of(*call));
            auto const is_seen = [&](model state) { return explains(state, call->steps, *call->last); };
            ASSERT_TRUE(std::any_of(first, states.end(), is_seen)) << describe(call->steps, *call->last, *first);
        }
    }
};

void play_histories(std::uint64_t first, std::uint64_t count) {
    for (auto of_seed = first; of_seed < first + count && !testing::Test::HasFailure(); ++of_seed) {
        SCOPED_TRACE("seed " + to_string(of_seed));
        history(of_seed).play();
    }
}

TEST(serial_histories, agree_with_a_model) { play_histories(seed(1), 8); }

TEST(heavy_serial_histories, agree_with_a_model) {
    play_histories(seed(100), 100);
    for (auto const* const path : {"report: ", "lookup: it"}) expect_paths_reached(path);
}

} // namespace
} // namespace serial_histories
