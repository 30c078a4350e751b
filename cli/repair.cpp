#include "repair.hpp"
#include <boost/json/parse.hpp>
#include <boost/json/value_to.hpp>
#include <dunlin/net/explain.hpp>
#include <iostream>
#include <thread>

namespace cli {

namespace {

/// A field of a node's answer. Throws if the answer has no such field.
template <class T> T field_of_answer(dunlin::tool_reply const& answer, char const* name) {
    boost::system::error_code failed;
    auto json = boost::json::parse(answer.text, failed);
    auto field = json.is_object() ? json.as_object().if_contains(name) : nullptr;
    if (field)
        if (auto value = boost::json::try_value_to<T>(*field)) return *value;
    throw std::runtime_error(std::string("the answer of the node has no valid \"") + name + "\"");
}

std::string repair_stage(dunlin::tool_reply const& status) { return field_of_answer<std::string>(status, "stage"); }

/// Describes the work that a repair is doing. Empty if it does none.
std::string repair_progress(dunlin::tool_reply const& status) {
    auto number = [&](char const* name) { return std::to_string(field_of_answer<std::uint64_t>(status, name)); };
    auto stage = repair_stage(status);
    if (stage == "checking")
        return "sending this node's changes to the source; changes left: " + number("entries_left");
    if (stage == "handing_over") return "the node refuses new changes, and hands over the last ones";
    if (stage != "refilling") return {};
    return "refilling from the source; spaces left: " + number("spaces_left") +
           ", bytes received: " + number("bytes_received");
}

/// Asks `question`, and then for the status of the repair until it does no more work. Returns the last answer.
dunlin::tool_reply await_repair(std::string const& address, key_source const& key, std::vector<std::string> question) {
    dunlin::tool_reply last;
    std::string shown;
    ask_on(address, key, std::move(question), [&](dunlin::tool_reply const& answer) {
        last = answer;
        auto progress = answer.failed ? std::string() : repair_progress(answer);
        if (progress.empty()) return std::vector<std::string>();
        if (std::exchange(shown, progress) != progress) std::cerr << progress << "\n";
        std::this_thread::sleep_for(std::chrono::milliseconds(250));
        return std::vector<std::string>{"repair"};
    });
    if (last.failed) return last;
    auto problem = field_of_answer<std::string>(last, "problem");
    if (problem.empty()) return last;
    if (repair_stage(last) == "failed")
        return {true, "the repair has failed: " + problem + ". Restart the node: it goes on with its old state"};
    return {true, "the repair was refused: " + problem + "; nothing was changed"};
}

} // namespace

int repair(std::string const& address, std::string const& source, key_source const& key) {
    auto const who = ask(source, key, {"repair"});
    if (who.failed) return print(who, source);
    auto last = await_repair(address, key, {"repair", field_of_answer<std::string>(who, "node")});
    if (!last.failed)
        std::cerr << "The source has all changes of this node. The node refuses requests until it is restarted.\n"
                  << "Restart the node now. It then keeps its old file as FILE.before-repair-N, and is refilled.\n"
                  << "To follow the refill, run: dunlin repair " << dunlin::printable(address) << "\n";
    return print(last, address);
}

int follow_repair(std::string const& address, key_source const& key) {
    auto last = await_repair(address, key, {"repair"});
    if (!last.failed && repair_stage(last) == "ordered") last = {true, "the repair goes on when you restart the node"};
    if (!last.failed) std::cerr << "No repair is left to do at this node.\n";
    return print(last, address);
}

} // namespace cli
