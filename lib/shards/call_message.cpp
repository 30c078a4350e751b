#include "call_message.hpp"
#include "../../crdt/error.hpp"
#include "../error.hpp"
#include "../store/store_error.hpp"
#include <algorithm>
#include <array>

namespace dunlin::sharding {

namespace {
/// The numbers of the operating system's errors differ between machines, so they do not travel.
std::array<boost::system::error_category const*, 3> travelling_categories() {
    return {&node_category(), &crdt_category(), &store_category()};
}

void write_error(encoder& out, boost::system::error_code ec) {
    auto const all = travelling_categories();
    auto const found = std::ranges::find_if(all, [&](auto const* one) { return *one == ec.category(); });
    if (found == all.end() || !ec) return write_error(out, node_errc::call_failed);
    out.u(std::uint64_t(found - all.begin()));
    out.i(ec.value());
}

boost::system::error_code read_error(decoder& in) {
    auto const all = travelling_categories();
    auto const category = in.u();
    auto const code = in.i();
    if (category >= all.size() || code <= 0 || code > INT16_MAX) return node_errc::call_failed;
    return {int(code), *all.at(category)};
}
} // namespace

std::string call_message::bytes() const {
    encoder out;
    out.u8(kind);
    if (kind >= call) out.u(id);
    if (kind == call) {
        out.bytes(sharded);
        out.u(shard);
        out.bytes(function);
        out.u(deadline_ms);
    }
    if (kind == report) out.bytes(sharded);
    if (kind == failed) write_error(out, error);
    if (has_payload()) out.bytes(payload);
    if (kind == call) {
        out.u(std::uint64_t(since_probe.count()));
        out.u8(std::uint8_t(accepted));
    }
    return out.take();
}

std::optional<call_message> call_message::read(bytes_view bytes) {
    constexpr std::size_t name_max = 512;
    constexpr std::uint64_t since_max = std::uint64_t(1) << 50; // no sum of nanoseconds overflows
    decoder in(bytes);
    auto const small = [&] { return std::uint32_t(std::min<std::uint64_t>(in.u(), UINT32_MAX)); };
    auto const code = in.u8();
    if (code > probe_back) return std::nullopt;
    call_message m{kind_type(code)};
    if (m.kind >= call) m.id = in.u();
    if (m.kind == call) {
        m.sharded = in.bytes(name_max);
        m.shard = small();
        m.function = in.bytes(name_max);
        m.deadline_ms = small();
    }
    if (m.kind == report) m.sharded = in.bytes(name_max);
    if (m.kind == failed) m.error = read_error(in);
    if (m.has_payload()) m.payload = in.bytes(payload_max);
    if (m.kind == call) {
        m.since_probe = std::chrono::microseconds(std::min(in.u(), since_max));
        m.accepted = std::min(fitness(in.u8()), fitness::absent);
    }
    return in.finished() ? std::optional(std::move(m)) : std::nullopt;
}

} // namespace dunlin::sharding
