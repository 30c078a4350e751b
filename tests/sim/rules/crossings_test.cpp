// Crossings: one application uses the features together, while nodes crash, lag and join. After each step, every node
// must read what a plain model says. tests/python/test_crossings.py does the same for Python and the tool.
//
// To add a feature, give it a name in `features`, a branch in act(), and one in model::apply().
// DUNLIN_SEED is the first seed, and DUNLIN_RULE_HISTORIES is their number.
#include "../decision_fixture.hpp"
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <dunlin/lib/service/rules/places.hpp>
#include <iostream>
#include <random>

namespace crossings {
namespace {

using namespace decided;
using text = std::string;

struct fellow {
    dunlin::with_rules<dunlin::unique<text>, "required, max_length 9"> email;
    dunlin::with_default<bool, true> is_active;
    dunlin::indexed<dunlin::counter> visits;
    dunlin::indexed<dunlin::set<text>> tags;
    dunlin::map<text, dunlin::counter> bag;
    dunlin::list<text> notes;
    dunlin::text story;
    dunlin::expiry expires;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(fellow, email, is_active, visits, tags, bag, notes, story, expires, life)

struct letter {
    dunlin::reference<fellow, dunlin::cascade> to;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(letter, to, life)

struct circle {
    dunlin::reference_set<fellow, dunlin::on_erase::set_none> fellows;
    dunlin::optional_reference<fellow, dunlin::on_erase::set_none> head;
    dunlin::counter fees;
    dunlin::erase_wins life;
};

} // namespace
} // namespace crossings
template <> inline constexpr auto dunlin::keys_of_type<crossings::circle> = dunlin::key_form::sequence;
namespace crossings {
namespace {

DUNLIN_OBJECT(circle, fellows, head, fees, life)

struct ballast {
    dunlin::latest<text> bytes;
};
DUNLIN_OBJECT(ballast, bytes)

std::array const features{"create",          "rename",       "edit",        "erase",
                          "expire_and_take", "create_child", "move_child",  "move_and_erase",
                          "break_rule",      "found_circle", "share_circle"};
std::array const events{"none",   "power_cut", "restart", "away",      "pause",   "lag_in_main",
                        "cancel", "clock",     "cut",     "full_disk", "replace", "join"};

void edit(fellow& m, text word) {
    m.is_active = false;
    m.visits += 1;
    m.tags.insert(word);
    m.bag[word] += 2;
    m.story.append(word);
    m.notes.push_back(word);
}

/// One call, which returns when its change is on the disk.
template <class Place> awaitable<void> act(Place in, text key, text what, text value) {
    auto const fill = [&](fellow& m) {
        edit(m, value);
        if (what != "edit") m.email = value;
        if (std::same_as<Place, dunlin::space>) value.clear(); // there, the function runs only once
    };
    if (what == "create") {
        co_await in.template create<fellow>(key, fill);
    } else if (what == "create_child") {
        co_await in.template create<letter>(key, [&](letter& l) { l.to = value; });
    } else if (what == "move_child") {
        auto const found = co_await in.template get<letter>(key);
        co_await in.update(found, [&](letter& l) { l.to = value; });
    } else {
        auto const found = co_await in.template get<fellow>(key);
        // A snapshot and a loop outlast whatever happens during the call.
        auto const before = found.exists() ? found.frozen() : found;
        std::vector<text> const notes(found->notes.begin(), found->notes.end());
        auto const loop = found->notes.last(notes.size());
        if (what == "rename" || what == "edit") co_await in.update(found, fill);
        EXPECT_TRUE(std::ranges::equal(loop, notes) && std::ranges::equal(before->notes, notes));
        auto const expire = [](fellow& m) { m.expires(1s); };
        if (what == "expire") co_await in.update(found, expire);
        if constexpr (std::same_as<Place, dunlin::sharded>) {
            if (what == "erase") co_await in.erase(found);
        } else if (what == "erase") {
            found.erase();
        }
    }
    if constexpr (std::same_as<Place, dunlin::space>) co_await in.seal().saved();
}

/// With a key, other nodes do the same at once.
awaitable<void> enter_circle(dunlin::node& n, text key, text member, std::shared_ptr<text> made) {
    auto const fill = [&](circle& c) {
        c.fees += 10;
        if (key.empty()) c.head = member;
    };
    dunlin::ref<circle> found;
    if (key.empty()) {
        found = co_await n.create<circle>(fill);
    } else {
        auto const got = co_await n.all<circle>().get_or_create(key, fill);
        found = got.first;
    }
    found->fellows.insert(member);
    found->fees += 1;
    co_await n.seal().saved();
    *made = found.key();
}

struct model {
    struct group {
        std::set<text> fellows;
        std::optional<text> head;
        std::int64_t fees = 10;
    };
    std::map<text, group> circles;
    struct person {
        text email;
        std::vector<text> words;
    };
    std::map<text, person> members;
    std::map<text, text> letters;

    error_code apply(text const& what, text const& key, text const& value) {
        if (what.ends_with("_child")) {
            if (what == "create_child" && letters.contains(key)) return node_errc::taken;
            if ((what == "move_child" && !letters.contains(key)) || !members.contains(value))
                return node_errc::not_found;
            letters[key] = value;
            return {};
        }
        if (members.contains(key) == (what == "create"))
            return what == "create" ? node_errc::taken : node_errc::not_found;
        if (what == "erase" || what == "expire") {
            members.erase(key);
            for (auto& [name, one] : circles) {
                one.fellows.erase(key);
                if (one.head == key) one.head.reset();
            }
            std::erase_if(letters, [&](auto const& one) { return one.second == key; });
            return {};
        }
        if (value.size() > 9) return dunlin::crdt_errc::invalid_value;
        auto const has_it = [&](auto const& one) { return one.first != key && one.second.email == value; };
        if (what != "edit" && std::ranges::any_of(members, has_it)) return node_errc::taken;
        if (what != "edit") members[key].email = value;
        members[key].words.push_back(value);
        return {};
    }
};

class club : public cluster {
public:
    model expected;
    std::optional<std::size_t> with_full_disk;

    club(std::uint64_t of_seed, bool shards_members, bool shards_letters)
        : cluster(
              3, of_seed, [](std::size_t i, dunlin::options& o) { o.save_delay(2s).join(i ? "" : "n1:1 n2:1"); },
              false),
          shards_members_(shards_members), shards_letters_(shards_letters) {
        before_start([this](std::size_t i, dunlin::node& n) {
            auto const all = n.sharded("club", dunlin::shard_options().shards(2).copies(3));
            shards_members_ ? all.declare<fellow>() : n.declare<fellow>();
            shards_letters_ ? all.declare<letter>() : n.declare<letter>();
            n.declare<circle>();
            shards_.insert_or_assign(i, std::pair(all, all.function("act", act<dunlin::space>)));
        });
        for (std::size_t i = 0; i < size(); ++i) restart(i);
        advance(3s);
        EXPECT_TRUE(claim(*this, 0, "first", "test"));
        advance(5s);
    }
    club(club const&) = delete;
    club& operator=(club const&) = delete;
    ~club() {
        for (std::size_t i = 0; i < size(); ++i)
            if (running(i)) crash(i);
    }

    void call(std::size_t i, text const& what, text const& key, text const& value = "") {
        EXPECT_EQ(outcome(i, what, key, value, {}), expected.apply(what, key, value))
            << what << " " << key << " " << value;
    }

    /// Without a key, it comes from the sequence. With one, each node that runs enters a member.
    void enter_circles(std::size_t first, text const& key) {
        std::vector<std::pair<text, std::shared_ptr<text>>> calls;
        for (auto i = first; auto const& [member, one] : expected.members) {
            auto const made = std::make_shared<text>();
            auto const enter = [key, name = member, made](dunlin::node& n) { return enter_circle(n, key, name, made); };
            if (running(i) && !held(i) && i != with_full_disk) spawn(i, enter), calls.emplace_back(member, made);
            if (i = (i + 1) % 3; key.empty() || i == first) break;
        }
        for (auto const& call : calls) {
            ASSERT_TRUE(time().run_until([&] { return !call.second->empty(); }, 2min));
            auto& one = expected.circles[*call.second];
            one.fellows.insert(call.first);
            ++one.fees;
            if (!key.empty()) continue;
            one.head = call.first;
            EXPECT_LT(std::exchange(last_number_, std::stoull(*call.second)), std::stoull(*call.second));
        }
    }

    /// The cancelled call may have taken effect. Either way, its value must not stay reserved.
    void cancel_a_create(std::size_t i, std::chrono::microseconds after) {
        outcome(i, "create", "hasty", "hasty", after);
        advance(500ms);
        outcome(i, "erase", "hasty", "", {});
        auto const began = clock(i).steady_now();
        call(i, "create", "patient", "hasty");
        EXPECT_LT(clock(i).steady_now() - began, 4s);
        call(i, "erase", "patient");
    }

    void lag_in_main(std::size_t i, bool lags) {
        auto const main = node(i).space("main").body();
        main->gossip().run([&](auto& m, auto& out) { m.refuse_entries(lags, main->context().now(), out); });
    }

    void cut_off(std::size_t i) {
        auto const a = (i + 1) % 3, b = (i + 2) % 3;
        size() > 3 ? partition({i}, {a, b, 3}) : partition({i}, {a, b});
    }

    /// The node notices it at its next commit.
    void fill_disk(std::size_t i) {
        disk(i).set_room(0);
        with_full_disk = i;
        node(i).open_now<ballast>("b")->bytes = text(1 << 16, 'x') + std::to_string(clock(i).steady_now().count());
        advance(1min);
    }

    /// It leaves, so its next start is that of a new machine.
    void replace(std::size_t i) {
        value_of(decided::call<bool>(*this, i, [](dunlin::node& n, auto done) { n.leave(20s, done); }));
        stop(i);
    }

    /// The new node needs longer for its first data than sync_deadline.
    void join_slowly() {
        auto const i = add();
        restart(i);
        lag_in_main(i, true);
        auto const seen = std::make_shared<std::optional<std::size_t>>();
        spawn(i, [this, seen](dunlin::node& n) { return count_into(n, seen); });
        advance(8s);
        lag_in_main(i, false);
        advance(20s);
        EXPECT_EQ(*seen,
                  (shards_members_ ? 0 : expected.members.size()) + (shards_letters_ ? 0 : expected.letters.size()));
    }

    void compare(std::size_t i) {
        SCOPED_TRACE("node " + std::to_string(i));
        std::map<text, text> emails;
        std::map<text, std::int64_t> visits;
        for (auto const& [key, one] : expected.members) {
            emails[key] = one.email;
            visits[key] = std::ssize(one.words);
        }
        ASSERT_EQ(values<text>(i, shards_members_, &fellow::email), emails);
        EXPECT_EQ(values<std::int64_t>(i, shards_members_, &fellow::visits), visits);
        EXPECT_EQ(values<text>(i, shards_letters_, &letter::to), expected.letters);
        for (auto const& one : expected.circles) {
            auto const found = run(i, [&](dunlin::node& n) { return n.get<circle>(one.first); });
            EXPECT_EQ(std::set<text>(found->fellows.begin(), found->fellows.end()), one.second.fellows) << one.first;
            EXPECT_EQ(found->head.value(), one.second.head) << one.first;
            EXPECT_EQ(found->fees.value(), one.second.fees) << one.first;
        }
        for (auto const& one : expected.members) {
            auto const& email = one.second.email;
            auto const found = run(i, [&](dunlin::node& n) {
                return shards_members_ ? shards_.at(i).first.get(&fellow::email, email) : n.get(&fellow::email, email);
            });
            EXPECT_EQ(found.key(), one.first);
            compare_fields(*found, one.second.words);
            auto const all = shards_members_ ? shards_.at(i).first.all<fellow>() : node(i).all<fellow>();
            auto const tagged = all.where(&fellow::tags, one.second.words.back());
            auto const page = run(i, [&](dunlin::node&) { return tagged.page(); });
            EXPECT_EQ(std::ranges::count_if(page, [&](auto const& f) { return f.key() == one.first; }), 1);
        }
    }

private:
    bool const shards_members_, shards_letters_;
    std::uint64_t last_number_ = 0;
    unsigned calls_ = 0; // every second one is a write request, and the others are a shard function
    std::map<std::size_t, std::pair<dunlin::sharded, dunlin::shard_function<void, text, text>>> shards_;

    static void compare_fields(fellow const& found, std::vector<text> const& words) {
        text story;
        ASSERT_EQ(found.notes.size(), words.size());
        for (std::size_t k = 0; auto const& word : words) {
            story += word;
            EXPECT_EQ(text(found.notes[k++]), word);
            EXPECT_TRUE(found.tags.contains(word));
            ASSERT_TRUE(found.bag.contains(word));
            EXPECT_EQ(found.bag.find(word)->value(), 2 * std::ranges::count(words, word));
        }
        EXPECT_EQ(found.story.str(), story);
        EXPECT_EQ(found.tags.size(), std::set(words.begin(), words.end()).size());
        EXPECT_FALSE(found.is_active.value());
    }

    awaitable<void> count_into(dunlin::node& n, std::shared_ptr<std::optional<std::size_t>> sum) const {
        std::size_t members = 0, letters = 0;
        if (!shards_members_) members = co_await n.count<fellow>();
        if (!shards_letters_) letters = co_await n.count<letter>();
        *sum = members + letters;
    }

    template <class V, class T, class M> std::map<text, V> values(std::size_t i, bool is_sharded, M T::*field) {
        auto const query = (is_sharded ? shards_.at(i).first.all<T>() : node(i).all<T>()).order_by(field);
        std::map<text, V> found;
        for (auto const& row : run(i, [&](dunlin::node&) { return query.read(boost::asio::use_awaitable); }))
            found[row.key] = row.value;
        return found;
    }

    error_code outcome(std::size_t i, text const& what, text const& key, text const& value,
                       std::optional<std::chrono::microseconds> cancel_after) {
        bool const travels = what.ends_with("_child") ? shards_letters_ : shards_members_;
        auto work = !travels       ? act(node(i).space("main"), key, what, value)
                    : ++calls_ % 2 ? shards_.at(i).second(key, what, value)
                                   : act(shards_.at(i).first, key, what, value);
        auto const result = std::make_shared<std::optional<error_code>>();
        auto const signal = std::make_shared<boost::asio::cancellation_signal>();
        auto const ended = [result, signal](std::exception_ptr const& thrown) {
            result->emplace();
            try {
                if (thrown) std::rethrow_exception(thrown);
            } catch (boost::system::system_error const& e) { *result = e.code(); }
        };
        boost::asio::co_spawn(node(i).executor(), std::move(work),
                              boost::asio::bind_cancellation_slot(signal->slot(), ended));
        if (cancel_after) advance(*cancel_after);
        if (cancel_after && !*result) signal->emit(boost::asio::cancellation_type::terminal);
        EXPECT_TRUE(time().run_until([&] { return result->has_value(); }, 2min));
        return result->value_or(error_code());
    }
};

void use_feature(club& c, std::size_t i, text const& feature, std::mt19937_64& chance) {
    auto const drawn = [&](char const* prefix) { return prefix + std::to_string(chance() % 4); };
    auto const key = drawn("m"), other = drawn("m"), email = drawn("e"), child = drawn("l");
    if (feature.ends_with("_child")) return c.call(i, feature, child, key);
    if (feature == "found_circle") return c.enter_circles(i, "");
    if (feature == "share_circle")
        return c.enter_circles(i, std::to_string(dunlin::rules::least_random_key + chance() % 3));
    if (feature == "break_rule") return c.call(i, "rename", key, "much too long");
    if (feature == "move_and_erase") {
        for (auto const& [moved, to] : std::map(c.expected.letters))
            if (to == key) c.call(i, "move_child", moved, other);
        return c.call(i, "erase", key);
    }
    if (feature != "expire_and_take") return c.call(i, feature, key, email);
    if (!c.expected.members.contains(key)) return c.call(i, "expire", key);
    auto const freed = c.expected.members[key].email;
    c.call(i, "expire", key);
    c.advance(4s);
    c.call(i, "create", "heir", freed);
    c.call(i, "erase", "heir");
}

/// Most features need something to work on.
void top_up(club& c, std::mt19937_64& chance) {
    for (int k = 0; k < 3; ++k) use_feature(c, 0, k ? "create_child" : "create", chance), c.advance(1s);
}

void use_during(club& c, text const& feature, text const& event, std::mt19937_64& chance) {
    auto const i = chance() % 3, other = (i + 1 + chance() % 2) % 3;
    if (event == "away") c.stop(other), c.advance(10s);
    if (event == "pause") c.hold(other), c.advance(1min);
    if (event == "cut") c.cut_off(other), c.advance(1min);
    if (event == "full_disk") c.fill_disk(other);
    if (event == "lag_in_main") c.lag_in_main(other, true);
    if (event == "clock") c.clock(other).jump(-2s);
    if (event == "cancel") c.cancel_a_create(i, std::chrono::microseconds(chance() % 30'000));
    use_feature(c, i, feature, chance);
    for (std::size_t k = 0; k < c.size() && event == "power_cut"; ++k) c.crash(k);
    if (event == "restart") c.kill(i);
    if (event == "replace") c.replace(i);
    c.advance(8s);
    if (event == "away") c.compare(i); // a missing node holds up nothing
    if (event == "pause") c.release(other);
    if (event == "cut") c.heal(), c.advance(1min);
    if (event == "full_disk") c.disk(other).set_room(UINT64_MAX), c.with_full_disk.reset(), c.advance(1min);
    if (event == "lag_in_main") c.lag_in_main(other, false);
    if (event == "clock") c.clock(other).jump(2s);
    if (event == "join") c.join_slowly();
    for (std::size_t k = 0; k < c.size(); ++k)
        if (!c.running(k)) c.restart(k);
    c.advance(45s);
}

void play_seeds(std::uint64_t first, std::uint64_t count) {
    std::set<std::pair<text, text>> reached;
    for (auto one = first; one < first + count && !testing::Test::HasFailure(); ++one) {
        club c(one, one & 1, one & 2);
        std::mt19937_64 chance(one);
        for (int step = 0; step < 16 && !testing::Test::HasFailure(); ++step) {
            text const feature = features.at(chance() % features.size());
            text const event = events.at(chance() % (events.size() - (c.size() > 3)));
            SCOPED_TRACE(testing::Message() << "seed " << one << ", step " << step << ": " << feature << ", " << event);
            top_up(c, chance);
            use_during(c, feature, event, chance);
            for (std::size_t i = 0; i < c.size(); ++i) c.compare(i);
            reached.emplace(feature, event);
        }
    }
    for (auto const* const feature : features)
        for (auto const* const event : events)
            if (!reached.contains({feature, event}))
                std::cout << "never reached: " << feature << " with " << event << "\n";
}

TEST(crossings, each_node_reads_what_the_model_says) { play_seeds(seed(1), 4); }

TEST(heavy_crossings, each_node_reads_what_the_model_says) {
    auto const* const wanted = std::getenv("DUNLIN_RULE_HISTORIES"); // NOLINT(concurrency-mt-unsafe)
    play_seeds(seed(100), wanted ? std::stoull(wanted) : 32);
}

/// The pairs that have lost data, whatever the seeds draw.
TEST(crossings, a_node_that_lags_in_main_erases_no_moved_child) {
    club c(seed(1), true, false);
    c.call(0, "create", "old", "a"), c.call(0, "create", "new", "b");
    c.call(0, "create_child", "moved", "old"), c.call(0, "create_child", "left", "old");
    c.advance(5s);
    c.lag_in_main(2, true);
    c.call(0, "move_child", "moved", "new"), c.call(0, "erase", "old");
    c.advance(1s);
    c.partition({2}, {0, 1});
    c.advance(2min);
    c.heal();
    c.lag_in_main(2, false);
    c.advance(2min);
    c.compare(0);
}

TEST(crossings, a_new_node_answers_only_when_it_has_its_first_data) {
    club c(seed(1), false, false);
    c.call(0, "create", "ada", "a");
    c.join_slowly();
}

TEST(crossings, a_new_node_that_restarts_before_its_first_data_still_waits_for_them) {
    club c(seed(1), false, false);
    c.call(0, "create", "ada", "a");
    auto const i = c.add();
    c.restart(i);
    c.lag_in_main(i, true);
    c.advance(8s);
    c.kill(i);
    c.partition({i}, {0, 1, 2});
    c.restart(i);
    EXPECT_THROW(c.run(i, [](dunlin::node& n) { return n.count<fellow>(boost::asio::use_awaitable); }),
                 boost::system::system_error);
    c.heal();
    c.advance(1min);
    c.compare(i);
}

TEST(crossings, a_value_is_free_at_once_at_another_holder_of_its_shard) {
    club c(seed(1), true, false);
    c.call(0, "create", "ada", "a");
    c.advance(1s);
    dunlin::sim::faults slow;
    slow.delay_min = 100ms;
    for (auto const* const to : {"n1", "n2"}) c.wire().set_faults("n0", to, slow);
    c.call(0, "erase", "ada");
    c.call(1, "create", "bob", "a");
    c.call(2, "create", "eve", "a");
}

TEST(crossings, a_receipt_covers_a_create) {
    club c(seed(1), false, false);
    c.call(0, "create", "ada", "a"), c.call(0, "create_child", "first", "ada");
    for (std::size_t i = 0; i < 3; ++i) c.crash(i);
    for (std::size_t i = 0; i < 3; ++i) c.restart(i);
    c.advance(30s);
    c.compare(0);
}

TEST(crossings, a_cancelled_create_frees_its_value_at_any_step) {
    club c(seed(1), false, false);
    for (int steps = 0; steps < 40; ++steps) c.cancel_a_create(1, steps * 700us), c.advance(1s);
}

TEST(crossings, a_value_is_free_once_its_only_copy_is_removed_and_not_before) {
    club c(seed(1), false, false);
    c.lag_in_main(0, true), c.lag_in_main(1, true);
    c.call(2, "create", "lost", "a");
    auto const lost = dunlin::hex_of(c.node(2).id());
    c.kill(2);
    c.advance(10s);
    c.lag_in_main(0, false), c.lag_in_main(1, false);
    c.call(0, "create", "early", "a");
    c.run(0, [&](dunlin::node& n) { return n.force_remove(lost, boost::asio::use_awaitable); });
    c.advance(30s);
    c.expected.members.clear();
    c.call(0, "create", "heir", "a");
    c.advance(1s);
    c.compare(1);
}

} // namespace
} // namespace crossings
