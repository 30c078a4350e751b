#include "decisions.hpp"

namespace cli {

namespace {
int ask_new_node(std::string const& address, key_source const& key, std::vector<std::string> question) {
    auto answer = ask(address, key, std::move(question));
    if (answer.failed && answer.text == dunlin::unknown_question)
        answer.text = "this node is of an older version, which knows neither decisions nor jobs; ask another node";
    return print(answer, address);
}
} // namespace

int decisions(std::vector<std::string> const& words, key_source const& key) {
    bool const forces = words[1] == "force";
    if (words.size() != (forces ? 3 : 2)) throw wrong_arguments{"'decisions' takes ADDRESS, or force ADDRESS"};
    return forces ? ask_new_node(words[2], key, {"decisions", "force"}) : ask_new_node(words[1], key, {"decisions"});
}

int jobs(std::vector<std::string> const& words, key_source const& key) {
    bool const retries = words[1] == "retry";
    if (words.size() != (retries ? 5 : 3))
        throw wrong_arguments{"'jobs' takes ADDRESS QUEUE, or retry ADDRESS QUEUE ID"};
    return retries ? ask_new_node(words[2], key, {"jobs", words[3], words[4]})
                   : ask_new_node(words[1], key, {"jobs", words[2]});
}

} // namespace cli
