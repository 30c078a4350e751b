#include "causes.hpp"
#include "../../net/system/rare_path.hpp"
#include "../call/awaited.hpp"
#include "../space/features/space_waits.hpp"

namespace dunlin::transacting {

id_vector new_causes(space_body& in, writer_id const& common) {
    in.turns().try_seal();
    auto const& known = in.known();
    auto const& before = known.of(common).dependencies;
    id_vector all;
    for (std::uint32_t slot = 0; slot < known.size(); ++slot)
        if (known[slot].number > before[slot] && !known.is_closed(slot) && !is_common(known.table().id(slot)))
            all.push_back({known.table().id(slot), known[slot].number});
    return all;
}

awaitable<id_vector> make_safe(std::shared_ptr<space_body> in, deciding::safety rule, id_vector causes) {
    if (rule.voters == deciding::node_set{in->context().setup.node})
        co_return causes; // its file gets the commit after them
    auto const is_unsafe = [rule, body = in.get()](writer_number const& e) {
        return !rule.holds(*body, e.writer, e.number);
    };
    auto const are_safe = [is_unsafe, causes] { return std::ranges::none_of(causes, is_unsafe); };
    auto const wait = [&](auto done) {
        in->waits().for_entries(are_safe, std::chrono::seconds(1), [done](boost::system::error_code) { done({}); });
    };
    if (rare_path<"commit: it waits for its causes">(!are_safe() && rule.is_in_reach(*in))) {
        for (auto const& e : causes)
            if (is_unsafe(e)) in->turns().hurry_copies(dot(in->table().find(e.writer), e.number));
        co_await awaited(wait);
    }
    std::erase_if(causes, is_unsafe);
    co_return causes;
}

} // namespace dunlin::transacting
