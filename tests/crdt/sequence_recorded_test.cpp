// Sequences: histories and recorded sessions whose results other implementations have computed. They are read from a
// folder outside the project. If a file is missing, its test is skipped with a message that names the file.
#include "sequence_replay.hpp"
#include <gtest/gtest.h>
#include <map>
#include <set>

namespace sequence_recorded_test {
using namespace sequence_rig;

#define READ_MATERIAL(variable, name)                                                                                  \
    auto variable = material(name);                                                                                    \
    if (variable.empty()) GTEST_SKIP() << name << " is not in " << material()

namespace {
/// The replicas of one recorded history. A merge delivers the missing deltas in causal order.
class named_replicas {
    struct sent {
        message m;
        std::vector<std::size_t> seen;
    };
    std::map<std::string, std::size_t> numbers_;
    std::vector<std::vector<std::size_t>> seen_; // for each replica: how many deltas it has of each author
    std::vector<std::vector<sent>> log_;         // for each author

public:
    std::deque<replica<>> all;

    explicit named_replicas(boost::json::array const& names)
        : seen_(names.size(), std::vector<std::size_t>(names.size())), log_(names.size()) {
        for (auto& name : names) {
            numbers_[std::string(name.as_string())] = all.size();
            all.emplace_back(std::uint32_t(all.size() + 1));
        }
    }
    std::size_t number_of(boost::json::value const& name) { return numbers_[std::string(name.as_string())]; }

    void change(boost::json::object& step) {
        auto k = number_of(step["r"]);
        if (auto i = step.if_contains("ins"))
            all[k].insert(i->at(0).to_number<std::uint32_t>(), i->at(1).as_string());
        else
            all[k].body.erase(step["del"].at(0).to_number<std::uint32_t>(),
                              step["del"].at(1).to_number<std::uint32_t>());
        if (auto m = all[k].seal()) {
            ++seen_[k][k];
            log_[k].push_back({*m, seen_[k]});
        }
    }
    void merge(std::size_t to, std::size_t from) {
        for (bool again = true; again;) {
            again = false;
            for (std::size_t k = 0; k < all.size(); ++k)
                while (seen_[to][k] < seen_[from][k]) {
                    auto& next = log_[k][seen_[to][k]];
                    bool ready = true;
                    for (std::size_t j = 0; j < all.size(); ++j) ready &= j == k || next.seen[j] <= seen_[to][j];
                    if (!ready) break;
                    ASSERT_TRUE(all[to].take(next.m));
                    ++seen_[to][k];
                    again = true;
                }
        }
    }
    void merge_all() {
        for (int round = 0; round < 2; ++round)
            for (std::size_t to = 0; to < all.size(); ++to)
                for (std::size_t from = 0; from < all.size(); ++from) merge(to, from);
    }
};
} // namespace

TEST(sequence_recorded, recorded_histories_give_every_recorded_text) {
    READ_MATERIAL(lines, "replica-histories.jsonl");
    std::istringstream in(lines);
    unsigned histories = 0;
    for (std::string line; std::getline(in, line); ++histories) {
        auto h = boost::json::parse(line).as_object();
        named_replicas group(h["replicas"].as_array());
        for (auto& value : h["steps"].as_array()) {
            auto& step = value.as_object();
            if (auto m = step.if_contains("merge")) {
                auto to = group.number_of(m->at(1));
                group.merge(to, group.number_of(m->at(0)));
                ASSERT_EQ(group.all[to].text(), step["after"].as_string()) << "history " << h["id"];
            } else {
                group.change(step);
            }
        }
        group.merge_all();
        for (auto& r : group.all) {
            r.body.check();
            ASSERT_EQ(r.text(), h["converged"].as_string()) << "history " << h["id"];
        }
    }
    EXPECT_EQ(histories, 500u);
}

class recorded : public testing::TestWithParam<char const*> {};

TEST_P(recorded, session_ends_as_it_did) {
    auto t = trace::read(GetParam());
    if (!t) GTEST_SKIP() << GetParam() << " is not in " << material();
    replica<> batch(1), turns(1), other(2);
    for (auto& one : t->all) {
        edit(batch, one);
        edit(turns, one);
        auto m = turns.seal();
        ASSERT_TRUE(!m || other.take(*m));
    }
    EXPECT_TRUE(batch.text() == t->end);
    EXPECT_TRUE(other.text() == t->end);
    replica<> late(3);
    ASSERT_TRUE(late.take(*batch.seal()));
    EXPECT_TRUE(late.text() == t->end);
    for (auto r : {&batch, &turns, &other, &late}) {
        r->body.check();
        EXPECT_TRUE(reload(*r));
    }
}

INSTANTIATE_TEST_SUITE_P(sequence_recorded, recorded,
                         testing::Values("sequential-automerge-paper.json.gz", "sequential-friendsforever_flat.json.gz",
                                         "sequential-json-crdt-blog-post.json.gz", "sequential-seph-blog1.json.gz"));

/// Replays every concurrent session in the folder.
TEST(sequence_recorded, sessions_of_several_people_end_as_they_did) {
    if (!std::filesystem::is_directory(material())) GTEST_SKIP() << "there is no folder " << material();
    unsigned sessions = 0;
    for (auto& file : std::filesystem::directory_iterator(material())) {
        std::string const name = file.path().filename();
        if (!name.starts_with("concurrent-")) continue;
        auto t = trace::read(name);
        ASSERT_TRUE(t) << name;
        replay session(*t);
        session.play(t->all.size());
        for (std::uint32_t k = 0; k < t->agents; ++k) {
            session.finish(k);
            session.agents[k].body.check();
            EXPECT_TRUE(session.agents[k].text() == t->end) << name << ", agent " << k;
        }
        EXPECT_EQ(session.refused, 0u) << name;
        ++sessions;
    }
    EXPECT_GT(sessions, 0u);
}

/// In each step, one person receives all that another person has seen. The first person then types a capital letter at
/// the front, and the same letter in lower case behind it. No other text may end up inside such a pair.
TEST(sequence_recorded, a_session_of_hundreds_of_people_keeps_what_each_has_typed_together) {
    chance c(1);
    trace t;
    t.agents = 200;
    std::vector<std::vector<std::uint32_t>> latest(t.agents); // of each agent: its last transaction, if any
    auto add = [&](std::uint32_t agent, std::vector<std::uint32_t> parents, std::uint32_t at, char letter) {
        parents.insert(parents.end(), latest[agent].begin(), latest[agent].end());
        latest[agent] = {std::uint32_t(t.all.size())};
        t.all.push_back({agent, parents, {{at, 0, std::string(1, letter)}}});
    };
    constexpr std::size_t pairs = 1000;
    for (std::size_t n = 0; n < pairs; ++n) {
        auto agent = draw(c, t.agents);
        add(agent, latest[draw(c, t.agents)], 0, char('A' + agent % 26));
        add(agent, {}, 1, char('a' + agent % 26));
    }
    replay session(t);
    session.play(t.all.size());
    for (std::uint32_t k = 0; k < t.agents; ++k) session.finish(k);
    auto const end = session.agents[0].text();
    ASSERT_EQ(end.size(), 2 * pairs);
    for (std::size_t n = 0; n < end.size(); n += 2) ASSERT_EQ(end[n] - 'A', end[n + 1] - 'a') << n;
    for (auto& r : session.agents) ASSERT_TRUE(r.text() == end);
    EXPECT_EQ(session.refused, 0u);
}

/// In these histories, two transactions of one agent can be concurrent. So each transaction is made on a new replica,
/// which has received exactly the ancestors of that transaction.
TEST(sequence_recorded, graphs_of_concurrent_changes_end_as_recorded) {
    READ_MATERIAL(text, "egwalker-conformance.json.gz");
    auto histories = boost::json::parse(text);
    for (auto& h : histories.as_array()) {
        struct made {
            message m;
            std::set<std::size_t> before; // the ancestors of this transaction, and the transaction itself
        };
        std::vector<made> all;
        // The data numbers all edits, and names a parent transaction by the number of its last edit. This map gives the
        // index in `all` for such a number.
        std::map<std::uint64_t, std::size_t> by_last;
        for (auto& t : h.at("txns").as_array()) {
            replica<> r(std::uint32_t(t.at("agent").as_string()[0]));
            made now;
            for (auto& p : t.at("parents").as_array()) {
                auto& parent = all[by_last.at(p.to_number<std::uint64_t>())];
                now.before.insert(parent.before.begin(), parent.before.end());
            }
            for (auto n : now.before) ASSERT_TRUE(r.take(all[n].m));
            for (auto& op : t.at("ops").as_array()) {
                auto at = op.at(0).to_number<std::uint32_t>();
                if (auto n = op.at(1).to_number<std::uint32_t>()) r.body.erase(at, n);
                r.insert(at, op.at(2).as_string());
            }
            now.m = *r.seal(t.at("seqStart").to_number<std::uint64_t>() + 1);
            now.before.insert(all.size());
            by_last[t.at("span").at(1).to_number<std::uint64_t>() - 1] = all.size();
            all.push_back(std::move(now));
        }
        replica<> end(1);
        for (auto& one : all) ASSERT_TRUE(end.take(one.m));
        end.body.check();
        ASSERT_EQ(end.text(), h.at("endContent").as_string());
    }
    EXPECT_EQ(histories.as_array().size(), 500u);
}

} // namespace sequence_recorded_test
