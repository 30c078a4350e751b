// Space values: keeps the term, the proposal and the records as objects of the space `dunlin.decisions`. So they are
// saved, replicated and repaired like all other objects.
//
// A record holds only confirmed values, with the index of their proposal. The greatest index wins:
//   record := u index, u8 contested, value
//
// Two deciders may apply the same proposal, if the second one has inherited it. The write of the first may arrive at
// any later time, and would bring an erased record back. So such a record is *contested*: it is emptied, but never
// erased.
// Threads  Used only on the executor of the node.
#pragma once
#include "../../crdt/latest.hpp"
#include "../../crdt/maximum.hpp"
#include "../../crdt/set.hpp"
#include "../ref.hpp"
#include "../space/space_body.hpp"
#include "proposal.hpp"

namespace dunlin::deciding {

constexpr char const* space_name = "dunlin.decisions";

struct group_entry { // there is one, with the key "group"
    maximum<std::string> term;
    maximum<std::string> proposal;
    set<std::uint64_t> foundings; // more than one: two groups have met
    latest<std::uint64_t> run;    // written by each run, so that it has an entry
};
DUNLIN_OBJECT_AS("dunlin.group", group_entry, term, proposal, foundings, run)

struct record_entry { // batch.hpp lists the keys
    maximum<std::string> bytes;
};
DUNLIN_OBJECT_AS("dunlin.record", record_entry, bytes)

class space_values {
public:
    space_values(std::shared_ptr<space_body> space, ref<group_entry> group);

    /// True if the objects match the entries that the space has, and can be changed now.
    bool is_sound() const;
    /// Call it when the group's object may have changed.
    void changed() { is_read_ = false; }

    term const& greatest_term() const { return read(), term_; }
    proposal const& latest() const { return read(), latest_; }
    bool has_two_foundings() const { return group_->foundings.size() > 1; }
    bool knows_later_run(writer_id const& than) const;

    void announce_run();
    void write(term const& t);
    void write(proposal const& p);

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
    mutable term term_;
    mutable proposal latest_;

    void read() const;
    void publish();
    object& in_memory(std::string_view key) const;
};

} // namespace dunlin::deciding
