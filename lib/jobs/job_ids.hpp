// Job ids: recognises the repeats of a push that has an id of the program.
//
// A push cannot wait for the file. So each one makes a job, whose key has a random ending, and the owner of the queue
// erases the repeats. It erases a job only for an earlier push, or for one that is done. So two owners that do not know
// of each other cannot erase all. A repeat with another payload becomes a dead letter instead, so that it is noticed.
//
// A cancel or a dead letter frees the id: later pushes begin a new use of it.
#pragma once
#include "../../crdt/expiry.hpp"
#include "../decide/names.hpp"
#include "../ref.hpp"
#include "job_entry.hpp"

namespace dunlin {

struct first_push {
    std::uint64_t stamp = 0, serial = 0;
    std::int64_t unique_ms = 0;
    bool is_done = false;      // or cancelled, or a dead letter
    std::uint64_t payload = 0; // its hash; 0 in the files of 0.6
};
BOOST_DESCRIBE_STRUCT(first_push, (), (stamp, serial, unique_ms, is_done, payload))

struct job_id_entry {
    latest<first_push> first;
    latest<first_push> former;   // if the id was used anew: the use before, whose repeats may still arrive
    latest<std::uint64_t> freed; // a stamp
    expiry ends;
};
DUNLIN_OBJECT_AS("dunlin.job_id", job_id_entry, first, former, ends, freed)

inline std::string job_id_key(std::string_view queue, std::string_view id) {
    return deciding::hashed_key("", queue, id);
}

/// The keys of the jobs that share an id are that of its reminder, and an ending: '#' and ten digits.
constexpr std::size_t key_ending_bytes = 11;
std::string key_ending(std::uint64_t number);
std::string_view without_key_ending(std::string_view key);

/// The push that the job repeats, which is earlier or done. Null if there is none.
first_push const* repeated_push(job_id_entry const& id, job_entry const& job);
bool has_other_payload(first_push const& first, job_entry const& job);
/// Notes the job in the entry of its id.
void note_push(ref<job_id_entry> const& id, job_entry const& job, std::int64_t now_ms, bool is_done);
/// Pushes after `stamp`, or else from now on, no longer repeat this job.
void free_id(ref<job_id_entry> const& id, job_entry const& job, std::int64_t now_ms,
             std::optional<std::uint64_t> stamp = {});

} // namespace dunlin
