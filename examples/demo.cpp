// Demo: runs five lobbies on this machine, partitions them, kills one while it writes, and shows that they converge. It
// takes at most 40 s.
//
//   demo [--keep]        --keep leaves the cluster up at the end and says how to look at it, until Ctrl-C
//
// It prints the address of a page that shows the nodes (demo_web.hpp). If somebody has opened the page, the cluster
// stays up as with --keep, and the buttons of the page cut links, and kill and start nodes.
//
// The lobbies (examples/lobby.cpp) know nothing of the demo: they are processes of their own, and all links between
// them go through relays of this program (demo_relay.hpp), where the cut is made. At the end the demo checks the
// replicated state against plain files that each lobby has written without dunlin. The exit status is 0 if all checks
// pass.
#include "demo_board.hpp"
#include "demo_process.hpp"
#include "demo_relay.hpp"
#include "demo_web.hpp"
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <dunlin/net/key.hpp>
#include <dunlin/net/system.hpp>
#include <iostream>
#include <set>

std::string const& source_dir(); // the root of the source tree; defined in tests/source_dir.cpp

namespace demo {

using std::chrono::milliseconds;
using std::chrono::seconds;
constexpr int nodes = 5;
constexpr int first_right = 3; // the first node on the right side of the partition {1, 2} | {3, 4, 5}
constexpr int victim = 4;
constexpr long enough = 400; // after this many changes, a node counts as making progress

class cluster {
    asio::io_context& io_;
    std::filesystem::path folder_, programs_;
    std::vector<std::unique_ptr<relay>> relays_;
    std::vector<std::unique_ptr<process>> processes_{nodes};
    std::vector<std::optional<view>> views_{nodes};
    std::vector<std::string> states_ = std::vector<std::string>(nodes, "down");
    std::vector<bool> asked_ = std::vector<bool>(nodes);
    std::vector<unsigned short> gateways_ = std::vector<unsigned short>(nodes); // ports; 0: the node is down
    board board_;
    bool cut_ = false;
    std::set<std::pair<int, int>> cut_links_; // links that were cut with the buttons of the page
    bool script_is_over_ = false;             // the buttons of the page work only after script() has ended
    bool playing_ = false;                    // set by the button "play", cleared by "stop"
    web web_;

public:
    cluster(asio::io_context& io, std::filesystem::path folder, std::filesystem::path programs)
        : io_(io), folder_(std::move(folder)), programs_(std::move(programs)),
          web_(io.get_executor(), source_dir() + "/examples/demo_page",
               {[this] { return state(); },
                [this](std::string const& action) { return script_is_over_ && act(action); },
                [this](int k) { return k >= 1 && k <= nodes ? gateways_[at(k)] : static_cast<unsigned short>(0); }}) {
        make_key();
        for (int to = 1; to <= nodes; ++to)
            relays_.push_back(std::make_unique<relay>(
                io.get_executor(), [this](unsigned long inode) { return owner(inode); },
                [this, to](int from) { return !from || !is_cut(from, to); }));
    }

    awaitable<void> script() {
        board_.say("watch it in a browser: " + web_.address());
        for (int k = 1; k <= nodes; ++k) {
            start(k);
            if (k > 1) continue;
            co_await until("node1 listens", seconds(10), [this] { return states_[0] == "up"; });
        }
        co_await until("every node is linked to the four others and sees what all write", seconds(20), [this] {
            return every([](view const& v) { return v.links == nodes - 1 && v.changes.size() == nodes; });
        });
        co_await converge();

        say_all("play");
        cut_ = true;
        enforce();
        board_.say("the network is cut: node1 node2 | node3 node4 node5");
        co_await until("links remain within the two sides only", seconds(10), [this] {
            for (int k = 1; k <= nodes; ++k)
                if (!views_[at(k)] || views_[at(k)]->links != (side(k) ? 2u : 1u)) return false;
            return true;
        });
        auto before = views_;
        co_await until("both sides go on, and neither sees the other's changes", seconds(10), [&] {
            return every([](view const& v) { return v.playing; }) && gone_on(before) &&
                   views_[0]->digest != views_[4]->digest;
        });
        show();

        co_await kill_and_restart_victim();

        cut_ = false;
        board_.say("the cut is healed");
        co_await until("every node is linked to the four others again", seconds(20),
                       [this] { return every([](view const& v) { return v.links == nodes - 1; }); });
        co_await converge();
        check();
    }

    bool was_visited() const { return web_.was_visited(); }

    /// Prints how to inspect the cluster, which stays up until Ctrl-C.
    void show_around() {
        script_is_over_ = true;
        auto program = (programs_ / "dunlin").string();
        board_.say("the cluster stays up; look at it, and end it with Ctrl-C:");
        std::printf("  %s                     # in a browser, with buttons that cut and kill\n",
                    web_.address().c_str());
        std::printf("  export DUNLIN_KEY_FILE=%s\n", key_file().c_str());
        for (int k = 1; k <= nodes; ++k)
            std::printf("  %s status %s    # node%d\n", program.c_str(), relays_[at(k)]->address().c_str(), k);
        std::printf("  %s get %s lobby lobby\n  %s get %s player ann\n", program.c_str(), relays_[0]->address().c_str(),
                    program.c_str(), relays_[4]->address().c_str());
    }

    awaitable<void> end_gently() {
        say_all("quit");
        asio::steady_timer pause(io_);
        for (int tries = 0; tries < 100; ++tries) {
            bool all = true;
            int status = 0;
            for (auto& p : processes_)
                if (p && !p->ended(status)) all = false;
            if (all) co_return;
            pause.expires_after(milliseconds(20));
            co_await pause.async_wait(asio::use_awaitable);
        }
    }

    void print_verdict() {
        std::printf("converged: %d of %d nodes, digest %s\n", nodes, nodes, views_[0]->digest.c_str());
    }

private:
    static std::size_t at(int k) { return std::size_t(k - 1); }
    static bool side(int k) { return k >= first_right; }
    static std::string name(int k) { return "node" + std::to_string(k); }
    std::string key_file() const { return folder_ / "cluster.key"; }

    void make_key() {
        dunlin::machine_chance chance;
        auto text = dunlin::cluster_key::make(chance).text() + "\n";
        int file = ::open(key_file().c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        bool written = file >= 0 && ::write(file, text.data(), text.size()) == ssize_t(text.size());
        if (file >= 0) ::close(file);
        if (!written) throw failure("cannot write " + key_file());
    }

    /// Returns the number of the node whose process holds this socket; 0 if it is none of the five nodes.
    int owner(unsigned long inode) {
        for (int k = 1; k <= nodes; ++k)
            if (processes_[at(k)] && holds_socket(processes_[at(k)]->pid(), inode)) return k;
        return 0;
    }

    void start(int k) {
        std::vector<std::string> words{programs_ / "lobby", name(k), folder_ / (name(k) + ".db"), "127.0.0.1:0",
                                       folder_};
        if (k > 1) words.push_back(relays_[0]->address());
        std::vector<std::pair<std::string, std::string>> environment{{"DUNLIN_KEY_FILE", key_file()},
                                                                     {"DUNLIN_ANNOUNCE", relays_[at(k)]->address()}};
        states_[at(k)] = "starting", asked_[at(k)] = false;
        processes_[at(k)] =
            std::make_unique<process>(io_.get_executor(), words, environment, folder_ / (name(k) + ".log"),
                                      [this, k](std::string const& line) { heard(k, line); });
        board_.say(name(k) + " starts");
    }

    void heard(int k, std::string const& line) {
        if (line.starts_with("listening ")) {
            relays_[at(k)]->target(static_cast<unsigned short>(std::stoi(line.substr(line.rfind(':') + 1))));
            states_[at(k)] = "up";
        } else if (line.starts_with("gateway ")) {
            gateways_[at(k)] = static_cast<unsigned short>(std::stoi(line.substr(line.rfind(':') + 1)));
            if (script_is_over_ && !playing_) processes_[at(k)]->say("stop");
        } else {
            views_[at(k)].emplace(line);
            states_[at(k)] = views_[at(k)]->playing ? "playing" : "at rest";
            asked_[at(k)] = false;
        }
    }

    void down(int k) {
        relays_[at(k)]->target(0);
        gateways_[at(k)] = 0;
        views_[at(k)].reset();
        states_[at(k)] = "killed";
    }

    bool is_cut(int a, int b) const { return (cut_ && side(a) != side(b)) || cut_links_.contains(std::minmax(a, b)); }

    /// Returns JSON for the demo's web page: which nodes are up, and which links are cut.
    std::string state() const {
        boost::json::array all, cuts;
        for (int k = 1; k <= nodes; ++k) {
            all.push_back(boost::json::value(gateways_[at(k)] != 0));
            for (int other = k + 1; other <= nodes; ++other)
                if (is_cut(k, other)) cuts.push_back(boost::json::array{k, other});
        }
        boost::json::object out{{"busy", !script_is_over_}, {"up", std::move(all)}, {"cuts", std::move(cuts)}};
        return boost::json::serialize(out);
    }

    /// Handles a button of the page: play, stop, cut, heal, cut/1/4, kill/4, start/4.
    bool act(std::string const& action) {
        int a = 0, b = 0;
        char word[8] = {};
        int words = std::sscanf(action.c_str(), "%7[a-z]/%1d/%1d", word, &a, &b);
        std::string what = word;
        bool is_node = words == 2 && a >= 1 && a <= nodes, is_link = words == 3 && a >= 1 && a < b && b <= nodes;
        if (words == 1 && (what == "play" || what == "stop")) {
            playing_ = what == "play";
            say_all(what);
        } else if (words == 1 && (what == "cut" || what == "heal")) {
            cut_ = what == "cut";
            cut_links_.clear();
        } else if (is_link && what == "cut") {
            cut_links_.emplace(a, b);
        } else if (is_node && what == "kill" && gateways_[at(a)]) {
            processes_[at(a)]->kill();
            down(a);
        } else if (is_node && what == "start" && states_[at(a)] == "killed") {
            start(a);
        } else {
            return false;
        }
        enforce();
        return true;
    }

    void say_all(std::string const& line) {
        for (auto& p : processes_)
            if (p) p->say(line);
    }
    void enforce() {
        for (auto& r : relays_) r->enforce();
    }

    template <class F> bool every(F holds) const {
        return std::all_of(views_.begin(), views_.end(), [&](auto& v) { return v && holds(*v); });
    }
    /// True if each side has made changes since `before`, and has received no new changes from the other side.
    bool gone_on(std::vector<std::optional<view>> const& before) {
        for (int k = 1; k <= nodes; ++k)
            for (auto& [who, n] : views_[at(k)]->changes) {
                long most = 0;
                for (int j = 1; j <= nodes; ++j)
                    if (side(j) == side(k)) most = std::max(most, before[at(j)]->changes.at(who));
                if (side(who.back() - '0') == side(k) ? n < most + enough : n > most) return false;
            }
        return true;
    }

    /// Polls all nodes until `holds` returns true. Throws if that takes longer than `limit`.
    template <class F> awaitable<void> until(std::string what, seconds limit, F holds) {
        asio::steady_timer pause(io_);
        auto deadline = std::chrono::steady_clock::now() + limit;
        bool seen = holds();
        while (!seen) {
            if (std::chrono::steady_clock::now() > deadline) {
                show();
                throw failure("in " + std::to_string(limit.count()) + " s it did not come true that " + what);
            }
            ask();
            pause.expires_after(milliseconds(100));
            co_await pause.async_wait(asio::use_awaitable);
            board_.draw(views_, states_);
            seen = holds();
        }
        board_.say(what);
    }

    void ask() {
        for (int k = 1; k <= nodes; ++k) {
            auto& p = processes_[at(k)];
            int status = 0;
            if (!p || states_[at(k)] == "killed") continue;
            if (p->ended(status)) throw failure(name(k) + " has ended by itself: " + last_words(k));
            if (states_[at(k)] == "starting" || asked_[at(k)]) continue;
            asked_[at(k)] = true;
            p->say("report");
        }
    }
    std::string last_words(int k) const {
        std::ifstream in(folder_ / (name(k) + ".log"));
        std::string line, last;
        while (std::getline(in, line)) last = line;
        return last;
    }

    awaitable<void> kill_and_restart_victim() {
        auto noted = views_[at(victim)]->attempted;
        auto writing = [this, noted] { return views_[at(victim)]->attempted > noted; };
        co_await until("node4 is writing", seconds(10), writing);
        processes_[at(victim)]->kill();
        down(victim);
        board_.say("node4 is killed with SIGKILL while it writes");
        auto left = views_[2]->pot;
        auto going_on = [this, left] { return views_[2]->pot > left + enough; };
        co_await until("its side goes on without it", seconds(10), going_on);
        start(victim);
        auto back = [this, noted] {
            auto& v = views_[at(victim)];
            return v && v->links == 2 && v->attempted > noted + enough &&
                   views_[2]->changes.at("node4") > noted + enough;
        };
        co_await until("node4 is back from its file, writes, and its side sees it", seconds(15), back);
    }

    awaitable<void> converge() {
        say_all("stop");
        for (auto& v : views_) v.reset();
        co_await until("nobody writes, and all five show one digest", seconds(20), [this] {
            return every([this](view const& v) { return !v.playing && v.digest == views_[0]->digest; });
        });
        show();
    }

    void show() {
        for (auto& line : board::table(views_, states_)) std::printf("%s\n", line.c_str());
        std::printf("\n");
        std::fflush(stdout);
    }

    /// Checks the replicated state against the plain files that the lobbies wrote without dunlin.
    void check() {
        auto& seen = *views_[0];
        long all = 0;
        for (int k = 1; k <= nodes; ++k) {
            counted file(folder_ / (name(k) + ".ledger"));
            long n = seen.changes.at(name(k));
            all += n;
            auto text = name(k) + ": attempted " + std::to_string(file.attempted) + ", confirmed " +
                        std::to_string(file.confirmed) + ", in the counter " + std::to_string(n);
            bool fine = k == victim ? file.confirmed <= n && n <= file.attempted : n == file.attempted;
            if (!fine) throw failure(text);
            board_.say(text + (k == victim ? " (killed once: between the two)" : " (exactly)"));
        }
        long scores = 0;
        for (auto& [who, score] : seen.leaderboard) scores += score;
        if (seen.pot != all || scores != 10 * all)
            throw failure("pot " + std::to_string(seen.pot) + ", scores " + std::to_string(scores) + ", changes " +
                          std::to_string(all));
        board_.say("pot " + std::to_string(seen.pot) + " and scores " + std::to_string(scores) +
                   " fit: no change was half seen");
    }
};

int run(bool keep) {
    scratch folder;
    asio::io_context io;
    cluster all(io, folder.path, std::filesystem::read_symlink("/proc/self/exe").parent_path());
    std::exception_ptr failed = std::make_exception_ptr(failure("interrupted"));
    asio::signal_set interrupted(io, SIGINT, SIGTERM, SIGHUP);
    interrupted.async_wait([&](boost::system::error_code ec, int) {
        if (!ec) io.stop();
    });
    ::signal(SIGPIPE, SIG_IGN); // writing to a lobby that has ended must not kill the demo
    asio::co_spawn(io, all.script(), [&](std::exception_ptr e) {
        failed = e;
        io.stop();
    });
    io.run();
    if (failed) std::rethrow_exception(failed);
    io.restart();
    if (keep || all.was_visited()) {
        all.show_around();
        all.print_verdict();
        std::fflush(stdout);
        io.run();
        return 0;
    }
    asio::co_spawn(io, all.end_gently(), [&](std::exception_ptr) { io.stop(); });
    io.run();
    all.print_verdict();
    return 0;
}

} // namespace demo

int main(int argc, char** argv) {
    try {
        bool keep = argc == 2 && std::string(argv[1]) == "--keep";
        if (argc > 1 && !keep) {
            std::cerr << "demo [--keep]\n";
            return 2;
        }
        return demo::run(keep);
    } catch (std::exception const& e) {
        std::fflush(stdout);
        std::cerr << "demo: " << e.what() << "\n";
        return 1;
    }
}
