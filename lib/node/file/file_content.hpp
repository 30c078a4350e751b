// File content: collects the data that a scan of the node's file finds, and sorts it by space.
//
// A space has no locks, so only its own executor may call it. Therefore the thread of the store fills this object, and
// each space gets its part afterwards.
// Size  It is as large as the log above the checkpoint row. The spaces free each row when they have replayed it.
#pragma once
#include "../../space/context/stored_space.hpp"

namespace dunlin {

/// A key of the table `meta`, beside those of stored_space.hpp: the ids of a node that leaves and of its heir, in hex.
constexpr std::uint32_t meta_leaving = 26;
/// A key of `meta`: the id of the node for which a restore has made the file, in hex. Empty after the first start.
constexpr std::uint32_t meta_restored_as = 27;
/// A key of `meta`: the join addresses that have led to a member, separated by spaces.
constexpr std::uint32_t meta_used_seeds = 28;
/// Keys of `meta`: what the archive has (lib/archive/shipper.hpp), and a mark that is not empty during a restore.
constexpr std::uint32_t meta_archived = 29, meta_restoring = 30;
/// Key of `meta`: the drops of spaces that the archive lacks.
constexpr std::uint32_t meta_unarchived_drops = 31;
/// Key of `meta`: the restored spaces that the roster does not describe yet (space_set::note_restored).
constexpr std::uint32_t meta_restored_spaces = 32;

/// The name that a dropped space gets in the file. It looks like that of staging rows, which nobody serves.
std::string dropped_space_name(std::uint32_t number, std::string const& space);

class file_content final : public store_sink {
public:
    /// If `with_entries` is false, the bytes of the log rows are not kept, so the rows cannot be replayed.
    explicit file_content(bool with_entries) : with_entries_(with_entries) {}

    std::map<std::uint32_t, std::string> names;         // the name of each space, by its number
    std::map<std::uint32_t, std::string> dropped;       // the same for dropped spaces
    std::vector<std::uint32_t> never_synced;            // the numbers of spaces
    std::map<std::string, std::vector<series>> in_ring; // by the name of the space
    std::uint32_t run = 0;
    std::uint64_t cluster = 0;
    std::string sound_votes, clean_stop, leaving, restored_as, used_seeds, archived, unarchived_drops,
        restored_spaces; // from these rows
    bool is_removed = false, is_outdated = false, is_half_restored = false;
    std::vector<store_damage> damage;
    std::uint64_t checkpoint_row = 0; // must be set before take() is called

    /// True if the space was closed, and has written nothing since.
    bool is_closed(std::uint32_t space);
    /// Moves out the data of the space with this number.
    stored_space take(std::uint32_t space);

    void on_name(name_kind kind, std::uint32_t number, bytes_view bytes) override;
    void on_meta(std::uint32_t key, bytes_view value) override;
    void on_space(std::uint32_t space, std::uint64_t at, bytes_view joined, bytes_view heads) override;
    void on_log_heads(std::uint64_t row, std::vector<entry_span> const& spans, std::size_t) override;
    void on_log_row(std::uint64_t row, std::vector<entry_span> const& spans, bytes_view bytes) override;
    void on_damage(store_damage const& d) override { damage.push_back(d); }
    void on_ring_entry(std::uint32_t space, bytes_view name, bytes_view bytes) override;

private:
    bool with_entries_;
    std::map<std::uint32_t, stored_space> spaces_;
    std::map<std::uint32_t, std::uint64_t> closed_at_;
    std::map<std::uint32_t, std::uint64_t> cleaned_ms_;

    std::uint64_t last_hole(stored_space const& s) const;
};

} // namespace dunlin
