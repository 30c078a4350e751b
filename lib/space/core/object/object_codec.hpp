// Object codec: converts the objects of a space to bytes and back, for the rows of its file and for its peers.
//
// A peer gets only the state of an object (object_state.hpp). A row of the file holds such a state, followed by the
// deltas that came later. Each of these deltas is stored as a record (pending_deltas.hpp).
//
// The file refers to types and writers by numbers (store.hpp). Peers get the full ids of writers. A space without a
// file keeps a received state as rows in memory. In these rows, states use full ids too, and records use slots.
// Errors   Functions that read return false or null for bytes that cannot be read. The object must then be discarded.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../../net/wire/entry.hpp"
#include "../../../store/name_numbers.hpp"
#include "../../../tuning/thresholds.hpp"
#include "object_state.hpp"
#include "type_registry.hpp"

namespace dunlin {

/// The 24 bytes of a writer id, as they are stored in the file.
std::string view_of_writer(writer_id const& w);

class object_codec {
public:
    /// `file`: null if there is none. Objects that are made here belong to `host`.
    object_codec(name_numbers* file, type_source& types, writers& table, object_host& host,
                 dunlin::thresholds const& t = usual_thresholds)
        : file_(file), types_(types), table_(table), host_(host), thresholds_(t) {}
    /// The thresholds that decide in which form an object is stored.
    dunlin::thresholds const& thresholds() const { return thresholds_; }
    bool has_file() const { return file_; }
    /// Sets the slot of this run in the table of writers.
    void own(std::uint32_t self) { self_ = self; }
    /// Sets what texts and lists ask when apply() gives them a delta.
    void set_settled(settled_entries& entries) { settled_ = &entries; }
    settled_entries* settled() const { return settled_; }
    object_host& host() const { return host_; }
    /// Sets the number that the space has in the file.
    void set_space(std::uint32_t n) { space_ = n; }

    // ---- names
    /// The number of the type in the file. Assigns a number if the type has none yet.
    std::uint32_t number_of(object_type& type) const;
    /// The name of the type with this number in the file. Empty if there is no such type.
    std::string type_name(std::uint32_t number) const { return file_->name(name_kind::type, number); }
    object_type& type_of(std::uint32_t number) const { return type_named(type_name(number)); }
    object_type& type_named(std::string_view name) const { return types_.named(name); }
    /// The type of a listed row. Null if the row is so damaged that its type or its key is lost.
    object_type* type_of(list_item const& row) const;
    std::uint32_t number_of(writer_id const& w) const;
    /// The slot of the writer with this number in the file, or writers::none if there is no such writer.
    std::uint32_t slot_of(std::uint64_t number) const;
    object_name name_of(object_type& type, std::string_view key) const;
    object_name name_of(object const& o) const { return {space_, number_of(*o.type()), o.hash, o.key}; }

    // ---- objects and rows
    /// A new object, which belongs to the caller: it is not in the space.
    std::shared_ptr<object> make(object_type& type, std::string_view key) const;
    /// Decodes the object in a row. Returns null if the row cannot be read.
    std::shared_ptr<object> read(object_type& type, std::string_view key, object_state const& row) const;
    std::string encode(object const& o) const { return encode_object(o, table_, names()); }
    [[nodiscard]] bool decode(object& o, bytes_view state) const;
    /// Applies `records` to `o`. Each record is one entry's delta for this object (pending_deltas.hpp). Skips the
    /// records that were replayed from log rows up to `upto`.
    [[nodiscard]] bool apply(object& o, bytes_view records, std::uint64_t upto = 0) const;
    /// Encodes one object's delta from an entry as a record (pending_deltas.hpp). `row`: the log row of a replayed
    /// entry, otherwise 0.
    std::string record_of(entry const& e, entry_body const& body, bytes_view delta, std::uint64_t row) const;

    // ---- objects and peers
    std::string encode_for_peers(object const& o) const { return encode_object(o, table_, full_names(table_)); }
    [[nodiscard]] bool decode_from_peer(object& o, bytes_view state) const;
    /// These two convert a state between the peer form and the row form. Only the names of writers change. The object
    /// is not decoded.
    [[nodiscard]] bool for_row(bytes_view state_from_peer, std::string& out) const;
    [[nodiscard]] bool for_peers(bytes_view state_in_row, std::string& out) const;

private:
    name_numbers* file_;
    type_source& types_;
    writers& table_;
    object_host& host_;
    dunlin::thresholds const& thresholds_;
    settled_entries* settled_ = nullptr;
    std::uint32_t self_ = writers::none, space_ = 0;
    /// The number of each writer in the file. Cached here, because asking the store takes a lock.
    mutable by_slot<std::uint32_t> numbers_;

    /// How a stored state refers to a writer: by its number in the file, or by its full id if there is no file.
    writer_names names() const;
};

} // namespace dunlin
