// Space body: one space on this node. It owns the parts, passes each event from outside to the right one, and decides
// the order of things when the store commits and when the space ends. It keeps no state of its own.
//
// A part uses only the parts that are declared before it. It reports what happens to the observer, which is the
// features. Events come in here: from the node, from the fields of objects (object_host), from the replication machine
// (replica), and from the store, when it has committed or failed.
//
//   the program changes a field   touched() ─▶ turns_ ─▶ log_, gossip_, objects_ ─▶ features_
//   a peer sends an entry         receive() ─▶ gossip_ ─▶ absorb() ─▶ applier_ ─▶ log_, objects_ ─▶ features_
//   the store commits             log_ ─▶ committed() ─▶ gossip_, features_, checkpoints_, objects_
//
// Life     Make it with make_shared: through parts_owner, deferred calls find out whether it still exists. Without a
//          file, own() starts it. With a file, see space_recovery.hpp. stop() ends it at any time, without the node.
// Threads  Used only on the space's executor, which may differ from the node's.
//
// Folder lib/space/: a space as a whole. Read next: context/space_state.hpp (what is allowed when), and
// turns/space_turns.hpp (a change is made here).
#pragma once
#include "features/space_features.hpp"
#include "missing_entries.hpp"
#include "space_ending.hpp"
#include "space_recovery.hpp"
#include "transfer/catch_up.hpp"

namespace dunlin {

/// Throws bad_struct if a shard cannot hold objects of this type.
void check_type_of_shard(struct_ops const& ops);

class space_body final : public parts_owner, public replica, public object_host {
    std::map<std::string, std::string> sharded_types_; // see note_sharded()
    space_context context_;                            // the settings, the state, the writers and the observer
    space_file file_;                                  // its share of the node's file, and whether that works
    space_types types_;                                // the types of objects, the schema and the codec
    space_log log_;                                    // the heads, the entries, and which of them are on disk
    gossip_runner gossip_;                             // the links, and the replication machine
    space_objects objects_;                            // the objects, in memory and in rows
    space_turns turns_;                                // the changes of this node, until they are an entry
    space_runs runs_;                                  // closed runs and removed nodes
    peer_checks checks_;                               // which entries and states of peers are accepted
    entry_applier applier_;                            // entries of peers
    checkpointer checkpoints_;                         // when objects are written, so that the log can be cut
    object_lister lister_;                             // pages of objects
    catch_up catch_up_;                                // the log or the whole state, for a peer
    state_intake intake_;                              // the whole state of a peer
    space_recovery recovery_;                          // the start, and a file that is open again
    space_features features_;        // waits, expiry, rights, watches, indexes, and all else that observes
    space_ending ending_{*this};     // a close or a drop; it steers the space as a whole
    missing_entries missing_{*this}; // those of other workers, for which calls wait

public:
    explicit space_body(space_setup setup);

    // ---- the parts
    space_context& context() { return context_; }
    space_file& file() { return file_; }
    space_types& types() { return types_; }
    space_log& log() { return log_; }
    gossip_runner& gossip() { return gossip_; }
    space_objects& objects() { return objects_; }
    space_turns& turns() { return turns_; }
    space_runs& runs() { return runs_; }
    checkpointer& checkpoints() { return checkpoints_; }
    object_lister& lister() { return lister_; }
    catch_up& catching_up() { return catch_up_; }
    state_intake& intake() { return intake_; }
    space_recovery& recovery() { return recovery_; }
    space_features& features() { return features_; }
    space_ending& ending() { return ending_; }
    missing_entries& missing() { return missing_; }

    // ---- short ways to what most callers need of them
    std::string const& name() const { return context_.setup.name; }
    any_io_executor executor() const { return context_.setup.executor; }
    std::uint32_t self() const { return context_.self; } // the slot of this run in table()
    bool stopped() const { return context_.is_stopped(); }
    bool synced() const { return gossip_.synced() && !is_shut_out(); }
    /// True if a call of the program need not wait for entries, of the cluster or of another worker.
    bool is_current() { return synced() && !missing_.are_any(); }
    /// The copy is not valid then, so the program's reads fail with space_context::ended().
    bool is_shut_out() const { return context_.state.is(run_stage::shut_out); }
    bool overloaded() const { return turns_.overloaded(); }
    replication& machine() { return gossip_.machine(); }
    space_waits& waits() { return features_.waits; }
    /// Ends the turn if that is possible, and sends the entries that wait for push_delay.
    void push();
    std::uint64_t seal() { return turns_.seal(); }
    /// Null if this run has made none.
    dot last_own_entry() const {
        auto const number = known()[self()].number;
        return number ? dot(self(), number) : dot();
    }
    object_type* find_type(std::string_view name) const { return types_.registry.find(name); }
    object* find(object_type& type, std::string_view key) { return objects_.find(type, key); }
    void open(object_type& type, std::string key, open_handler h) { objects_.open(type, std::move(key), std::move(h)); }
    void unpin(object& o) { objects_.unpin(o); }

    // ---- work for several parts
    /// Declares a struct of this program, and returns its type. If only the schema knew the type, this seals the turn
    /// and moves the objects to new addresses. `reserved`: the name may begin with "dunlin".
    object_type& type_of(struct_ops const& ops, bool reserved = false);
    /// See space_schema::admit(), which type_of() calls. Returns false if the type has to be checked again.
    bool admit(struct_ops const& type, std::string const& sharded_space = {}, bool is_used = true);
    /// For a stored type that the program has not used: declares it if it needs work or hides secrets without a call.
    void declare_if_it_has_work(struct_ops const& ops);
    /// Throws bad_call if this is a shard, and the key belongs to another one.
    void require_key(struct_ops const& type, std::string_view key) const {
        if (context_.setup.has_key && !context_.setup.has_key(key)) refuse_foreign_key(type, key);
    }
    /// For `main`: the program has declared this type in that sharded space too.
    void note_sharded(std::string const& type, std::string const& sharded_space);
    /// A message of a peer, for a feature or for the replication.
    void receive(peer_number from, space_message&& content);
    /// Has the processor fetch the parts that each entry needs. Any thread may call it.
    void prefetch() const;
    /// Then this fetches the rest of what a change needs. Only for the executor of the space.
    void prefetch_for_change() const;
    space_figures figures();
    /// The checks that are too costly for each change. The simulator calls this between events.
    void check_invariants() const;

    // ---- life
    /// Sets the writer of this run. Must be called before anything is changed.
    void own(writer_id const& w);
    /// Called when the node or the space ends. Queues all changes for the file. Later changes throw. Gossip continues.
    void end_changes();
    /// After end_changes(): true when every linked peer has all our entries.
    bool has_sent_all();
    /// One round of giving our entries to the node `to`, before a repair. The last round also calls end_changes().
    handover hand_over(node_id const& to, bool is_last);
    /// Seals the turn, and answers all callers that wait with `stopped`. Their changes may reach the disk all the same,
    /// because the store finishes what is queued. The space does not use the store after this.
    void stop();

    // ---- replica (replication.hpp explains each): the replication machine reads the log, hands in the entries and
    // states of peers, and asks whether the space can take them
    heads const& known() const override { return log_.known(); }
    version_vector const& durable() const override { return log_.durable(); }
    version_vector const& last_dropped() const override { return log_.entries().last_dropped(); }
    bool absorb(entry const& e, entry_body const& body) override { return applier_.absorb(e, body); }
    bool full() const override;
    std::uint64_t most_of(writer_id const& w) const override;
    void read_log(std::uint64_t request, id_vector const& have, std::size_t budget_bytes) override;
    void read_state(std::uint64_t request, std::uint64_t token, std::string const& cursor) override;
    void drop_state(std::uint64_t token) override { catch_up_.drop_state(token); }
    void stage_state(std::string piece) override { intake_.take(std::move(piece)); }
    void finish_state() override { intake_.finish(); }
    void abandon_state() override { intake_.abandon(); }
    bool is_short_of_memory() const override { return objects_.cache().bytes() > context_.setup.memory_bytes; }
    std::uint64_t most_in_state_of(node_id const& node, writer_id const& w) const override;

    // ---- object_host (object.hpp explains each): a field reports that the program changes it, which may throw, and
    // asks for the time, the writers and the leases
    void touched(object& o) override { turns_.touched(o); }
    void take_in_turn(object& o) override { turns_.take_in_turn(o); }
    bool may_begin_anew(object& o) const override { return turns_.may_begin_anew(o); }
    writers& table() override { return context_.table; }
    std::int64_t now_ms() const override { return turns_.now_ms(); }
    void rights_changed(object& o) override;
    std::int64_t lease_ms(std::uint32_t writer, std::uint64_t stamp) const override;
    void announced() override;
    void changes_guarded(object const& o, std::string_view field) const override;
    bool schema_has(std::string_view type, std::uint32_t field) const override;
    void seed_texts(object& o) override { turns_.seed_texts(o); }
    void show_undeclared_ephemerals(object const& o, boost::json::object& out) const override;

private:
    void refuse_foreign_key(struct_ops const& type, std::string_view key) const;
    void prefetch_for_entry() const;
    void committed();
    void file_failed();
};

} // namespace dunlin
