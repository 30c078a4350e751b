// Health: the command `dunlin health`.
#include "commands.hpp"
#include "terminal.hpp"
#include <boost/json.hpp>
#include <iostream>

namespace cli {

int health(call const& c) {
    auto const answer = c.connect().ask({"health"});
    if (answer.failed) return print(answer, c.words[0]);
    auto const report = boost::json::parse(answer.text);
    auto const& problems = report.at("problems").as_array();
    if (c.wants_json) {
        if (auto const failed = print_json(report)) return failed;
    } else {
        for (auto const& p : problems)
            std::cout << shown_text(plain_text(p.at("scope")) + ": " + plain_text(p.at("problem"))) << "\n    "
                      << shown_text(plain_text(p.at("advice"))) << "\n";
        if (problems.empty()) std::cout << "The node and its cluster are healthy.\n";
    }
    return problems.empty() ? 0 : 3;
}

} // namespace cli
