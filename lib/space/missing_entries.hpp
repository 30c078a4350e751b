// Missing entries: those that other workers of the folder have, and that this space could not take from their rings
// (lib/node/spaces/sibling_rings.hpp). They come over the links, and the program's calls wait for them.
//
// If a ring was overwritten before it was read, the entries are not known. A poll then asks that worker for its heads.
// A wait lasts while the space catches up, and three seconds longer. One that fails is not repeated for the same
// writer, so a worker that hangs does not stop the others for good.
// Threads  Used only on the executor of the space.
#pragma once
#include "context/space_context.hpp"

namespace dunlin {

class heads_poll;
class space_body;

class missing_entries {
public:
    using error_code = boost::system::error_code;

    explicit missing_entries(space_body& space) : space_(space) {}

    void expect(writer_id const& w, std::uint64_t number);
    /// The worker may have entries that were not seen.
    void ask(node_id const& worker);

    bool are_any() { return (gap_ || !expected_.empty()) && are_still_any(); }
    /// Calls `then` when those that are missing now have arrived, or with timed_out. That may be at once.
    void await(std::function<void(error_code)> then);
    void stop();

private:
    using last_entries = std::map<writer_id, std::uint64_t>;
    struct gap {
        std::set<node_id> workers;
        instant since;
        std::shared_ptr<heads_poll> poll;
    };
    struct wait {
        last_entries expected;
        std::shared_ptr<gap> unknown;
        instant began, moved; // the latter: when the space last caught up a little
        std::uint64_t pulled; // bytes, by then
        std::function<void(error_code)> then;
    };

    space_body& space_;
    last_entries expected_, given_up_;
    std::shared_ptr<gap> gap_;
    std::vector<wait> waits_;
    std::unique_ptr<timer> timer_;

    void forget_arrived(last_entries& all) const;
    bool may_arrive() const;
    bool are_still_any();
    bool is_closed(gap& g);
    bool is_late(wait& w);
    std::optional<error_code> outcome_of(wait& w);
    void look();
};

} // namespace dunlin
