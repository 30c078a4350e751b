// The least that a node with dunlin's promises must do, on the same libraries, for `./run bench cluster floor`.
//
// It parses HTTP and JSON, hashes each entry, encrypts a batch for each peer within the push delay, and commits its log
// every 100 ms. It has no CRDTs, no causal order, no tokens, no repair and no limits, and it ends at the first error.
//
//   floor_node FILE COPIES   prints its two ports. Then it reads a line with its number and the link ports of all
//                            nodes, and prints "linked". With 0 copies, all nodes hold all counters.
#include <boost/asio/awaitable.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/json/monotonic_resource.hpp>
#include <boost/json/parse.hpp>
#include <charconv>
#include <dunlin/lib/store/sqlite.hpp>
#include <dunlin/net/system/crypto.hpp>
#include <iostream>
#include <mutex>
#include <random>
#include <sstream>
#include <thread>

namespace floor_node {
namespace asio = boost::asio;
namespace http = boost::beast::http;
using asio::use_awaitable;
using asio::ip::tcp;
using namespace std::chrono_literals;
using dunlin::tag_size;

constexpr std::size_t counters = 1001, shards = 256;

struct entry {
    std::uint64_t number, stamp, counter, more;
};

class saved_log {
    std::mutex mutex_;
    std::vector<entry> waiting_;
    std::jthread thread_;

    void run(std::string const& path) {
        sqlite3* db = nullptr;
        sqlite3_stmt* insert = nullptr;
        sqlite3_open(path.c_str(), &db);
        sqlite3_exec(db,
                     "PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;"
                     "CREATE TABLE log(entries BLOB)",
                     nullptr, nullptr, nullptr);
        sqlite3_prepare_v2(db, "INSERT INTO log VALUES(?)", -1, &insert, nullptr);
        for (std::vector<entry> taken;; taken.clear()) {
            std::this_thread::sleep_for(100ms);
            std::unique_lock locked(mutex_);
            taken.swap(waiting_);
            locked.unlock();
            if (taken.empty()) continue;
            sqlite3_bind_blob64(insert, 1, taken.data(), taken.size() * sizeof(entry), nullptr);
            if (sqlite3_step(insert) != SQLITE_DONE) throw std::runtime_error(sqlite3_errmsg(db));
            sqlite3_reset(insert);
        }
    }

public:
    explicit saved_log(std::string const& path) : thread_([this, path] { run(path); }) {}
    void add(entry const& e) {
        std::lock_guard const locked(mutex_);
        waiting_.push_back(e);
    }
};

struct peer {
    tcp::socket socket;
    std::vector<entry> gathered{};
};

class node {
    asio::io_context io_{1};
    tcp::acceptor web_{io_, {asio::ip::address_v4::loopback(), 0}}, links_{io_, {asio::ip::address_v4::loopback(), 0}};
    asio::steady_timer push_{io_};
    saved_log log_;
    std::size_t copies_, self_ = 0;
    std::vector<peer> peers_;
    std::array<std::vector<std::size_t>, shards> holders_;
    std::array<std::uint64_t, counters> values_{};
    dunlin::secret32 key_;
    dunlin::octets<16> hash_{};
    std::uint64_t last_number_ = 0;
    bool is_push_planned_ = false;

    void spawn(asio::awaitable<void> work) {
        asio::co_spawn(io_, std::move(work), [](std::exception_ptr const&) {}); // the other end has gone
    }

    void apply(entry const& e) {
        hash_ = dunlin::hash128({reinterpret_cast<char const*>(&e), sizeof e});
        values_.at(e.counter) += e.more;
        log_.add(e);
    }

    void push() {
        is_push_planned_ = false;
        std::vector<char> packet;
        for (auto& p : peers_) {
            if (p.gathered.empty()) continue;
            auto const size = std::uint32_t(p.gathered.size() * sizeof(entry) + tag_size);
            packet.resize(sizeof size + size);
            std::memcpy(packet.data(), &size, sizeof size);
            std::memcpy(packet.data() + sizeof size, p.gathered.data(), size - tag_size);
            dunlin::seal(key_, {}, {}, std::span(packet).subspan(sizeof size));
            asio::write(p.socket, asio::buffer(packet));
            p.gathered.clear();
        }
    }

    void add(std::uint64_t counter, std::uint64_t more) {
        auto const now = std::chrono::system_clock::now().time_since_epoch();
        entry const e{++last_number_, std::uint64_t(now.count()), counter, more};
        apply(e);
        for (auto const other : holders_.at(counter % shards))
            if (other != self_) peers_[other].gathered.push_back(e);
        if (std::exchange(is_push_planned_, true)) return;
        push_.expires_after(copies_ ? 22'700us : 4540us); // as dunlin's default
        push_.async_wait([this](boost::system::error_code) { push(); });
    }

    asio::awaitable<void> hear(tcp::socket& from) {
        std::vector<char> arrived(1 << 20);
        std::vector<entry> entries;
        for (std::size_t have = 0;;) {
            have += co_await from.async_read_some(asio::buffer(arrived) + have, use_awaitable);
            for (std::uint32_t size = 0; have >= sizeof size;) {
                std::memcpy(&size, arrived.data(), sizeof size);
                if (have < sizeof size + size) break;
                entries.resize(size / sizeof(entry));
                if (!dunlin::open(key_, {}, {}, std::span(arrived).subspan(sizeof size, size))) std::abort();
                std::memcpy(entries.data(), arrived.data() + sizeof size, size - tag_size);
                for (auto const& e : entries) apply(e);
                have -= sizeof size + size;
                std::memmove(arrived.data(), arrived.data() + sizeof size + size, have);
            }
        }
    }

    std::string answer(http::request<http::string_body> const& request) {
        auto const target = request.target();
        std::uint64_t counter = 0;
        std::from_chars(target.data() + target.rfind('/') + 1, target.data() + target.size(), counter);
        if (request.method() == http::verb::patch) {
            std::array<unsigned char, 1024> memory{};
            boost::json::monotonic_resource there(memory.data(), memory.size());
            add(counter, boost::json::parse(request.body(), &there).at("value").to_number<std::uint64_t>());
        }
        auto const body = "{\"n\":" + std::to_string(values_.at(counter)) + "}\n";
        return "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: " + std::to_string(body.size()) +
               "\r\n\r\n" + body;
    }

    asio::awaitable<void> serve(tcp::socket client) {
        client.set_option(tcp::no_delay(true));
        std::array<char, 4096> arrived{};
        for (;;) {
            auto const size = co_await client.async_read_some(asio::buffer(arrived), use_awaitable);
            http::request_parser<http::string_body> parser;
            parser.eager(true);
            boost::system::error_code failed;
            parser.put(asio::buffer(arrived, size), failed);
            if (!parser.is_done()) std::abort(); // the clients send a request in one packet
            asio::write(client, asio::buffer(answer(parser.get())));
        }
    }

    asio::awaitable<void> accept() {
        for (;;) {
            auto client = co_await web_.async_accept(use_awaitable);
            spawn(serve(std::move(client)));
        }
    }

    /// Calls the nodes with lower numbers, and is called by the others.
    void link(std::vector<std::uint16_t> const& ports) {
        for (std::size_t k = 0; k < ports.size(); ++k) peers_.push_back({tcp::socket(io_)});
        for (std::size_t k = 0; k < self_; ++k) {
            peers_[k].socket.connect({asio::ip::address_v4::loopback(), ports[k]});
            asio::write(peers_[k].socket, asio::buffer(&self_, sizeof self_));
        }
        for (std::size_t k = self_ + 1, caller = 0; k < ports.size(); ++k) {
            auto socket = links_.accept();
            asio::read(socket, asio::buffer(&caller, sizeof caller));
            peers_.at(caller).socket = std::move(socket);
        }
        for (auto& p : peers_) {
            if (!p.socket.is_open()) continue;
            p.socket.set_option(tcp::no_delay(true));
            spawn(hear(p.socket));
        }
    }

    /// The first holder of a shard is its number modulo that of the nodes.
    void place_shards() {
        for (std::size_t shard = 0; shard < shards; ++shard) {
            auto& all = holders_.at(shard);
            for (std::size_t k = 0; k < peers_.size(); ++k) all.push_back((shard + k) % peers_.size());
            std::shuffle(all.begin() + 1, all.end(), std::mt19937_64(shard));
            if (copies_) all.resize(copies_);
        }
    }

public:
    node(std::string const& path, std::size_t copies) : log_(path), copies_(copies) {}

    void run() {
        std::cout << web_.local_endpoint().port() << " " << links_.local_endpoint().port() << std::endl;
        std::string line;
        std::getline(std::cin, line);
        std::istringstream words(line);
        words >> self_;
        link({std::istream_iterator<std::uint16_t>(words), {}});
        place_shards();
        spawn(accept());
        std::cout << "linked" << std::endl;
        io_.run();
    }
};

} // namespace floor_node

int main(int count, char** arguments) {
    if (count != 3) return std::cerr << "usage: floor_node FILE COPIES\n", 2;
    floor_node::node(arguments[1], std::stoul(arguments[2])).run();
}
