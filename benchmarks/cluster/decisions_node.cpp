// A node of `./run bench decisions` and `transactions`. It prints its address. Then it reads commands, and answers each
// with one line.
//
//   status                          the node's status
//   claim NAME HOLDER               "won" or "lost"
//   claims PREFIX CALLERS SECONDS   see timed_claims.hpp
//   accounts COUNT                  creates them
//   load                            brings them into memory; the sum of their balances
//   transfers COUNT PREFIX CALLERS SECONDS   like claims, among so many accounts; one alone gets deposits
//   begin NAME                      begins a claim, and answers at once like `tally`
//   tally                           how many of these claims have won, have failed, and are open
//   ready                           "yes" or "no", like /readyz
//   leave                           leaves the cluster
//   own PREFIX COUNT                waits until it owns so many names, and keeps them; the steady clock in seconds
//   work                            offers the node for jobs that do nothing
//   push COUNT                      pushes so many jobs
//   done                            how many jobs this node has run
//   stop                            stops the node, and ends the program
#include "timed_claims.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <dunlin/dunlin.hpp>
#include <functional>
#include <iostream>
#include <random>
#include <sstream>
#include <unistd.h>

namespace decisions_node {

namespace asio = boost::asio;
using asio::awaitable;
using bench::timed_claims;

struct account {
    dunlin::latest<std::int64_t> balance;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(account, balance, rule)

awaitable<void> transfer(dunlin::transaction t, std::string from, std::string to) {
    auto const source = co_await t.get<account>(from);
    auto const target = co_await t.get<account>(to);
    if (source->balance.value() < 1) throw std::runtime_error("an account is empty");
    if (from != to) source->balance = source->balance.value() - 1;
    target->balance = target->balance.value() + 1;
}

void rethrow(std::exception_ptr const& failed) {
    if (failed) std::rethrow_exception(failed);
}

class commands {
    dunlin::node& node_;
    std::vector<dunlin::ownership> owned_;
    std::uint64_t jobs_done_ = 0;
    std::mt19937 chance_{std::random_device()()};
    std::shared_ptr<bench::claim_tally> tally_ = std::make_shared<bench::claim_tally>();

    /// Runs task(0) to task(count - 1) at once, and waits for all. A failure ends the program.
    awaitable<void> run_all(int count, std::function<awaitable<void>(int)> const& task) {
        asio::steady_timer all_done(node_.executor(), asio::steady_timer::time_point::max());
        int left = count;
        for (int i = 0; i < count; ++i)
            asio::co_spawn(node_.executor(), task(i), [&](std::exception_ptr const& failed) {
                rethrow(failed);
                if (--left == 0) all_done.cancel();
            });
        boost::system::error_code cancelled;
        if (left > 0) co_await all_done.async_wait(asio::redirect_error(asio::use_awaitable, cancelled));
    }

    awaitable<void> keep_claiming(timed_claims& round) {
        do {
            auto const name = round.new_name();
            auto const asked = timed_claims::clock::now();
            bool const won = co_await node_.claim("bench", name, timed_claims::holder);
            round.answered(asked, won);
        } while (round.goes_on());
    }

    awaitable<void> keep_transferring(timed_claims& round, unsigned accounts) {
        do {
            auto const first = chance_() % accounts, step = 1 + chance_() % std::max(accounts - 1, 1U);
            auto const from = std::to_string(first), to = std::to_string((first + step) % accounts);
            auto const asked = timed_claims::clock::now();
            auto const function = [&](dunlin::transaction t) { return transfer(std::move(t), from, to); };
            co_await node_.transact(function);
            round.answered(asked, true);
        } while (round.goes_on());
    }

    awaitable<std::string> transfers(std::istream& words) {
        unsigned accounts = 1;
        timed_claims round(words >> accounts);
        std::function<awaitable<void>(int)> const caller = [&](int) { return keep_transferring(round, accounts); };
        co_await run_all(round.callers(), caller);
        co_return round.result();
    }

    awaitable<void> keep_creating(int& left) {
        auto const fill = [](account& a) { a.balance = 1'000'000; };
        while (left > 0) {
            auto const key = std::to_string(--left);
            co_await node_.create<account>(key, fill);
        }
    }

    awaitable<std::string> create_accounts(std::istream& words) {
        int left = 0;
        words >> left;
        std::function<awaitable<void>(int)> const caller = [&](int) { return keep_creating(left); };
        co_await run_all(500, caller);
        co_return "0";
    }

    awaitable<std::string> load_accounts() {
        std::int64_t sum = 0;
        for (auto all = node_.all<account>().objects();;) {
            auto const some = co_await all.next();
            if (some.empty()) co_return std::to_string(sum);
            for (auto const& one : some) sum += one->balance.value();
        }
    }

    awaitable<void> own_one(std::string name) {
        dunlin::ownership one = co_await node_.own(name);
        owned_.push_back(std::move(one));
    }

    awaitable<void> count_job() {
        ++jobs_done_;
        co_return;
    }

    awaitable<std::string> claim(std::istream& words) {
        std::string name, holder;
        words >> name >> holder;
        bool const won = co_await node_.claim("bench", name, holder);
        co_return won ? "won" : "lost";
    }

    std::string begin(std::istream& words) {
        std::string name;
        words >> name;
        ++tally_->begun;
        node_.claim("bench", name, timed_claims::holder, std::chrono::seconds(10),
                    [tally = tally_](boost::system::error_code failed, bool won) { tally->ended(!failed && won); });
        return tally_->text();
    }

    awaitable<std::string> leave() {
        co_await node_.leave();
        co_return "left";
    }

    awaitable<std::string> claims(std::istream& words) {
        timed_claims round(words);
        std::function<awaitable<void>(int)> const caller = [&](int) { return keep_claiming(round); };
        co_await run_all(round.callers(), caller);
        co_return round.result();
    }

    awaitable<std::string> own(std::istream& words) {
        std::string prefix;
        int count = 0;
        words >> prefix >> count;
        std::function<awaitable<void>(int)> const one = [&](int i) { return own_one(prefix + std::to_string(i)); };
        co_await run_all(count, one);
        std::chrono::duration<double> const now = timed_claims::clock::now().time_since_epoch();
        co_return std::to_string(now.count());
    }

    awaitable<std::string> push(std::istream& words) {
        constexpr int in_a_turn = 100;
        int count = 0;
        words >> count;
        auto const queue = node_.queue("bench");
        for (int i = 1; i <= count; ++i) {
            queue.push("nothing");
            if (i % in_a_turn == 0) co_await asio::post(node_.executor(), asio::use_awaitable);
        }
        co_return "pushed";
    }

public:
    explicit commands(dunlin::node& node) : node_(node) {}

    awaitable<std::string> answer(std::istream& words) {
        std::string command;
        words >> command;
        if (command == "claim") co_return co_await claim(words);
        if (command == "claims") co_return co_await claims(words);
        if (command == "accounts") co_return co_await create_accounts(words);
        if (command == "load") co_return co_await load_accounts();
        if (command == "transfers") co_return co_await transfers(words);
        if (command == "begin") co_return begin(words);
        if (command == "tally") co_return tally_->text();
        if (command == "ready") co_return node_.readiness() == dunlin::readiness::ready ? "yes" : "no";
        if (command == "leave") co_return co_await leave();
        if (command == "own") co_return co_await own(words);
        if (command == "push") co_return co_await push(words);
        if (command == "status") co_return node_.status();
        if (command == "done") co_return std::to_string(jobs_done_);
        if (command != "work") throw std::invalid_argument("there is no command " + command);
        node_.queue("bench").work([this](dunlin::queued_job const&) { return count_job(); });
        co_return "working";
    }
};

awaitable<void> serve(dunlin::node& node) {
    commands known(node);
    asio::posix::stream_descriptor input(node.executor(), STDIN_FILENO);
    co_await node.start();
    std::cout << node.address() << std::endl;
    for (std::string unread;;) {
        auto const size =
            co_await asio::async_read_until(input, asio::dynamic_buffer(unread), '\n', asio::use_awaitable);
        std::istringstream words(unread.substr(0, size));
        unread.erase(0, size);
        if (words.str() == "stop\n") break;
        auto const answer = co_await known.answer(words);
        std::cout << answer << std::endl;
    }
    co_await node.stop();
}

} // namespace decisions_node

int main() {
    boost::asio::io_context io{1};
    dunlin::node node{io.get_executor(), dunlin::options::from_env()};
    boost::asio::co_spawn(io, decisions_node::serve(node), decisions_node::rethrow);
    io.run();
    return 0;
}
