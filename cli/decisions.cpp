// Decisions: the commands `dunlin decisions` and `dunlin jobs`.
#include "commands.hpp"
#include "terminal.hpp"
#include <boost/json.hpp>
#include <iostream>

namespace cli {

namespace {
/// `for_people` prints the answer on a terminal.
int ask_and_print(call const& c, std::vector<std::string> const& question,
                  void (*for_people)(boost::json::value const&) = nullptr) {
    auto const answer = c.connect().ask(question);
    if (answer.failed || c.wants_json || !for_people) return print(answer, c.words[0]);
    for_people(boost::json::parse(answer.text));
    return 0;
}

void print_decisions(boost::json::value const& d) {
    if (d.is_null()) return void(std::cout << "No node of this cluster uses decisions or jobs.\n");
    auto const trouble = plain_text(d.at("trouble"));
    std::cout << "term " << d.at("term") << ", " << (trouble.empty() ? "no trouble" : shown_text(trouble)) << "\n";
    std::cout << (d.at("trusts_files") == true ? "Voters trust their files.\n\n"
                                               : "Voters do not trust their files.\n\n");
    table voters({"VOTER", "DECIDES"}), owned({"OWNED HERE", "TOKEN"});
    table queues({"QUEUE", "RUNS HERE", "WAITING", "RUNNING", "SET ASIDE", "DONE"});
    for (auto const& n : d.at("voters").as_array())
        voters.add({plain_text(n).substr(0, 8), n == d.at("decider") ? "yes" : ""});
    for (auto const& [name, token] : d.at("tokens").as_object()) owned.add({name, plain_text(token)});
    for (auto const& q : d.at("queues").as_array())
        queues.add({plain_text(q.at("name")), q.at("runs_here") == true ? "yes" : "no", plain_text(q.at("waiting")),
                    plain_text(q.at("running")), plain_text(q.at("set_aside")), plain_text(q.at("done"))});
    for (auto const* one : {&voters, &owned, &queues}) one->print();
}

void print_jobs(boost::json::value const& answer) {
    table failed({"ID", "FAILURES", "PAYLOAD", "ERROR"});
    for (auto const& j : answer.at("failed").as_array())
        failed.add({plain_text(j.at("id")), plain_text(j.at("failures")), plain_text(j.at("payload")),
                    plain_text(j.at("error"))});
    failed.print();
    if (answer.at("failed").as_array().empty()) std::cout << "No job of this queue was set aside.\n";
}
} // namespace

int decisions(call const& c) { return ask_and_print(c, {"decisions"}, print_decisions); }
int force_decisions(call const& c) { return ask_and_print(c, {"decisions", "force"}, print_decisions); }
int trust_files(call const& c) {
    if (c.words[1] != "on" && c.words[1] != "off")
        throw wrong_arguments{"'decisions trust' takes on or off, and got '" + c.words[1] + "'"};
    return ask_and_print(c, {"trust", c.words[1]}, print_decisions);
}
int jobs(call const& c) { return ask_and_print(c, {"jobs", c.words[1]}, print_jobs); }
int retry_job(call const& c) { return ask_and_print(c, {"jobs", c.words[1], c.words[2]}); }
int start_jobs(call const& c) { return ask_and_print(c, {"start-jobs"}); }

} // namespace cli
