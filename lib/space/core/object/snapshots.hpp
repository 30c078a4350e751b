// Snapshots: objects that belong to no space, and refuse every change. Their bytes can travel to another node, whose
// struct may have other fields (notation: crdt/bytes/codec.hpp):
//
//   snapshot := {id 4, u writers, bytes state}
//
// It has the declared members, and the earlier fields of those that had another type. Writers are numbered from 0 in
// each field, because nobody asks for their names. A field of dunlin names each one that another type has replaced.
#pragma once
#include "object.hpp"
#include <atomic>

namespace dunlin {

/// Pins a snapshot of a live object, which the running turn must not have changed. The object keeps it until it
/// changes. A new one shares all unchanged collections with earlier ones, and also the strings of a dynamic type.
///
/// If elements of the object may expire, it keeps nothing. Its collections share them until their next deadline.
object* share_snapshot(object& of);
/// A new one, which has one pin.
object* take_snapshot(object const& of);
/// For checks. It is slow.
bool shows_the_same(object const& live, object const& snapshot);
/// What the snapshot of this object needs besides its block, also for its attachment.
std::size_t unshared_bytes(object const& of);
/// The same as bytes. They also have the undeclared fields, which the program of its reader may have.
std::string snapshot_bytes(object const& o);
/// The result has one pin. Null if the bytes are malformed.
object* read_snapshot(struct_ops const& type, std::string_view key, bytes_view bytes, std::int64_t now_ms);
/// The same for an encode_object() with full_names().
object* snapshot_of_state(struct_ops const& type, std::string_view key, bytes_view state, kind_registry const& kinds,
                          std::int64_t now_ms);
/// Lets a new snapshot take changes, which go nowhere.
void allow_changes(object& snapshot, peer_rules const* peers = nullptr);
/// Any thread may call these two. The last unpin destroys the snapshot.
void pin_snapshot(object& o);
void unpin_snapshot(object& o);
[[noreturn]] void refuse_change_of_snapshot();

/// Values that a binding has converted from the fields of a snapshot. The thread that destroys that calls release().
class snapshot_attachment {
public:
    /// The memory of the space has room for one value of each field, if its bytes are no longer than this.
    static constexpr std::size_t value_bytes_max = 256;

    virtual void release() noexcept = 0;

protected:
    ~snapshot_attachment() = default;
};
/// True if nobody can change it, so that any thread may read it. That is false for the copies of transactions.
inline bool is_constant(object const& o) { return const_cast<object&>(o).head().place == header::frozen; }
/// For a constant snapshot. It lies behind the struct.
inline std::atomic<snapshot_attachment*>& attachment_of(object const& snapshot) {
    auto* const behind = static_cast<char*>(const_cast<void*>(snapshot.value())) + snapshot.fields().size();
    return *reinterpret_cast<std::atomic<snapshot_attachment*>*>(behind);
}

/// The last unpin of its object deletes it, unless it is shared.
class snapshot_host : public object_host {
public:
    object_type type;
    bool allows_changes = false;
    bool is_shared = false; // by all snapshots of a struct that need no time

    snapshot_host(struct_ops const& ops, std::int64_t now_ms) : now_ms_(now_ms) {
        type.name = ops.name();
        type.ops = &ops;
    }
    snapshot_host(snapshot_host const&) = delete;
    snapshot_host& operator=(snapshot_host const&) = delete;
    virtual ~snapshot_host() = default;
    static snapshot_host& of(object const& snapshot) { return static_cast<snapshot_host&>(snapshot.host()); }

    /// Nobody else may be reading the snapshot.
    void set_time(std::int64_t now_ms) { now_ms_ = now_ms; }

    // The private copies of transactions override these three.
    virtual bool is_open() const { return false; }
    virtual bool exists(object const& /*o*/) const { return true; }
    virtual void erase(object& /*o*/) { refuse_change_of_snapshot(); }

    void touched(object& /*o*/) override {
        if (!allows_changes) refuse_change_of_snapshot();
    }
    void take_in_turn(object& /*o*/) override {}
    bool may_begin_anew(object& /*o*/) const override { return false; }
    void rights_changed(object& /*o*/) override {}
    std::int64_t now_ms() const override { return now_ms_; }
    std::int64_t lease_ms(std::uint32_t /*writer*/, std::uint64_t /*stamp*/) const override { return never_ms; }
    void announced() override {}
    owner* read_only() const override;
    writers& table() override { return table_; }
    void show_undeclared_ephemerals(object const& /*o*/, boost::json::object& /*out*/) const override {}

private:
    std::int64_t now_ms_;
    writers table_;
};

} // namespace dunlin
