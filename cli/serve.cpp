// Serve: runs a node with the gateway and the inspector. It holds every space of the cluster, except the shards.
#include "commands.hpp"
#ifndef DUNLIN_WITHOUT_GATEWAY
#include "terminal.hpp"
#include <boost/algorithm/string/split.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/json.hpp>
#include <charconv>
#include <dunlin/lib/dynamic.hpp>
#include <dunlin/lib/gateway/gateway.hpp>
#include <dunlin/net/explain.hpp>
#include <dunlin/net/key.hpp>
#include <dunlin/net/system/address.hpp>
#include <fstream>
#include <iostream>

namespace cli {

namespace {
std::vector<std::string> all_values(call const& c, std::string_view option) {
    std::vector<std::string> values;
    for (auto [it, end] = c.options.equal_range(option); it != end; ++it) values.push_back(it->second);
    return values;
}

std::vector<std::string> split_at(char sign, std::string const& text) {
    std::vector<std::string> parts;
    return boost::split(parts, text, [sign](char c) { return c == sign; });
}

std::string content_of(std::string const& path) {
    constexpr std::size_t bytes_max = 16 << 20;
    std::ifstream in(path, std::ios::binary);
    std::string text(bytes_max + 1, '\0');
    in.read(text.data(), std::ssize(text));
    if (!in.is_open() || in.bad())
        throw std::runtime_error("'" + path + "' cannot be read" + dunlin::path_problem(path, dunlin::file_use::read));
    if (std::size_t(in.gcount()) > bytes_max) throw std::runtime_error("'" + path + "' has more than 16 MiB");
    return text.substr(0, std::size_t(in.gcount()));
}

/// Returns the path of the server's own token, which its first start makes.
std::string own_token_file(std::string const& data) {
    if (data.empty())
        throw std::runtime_error("clients need a token, and there is no data file beside which the server could keep "
                                 "one; set DUNLIN_DATA to a path, or pass --token-file FILE, or --anonymous to serve "
                                 "every user of this machine");
    auto path = data + ".token";
    dunlin::machine_chance chance;
    try {
        dunlin::create_secret_file(path, dunlin::random_id() + "\n", chance);
    } catch (boost::system::system_error const&) {
        throw std::runtime_error("the token file '" + path + "' cannot be made" +
                                 dunlin::path_problem(path, dunlin::file_use::write) +
                                 "; set DUNLIN_DATA to a file in a folder where this user may write");
    }
    std::cerr << "clients need the token in '" << path << "', as `Authorization: Bearer TOKEN`" << std::endl;
    return path;
}

dunlin::gateway_options gateway_options_in(call const& c, std::string const& data) {
    dunlin::gateway_options o;
    bool const has_tokens = c.has("--token-file") || c.has("--read-token-file");
    if (has_tokens && c.has("--anonymous"))
        throw wrong_arguments{"--anonymous serves clients without a token; leave out either it or the token files"};
    if (!has_tokens && !c.has("--anonymous")) o.token_file(own_token_file(data));
    o.anonymous(c.has("--anonymous"));
    o.listen(c.option("--http", o.listen()));
    for (auto const& path : all_values(c, "--token-file")) o.token_file(path);
    for (auto const& path : all_values(c, "--read-token-file")) o.read_token_file(path);
    if (c.has("--tls-certificate") != c.has("--tls-key"))
        throw wrong_arguments{"TLS needs --tls-certificate and --tls-key"};
    if (c.has("--tls-key")) o.tls(c.option("--tls-certificate"), c.option("--tls-key"));
    for (auto const& name : all_values(c, "--host")) o.host(name);
    for (auto const& page : all_values(c, "--origin")) o.origin(page);
    return o.behind_tls_proxy(c.has("--behind-tls-proxy")).decisions(c.has("--decisions")).jobs(c.has("--jobs"));
}

/// The refusals of the gateway name its C++ options.
dunlin::gateway make_gateway(dunlin::node const& node, dunlin::gateway_options const& o) {
    if (o.is_anonymous() && (o.is_behind_tls_proxy() || !dunlin::is_loopback(o.listen())))
        throw wrong_arguments{"--anonymous is only for clients on this machine; others need a token, such as one of "
                              "--token-file"};
    try {
        return dunlin::gateway(node, o);
    } catch (boost::system::system_error const& e) {
        if (e.code() != dunlin::node_errc::refused_listen) throw;
        throw std::runtime_error("a gateway that other machines can reach needs either --tls-certificate with "
                                 "--tls-key, or --behind-tls-proxy");
    }
}

std::vector<dunlin::dynamic_type> types_in(call const& c) {
    if (!c.has("--types")) return {};
    try {
        return dunlin::read_types(content_of(c.option("--types")));
    } catch (boost::system::system_error const& e) {
        throw std::runtime_error(c.option("--types") + ": " + dunlin::subject_of(e));
    }
}

dunlin::sharded name_sharded(dunlin::node const& node, std::string const& text) {
    auto const parts = split_at(':', text);
    dunlin::shard_options o;
    std::array numbers{o.shards(), o.copies()};
    bool is_valid = !text.empty() && parts.size() <= 1 + numbers.size();
    for (std::size_t k = 1; is_valid && k < parts.size(); ++k) {
        auto const [end, error] =
            std::from_chars(parts[k].data(), parts[k].data() + parts[k].size(), numbers.at(k - 1));
        is_valid = error == std::errc() && !*end;
    }
    if (!is_valid)
        throw wrong_arguments{"--sharded takes NAME, NAME:SHARDS or NAME:SHARDS:COPIES, and got '" + text + "'"};
    return node.sharded(parts[0], o.shards(numbers[0]).copies(numbers[1]));
}

auto type_and_fields(std::vector<dunlin::dynamic_type> const& types, std::string const& option,
                     std::string const& text) {
    auto const colon = std::min(text.rfind(':'), text.size());
    auto const type = std::ranges::find(types, text.substr(0, colon), &dunlin::dynamic_type::name);
    if (type == types.end() || colon + 1 >= text.size())
        throw wrong_arguments{option + " takes TYPE:FIELD,FIELD for a type of --types, and got '" + text + "'"};
    return std::pair(*type, split_at(',', text.substr(colon + 1)));
}

void declare_types(dunlin::node const& node, dunlin::gateway const& web, call const& c) {
    auto const types = types_in(c);
    std::vector<dunlin::sharded> sharded;
    for (auto const& text : all_values(c, "--sharded")) sharded.push_back(name_sharded(node, text));
    for (auto const& type : types) {
        web.declare(type);
        auto const& members = type.form().members;
        for (auto const& m : members)
            if (m.is_indexed) web.order_by(type, {m.name});
        if (std::ranges::any_of(members, [](auto const& m) { return m.form->name == "bounded_counter"; })) continue;
        for (auto const& one : sharded) one.declare(type);
    }
    for (auto const& text : all_values(c, "--index")) {
        auto const [type, fields] = type_and_fields(types, "--index", text);
        web.order_by(type, fields);
    }
    for (auto const& text : all_values(c, "--show")) {
        auto const [type, fields] = type_and_fields(types, "--show", text);
        web.show(type, {.label = fields.front(), .columns = {fields.begin() + 1, fields.end()}});
    }
}

dunlin::awaitable<void> serve_until_signal(dunlin::node& node, dunlin::gateway const& web,
                                           boost::asio::signal_set& signals, char const* scheme) {
    co_await node.start();
    web.start();
    std::cout << scheme << web.address() << "/inspector" << std::endl;
    for (;;) {
        int const number = co_await signals.async_wait(boost::asio::deferred);
        if (number != SIGHUP) break;
        web.reload();
    }
    for (int const number : {SIGINT, SIGTERM}) signals.remove(number); // so a second one ends the process at once
    node.prepare_stop();
    co_await web.stop();
    co_await node.stop();
}
} // namespace

int serve(call const& c) {
    boost::asio::io_context io{1};
    boost::asio::signal_set signals(io, SIGINT, SIGTERM, SIGHUP);
    auto options = dunlin::options::from_env().all_spaces(true);
    if (c.has("--key-file")) options.key_file(c.key.file);
    dunlin::node node(io.get_executor(), options);
    node.on_log(dunlin::log_to_standard_error);
    auto const web = make_gateway(node, gateway_options_in(c, options.data()));
    declare_types(node, web, c);
    boost::asio::co_spawn(io, serve_until_signal(node, web, signals, c.has("--tls-key") ? "https://" : "http://"),
                          [](std::exception_ptr const& e) {
                              if (e) std::rethrow_exception(e);
                          });
    io.run();
    return 0;
}

} // namespace cli

#else
int cli::serve(call const&) { throw std::runtime_error("this program was built without OpenSSL, which `serve` needs"); }
#endif
