// Parts: the data files of a backup or an export. Without sharded spaces there is one. Otherwise further parts come
// from other members, until each shard is in exactly one. All other spaces are merged into the first part.
#pragma once
#include "asking.hpp"
#include <dunlin/lib/backup/backup_file.hpp>

namespace cli {

using piece_taker = std::function<void(dunlin::bytes_view, dunlin::backup_head const&)>;
using part_ender = std::function<bool(dunlin::backup_head const&)>;
/// Passes each database to `take`, piece by piece, and then calls `ended`. Stops if that returns false. Otherwise it
/// throws if a shard is in no part.
using part_reader = std::function<void(piece_taker const& take, part_ender const& ended)>;

// With `only`, the parts need to cover just the space of that name.

/// The path - stands for standard input, which is first copied to TMPDIR.
part_reader parts_of_backup(std::string path, std::string only = {});
/// At its end, it writes to standard error what the parts may lack, and sets `warnings` to the same. The first
/// part also gets the ordinary spaces that only other members hold. The nodes at `workers` are asked first.
part_reader parts_of_cluster(std::string address, key_source key, std::string only = {},
                             std::vector<std::string>* warnings = nullptr, std::vector<std::string> workers = {});
/// One part, with all that this node has.
part_reader part_of_node(std::string address, key_source key);

/// Writes them to standard error, and to `kept` unless that is null.
void report_warnings(std::vector<std::string> const& all, std::vector<std::string>* kept);

/// The name by which users know a space of this part: its own, or that of its sharded space. Nothing if the part does
/// not provide the space.
std::optional<std::string> provided_as(std::string const& space, dunlin::backup_head const& part, bool is_first);

} // namespace cli
