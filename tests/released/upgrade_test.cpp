// A cluster that is upgraded while it works: nodes of each release, built from the history, beside those of today.
// Real processes on loopback, with a key. CONTRIBUTING.md names the commit of each release.
#include "release.hpp"
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <cstdlib>
#include <deque>
#include <dunlin/dunlin.hpp>
#include <map>
#include <regex>
#include <set>

namespace released {
namespace {

struct format {
    std::string number, commit, release;
    bool has_texts() const { return number != "1"; }
    /// Decisions, jobs, shards and backups.
    bool has_services() const { return has_texts() && release != "0.2"; }
    /// Unique fields, cascades and stored indexes.
    bool has_rules() const { return has_services() && release != "0.3"; }
    /// Also constraints, search indexes and disposable machines.
    bool has_transactions() const { return has_rules() && release != "0.4"; }
    friend void PrintTo(format const& f, std::ostream* out) { *out << "format " << f.number << " of " << f.commit; }
};

/// Rows like: | 1 | `d2e9398` | `2026-12` |
std::vector<format> formats() {
    std::regex const row(R"(\| (\d+) \| `([0-9a-f]+)` \| `([^`]+)` \|)");
    std::vector<format> all;
    auto page = text_of(fs::path(source_dir()) / "CONTRIBUTING.md");
    for (std::sregex_iterator i(page.begin(), page.end(), row), end; i != end; ++i)
        all.push_back({(*i)[1], (*i)[2], (*i)[3]});
    return all;
}

std::vector<format> formats_where(bool (format::*has)() const, bool wanted = true) {
    auto all = formats();
    std::erase_if(all, [&](format const& f) { return (f.*has)() != wanted; });
    return all;
}

/// cmake/released.cmake selects the tests by this name.
std::string name_of_release(testing::TestParamInfo<format> const& info) {
    return "release_" + std::regex_replace(info.param.release, std::regex("\\W"), "_");
}

/// Between two questions to a process, so that a test that waits leaves the cores to the others.
void rest() { ::poll(nullptr, 0, 100); }

TEST(formats, are_listed_for_each_release) {
    std::set<std::string> listed, folders;
    for (auto& f : formats()) listed.insert(f.release);
    for (auto& entry : fs::directory_iterator(sources()))
        if (entry.is_directory()) folders.insert(entry.path().filename());
    EXPECT_EQ(listed, folders);
}

/// A free port of a node, which stays its own while it is restarted: it is bound here too, and nobody listens.
class own_port {
    boost::asio::io_context io_;
    boost::asio::ip::tcp::socket bound_{io_, boost::asio::ip::tcp::v4()};

public:
    own_port() {
        bound_.set_option(boost::asio::socket_base::reuse_address(true));
        bound_.bind({boost::asio::ip::address_v4::loopback(), 0});
    }
    std::string address() const { return "127.0.0.1:" + std::to_string(bound_.local_endpoint().port()); }
};

class upgrade : public testing::TestWithParam<format> {
protected:
    dunlin::test::temporary_folder folder_;
    std::string old_, today_;
    std::vector<std::string> arguments_; // of each node
    environment settings_;               // of each node, beside those of start()

    struct member {
        std::string name;
        own_port port;
        std::optional<program> runs;

        explicit member(std::string n) : name(std::move(n)) {}
    };
    std::deque<member> members_;
    std::map<std::string, std::int64_t> changes_; // by the name they were made under
    std::int64_t balance_ = 0;                    // of the account that all use
    std::vector<std::string> words_;              // that were added to the texts and lists, and not erased

    void SetUp() override {
        auto& [number, commit, release] = GetParam();
        auto place = built() / "released" / ("format-" + number + "-" + commit),
             source = sources() / release / "node.cpp";
        auto log = folder_.path / "build.log";
        auto command = "bash '" + (sources() / "build.sh").string() + "' " + commit + " '" + source.string() + "' '" +
                       place.string() + "' >'" + log.string() + "' 2>&1";
        int status = std::system(command.c_str());
        if (WEXITSTATUS(status) == 77) GTEST_SKIP() << "no commit " << commit << ". Run: git fetch --unshallow";
        ASSERT_EQ(status, 0) << text_of(log);
        old_ = place / "node", today_ = built() / "released" / release / "node";
        // Each test has its own key, because a port that one has given up may go to another that runs beside it.
        std::ofstream(folder_.file("key"))
            << "dunlin-key-1:" << 10'000'000 + ::getpid() << "BgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8\n";
        fs::permissions(folder_.file("key"), fs::perms::owner_read | fs::perms::owner_write);
    }

    void start(member& m, std::string const& file) {
        std::string join;
        for (auto& other : members_)
            if (&other != &m) join += other.port.address() + ",";
        // So little log that whoever comes later is given the space as state.
        environment set{{"DUNLIN_DATA", folder_.file(m.name + ".db")},
                        {"DUNLIN_LISTEN", m.port.address()},
                        {"DUNLIN_JOIN", join},
                        {"DUNLIN_KEY_FILE", folder_.file("key")},
                        {"DUNLIN_NAME", m.name},
                        {"DUNLIN_LOG_BUDGET", "65536"}};
        set.insert(set.end(), settings_.begin(), settings_.end());
        auto words = arguments_;
        words.insert(words.begin(), file);
        m.runs.emplace(words, set, folder_.file(m.name + ".log"));
        ASSERT_EQ(m.runs->line(), "listening " + m.port.address());
    }
    void add(std::string const& name, std::string const& file) { start(members_.emplace_back(name), file); }
    /// Every field at every node, each change on all disks before the next.
    void change_all(std::string const& round) {
        for (std::size_t i = 0; i < members_.size(); ++i) {
            auto by = members_[i].name + round;
            auto n = std::int64_t(i) + 1;
            auto question = "change " + by + " " + std::to_string(n) + " " + std::to_string(members_.size());
            EXPECT_EQ(members_[i].runs->ask(question), "changed " + by);
            changes_[by] = n, balance_ += 90 * n;
        }
        if (GetParam().has_texts()) edit_all(round);
    }
    /// All nodes edit the same texts and lists at the same time.
    void edit_all(std::string const& round) {
        constexpr int count = 4;
        for (auto& m : members_) {
            m.runs->say("edit " + m.name + round + " " + std::to_string(count) + " " + std::to_string(members_.size()));
            for (int k = 0; k < count; ++k) words_.push_back("<" + m.name + round + "." + std::to_string(k) + ">");
        }
        for (auto& m : members_) EXPECT_EQ(m.runs->line(), "edited " + m.name + round);
    }
    /// Restarts `m` until the space of the texts has closed runs once more. A run counts only if it has written.
    void close_runs(member& m, std::string const& file, member& witness) {
        auto const before = witness.runs->ask("closings");
        auto const until = crash::now() + std::chrono::minutes(5);
        for (int runs = 0; witness.runs->ask("closings") == before && !HasFailure(); ++runs) {
            ASSERT_LT(crash::now(), until) << "no runs were closed";
            if (runs > 64) { // enough runs have ended, and the nodes must stay linked to agree
                rest();
                continue;
            }
            m.runs->quit(), m.runs.reset();
            start(m, file);
            auto by = m.name + "-" + std::to_string(words_.size());
            EXPECT_EQ(m.runs->ask("edit " + by + " 1 2"), "edited " + by);
            words_.push_back("<" + by + ".0>");
        }
    }
    /// Each node spends what it has no right to: the rights come from the others.
    void spend_all() {
        for (auto& m : members_) {
            EXPECT_EQ(m.runs->ask("spend 60"), "spent 60");
            balance_ -= 60;
        }
    }
    /// All show the same, digests included. What is told and not kept may take a moment.
    void expect_equal() {
        auto const until = crash::now() + std::chrono::minutes(2);
        std::string differs;
        do {
            if (!differs.empty()) rest();
            differs.clear();
            auto first = members_[0].runs->report();
            ASSERT_TRUE(first.is_object() && first.as_object().contains("main digest"));
            for (auto& m : members_) {
                auto other = m.runs->report();
                if (other != first)
                    differs =
                        m.name + " shows\n" + serialize(other) + "\nand " + members_[0].name + "\n" + serialize(first);
            }
        } while (!differs.empty() && crash::now() < until && !HasFailure());
        EXPECT_EQ(differs, "");
        expect_nothing_lost(members_[0].runs->report().as_object());
    }
    void expect_nothing_lost(boost::json::object const& all) {
        auto number = [](boost::json::value const& v) { return boost::json::value_to<std::int64_t>(v); };
        for (auto& [by, n] : changes_) {
            EXPECT_TRUE(all.contains("main note of " + by)) << by;
            for (std::string space : {"main", "second"})
                EXPECT_EQ(number(all.at(space + " whole shared").at("keyed.counts").at(by)), n) << space << " " << by;
        }
        EXPECT_EQ(number(all.at("passing account shared").at("balance")), balance_);
        if (!GetParam().has_texts()) return;
        for (std::string field : {"body", "stops", "tasks", "notes"}) {
            std::string const content(all.at("papers shared " + field).as_string());
            EXPECT_EQ(content.find("gone"), content.npos) << field << ": " << content;
            for (auto& word : words_)
                EXPECT_TRUE(content.find(word) != content.npos && content.find(word) == content.rfind(word))
                    << word << " is not exactly once in " << field << ": " << content;
        }
    }
};

class upgrade_without_services : public upgrade {};

TEST_P(upgrade_without_services, decisions_and_jobs_wait_for_the_last_old_node) {
    using namespace std::chrono_literals;
    for (auto const* name : {"a", "b"}) add(name, old_);
    change_all("0");
    boost::asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options()
                                             .data(folder_.file("c.db"))
                                             .listen("127.0.0.1:0")
                                             .join(members_[0].port.address())
                                             .key_file(folder_.file("key"))};
    auto const wait = [&](auto start) {
        std::optional<boost::system::error_code> ended;
        start([&](boost::system::error_code ec, auto const&...) { ended = ec; });
        while (!ended) io.run_one();
        return *ended;
    };
    auto const claim = [&](std::chrono::seconds most) {
        return wait([&](auto done) { node.claim("email", "ada", "1", most, done); });
    };
    bool has_run = false;
    auto const mails = node.queue("mails");
    mails.work([&](dunlin::queued_job) -> dunlin::awaitable<void> {
        has_run = true;
        co_return;
    });
    ASSERT_FALSE(wait([&](auto done) { node.start(done); }));
    mails.push("welcome");
    EXPECT_FALSE(wait([&](auto done) { node.seal().copies(3, 1min, done); })) << "old nodes keep a job";
    for (auto& m : members_) {
        std::string why;
        for (int k = 0; k < 60 && why.find("too old") == std::string::npos; ++k) why = claim(1s).message();
        EXPECT_NE(why.find("'" + m.name + "'"), std::string::npos) << why;
        EXPECT_FALSE(has_run);
        m.runs->quit(), m.runs.reset();
        start(m, today_);
    }
    EXPECT_FALSE(claim(120s));
    for (auto const until = crash::now() + 1min; !has_run && crash::now() < until;) io.run_one();
    EXPECT_TRUE(has_run);
    EXPECT_FALSE(wait([&](auto done) { node.stop(done); }));
}

INSTANTIATE_TEST_SUITE_P(all, upgrade_without_services, testing::ValuesIn(formats_where(&format::has_services, false)),
                         name_of_release);

TEST_P(upgrade, node_after_node_with_its_file) {
    for (auto name : {"a", "b", "c"}) add(name, old_);
    EXPECT_EQ(members_[0].runs->ask("fill 100"), "filled 100");
    change_all("0");
    for (auto& m : members_) {
        if (m.name == "b")
            m.runs->kill(); // what was saved is in its file
        else
            m.runs->quit();
        m.runs.reset();
        start(m, today_);
        change_all("-after-" + m.name);
        spend_all();
        expect_equal();
    }
}

/// The steps of docs/operating/deploy.md. The other nodes have work to do while each is away or catches up.
TEST_P(upgrade, under_load) {
    for (auto const* name : {"a", "b", "c"}) add(name, old_);
    change_all("0");
    for (auto& m : members_) {
        std::vector<std::pair<member*, std::string>> asked;
        auto const give_work = [&] {
            for (int k = 0; k < 40; ++k) {
                auto& other = members_[std::size_t(k) % members_.size()];
                if (&other == &m) continue;
                auto const by = "load-" + std::to_string(changes_.size());
                other.runs->say("change " + by + " 1 2");
                asked.emplace_back(&other, by);
                changes_[by] = 1, balance_ += 90;
            }
        };
        give_work();
        m.runs->quit(), m.runs.reset();
        give_work();
        start(m, today_);
        give_work();
        for (auto const& [other, by] : asked) EXPECT_EQ(other->runs->line(), "changed " + by);
        change_all("-after-" + m.name);
    }
    expect_equal();
}

TEST_P(upgrade, a_restored_cluster_and_an_old_node_refuse_each_other) {
    add("a", today_);
    if (GetParam().has_services()) add("old", old_); // with an empty file, it could join the restored cluster
    change_all("0");
    auto const tool = [&](std::string const& words) {
        auto const command = "DUNLIN_KEY_FILE='" + folder_.file("key") + "' '" + (built() / "dunlin").string() + "' ";
        return std::system((command + words).c_str());
    };
    ASSERT_EQ(tool("backup " + members_[0].port.address() + " '" + folder_.file("backup") + "'"), 0);
    ASSERT_EQ(tool("restore '" + folder_.file("backup") + "' '" + folder_.file("new.db") + "' --new-cluster"), 0);
    members_.clear();
    members_.emplace_back("new");
    add("old", old_);
    start(members_[0], today_);
    EXPECT_EQ(members_[0].runs->ask("change staging 1 1"), "changed staging");
    auto const is_refused = [&](char const* log) {
        return text_of(folder_.file(log)).find("other_cluster") != std::string::npos;
    };
    for (auto const until = crash::now() + std::chrono::minutes(3); !is_refused("new.log") && crash::now() < until;)
        rest();
    EXPECT_NE(text_of(folder_.file("new.log")).find("other_cluster"), std::string::npos);
    EXPECT_FALSE(members_[1].runs->report().as_object().contains("main note of staging"));
    EXPECT_TRUE(members_[0].runs->report().as_object().contains("main note of a0"));
}

TEST_P(upgrade, nodes_of_both_join_a_cluster_of_the_other) {
    add("a", old_);
    EXPECT_EQ(members_[0].runs->ask("fill 400"), "filled 400");
    add("b", today_);
    change_all("1");
    members_[0].runs->quit(), members_[0].runs.reset();
    start(members_[0], today_); // now all are of today
    add("c", old_);
    add("d", today_);
    change_all("2");
    spend_all();
    expect_equal();
}

INSTANTIATE_TEST_SUITE_P(all, upgrade, testing::ValuesIn(formats()), name_of_release);

class upgrade_with_texts : public upgrade {};

/// The released file has closed runs already. So the next closings need no day's notice, and they free markers.
TEST_P(upgrade_with_texts, old_and_new_nodes_close_runs_together) {
    copy_data(GetParam().release, folder_.file("a.db"));
    auto const content = boost::json::parse(text_of(sources() / GetParam().release / "data.json"));
    balance_ = content.at("passing account shared").at("balance").as_int64();
    add("a", old_);
    add("b", today_);
    change_all("1");
    close_runs(members_[1], today_, members_[0]);
    change_all("2");
    expect_equal();
    close_runs(members_[0], old_, members_[1]);
    change_all("3");
    spend_all();
    expect_equal();
}

INSTANTIATE_TEST_SUITE_P(all, upgrade_with_texts, testing::ValuesIn(formats_where(&format::has_texts)),
                         name_of_release);

/// The questions are those of 0.3/node.cpp. Two of the three nodes hold each shard, so each node has to call others.
class upgrade_with_services : public upgrade {
protected:
    static constexpr int meters = 60;
    int level_ = 0; // of each meter

    upgrade_with_services() { arguments_ = {"services"}; }

    void restart(member& m, std::string const& file) {
        m.runs->quit();
        start(m, file);
    }
    template <class F> static bool eventually(F is_done) {
        for (auto const until = crash::now() + std::chrono::minutes(2); crash::now() < until && !HasFailure(); rest())
            if (is_done()) return true;
        return false;
    }
    static void expect_soon(member& m, std::string const& question, std::string const& wanted) {
        std::string said;
        eventually([&] { return (said = m.runs->ask(question)) == wanted; });
        EXPECT_EQ(said, wanted) << question << " at " << m.name;
    }
    /// Adds to all meters. Returns the nodes that have run the calls, and the errors.
    static std::set<std::string> add_at(member& m, int amount) {
        std::set<std::string> answers;
        for (int k = 0; k < meters; ++k)
            answers.insert(m.runs->ask("add m" + std::to_string(k) + " " + std::to_string(amount)));
        return answers;
    }
    static bool has_travelled(std::set<std::string> const& answers) {
        return answers.size() > 1 && std::ranges::none_of(answers, [](auto& a) { return a.starts_with("dunlin"); });
    }
    std::string all_meters() const { return std::to_string(meters) + " " + std::to_string(meters * level_); }
    void add_at_all() {
        for (auto& m : members_) ASSERT_TRUE(eventually([&] { return has_travelled(add_at(m, 0)); })) << m.name;
        for (auto& m : members_) {
            EXPECT_PRED1(has_travelled, add_at(m, 1)) << m.name;
            ++level_;
        }
        for (auto& m : members_) expect_soon(m, "meters", all_meters());
    }
    /// Returns what the command has printed.
    std::string run(fs::path const& tool, std::string const& words) {
        auto const command = "cd '" + folder_.path.string() + "' && DUNLIN_KEY_FILE=key '" + tool.string() + "' " +
                             words + " >out 2>errors";
        EXPECT_EQ(std::system(command.c_str()), 0) << command << "\n" << text_of(folder_.file("errors"));
        return text_of(folder_.file("out"));
    }
};

TEST_P(upgrade_with_services, each_decision_has_one_winner) {
    for (auto const* name : {"a", "b", "c"}) add(name, old_);
    ASSERT_EQ(members_[0].runs->ask("deliver first 100"), "100");
    int left = 100;
    std::set<std::uint64_t> numbers;
    std::map<std::string, std::string> holders;
    std::string stored;
    auto const decide = [&](std::string const& round) {
        for (auto& m : members_) m.runs->say("claim " + round + " " + m.name);
        for (auto& m : members_) {
            auto const holder = m.runs->line();
            EXPECT_EQ(holders.emplace(round, holder).first->second, holder);
        }
        for (auto& m : members_) {
            for (auto const& [name, holder] : holders) EXPECT_EQ(m.runs->ask("claim " + name + " late"), holder);
            EXPECT_TRUE(numbers.insert(std::stoull(m.runs->ask("number"))).second);
            EXPECT_EQ(m.runs->ask("take " + round + m.name + " 1"), std::to_string(--left));
            EXPECT_EQ(m.runs->ask("own match " + round + m.name), "<" + stored + ">");
            stored = round + m.name;
        }
    };
    decide("before");
    for (auto& m : members_) {
        restart(m, today_);
        decide("after-" + m.name);
    }

    auto const tool = built() / "dunlin";
    auto const at = members_[0].port.address();
    auto const* as_founded = GetParam().release == "0.3" ? R"("trusts_files":false)" : R"("trusts_files":true)";
    EXPECT_NE(run(tool, "decisions " + at).find(as_founded), std::string::npos);
    run(tool, "decisions trust " + at + " on");
    decide("trusting");
    for (auto& m : members_) m.runs->quit();
    members_.pop_back();
    for (auto& m : members_) start(m, today_);
    decide("two-of-three");
}

TEST_P(upgrade_with_services, each_version_runs_the_jobs_of_the_other) {
    add("a", old_);
    add("b", today_);
    add("c", old_);
    for (auto* worker : {&members_[0], &members_[1]}) {
        for (auto& m : members_) EXPECT_EQ(m.runs->ask("push " + m.name + worker->name), "pushed");
        EXPECT_EQ(worker->runs->ask("work"), "working");
        for (auto& m : members_) expect_soon(m, "ran " + m.name + worker->name, "<" + worker->name + ">");
        EXPECT_EQ(worker->runs->ask("remind " + worker->name), "set");
        restart(*worker, today_);
    }
    expect_soon(members_[1], "cancel a", "cancelled");
    expect_soon(members_[2], "cancel b", "cancelled");
}

/// First one new node calls two old ones, and then one old node calls two new ones.
TEST_P(upgrade_with_services, calls_to_shards_go_both_ways) {
    for (auto const* name : {"a", "b", "c"}) add(name, old_);
    add_at_all();
    for (auto& upgraded : members_) {
        restart(upgraded, today_);
        for (auto& m : members_) expect_soon(m, "watch", "watching");
        add_at_all();
        for (auto& m : members_) {
            EXPECT_EQ(add_at(m, -1), std::set<std::string>{"dunlin.node.call_failed"}) << m.name;
            EXPECT_EQ(m.runs->ask("changed m7"), "changed");
            for (int k = 0; k < meters; ++k) {
                auto const key = "m" + std::to_string(k);
                if (m.runs->ask("add " + key + " 0") == m.name) continue;
                EXPECT_EQ(m.runs->ask("echo " + key + " 1000000"), "1000000") << m.name;
                break;
            }
        }
    }
}

TEST_P(upgrade_with_services, files_with_indexes_go_back_and_forth) {
    for (auto const* name : {"a", "b", "c"}) add(name, today_);
    add_at_all();
    for (auto& m : members_)
        EXPECT_TRUE(eventually([&] {
            m.runs->ask("meters");
            return run(built() / "dunlin", "indexes " + m.port.address()).find("level") != std::string::npos;
        }));
    for (auto const& program : {old_, today_}) {
        for (auto& m : members_) restart(m, program);
        for (auto& m : members_) expect_soon(m, "meters", all_meters());
        add_at_all();
    }
}

TEST_P(upgrade_with_services, both_tools_work_with_both_nodes) {
    add("a", old_);
    add("b", today_);
    add("c", old_);
    add_at_all();
    EXPECT_EQ(members_[0].runs->ask("claim ada first"), "first");
    std::array const tools{fs::path(old_).replace_filename("dunlin"), built() / "dunlin"};
    auto const has = [](std::string const& text, std::string const& part) { return text.find(part) != text.npos; };
    auto const count = std::to_string(meters);
    for (std::size_t k = 0; k < 4; ++k) {
        auto const &tool = tools[k / 2], &other = tools[1 - k / 2];
        auto const at = " " + members_[k % 2].port.address() + " ", key = "k" + std::to_string(k);
        SCOPED_TRACE(tool.string() + " at " + members_[k % 2].name);
        for (auto const* command : {"status", "members", "schema", "decisions", "shards", "du"})
            run(tool, command + at);
        EXPECT_PRED2(has, run(tool, "count --space meters" + at + "meter"), count);
        EXPECT_PRED2(has, run(tool, "get --space meters" + at + "meter m7"), R"("level":3)");
        std::ofstream(folder_.file("in.csv")) << "key,text\n" << key << ",imported\n";
        run(tool, "import --type note" + at + "in.csv");
        EXPECT_PRED2(has, run(tool, "set" + at + "note " + key + " words insert one"), "imported");

        run(tool, "backup" + at + "backup");
        EXPECT_PRED2(has, run(other, "verify backup"), R"("type":"meter","objects":)" + count);
        run(other, "export backup " + key + ".jsonl");
        run(tool, "erase" + at + "note " + key);
        run(tool, "import" + at + key + ".jsonl");
        EXPECT_PRED2(has, run(tool, "get" + at + "note " + key), R"("words":["one"])");
    }

    run(tools[1], "restore backup restored --new-cluster");
    members_.clear();
    for (std::string const name : {"restored", "restored.2", "restored.3"}) {
        if (!fs::exists(folder_.file(name))) break;
        for (auto const* ending : {"", ".identity"})
            if (fs::exists(folder_.file(name + ending)))
                fs::rename(folder_.file(name + ending), folder_.file(name + ".db" + ending));
        add(name, today_);
    }
    ASSERT_FALSE(members_.empty());
    expect_soon(members_[0], "meters", all_meters());
    EXPECT_EQ(members_[0].runs->ask("claim ada second"), "first");
}

INSTANTIATE_TEST_SUITE_P(all, upgrade_with_services, testing::ValuesIn(formats_where(&format::has_services)),
                         name_of_release);

/// The questions are those of 0.4/node.cpp.
class upgrade_with_rules : public upgrade_with_services {
protected:
    void expect_at_all(std::string const& question, std::string const& wanted) {
        for (auto& m : members_) expect_soon(m, question, wanted);
    }
    /// All nodes want one address at once. Returns the key of the winner.
    std::string race_for(std::string const& email) {
        for (auto& m : members_) m.runs->say("sign " + email + m.name + " " + email);
        std::vector<std::string> winners;
        for (auto& m : members_) {
            auto const said = m.runs->line();
            if (said == "saved")
                winners.push_back(email + m.name);
            else
                EXPECT_EQ(said, "dunlin.node.taken") << m.name;
        }
        EXPECT_EQ(winners.size(), 1u);
        return winners.at(0);
    }
};

TEST_P(upgrade_with_rules, unique_values_cascades_and_indexes_hold_in_both_directions) {
    for (auto const* name : {"a", "b", "c"}) add(name, old_);
    EXPECT_EQ(members_[0].runs->ask("claim voters chosen"), "chosen");
    auto const keeper = race_for("kept");
    expect_at_all("author kept", keeper + " en");
    EXPECT_EQ(members_[0].runs->ask("publish kept " + keeper + " 9.5"), "saved");
    expect_at_all("stories all", "<kept=9.5>");
    for (std::size_t round = 0; round < 4 && !HasFailure(); ++round) { // the last round is a rollback
        auto const node = [&](std::size_t k) -> member& { return members_[(round + k) % 3]; };
        auto const name = "r" + std::to_string(round);
        restart(node(0), round < 3 ? today_ : old_);
        auto const indexes = run(built() / "dunlin", "indexes " + node(0).port.address());
        EXPECT_TRUE(round == 3 || indexes.find("tags,price") != std::string::npos); // else the first query builds it
        expect_at_all("sign late kept", "dunlin.node.taken");

        auto const key = race_for(name);
        expect_at_all("author " + name, key + " en");
        EXPECT_EQ(node(0).runs->ask("rename " + key + " reused"), "saved");
        EXPECT_EQ(node(1).runs->ask("publish " + name + " " + key + " 10"), "saved");
        expect_at_all("author reused", key + " en");
        expect_at_all("stories all", "<kept=9.5 " + name + "=10>");
        EXPECT_EQ(node(2).runs->ask("sign second" + name + " " + name), "saved");
        EXPECT_EQ(node(2).runs->ask("leave " + key), "saved");
        expect_at_all("stories all", "<kept=9.5>");
    }
}

INSTANTIATE_TEST_SUITE_P(all, upgrade_with_rules, testing::ValuesIn(formats_where(&format::has_rules)),
                         name_of_release);

/// The questions are those of 0.5/node.cpp.
class upgrade_with_transactions : public upgrade_with_rules {
protected:
    static constexpr int credit = 1000; // of the guest ada, before her first payment
    int paid_ = 0;
    std::map<std::string, std::string> results_; // of payments, by their ids

    static void tell(member& m, std::string const& line) { EXPECT_EQ(m.runs->ask(line), "done") << line; }
    /// All nodes take from one guest at once. So they conflict, and each must see what the one before has left.
    void pay_at_all(std::string const& round) {
        std::set<std::string> left, wanted;
        for (auto& m : members_) m.runs->say("pay ada till-" + m.name + " 1 " + round + m.name);
        for (auto& m : members_) {
            left.insert(results_[round + m.name] = m.runs->line());
            wanted.insert(std::to_string(credit - ++paid_));
        }
        EXPECT_EQ(left, wanted);
        for (auto& m : members_) {
            for (auto const& [id, result] : results_) EXPECT_EQ(m.runs->ask("pay ada again 1 " + id), result) << id;
            EXPECT_EQ(m.runs->ask("pay ada overdrawn " + std::to_string(credit)), "dunlin.crdt.invalid_value");
            EXPECT_EQ(m.runs->ask("money"), std::to_string(credit - paid_) + " " + std::to_string(paid_)) << m.name;
        }
    }
    /// All nodes try at once to create an object with one unique value. Returns the key of the winner.
    std::string race(std::string const& what, std::string const& round, std::string const& values) {
        for (auto& m : members_) m.runs->say(what + " " + round + m.name + " " + values);
        std::vector<std::string> winners;
        for (auto& m : members_) {
            auto const said = m.runs->line();
            if (said == "done")
                winners.push_back(round + m.name);
            else
                EXPECT_EQ(said, "dunlin.node.taken") << what << " at " << m.name;
        }
        EXPECT_EQ(winners.size(), 1U) << what;
        return winners.at(0);
    }
    /// Calls `check(round)` after each step of an upgrade of three nodes, and of its rollback.
    template <class F> void upgrade_and_roll_back(F check) {
        for (std::size_t round = 0; round < 6 && !HasFailure(); ++round) {
            SCOPED_TRACE("round " + std::to_string(round));
            auto& m = members_[round % 3];
            if (round % 3 == 1)
                m.runs->kill(); // the other version then replays its log
            else
                m.runs->quit();
            start(m, round < 3 ? today_ : old_);
            for (auto& one : members_) expect_soon(one, "ready", "yes");
            check(round);
        }
    }
};

TEST_P(upgrade_with_transactions, both_versions_commit_in_one_order) {
    for (auto const* name : {"a", "b", "c"}) add(name, old_);
    expect_at_all("ready", "yes");
    tell(members_[0], "arrive ada ada@example.org " + std::to_string(credit));
    pay_at_all("before");
    upgrade_and_roll_back([&](std::size_t round) { pay_at_all(std::to_string(round)); });

    restart(members_[0], today_);
    EXPECT_EQ(members_[0].runs->ask("work"), "working");
    for (auto& m : members_) expect_soon(m, "ran till-" + m.name, "<a>");
    for (auto const* undone : {"ran again", "ran overdrawn"}) EXPECT_EQ(members_[0].runs->ask(undone), "<>");
}

TEST_P(upgrade_with_transactions, constraints_hold_in_both_directions) {
    for (auto const* name : {"a", "b", "c"}) add(name, old_);
    expect_at_all("ready", "yes");
    for (auto const* line :
         {"arrive ada Ada@example.org 0", "build hut Hut", "book kept hut 1 ada", "review kept ada 9"})
        tell(members_[0], line);
    upgrade_and_roll_back([&](std::size_t round) {
        auto const node = [&](std::size_t k) -> member& { return members_[(round + k) % 3]; };
        auto const name = std::to_string(round);
        expect_at_all("arrive late ada@EXAMPLE.org 0", "dunlin.node.taken");
        expect_at_all("book late hut 1 ada", "dunlin.node.taken");
        expect_at_all("review late ada 9", "dunlin.node.taken");

        // The round before has freed the address and the pair.
        auto const guest = race("arrive", name, "Guest@example.org 0");
        expect_at_all("guest GUEST@example.org", guest + " 0");
        tell(node(0), "build tent Tent");
        race("book", name, "tent 1 " + guest);
        auto const review = race("review", name, guest + " " + name);
        expect_at_all("reviewer " + review, "<" + guest + ">");
        expect_at_all("demolish tent", "dunlin.node.is_protected");
        tell(node(1), "depart " + guest);
        expect_at_all("bookings", "<kept>");
        expect_at_all("reviewer " + review, "<>");
        tell(node(2), "demolish tent");
        expect_at_all("reviewer kept", "<ada>");
    });
}

TEST_P(upgrade_with_transactions, searches_work_through_an_upgrade_and_a_rollback) {
    for (auto const* name : {"a", "b", "c"}) add(name, old_);
    expect_at_all("ready", "yes");
    for (auto const* line : {"arrive ada a 9", "build hut Straße of Ada", "review praise ada 9 ADA slept well"})
        tell(members_[0], line);
    EXPECT_EQ(members_[1].runs->ask("pay ada bar 1"), "8");
    expect_at_all("search ada", "<hut praise bar>");
    upgrade_and_roll_back([&](std::size_t round) {
        auto const node = [&](std::size_t k) -> member& { return members_[(round + k) % 3]; };
        auto const indexes = run(built() / "dunlin", "indexes " + node(0).port.address()); // before a query builds them
        bool const is_rollback = round >= 3; // 0.5 then builds each index again at its first query
        for (auto const* field : {"title", "body"})
            EXPECT_TRUE(is_rollback || indexes.find(field) != std::string::npos) << indexes;
        expect_at_all("search ad", "<hut praise bar>");
        expect_at_all("search STRASSE ada", "<hut>");

        auto const word = "word" + std::to_string(round);
        tell(node(0), "arrive " + word + " " + word + " 1");
        tell(node(0), "build tent " + word);
        tell(node(1), "review r" + word + " ada " + std::to_string(round) + " " + word);
        EXPECT_EQ(node(2).runs->ask("pay " + word + " t" + word + " 1"), "0");
        expect_at_all("search " + word, "<tent r" + word + " t" + word + ">");
        tell(node(1), "demolish tent");
        expect_at_all("search " + word, "<r" + word + " t" + word + ">");
    });
}

/// The steps of docs/operating/disposable.md. Releases may differ in which machine gets a shard or a vote, and when. So
/// this test looks only at data and decisions.
TEST_P(upgrade_with_transactions, disposable_machines_are_replaced_and_rolled_back) {
    settings_ = {{"DUNLIN_DISPOSABLE", "1"}};
    for (auto const* name : {"a", "b", "c"}) add(name, old_);
    expect_at_all("ready", "yes");
    add_at_all();
    tell(members_[0], "arrive ada ada@example.org " + std::to_string(credit));
    pay_at_all("before");
    // Nobody else opens these spaces until they are read. So they must travel from machine to machine.
    for (auto const* line : {"keep forth old", "keep forth-and-back old"}) tell(members_[0], line);

    std::set<std::string> numbers;
    std::map<std::string, std::string> holders;
    auto const decide = [&](std::string const& round) {
        holders[round] = members_.back().name;
        EXPECT_EQ(members_.back().runs->ask("claim " + round + " " + holders[round]), holders[round]);
        for (auto& m : members_) {
            for (auto const& [name, holder] : holders) EXPECT_EQ(m.runs->ask("claim " + name + " late"), holder);
            auto const number = m.runs->ask("number");
            EXPECT_TRUE(!number.starts_with("dunlin") && numbers.insert(number).second) << number;
        }
    };
    auto const replace_oldest = [&](std::string const& name, std::string const& program) {
        SCOPED_TRACE("machine " + name);
        add(name, program);
        expect_soon(members_.back(), "ready", "yes");
        members_.front().runs->quit();
        for (auto const* ending : {".db", ".db-wal", ".db.identity"})
            fs::remove(folder_.file(members_.front().name + ending));
        members_.pop_front();

        expect_at_all("meters", all_meters());
        for (auto const& said : add_at(members_.back(), 1)) EXPECT_FALSE(said.starts_with("dunlin")) << said;
        ++level_;
        decide(name);
        pay_at_all(name);
    };
    decide("before");
    for (auto const* name : {"d", "e", "f"}) ASSERT_NO_FATAL_FAILURE(replace_oldest(name, today_));
    expect_soon(members_.back(), "kept forth", "<old>");
    tell(members_.front(), "keep back new");
    for (auto const* name : {"g", "h", "i"}) ASSERT_NO_FATAL_FAILURE(replace_oldest(name, old_));
    expect_at_all("meters", all_meters());
    for (auto const* question : {"kept forth", "kept forth-and-back"}) expect_at_all(question, "<old>");
    expect_at_all("kept back", "<new>");
    for (auto& m : members_) m.runs->kill(); // at a stop, the last one may wait for a successor
}

INSTANTIATE_TEST_SUITE_P(all, upgrade_with_transactions, testing::ValuesIn(formats_where(&format::has_transactions)),
                         name_of_release);

} // namespace
} // namespace released
