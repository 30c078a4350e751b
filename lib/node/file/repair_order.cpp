#include "repair_order.hpp"
#include "../../../crdt/bytes/value.hpp"
#include "../../../net/system/crypto.hpp"
#include "../../../net/wire/entry.hpp"
#include <algorithm>

namespace dunlin {

std::string repair_order::write() const {
    encoder out;
    out.u(run);
    out.bytes({reinterpret_cast<char const*>(source.data()), source.size()});
    out.bytes(address);
    out.u(spaces.size());
    for (auto& name : spaces) out.bytes(name);
    out.u64(prior_of(hash128(out.view())));
    return out.take();
}

std::optional<repair_order> repair_order::read(bytes_view text) {
    decoder in(text);
    repair_order order;
    order.run = std::uint32_t(in.u());
    auto id = in.bytes(order.source.size());
    std::copy(id.begin(), id.end(), reinterpret_cast<char*>(order.source.data()));
    order.address = in.bytes();
    for (auto n = in.count(2); n && in.ok(); --n) {
        auto name = in.bytes(512);
        if (name.empty() || !is_utf8(name)) return {};
        order.spaces.emplace(name);
    }
    // Writing the order again also checks the sum, and that nothing was cut off or left over.
    return in.ok() && order.run && order.write() == text ? std::optional(std::move(order)) : std::nullopt;
}

} // namespace dunlin
