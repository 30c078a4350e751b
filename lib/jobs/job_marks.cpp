#include "job_marks.hpp"
#include "../decide/proposal.hpp"
#include "../space/own_objects.hpp"

namespace dunlin {

struct worker_entry {
    latest<std::uint64_t> nonce;
};
DUNLIN_OBJECT_AS("dunlin.worker", worker_entry, nonce)

namespace {
bool is_marking_run_over(writer_id const& run, space_body& main) {
    if (auto const own = main.context().writer(); run.node == own.node) return run != own;
    auto const& known = main.known();
    bool is_over = known.closed().contains(run);
    known.table().each_run(run.node, [&](std::uint32_t other) {
        is_over = is_over || (known[other].number && known.table().id(other).run > run.run);
    });
    return is_over;
}
} // namespace

std::string job_mark(writer_id const& run, std::uint64_t serial, job_caution caution) {
    encoder out;
    out.raw(view_of(run.node));
    out.u(run.run);
    out.u(run.nonce);
    out.u(serial);
    out.u(std::uint64_t(caution));
    return out.take();
}

job_crashes crashes_of(job_entry const& job, space_body& main) {
    constexpr std::uint64_t silent_max = 2; // more count as crashes, for nodes that are replaced and never return
    job_crashes over, all;
    for (auto const mark : job.marks) {
        decoder in(mark);
        writer_id const run{deciding::read_node(in), std::uint32_t(in.u()), std::uint32_t(in.u())};
        auto const serial = in.u();
        auto const caution = job_caution(std::min(in.u(), std::uint64_t(job_caution::alone)));
        if (!in.ok() || serial != job.present_order().serial) continue;
        all = {all.count + 1, std::max(all.strictest, caution)};
        if (is_marking_run_over(run, main)) over = {over.count + 1, std::max(over.strictest, caution)};
    }
    return all.count - over.count > silent_max ? all : over;
}

void announce_worker(std::shared_ptr<space_body> const& main) {
    change_object<worker_entry>(main, "last", [nonce = main->context().writer().nonce](auto const& last) {
        if (last->nonce.value() != nonce) last->nonce = nonce;
    });
}

} // namespace dunlin
