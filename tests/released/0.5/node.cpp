// The node of 0.4, with transactions, constraints and search if it is started as `node services`.
//
// It understands the lines of ../0.4/node.cpp and these. If one fails, the answer is the name of the error.
//
//   arrive KEY EMAIL CREDIT        creates a guest; the address ignores case             done
//   depart KEY                     erases the guest and the bookings; reviews stay       done
//   guest EMAIL                    finds a guest in a transaction                        KEY CREDIT
//   pay GUEST TILL N [ID]          moves credit into a shard, and pushes the job TILL    the credit that is left
//   money                          sums in one transaction                               CREDITS COINS
//   build KEY TITLE                creates a cabin                                       done
//   demolish KEY                   erases it, unless a booking protects it               done
//   book KEY CABIN NIGHT GUEST     creates a booking; cabin and night are a unique pair  done
//   bookings                       lists them in a transaction                           their keys, in <>
//   review KEY GUEST NUMBER TEXT   creates a review; the number is part of a pair        done
//   reviewer KEY                   reads its reference                                   the key of a guest, in <>
//   search WORDS                   in cabins, reviews and tills                          their keys, in <>
//   keep SPACE TEXT                writes to a space that nodes open only on demand      done
//   kept SPACE                     reads that                                            the text, in <>
//   ready                          asks the readiness probe                              yes or no
#include "../0.2/papers.hpp"
#include "../0.4/blog.hpp"
#include "../2026-12/changes.hpp"
#include "hotel.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/streambuf.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/json.hpp>
#include <iostream>
#include <sstream>
#include <unistd.h>

// In a namespace, the main() of 0.4 is an ordinary function. Nobody calls it.
namespace release_0_5 {
#include "../0.4/node.cpp"

using dunlin::awaitable;
using dunlin::the;
using dunlin::transaction;
constexpr std::chrono::minutes patience(1);

/// The words of a line. A missing word is empty.
struct request {
    std::vector<std::string> words;

    explicit request(std::string const& line) {
        std::istringstream in(line);
        for (std::string word; in >> word;) words.push_back(word);
    }
    std::string operator[](std::size_t n) const { return n < words.size() ? words[n] : ""; }
    std::string from(std::size_t n) const { return n + 1 < words.size() ? words[n] + " " + from(n + 1) : (*this)[n]; }
};

template <class Query> awaitable<void> add_keys(Query query, std::string& said) {
    auto const page = co_await query.page();
    for (auto const& one : page) said += (said.empty() ? "" : " ") + std::string(one.key());
}

class hotel {
public:
    explicit hotel(dunlin::node& node) : node_(node) {
        node.declare<guest, cabin, booking, review>();
        tills_.declare<till>();
    }

    /// Empty if the line is for an earlier release.
    awaitable<std::string> answer_to(std::string line) {
        request const r(line);
        auto const step = [&](transaction t) { return in_transaction(t, r); };
        if (r[0] == "pay" && !r[4].empty()) co_return co_await node_.transact_once(r[4], step, patience);
        for (auto const* word : {"arrive", "depart", "guest", "pay", "money", "build", "demolish", "book", "bookings"})
            if (r[0] == word) co_return co_await node_.transact(step, patience);
        co_return co_await without_transaction(r);
    }

private:
    dunlin::node& node_;
    dunlin::sharded tills_ = node_.sharded("tills", dunlin::shard_options().shards(4).copies(2));

    awaitable<std::string> pay(transaction t, request r) {
        dunlin::ref<guest> payer = co_await t.get<guest>(r[1]);
        auto const set_label = [&](till& x) { x.label = "opened by " + r[1]; };
        dunlin::ref<till> to = co_await t.in(tills_).find<till>(r[2]);
        if (!to) to = co_await t.in(tills_).create<till>(r[2], set_label);
        to->coins = to->coins.value() + std::stoll(r[3]);
        t.push(node_.queue("mails"), r[2]);
        payer->credit = payer->credit.value() - std::stoll(r[3]); // below 0, this throws and undoes all
        co_return std::to_string(payer->credit.value());
    }

    awaitable<std::string> in_transaction(transaction t, request r) {
        if (r[0] == "pay") co_return co_await pay(t, r);
        if (r[0] == "guest") {
            dunlin::ref<guest> found = co_await t.get(&guest::email, r[1]);
            co_return std::string(found.key()) + " " + std::to_string(found->credit.value());
        }
        if (r[0] == "money") {
            auto const credits = co_await t.all<guest>().aggregate(&guest::credit);
            auto const coins = co_await t.in(tills_).all<till>().aggregate(&till::coins);
            co_return std::to_string(credits.sum()) + " " + std::to_string(coins.sum());
        }
        if (r[0] == "bookings") {
            std::string said;
            co_await add_keys(t.all<booking>().limit(100), said);
            co_return "<" + said + ">";
        }
        auto const fill_guest = [&](guest& g) { g.email = r[2], g.credit = std::stoll(r[3]), g.pin = "1234"; };
        auto const fill_cabin = [&](cabin& c) { c.title = r.from(2); };
        auto const fill_booking = [&](booking& b) { b.place = r[2], b.night = std::stoi(r[3]), b.by = r[4]; };
        if (r[0] == "arrive") co_await t.create<guest>(r[1], fill_guest);
        if (r[0] == "build") co_await t.create<cabin>(r[1], fill_cabin);
        if (r[0] == "book") co_await t.create<booking>(r[1], fill_booking);
        if (r[0] == "depart") {
            dunlin::ref<guest> one = co_await t.get<guest>(r[1]);
            one.erase();
        }
        if (r[0] == "demolish") {
            dunlin::ref<cabin> one = co_await t.get<cabin>(r[1]);
            one.erase();
        }
        co_return "done";
    }

    awaitable<std::string> without_transaction(request r) {
        if (r[0] == "review") {
            auto const fill = [&](review& x) {
                x.by = r[2], x.site = "home", x.number = std::stoi(r[3]), x.stay = std::chrono::minutes(90);
                x.body.append(r.from(4));
            };
            co_await node_.create<review>(r[1], fill);
            co_await node_.seal().saved();
            co_return "done";
        }
        if (r[0] == "reviewer") {
            dunlin::ref<review> one = co_await node_.get<review>(r[1]);
            co_return "<" + one->by.value().value_or("") + ">";
        }
        if (r[0] == "search") {
            std::string said;
            co_await add_keys(node_.all<cabin>().where(the(&cabin::title).search(r.from(1))), said);
            co_await add_keys(node_.all<review>().where(the(&review::body).search(r.from(1))), said);
            co_await add_keys(tills_.all<till>().where(the(&till::label).search(r.from(1))), said);
            co_return "<" + said + ">";
        }
        if (r[0] == "keep" || r[0] == "kept") {
            dunlin::space named = node_.space(r[1]);
            dunlin::ref<note> one = co_await named.open<note>("kept");
            if (r[0] == "kept") co_return "<" + one->text.value() + ">";
            one->text = r.from(2);
            co_await named.seal().saved();
            co_return "done";
        }
        if (r[0] == "ready") co_return node_.readiness() == dunlin::readiness::ready ? "yes" : "no";
        co_return "";
    }
};

awaitable<void> serve_hotel(dunlin::node& node, hotel& desk, release_0_4::services& offered) {
    for (auto const* name : {"second", "passing", "papers"}) node.space(name);
    node.declare<note, paper, author, story>();
    co_await node.start();
    std::cout << "listening " << node.address() << std::endl;
    boost::asio::posix::stream_descriptor input(node.executor(), ::dup(0));
    boost::asio::streambuf buffer;
    std::istream lines(&buffer);
    for (std::string line, said;;) {
        co_await boost::asio::async_read_until(input, buffer, '\n', boost::asio::use_awaitable);
        std::getline(lines, line);
        if (line == "quit") break;
        try {
            said = co_await desk.answer_to(line);
            if (said.empty()) said = co_await release_0_4::answer_to(node, offered, line);
        } catch (boost::system::system_error const& e) {
            said = e.code().message().substr(0, e.code().message().find(':'));
        }
        std::cout << said << std::endl;
    }
    co_await node.stop();
}
} // namespace release_0_5

int main(int count, char**) {
    if (count == 1) return release_0_5::release_0_4::main_of_0_2();
    boost::asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options::from_env()};
    release_0_5::release_0_4::services offered(node);
    release_0_5::hotel desk(node);
    boost::asio::co_spawn(io, release_0_5::serve_hotel(node, desk, offered), [](std::exception_ptr failed) {
        if (failed) std::rethrow_exception(failed);
    });
    io.run();
}
