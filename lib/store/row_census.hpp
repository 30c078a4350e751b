// Row census: counts the hashed rows (store_format.hpp), so that a start can learn their ids without reading them.
//
// SQLite's index on `type` has all ids, but a flipped bit could hide one. So the file keeps the number of the ids and a
// checksum of them. If the index agrees with these, it is whole. If not, the numbers may be damaged or missing, as in
// a migrated file. Then the table is read too, and the index is whole if it agrees with that. Both are read in steps,
// while writes go on.
#pragma once
#include "lasting_hash.hpp"
#include <utility>

namespace dunlin {

struct row_census {
    struct tally {
        std::int64_t rows = 0;
        std::uint64_t sum = 0;

        void add(std::int64_t id, int sign = 1) {
            rows += sign;
            sum += std::uint64_t(sign) * lasting_hash().number(id).words({}).value();
        }
        bool operator==(tally const&) const = default;
    };
    using index_entry = std::pair<std::int64_t, std::int64_t>; // a type and an id
    static constexpr auto end = std::numeric_limits<std::int64_t>::max();

    tally kept;
    bool is_changed = false; // by the running transaction

    tally of_index, of_table;
    index_entry index_to{0, -1}; // they have the ids up to these
    std::int64_t table_to = -1;

    /// A row was inserted, or with -1 erased.
    void note(std::uint32_t type, std::int64_t id, int sign) {
        is_changed = true;
        kept.add(id, sign);
        if (index_entry(type, id) <= index_to) of_index.add(id, sign);
        if (id <= table_to) of_table.add(id, sign);
    }
};

} // namespace dunlin
