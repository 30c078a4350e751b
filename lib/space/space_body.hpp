// Space body: implements one space on this node, with its objects, its running turn, its log and its gossip.
//
// A change by the program calls touched(). Later, seal() makes an entry and passes it to the log, the file and the
// replication machine (net/gossip/replication.hpp), which sends it to the peers. The machine passes an entry of a peer
// to absorb(), which seals our turn, checks the whole entry, logs it, joins it, and notifies the watches.
//
// A turn is a group of local changes that become one entry. It begins with the first change. It ends when the posted
// seal runs, when an atomic begins or ends, when seal() is called, or before an entry of a peer is applied. So nothing
// from peers is ever applied in the middle of a turn.
//
// An object is present, absent or unknown. A present object is in memory or cold. A cold object consists of its row in
// the file and its pending deltas in memory. An object is unknown if its row is damaged. An unknown object cannot be
// opened and is not part of a digest. It does not count as erased, and it is fetched from peers.
// Files    The functions are defined in space_*.cpp. Each heading in the class below names the files.
// length: one class, whose functions are declared in one place
// Threads  Used only on the space's executor, which may differ from the node's. The store answers via `on_executor`.
//
// length: one class, whose declarations cannot be split over files.
//
// Folder lib/space/: the life of a space: turns, entries of peers, saving, and the order of all this. Read next:
// space_turn.cpp (a change is made here) and space_absorb.cpp (a change comes from a peer).
// length: it declares all that the parts of a space call
#pragma once
#include "../call/while_alive.hpp"
#include "../error.hpp"
#include "space_parts.hpp"
#include <boost/asio/post.hpp>

namespace dunlin {

class space_body final : public replica,
                         public object_host,
                         private host_of_parts,
                         public std::enable_shared_from_this<space_body> {
public:
    explicit space_body(space_setup setup);
    ~space_body();

    // ---- types and objects (space_types.cpp, space_objects.cpp)
    /// Returns the type of a struct of this program. If only the schema knew the type, its objects now get this struct.
    object_type& type_of(struct_ops const& ops, bool reserved = false);
    object_type* find_type(std::string_view name) const { return types_.find(name); }
    object* find(object_type& type, std::string_view key);
    void open(object_type& type, std::string key, open_handler handler) override;
    /// Returns the object, pinned, if it is in memory. If not, a space with a file returns null; others create it.
    object* local(object_type& type, std::string_view key);
    void pin(object& o) override;
    void unpin(object& o) override;
    /// Throws rights_elsewhere if a bounded counter in the object has rights that are not in this run's pocket.
    void erase(object& o) override;
    /// Lists a page of objects in hash order. Erased ones are included, cold ones are copies. Null `type`: all types.
    void each_object(object_type* type, std::int64_t after, std::size_t limit, object_page done) override;
    /// Writes all types and fields as JSON, with the kind of each field and the node that declared it.
    void schema_json(boost::json::object& out) const { schema_.to_json(out); }
    std::size_t resident() const { return objects_.size(); }
    std::size_t resident_bytes() const override { return objects_.bytes(); }
    /// Size of the deltas that wait for objects that are not in memory.
    std::size_t pending_bytes() const { return cold_.received.bytes(); }
    space_figures figures();
    comparison_runner& comparisons() { return comparisons_; }

    // ---- deferred calls, which are dropped if the space has stopped by then
    template <class F> auto while_running(F f) {
        return while_alive(weak_from_this(), [this, f = std::move(f)](auto&&... arguments) mutable {
            if (!stopped_) f(std::forward<decltype(arguments)>(arguments)...);
        });
    }
    template <class F> void post(F f) { boost::asio::post(setup_.executor, while_running(std::move(f))); }

    // ---- object_host, for the fields of objects (space_turn.cpp)
    void touched(object& o) override;
    void take_in_turn(object& o) override;
    bool may_begin_anew(object& o) const override;
    void rights_changed(object& o) override { rights_.moved(o); }
    std::int64_t now_ms() const override { return setup_.clock->wall_now().count(); }
    std::int64_t lease_ms(std::uint32_t writer, std::uint64_t stamp) const override;
    void announced() override { leases_.announced(); }
    void changes_sequence() const override;
    void show_undeclared_ephemerals(object const& o, boost::json::object& out) const override;

    // ---- turns (space_turn.cpp)
    /// Ends the running turn and makes its entry. Returns the number of the entry, or 0 if nothing was changed.
    std::uint64_t seal() override;
    void begin_atomic();
    std::uint64_t commit_atomic();
    void roll_back();
    bool in_atomic() const override { return turn_.is_atomic(); }

    // ---- rights of bounded counters (rights.hpp)
    rights& moves() { return rights_; }
    ended_pockets& pockets() { return pockets_; }
    bool may_change() const override { return !is_busy() && !overloaded(); }
    /// True if no change can be made at the moment.
    bool is_busy() const { return stopped_ || turn_.is_atomic() || turn_.is_applying() || rebuilding(); }
    /// Called when the node stops. Moves the rights in this run's pockets to the node's reserve, for the next run.
    void put_all_back();
    /// Sets two counts from the roster: the other members that have a file, and the other nodes that have none.
    void members_are(std::size_t others, std::size_t guests);
    removed_nodes& removed() { return removed_; }
    /// Makes all further changes and waits fail with `why`. Called if this node was removed, or its copy is too old.
    void shut_out(boost::system::error_code why);

    /// The part that closes runs that have ended.
    run_closer& closer() { return closer_; }
    object_trimmer& trimmer() { return trimmer_; }

    // ---- expiry (expiry_sweeper.hpp, space_expiry.cpp)
    bool hears_somebody() const { return contact_.hears_somebody(); }
    void notify_expired(object& o) override;
    void leave();
    void look_whether_awake() override;
    bool is_runs(object const& o) const override { return leases_.is(o); }
    /// True if the row of `o` is unreadable. Only internal objects, like the schema, are in memory with such a row.
    bool is_unknown(object const& o) const override { return cold_.is_unknown(o); }
    void end_step() override;
    void find_due(due_query query, std::function<void(std::vector<due_item> const*)> done) override;
    object_type* type_of_row(due_item const& item) override;
    void load_due(due_item const& item, std::function<void(bool ok)> done) override;
    std::vector<type_and_key> cold_that_ends() override;
    void load_cold(type_and_key const& name, std::function<void(bool ok)> done) override;
    void clock_went_back() override;

    // ---- objects in the order of a field (indexes.hpp)
    indexes& orders() { return indexes_; }
    void end_turn_before_a_look() override;
    std::weak_ptr<void const> life() const override { return weak_from_this(); }
    /// If entries of peers were refused for lack of room, and there is room now, pulls them again.
    void take_in_again() override;
    /// True if the rows do not match the version vector. Cold objects and entries are refused until a state is joined.
    bool rows_mislead() const override { return intake_.progress().rows_mislead(); }
    /// True while a state is being joined or the file is being read again. Cold objects must not be used then.
    bool rebuilding() const override { return intake_.is_joining() || rereader_.is_reading(); }

    // ---- ephemeral values, sent to peers but never stored (ephemeral_exchange.hpp, space_ephemerals.cpp)
    void idle(peer_number p);
    ephemeral_table const& ephemeral_values() const { return ephemerals_.table(); }

    // ---- waiting
    /// The callers that wait for a save, for copies, for the cluster or for room.
    space_waits& waits() { return waits_; }
    bool synced() const override { return gossip_ && gossip_->synced(); }
    /// True if this node has all entries that the linked nodes have.
    bool is_level() const { return gossip_ && gossip_->is_level(); }
    boost::system::error_code memory_full() const override;
    bool is_saved(dot d) const override { return !store_ || durable_.covers(d) || heads_.is_closed(d.slot()); }
    /// The version vector of all applied entries. all_saved() says whether they are all on disk.
    version_vector const& applied() const { return heads_.applied(); }
    bool all_saved() const { return !store_ || durable_.covers(heads_.applied()); }
    bool overloaded() const override;
    /// Adds a watch of the object `o`, or of the type `t` if `o` is null. Returns the group of watches it belongs to.
    boost::intrusive_ptr<watch_group> add_watch(object_watch& w, object* o, object_type* t);
    void remove_watch(object_watch& w, object* o, object_type* t);

    // ---- replica, called by the replication machine (space_absorb.cpp, space_disk.cpp, space_list.cpp)
    heads const& known() const override { return heads_; }
    version_vector const& durable() const override { return durable_; }
    version_vector const& last_dropped() const override { return log_.last_dropped(); }
    bool absorb(entry const& e, entry_body const& body) override;
    bool full() const override;
    std::uint64_t most_of(writer_id const& w) const override;
    void read_log(std::uint64_t request, id_vector const& have, std::size_t budget_bytes) override;
    void read_state(std::uint64_t request, std::uint64_t token, std::string const& cursor) override;
    void drop_state(std::uint64_t token) override { catch_up_.drop_state(token); }
    void stage_state(std::string piece) override { intake_.take(std::move(piece)); }
    void finish_state() override;
    void abandon_state() override { intake_.abandon(); }

    // ---- start, stop and links (space_start.cpp, space_body.cpp, space_reopen.cpp)
    /// Sets the writer of this run. Must be called before anything is changed.
    void own(writer_id const& w);
    /// Called before start() if there are other nodes. synced() is then false until the space has their entries.
    void wait_for_others() { setup_.alone = false; }
    void found(stored_space const& held);
    void replay(std::uint64_t row, series const& s) override;
    void start(std::function<void()> done);
    void stop();
    /// Called when the node stops. Queues all changes for the file. Later changes throw `stopped`. Gossip continues.
    void end_changes();
    /// After end_changes(): true when every linked peer has all our entries.
    bool has_sent_all();
    /// Like replication::hand_over(). The last round also calls end_changes().
    handover hand_over(node_id const& to, bool is_last);
    /// Called if the roster names no other member. Then no peer can replace the entries that the file has lost.
    void nobody_else();
    /// Called when the file fails. All waits for a save fail now, and nothing is written until the file is open again.
    void file_lost(boost::system::error_code why);
    /// Called when the disk is full. Fails each open() that is waiting for a write to its object's row.
    void file_full();
    void reopened(stored_space const& held, store_summary const& file);
    /// Calls `then` once the entries that the reopened file lacks are queued for writing, or this has failed.
    void after_reopening(std::function<void()> then);
    /// Called when another space of the file wants the log to be cut. Begins a checkpoint if this space has entries in
    /// log rows above its checkpoint row.
    void log_is_long();
    void peer_up(peer_number p, node_id const& node, bool counted);
    void peer_down(peer_number p);
    void congested(peer_number p, bool is);
    void count(node_id const& node, bool counted);
    void receive(peer_number from, space_message&& content);
    replication& machine() { return *gossip_; }
    writers& table() override { return table_; }
    kind_registry& kinds() { return types_.kinds(); }
    type_registry& types() { return types_; }
    std::string const& name() const { return setup_.name; }
    any_io_executor executor() const { return setup_.executor; }
    dunlin::thresholds const& thresholds() const { return setup_.thresholds; }
    clock& time() { return *setup_.clock; }
    thread_check& threads() { return *setup_.threads; }
    std::uint32_t self() const { return self_; }
    entry_log const& log() const { return log_; }
    bool stopped() const override { return stopped_; }
    bool has_file() const override { return store_; }
    /// True if no state is being received, and no write of a received state is queued.
    bool staging_is_empty() const { return intake_.is_empty() && !rows_.has_others(); }
    std::function<void(bool remote)> on_entry; // called after each entry; lets the node see roster changes

private:
    space_setup setup_;
    store* store_; // null if there is no file
    writers table_;
    heads heads_;
    version_vector durable_; // the entries that are on disk
    std::uint32_t self_ = writers::none, store_space_ = 0;
    stamp_clock stamps_{*setup_.clock, heads_, setup_.alarm};
    entry_log log_{setup_.thresholds};
    bool stopped_ = false, loaded_ = false;
    bool changes_ended_ = false; // the node is stopping, so changes are refused
    unsigned const forks_;       // forks() when the space was made; differs from forks() in a forked child
    bool log_damaged_ = false;   // the start found that the log may lack entries that the heads include
    bool was_full_ = false;      // entries of peers were refused for lack of room; see take_in_again()
    boost::system::error_code store_error_, shut_out_; // why the file has failed, and why changes are refused

    // objects
    type_registry types_;
    space_counts counts_; // counts of entries, opens and loads, for the statistics
    figure_sender figures_;
    object_codec codec_{store_, types_, table_, *this, setup_.thresholds};
    object_cache objects_{*this, *this};
    cold_objects cold_{codec_};
    bool room_posted_ = false; // make_room() is posted, because there is more to evict
    space_schema schema_;
    peer_checks checks_{*this, types_, schema_, heads_};
    answers answers_{*this, setup_.on_executor};
    object_rows rows_{store_, answers_, *this};
    object_lister lister_{*this, rows_, cold_, codec_};
    object_saver saver_{*this, rows_, codec_, objects_};
    delta_saver deltas_{*this, rows_, codec_, cold_};
    checkpointer checkpointer_{*this, setup_.log_above_checkpoint(), setup_.thresholds};

    // the turn, and the callers that wait
    turn turn_;
    std::optional<thread_check::scope> inside_atomic_;
    new_dependencies unnamed_;
    entry_maker entries_{heads_, unnamed_, setup_.thresholds};
    series made_;             // our last entry, for gossip; kept here so that turns reuse its buffer
    bool hold_entry_ = false; // the next entry must not be sent before it is on disk
    space_waits waits_{*this, setup_.executor, *setup_.clock, threads()};
    watch_notifier watches_;
    bool room_asked_ = false, commit_posted_ = false; // check_room() is scheduled; committed() is scheduled

    // peers
    cluster_contact contact_{heads_};
    ephemeral_exchange ephemerals_;
    gossip_runner gossip_;
    instant ephemerals_due_{};
    std::map<type_and_key, std::uint64_t> watch_loads_; // objects being loaded for watches, and their changed fields

    // the log in the file, and states of peers
    std::uint64_t objects_hold_ = 0; // the last log row in the stored objects if the stored heads are older, else 0
    log_rereader rereader_;
    catch_up catch_up_{*this, store_, answers_, heads_, log_, *setup_.clock};
    state_intake intake_{*this, rows_, codec_, cold_, checks_, heads_};
    space_row row_{*this, store_, answers_, heads_, intake_.progress()};
    std::uint64_t joined_position_ = 0; // the position in the log at which the last join has ended
    std::vector<std::function<void()>> after_joining_;

    // calls that wait until rebuilding() is false
    run_closer closer_{*this, *setup_.clock, *setup_.chance, heads_, setup_.closing};
    bool holds_up_closing_ = false; // the alarm of run_holds_up_closing() was raised
    object_trimmer trimmer_{heads_};
    common_entries common_{table_, heads_.closed(), [this] { return closer_.closings(); }};
    tombstone_collector tombstones_{*this, setup_, heads_, store_ ? durable_ : heads_.applied()};
    comparison_runner comparisons_{*this, setup_, heads_, codec_, types_, figures_};
    removed_nodes removed_;
    rights rights_;
    ended_pockets pockets_{*this, types_, heads_, *setup_.clock};
    expiry_sweeper expiry_sweeper_;
    leases leases_;
    indexes indexes_;

    // ---- space_turn.cpp
    void end_atomic();
    std::uint64_t seal_turn(std::size_t bytes);
    std::uint64_t make_entry(std::vector<object*> const& changed, std::size_t& from, std::size_t bytes);
    void mark_written(std::vector<object*> const& content, entry const& e, std::uint64_t position);
    void end_turn();
    std::uint64_t publish(entry const& e, std::uint64_t prior, bool hold = false);
    void describe_turn();
    void end_running_turn() override { seal(); }
    bool disk_is_behind() const;
    // ---- space_absorb.cpp
    std::size_t join_entry(entry const& e, entry_body const& body, std::uint64_t position, std::uint64_t row = 0);
    void note_change(object& o, std::uint64_t members, bool remote, dot at, bool ephemeral = false);
    void notify_of_pending(object_type& type, change_record c);
    void notify_watches();
    // ---- space_objects.cpp, space_types.cpp
    void object_is_made(object& o) override { ephemerals_.show(o); }
    void object_is_forgotten(object& o) override { expiry_sweeper_.forget(o); }
    bool has_rights(object& o) const override { return o.type->holds_rights && rights_.has_pocket(o); }
    bool put_rights_back(object& o) override;
    void begin_load(type_and_key const& name) override;
    void load(object_type& type, std::string const& key) override;
    void loaded(object_type& type, object_name const& name, boost::system::error_code ec, object_state&& row);
    void now_unknown(object_type& type, std::string const& key) override;
    void finish_open(object_type& type, std::string const& key, boost::system::error_code ec, object* o);
    void make_room() override;
    object* in_memory(object_type& type, std::string_view key) override { return find(type, key); }
    void relocate(object_type& type, struct_ops const& ops);
    // ---- space_disk.cpp, space_reopen.cpp
    void write_entry(writer_id const& w, entry_log::item const& i, std::uint64_t position);
    void entry_saved(std::uint64_t position, write_result const& r);
    void committed();
    void entries_are_saved(version_vector const& entries) override;
    void heads_are_too_large() override;
    bool has_lost_file() const override { return bool(store_error_); }
    bool lost(boost::system::error_code ec) override;
    void rows_are_lost() override;
    void log_is_reread() override;
    // ---- space_checkpoints.cpp
    /// True if `o` may be saved. It may not if it is unknown, because its row must not be overwritten then.
    bool may_save(object const& o) const { return store_ && !cold_.is_unknown(o); }
    void mark_dirty(object& o, std::uint64_t position);
    void mark_dirty(object& o, std::uint64_t position, entry const& e, entry_body const& body, bytes_view delta);
    void mark_unsaved(object& o, std::uint64_t position) override;
    bool may_checkpoint() const override;
    void checkpoint() { checkpointer_.begin(log_.next_position()); }
    void checkpoint_at_stop();
    void raise_checkpoint_row() override;
    void save_state(object& o) override { saver_.save(o); }
    bool save_waiting_deltas(std::uint64_t before) override { return deltas_.save_older(before); }
    bool load_replayed() override { return deltas_.load_replayed(); }
    bool has_queue_room() const override { return !store_->half_full(); }
    bool is_writing_much() const override { return rows_.is_writing_much(); }
    void when_rows_have_moved(std::function<void()> f) override { rows_.wait(std::move(f)); }
    bool may_append_to_row(type_and_key const& name) const override;
    void fold(object& o) override { trimmer_.fold(o); }
    void row_is_queued(std::int64_t ends_ms) override;
    void state_not_saved(type_and_key const& name, write_result const& r) override;
    void row_not_written(type_and_key const& name, write_result const& r) override;
    std::uint64_t log_position() const override { return log_.next_position(); }
    // ---- space_list.cpp
    boost::system::error_code rows_error() const override;
    bool can_read_objects() const override;
    bool has_unknown_objects() const override { return cold_.has_unknown(); }
    std::vector<object_type*> all_types() const override;
    void log_is_read(std::uint64_t request, log_range&& range) override;
    void state_is_read(std::uint64_t request, state_piece&& piece) override;
    std::string schema_state() override;
    void read_objects(std::int64_t after, std::function<void(state_page&&)> then) override;
    // ---- space_join.cpp
    void rows_fell_behind();
    void fold_log();
    void want_state() override { gossip_->want_state(); }
    /// The number of the space in the file; 0 while a peer's state is written into its rows, so that reads find none.
    std::uint32_t readable_space() const override { return intake_.first().hides_rows() ? 0 : store_space_; }
    std::string reach_of_hidden_rows() override { return intake_.first().stored_reach(table_); }
    std::uint32_t place_of_state(bool in_place) override;
    void piece_is_written(bool ok) override;
    void save_progress() override { row_.save(); }
    void hidden_rows_are_gone() override;
    bool has_room_for_state() const override { return objects_.bytes() <= 2 * setup_.memory_bytes; }
    std::vector<object*> objects_in_memory() const override { return objects_.all(); }
    void write_joined(object const& o, std::string state) override { saver_.save_cold(o, std::move(state)); }
    std::vector<object*> join_residents(incoming_state const& s);
    void switch_to(incoming_state const& s) override;
    void joined_in_part(std::string const& why) override;
    void join_is_interrupted();
    void state_finished(bool ok) override;
    void join_has_ended() override;
    // ---- space_rights.cpp
    void uses_pockets() override { pockets_.uses_pockets(); }
    bool wrote_file(writer_id const& run) const override { return pockets_.wrote_file(run); }
    rights::closed_pockets pockets_in(object& o) const override { return rights_.pockets_of_closed_runs(o); }
    wide_int release_pockets(object& o, bool withheld_too) override { return rights_.release(o, withheld_too); }
    boost::system::error_code refuses_changes() const override;
    void save_file_runs(std::string record, std::function<void()> failed) override;
    void rights_are_withheld(std::string const& alarm) override;
    // ---- space_closing.cpp, space_tombstones.cpp
    closing_view view_of_closing(cluster_view const& cluster, bool is_new) const override;
    bool may_close_runs() const override;
    void end_turn_on_disk() override;
    void close_runs(closed_runs const& then) override;
    void runs_are_closed() override;
    void later_run_found(std::uint32_t run) override;
    void run_holds_up_closing() override;
    void needs_restart(node_alarm why);
    void outdated() override;
    void run_has_ended(bool has_spoken);
    bool may_free_tombstones() const override;
    bool is_checkpointed(std::uint64_t position, std::uint64_t& row) override;
    void tombstones_are_freed(object& o) override;
    // ---- space_ephemerals.cpp, space_expiry.cpp, space_waiting.cpp
    void see_stamp_of_peer(std::uint64_t stamp, bool impossible) override { stamps_.see_of_peer(stamp, impossible); }
    void ephemerals_changed(object_type& type, std::string_view key, std::uint64_t members, bool remote) override;
    void send_ephemerals(peer_number to, word::ephemerals&& content) override { setup_.send(to, std::move(content)); }
    void when_link_is_idle(peer_number p) override;
    void deadlines_changed(object& o);
    void notify_of_leases();
    void look_into(object_type& type, std::string const& key, std::function<void(object*, bool has_failed)> f);
    std::size_t copies_of(dot d) const override;
    void ask_for_room() override;
    void check_room() override { waits_.check_room(); }
    boost::system::error_code unsaved() const override;
    // ---- space_start.cpp, space_body.cpp
    void see_head(std::uint32_t slot);
    std::vector<entry_log::span> spans_here(std::vector<entry_span> const& runs);
    template <class F> void open_own(char const* type_name, char const* key, F then);
    void closings_found(object& o);
    void start_is_complete();
    void later(std::function<void()> f) override { post(std::move(f)); }
    boost::system::error_code ended() const override;
    /// True in a forked child. Only the parent has the storage thread and the links, and only it may act as the writer.
    bool is_forked() const { return (store_ || contact_.links()) && forks() != forks_; }
    bool look_around();
    void copies_changed();
    instant now() const { return setup_.clock->steady_now(); }
};

} // namespace dunlin
