// Space values: keeps the term, the proposal and the records as objects of the space `dunlin.decisions`. So they are
// saved, replicated and repaired like all other objects.
//
// A record holds only confirmed values, with the index of their proposal. The greatest index wins:
//   record := u index, u8 contested, value
//
// Two deciders may apply the same proposal, if the second one has inherited it. The write of the first may arrive at
// any later time, and would bring an erased record back. So such a record is *contested*: it is emptied, but never
// erased.
//
// After a junior group has yielded (rank.hpp), its claims and sequences count where the senior group has none. Its
// other records do not count.
// Threads  Used only on the executor of the node.
#pragma once
#include "../../crdt/latest.hpp"
#include "../../crdt/map.hpp"
#include "../../crdt/maximum.hpp"
#include "../../crdt/set.hpp"
#include "../ref.hpp"
#include "../space/space_body.hpp"
#include "rank.hpp"

namespace dunlin::deciding {

constexpr char const* space_name = "dunlin.decisions";

struct group_entry { // there is one, with the key "group"
    maximum<std::string> term;
    maximum<std::string> proposal;
    set<std::uint64_t> foundings;           // more than one: two groups have met
    latest<std::uint64_t> run;              // written by each run, so that it has an entry
    map<std::uint64_t, latest<bool>> ranks; // of each group: whether its voters trust their files
};
DUNLIN_OBJECT_AS("dunlin.group", group_entry, term, proposal, foundings, run, ranks)

struct record_bytes : maximum<std::string> {
    /// Also those that have lost against a concurrent one. The greatest is the last.
    std::vector<bytes_view> values() const { return values_of(value()); }
};

struct record_entry { // batch.hpp lists the keys
    record_bytes bytes;
};
DUNLIN_OBJECT_AS("dunlin.record", record_entry, bytes)

struct record_parts {
    std::uint64_t index;
    bool is_contested;
    bytes_view value;
};
record_parts parts_of(bytes_view record);

class space_values {
public:
    space_values(std::shared_ptr<space_body> space, ref<group_entry> group);

    /// True if the objects match the entries that the space has, and can be changed now.
    bool is_sound() const;
    /// Call it when the group's object may have changed.
    void changed() { is_read_ = false; }

    term const& greatest_term() const { return read(), term_; }
    proposal const& latest() const { return read(), latest_; }
    std::uint64_t rank() const;
    /// True if two groups have met, and it is not clear which goes on. Also while a junior one is catching up.
    bool has_two_foundings() const;
    bool trusts_files() const;
    /// True if this node has had a run after that one, other than the present run.
    bool knows_own_run_after(std::uint32_t run) const;
    bool knows_later_run(writer_id const& than) const;

    void announce_run();
    void write(term const& t);
    void write(proposal const& p);
    /// Only if the group has a rank.
    void trust_files(bool trusts);

    // ---- records. The caller keeps those that it uses in memory
    object_type& record_type() const { return record_type_; }
    bytes_view record(std::string const& key) const;
    /// Writes the values of the latest proposal, which is confirmed, to their records.
    void apply();

private:
    std::shared_ptr<space_body> space_;
    ref<group_entry> group_;
    object_type& record_type_;
    mutable bool is_read_ = false;
    mutable std::uint64_t rank_ = 0, least_junior_ = 0; // equal if no group has yielded
    mutable term term_;
    mutable proposal latest_;

    void read() const;
    void publish();
    bytes_view valid_bytes(object& o) const;
    object& in_memory(std::string_view key) const;
};

} // namespace dunlin::deciding
