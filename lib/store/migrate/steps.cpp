#include "steps.hpp"
#include "../store_migration.hpp"
#include <array>

namespace dunlin {

namespace {
struct migration_step {
    std::int64_t format; // files of lower formats need it
    int (*run)(store_connection&);
};

constexpr std::array migration_steps{
    migration_step{6, migration::add_deadlines},       //
    migration_step{6, migration::drop_triggers},       //
    migration_step{6, migration::drop_unsorted_terms}, //
    migration_step{6, migration::redefine_word_indexes}, migration_step{6, migration::drop_note_of_switch},
};
static_assert(migration_steps.back().format <= file_format, "raise file_format, or new files would run this step");
} // namespace

int run_migration_steps(store_connection& file, std::int64_t format) {
    for (auto const& step : migration_steps)
        if (int const rc = format < step.format ? step.run(file) : SQLITE_OK) return rc;
    return file.run(("PRAGMA user_version = " + std::to_string(file_format)).c_str());
}

} // namespace dunlin
