// Private copy: an object as one run of a transaction sees and changes it. Its changes become deltas of the common
// writer.
#pragma once
#include "../pinned.hpp"
#include "../space/core/object/snapshots.hpp"
#include "../space/core/object/type_registry.hpp"

namespace dunlin::transacting {

/// Entries get their numbers from the decider. Until then, copies use numbers from here on.
constexpr std::uint64_t provisional_numbers = dot::number_max / 2;

/// What the copies from one space share.
struct copied_space {
    std::string name;
    std::shared_ptr<type_registry> schema; // as far as its holders have told this node
    writers table{};
    std::optional<writer_id> common{}; // nothing until an object was read
    bool has_erases = false;           // their cascades are still to be done

    std::uint32_t self() { return table.intern(common.value_or(writer_id())); }
};

class private_copy final : public snapshot_host {
public:
    /// An empty `state` gives a missing object. The result is empty if the schema lacks a field of the state.
    static pinned make(std::shared_ptr<copied_space> from, struct_ops const& type, std::string const& key,
                       std::string const& state, std::int64_t now_ms);
    static private_copy& of(pinned const& copy) { return static_cast<private_copy&>(object_in(copy).host); }

    object& get() const { return *object_; }
    copied_space& from() const { return *from_; }
    kind_registry& kinds() const { return from_->schema->kinds(); }
    bool is_dirty() const { return object_->head().dirty != 0; }
    bool is_changed() const { return is_dirty() || !ending_.empty(); }
    /// The object as it was read.
    object const& before();

    /// Throws `taken` if it exists.
    void create(std::uint64_t life);
    /// The lives that it has ended since the last call.
    std::vector<std::uint64_t> take_ended_lives() { return std::exchange(ended_lives_, {}); }
    /// The delta that ends the lives which it had when it was read. It needs an entry before that of a new life.
    std::string const& ending() const { return ending_; }
    /// Returns the delta of its other changes, which may be empty.
    std::string flush(entry_writers& named, std::uint64_t number, std::uint64_t stamp);
    std::string state() const;
    /// From now on it is a snapshot.
    void close();

    bool is_open() const override { return is_open_; }
    bool exists(object const& o) const override { return o.shows(); }
    void erase(object& o) override;
    void touched(object& o) override;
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
    bool is_open_ = true, changes_lives_ = false;

    using snapshot_host::snapshot_host;
};

} // namespace dunlin::transacting
