#include "base_maker.hpp"
#include "../../net/system/rare_path.hpp"
#include "../decide/commit_feed.hpp"
#include "../shards/placement.hpp"
#include "lost_spaces.hpp"

namespace dunlin::archiving {

using namespace std::chrono_literals;

namespace {
bool has_commits(extent const& of) {
    return std::ranges::any_of(of.numbers, [](auto const& one) { return is_common(one.first); });
}

std::string named_space(std::string const& space) { return "the space '" + printable(space) + "'"; }
} // namespace

// ---- one space

awaitable<space_base> base_maker::upload_state(std::string space, std::uint64_t mark) {
    using piece_and_extent = std::pair<state_piece, extent>;
    space_base made{.stem = space_base::stem_of(mark, parts_.node.context.seams.chance.next())};
    encoder file;
    for (state_piece last; !last.last;) {
        space_work<piece_and_extent> const read = [token = last.token, cursor = last.next](space_body& s,
                                                                                           auto const& done) {
            s.catching_up().read_state(token, cursor, [&s, done](state_piece piece, version_vector const& have) {
                extent has{piece.last ? s.known().closed() : closed_runs()};
                for (std::uint32_t slot = 0; piece.last && slot < have.size(); ++slot)
                    has.raise(s.table().id(slot), have[slot]);
                done({std::move(piece), std::move(has)});
            });
        };
        auto next = co_await spaces_.visit(space, read);
        last = std::move(next.first);
        if (last.gone) throw failure(named_space(space) + " could not be read to its end");
        made.has = std::move(next.second);
        file.bytes(last.bytes);
        if (!last.last && file.size() < parts_.limits().archive_file_bytes) continue;
        made.bytes += outbox::weight_of(file.size());
        co_await parts_.files.create(made.file(made.files), file.take());
        file = encoder();
        ++made.files;
    }
    co_return made;
}

/// Waits until the space has all commits up to `position`, and this node knows all commits of the base. Returns the
/// position that it knows then.
awaitable<std::uint64_t> base_maker::await_commits(std::string space, std::uint64_t position, extent of_base) {
    auto const has_now = [](space_body& s) { return extent::of(s.known()); };
    for (auto const until = parts_.now() + 30s; parts_.now() < until;) {
        auto const feed = parts_.node.context.commits();
        if (!feed && !position && !has_commits(of_base)) co_return 0;
        if (auto const stream = feed ? feed->known_stream_at(space, position) : std::nullopt) {
            auto const known = feed->window().last();
            auto const has = co_await spaces_.ask(space, has_now);
            if (has.has(stream->writer, stream->number) && of_base[stream->writer] <= stream->number) co_return known;
        }
        co_await parts_.tasks.sleep(20ms);
    }
    throw failure(named_space(space) + " has not caught up with the transactions");
}

awaitable<space_base> base_maker::copy(space_order order) {
    auto& all = parts_.node.spaces;
    auto const& space = order.space;
    if (!all.holds(space)) throw failure(named_space(space) + " has moved");
    bool const was_closed = !all.all().contains(space);
    auto const close_again = [&](space_set* spaces) {
        if (was_closed && parts_.node.context.state.is(node_stage::running)) spaces->close_for_node(space);
    };
    std::unique_ptr<space_set, decltype(close_again)> const until_the_end(&all, close_again);
    co_await spaces_.open(space);
    auto const has_wanted = [wanted = order.wanted](space_body& s) { return extent::of(s.known()).covers(wanted); };
    for (auto const until = parts_.now() + 5s; parts_.now() < until;) {
        bool const has = co_await spaces_.ask(space, has_wanted);
        if (has) break;
        co_await parts_.tasks.sleep(50ms);
    }
    if (order.position) co_await await_commits(space, order.position, extent());
    auto made = co_await upload_state(space, order.mark);
    if (space == deciding::space_name || has_commits(made.has))
        made.position = co_await await_commits(space, 0, made.has);
    made.shards = parts_.shard_count(space);
    made.copies = parts_.copies_of(space);
    made.is_closed = was_closed;
    co_return made;
}

awaitable<std::string> base_maker::make_for_peer(std::string question) {
    decoder in(question);
    space_order const order{std::string(in.bytes()), in.u(), in.u(), extent::read(in)};
    encoder answer;
    try {
        auto const made = co_await copy(order);
        answer.bytes("");
        made.write(answer);
    } catch (failure const& e) { answer.bytes(e.what()); }
    co_return answer.take();
}

// ---- who has what

bool base_maker::is_whole(std::string const& space) const {
    auto const& node = parts_.node;
    if (!node.spaces.holds(space) || !node.context.state.is(node_health::sound) ||
        !node.context.state.is(repair_stage::none))
        return false;
    if (!node.members.links()) return true;
    if (node.members.links()->lines.directory().is_dropped(node.file.id(), space)) return false;
    if (auto const shard = read_shard_name(space); parts_.shard_count(space)) {
        // After a restore, no program may have named the space yet.
        auto const& records = node.members.catalog().of(shard->first);
        auto const has_it = [&](auto const& one) { return one.second.shards.contains(shard->second); };
        return records.of(node.file.id()).shards.contains(shard->second) ||
               (records.common.shards.contains(shard->second) && std::ranges::none_of(records.of_nodes, has_it));
    }
    if (space == deciding::space_name) return node.spaces.at(space)->synced();
    return !node.spaces.first_syncs().is_awaited(space);
}

std::string base_maker::survey() const {
    encoder out;
    for (auto const& [space, has] : shipper_.held()) {
        out.bytes(space);
        has.write(out);
        out.u8(is_whole(space));
        out.u8(parts_.node.spaces.all().contains(space));
    }
    return out.take();
}

awaitable<void> base_maker::ask_members(draft& work) {
    auto const& members = parts_.node.members;
    auto answers = co_await parts_.peers.ask_all(parts_.peers.uploaders(), topic::survey, "", 5s);
    answers[parts_.node.file.id()] = survey();
    if (!members.view().is_known) throw failure("this node does not know its cluster yet");
    work.held.clear();
    for (auto const& [n, answer] : answers)
        for (decoder in(answer); !in.done();) {
            std::string const space(in.bytes());
            holding const told{extent::read(in), in.u8() != 0, in.u8() != 0};
            if (in.ok()) work.held[space][n] = told;
        }
    work.made.members = {segment_name::tag_of(parts_.node.file.id())};
    for (auto const& n : members.view().members) work.made.members.insert(segment_name::tag_of(n));
    for (auto const& n : members.view().members)
        if (!answers.contains(n)) work.silent.insert(n);
    if (!members.links()) co_return;
    for (auto const& [space, stays] : members.links()->lines.directory().all())
        if (!space.empty() && std::ranges::any_of(stays, [&](auto const& one) { return members.is_member(one.first); }))
            work.held[space];
}

// ---- all spaces

void base_maker::note_absent(draft& work, node_id const& n) const {
    auto const tag = segment_name::tag_of(n);
    auto const& before = work.previous;
    rare_path<"archive: a base lacks a member">();
    work.made.absent[tag] =
        before && before->absent.contains(tag)
            ? before->absent.at(tag)
            : manifest::absence{before ? before->name.mark : work.made.name.generation, work.made.name.mark};
}

/// The archive may have the last copy of a shard whose holders were removed, and a new base would replace that.
void base_maker::require_all_shards(draft const& work) const {
    auto& members = parts_.node.members;
    auto const& catalog = members.catalog();
    auto const has_holder = [&](std::string const& shard) {
        auto const is_member = [&](auto const& stay) { return members.is_member(stay.first); };
        return !members.links() || parts_.node.spaces.holds(shard) ||
               std::ranges::any_of(members.links()->lines.directory().holders(shard), is_member);
    };
    for (auto const& [name, records] : catalog.all()) {
        std::vector<std::string> lost;
        bool was_used = false;
        for (std::uint32_t k = 0; k < catalog.count_of(name) && !records.common.is_dropped; ++k) {
            auto const shard = sharding::space_of_shard(name, k);
            was_used = was_used || work.held.contains(shard) || work.previous->spaces.contains(shard);
            if (!has_holder(shard)) lost.push_back(shard);
        }
        if (was_used && !lost.empty())
            throw failure("no member has " + named_space(lost[0]) + "; see `dunlin shards restore`");
    }
}

/// The members may have begun a lost space or shard again. The archive keeps its earlier data until a restore of that
/// begins to write. From then on, the two must not be merged.
void base_maker::handle_losses(draft& work, bool forgets_lost) const {
    auto* const links = parts_.node.members.links();
    auto const loss_of = [&](std::string const& space) {
        return links ? links->lines.directory().terms_of(space).loss : space_loss::none;
    };
    std::erase_if(work.held, [&](auto const& one) { return loss_of(one.first) == space_loss::lost; });
    for (auto const& [space, holders] : work.held) {
        auto const shard = read_shard_name(space);
        auto const& common = parts_.node.members.catalog().of(shard ? shard->first : "").common;
        bool const is_emptied = shard && common.emptied.contains(shard->second) && !common.is_dropped;
        if (!is_emptied && loss_of(space) == space_loss::none) continue;
        auto const before = work.previous->spaces.find(space);
        auto const continues = [&](auto const& one) { return one.second.has.shares_history_with(before->second.has); };
        if (before != work.previous->spaces.end() && std::ranges::any_of(holders, continues)) continue;
        if (is_emptied && !common.is_restoring && !common.is_restored && !forgets_lost &&
            !work.previous->spaces.empty())
            throw failure(
                "it has the lost data of the shard '" + printable(space) +
                "'; bring that back with `dunlin shards restore`, or give it up with `dunlin purge --archive`");
        if (!holders.empty()) work.made.replaced[space] = work.made.name.mark;
    }
}

/// Nothing if no member that has answered has the whole space.
awaitable<std::optional<space_base>> base_maker::ask_holder(draft const& work, std::string space, extent wanted) {
    auto const& self = parts_.node.file.id();
    auto const& holders = work.held.at(space);
    auto const fitness = [&](auto const& one) {
        return std::tuple(one.second.is_whole, one.second.is_open, one.second.has.covers(wanted), one.first == self);
    };
    auto const best = std::ranges::max_element(holders, {}, fitness);
    if (best == holders.end() || !best->second.is_whole) co_return std::nullopt;
    space_order const order{space, work.made.name.mark, work.position, wanted};
    if (best->first == self) co_return co_await copy(order);
    encoder question;
    question.bytes(space);
    question.u(order.mark);
    question.u(order.position);
    wanted.write(question);
    std::set const holder{best->first};
    auto const answers = co_await parts_.peers.ask_all(holder, topic::make_base, question.take(), 24h);
    decoder in(answers.empty() ? bytes_view() : answers.begin()->second);
    std::string const problem(in.bytes());
    auto made = space_base::read(in);
    if (in.ok()) co_return made;
    throw failure("at node " + parts_.node.members.name_of(best->first) + ", " +
                  (problem.empty() ? "the copy of " + named_space(space) + " has not ended" : printable(problem)));
}

awaitable<void> base_maker::add_space(draft& work, std::string space, bool renews) {
    auto const& holders = work.held.at(space);
    extent wanted;
    for (auto const& one : holders) wanted.join(one.second.has);
    auto const* const before =
        work.previous && work.previous->spaces.contains(space) ? &work.previous->spaces.at(space) : nullptr;
    bool const is_open = std::ranges::any_of(holders, [](auto const& one) { return one.second.is_open; });
    bool const is_held = std::ranges::any_of(holders, [](auto const& one) { return one.second.is_whole; });
    bool const may_have_commits = has_commits(wanted) || space == deciding::space_name || (work.position && is_open);
    std::optional<space_base> base;
    if (before && is_held && !renews && !may_have_commits && before->has.covers(wanted) && wanted.covers(before->has))
        (base = *before)->is_closed = !is_open;
    else
        base = co_await ask_holder(work, space, wanted);
    auto* const links = parts_.node.members.links();
    auto const stays = links ? links->lines.directory().holders(space) : space_directory::stays();
    bool const has_silent_holder =
        space_directory::lists(space)
            ? std::ranges::any_of(work.silent, [&](auto const& n) { return stays.contains(n); })
            : !work.silent.empty();
    if (!base && !has_silent_holder && (is_open || !stays.empty()))
        throw failure("no member has all of " + named_space(space) + " yet");
    if (!base && !has_silent_holder) co_return; // it was dropped, or is lost
    if (!base && before) base = *before;
    if (!base && (!work.previous || work.previous->lacking.contains(space))) work.made.lacking.insert(space);
    if (base && before && has_silent_holder && !base->has.covers(before->has) &&
        (!space_directory::lists(space) || base->has.shares_history_with(before->has) || base->has.numbers.empty()))
        throw failure("only members that do not answer have some changes of " + named_space(space));
    for (auto const& [n, one] : holders)
        if (!base || !base->has.covers(one.has)) note_absent(work, n);
    if (base && space == deciding::space_name) work.position = base->position;
    if (base) work.made.spaces[space] = std::move(*base);
}

awaitable<bool> base_maker::finish(manifest made) {
    bool const is_newest = co_await generation_.is_newest(made.name.mark);
    if (!is_newest) co_return false;
    made.name.time = parts_.wall_now();
    if (auto const* const before = generation_.base()) made.name.time = std::max(made.name.time, before->name.time);
    co_await parts_.files.create(made.name.text(), made.bytes());
    generation_.take_base(std::move(made));
    co_return true;
}

awaitable<bool> base_maker::make(bool renews_all, bool forgets_lost) {
    constexpr int surveys_max = 5; // shards may move meanwhile
    auto const mark = co_await generation_.begin_base();
    if (!mark) co_return false;
    draft work{{{*mark, generation_.newest()->generation}}};
    if (auto const* const before = generation_.base()) work.previous = *before;
    work.made.follows_gap = shipper_.needs_base();
    if (work.previous) {
        bool const is_complete = co_await has_all_files(*work.previous);
        if (!is_complete) work.previous->spaces.clear();
    }
    std::set<std::string> done;
    for (int surveys = 1;; ++surveys) {
        co_await ask_members(work);
        try {
            if (work.previous) require_all_shards(work);
            if (work.previous) handle_losses(work, forgets_lost);
            std::vector<std::string> due;
            for (auto const& one : work.held)
                if (!done.contains(one.first))
                    due.insert(one.first == deciding::space_name ? due.begin() : due.end(), one.first);
            for (auto const& space : due) {
                co_await add_space(work, space, renews_all);
                done.insert(space);
            }
            break;
        } catch (failure const&) {
            if (surveys == surveys_max) throw;
        }
        co_await parts_.tasks.sleep(1s);
    }
    for (auto const& n : work.silent) note_absent(work, n);
    if (work.previous) work.made.replaced.merge(std::map(work.previous->replaced));
    std::erase_if(work.made.replaced, [&](auto const& one) { return one.second <= work.made.first_mark(); });
    work.made.follows_gap = work.made.follows_gap || shipper_.needs_base();
    work.made.shard_copies = parts_.shard_copies();
    if (work.previous && !forgets_lost)
        co_await keep_lost_spaces(parts_.files, parts_.node.context.seams.chance, parts_.limits().archive_file_bytes,
                                  *work.previous, work.made);
    co_return co_await finish(std::move(work.made));
}

awaitable<bool> base_maker::make_first(backup_contents sharded, std::set<std::string> closed) {
    auto const mark = co_await generation_.begin_base();
    if (!mark) co_return false;
    manifest made{{*mark, generation_.newest()->generation}};
    made.members = {segment_name::tag_of(parts_.node.file.id())};
    for (auto const& one : parts_.node.spaces.all())
        if (one.first != "dunlin") made.spaces[one.first];
    for (auto& [space, base] : made.spaces) {
        co_await spaces_.open(space);
        base = co_await upload_state(space, *mark);
        if (auto const shard = read_shard_name(space); shard && sharded.contains(shard->first))
            base.shards = sharded.at(shard->first).count;
        base.is_closed = closed.contains(space);
        base.copies = parts_.copies_of(space);
    }
    for (auto const& [name, shards] : sharded)
        if (shards.copies) made.shard_copies[name] = shards.copies;
    co_return co_await finish(std::move(made));
}

// ---- checks

awaitable<bool> base_maker::has_all_files(manifest base) {
    auto const names = co_await parts_.files.list("bases/");
    for (auto const& [space, one] : base.spaces)
        for (std::uint64_t k = 0; k < one.files; ++k)
            if (!std::ranges::binary_search(names, one.file(k))) co_return false;
    co_return true;
}

bool base_maker::has_lost(std::string const& space, extent const& archived) const {
    auto const* const held = shipper_.held(space);
    if (!held && (read_shard_name(space) || parts_.node.spaces.holds(space))) return false; // moved, or starting
    return std::ranges::any_of(archived.numbers, [&](auto const& one) {
        return one.first.node == parts_.node.file.id() && one.second && !(held && held->has(one.first, one.second));
    });
}

/// A node uploads only what is on its disk. So its last segment stands for all of them.
awaitable<bool> base_maker::is_base_usable() {
    auto const base = *generation_.base();
    bool const is_complete = co_await has_all_files(base);
    if (!is_complete) co_return false;
    for (auto const& [space, one] : base.spaces)
        if (shipper_.held(space) && has_lost(space, one.has)) co_return false;
    auto const [prefix, after] = segment_name::range(base.name.generation, base.name.mark);
    auto const names = co_await parts_.files.list(prefix, after);
    std::optional<segment_name> last;
    for (auto const& name : names)
        if (auto const one = segment_name::read(name);
            one && one->uploader == segment_name::tag_of(parts_.node.file.id()))
            if (!last || one->earliest > last->earliest) last = one;
    if (!last) co_return true;
    std::optional<std::string> bytes;
    try {
        bytes = co_await parts_.files.read(last->text());
    } catch (failure const& e) {
        if (e.is == failure::cause::other) throw;
    }
    auto const content = bytes ? segment::read(*bytes) : std::nullopt;
    if (!content) co_return false;
    last_segment_ = last->text();
    for (auto const& part : content->portions) {
        extent archived;
        for (auto const& one : part.entries) archived.raise(one.writer, one.last());
        auto const* const held = shipper_.held(part.space);
        if (has_lost(part.space, archived) || (part.dropped && held && held->shares_history_with(*part.dropped)))
            co_return false;
    }
    co_return true;
}

awaitable<void> base_maker::check(manifest base) {
    std::vector<std::string> names{base.name.text()};
    for (auto const& [space, one] : base.spaces)
        for (std::uint64_t k = 0; k < one.files; ++k) names.push_back(one.file(k));
    for (archive_files::reader all(parts_.files, names); all.has_more();) co_await all.next();
}

} // namespace dunlin::archiving
