// Steps: each changes one thing in a file of an older format, and returns SQLite's code. steps.cpp has their order.
//
// All steps that a file needs run in one transaction when it is opened. That transaction stays in memory until the
// first commit, so the store reads the present format even if the disk is full (store_file_migrate.cpp). So a step
//   - changes few pages, whatever the size of the file. It may drop a table;
//   - does nothing if its change is there already, because the number of the format has no checksum;
//   - leaves a damaged row as it is, for the store to find;
//   - has its own SQL and encodings, because those of the store change with later formats.
//
// Folder lib/store/migrate/: the knowledge of older file formats (docs/internals/disk.md).
#pragma once
#include "../store_connection.hpp"

namespace dunlin::migration {

// ---- to format 6 (format_6.cpp)
int add_deadlines(store_connection& file);
int drop_triggers(store_connection& file);
int drop_unsorted_terms(store_connection& file);
int redefine_word_indexes(store_connection& file);
int drop_note_of_switch(store_connection& file);

} // namespace dunlin::migration
