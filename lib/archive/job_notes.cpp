#include "job_notes.hpp"
#include "../../net/system/rare_path.hpp"
#include "../jobs/ended_job.hpp"
#include "../space/own_objects.hpp"

namespace dunlin::archiving {

using namespace std::chrono_literals;

/// Within `main`, a restore keeps the order of changes anyway.
bool job_notes::expect_note() {
    auto const& spaces = parts_.node.spaces;
    auto const is_other = [](auto const& one) { return one.first != "main" && !one.first.starts_with("dunlin"); };
    if (parts_.node.members.catalog().all().empty() && std::ranges::none_of(spaces.all(), is_other) &&
        spaces.ended().closed().empty() && !spaces.ended().is_clearing())
        return false;
    ++expected_;
    wake_.set();
    return true;
}

/// When a member that has not confirmed was last heard. One that stops in order archives its changes first, and
/// `dunlin health` names one that has no archive.
milliseconds job_notes::last_of_unconfirmed(std::set<node_id> const& asked) const {
    milliseconds last{};
    auto const* const links = parts_.node.members.links();
    if (!links) return last;
    auto const stopped = links->departures.stopped();
    auto const uploaders = parts_.peers.uploaders();
    for (auto const& n : links->roster.members()) {
        bool const is_doubtful = uploaders.contains(n) ? !asked.contains(n) : !links->roster.linked().contains(n);
        if (is_doubtful && n != parts_.node.file.id() && !stopped.contains(n))
            last = std::max(last, links->departures.last_heard(n));
    }
    return last;
}

/// It also takes the notes of other nodes, which may have crashed. Returns false if it has failed.
awaitable<bool> job_notes::erase_archived() {
    constexpr auto silence_max = 2s; // so long a running member may have sent nothing
    auto const main = parts_.node.spaces.at("main");
    auto const began = [](ended_job_entry const& e) { return milliseconds(e.began_ms.value()); };
    auto const list = [&](auto done) { read_all<ended_job_entry>(main, began, done); };
    auto notes = co_await parts_.tasks.call<error_and<std::map<std::string, milliseconds>>>(list);
    auto const asked = parts_.peers.uploaders();
    auto const leave_doubtful = [&] {
        std::erase_if(notes.second, [last = last_of_unconfirmed(asked) + silence_max](auto const& note) {
            return rare_path<"archive: a job waits for a member">(note.second <= last);
        });
    };
    leave_doubtful();
    if (notes.second.empty()) co_return !notes.first;
    auto const limit = parts_.node.context.make_timer();
    auto const flush = [&](auto done) {
        limit->expires_after(10s, [done] { done(false); });
        waits_.add({}, true, 10s, [done](boost::system::error_code failed) { done(!failed); });
    };
    bool const is_archived = co_await parts_.tasks.call<bool>(flush);
    if (!is_archived) co_return false;
    leave_doubtful();
    for (auto const& note : notes.second) {
        auto const erase = [&](auto done) {
            auto const if_there = [](ref<ended_job_entry> const& e) {
                if (e.exists()) e.erase();
            };
            change_object<ended_job_entry>(main, note.first, if_there, done);
        };
        auto const failed = co_await parts_.tasks.call<boost::system::error_code>(erase);
        if (failed) co_return false;
    }
    co_return true;
}

awaitable<void> job_notes::run() {
    auto const& node = parts_.node;
    for (;;) {
        nanoseconds const rest = are_left() ? 1s : 30s;
        co_await wake_.wait(rest);
        if (!node.context.state.is(node_stage::running) || !node.members.is_founded() ||
            !node.spaces.at("main")->types().registry.kinds().knows(public_name<ended_job_entry>()))
            continue;
        auto const expected = expected_;
        bool const is_done = co_await erase_archived();
        if (is_done) handled_ = expected;
        erased_.set();
        if (!is_done) co_await parts_.tasks.sleep(1s);
    }
}

awaitable<void> job_notes::until_erased(nanoseconds patience) {
    for (auto const until = parts_.now() + patience; are_left() && parts_.now() < until;)
        co_await erased_.wait(until - parts_.now());
}

} // namespace dunlin::archiving
