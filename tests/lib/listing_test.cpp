// A page of a listing, or a piece of a state, never ends between two objects that have the same hash.
#include "golden_space.hpp"
#include <set>

using namespace golden;

namespace {

// Two keys of golden.sums with the same hash, found by trying three million keys. The schema object has a lower hash.
constexpr char const *one = "k3105334", *other = "k3296248";
std::uint64_t hash_of_key(std::string const& key) { return object_hash("golden.sums", key); }

void make(golden_space& s, std::string const& key) { s.get<sums>(key).sum += 1; }

/// Makes the objects `one` and `other`, which have the same hash. Also makes `below` objects with hashes between the
/// schema's hash and theirs, and `above` objects with higher hashes. Returns the keys of all these objects.
std::set<std::string> fill_around(golden_space& s, std::size_t below, std::size_t above) {
    std::set<std::string> keys{one, other};
    for (int k = 0; below || above; ++k) {
        auto key = "k" + std::to_string(k);
        auto& left = hash_of_key(key) < hash_of_key(one) ? below : above;
        if (left && hash_of_key(key) > object_hash("dunlin.schema", "schema")) {
            --left;
            keys.insert(key);
        }
    }
    for (auto& k : keys) make(s, k);
    s.body->seal();
    return keys;
}

} // namespace

TEST(listing, goes_on_behind_two_objects_of_one_hash_at_the_end_of_a_page) {
    ASSERT_EQ(hash_of_key(one), hash_of_key(other));
    golden_space s(1);
    auto keys = fill_around(s, 7, 7);
    for (std::size_t limit = 1; limit < 20; ++limit) {
        std::multiset<std::string> found;
        std::int64_t after = -1;
        for (bool end = false; !end;)
            list_keys(*s.body, *s.body->find_type("golden.sums"), after, limit,
                      [&](auto ec, dunlin::listed_keys const& page) {
                          ASSERT_FALSE(ec);
                          found.insert(page.first.begin(), page.first.end());
                          after = page.second.after;
                          end = page.second.end;
                      });
        EXPECT_EQ(found, std::multiset<std::string>(keys.begin(), keys.end())) << "in pages of " << limit;
    }
}

TEST(listing, of_a_state_in_pieces_goes_on_behind_two_objects_of_one_hash) {
    // A piece has 512 objects, and the schema is the first object. So with these counts, the keys `one` and `other` are
    // at or next to the end of the second piece.
    for (std::size_t below : {1021, 1022, 1023}) {
        golden_space s(1);
        auto keys = fill_around(s, below, 20);
        std::string all;
        for (auto& piece : s.pieces())
            if (!piece.empty() && piece[0] == 1) all += piece;
        for (auto& k : keys) {
            encoder named;
            named.bytes("golden.sums");
            named.bytes(k);
            EXPECT_NE(all.find(named.view()), std::string::npos) << k << " with " << below << " before";
        }
    }
}
