// Request: what a node asks of the decider, and the result. A message has many of them (notation:
// crdt/bytes/codec.hpp):
//
//   call  := term, u attempt, {u id, u8 operation, bytes key, bytes mark, bytes value, u amount, u lease,
//                              [u deadline]}*
//   reply := u attempt, {u id, u8 outcome, u number, bytes value}*
//
// The decider sends its steady clock to its peers, in microseconds: as the number of a reply whose attempt is 2^64 - 1.
// It does so each second, and for a call without requests. A caller sends no request before it knows this clock, and
// gives its deadlines in it. The bit 0x80 of the operation says that the request has one.
//
// Each request can be repeated without harm.
#pragma once
#include "proposal.hpp"
#include <algorithm>
#include <chrono>
#include <vector>

namespace dunlin::deciding {

constexpr std::size_t key_bytes_max = 512, value_bytes_most = 64 << 10, commit_bytes_max = 384 << 10;
constexpr std::uint64_t amount_max = std::uint64_t(1) << 62;

/// A time of the decider's clock, as messages have it.
inline std::uint64_t clock_number(std::chrono::nanoseconds time) {
    return std::uint64_t(std::max<std::int64_t>(time / std::chrono::microseconds(1), 0));
}

/// batch.hpp and commit_order.hpp say what each one does.
enum class operation : std::uint8_t {
    read,
    claim,
    release,
    take_numbers,
    add_stock,
    take_stock,
    give_back,
    count_stock,
    begin_lease,
    renew_lease,
    end_lease,
    own,
    disown,
    store,
    find_owner,
    replace,
    commit,
    reserve,
    note_saved,
    renew_writer,
    cut
};

/// For a node that is the only voter, and decides its own requests. It does not travel.
enum class timing : std::uint8_t {
    usual,
    /// A yes may come when the proposal is queued for the file. It holds once any later entry of the node is on disk.
    early,
    /// Nobody waits for the answer, so the request may wait a moment to share the proposal of another.
    late
};

struct request {
    deciding::operation operation = operation::read;
    std::string key{};        // the record that it is about; empty for leases
    std::string mark{};       // for stock: the record of the order or the delivery
    std::string value{};      // a holder, a node id, or the value of an owner
    std::uint64_t amount = 0; // of numbers or of stock; or the token of an owner; or the hash of what is replaced
    std::uint64_t lease = 0;
    std::optional<std::uint64_t> deadline{}; // on the clock of the decider
    deciding::timing timing = timing::usual;

    bool operator==(request const&) const = default;
    bool is_urgent() const { return operation == operation::begin_lease || operation == operation::renew_lease; }
    bool is_about_commits() const { return operation >= operation::commit && operation <= operation::cut; }
    std::size_t bytes() const { return key.size() + mark.size() + value.size() + 32; }
};

enum class outcome : std::uint8_t { no, yes, invalid };

struct result {
    deciding::outcome outcome = outcome::no;
    std::uint64_t number = 0;
    std::string value{};
    bool is_early = false;

    bool operator==(result const&) const = default;
    bool is_yes() const { return outcome == outcome::yes; }
};

/// Only the decider of `term` answers. `attempt` grows by 2 each time that the caller sends its requests again.
struct call_message {
    deciding::term term;
    std::uint64_t attempt = 0;
    std::vector<std::pair<std::uint64_t, request>> requests; // with their ids

    std::string bytes() const;
    static std::optional<call_message> read(bytes_view bytes);
};

struct reply_message {
    static constexpr std::uint64_t tells_clock = UINT64_MAX; // as the attempt

    std::uint64_t attempt = 0;
    std::vector<std::pair<std::uint64_t, result>> results;

    std::string bytes() const;
    static std::optional<reply_message> read(bytes_view bytes);
};

} // namespace dunlin::deciding
