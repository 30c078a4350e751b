#include "yield_report.hpp"
#include "../../net/explain.hpp"
#include "batch.hpp"

namespace dunlin::deciding {

namespace {
struct key_list {
    static constexpr std::size_t listed_max = 50;
    std::string first;
    std::size_t count = 0;

    void add(std::string const& one) {
        if (count++ < listed_max) first += (first.empty() ? "" : ", ") + one;
    }
    std::string text() const {
        if (count > listed_max) return first + " and " + std::to_string(count - listed_max) + " more";
        return count ? first : "nothing";
    }
};

struct lone_decisions {
    std::uint64_t junior_rank, senior_rank;
    key_list twice{}, others{};

    void add(std::string_view key, record_bytes const& record) {
        std::optional<bytes_view> ours, theirs;
        for (auto const bytes : record.values()) {
            auto const one = parts_of(bytes);
            (one.index >= junior_rank && one.index < senior_rank ? ours : theirs) = one.value;
        }
        if (!ours || ours->empty() || key == leases_key || key == token_key) return;
        // The name of a claim is not stored.
        auto const text = key.starts_with("claim/")
                              ? printable(key.substr(0, key.rfind('/'))) + " for '" + printable(*ours) + "'"
                              : printable(key);
        (theirs ? twice : others).add(text);
    }
};

void report_from(std::shared_ptr<space_body> const& space, std::int64_t after, lone_decisions found) {
    constexpr std::size_t page_objects = 1024;
    auto add = [weak = std::weak_ptr(space), found = std::move(found)](
                   boost::system::error_code failed, auto const& page, std::int64_t last, bool is_end) mutable {
        auto const alive = weak.lock();
        if (!alive) return;
        for (auto const& o : page)
            if (o->live()) found.add(o->key, static_cast<record_entry const*>(std::as_const(*o).value())->bytes);
        if (!failed && !is_end) return report_from(alive, last, std::move(found));
        alive->context().setup.alarm(
            {alarm_kind::membership,
             "this node made decisions separately from its cluster, and has now adopted the cluster's decisions; check "
             "your data, and give every node a join address. Decided by both, and overruled: " +
                 found.twice.text() + ". Decided alone, of which only claims and sequences stay valid: " +
                 found.others.text() + (failed ? ". The list is not complete: " + failed.message() : ""),
             severity::error});
    };
    space->lister().list(&space->type_of(struct_of<record_entry>(), true), after, page_objects, std::move(add));
}
} // namespace

void report_yield(std::shared_ptr<space_body> const& space, std::uint64_t junior_rank, std::uint64_t senior_rank) {
    report_from(space, -1, {junior_rank, senior_rank});
}

} // namespace dunlin::deciding
