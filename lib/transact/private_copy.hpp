// Private copy: an object as one run of a transaction sees and changes it. Its changes become deltas of the common
// writer.
#pragma once
#include "../../net/wire/entry.hpp"
#include "../call/thread_check.hpp"
#include "../pinned.hpp"
#include "../space/core/object/snapshots.hpp"
#include "../space/core/object/type_registry.hpp"

namespace dunlin::transacting {

/// Entries get their numbers from the decider. Until then, copies use numbers from here on.
constexpr std::uint64_t provisional_numbers = dot::number_max / 2;

/// It changes with each field, also with a secret one.
std::string fingerprint(object const& o);

class private_copy;

class copy_listener {
public:
    /// The copy is about to change for the first time, or for the first time after private_copy::report_again(). It may
    /// throw.
    virtual void will_change(private_copy& one) = 0;
    virtual void has_erased(private_copy& one) = 0;

protected:
    ~copy_listener() = default;
};

/// What the copies from one space share.
struct copied_space {
    std::string name;
    std::shared_ptr<type_registry> schema; // as far as its holders have told this node
    std::shared_ptr<thread_check> threads; // a thread uses its copies without the lock, but shares the schema
    copy_listener* listener = nullptr;     // null when the run has ended
    writers table{};
    std::optional<writer_id> common{}; // nothing until an object was read
    bool has_changes = false;
    id_vector causes{}; // the ordinary entries that its commit must not overtake

    std::uint32_t self() { return table.intern(common.value_or(writer_id())); }
};

class private_copy final : public snapshot_host {
public:
    /// An empty `state` gives a missing object. The result is empty if the schema lacks a field of the state.
    static pinned make(std::shared_ptr<copied_space> from, struct_ops const& type, std::string const& key,
                       std::string const& state, std::int64_t now_ms);
    static private_copy& of(pinned const& copy) { return static_cast<private_copy&>(object_in(copy).host()); }

    std::uint64_t name = 0, class_name = 0; // see attempt.hpp

    object& get() const { return *object_; }
    copied_space& from() const { return *from_; }
    kind_registry& kinds() const { return from_->schema->kinds(); }
    bool is_dirty() const { return object_->head().dirty != 0; }
    bool is_changed() const { return is_dirty() || !ending_.empty(); }
    /// The object as it was read.
    object const& before();

    /// Another copy of the object, with that state. Its changes go nowhere.
    pinned with_state(std::string const& state) const { return make(from_, *type.ops, object_->key, state, now_ms()); }

    /// A copy that has its changes so far, and refuses further ones.
    pinned closed_twin() const;

    /// Throws `taken` if it exists.
    void create(std::uint64_t life);
    /// The lives that it has ended since the last call.
    std::vector<std::uint64_t> take_ended_lives() { return std::exchange(ended_lives_, {}); }
    /// The delta that ends the lives which it had when it was read. It needs an entry before that of a new life.
    std::string const& ending() const { return ending_; }
    /// Returns the delta of its other changes, which may be empty.
    std::string flush(entry_writers& named, std::uint64_t number, std::uint64_t stamp);
    std::string state() const;
    /// Returns a function that undoes the later changes of these members, or null if that is not possible.
    std::function<void()> savepoint(std::function<bool(struct_ops::member const&)> const& may_change);
    /// The listener hears of the next change of each field that can_report_again().
    void report_again();
    static bool can_report_again(struct_ops::member const& m);
    /// From now on it is a snapshot.
    void close();

    bool is_open() const override { return is_open_ && from_->listener; }
    bool exists(object const& o) const override { return o.shows(); }
    void erase(object& o) override;
    void touched(object& o) override;
    void saves_old_value(object& /*o*/) override { from_->listener->will_change(*this); }
    void changes_guarded(object const&, std::string_view) const override {}
    bool schema_has(std::string_view of_type, std::uint32_t field) const override {
        return kinds().find(of_type, field);
    }
    writers& table() override { return from_->table; }

private:
    std::shared_ptr<copied_space> from_;
    object* object_ = nullptr;
    std::string read_state_, ending_;
    pinned before_;
    std::vector<std::uint64_t> ended_lives_;
    undo_log old_values_; // since the last flush
    bool is_open_ = true, changes_lives_ = false;

    using snapshot_host::snapshot_host;
    void announce_change();
};

} // namespace dunlin::transacting
