// A minimal outside project that uses dunlin::gateway, which needs additional libraries. It only opens a port.
#include <boost/asio/io_context.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/gateway/gateway.hpp>
#include <iostream>

int main() {
    boost::asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options().data(":memory:")};
    dunlin::gateway web{node, dunlin::gateway_options().listen("127.0.0.1:0").anonymous()};
    web.start();
    std::cout << (web.address().starts_with("127.0.0.1:") ? "listens" : "does not listen") << "\n";
}
