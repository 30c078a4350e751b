#include "asking.hpp"
#include "terminal.hpp"
#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <dunlin/crdt/bytes/value.hpp>
#include <dunlin/crdt/json/parse_json.hpp>
#include <dunlin/net/error.hpp>
#include <dunlin/net/explain.hpp>
#include <dunlin/net/link/tcp.hpp>
#include <dunlin/net/system.hpp>
#include <dunlin/net/system/address.hpp>
#include <iostream>

namespace cli {

std::string key_source::text() const { return option + " '" + dunlin::printable(file) + "'"; }

std::vector<dunlin::cluster_key> key_source::read() const {
    if (file.empty()) return {};
    try {
        bool exposed = false;
        // If other users can read the key file, only warn. Do not change its permissions: a service may need them.
        auto keys = dunlin::cluster_key::read_all(file, &exposed, false);
        if (exposed)
            std::cerr << "dunlin: " << dunlin::explained(dunlin::net_error::key_exposed, text()).message() << "\n";
        return keys;
    } catch (boost::system::system_error const& e) {
        throw boost::system::system_error(dunlin::explained(e.code(), text() + dunlin::remark_on(file, e)));
    }
}

namespace {
/// Adds the address to the error of a failed connection. If the key is the cause, also says which key was used.
boost::system::error_code about_link(boost::system::error_code ec, std::string const& address, key_source const& key) {
    constexpr dunlin::net_error of_keys[] = {dunlin::net_error::wrong_key, dunlin::net_error::peer_without_key,
                                             dunlin::net_error::key_missing, dunlin::net_error::insecure_not_loopback};
    if (ec == dunlin::net_error::truncated)
        return dunlin::reworded(ec, "'" + dunlin::printable(address) +
                                        "': the connection has ended; check the node, and try again");
    bool names_key = std::any_of(std::begin(of_keys), std::end(of_keys), [&](auto e) { return ec == e; });
    auto with = key.file.empty() ? "without --key-file or DUNLIN_KEY_FILE" : "with " + key.text();
    return dunlin::explained(ec, "'" + dunlin::printable(address) + "'" + (names_key ? ", asked " + with : ""));
}

} // namespace

struct connection::link {
    using steady = std::chrono::steady_clock;
    boost::asio::io_context io;
    dunlin::machine_clock clock;
    dunlin::machine_chance chance;
    dunlin::tcp_transport transport;
    dunlin::seams world{clock, chance, transport};
    dunlin::identity const own = dunlin::identity::make(chance);
    std::optional<dunlin::cluster_key> key;
    std::shared_ptr<dunlin::questioner> tool;
    steady::time_point used = steady::now();
    bool is_waiting = false;

    template <class Result> Result await(dunlin::awaitable<Result> work) {
        std::optional<Result> result;
        std::exception_ptr failed;
        boost::asio::co_spawn(io, std::move(work), [&](std::exception_ptr const& e, Result r) {
            failed = e;
            result = std::move(r);
        });
        is_waiting = true;
        progress shown;
        for (used = steady::now(); !result; io.restart(), io.run_one_for(std::chrono::milliseconds(200))) {
            if (steady::now() - used > std::chrono::minutes(1)) dunlin::fail(dunlin::net_error::timed_out, "");
            shown.show("waiting for the node");
        }
        is_waiting = false;
        used = steady::now();
        if (failed) std::rethrow_exception(failed);
        return std::move(*result);
    }

    /// Without a goodbye, the node would count the end of the link as a fault.
    ~link() {
        if (!tool || is_waiting) return;
        boost::asio::co_spawn(io, dunlin::close_tool(*tool), [this](std::exception_ptr const&) { io.stop(); });
        io.restart();
        io.run_for(std::chrono::seconds(2));
    }
};

void require_utf8(std::vector<std::string> const& words) {
    for (auto const& word : words)
        if (!dunlin::is_utf8(word))
            throw std::runtime_error("'" + word.substr(0, 100) +
                                     "' is not UTF-8; set your terminal to UTF-8, or convert the text with iconv");
}

connection::connection(std::string address, key_source key) : address_(std::move(address)), key_(std::move(key)) {}
connection::~connection() = default;

void connection::connect() {
    auto keys = key_.read();
    for (std::size_t k = 0;; ++k) {
        link_ = std::make_unique<link>();
        if (!keys.empty()) link_->key = keys[k];
        try {
            link_->tool = link_->await(dunlin::connect_tool(link_->world, address_, link_->own, link_->key));
            return;
        } catch (boost::system::system_error const& e) {
            if (e.code() != dunlin::net_error::wrong_key || k + 1 >= keys.size()) throw;
        }
    }
}

dunlin::tool_reply connection::ask(std::vector<std::string> const& words) {
    constexpr std::chrono::seconds idle_max{30}; // a node refuses questions on a link that was idle for a minute
    require_utf8(words);
    bool may_have_changed = false;
    try {
        (void)dunlin::parse_address(address_); // report a bad address before a bad key
        if (!link_ || link::steady::now() - link_->used > idle_max) connect();
        may_have_changed = !words.empty() && (words[0] == "set" || words[0] == "erase");
        return link_->await(dunlin::whole_answer(*link_->tool, words));
    } catch (boost::system::system_error const& e) {
        if (may_have_changed)
            throw boost::system::system_error(dunlin::reworded(
                e.code(),
                "'" + dunlin::printable(address_) +
                    "' has not answered, so the change may have been made; read the object before you repeat it"));
        throw boost::system::system_error(about_link(e.code(), address_, key_));
    }
}

std::string connection::text(std::vector<std::string> const& words) {
    auto answer = ask(words);
    if (!answer.failed) return std::move(answer.text);
    if (answer.text == dunlin::unknown_question)
        answer.text = "this node is of an older release, which does not know this command; ask another, or upgrade it";
    throw std::runtime_error(address_ + ": " + answer.text);
}

boost::json::value connection::json(std::vector<std::string> const& words) {
    boost::system::error_code no_json;
    auto parsed = dunlin::parse_json(text(words), no_json);
    if (no_json) throw std::runtime_error(address_ + ": the answer cannot be read: " + no_json.message());
    return parsed;
}

void ask_on(std::string const& address, key_source const& source, std::vector<std::string> words,
            std::function<std::vector<std::string>(dunlin::tool_reply const&)> next) {
    for (connection node(address, source); !words.empty();) words = next(node.ask(words));
}

dunlin::tool_reply ask(std::string const& address, key_source const& source, std::vector<std::string> words) {
    return connection(address, source).ask(words);
}

int print(dunlin::tool_reply const& answer, std::string const& asked) {
    if (answer.failed)
        std::cerr << "dunlin: " << asked << ": " << dunlin::printable(answer.text) << "\n";
    else
        std::cout << answer.text << std::endl;
    return answer.failed || !std::cout ? 1 : 0;
}

} // namespace cli
