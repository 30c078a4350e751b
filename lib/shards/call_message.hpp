// Call messages: what nodes tell each other about calls to shards. They travel as `call` in the roster's space. In the
// notation of crdt/bytes/codec.hpp:
//
//   message := u8 kind, and then by kind:
//     0 hello, 1 hello_back   "I answer calls on this link." A hello gets a hello_back
//     2 call                  u id, bytes sharded, u shard, bytes function, u deadline in ms, bytes arguments,
//                             u microseconds since the caller has answered a probe, u8 the worst fitness that it takes
//     3 cancel                u id
//     4 done                  u id, bytes result
//     5 failed                u id, u category, i code, bytes text
//     6 not_here              u id, bytes reason: the function did not run, so another holder may be asked
//     7 busy                  u id: the function did not run
//     8 part                  u id, bytes result: one of the results of a stream. The next follows only after `more`
//     9 more                  u id
//     10 piece                u id, bytes: they belong in front of the next `done` or `part` (result_queue.hpp)
//     11 piece_taken          u id
//     12 report               u 0, bytes sharded, bytes report (fitness.hpp)
//     13 probe, 14 probe_back u the time at which the probe was sent, on the clock of its sender (call_age.hpp)
//
// Threads  These functions only compute.
#pragma once
#include "../../crdt/causal/writer.hpp"
#include "fitness.hpp"
#include <boost/system/error_code.hpp>
#include <chrono>
#include <optional>

namespace dunlin::sharding {

struct call_message {
    enum kind_type : std::uint8_t {
        hello,
        hello_back,
        call,
        cancel,
        done,
        failed,
        not_here,
        busy,
        part,
        more,
        piece,
        piece_taken,
        report,
        probe,
        probe_back
    };
    static constexpr std::size_t payload_max = (1 << 20) - 2048; // the rest of a frame's text is for the names
    static constexpr std::size_t result_max = 1 << 30;

    kind_type kind = hello;
    std::uint64_t id = 0;
    std::string payload{};
    std::string sharded{}, function{};
    std::uint32_t shard = 0, deadline_ms = 0;
    boost::system::error_code error{}; // a category that cannot travel becomes node_errc::call_failed
    std::chrono::microseconds since_probe{};
    fitness accepted = fitness::absent;
    std::optional<node_id> only_at{}; // it is not sent. If that node does not take the call, it fails with no_holder

    bool has_payload() const {
        return kind >= call && kind <= report && kind != cancel && kind != busy && kind != more && kind != piece_taken;
    }
    std::string bytes() const;
    /// Nothing if the bytes are damaged.
    static std::optional<call_message> read(bytes_view bytes);
};

} // namespace dunlin::sharding
