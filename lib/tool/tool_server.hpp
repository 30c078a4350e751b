// Tool server: answers the questions of tools such as `dunlin status`. It joins the pieces of a question, runs its
// command, and sends the answer in pages (net/mesh/tool.hpp). Destroying it cancels the commands that run.
// Threads  It runs on the executor of the node.
//
// Folder lib/tool/: what a node answers to the program `dunlin`. Read next: the table in tool_server.cpp.
#pragma once
#include "../../net/mesh/tool.hpp"
#include "../../net/system/task_group.hpp"
#include "../node/node_body.hpp"
#include "commands.hpp"
#include "file_loan.hpp"
#include "tool_backup.hpp"

namespace dunlin {

class tool_server : public std::enable_shared_from_this<tool_server> {
public:
    /// Make it with make_shared, and destroy it before the mesh.
    tool_server(node_body& node, mesh& links);
    ~tool_server();

    node_body& node() { return node_; }
    tool_backup& backup() { return backup_; }
    file_loan& loan() { return loan_; }
    bool is_linked(link_number tool) const;
    /// Holds up the transactions while a tool begins the parts of a backup at several nodes.
    std::shared_ptr<void> paused_commits;
    /// Each command that waits for a change holds a copy, so use_count() counts them.
    std::shared_ptr<void> const watchers = std::make_shared<char>();

private:
    node_body& node_;
    mesh& mesh_;
    tool_backup backup_{node_.parts};
    file_loan loan_{node_};
    std::map<link_number, tool_reply> pages_;   // answers that tools fetch page by page
    std::map<link_number, std::string> pieces_; // of questions that tools send piece by piece
    std::unique_ptr<timer> forget_;
    task_group commands_;

    void on_question(tool_question const& q);
    void on_piece(tool_question const& q);
    void on_page(tool_question const& q);
    static awaitable<void> answer(tooling::request r, std::uint64_t id);
    void send_page(link_number to, std::uint64_t id, std::size_t from);
    void forget_later();
};

} // namespace dunlin
