// Helpers for the tests of the archive.
#pragma once
#include "../machines/platform.hpp"
#include <dunlin/lib/archive/restore.hpp>

namespace archived {

using namespace machines;
using std::chrono::milliseconds;
namespace archiving = dunlin::archiving;

inline void with_archive(std::size_t, dunlin::options& o) { o.archive("s3://bucket/shop"); }
inline void lone_with_archive(std::size_t i, dunlin::options& o) { with_archive(i, o.listen("")); }
inline void disposable_with_archive(std::size_t i, dunlin::options& o) {
    disposable(i, o);
    with_archive(i, o);
}

/// Adds a node that neither listens nor joins.
inline std::size_t add_lone(cluster& c, cluster::adjuster const& adjust = with_archive) {
    auto const i = c.add();
    adjust(i, c.settings(i) = dunlin::options().data("node.db"));
    return i;
}

inline dunlin::archive_stats archive_of(cluster& c, std::size_t i) { return *c.node(i).stats().archive; }

inline std::size_t files_in(cluster& c, std::string const& folder) {
    return std::size_t(
        std::ranges::count_if(c.bucket().files, [&](auto& one) { return one.first.starts_with(folder); }));
}

inline awaitable<error_code> add_and_archive(dunlin::node& n, long points, nanoseconds patience) {
    dunlin::ref<player> const p = co_await n.open<player>("p");
    p->score += points;
    auto const change = n.seal();
    auto [failed] = co_await change.archived(patience, as_values);
    co_return failed;
}
/// Adds to the score of the player "p", and returns the outcome of archived().
inline error_code archive_points(cluster& c, std::size_t i, long points, nanoseconds patience = 10s) {
    return c.run(i, [=](dunlin::node& n) { return add_and_archive(n, points, patience); });
}

inline awaitable<archiving::restore_report> restore_into(dunlin::node& n, std::shared_ptr<archiving::bucket> from,
                                                         archiving::restore_order order) {
    auto& context = n.body()->context;
    auto const keys = [&] { return std::vector{dunlin::cluster_key::parse(context.outside->archive_key)}; };
    archiving::archive_files files(context.tasks, context.seams.clock, context.seams.chance, std::move(from), keys);
    auto const report = co_await archiving::restore(n.body()->parts, context.tasks, files, order);
    co_return report.value();
}
/// Adds a lone node, and restores the archive into it as `dunlin restore` does. Returns its number.
inline std::size_t restored(cluster& c, milliseconds at = milliseconds::max(), bool skips_damage = false,
                            std::vector<std::string>* warnings = nullptr) {
    auto const i = add_lone(c, without_options);
    c.restart(i);
    archiving::restore_order const order{.at = at, .skips_damage = skips_damage};
    auto const report = c.run(i, [&](dunlin::node& n) { return restore_into(n, c.bucket().client("tool"), order); });
    if (warnings) *warnings = report.warnings;
    return i;
}

inline std::string failure_of(std::function<void()> const& f) {
    try {
        f();
    } catch (std::exception const& e) { return e.what(); }
    return "";
}

#define EXPECT_CONTAINS(text, part)                                                                                    \
    if (std::string const whole = (text); whole.find(part) == std::string::npos) ADD_FAILURE() << whole

} // namespace archived
