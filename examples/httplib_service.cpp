// Counts visits on cpp-httplib, which has a pool of threads: httplib_service FILE PORT. It prints its port,
// and stops at Ctrl-C or SIGTERM.
//
//   POST /pages/NAME/visits   counts a visit, and answers when it is on the disk
//   GET /pages/NAME           the page, as JSON
//   GET /top                  the ten pages with the most visits
#include <csignal>
#include <dunlin/dunlin.hpp>
#include <httplib.h>
#include <iostream>

struct page {
    dunlin::indexed<dunlin::counter> visits;
};
DUNLIN_OBJECT(page, visits)

static void add_routes(httplib::Server& server, dunlin::threaded_node const& db) {
    server.Post(R"(/pages/(\w{1,64})/visits)", [&](httplib::Request const& request, httplib::Response& response) {
        auto const now = db.change<page>(request.matches.str(1), [](page& p) { return (p.visits += 1).value(); });
        db.saved();
        response.set_content(std::to_string(now), "application/json");
    });
    server.Get(R"(/pages/(\w{1,64}))", [&](httplib::Request const& request, httplib::Response& response) {
        if (auto const found = db.find<page>(request.matches.str(1)))
            response.set_content(found.json(), "application/json");
        else
            response.status = 404;
    });
    server.Get("/top", [&](httplib::Request const&, httplib::Response& response) {
        std::string lines;
        for (auto const& one : db.all<page>().order_by(&page::visits, dunlin::descending).limit(10))
            lines += one.key() + " " + std::to_string(one->visits) + "\n";
        response.set_content(lines, "text/plain");
    });
}

int main(int count, char** arguments) try {
    if (count != 3) throw std::runtime_error("usage: httplib_service FILE PORT");
    sigset_t stopping;
    sigemptyset(&stopping);
    for (int const one : {SIGINT, SIGTERM}) sigaddset(&stopping, one);
    pthread_sigmask(SIG_BLOCK, &stopping, nullptr);

    dunlin::threaded_node const db{dunlin::options::from_env().data(arguments[1])};
    httplib::Server server;
    add_routes(server, db);
    int const wanted = std::stoi(arguments[2]), port = wanted ? wanted : server.bind_to_any_port("127.0.0.1");
    if (port < 0 || (wanted && !server.bind_to_port("127.0.0.1", port))) throw std::runtime_error("the port is in use");
    std::thread serving([&] { server.listen_after_bind(); });
    while (!server.is_running()) std::this_thread::yield(); // before that, stop() would do nothing
    std::cout << port << std::endl;

    int received = 0;
    sigwait(&stopping, &received);
    db.prepare_stop();
    server.stop();
    serving.join();
} catch (std::exception const& e) {
    std::cerr << e.what() << "\n";
    return 1;
}
