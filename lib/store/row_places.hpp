// Row places: leads from the hash of an object to its appended row (store_format.hpp), and lists these rows by hash.
//
// It is the sorted table `place`, which the first appended row makes:
//
//   key                                          number
//   u space, u type, hash (6 bytes), u serial    0
//   empty                                        the last serial that was used
//
// The rows have all that is needed to make it again. So if it is damaged, the file breaks as for a damaged page, and
// the check before the next opening calls rebuild().
// Threads  Only the thread that uses the store_file. Private to lib/store/.
#pragma once
#include "sorted_table.hpp"
#include <boost/container/small_vector.hpp>

namespace dunlin {

class row_places {
public:
    struct place {
        std::int64_t id;
        std::uint32_t type;
        std::uint64_t hash;
    };
    /// All places with hashes up to `last`, in their order.
    struct page {
        std::vector<place> places{};
        std::uint64_t last = hash_max;
    };
    using ids = boost::container::small_vector<std::int64_t, 2>;

    explicit row_places(store_file& file);

    sorted_table& table() { return table_; }

    ids with_hash(std::uint32_t space, std::uint32_t type, std::uint64_t hash);
    /// The next `count` places behind the hash `after`, and those with the same hash as the last. Type 0: all types.
    page list(std::uint32_t space, std::uint32_t type, std::int64_t after, std::size_t count);
    /// Searches all places of the type. It is for a damaged row, which cannot tell its hash.
    std::optional<place> of_row(std::uint32_t type, std::int64_t id);
    /// Adds the windows of the next places from the key `from` on, and advances that. Returns false at the end.
    bool next_windows(std::string& from, std::vector<std::int64_t>& windows);

    // ---- inside of a transaction
    /// Returns the id for a new row.
    std::int64_t add(object_name const& object);
    void remove(place const& of);
    void rebuild();
    void before_commit();
    void rolled_back();

private:
    store_file& file_;
    sorted_table table_;
    std::optional<std::uint64_t> serial_; // set if the running transaction has used one

    /// Calls f(place) until it returns false.
    template <class F> void each(bytes_view least, bytes_view below, F f);
    void require_sound();
};

} // namespace dunlin
