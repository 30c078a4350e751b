// Attempt: one run of the function of a transaction. It has the private copies, and the names of all that was read.
//
//   what is read                               its name                  who writes that name
//   an object, also a missing one              space, type, key          each change of the object
//   the objects with a unique value, or        space, type, field,       each change that gives or takes the value
//   with a reference that has a cascade        value
//   any other query                            space, type               each change of an object of the type
//
// Before each read, it checks the earlier ones against the window of this node, and moves its position on. So most
// conflicts end the run early, with the error `conflict`. Only the check of the decider counts for the result.
// Threads  Used only on the executor of the node.
#pragma once
#include "../service/rules/guards.hpp"
#include "at_holder.hpp"
#include "flights.hpp"
#include "private_copy.hpp"

namespace dunlin::transacting {

class attempt final : public transaction_view, public std::enable_shared_from_this<attempt> {
public:
    /// What it does about an object that an undecided commit of this node writes.
    enum class manner : std::uint8_t { follows, waits, ignores };
    struct terms {
        manner with_flights = manner::follows;
        instant deadline{};
        std::shared_ptr<void> turn{}; // see flights::take_turn()
    };
    struct loss {
        enum class cause : std::uint8_t { commit, own_flight, unknown_number } by;
        std::uint64_t name = 0;
    };
    struct copy {
        pinned object;
        query_scope in;
        std::map<std::uint32_t, std::string> checked{}; // the values of guarded fields that keep their rules, by id
        bool is_import = false, is_child = false;

        private_copy* operator->() const { return &private_copy::of(object); }
    };

    attempt(std::shared_ptr<flights> shared, space main, terms given);
    attempt(attempt const&) = delete;
    attempt& operator=(attempt const&) = delete;
    ~attempt() { close(); }

    // ---- objects (attempt.cpp)
    /// Without a struct, the copy has only the fields of the schema.
    awaitable<copy*> copy_of(query_scope in, std::string type, struct_ops const* declared, std::string key);
    /// Its private copy of the object, which need not exist.
    awaitable<pinned> open_copy(query_scope in, struct_ops const& type, std::string key);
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
    /// The transaction cannot commit any more, because a part of it has failed halfway.
    void spoil(std::exception_ptr why) { spoiled_by_ = std::move(why); }
    void close();

    any_io_executor executor() const override { return main_.executor(); }
    std::optional<loss> const& lost() const { return lost_; }
    /// That of the name, or empty.
    std::string type_of(std::uint64_t name) const;
    std::vector<deciding::read_name> const& reads() const { return reads_; }
    std::uint64_t position() const { return position_; }
    /// The undecided commits whose results it has read.
    std::vector<std::shared_ptr<flight>> const& followed() const { return followed_; }

    // ---- queries (queries.cpp)
    awaitable<std::vector<std::string>> keys_with(rules::scoped_field where, std::string value,
                                                  std::size_t limit) override;
    awaitable<index_page> ask(query_scope in, sharding::index_query r) override;
    awaitable<key_page> ask(query_scope in, service::keys_request r) override;
    awaitable<std::size_t> ask(query_scope in, service::count_request r) override;

    // ---- write requests (requests.cpp)
    awaitable<service::write_result> write(query_scope in, service::write_request r) override;
    awaitable<service::write_results> write_some(query_scope in, std::span<service::write_request> rows) override {
        return service::write_in_turn(in.within(shared_from_this()), rows);
    }

    // ---- unique fields and cascades (guards.cpp)
    /// Call it when the function has returned. Throws `taken` or not_found.
    awaitable<void> keep_rules();

    // ---- the commit (entries.cpp)
    /// Adds the changes to `to`, and their results to `sent`. Returns one copy from each space that they concern.
    std::vector<copy> write_to(deciding::commit& to, flight& sent);
    /// Call it when that commit has succeeded.
    void note_committed_types();
    /// For each shard that the commit has changed: one of its keys, and a token for a wait for copies.
    struct shard_change {
        std::string sharded_space, key, token;
    };
    std::vector<shard_change> shard_changes;

private:
    std::shared_ptr<flights> const shared_;
    space const main_;
    terms terms_;
    std::int64_t const now_ms_;
    std::uint64_t position_;
    std::map<std::uint64_t, copy> copies_; // by name
    std::map<std::string, std::shared_ptr<copied_space>> spaces_;
    std::vector<deciding::read_name> reads_;
    std::map<std::uint64_t, std::string> read_types_; // by name
    std::vector<std::shared_ptr<flight>> followed_;
    std::vector<std::pair<copied_space const*, struct_ops const*>> described_;
    std::optional<loss> lost_;
    std::exception_ptr spoiled_by_;
    std::size_t erased_children_ = 0;
    bool is_closed_ = false, is_cascading_ = false;

    static std::uint64_t name_of(query_scope const& in, std::string_view type, char what, bytes_view more = {});
    static std::vector<std::uint64_t> names_of_value(query_scope const& in, struct_ops const& type,
                                                     struct_ops::member const& field, bytes_view value);
    void note_read(std::uint64_t name, std::string const& type, std::uint64_t after = 0);
    std::shared_ptr<copied_space> const& space_of(query_scope const& in, std::string const& key);
    copy& adopt(query_scope const& in, std::string const& type, struct_ops const* declared, std::string const& key,
                std::string const& state);
    awaitable<flight::version> fetch(query_scope in, std::string type, std::string key);

    std::vector<private_copy*> changed(query_scope const& in, std::string const& type) const;
    template <class Result, class Request> awaitable<Result> ask_storage(query_scope in, std::string type, Request r);
    awaitable<void> read_type(query_scope in, std::string type);

    awaitable<void> cascade();
    awaitable<void> erase_children(copy& parent, std::vector<std::uint64_t> lives);
    awaitable<void> check_guards(copy& one);
    awaitable<void> bind_to_parent(copy& child, rules::guard wanted);

    void add_written_names(std::uint64_t name, copy const& one, std::vector<std::uint64_t>& to) const;
    pinned schema_for(std::shared_ptr<copied_space> const& in, std::vector<private_copy*> const& all);
};

} // namespace dunlin::transacting
