#include "tool_server.hpp"
#include "../node/node_body.hpp"
#include "../service/place.hpp"
#include <boost/json/parse.hpp>

namespace dunlin {

namespace tooling {
namespace {
struct table_row {
    std::string_view name;
    std::size_t arguments;
    command* run;
};

constexpr table_row command_table[] = {
    {"status", 0, status},
    {"status", 1, quick_status}, // "quick"
    {"schema", 0, schema},
    {"backup", 1, begin_backup}, // the answer to "away", or an empty word
    {"away", 0, find_away},
    {"archive", 1, archive},    // "times", "versions", "renew", "delete" or "report"
    {"backup", 2, read_backup}, // id, offset
    {"lend", 0, lend_file},
    {"lend", 1, lend_file}, // id
    {"metrics", 0, metrics},
    {"pause", 1, pause_commits},              // "begin", "gather" or "end"
    {"transactional", 2, make_transactional}, // space, type
    {"purge", 1, purge},                      // "begin" or "report"
    {"release", 0, release},
    {"repair", 0, repair_status},
    {"repair", 1, begin_repair},  // the id of the source
    {"verify", 1, verify},        // "begin" or "report"
    {"remove", 1, remove_member}, // a prefix of its id
    {"remove", 2, remove_member}, // the same, and "force"
    {"leave", 0, leave_status},
    {"leave", 1, begin_leave}, // the deadline in seconds
    {"join", 2, join_cluster}, // the id and the address of a node of the other cluster
    {"decisions", 0, show_decisions},
    {"decisions", 1, force_decisions}, // "force"
    {"trust", 1, trust_files},         // "on" or "off"
    {"health", 0, health},
    {"jobs", 1, failed_jobs}, // queue
    {"jobs", 2, retry_job},   // queue, id
    {"spaces", 0, list_spaces},
    {"spaces", 2, change_space},  // named space, and a step such as "drop"
    {"restore", 2, note_restore}, // named or sharded space, and "ask", "begin" or "end"
    {"shards", 0, show_shards},
    {"drain", 1, drain},     // "begin" or "cancel"
    {"refound", 1, refound}, // sharded space
    {"sharded", 0, list_sharded},
    {"sharded", 2, change_sharded}, // sharded space, and a step such as "drop"
    {"copies", 2, set_copies},      // sharded space, number
    {"start-jobs", 0, start_jobs},
    {"types", 1, list_types},      // space
    {"fields", 2, list_fields},    // space, type
    {"keys", 5, list_objects},     // space, type, prefix, after, "keys" or "objects"
    {"usage", 3, show_usage},      // space, type, cursor
    {"get", 3, get_object},        // space, type, key
    {"set", 5, set_object},        // space, type, key, operations, words
    {"erase", 3, erase_object},    // space, type, key
    {"import", 5, import_objects}, // space, type, a step such as "check", "new" or "stored", rows
    {"watch", 4, watch_object},    // space, type, key, seen
    {"query", 3, query_objects},   // space, type, the query as JSON
    {"rules", 0, list_rules},
    {"rules", 2, check_values},    // "check" or "free", and a cursor
    {"rules", 4, check_field},     // space, type, field, cursor
    {"indexes", 1, check_indexes}, // "begin" or "report"
    {"indexes", 3, drop_index},    // space, type, title
};

awaitable<std::string> run_command(request const& r) {
    for (auto const& row : command_table)
        if (r.words.size() == row.arguments + 1 && r.words[0] == row.name) return row.run(r);
    throw refusal(unknown_question);
}
} // namespace

tool_server& request::server() const {
    auto const alive = of.lock();
    if (!alive) throw boost::system::system_error(node_errc::stopped);
    return *alive;
}

node_body& request::node() const { return server().node(); }
} // namespace tooling

tool_server::tool_server(node_body& node, mesh& links)
    : node_(node), mesh_(links), forget_(node.context.seams.clock.make_timer(node.context.executor)),
      commands_(node.context.executor) {
    mesh_.on_tool([this](tool_question const& q) { on_question(q); });
}

tool_server::~tool_server() {
    mesh_.on_tool(nullptr);
    commands_.cancel();
}

bool tool_server::is_linked(link_number tool) const {
    return std::ranges::count(mesh_.links(), tool, &link_status::number) > 0;
}

void tool_server::on_question(tool_question const& q) {
    q.text.starts_with('+') || q.text.starts_with('=') ? on_piece(q) : on_page(q);
}

awaitable<void> tool_server::answer(tooling::request r, std::uint64_t id) {
    tool_reply reply;
    try {
        reply.text = co_await tooling::run_command(r);
    } catch (procedures::interrupted const&) {
        reply = {true, "dunlin.node.stopped: this node is stopping; ask another member"};
    } catch (std::exception const& e) { reply = {true, service::text_of(e)}; }
    auto const self = r.of.lock();
    if (!self) co_return;
    self->pages_.insert_or_assign(r.from, std::move(reply));
    self->send_page(r.from, id, 0);
}

void tool_server::on_piece(tool_question const& q) {
    std::erase_if(pieces_, [&](auto const& one) { return !is_linked(one.first); });
    auto& whole = pieces_[q.from].append(q.text, 1);
    if (q.text.starts_with('=')) return on_page({q.from, q.id, std::move(pieces_.extract(q.from).mapped())});
    bool const fits = whole.size() <= tool_bounds::question_bytes;
    if (!fits) pieces_.erase(q.from);
    forget_later();
    mesh_.answer(q.from, q.id, fits ? "+" : "-");
}

void tool_server::forget_later() {
    forget_->expires_after(std::chrono::minutes(1), [this] {
        pages_.clear();
        pieces_.clear();
    });
}

void tool_server::on_page(tool_question const& q) {
    boost::system::error_code failed;
    auto asked = boost::json::parse(q.text, failed);
    auto o = failed ? nullptr : asked.if_object();
    auto list = o && o->contains("ask") ? o->at("ask").if_array() : nullptr;
    auto at = o && o->contains("from") ? o->at("from").if_int64() : nullptr;
    std::vector<std::string> words;
    for (std::size_t k = 0; list && k < list->size(); ++k)
        if (auto word = list->at(k).if_string()) words.emplace_back(*word);
    if (at && *at > 0) return send_page(q.from, q.id, std::size_t(*at));
    commands_.spawn(answer({std::move(words), q.from, weak_from_this()}, q.id));
}

/// Sends a tool the page of its answer that begins at byte `from`. If no tool fetches a page for a minute, all stored
/// answers are deleted, and the tools have to ask again.
void tool_server::send_page(link_number to, std::uint64_t id, std::size_t from) {
    auto it = pages_.find(to);
    if (it == pages_.end())
        return mesh_.answer(to, id, write_page({true, "the answer was not fetched in time; ask again"}, 0));
    mesh_.answer(to, id, write_page(it->second, from));
    if (from + tool_bounds::page_bytes >= it->second.text.size()) pages_.erase(it);
    if (!pages_.empty()) forget_later();
}

} // namespace dunlin
