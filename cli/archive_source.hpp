// Archive source: lets each command that reads a backup read an archive too. It restores the archive into TMPDIR, and
// presents that file as a backup with one part.
#pragma once
#include "commands.hpp"
#include "parts.hpp"

namespace cli {

bool is_archive(std::string const& word);
/// Throws wrong_arguments for --at with another source.
void require_archive_for_its_options(call const& c, std::string const& source);

/// For a backup, or an archive with the options --at and --skip-damaged. An archive is restored only once.
part_reader parts_of_source(call const& c, std::string const& source, std::string only = {});

/// What the restore of the archive has found. Empty before, and for a backup.
struct archive_findings {
    std::chrono::milliseconds earliest{}, last_change{}; // the latter: up to the time of --at
    std::uint64_t generation = 0;                        // the newest
    std::vector<std::string> warnings;
};
archive_findings const& found_in_archive();

/// Such as 2027-01-05T03:00:00Z, 2027-01-05 04:00+01:00, or 15m for so long ago. Throws wrong_arguments.
std::chrono::milliseconds read_time(std::string const& text, std::chrono::milliseconds now);

/// For a restore of lost data, whose arguments are a node, a space and a source. If an earlier restore has not ended,
/// the result reads an archive as it was before that one.
call before_earlier_restore(call c, connection& node);
/// Call it before such a restore writes. It throws unless the archive has given the lost data up.
void replace_lost_in_archive(connection& node);
/// Lets the cluster make a new base, if it has an archive, and waits for that. Returns the problem, or an empty text.
std::string renew_archive(connection& node, bool deletes_older);

} // namespace cli
