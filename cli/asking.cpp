#include "asking.hpp"
#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <cstdlib>
#include <dunlin/net/error.hpp>
#include <dunlin/net/explain.hpp>
#include <dunlin/net/link/tcp.hpp>
#include <dunlin/net/system.hpp>
#include <dunlin/net/system/address.hpp>
#include <iostream>

namespace cli {

std::string key_source::text() const { return option + " '" + dunlin::printable(file) + "'"; }

std::optional<dunlin::cluster_key> key_source::read() const {
    if (file.empty()) return {};
    try {
        bool exposed = false;
        // If other users can read the key file, only warn. Do not change its permissions: a service may need them.
        auto key = dunlin::cluster_key::read_file(file, &exposed, false);
        if (exposed)
            std::cerr << "dunlin: " << dunlin::explained(dunlin::net_error::key_exposed, text()).message() << "\n";
        return key;
    } catch (boost::system::system_error const& e) {
        throw boost::system::system_error(dunlin::explained(e.code(), text() + dunlin::remark_on(file, e)));
    }
}

key_source key_of(std::vector<std::string>& words) {
    for (std::size_t k = 0; k < words.size(); ++k) {
        if (words[k] != "--key-file") continue;
        if (k + 1 == words.size()) throw wrong_arguments{"--key-file needs a file after it"};
        key_source named{"--key-file", words[k + 1]};
        words.erase(words.begin() + std::ptrdiff_t(k), words.begin() + std::ptrdiff_t(k) + 2);
        return named;
    }
    auto from_env = std::getenv("DUNLIN_KEY_FILE");
    return {"DUNLIN_KEY_FILE", from_env ? from_env : ""};
}

namespace {
/// Adds the address to the error of a failed connection. If the key is the cause, also says which key was used.
boost::system::error_code about_link(boost::system::error_code ec, std::string const& address, key_source const& key) {
    constexpr dunlin::net_error of_keys[] = {dunlin::net_error::wrong_key, dunlin::net_error::peer_without_key,
                                             dunlin::net_error::key_missing, dunlin::net_error::insecure_not_loopback};
    bool names_key = std::any_of(std::begin(of_keys), std::end(of_keys), [&](auto e) { return ec == e; });
    auto with = key.file.empty() ? "without --key-file or DUNLIN_KEY_FILE" : "with " + key.text();
    return dunlin::explained(ec, "'" + dunlin::printable(address) + "'" + (names_key ? ", asked " + with : ""));
}

} // namespace

void ask_on(std::string const& address, key_source const& source, std::vector<std::string> words,
            std::function<std::vector<std::string>(dunlin::tool_reply const&)> next) {
    boost::asio::io_context io;
    dunlin::machine_clock clock;
    dunlin::machine_chance chance;
    dunlin::tcp_transport transport;
    dunlin::seams world{clock, chance, transport};
    (void)dunlin::parse_address(address); // report a bad address before a bad key
    auto key = source.read();
    auto failed = std::make_exception_ptr(boost::system::system_error(make_error_code(dunlin::net_error::timed_out)));
    auto identity = dunlin::identity::make(chance);
    bool is_answered = true;
    auto hear = [&](dunlin::tool_reply const& r) {
        is_answered = true;
        return next(r);
    };
    boost::asio::co_spawn(io, dunlin::ask_on(world, address, identity, key, std::move(words), hear),
                          [&](std::exception_ptr e) { failed = e; });
    while (std::exchange(is_answered, false)) io.run_for(std::chrono::seconds(60));
    try {
        if (failed) std::rethrow_exception(failed);
    } catch (boost::system::system_error const& e) {
        throw boost::system::system_error(about_link(e.code(), address, source));
    }
}

dunlin::tool_reply ask(std::string const& address, key_source const& source, std::vector<std::string> words) {
    dunlin::tool_reply answer;
    ask_on(address, source, std::move(words), [&](dunlin::tool_reply const& r) {
        answer = r;
        return std::vector<std::string>();
    });
    return answer;
}

int print(dunlin::tool_reply const& answer, std::string const& asked) {
    if (answer.failed)
        std::cerr << "dunlin: " << asked << ": " << dunlin::printable(answer.text) << "\n";
    else
        std::cout << answer.text << std::endl;
    return answer.failed || !std::cout ? 1 : 0;
}

} // namespace cli
