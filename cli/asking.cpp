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
/// Adds the address to the error of a failed connection. The usual texts are for nodes, so some get other ones.
boost::system::error_code about_link(boost::system::error_code ec, std::string const& address, key_source const& key) {
    using dunlin::net_error;
    auto const node = "'" + dunlin::printable(address) + "'";
    auto const says = [&](std::string const& text) { return dunlin::reworded(ec, node + text); };
    if (ec == boost::system::errc::connection_refused)
        return dunlin::reworded(ec, "nothing listens at " + node + ". Check the address, and whether the node runs");
    if (ec == net_error::timed_out) return says(" does not answer. Check the node, the address and the firewall");
    if (ec == net_error::truncated) return says(": the connection has ended; check the node, and try again");
    if (ec == net_error::wrong_key)
        return says(" has another cluster key than " + key.text() + ". Name the node's key file with --key-file");
    if (ec == net_error::peer_without_key) return says(" has no cluster key. Leave out " + key.text());
    if (ec == net_error::key_missing)
        return says(" needs its cluster key. Name the key file with --key-file or DUNLIN_KEY_FILE");
    if (ec == net_error::insecure_not_loopback)
        return says(" is not a loopback address, so it needs the cluster key. Name the key file with --key-file or "
                    "DUNLIN_KEY_FILE");
    return dunlin::explained(ec, node);
}

/// The space and the type of a question about objects.
std::optional<std::pair<std::string, std::string>> type_in_question(std::vector<std::string> const& words) {
    constexpr std::string_view about_objects[] = {"get", "set", "watch", "erase", "keys", "fields", "usage", "query"};
    if (words.size() < 3 || !std::ranges::count(about_objects, words[0])) return std::nullopt;
    return std::pair(words[1], words[2]);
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
        link_->transport.folder = key_.folder;
        if (!keys.empty()) link_->key = keys[k];
        try {
            link_->tool = link_->await(dunlin::connect_tool(link_->world, address_, link_->own, link_->key));
            return;
        } catch (boost::system::system_error const& e) {
            if (e.code() != dunlin::net_error::wrong_key || k + 1 >= keys.size()) throw;
        }
    }
}

void connection::explain_unknown_type(std::vector<std::string> const& question, dunlin::tool_reply& answer) {
    constexpr std::size_t shown_max = 20;
    constexpr char error[] = "dunlin.node.unknown_type";
    if (!answer.failed || !(answer.text.starts_with(error) || answer.text.starts_with("this node knows no such type")))
        return;
    auto const asked = type_in_question(question);
    if (!asked || asked->second.starts_with("dunlin")) return;
    auto const json_of = [this](std::vector<std::string> const& words) {
        auto const reply = link_->await(dunlin::whole_answer(*link_->tool, words));
        boost::system::error_code no_json;
        return reply.failed ? boost::json::value() : dunlin::parse_json(reply.text, no_json);
    };
    auto const types = json_of({"types", asked->first});
    if (!types.is_array()) return;
    std::string names;
    for (std::size_t shown = 0; auto const& one : types.get_array()) {
        auto const name = plain_text(one);
        if (name == asked->second) return; // the node knows better what is wrong
        if (!name.starts_with("dunlin") && ++shown <= shown_max + 1)
            names += (names.empty() ? "" : ", ") + (shown > shown_max ? "and more" : name);
    }
    answer.text = error + (": the space '" + asked->first + "' has no such type as '" + asked->second + "'. ") +
                  (names.empty() ? "It has no types yet" : "Its types are " + names) + "; --space names another space";
    auto const sharded = json_of({"sharded"});
    if (!sharded.is_object()) return;
    for (auto const& one : sharded.get_object()) {
        std::string const space(one.key());
        auto const there = json_of({"types", space});
        auto const is_asked = [&](auto const& type) { return plain_text(type) == asked->second; };
        if (!there.is_array() || std::ranges::none_of(there.get_array(), is_asked)) continue;
        answer.text =
            error + (": '" + asked->second + "' is in the sharded space '" + space + "'; add --space " + space);
        return;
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
        auto answer = link_->await(dunlin::whole_answer(*link_->tool, words));
        may_have_changed = false;
        explain_unknown_type(words, answer);
        return answer;
    } catch (boost::system::system_error const& e) {
        if (may_have_changed)
            throw boost::system::system_error(dunlin::reworded(
                e.code(),
                "'" + dunlin::printable(address_) +
                    "' has not answered, so the change may have been made; read the object before you repeat it"));
        if (e.code() == dunlin::net_error::wrong_version)
            throw boost::system::system_error(dunlin::reworded(
                e.code(), dunlin::subject_of(e) + ". Use the program `dunlin` of the node's release, or upgrade all "
                                                  "nodes (docs/operating/upgrading.md)"));
        throw boost::system::system_error(about_link(e.code(), address_, key_));
    }
}

std::string connection::text(std::vector<std::string> const& words) {
    auto answer = ask(words);
    if (!answer.failed) return std::move(answer.text);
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
        std::cout << for_output(answer.text) << std::endl;
    return answer.failed || !std::cout ? 1 : 0;
}

} // namespace cli
