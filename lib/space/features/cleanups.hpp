// Cleanups: notes what is left to do after an object was erased, renamed, or created with a claim. Its children must be
// erased, its names freed, or its hidden rest removed. A note is an object, so it shares the entry of its cause, and
// any node can finish the work.
//
// This class writes the notes, and says when there is work. lib/service/rules/cleanup.cpp does it.
// Time     It sets no timer. A node without peers finishes each note at once. Others do so at a tick, when it is old.
// Size     It keeps the keys of 10,000 new notes. Beyond that, the work reads all notes.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../crdt/latest.hpp"
#include "../../../crdt/map.hpp"
#include "../../../crdt/object.hpp"
#include "../../../crdt/set.hpp"
#include "../core/index/field_terms.hpp"
#include "../core/object/erasures.hpp"
#include "space_parts.hpp"

namespace dunlin {

struct cleanup_note { // object key: see new_key()
    latest<std::string> type, key;
    latest<std::int64_t> made_ms;
    set<std::uint64_t> lives;                    // that have ended
    map<std::string, latest<std::string>> names; // field -> hash_of_name() of the value that it had
    // Notes that release 0.4 has stored lack these:
    map<std::string, latest<std::string>> plain_names; // field -> the second of hashes_of_name()
    set<std::string> away;                             // see cleanups::away()
    latest<bool> is_by_caller;                         // and not by an expiry
};
DUNLIN_OBJECT_AS("dunlin.cleanup", cleanup_note, type, key, made_ms, lives, names, plain_names, away, is_by_caller)

/// A UUID of version 7. So keys are in the order of their making, to the millisecond.
std::string new_key(space_context const& in);
/// Stands for a unique_name_in(), which may be personal data. Empty for an optional without a value.
std::string hash_of_name(struct_ops::member const& field, bytes_view value);
/// All that a write must take. An optional field also takes the hash of its content, because other nodes may still
/// declare the field as a plain one.
std::vector<std::string> hashes_of_name(struct_ops::member const& field, bytes_view value);
/// The name by which a creation claims its key. Its field is "".
std::string hash_of_key(bytes_view key);
/// True if the value has this hash, as a plain value or as an optional one.
bool is_hash_of(std::string const& hash, char kind, bytes_view value);

/// What a reference with a cascade has stored about its target (lib/service/rules/references.hpp).
struct binding {
    std::uint64_t life = 0, target = 0;

    static std::uint64_t hash_of(std::string const& space, std::string const& key);
    /// Reads a field "dunlin.cascade TYPE FIELD".
    static binding in(void const* field);
};

class cleanups final : public space_observer {
public:
    using names = std::map<std::string, std::vector<std::string>>; // field -> hashes_of_name()
    using node_names = std::vector<std::string>;                   // in hex
    struct work {
        std::vector<std::string> notes;       // new ones, whose children are to be erased
        bool has_more = false;                // any note may be new
        bool finishes = false;                // the old notes are to be finished
        std::vector<struct_ops const*> types; // their unique fields are new, so their objects may have duplicates
        std::map<std::string, std::set<std::string>> expired; // keys, by their transactional type
    };
    static constexpr std::chrono::seconds old_after{10};

    /// `note_type` declares cleanup_note.
    cleanups(space_parts const& parts, std::function<object_type&()> note_type);

    /// This is a change of the running turn.
    void note(object const& o, std::vector<std::uint64_t> const& lives, names const& freed);
    /// The same for the claim of its key, which is freed when all nodes have the object.
    void note_claim(object const& o);
    /// The members to which this node has no link. None of them can be the caller of an erase here.
    node_names away() const;
    /// Erases a child. Its own children then wait for the same members as it has. A leaf without unique values needs no
    /// note if there are no peers, whose programs could give it children.
    void erase_child(object& o, node_names const& away, bool is_leaf);

    /// Nothing if the work has ended. setup.clean_up is called when there is some again.
    std::optional<work> take();
    /// True from an erase of the object on this node until the work has tried to erase its children.
    bool awaits_cascade(object const& o) const {
        return is_working_ && (erased_.contains(o.hash) || in_work_.contains(o.hash));
    }
    void cascaded() { in_work_.clear(); }
    /// Called after the finishing, if notes are left.
    void finish_later();
    /// The same, but it also erases children while a member is away.
    void repeat_later();
    /// Finishes the old notes now.
    void hurry();
    /// True if no other node holds the space.
    bool is_alone() const;
    /// True if no other node could open it either.
    bool is_only_node() const { return space_.context.cluster.size <= 1 && is_alone(); }

    // ---- events
    void object_changed(object& o, object_change const& change) override {
        if (!type_ && change.remote) notice(*o.type());
        if (o.type() == type_ && o.live()) add(o.key, change.remote);
    }
    void cold_object_changed(object_type& type, std::string_view key, object_change const& change) override {
        if (!type_) notice(type);
        if (&type == type_ && !is_marked_as_erase(change.delta)) add(key, true);
    }
    void type_declared(object_type& type) override;
    void rows_replaced() override { look_at_all(); }
    void started() override;
    void tick() override;
    instant tick_due() override;

private:
    static constexpr std::size_t keys_max = 10'000;
    space_parts const space_;
    std::function<object_type&()> const note_type_;
    object_type* type_ = nullptr; // null until this node takes part in the work
    work due_;
    std::set<std::uint64_t> erased_, in_work_; // hashes of objects, before and after take()
    std::vector<struct_ops const*> unchecked_;
    instant finish_at_ = instant::max(), begin_at_ = instant::max();
    node_names const* away_of_parent_ = nullptr; // inside of erase_child()
    bool is_childless_ = false;                  // the same
    bool is_working_ = false, repeats_ = false;

    bool has_started() const { return space_.context.state.is(start_stage::done); }
    void add(std::string_view key, bool is_remote);
    void notice(object_type const& type);
    void look_at_all();
    void check_new_rules();
    void wake();
};

} // namespace dunlin
