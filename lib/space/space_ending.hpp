// Space ending: brings a space to the point at which its node can close it or drop it. It also answers the peers that
// want to drop the space.
//
//   waiting     until the space can end its turn. A close needs a checkpoint, and a drop passes its rights on
//   securing    only for a drop: enough peers confirm that they keep everything (net/gossip/drop_round.hpp). Meanwhile
//               the space takes no changes and no entries. If the deadline passes, it goes on as before
//   sending     the space makes its last entries, and the peers get up to two seconds to take them
//   saving      only for a close: all objects are written to their rows, so that the log is not needed to open it again
//
// If two nodes secure at once, the one with the greater id gives way: it forgets its answers, answers the other, and
// begins again later. So all but the last one succeed. A drop with witnesses gives up as soon as any peer asks.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../net/gossip/drop_round.hpp"
#include "../drop_options.hpp"
#include "context/space_context.hpp"

namespace dunlin {

class space_body;

class space_ending {
public:
    using error_code = boost::system::error_code;
    struct order {
        bool drops = false;
        drop_options terms;
        /// The ending has failed, and the space is as it was.
        std::function<void(error_code)> refused;
        /// The deadline has passed after the last change. The ending goes on.
        std::function<void(error_code)> late;
        /// The space has stopped. For a close, the argument has what is needed to open it again.
        std::function<void(stored_space)> ended;
        /// For a copy that no program uses: the peers that must confirm. It then ends without sending, in one step.
        std::optional<std::set<node_id>> witnesses{};
    };

    explicit space_ending(space_body& space) : space_(space) {}

    void begin(order what);
    /// Refuses a drop that still waits for its witnesses.
    void give_up();
    /// For a node that leaves or stops. Returns the peers that have saved all entries of the first call, and asks again
    /// while one of `awaited` has not. With `is_last`, the space takes no changes and no entries from then on.
    std::set<node_id> saved_by(std::set<node_id> const& awaited, bool is_last);
    /// Lets the space go on as before saved_by().
    void end_handover();
    /// Returns true if the message belongs to a drop.
    bool receive(peer_number from, space_message const& content);
    /// Called when the space stops for any reason.
    void stopped();

private:
    enum class stage : std::uint8_t { waiting, securing, sending, saving, writing_heads };
    struct work {
        order what;
        std::unique_ptr<timer> next_step;
        instant began{}, deadline{};
        stage at = stage::waiting;
        instant until{}; // securing: the end of giving way. sending: the end of the wait for peers
        std::optional<drop_round> round{};
        std::shared_ptr<std::optional<bool>> passing{}; // the result of rights::pass_on(), once it has ended
    };
    space_body& space_;
    std::unique_ptr<work> work_;
    std::unique_ptr<drop_round> handover_;

    void step();
    void step_later();
    bool has_passed_on_rights();
    error_code obstacle() const;
    bool has_too_few_holders() const;
    bool is_ready() const;
    void secure();
    void ask(drop_round const& round);
    bool is_in_last_round() const;
    std::size_t keepers() const;
    void end_changes();
    void save();
    void finish(stored_space held);
    void refuse(error_code why);
    void time_is_up();
    void take_entries(bool takes);
    void answer(peer_number from, word::keep const& question);
};

} // namespace dunlin
