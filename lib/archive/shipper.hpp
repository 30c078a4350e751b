// Shipper: follows the spaces of a node, gives their new entries to the outbox, and knows what the archive has.
//
// Each node tells the other holders what it has archived, so most entries are uploaded once. The node saves its ledgers
// now and then. After a crash it uploads the entries since then again, which does no harm.
// Threads  Used only on the executor of the node.
#pragma once
#include "collect.hpp"
#include "outbox.hpp"
#include "space_ledger.hpp"

namespace dunlin::archiving {

class shipper {
public:
    shipper(archive_parts parts, generation& current, outbox& out)
        : parts_(parts), generation_(current), outbox_(out), spaces_(parts.node, parts.tasks),
          wake_(parts.node.context, parts.tasks) {}

    /// Called when debts may have been paid.
    std::function<void()> on_progress;

    // ---- events
    void follow(space_set::body const& s);
    /// The node has dropped the space without leaving a copy to others.
    void discarded(std::string const& name, extent const& had);
    /// Takes the ledgers of an earlier run, and looks at the closed spaces.
    void start(decoder& saved);
    void recall_drops(bytes_view saved);
    void generation_changed();
    void take_archived(bytes_view message);
    void tell_archived(node_id const& to, bytes_view question);
    /// From now on, it leaves nothing to other nodes.
    void hurry();
    awaitable<void> run();

    // ---- questions
    /// Stands for all changes so far.
    std::uint64_t ticket() { return last_ticket_++; }
    /// An empty name stands for all spaces.
    bool has_archived(std::uint64_t ticket, std::string const& space = {}) const;
    /// For how long the archive has lacked some change that this node has.
    nanoseconds lag() const;
    /// True if only a base can give the archive what it lacks.
    bool needs_base() const;
    /// All that this node may have uploaded, also of spaces that it has just dropped.
    std::map<std::string, extent> held() const;
    /// Null if this node does not have the space, or has not looked at it yet.
    extent const* held(std::string const& space) const;
    /// False until held() knows each space.
    bool has_seen_all() const;
    /// Rises when write() would give other bytes.
    std::uint64_t version() const { return version_; }
    void write(encoder& out) const;

private:
    class space_watch;
    struct followed_space {
        space_ledger ledger;
        std::shared_ptr<space_watch> watch;
        std::optional<nanoseconds> first_asked_at, gap_since, ended_at;
        nanoseconds asked_at{};
        std::size_t parcels = 0; // in the outbox
        bool is_discarded = false;
    };
    /// The archive lacks it. The file has it too, because nothing else is left of the space.
    struct drop {
        std::string space;
        extent had;
        milliseconds at;
        bool is_packed = false;
    };
    using news = std::map<std::string, extent>;
    struct packing {
        outbox::parcel parcel{};
        news taken{};
        std::vector<std::uint64_t> drops{};
    };

    archive_parts const parts_;
    generation& generation_;
    outbox& outbox_;
    space_visitor spaces_;
    wakeup wake_;
    std::map<std::string, followed_space> all_;
    std::set<std::string> busy_; // they have debts, or have ended
    news untold_;
    std::uint64_t generation_id_ = 0, base_mark_ = 0, last_ticket_ = 1, version_ = 0;
    packing packed_;                      // there is only one, so that entries reach the outbox in their order
    std::map<std::uint64_t, drop> drops_; // by their tickets
    bool is_hurried_ = false, are_drops_unsaved_ = false;

    void changed(std::string const& name);
    void ended(std::string const& name, std::weak_ptr<space_watch> const& of, collected const& last);
    bool ships() const { return parts_.uploads() && generation_.base() && !outbox_.is_full(); }
    bool is_holder(node_id const& n, std::string const& space) const;
    bool has_other_holders(std::string const& space) const;
    void rely_on_base(std::string const& name);
    void pack(portion part);
    void note_drop(std::string const& name);
    void save_drops();
    void pack_drops();
    void send();
    void tell(node_id const& to, news const& about);
    void tell_news();
    void ask_peers();
    void look_at_ended(std::string const& name);
    awaitable<bool> look(std::string name);
};

} // namespace dunlin::archiving
