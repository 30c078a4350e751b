// Batch: decides requests one after the other, and collects the writes of one proposal. It has no I/O.
//
// A record is a key with some bytes. A missing record is empty. The records are (notation: crdt/bytes/codec.hpp):
//
//   key             bytes                      operations
//   claim/K/HASH    the holder                 claim, release, read
//   unique/HASH     see lib/service/rules/names.hpp    replace, read
//   sequence/NAME   u epoch, u last number     take_numbers; the record `token` has the same form
//   stock/NAME      u count, u ever delivered  add_stock, take_stock, give_back, count_stock
//   delivery/HASH   u amount                   add_stock
//   order/HASH      u amount; 0: given back    take_stock, give_back
//   leases          {u lease, node 16}         begin_lease, renew_lease, end_lease
//   owner/NAME      u lease, u token, value    own, disown, store, find_owner; also every/NAME and queue/NAME
//
// commit.hpp has the records of transactions.
//
// A run has one lease for all that it owns. A name is free if its lease is not in `leases`.
//
// Several runs can share a queue/NAME, if each asks with `shares` as its amount. The value then lists their leases.
#pragma once
#include "request.hpp"
#include <functional>
#include <map>

namespace dunlin::deciding {

/// Each batch may need these two records.
constexpr char const *leases_key = "leases", *token_key = "token";

constexpr std::uint64_t shares = 1;
/// The leases that share a name, from its record and that of the leases.
std::vector<std::uint64_t> sharers_in(bytes_view record, bytes_view leases);

class batch {
public:
    /// Returns the confirmed bytes of a record that a request names.
    using reader = std::function<bytes_view(std::string const& key)>;

    /// After each new `epoch`, tokens and sequences jump (epoch.hpp).
    batch(reader confirmed, std::uint64_t epoch);

    result decide(request const& r);
    std::map<std::uint64_t, node_id> const& leases() const { return leases_; }
    bool end_lease(std::uint64_t lease);

    /// The record must stay in memory until the proposal is applied.
    void put(std::string const& key, std::string value);
    std::string writes() const;
    /// About the size of the writes and the results so far.
    std::size_t bytes() const { return bytes_; }

private:
    struct ownership_record {
        std::uint64_t lease = 0, token = 0;
        std::string value;
    };
    reader confirmed_;
    std::uint64_t epoch_;
    std::map<std::string, std::string> written_;
    std::map<std::uint64_t, node_id> leases_;
    std::size_t bytes_ = 0;

    bytes_view get(std::string const& key) const;
    std::uint64_t number_at(std::string const& key) const { return decoder(get(key)).u(); }
    void put_number(std::string const& key, std::uint64_t n);
    void put_stock(std::string const& key, std::uint64_t count, std::uint64_t delivered);
    ownership_record owner_at(std::string const& key) const;
    void put_owner(std::string const& key, ownership_record const& o);
    void put_leases();

    result run(request const& r);
    result claim(request const& r);
    result release(request const& r);
    result replace(request const& r);
    std::uint64_t take_numbers(std::string const& key, std::uint64_t count);
    result add_stock(request const& r);
    result take_stock(request const& r);
    result give_back(request const& r);
    result begin_lease(request const& r);
    result own(request const& r);
    std::vector<std::uint64_t> sharers_of(std::string const& key) const;
    void put_sharers(std::string const& key, std::vector<std::uint64_t> const& all, std::uint64_t token);
    result change_owned(request const& r);
    result find_owner(request const& r) const;
};

} // namespace dunlin::deciding
