// Attempt: one run of the function of a transaction. It has the private copies, and the names of all that was read.
//
//   what is read                               its name                  who writes that name
//   an object, also a missing one              place, type, key          each change of the object
//   the objects with a unique value, or        place, type, field,       each change that gives or takes the value
//   with a reference that has a cascade        value
//   any other query                            place, type               each change of an object of the type that may
//                                              and an outline            meet the outline (outlines.hpp)
//
// The place of a shard is its sharded space.
//
// Before each read, it checks the earlier ones against the window of this node, and moves its position on. So most
// conflicts end the run early, with the error `conflict`. Only the check of the decider counts for the result. A run
// with a report (report.hpp) records nothing.
// Threads  Used only on the executor of the node.
#pragma once
#include "../call/function_view.hpp"
#include "../service/rules/guards.hpp"
#include "../service/rules/names.hpp"
#include "at_holder.hpp"
#include "own_changes.hpp"
#include "report.hpp"

namespace dunlin::transacting {

class attempt final : public transaction_view, copy_listener, public std::enable_shared_from_this<attempt> {
public:
    /// What it does about an object that an undecided commit of this node writes.
    enum class manner : std::uint8_t { follows, waits, ignores };
    struct terms {
        manner with_flights = manner::follows;
        instant deadline{};
        std::shared_ptr<void> turn{}; // see flights::take_turn()
        std::shared_ptr<transacting::report> report{};
        bool is_read_only = false, may_become_report = false;
        bool shares_thread = false; // with other transactions, so a run ends rather than stand in a line
    };
    struct loss {
        enum class cause : std::uint8_t {
            commit,
            own_flight,
            unknown_number,
            line,
            many_reads,
            // Of a report:
            change,
            further_place,
            lost_pin
        } by;
        std::uint64_t name = 0;
    };
    struct copy {
        pinned object;
        query_scope in;
        std::map<std::uint32_t, std::string> checked{}; // the values of guarded fields that keep their rules, by id
        bool is_import = false, is_child = false;
        bool is_unprotected = false; // that was checked for its next erase

        private_copy* operator->() const { return &private_copy::of(object); }
    };

    attempt(std::shared_ptr<flights> shared, space main, terms given);
    attempt(attempt const&) = delete;
    attempt& operator=(attempt const&) = delete;
    ~attempt() { close(); }

    // ---- objects (attempt.cpp)
    /// Without a struct, the copy has only the fields of the schema.
    awaitable<copy*> copy_of(query_scope in, std::string type, struct_ops const* declared, std::string key);
    awaitable<pinned> open_copy(query_scope in, struct_ops const& type, std::string key) override;
    /// Like open_copy(), but empty if that would have to wait.
    pinned copy_at_once(query_scope const& in, struct_ops const& type, std::string const& key);
    awaitable<pinned> find(query_scope in, struct_ops const& type, std::string key) override;
    awaitable<std::vector<pinned>> load(query_scope in, struct_ops const& type,
                                        std::vector<std::string> keys) override {
        return service::find_each(std::move(in), type, std::move(keys), 1);
    }
    void allow_unchecked(char const* call) const override;
    pinned add(struct_ops const& type, std::string const& key) override;
    void create(copy& missing);
    /// Checks the reads so far. Throws `conflict` if this run is lost.
    void advance();
    [[noreturn]] void lose(loss why);
    /// Ends the run, because its thread must not wait any longer. The next one begins without a delay.
    void give_way() { lost_ = lost_.value_or(loss{loss::cause::line}); }
    /// The transaction cannot commit any more, because a part of it has failed halfway.
    void spoil(std::exception_ptr why) { spoiled_by_ = std::move(why); }
    void close();

    any_io_executor executor() const override { return main_.executor(); }
    bool is_at_node_of(space const& any) const override;
    std::optional<loss> const& lost() const { return lost_; }
    /// That of the name, or empty.
    std::string type_of(std::uint64_t name) const;
    /// What it has read, as the decider wants it.
    deciding::commit const& seen() const { return seen_; }
    std::vector<query_scope> const& places() const { return places_; }
    bool has_changed() const { return has_changed_; }
    /// The undecided commits whose results it has read.
    std::vector<std::shared_ptr<flight>> const& followed() const { return followed_; }

    /// A transaction inside of this one (part.cpp). It cannot be undone alone. So if it fails or returns false
    /// after it has changed something, the whole attempt fails.
    class part {
    public:
        /// Throws bad_call if it has an id.
        part(std::shared_ptr<attempt> of, bool has_id, bool is_read_only);
        ~part();
        part(part const&) = delete;
        part& operator=(part const&) = delete;
        /// Takes the result of its function. Throws bad_call if it is read-only, and has changed something.
        void end(bool keeps_changes);

    private:
        std::shared_ptr<attempt> of_;
        std::size_t first_changes_;
        std::optional<std::string> content_;
        bool is_read_only_;

        std::optional<std::string> content() const;
        bool may_have_changed() const;
    };

    // ---- queries (queries.cpp)
    awaitable<std::vector<std::string>> keys_with(rules::scoped_field where, std::string value,
                                                  std::size_t limit) override {
        return keys_with_any(std::move(where), {std::move(value)}, limit);
    }
    awaitable<index_page> ask(query_scope in, sharding::index_query r) override;
    awaitable<key_page> ask(query_scope in, service::keys_request r) override;
    awaitable<std::size_t> ask(query_scope in, service::count_request r) override;

    // ---- write requests (requests.cpp)
    /// If set, it calls the functions of create() and update(). A threaded_node gives them to the waiting thread.
    std::function<awaitable<void>(function_view<void()>)> call_function;
    awaitable<service::write_result> write(query_scope in, service::write_request r) override;
    awaitable<service::write_results> write_some(query_scope in, std::span<service::write_request> rows) override {
        return service::write_in_turn(in.within(shared_from_this()), rows);
    }

    // ---- unique fields and cascades (guards.cpp)
    /// Call it when the function has returned. Throws `taken` or not_found.
    awaitable<void> keep_rules();

    // ---- protected objects (protection.cpp)
    /// Throws is_protected if the erase of the object, with its cascades, would take the target of such a reference.
    awaitable<void> require_unprotected(copy& one);

    // ---- the commit (entries.cpp)
    /// Waits for the ordinary changes that the commit must follow (causes.hpp).
    awaitable<void> await_causes();
    /// Adds the changes to `to`, and their results to `sent`. Returns one copy from each space that they concern.
    std::vector<copy const*> write_to(deciding::commit& to, flight& sent);
    /// Call it when that commit has succeeded.
    void note_committed_types();
    /// For each shard that the commit has changed: one of its keys, and a token for a wait for copies.
    struct shard_change {
        std::string sharded_space, key, token;
    };
    std::vector<shard_change> shard_changes;

private:
    /// Written by a commit that leaves children for later, which must not become protected meanwhile.
    static constexpr std::uint64_t late_children_name = 2;
    static constexpr std::size_t reads_max = 10'000;

    std::shared_ptr<flights> const shared_;
    space const main_;
    terms terms_;
    std::int64_t now_ms_;
    deciding::commit seen_;
    std::map<std::uint64_t, copy> copies_;         // by name
    std::map<std::uint64_t, own_changes> changes_; // by the name of the class
    std::deque<std::uint64_t> erased_;             // their cascades are still to be done
    std::map<std::string, std::shared_ptr<copied_space>> spaces_;
    std::vector<query_scope> places_;
    boost::unordered_flat_map<std::uint64_t, std::string> read_types_, queried_types_; // by name
    std::vector<std::shared_ptr<flight>> followed_;
    std::vector<std::pair<copied_space const*, struct_ops const*>> described_;
    std::optional<loss> lost_;
    std::exception_ptr spoiled_by_;
    std::size_t erased_children_ = 0, counted_reads_ = 0, first_changes_ = 0, outline_bytes_ = 0;
    bool is_closed_ = false, is_cascading_ = false, has_changed_ = false, leaves_children_ = false;

    void will_change(private_copy& one) override;
    void has_erased(private_copy& one) override { erased_.push_back(one.name); }

    static std::uint64_t name_in(std::string_view place, std::string_view type, char what, bytes_view more = {});
    static std::string place_of(query_scope const& in);
    static std::vector<std::uint64_t> names_of_value(std::string_view place, struct_ops const& type,
                                                     struct_ops::member const& field, bytes_view value);
    /// Returns false if it has read that before.
    bool note_read(std::uint64_t name, std::string const& type, std::uint64_t after = 0);
    void count_read();
    void note_deadline(object const& o);
    void note_place(query_scope const& in);
    awaitable<void> cover(query_scope in);
    /// For an error of a holder.
    void lose_if_unpinned(boost::system::system_error const& e);
    std::shared_ptr<copied_space> const& space_of(query_scope const& in, std::string const& key);
    pinned copy_from(std::shared_ptr<copied_space> const& from, struct_ops const& type, std::string const& key,
                     std::string const& state);
    copy& adopt(query_scope const& in, std::string const& type, struct_ops const* declared, std::string const& key,
                std::string const& state);
    copy* known_copy(query_scope const& in, std::string const& type, struct_ops const* declared, std::string const& key,
                     std::uint64_t name);
    copy& read_copy(query_scope const& in, std::string const& type, struct_ops const* declared, std::string const& key,
                    std::uint64_t name, flight::version const& found, std::shared_ptr<flight> const& sent);
    bool must_queue_for(std::uint64_t name) const;
    std::shared_ptr<flight> flight_to(std::uint64_t name) const;
    bool is_unchanged_since(std::uint64_t name, std::uint64_t position) const;
    flight::version take(copied_space const& from, fetched_object found);
    awaitable<flight::version> fetch(query_scope in, std::string type, std::string key);

    class_terms const& terms_in(query_scope const& in, std::string const& type) const;
    std::vector<private_copy*> changed(query_scope const& in, class_terms const& terms, outline const& where);
    template <class Result, class Request> awaitable<Result> ask_storage(query_scope in, std::string type, Request r);
    awaitable<index_page> ask_rows(query_scope in, sharding::index_query r, struct_ops const& type);
    awaitable<std::uint64_t> begin_query(query_scope in);
    void note_query(query_scope const& in, std::string const& type, outline where, std::uint64_t position);
    bool needs_moment(struct_ops const& type) const { return terms_.report || type.may_end(); }
    awaitable<std::vector<std::string>> keys_with_any(rules::scoped_field where, std::vector<std::string> values,
                                                      std::size_t limit);

    /// The object of an ordinary type that this attempt has created, or null.
    copy* own_ordinary(query_scope const& in, std::string const& type, std::string const& key);
    copy& add_ordinary(query_scope const& in, service::write_request const& r);

    awaitable<void> cascade();
    awaitable<void> erase_children(copy& parent, std::vector<std::uint64_t> lives);
    struct binding {
        struct_ops::member const* field;
        std::string place;
        std::optional<rules::holding> life;
    };
    static bool is_checked(copy const& one, struct_ops::member const& m);
    /// It also fills the guarded fields that have no value.
    static bool needs_guards(copy const& one);
    awaitable<void> check_guards(copy& one);
    awaitable<bool> erase_if_parent_has_expired(query_scope in, struct_ops const& type, std::string key,
                                                unsigned levels_left);
    awaitable<binding> find_parent(copy& child, rules::guard wanted);
    awaitable<bool> is_left_for_later(query_scope in, pinned one, unsigned levels_left);

    static void add_written_names(copy const& one, std::vector<std::uint64_t>& to);
    std::string rows() const;
    pinned schema_for(std::shared_ptr<copied_space> const& in, std::vector<private_copy*> const& all);
};

/// Null if the program does not declare it there. Await it on the executor of `in`.
awaitable<struct_ops const*> struct_in(query_scope in, std::string type);

} // namespace dunlin::transacting
