#include "restore.hpp"
#include "../../net/system/rare_path.hpp"
#include "../decide/space_values.hpp"
#include "../space/own_objects.hpp"
#include "orphans.hpp"
#include "restore_plan.hpp"

namespace dunlin::archiving {

namespace {
void hold_for_restore(space_body& s) {
    s.turns().try_seal();
    s.context().setup.is_being_restored = true;
    if (s.context().state.is(run_stage::serving)) s.context().state.enter(run_stage::leaving);
}

bool release_after_restore(space_body& s) {
    s.context().setup.is_being_restored = false;
    if (s.context().state.is(run_stage::leaving)) s.context().state.enter(run_stage::serving);
    return true;
}

/// The last proposal counts as decided in a new cluster. But if it has commits, the plan has either found their record,
/// and then it was applied, or has left them out.
void withdraw_proposed_commits(ref<deciding::group_entry> const& group) {
    auto p = deciding::proposal::read(group->proposal.value());
    bool has_commits = false;
    if (p)
        deciding::each_write(p->writes, [&](bytes_view key, bytes_view) { has_commits |= key.starts_with("common/"); });
    if (!has_commits) return;
    ++p->index;
    p->writes.clear();
    group->proposal.raise(p->bytes());
}

struct replay_step {
    enum class end : std::uint8_t { more, full, done } is = end::more;
    std::uint64_t last_stamp = 0;
    std::optional<failure> problem{};
    object_names children{}; // that were changed since the given time
};

replay_step replay_some(space_body& s, replay_order& order, milliseconds recent) {
    constexpr int entries_at_once = 512;
    replay_step step;
    try {
        for (int k = 0; k < entries_at_once && step.is == replay_step::end::more; ++k) {
            if (auto const why = s.context().ended() ? s.context().ended() : s.file().error())
                throw failure(why.message());
            if (s.full()) {
                s.log().hurry();
                step.is = replay_step::end::full;
            } else if (auto const* const e = order.next(s.known())) {
                if (!s.absorb(*e, order.body()))
                    throw failure("an entry of '" + printable(s.name()) + "' is not valid",
                                  failure::cause::damaged_log);
                if (hybrid_clock::time_of(e->stamp) >= recent) add_children(s, order.body().delta, step.children);
                step.last_stamp = std::max(step.last_stamp, e->stamp);
            } else {
                step.is = replay_step::end::done;
            }
        }
    } catch (failure const& e) { step.problem = e; }
    return step;
}

class restorer {
public:
    restorer(node_parts node, procedures& tasks, archive_files& files, restore_order order)
        : node_(node), tasks_(tasks), files_(files), order_(std::move(order)), spaces_(node, tasks) {}

    awaitable<std::optional<restore_report>> run() {
        auto bases = co_await files_.manifests();
        if (bases.empty()) co_return std::nullopt;
        report_.earliest = std::ranges::min(bases, {}, &manifest_name::time).time;
        report_.newest_generation = bases.back().generation;
        auto const all = bases;
        std::erase_if(bases, [&](auto const& one) { return one.time > order_.at; });
        if (bases.empty())
            throw failure("the earliest time that it can restore is " +
                          time_text(std::chrono::ceil<std::chrono::seconds>(report_.earliest)));
        auto const wanted = bases.back();
        omits_damaged_spaces_ = bases.front().mark >= order_.below_mark;
        if (!omits_damaged_spaces_)
            std::erase_if(bases, [&](auto const& one) { return one.mark >= order_.below_mark; });
        std::erase_if(bases, [last = bases.back().generation](auto const& one) { return one.generation != last; });
        auto const chosen = co_await choose_plan(bases);
        if (chosen.generation != wanted.generation)
            report_.warnings.push_back("only the older generation " + std::to_string(chosen.generation) +
                                       " has a whole base, so all changes of later generations are missing");
        co_await require_manifests(all, chosen.generation);
        for (auto const& later : all)
            if (later.generation == chosen.generation && later.mark > chosen.mark) {
                co_await warn_of_gap(later);
                if (later.time > order_.at) break;
            }
        for (auto const& [name, s] : plan_->spaces()) bytes_ += s.base ? s.base->bytes : 0;
        for (auto const& [name, s] : plan_->spaces()) co_await fill(name, s);
        co_await finish();
        co_return report_;
    }

private:
    node_parts const node_;
    procedures& tasks_;
    archive_files& files_;
    restore_order const order_;
    space_visitor spaces_;
    std::optional<restore_plan> plan_;
    std::set<std::string> lacking_;
    std::map<std::string, object_names> children_; // by their space
    std::map<std::string, std::uint32_t> shard_copies_;
    restore_report report_;
    std::uint64_t bytes_ = 0, bytes_done_ = 0;
    bool omits_damaged_spaces_ = false; // because no base is whole

    void note_damage(failure const& damage) {
        if (!order_.skips_damage || damage.is != failure::cause::damaged_log) throw failure(damage);
        report_.warnings.push_back(std::string(damage.what()) + ", so changes may be missing");
    }

    /// A base is copied space by space, so only the log can make its transactions whole. If all disks were lost right
    /// after a base, the one before it is needed.
    awaitable<manifest_name> choose_plan(std::vector<manifest_name> bases) {
        for (;; bases.pop_back()) {
            order_.on_base(bases.back());
            report_.warnings.clear();
            report_.last_change = bases.back().time;
            auto const base = co_await files_.read_manifest(bases.back());
            plan_.emplace(base, order_.at, std::make_shared<spool>(node_.file.is_simulated() ? "" : node_.file.path()));
            co_await read_log(base);
            lacking_ = base.lacking;
            shard_copies_ = base.shard_copies;
            if (plan_->settle()) break;
            if (rare_path<"archive: a base has half a transaction">(bases.size() > 1)) continue;
            report_.warnings.emplace_back(
                "the transactions of the last second may be incomplete, because the only base ends in them");
            break;
        }
        for (auto const& name : lacking_)
            note_damage(failure("its base lacks the space '" + printable(name) + "', whose holders were away",
                                failure::cause::damaged_log));
        co_return bases.back();
    }

    /// A generation uploads segments only when it has a base.
    awaitable<void> require_manifests(std::vector<manifest_name> all, std::uint64_t chosen) {
        auto const names = co_await files_.list("log/", segment_name::range(chosen + 1, 0).second);
        for (auto const& name : names) {
            auto const found = segment_name::read(name);
            if (!found || found->generation <= chosen || found->earliest > order_.at ||
                std::ranges::count(all, found->generation, &manifest_name::generation))
                continue;
            co_return note_damage(failure("its folder 'manifests' lacks the base of the file '" + name + "'",
                                          failure::cause::damaged_log));
        }
    }

    awaitable<void> warn_of_gap(manifest_name later) {
        try {
            auto const base = co_await files_.read_manifest(later);
            if (base.follows_gap)
                report_.warnings.push_back(
                    "some changes have reached it only with the base of " +
                    time_text(std::chrono::ceil<std::chrono::seconds>(later.time)) +
                    ", for example after a long outage of its store; so an earlier time may lack them");
        } catch (failure const& e) {
            if (e.is == failure::cause::other) throw;
        }
    }

    awaitable<void> read_log(manifest const& base) {
        auto const [prefix, after] = segment_name::range(base.name.generation, base.first_mark());
        auto const all = co_await files_.list(prefix, after);
        auto const is_needed = [&](std::string const& name) {
            auto const found = segment_name::read(name);
            return found && base.needs(*found) && found->earliest <= order_.at;
        };
        // Only the first later segment of an uploader can show that its last needed one is missing.
        std::vector<std::string> needed;
        std::set<std::uint64_t> followed;
        for (auto const& name : all)
            if (auto const found = segment_name::read(name); found && base.needs(*found))
                if (is_needed(name) || followed.insert(found->uploader).second) needed.push_back(name);
        auto const add = [&](std::string const& name, segment const& content) {
            auto const mark = segment_name::read(name).value_or(segment_name()).mark;
            for (auto const& part : content.portions)
                if (!base.replaced.contains(part.space) || mark >= base.replaced.at(part.space)) plan_->add(part);
        };
        archive_files::reader log(files_, needed);
        for (std::size_t done = 0; log.has_more(); ++done) try {
                order_.on_progress("reading the log", double(done) / double(needed.size()));
                auto const name = log.next_name();
                std::optional<segment> content;
                try {
                    auto const bytes = co_await log.next();
                    content = segment::read(bytes);
                } catch (failure const& e) {
                    if (is_needed(name) || e.is == failure::cause::other) throw;
                }
                if (!content && !is_needed(name)) continue;
                if (!content) throw damage_of(name);
                if (is_needed(name)) add(name, *content);
                if (!is_needed(content->previous) || std::ranges::binary_search(all, content->previous)) continue;
                // A cluster that is still running may have written both during the listing.
                auto const late = co_await files_.read(content->previous);
                auto const before = late ? segment::read(*late) : std::nullopt;
                if (!before) throw damage_of(content->previous, "missing");
                add(content->previous, *before);
            } catch (failure const& e) { note_damage(e); }
    }

    /// Warns if a file is missing or damaged.
    awaitable<bool> is_readable(std::string name, space_base base) {
        std::vector<std::string> names;
        for (std::uint64_t k = 0; k < base.files; ++k) names.push_back(base.file(k));
        try {
            for (archive_files::reader from(files_, names); from.has_more();) co_await from.next();
            co_return true;
        } catch (failure const& e) {
            if (e.is == failure::cause::other) throw;
            report_.warnings.push_back(std::string(e.what()) + ", so the space '" + printable(name) + "' is empty");
        }
        co_return false;
    }

    awaitable<void> take_base(std::string name, space_base base) {
        std::vector<std::string> names;
        for (std::uint64_t k = 0; k < base.files; ++k) names.push_back(base.file(k));
        failure const refused("the space '" + printable(name) +
                              "' cannot take its base; check the disk and its free space");
        for (archive_files::reader from(files_, names); from.has_more();) {
            order_.on_progress("restoring '" + printable(name) + "'", double(bytes_done_) / double(bytes_ + 1));
            auto content = co_await from.next();
            auto const bytes = std::make_shared<std::string const>(std::move(content));
            bytes_done_ += bytes->size();
            space_work<bool> const stage = [bytes](space_body& s, auto const& done) {
                std::vector<std::string> pieces;
                for (decoder in(*bytes); !in.done();) pieces.emplace_back(in.bytes());
                s.intake().take_from_archive(std::move(pieces), done);
            };
            bool const is_staged = co_await spaces_.visit(name, stage, std::chrono::minutes(10));
            if (!is_staged) throw failure(refused);
        }
        space_work<bool> const join = [](space_body& s, auto const& done) { s.intake().finish_from_archive(done); };
        bool const is_joined = co_await spaces_.visit(name, join, std::chrono::hours(24));
        if (!is_joined) throw failure(refused);
    }

    awaitable<void> fill(std::string const& name, restore_plan::space const& planned) {
        co_await spaces_.open(name);
        auto const hold = [](space_body& s) { return hold_for_restore(s), true; };
        co_await spaces_.ask(name, hold);
        if (planned.base && omits_damaged_spaces_) {
            bool const is_whole = co_await is_readable(name, *planned.base);
            if (!is_whole) co_return;
        }
        if (planned.base) co_await take_base(name, *planned.base);
        auto const order = std::make_shared<replay_order>(plan_->replay_of(name));
        // Older changes have their parents, unless `dunlin health` has said that the archive is behind.
        auto const replay = [order, recent = plan_->latest() - std::chrono::seconds(30)](space_body& s) {
            return replay_some(s, *order, recent);
        };
        for (replay_step step; step.is != replay_step::end::done;) {
            order_.on_progress("applying the changes of '" + printable(name) + "'", -1);
            step = co_await spaces_.ask(name, replay);
            children_[name].merge(step.children);
            if (step.problem) {
                note_damage(*step.problem);
                break;
            }
            report_.last_change = std::max(report_.last_change, hybrid_clock::time_of(step.last_stamp));
            if (step.is == replay_step::end::full) co_await tasks_.sleep(milliseconds(2));
        }
        report_.left_out += order->left_out();
        if (!planned.shards && name != "main" && !name.starts_with("dunlin")) report_.named[name] = planned.copies;
        if (planned.base && planned.base->is_closed && !planned.shards) report_.closed.insert(name);
        if (auto const shard = read_shard_name(name); shard && planned.shards)
            report_.sharded[shard->first].count = planned.shards;
    }

    awaitable<void> finish() {
        for (auto const& one : plan_->spaces()) co_await spaces_.ask(one.first, release_after_restore);
        for (auto& [name, shards] : report_.sharded) {
            for (std::uint32_t k = 0; k < shards.count; ++k) shards.whole.insert(k); // also if it was never written
            shards.copies = shard_copies_[name];
        }
        // A damaged archive may lack parents that a backup has.
        if (!report_.sharded.empty() && report_.warnings.empty())
            co_await note_missing_parents(spaces_, children_, report_.sharded);
        if (!plan_->spaces().contains(deciding::space_name)) co_return;
        auto const withdraw = [this](auto done) {
            change_object<deciding::group_entry>(node_.spaces.at(deciding::space_name), "group",
                                                 withdraw_proposed_commits, done);
        };
        auto const failed = co_await tasks_.call<boost::system::error_code>(withdraw);
        if (failed) throw failure(failed.message());
    }
};
} // namespace

awaitable<std::optional<restore_report>> restore(node_parts node, procedures& tasks, archive_files& files,
                                                 restore_order order) {
    restorer work(node, tasks, files, std::move(order));
    co_return co_await work.run();
}

} // namespace dunlin::archiving
