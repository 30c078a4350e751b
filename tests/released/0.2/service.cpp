// What 0.2 has added for services: texts, lists, objects by name, figures, removal, and the gateway. It is one file,
// because each file that includes dunlin takes long to compile. Never edited: see README.md.
//
//   service FOLDER         prints "ok"
#include "cluster.hpp"
#include "http.hpp"
#include "names.hpp"
#include "sequences.hpp"
#include <dunlin/lib/gateway/gateway.hpp>

int main(int, char** arguments) {
    texts(), cursors_and_versions(), lists_of_values(), lists_of_fields(), new_values();
    concurrent_edits(), removal();
    gateway_settings();

    boost::asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options().data(arguments[1] + std::string("/a.db")).name("first")};
    int events = 0;
    node.on_log(dunlin::log_to_standard_error);
    node.on_log([&](dunlin::severity s, std::string const&, dunlin::log_fields const& fields) {
        CHECK(s != dunlin::severity::error && s != dunlin::severity::warning);
        for (auto& [name, value] : fields) events += s == dunlin::severity::note && name == "kind" && value == "event";
    });
    CHECK(node.readiness() == dunlin::readiness::starting);
    auto all = [&]() -> awaitable<void> {
        co_await by_name(node);
        co_await watches_by_name(node);
        figures(node);
        co_await over_http(node);
        co_await node.stop();
    };
    bool done = false;
    boost::asio::co_spawn(io, all(), [&](std::exception_ptr failed) {
        if (failed) std::rethrow_exception(failed);
        done = true;
    });
    io.run();
    CHECK(done && events > 0 && node.readiness() == dunlin::readiness::stopped);
    std::cout << "ok" << std::endl;
}
