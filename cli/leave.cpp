// Leave: the command that takes a running node out of its cluster.
#include "commands.hpp"
#include "terminal.hpp"
#include <boost/json.hpp>
#include <iostream>
#include <thread>

namespace cli {

int leave(call const& c) {
    bool const cancels = c.has("--cancel");
    auto const seconds = cancels ? 0 : c.number("--timeout", 3600, 1, 1'000'000);
    auto node = c.connect();
    auto const begun = node.ask({"leave", std::to_string(seconds)});
    if (begun.failed) return print(begun, node.address());
    auto report = boost::json::parse(begun.text);
    if (!cancels && report.at("stage") == "leaving")
        std::cerr << "The node goes on leaving if you end this command. `dunlin leave --cancel` stops that.\n";
    for (std::string shown; report.at("stage") == "leaving"; report = node.json({"leave"})) {
        auto const obstacle = plain_text(report.at("waits_for"));
        if (!cancels && std::exchange(shown, obstacle) != obstacle)
            std::cerr << "waiting for " << shown_text(obstacle) << "\n";
        std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
    if (cancels && report.at("stage") != "failed")
        throw std::runtime_error("it is too late to cancel: the node has already been removed");
    if (!cancels && report.at("stage") != "left") throw std::runtime_error(plain_text(report.at("problem")));
    if (!cancels) std::cerr << "The node has left. Stop it now. If it starts again, it joins as a new member.\n";
    return print_json(boost::json::object{{"left", !cancels}, {"heir", report.at("heir")}});
}

} // namespace cli
