#include "tool.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../error.hpp"
#include "../link/link.hpp"
#include "mesh.hpp"
#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <charconv>

namespace dunlin {

/// Asks one question after the other over a link.
struct questioner {
    std::unique_ptr<link> over;
    session names;
    std::uint64_t last = 0;

    awaitable<std::string> ask(std::string text) {
        encoder frame;
        message question = word::tool_request{++last, std::move(text)};
        names.write(question, frame);
        co_await over->send(frame.view());
        std::string bytes;
        for (;;) {
            co_await over->receive(bytes);
            decoder in(bytes);
            message answer;
            refusal why;
            while (names.read(in, answer, why))
                if (auto a = std::get_if<word::tool_answer>(&answer); a && a->id == last) co_return std::move(a->json);
            if (why) fail(net_error::damaged, why.text());
        }
    }
};

awaitable<std::shared_ptr<questioner>> connect_tool(seams const& world, std::string address, identity const& own,
                                                    std::optional<cluster_key> const& key) {
    link_options terms(world.clock, world.chance, own);
    hello h;
    h.tool = true;
    terms.key = key, terms.hello = h.write(), terms.message_max_bytes = wire_bounds::frame_max;
    terms.cluster.reset();
    terms.is_tool = true;
    auto tool = std::make_shared<questioner>();
    tool->over = co_await dial(world.transport, std::move(address), terms);
    co_return tool;
}

awaitable<void> close_tool(questioner& tool) { return tool.over->close(); }

namespace {

constexpr bytes_view answer_word = "answer ", error_word = "error ";

std::string question_text(std::vector<std::string> const& words, std::size_t from) {
    boost::json::object out;
    auto& ask = out["ask"].emplace_array();
    for (auto& w : words) ask.emplace_back(w);
    out["from"] = from;
    return json_text(std::move(out));
}

/// Throws if `answer` is not a page.
tool_reply read_page(bytes_view answer, std::size_t& whole_bytes) {
    bool const failed = answer.starts_with(error_word);
    if (failed || answer.starts_with(answer_word)) {
        answer.remove_prefix(failed ? error_word.size() : answer_word.size());
        auto const* const last = answer.data() + answer.size();
        auto const [end, error] = std::from_chars(answer.data(), last, whole_bytes);
        if (error == std::errc() && end != last && *end == '\n') return {failed, std::string(end + 1, last)};
    }
    fail(net_error::damaged, "the answer is not a page");
}

} // namespace

std::string write_page(tool_reply const& whole, std::size_t from) {
    auto& text = whole.text;
    from = std::min(from, text.size());
    auto end = std::min(from + tool_bounds::page_bytes, text.size());
    while (end < text.size() && end > from && (std::uint8_t(text[end]) & 0xC0) == 0x80) --end; // do not cut UTF-8
    auto head = std::string(whole.failed ? error_word : answer_word) + std::to_string(text.size()) + "\n";
    return head.append(text, from, end - from);
}

awaitable<tool_reply> whole_answer(questioner& tool, std::vector<std::string> words) {
    tool_reply all;
    for (std::size_t whole = 1; all.text.size() < whole;) {
        auto question = question_text(words, all.text.size());
        if (question.size() > tool_bounds::question_bytes)
            co_return tool_reply{true, "the question has " + std::to_string(question.size()) +
                                           " bytes, and this node reads at most " +
                                           std::to_string(tool_bounds::question_bytes)};
        if (question.size() > wire_bounds::text_max) {
            constexpr std::size_t piece = wire_bounds::text_max - 1;
            std::size_t sent = 0;
            for (; question.size() - sent > piece; sent += piece) {
                auto const part = "+" + question.substr(sent, piece);
                auto const taken = co_await tool.ask(part);
                if (taken != "+") fail(net_error::damaged, "the node has refused a piece of the question");
            }
            question = "=" + question.substr(sent);
        }
        auto answer = co_await tool.ask(question);
        auto const page = read_page(answer, whole);
        if (page.text.empty() && whole > all.text.size()) fail(net_error::damaged, "a page of the answer is empty");
        all.text += page.text;
        if (page.failed) {
            all = page;
            break;
        }
    }
    co_return all;
}

awaitable<tool_reply> ask_node(seams const& world, std::string address, identity own, std::optional<cluster_key> key,
                               std::vector<std::string> words) {
    auto tool = co_await connect_tool(world, address, own, key);
    auto answer = co_await whole_answer(*tool, words);
    co_await tool->over->close();
    co_return answer;
}

awaitable<void> ask_on(seams const& world, std::string address, identity own, std::optional<cluster_key> key,
                       std::vector<std::string> words,
                       std::function<std::vector<std::string>(tool_reply const&)> next) {
    auto tool = co_await connect_tool(world, address, own, key);
    while (!words.empty()) {
        auto answer = co_await whole_answer(*tool, words);
        words = next(answer);
    }
    co_await tool->over->close();
}

awaitable<std::string> ask(seams const& world, std::string address, identity own, std::optional<cluster_key> key,
                           std::string text) {
    auto tool = co_await connect_tool(world, address, own, key);
    auto answer = co_await tool->ask(text);
    co_await tool->over->close();
    co_return answer;
}

} // namespace dunlin
