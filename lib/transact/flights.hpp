// Flights: the commits that this node has sent, and what else its transactions share.
//
// A transaction need not wait for the decision about an earlier one of this node. It reads the state that that commit
// will leave, and names the commit. So many changes of one object can share a proposal. Transactions that get in each
// other's way on this node stand in a line, and run in turn.
// Threads  Used only on the executor of the node.
#pragma once
#include "../decide/commit_feed.hpp"
#include "../pinned.hpp"
#include "../space/core/object/type_registry.hpp"
#include "outlines.hpp"
#include <deque>

namespace dunlin::transacting {

struct flight {
    enum class stage : std::uint8_t { sent, committed, refused, unknown };
    struct version {
        writer_id common;
        std::string state{};
        pinned copy{}; // in a flight, it stands for the state. Empty if others must wait for the decision
    };
    std::uint64_t id = 0;
    stage at = stage::sent;
    std::map<std::uint64_t, version> objects{}; // by name
};

class flights {
public:
    /// What this node knows of a space that it may not hold.
    struct known_space {
        std::shared_ptr<type_registry> schema = std::make_shared<type_registry>();
        std::uint64_t lines = 0;                                     // so many has its holder sent
        std::set<struct_ops const*> declared;                        // these are in `schema`
        std::set<std::pair<writer_id, struct_ops const*>> committed; // a commit has brought their lines
    };

    /// Made by the first call.
    static std::shared_ptr<flights> of(node_body& node);
    explicit flights(std::shared_ptr<deciding::commit_feed> to) : feed(std::move(to)) {}

    std::shared_ptr<deciding::commit_feed> const feed;
    std::uint64_t const owner = random(); // see deciding::reservations
    std::map<std::string, known_space> spaces;

    class_terms const& terms_of(struct_ops const& type) { return terms_.try_emplace(&type, type).first->second; }
    /// Never 0.
    std::uint64_t random() const { return feed->decisions().context().setup.chance->next() | 1; }
    std::uint64_t next_number();

    void add(std::shared_ptr<flight> const& sent);
    /// Does nothing if it has ended.
    void end(flight& one, flight::stage at);
    std::size_t undecided() const { return by_id_.size(); }
    /// The last one that writes the object, or null.
    std::shared_ptr<flight> writing(std::uint64_t name) const;

    bool has_line(std::uint64_t name) const { return lines_.contains(name); }
    /// The turn lasts while the result lives. A slow function loses it after a moment.
    awaitable<std::shared_ptr<void>> take_turn(std::uint64_t name, instant deadline);

private:
    struct line {
        std::deque<std::uint64_t> tickets;
        instant moved_at;
    };
    boost::unordered_flat_map<std::uint64_t, std::shared_ptr<flight>> by_id_, by_name_;
    std::map<std::uint64_t, line> lines_;
    std::map<struct_ops const*, class_terms> terms_;
    std::weak_ptr<flights> self_;
    std::uint64_t numbers_ = 0;

    void leave_line(std::uint64_t name, std::uint64_t ticket);
};

} // namespace dunlin::transacting
