// Space directory: reads and writes the list of the nodes that hold each space. All nodes hold `main` and `dunlin`, so
// these two are not listed.
//
// The list consists of holder_entry objects in the roster's space (lib/space/core/members/roster.hpp). Each node writes
// only its own. An entry names one stay: the time from taking a space until dropping it. When a node has listed all its
// spaces, it writes an entry without a space. A node without that entry may hold any space.
//
// A space may also have terms, which any node writes: how many copies it wants, its incarnation, and whether it is
// lost. An entry of an earlier incarnation is *dropped*, and its node is no holder (space_keeper_drop.cpp).
// Cost     A change of one entry takes logarithmic time. A start reads all entries.
// Threads  It runs on the executor of the node.
#pragma once
#include "../../space/core/members/roster.hpp"
#include "../../space/space_body.hpp"

namespace dunlin {

class space_directory {
public:
    static constexpr std::uint32_t usual_copies = 3;
    using stays = std::map<node_id, std::uint64_t>;
    struct terms {
        std::uint32_t copies = 0, least = 0;
        std::uint64_t incarnation = 0;
        space_loss loss = space_loss::none;
        std::set<node_id> declined{};
        std::set<std::uint64_t> dropped{};

        /// 0 if nobody has asked for a number of copies.
        std::uint32_t asked() const { return std::max(least, copies); }
        std::uint32_t wanted() const { return std::max(least, copies ? copies : usual_copies); }
        bool is_lost() const { return loss != space_loss::none; }
        bool drops(std::uint64_t of_copy, std::uint64_t kept_for) const {
            return of_copy < incarnation || dropped.contains(kept_for);
        }
    };
    struct copy {
        std::uint64_t stay = 0, incarnation = 0, kept_for = 0;
    };
    using copies_by_node = std::map<node_id, copy>;

    /// `on_current` is called each time the directory has caught up with the roster's space. This node is listed for a
    /// space only when `may_list` is true. Call write_waiting() if that may have changed.
    space_directory(std::shared_ptr<space_body> roster, std::function<void()> on_current,
                    std::function<bool(std::string const&)> may_list, bool is_disposable);
    void stop();

    static bool lists(std::string const& space) { return space != "main" && space != "dunlin"; }

    // ---- reading
    /// False while the roster's space has changes that were not read yet.
    bool is_current() const { return watch_ && !is_reading_ && !watch_->has_answer(); }
    stays const& holders(std::string const& space) const;
    std::map<std::string, stays> const& all() const { return holders_; }
    /// False if that holder took the space after others, and has not got their data yet.
    bool is_filled(node_id const& n, std::string const& space) const { return !unfilled_.contains({n, space}); }
    /// True if a holder that is still on probation has begun the space. No proven member may have it yet.
    bool is_young(std::string const& space, cluster_view const& view) const;
    bool has_listed_all(node_id const& n) const { return holders({}).contains(n); }
    /// The spaces whose holders have changed since the last call. An empty name means that has_listed_all() has.
    std::set<std::string> take_changed() { return std::exchange(changed_, {}); }
    /// Makes take_changed() name the space, and calls `on_current` soon.
    void mark_changed(std::string const& space);
    std::vector<node_id> nodes() const;
    /// All that have entries or terms.
    std::set<std::string> spaces() const;

    bool has_terms() const { return !terms_.empty(); }
    bool has_terms(std::string const& space) const { return terms_.contains(space); }
    terms const& terms_of(std::string const& space) const;
    /// Those that were dropped are among them, but not among the holders.
    copies_by_node const& copies(std::string const& space) const;
    /// True if that node has a copy that its program has not opened.
    bool is_kept(node_id const& n, std::string const& space) const;
    bool is_dropped(node_id const& n, std::string const& space) const;
    /// That of a copy that is taken now.
    std::uint64_t incarnation(std::string const& space) const;

    // ---- writing
    /// Lists this node as a holder. If `is_new_stay` is false, an existing entry is kept.
    void hold(std::string const& space, bool is_new_stay, bool is_kept = false);
    void release(std::string const& space);
    /// Makes is_filled() true for this node, unless that stay has ended. If it fails, the space counts as changed.
    void mark_filled(std::string const& space, std::uint64_t stay);
    /// The same for a kept copy that the program has opened. One that was dropped stays so.
    void mark_opened(std::string const& space);
    /// The reverse, for a restored space.
    void mark_kept(std::string const& space);
    /// A null change erases them. If it fails, `then` gets false, and the space counts as changed.
    void change_terms(std::string const& space, std::function<void(holder_entry&)> how,
                      std::function<void(bool)> then = {});
    /// True until the last hold() or release() of the space has been written and read back.
    bool is_pending(std::string const& space) const { return wanted_.contains(space); }
    /// Nothing is written before this call. Call it when this node is in the roster, and has caught up with it.
    void allow_writes();
    /// Called then, before the first entry is written.
    std::function<void()> on_writable = [] {};
    void write_waiting();
    /// Erases the entries of a node that has left the roster.
    void forget(node_id const& n);

private:
    struct row {
        std::string space;
        std::uint64_t stay = 0; // 0: the object is absent
        bool is_filled = false, has_begun = false;
        std::uint64_t kept_for = 0, incarnation = 0;
        std::shared_ptr<terms const> of_space{}; // only in the terms of a space
    };
    struct wish {
        std::uint64_t stay = 0; // 0: no entry
        bool is_any_stay_enough = false, is_being_written = false, is_kept = false;
        std::optional<std::uint64_t> incarnation{}; // when the node took the space, if it knew that
    };
    std::shared_ptr<space_body> roster_;
    object_type& type_;
    std::function<void()> on_current_;
    std::function<bool(std::string const&)> may_list_;
    std::unique_ptr<object_watch> watch_;
    std::unique_ptr<timer> read_again_, write_again_;
    std::map<node_id, std::map<std::string, std::string>> entries_; // for each node: the space of each object key
    std::map<std::string, stays> holders_;
    std::set<std::pair<node_id, std::string>> unfilled_, beginners_;
    std::map<std::string, copies_by_node> copies_;
    std::map<std::string, std::shared_ptr<terms const>> terms_;
    std::map<std::string, std::string> space_of_terms_; // by object key
    std::set<std::string> changed_;
    std::map<std::string, wish> wanted_; // what the entries of this node must become
    std::set<std::string> unwritten_;    // the wishes that write() has to look at
    std::set<node_id> being_forgotten_;
    bool const is_disposable_;
    bool is_reading_ = true, may_write_ = false, is_write_posted_ = false;
    std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);

    node_id const& self() const { return roster_->context().setup.node; }
    template <class F> auto while_running(F f) { return while_alive(std::weak_ptr(alive_), std::move(f)); }
    void read_everything();
    void read_next_change();
    static row row_of(holder_entry const& e);
    void read(std::string const& key, row const& content);
    void read_terms(std::string const& key, row const& content);
    void list_unless_dropped(node_id const& n, std::string const& space, std::uint64_t stay);
    void unlist(node_id const& n, std::string const& space);
    void erase(node_id const& n, std::string const& key);
    void has_read();
    void want(std::string const& space, wish what);
    bool is_fulfilled(std::string const& space, wish const& what) const;
    void write_soon();
    void write();
    void write(std::string const& space);
    void retry(std::string const& space);
    void change_own(std::string const& space, std::function<void(row const&, object&)> how);
    void change(object_type& type, std::string const& key, std::function<void(object*)> how);
};

} // namespace dunlin
