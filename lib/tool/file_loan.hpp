// File loan: holds the data file still while a new worker of the same folder copies its pages.
//
//   lend         -> {"id", "node", "bytes"}          The worker copies so many bytes, and syncs them.
//   lend ID      -> {}                               The file has not changed meanwhile. The worker starts its node.
//
// The worker puts the note `FILE.copied` beside its copy, and gives it a new identity. It keeps the link until it has
// caught up. A purge waits as long, so that it takes the new member in.
#pragma once
#include "../backup/backup_source.hpp"

namespace dunlin {

class node_body;

class file_loan {
public:
    explicit file_loan(node_body& node);
    /// `is_linked` says whether the worker is still there.
    awaitable<std::string> begin(std::function<bool()> is_linked);
    awaitable<std::string> check(std::string id);

private:
    struct borrower {
        std::function<bool()> is_linked;
        std::chrono::nanoseconds until;
    };
    node_body& node_;
    store::snapshot_handle snapshot_; // for the last of the borrowers
    std::string id_;
    std::vector<borrower> borrowers_;
    std::unique_ptr<timer> watch_;

    void require_fit() const;
    void watch();
};

} // namespace dunlin
