#include "commands.hpp"
#include "archive_source.hpp"
#include "repair.hpp"
#include "verify.hpp"
#include <algorithm>
#include <charconv>
#include <filesystem>

namespace cli {

std::uint64_t call::number(std::string_view name, std::uint64_t usual, std::uint64_t least, std::uint64_t most) const {
    if (!has(name)) return usual;
    auto const text = option(name);
    std::uint64_t n = 0;
    auto const [end, error] = std::from_chars(text.data(), text.data() + text.size(), n);
    if (error == std::errc() && end == text.data() + text.size() && n >= least && n <= most) return n;
    throw wrong_arguments{std::string(name) + " takes a number from " + std::to_string(least) + " to " +
                          std::to_string(most) + ", and got '" + text + "'"};
}

std::string call::choice(std::string_view name, std::vector<std::string> const& possible) const {
    auto text = option(name);
    if (!has(name) || std::ranges::count(possible, text)) return text;
    std::string all;
    for (auto const& one : possible) all += (all.empty() ? "" : " or ") + one;
    throw wrong_arguments{std::string(name) + " takes " + all + ", and got '" + text + "'"};
}

bool looks_like_address(std::string const& word) {
    auto const colon = word.rfind(':');
    return colon != word.npos && colon + 1 < word.size() &&
           word.find_first_not_of("0123456789", colon + 1) == word.npos;
}

bool is_file(std::string const& word) {
    std::error_code ignored;
    if (std::filesystem::exists(word, ignored)) return true;
    if (ignored == std::errc::permission_denied)
        throw std::runtime_error("this user may not look into the folder of '" + word +
                                 "'. Run this command as the user who owns it");
    bool const is_uri = word.starts_with("file:");
    if (!is_uri && word != ":memory:" && word.find(':') != word.npos) return false;
    throw std::runtime_error("'" + word + "' is neither a file nor an address such as 127.0.0.1:7700" +
                             (is_uri ? "; name the path alone, without file:" : ". Check the path"));
}

std::vector<command> const& commands() {
    constexpr command_option space{"--space", "NAME", "a space other than main, or a sharded space"};
    constexpr command_option type{"--type", "TYPE", "the type of the objects; CSV needs it"};
    constexpr command_option ignore{"--ignore", "NAME", "leaves this field or type out; may be repeated"};
    constexpr command_option at{"--at", "TIME", "for an archive: such as 2027-01-05T14:30:00Z, or 15m for so long ago"};
    constexpr command_option skip{"--skip-damaged", nullptr, "for an archive: leaves out missing and damaged files"};
    constexpr command_option key{"--archive-key-file", "FILE", "the default is DUNLIN_ARCHIVE_KEY_FILE"};
    constexpr command_option yes{"--yes", nullptr, "goes on without asking"};
    // clang-format off
    static std::vector<command> const all{
        {"key new", "[FILE]", "makes a cluster key in FILE, or prints one", 0, 1, new_key, {},
         "Nobody else can read the file. It is never replaced."},
        {"serve", "", "runs a node with the gateway and the inspector", 0, 0, serve,
         {{"--types", "FILE", R"(JSON such as {"page": {"title": "string", "visits": "counter"}})"},
          {"--index", "TYPE:A,B", "lets clients select by the field A and order by B; may be repeated"},
          {"--show", "TYPE:A,B", "the inspector labels objects by A, and shows column B; may be repeated"},
          {"--sharded", "NAME", "holds some of the shards of this sharded space; also NAME:SHARDS:COPIES"},
          {"--http", "ADDRESS", "where the gateway listens; the default is 127.0.0.1:8080"},
          {"--token-file", "FILE", "clients need one of the secrets in this file"},
          {"--read-token-file", "FILE", "secrets that allow only reading"},
          {"--anonymous", nullptr, "every user of this machine may read and write without a token"},
          {"--tls-certificate", "FILE", "the certificate with its chain, in PEM format"},
          {"--tls-key", "FILE", "its private key"},
          {"--behind-tls-proxy", nullptr, "clients come only through a proxy that speaks TLS"},
          {"--host", "NAME", "a name under which clients reach the gateway; may be repeated"},
          {"--origin", "URL", "lets the web pages of this site use the gateway; may be repeated"},
          {"--decisions", nullptr, "serves claims, sequences and stock"},
          {"--jobs", nullptr, "lets clients push, retry and cancel jobs"}},
         "DUNLIN_DATA, DUNLIN_LISTEN, DUNLIN_JOIN and the other variables set up the node. It needs DUNLIN_DATA or\n"
         "DUNLIN_JOIN. It holds all spaces that are not sharded, and stops on SIGTERM or Ctrl-C.\n"
         "Without a token file or --anonymous, it makes a token, and keeps it beside the data file in FILE.token."},
        {"status", "ADDRESS", "links, spaces, keys and alarms of a node", 1, 1, status,
         {{"--quick", nullptr, "without the digest, which reads all objects; the default on a terminal"},
          {"--digest", nullptr, "with the digest, also on a terminal"}}, "", shows_one_node},
        {"health", "ADDRESS", "what is wrong with a node or its cluster, and what to do", 1, 1, health, {},
         "The exit status is 3 if something is wrong.", shows_one_node},
        {"members", "ADDRESS", "the nodes of the cluster, and the keys that they have", 1, 1, members},
        {"schema", "ADDRESS or DATAFILE", "the types and fields of each space", 1, 1, schema,
         {{"--cluster", nullptr, "shows the schemas of all nodes, with the shards of each sharded space combined"}}, "",
         reads_files},
        {"ls", "ADDRESS [TYPE [PREFIX]]", "the types, or the keys of a type in their order", 1, 3, list,
         {space, {"--objects", nullptr, "also prints the objects; the default on a terminal"},
          {"--after", "KEY", "begins after this key"},
          {"--limit", "N", "prints at most N rows; the default is 100 on a terminal, and all otherwise"}},
         "It prints a line of JSON for each key."},
        {"count", "ADDRESS TYPE [PREFIX]", "how many objects there are", 2, 3, count, {space}},
        {"query", "ADDRESS TYPE [CONDITION...]", "selects, orders or counts objects by their fields", 2, 10'000, query,
         {space, {"--order", "FIELDS", "in the order of these fields, such as city,-score"},
          {"--filter", "JSON", "a condition that may have \"or\" and \"not\""},
          {"--descending", nullptr, "the greatest value first"},
          {"--limit", "N", "at most N rows; the default is 100 for objects on a terminal, and all otherwise"},
          {"--objects", nullptr, "also prints the objects"},
          {"--count", nullptr, "prints only how many there are"},
          {"--count-by", "FIELD", "prints the most frequent values of this field"},
          {"--aggregate", "FIELD", "prints its sum, minimum, maximum and average"},
          {"--by", "FIELDS", "with --aggregate: for each group with equal values in these fields"},
          {"--explain", nullptr, "prints the index, and how many objects were examined"},
          {"--scan", nullptr, "reads all objects, so it needs no index"},
          {"--build", nullptr, "makes the index if it is missing; it stays until you drop it"}},
         "A condition is FIELD=VALUE, FIELD__in=A,B,C or FIELD__isnull. For bounds, use __gte, __gt, __lte and __lt.\n"
         "The other lookups of Python work too, such as title__search=words and author__name=ada.\n"
         "It uses an index that the program has made. Name the fields in the order that `dunlin indexes` shows.\n"
         "    dunlin query 127.0.0.1:7700 player city=Oslo --order score --descending --limit 10"},
        {"indexes", "ADDRESS", "the indexes in the file of a node, and how far they are built", 1, 1, list_indexes,
         {}, "", shows_one_node},
        {"indexes drop", "ADDRESS TYPE INDEX", "deletes an index from the file of a node", 3, 3, drop_index, {space},
         "Each node has its own indexes. The next query that needs this one builds it again.", changes_one_node},
        {"transactional", "ADDRESS TYPE", "lets only transactions change the objects of a type from now on", 2, 2,
         make_transactional, {space},
         "Programs that do not declare the type as transactional can still read it. This cannot be undone.\n"
         "All nodes that hold the space must run. If the command fails, run it again."},
        {"du", "ADDRESS [TYPE]", "the largest types and objects", 1, 2, sizes,
         {space, {"--limit", "N", "lists N objects, up to 100; the default is 10"}}},
        {"get", "ADDRESS TYPE KEY", "an object, as that node sees it", 3, 3, get, {space}},
        {"watch", "ADDRESS TYPE KEY", "prints an object now, and again after each change, until Ctrl-C",
         3, 3, watch, {space}},
        {"set", "ADDRESS TYPE KEY PATH OPERATION [VALUE]", "changes an object, and prints it when that is saved",
         4, 10'000, set, {space},
         "PATH is a field, or a field and keys below it: score, bag/sword. VALUE is JSON if the field takes that, and\n"
         "otherwise a string. Separate several changes with commas; they are applied atomically.\n"
         "Put options first, because everything after KEY is read as a change.\n"
         "    dunlin set 127.0.0.1:7700 player alice score add 5 , bag/sword erase fire , name set Alice"},
        {"erase", "ADDRESS TYPE KEY", "erases an object", 3, 3, erase, {space},
         "Its bytes stay in the data files until `dunlin purge`."},
        {"purge", "ADDRESS", "removes all erased data from the files of all members", 1, 1, purge,
         {{"--timeout", "SECONDS", "stops waiting after this time, while the purge goes on; the default is 600"},
          {"--follow", nullptr, "waits for the last purge, and begins no new one"},
          {"--cancel", nullptr, "ends the running purge on all members"},
          {"--archive", nullptr, "then makes and checks a new base, and deletes all older data of the archive"}, yes},
         "The exit status is 3 if something remains that a purge cannot reach."},
        {"backup", "ADDRESS or DATAFILE, and FILE", "makes a checked backup in FILE on this machine", 2, 2, backup,
         {at, skip, key},
         "A running node may lack shards. They come from other members, so this machine must reach them too.\n"
         "FILE may be - for standard output, which gets nothing until the whole backup is checked in TMPDIR.\n"
         "The source may also be an archive.",
         reads_files},
        {"verify", "ADDRESS, DATAFILE, BACKUP or ARCHIVE", "compares a node with its peers, or checks for damage",
         1, 1,
         [](call const& c) {
             require_archive_for_its_options(c, c.words[0]);
             if (c.has("--cluster")) return verify_cluster(c);
             if (c.words[0] != "-" && !is_archive(c.words[0]) && !is_file(c.words[0])) return verify(c);
             if (c.has("--free-values")) throw wrong_arguments{"--free-values needs a running node"};
             return verify_file(c);
         }, {{"--cluster", nullptr, "compares each node with its peers, and so covers all shards"},
             {"--free-values", nullptr, "frees the unique values whose objects are gone"}, at, skip, key},
         "A running node also looks for duplicates and orphans, checks its indexes, and builds a damaged one again.\n"
         "The exit status is 3 if it finds one of these or the nodes differ, and 1 if a file is damaged.\n"
         "BACKUP may be - for standard input. For an ARCHIVE, it rehearses a restore in TMPDIR.",
         reads_files | shows_one_node},
        {"restore", "BACKUP or ARCHIVE, and FILE", "creates a data file from a backup or an archive", 2, 2, restore,
         {{"--member", nullptr, "for a new member of the cluster that the backup is from"},
          {"--new-cluster", nullptr, "for the first node of a new cluster, whose jobs are paused"}, at, skip, key},
         "A backup needs --member or --new-cluster, and may be - for standard input. An archive, such as\n"
         "s3://bucket/shop, always gives a new cluster, and needs room in TMPDIR. For Python, FILE is a new folder."},
        {"revert", "ADDRESS SOURCE TYPE [KEY...]", "takes objects back to their values in a backup or an archive",
         3, 10'000, revert,
         {at, space, {"--prune", nullptr, "also erases the objects that did not exist then"}, yes, ignore, skip, key},
         "SOURCE is a backup or an archive. Without a KEY, it takes all objects of the type back. It first shows what\n"
         "would change, and asks. The exit status is 3 if objects still differ.\n"
         "    dunlin revert 127.0.0.1:7700 s3://bucket/shop customer ada --at 2027-01-05T14:30:00Z"},
        {"export", "ADDRESS, DATAFILE, BACKUP or ARCHIVE, and FILE",
         "writes a snapshot of the objects as JSON Lines, CSV or SQLite",
         2, 2, export_objects,
         {type, {"--space", "NAME", "only this space; for CSV the default is main"},
          {"--format", "FORMAT", "jsonl, csv, sqlite, or snapshots for check_classes; FILE.csv means csv"},
          at, skip, key},
         "FILE may be - for standard output, and BACKUP - for standard input. The export needs room in TMPDIR for\n"
         "a copy of the data file, or for two if it reads a DATAFILE.", reads_files},
        {"classes", "FILE", "prints Python classes for the tables of a database", 1, 1, write_classes, {},
         "FILE is an SQLite database, or the JSON of Django's dumpdata. Comments mark what had to be guessed.\n"
         "When a running program has declared these classes, `dunlin import` needs no option for FILE.\n"
         "    dunlin classes shop.db > models.py"},
        {"import", "ADDRESS FILE", "creates the objects of a file or a database that do not exist yet",
         2, 2, import_objects,
         {type, space, {"--dry-run", nullptr, "checks the file and counts, but changes nothing"},
          {"--replace", nullptr, "also overwrites the objects that exist"},
          {"--skip-existing", nullptr, "keeps an object that differs from its row, also if its keys come from a sequence"},
          {"--key", "COLUMN", "the column with the keys; the default is key, or else id"},
          {"--columns", "A,B,C", "the names of the columns, for a file without a header"},
          {"--ignore", "COLUMN", "leaves this column out, or in a database TABLE or TABLE.COLUMN; may be repeated"},
          {"--as", "COLUMN=FIELD", "the field for the column with this name or number; may be repeated"},
          {"--unchecked", nullptr, "accepts values that break the rules of their fields, such as from an old export"},
          {"--format", "FORMAT", "jsonl, csv, or copy for the text format of PostgreSQL"},
          {"--encoding", "NAME", "such as UTF-16 or windows-1252; the default is UTF-8, and `iconv -l` lists all"},
          {"--separator", "SIGN", "comma, semicolon, tab or bar, if it cannot be detected from the rows"},
          {"--null", "TEXT", "what a table has in place of a missing value, such as NULL"},
          {"--escapes", "WHOSE", "export: removes the apostrophes that an export adds; none: texts stay as they are"},
          {"--round", nullptr, "rounds numbers that have too many digits for a double"},
          {"--epoch", "UNIT", "s, ms, us or ns, for times that are numbers since 1970"},
          {"--durations", "UNIT", "s, ms, us or ns, for durations that are numbers"},
          {"--decimal", "SIGN", "point or comma, if it cannot be detected from the numbers"},
          {"--dates", "ORDER", "dmy or mdy, if it cannot be detected from the dates"},
          {"--zone", "ZONE", "for times without an offset: UTC, which a database gets by default, or Europe/Berlin"}},
         "FILE is JSON, CSV, a table of pg_dump, an SQLite database, or the JSON of Django's dumpdata. It may\n"
         "be - for standard input. All rows are checked before the first is written.\n"
         "For a database, --as takes TABLE=TYPE, TABLE.COLUMN=FIELD or JOIN_TABLE=TYPE.FIELD."},
        {"copy", "ADDRESS TYPE", "copies the objects of a type into another space, and compares the result", 2, 2,
         copy_type,
         {{"--to", "NAME", "the destination: a space or a sharded space"},
          {"--from", "NAME", "the source space; the default is main"},
          {"--replace", nullptr, "overwrites objects in the destination that differ from the source"},
          {"--prune", nullptr, "erases the objects of this type that the source does not have"}, ignore},
         "Pause all writes to the type first, or pause them later and repeat the command with --replace.\n"
         "The source is not changed.\n"
         "The exit status is 3 if the two spaces differ in the end."},
        {"join", "ADDRESS OTHER", "permanently merges this node's cluster with the cluster of OTHER", 2, 2, join, {},
         "Both need the same key. All objects are merged, and the younger cluster gives up its decisions.\n"
         "A new node needs only DUNLIN_JOIN."},
        {"leave", "ADDRESS", "hands this node's data to other members, and leaves the cluster", 1, 1, leave,
         {{"--timeout", "SECONDS", "gives up after this time, and the node stays a member; the default is 3600"},
          {"--cancel", nullptr, "cancels a leave in progress, so that the node stays a member"}},
         "Stop the node afterwards. If it crashes before it has left, start it and repeat the command.",
         changes_one_node},
        {"remove", "ADDRESS MEMBER", "permanently removes a member that will never return", 2, 2,
         remove_member, {{"--force", nullptr, "even if it has the last copy of some data, which is then lost"}},
         "MEMBER is the id of a node in `dunlin members`, or a prefix of that id."},
        {"release", "ADDRESS", "lets the cluster spend the rights that this node withholds", 1, 1,
         [](call const& c) { return print(c.connect().ask({"release"}), c.words[0]); }, {}, "", changes_one_node},
        {"repair", "ADDRESS [SOURCE]", "replaces the state of a node with that of the node at SOURCE", 1, 2,
         [](call const& c) {
             return c.words.size() > 1 ? repair(c.words[0], c.words[1], c.key) : follow_repair(c.words[0], c.key);
         }, {}, "The node must then be restarted. Without SOURCE, it shows the progress of the repair until it ends.",
         changes_one_node},
        {"decisions", "ADDRESS", "the voters, who is missing, and what the node owns", 1, 1, decisions, {}, "",
         shows_one_node},
        {"decisions force", "ADDRESS", "chooses new voters after a majority of them is permanently lost",
         1, 1, force_decisions},
        {"decisions trust", "ADDRESS on or off", "sets whether a restarted voter trusts the votes in its data file",
         2, 2,
         trust_files, {},
         "The setting applies to the whole cluster. With on, any majority of the voters can decide, but an unnoticed\n"
         "rollback of a disk can undo a decision. With off, a restarted voter needs a majority of the other voters."},
        {"jobs", "ADDRESS QUEUE", "the dead letters: jobs that keep failing, and were set aside", 2, 2, jobs},
        {"jobs retry", "ADDRESS QUEUE ID", "retries a job that was set aside as a dead letter", 3, 3, retry_job},
        {"jobs start", "ADDRESS", "starts the jobs and the periodic work of a restored cluster", 1, 1, start_jobs},
        {"spaces", "ADDRESS", "the named spaces of the cluster, and their copies", 1, 1, list_spaces},
        {"spaces restore", "ADDRESS NAME [BACKUP]", "brings a lost space back from a backup or an archive", 2, 3,
         restore_space,
         {{"--replace", nullptr, "overwrites objects that the members still have, if they differ from the backup"},
          ignore, at, skip, key, yes},
         "A space is lost when its last holder was removed, with `dunlin remove --force`. Ask a node whose program\n"
         "declares its types. Without BACKUP, programs go on with what the members have."},
        {"spaces drop", "ADDRESS NAME", "deletes a named space on all nodes", 2, 2, drop_space, {yes},
         "The next use of the name begins an empty space."},
        {"shards", "ADDRESS", "where the shards are, which have too few copies, and which move", 1, 1, shards},
        {"shards list", "ADDRESS", "the sharded spaces of the cluster", 1, 1, list_sharded},
        {"shards copies", "ADDRESS NAME N", "sets the number of replicas of each shard, overriding the programs", 3, 3,
         set_copies, {}, "N is from 1 to 9, or `default` for the number that most programs name."},
        {"shards drop", "ADDRESS NAME", "deletes a sharded space on all nodes", 2, 2, drop_sharded,
         {{"--force", nullptr, "even if it has data, which is then lost"}},
         "Remove the space from your programs first. A node that still declares it recreates it at its next start."},
        {"shards restore", "ADDRESS NAME BACKUP", "brings lost shards back from a backup or an archive", 3, 3,
         restore_shards,
         {{"--again", nullptr, "adds what this backup has to the shards that were last restored"},
          {"--replace", nullptr, "overwrites objects in the restored shards that differ from the backup"}, ignore,
          at, skip, key},
         "A shard is lost when all its holders were removed, with `dunlin remove --force`. Other shards stay as they\n"
         "are, and so does an object that was written since `dunlin shards refound`."},
        {"shards adopt", "ADDRESS NAME", "moves objects that a misconfigured node stored elsewhere into their shards",
         2, 2,
         adopt_strays,
         {{"--replace", nullptr, "if the shard has the object too, overwrites it with the misplaced copy"},
          {"--discard", nullptr, "if the shard has the object too, discards the misplaced copy"}, ignore},
         "`dunlin health` says when this is needed. The exit status is 3 if objects differ, and you gave\n"
         "neither --replace nor --discard."},
        {"shards refound", "ADDRESS NAME", "recreates the shards whose holders were all removed", 2, 2,
         refound_shards, {}, "They begin empty. `dunlin shards restore` can fill them from a backup, also later.\n"
         "It also abandons an unfinished restore."},
        {"drain", "ADDRESS", "hands all shards of this node to others, before it is switched off", 1, 1, drain,
         {{"--cancel", nullptr, "lets the node hold shards again"},
          {"--timeout", "SECONDS", "stops waiting after this time, while the drain goes on; the default is 3600"}},
         "", changes_one_node},
        {"completion", "SHELL", "prints a script that completes commands in bash or zsh", 1, 1, completion, {},
         "Add this line to ~/.bashrc, or with zsh to ~/.zshrc after compinit:\n"
         "    source <(dunlin completion bash)"}};
    // clang-format on
    return all;
}

} // namespace cli
