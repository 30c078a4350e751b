// Web service: the server for the request handlers in web_service.hpp. docs/guides/recipes/web_service.md explains it.
//
//   web_service [ADDRESS:PORT]      default 127.0.0.1:8080; prints where it listens
#include "web_service.hpp"
#include <boost/asio/io_context.hpp>
#include <iostream>

int main(int count, char** arguments) {
    boost::asio::io_context io{1};
    dunlin::node node{io.get_executor(), dunlin::options::from_env()};
    dunlin::gateway web{node, dunlin::gateway_options().listen(count > 1 ? arguments[1] : "127.0.0.1:8080")};
    // Clients get only the pages below, and no objects.
    web.authorize([](dunlin::gateway_request const&, dunlin::access) -> dunlin::awaitable<bool> { co_return false; });
    web.page(
        "/sign-in", [&](auto& q, auto& a) { return web_service::sign_in(node, q, a); }, true);
    web.page(
        "/", [&](auto& q, auto& a) { return web_service::greet(node, q, a); }, true);
    web.start();
    std::cout << "http://" << web.address() << std::endl;
    io.run();
}
