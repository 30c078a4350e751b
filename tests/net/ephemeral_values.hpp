// Helpers that build ephemeral values for tests. The writers are numbered 1, 2, 3 ..., and the type is `avatar`.
#pragma once
#include <dunlin/net/gossip/ephemeral_table.hpp>

namespace dunlin {

inline writer_id some_writer(std::uint8_t n) {
    writer_id w;
    w.node.fill(n);
    w.run = 1;
    w.nonce = n;
    return w;
}
inline node_id some_node(std::uint8_t n) { return some_writer(n).node; }

inline ephemeral_value said(std::string key, std::uint32_t field, std::uint64_t stamp, std::uint8_t by,
                            std::string value) {
    return {"avatar", std::move(key), field, stamp, some_writer(by), true, std::move(value)};
}
inline ephemeral_value taken_back(std::string key, std::uint32_t field, std::uint64_t stamp, std::uint8_t by) {
    return {"avatar", std::move(key), field, stamp, some_writer(by), false, {}};
}
inline bool take(ephemeral_table& t, ephemeral_value c, peer_number from = ephemeral_table::here) {
    std::vector<ephemeral_table::place> dropped;
    return t.take(std::move(c), from, 1, dropped);
}
/// The values of the objects "a", "b" and "c", as text.
inline std::string content(ephemeral_table const& t) {
    std::string all;
    for (std::string key : {"a", "b", "c"})
        t.each("avatar", key, [&](ephemeral_table::place const& at, ephemeral_table::value const& v) {
            all += key + std::to_string(at.field) + at.below + "=" + (v.held ? v.bytes : "-") + "@" +
                   std::to_string(v.stamp) + "/" + std::to_string(v.writer.nonce) + " ";
        });
    return all;
}

} // namespace dunlin
