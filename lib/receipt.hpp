// Receipt: stands for some changes, and lets you wait until they are on disk. There are four ways to wait:
//
//   co_await r.saved()              waits for this node's disk. The changes then survive a power cut here
//   co_await r.replicated(5s)       also waits for the disk of a second machine, if the cluster has one to rely on
//   co_await r.copies(3, 500ms)     waits for three disks, this one included. The changes then survive the loss of two
//                                   of these nodes
//   co_await r.archived(10s)        waits for the archive. The changes then survive the loss of all disks
//
// A receipt also covers all earlier changes that its node has made in the space since its start. If there are none,
// these calls return at once. If an atomic was undone, its receipt converts to false. Waiting on such a receipt fails
// with bad_call. If a deadline passes, the changes stay.
#pragma once
#include "../crdt/causal/dot.hpp"
#include "../crdt/time_span.hpp"
#include "call/waiting.hpp"
#include <optional>

namespace dunlin {

class space_body;

/// What the atomics inside of another one know of it.
struct outer_atomic {
    bool has_ended = false;
    bool is_spoiled = false; // an inner one has failed, and cannot be undone alone
    std::optional<dot> made{};
};

class receipt {
    std::shared_ptr<space_body> space_;
    dot at_;
    bool made_ = true;
    std::shared_ptr<outer_atomic const> outer_;

    /// For an inner atomic: the receipt of the outer one. Throws bad_call until that has ended.
    receipt of_outer() const;
    call_start<nothing> wait_copies(std::size_t k, std::chrono::nanoseconds deadline) const;

public:
    /// As a number of copies, this means what replicated() waits for.
    static constexpr std::size_t second_machine = 0x7fff'fffe;
    /// The same for archived().
    static constexpr std::size_t in_archive = 0x7fff'fffd;

    /// A null dot means that nothing was changed.
    receipt(std::shared_ptr<space_body> space, dot at) : space_(std::move(space)), at_(at) {}
    /// That of an atomic inside of another one.
    receipt(std::shared_ptr<outer_atomic const> outer, std::shared_ptr<space_body> space)
        : space_(std::move(space)), outer_(std::move(outer)) {}
    /// The receipt of changes that were undone or never made.
    receipt() : made_(false) {}
    /// The same as receipt(), with a clearer name.
    static receipt undone() { return {}; }
    /// The receipt of changes that were undone or never made in this space. Its waits fail on the space's executor.
    static receipt undone(std::shared_ptr<space_body> space) {
        receipt none;
        none.space_ = std::move(space);
        return none;
    }

    /// False if the changes were undone, or never made.
    explicit operator bool() const { return outer_ && outer_->has_ended ? outer_->made.has_value() : made_; }
    /// True if the changes are on the disk of this node, or if this node has no file. It ignores other disks.
    bool is_saved() const;
    /// True if this node has a file.
    bool durable() const;
    /// A short text that stands for the changes. Pass it to space::reach() at any node, to wait there until they have
    /// arrived. It needs no escaping in a URL, a header or a cookie. Empty if this run has not changed anything.
    std::string token() const;

    /// Waits until the changes are on the disk of this node. On a disposable node it waits as replicated() does, and on
    /// one with only `join` for the disk of a member; both for at most 30 s. The latter fails with `unsaved` if there
    /// is no member. With data(":memory:") it returns at once.
    template <class Token = default_token> auto saved(Token&& token = Token()) const {
        return copies(0, std::chrono::nanoseconds::max(), std::forward<Token>(token));
    }
    /// Waits for the disk of this node, and for that of a second machine if another member is past probation. A member
    /// that is unreachable counts too. If the space is meant to have only one copy, the first disk is enough.
    template <class Token = default_token>
    auto replicated(time_span<std::chrono::nanoseconds> deadline, Token&& token = Token()) const {
        return copies(second_machine, deadline, std::forward<Token>(token));
    }
    /// Waits until the archive (options::archive) has the changes and all that they depend on. That takes about a
    /// second. Fails with archive_failed if another cluster has taken the archive over.
    template <class Token = default_token>
    auto archived(time_span<std::chrono::nanoseconds> deadline, Token&& token = Token()) const {
        return copies(in_archive, deadline, std::forward<Token>(token));
    }
    ///@{
    /// Waits until `k` nodes have the changes on disk. This node counts too, if it has a file. Without a deadline it
    /// may wait for ever. `k` = 0 waits as saved() does.
    template <class Token = default_token>
    auto copies(std::size_t k, time_span<std::chrono::nanoseconds> deadline, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(token), wait_copies(k, deadline));
    }
    template <class Token = default_token>
    requires(!std::is_convertible_v<Token, std::chrono::nanoseconds>) auto copies(std::size_t k,
                                                                                  Token&& token = Token()) const {
        return copies(k, std::chrono::nanoseconds::max(), std::forward<Token>(token));
    }
    ///@}
};

} // namespace dunlin
