// Forged entry: builds an entry of any writer byte by byte, so that a test can check whether it is accepted.
#pragma once
#include <dunlin/crdt/type/kind_registry.hpp>
#include <dunlin/net/gossip/heads.hpp>

namespace forged {

using namespace dunlin;

/// Returns the delta of an object in which one field has changed. `delta` is the delta of that field.
inline std::string member_delta(std::string_view member, std::string_view kind, std::string_view delta) {
    encoder fields;
    fields.u(2);
    fields.u32(field_id(member, kind));
    fields.bytes(delta);
    return fields.take();
}

class entry_of {
    writers table_;
    entry_builder builder_;
    writer_id author_;

public:
    explicit entry_of(writer_id const& author) : author_(author) { builder_.begin(table_.intern(author)); }
    std::uint32_t index(writer_id const& w) { return builder_.index(table_.intern(w), table_); }
    /// Makes the entry depend on the entries of `w` up to `number`.
    entry_of& depends(writer_id const& w, std::uint64_t number) {
        (void)builder_.depend(table_.intern(w), number, table_);
        return *this;
    }
    /// Adds the delta of an object in which one field has changed.
    entry_of& says(std::string_view type, std::string_view key, std::string_view member, std::string_view kind,
                   std::string_view delta) {
        return names(type, key, member_delta(member, kind, delta));
    }
    /// Adds these bytes unchanged as the delta of an object.
    entry_of& names(std::string_view type, std::string_view key, std::string_view bytes) {
        builder_.delta().u(0);
        builder_.delta().bytes(type);
        builder_.delta().bytes(key);
        builder_.delta().bytes(bytes);
        return *this;
    }
    /// Returns the finished entry with this stamp. It follows the writer's head `before`.
    series made(head const& before = {}, std::uint64_t stamp = 5) {
        encoder body;
        builder_.finish(stamp - before.stamp, body);
        series s;
        s.writer = author_;
        s.first = before.number + 1;
        s.first_stamp = stamp;
        s.prior = before.prior();
        s.add(body.view());
        return s;
    }
};

} // namespace forged
