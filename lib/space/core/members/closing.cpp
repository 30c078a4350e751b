#include "closing.hpp"
#include "../../../../crdt/causal/stamp.hpp"
#include "../../../../crdt/error.hpp"
#include "../../../../net/system/rare_path.hpp"
#include <algorithm>

namespace dunlin {

namespace {
/// The most runs that one proposal for a closing may name, because the proposal must fit into an entry.
constexpr std::size_t runs_most = 8192;
/// A caller withdraws a proposal within this time after it has become impossible.

void write_node(encoder& out, node_id const& n) { out.raw({reinterpret_cast<char const*>(n.data()), n.size()}); }
node_id read_node(decoder& in) {
    node_id n{};
    auto bytes = in.raw(n.size());
    if (bytes.size() == n.size()) std::copy(bytes.begin(), bytes.end(), reinterpret_cast<char*>(n.data()));
    return n;
}
std::string answer_to(closing_call const& c) {
    encoder out;
    out.u64(c.id);
    return out.take();
}

bool is_gone(closing_view const& v, node_id const& n) {
    return v.cluster.is_known && n != v.own.node && !v.linked.contains(n) && !v.cluster.members.contains(n) &&
           !v.cluster.others.contains(n);
}

/// The members that must answer a proposal for a closing, but cannot be asked now because they are not linked.
std::set<node_id> away(closing_view const& v) {
    auto all = v.cluster.absent;
    for (auto& n : v.cluster.members)
        if (n != v.own.node && !v.linked.contains(n)) all.insert(n);
    if (!v.known.closed().closing()) all.insert(v.cluster.absent_anywhere.begin(), v.cluster.absent_anywhere.end());
    return all;
}

/// For each node that has entries, the lowest number of a run that may go on. This is its highest run, unless a lower
/// run has written with knowledge of all entries of the highest.
std::map<node_id, std::uint32_t> present_runs(heads const& known) {
    auto& table = known.table();
    std::map<node_id, std::uint32_t> highest, present; // a slot, and a run number
    for (std::uint32_t s = 0; s < known.size(); ++s)
        if (known[s].number) {
            auto& slot = highest.try_emplace(table.id(s).node, s).first->second;
            if (table.id(slot) < table.id(s)) slot = s;
        }
    for (std::uint32_t s = 0; s < known.size(); ++s)
        if (auto& w = table.id(s); known[s].number) {
            auto top = highest[w.node];
            auto& run = present.try_emplace(w.node, table.id(top).run).first->second;
            if (known[s].dependencies[top] >= known[top].number) run = std::min(run, w.run);
        }
    return present;
}

id_vector ended_runs(closing_view const& v) {
    auto last = present_runs(v.known);
    id_vector all;
    for (std::uint32_t s = 0; s < v.known.size(); ++s)
        if (auto& w = v.known.table().id(s);
            v.known[s].number && !is_common(w) && (w.run < last[w.node] || is_gone(v, w.node)))
            all.push_back({w, v.known[s].number});
    std::sort(all.begin(), all.end());
    // If a linked node has later entries of an ended run, the run may have been cloned, and its entries may differ from
    // ours. Then neither that run nor a later run of the same node is closed.
    node_id doubtful{};
    std::erase_if(all, [&](auto& x) {
        if (v.claimed_above(x.writer, x.number)) doubtful = x.writer.node;
        return x.writer.node == doubtful;
    });
    auto same_run = [](auto& x, auto& y) { return x.writer.node == y.writer.node && x.writer.run == y.writer.run; };
    auto n = std::min(all.size(), runs_most);
    // Two copies of a node may have runs with the same number. A closing must close both runs or neither, so do not cut
    // the list between them.
    while (n && n < all.size() && same_run(all[n - 1], all[n])) --n;
    all.resize(n);
    return all;
}

bool all_guests_linked(closing_view const& v) {
    return std::all_of(v.cluster.others.begin(), v.cluster.others.end(),
                       [&](auto& n) { return n == v.own.node || v.linked.contains(n); });
}

closed_runs after(closing_view const& v, closing_call const& c) {
    auto then = v.known.closed();
    then.close(c.runs, c.at);
    return then;
}

/// True if `c` would close the present run of a node without a file that is neither gone nor asked.
bool closes_a_guest(closing_view const& v, closing_call const& c) {
    auto present = present_runs(v.known);
    return std::any_of(c.runs.begin(), c.runs.end(), [&](auto& x) {
        auto& n = x.writer.node;
        return v.cluster.others.contains(n) && !c.asked.contains(n) && x.writer.run >= present[n];
    });
}

/// True if this node can agree to the proposed closing `c`. This node must have the entries that `c` names on disk, and
/// no later entries of the runs to close. If `c` would close a run that has entries here, `c` must name that run. `c`
/// must also ask every node that this node knows, because the proposing node may not know all of them. And it
/// must spare the guests that are not gone for this node, because the clock of the proposing node may be wrong.
bool agrees(closing_view const& v, closing_call const& c) {
    auto is_asked = [&](auto& n) { return c.asked.contains(n); };
    bool all_asked = std::all_of(v.linked.begin(), v.linked.end(), is_asked) && v.cluster.is_known &&
                     std::all_of(v.cluster.members.begin(), v.cluster.members.end(), is_asked);
    auto then = after(v, c);
    if (!all_asked || then.contains(v.own) || closes_a_guest(v, c)) return false;
    auto has = [&](writer_number const& x, bool no_more) {
        auto slot = v.known.table().find(x.writer);
        if (slot == writers::none || v.known[slot].number < x.number) return false;
        if (v.durable && (*v.durable)[slot] < x.number) return false;
        return !no_more || v.known[slot].number == x.number;
    };
    if (!std::all_of(c.runs.begin(), c.runs.end(), [&](auto& x) { return has(x, true); })) return false;
    if (!std::all_of(c.others.begin(), c.others.end(), [&](auto& x) { return has(x, false); })) return false;
    for (std::uint32_t s = 0; s < v.known.size(); ++s)
        if (auto& w = v.known.table().id(s); v.known[s].number && then.contains(w) && !number_in(c.runs, w))
            return false;
    return true;
}

std::string stays_key(closing_call const& c) { return "stays " + std::to_string(c.id); }

/// A call that release 0.2 has stored names no stays.
bool has_same_stays(closing_view const& v, closing_call const& c, closing_object const& o) {
    auto named = o.answers.find(stays_key(c));
    return !named || named->value() == std::to_string(v.cluster.stays);
}

/// The proposed closing that awaits answers. Nothing if there is none, or if the node that proposed it is gone.
std::optional<closing_call> open_call(closing_view const& v, closing_object const& o) {
    closing_call c;
    bool is = c.read(o.call.value()) && c.closing == v.known.closed().closing() + 1 && !is_gone(v, c.caller);
    return is ? std::optional(std::move(c)) : std::nullopt;
}

std::set<node_id> not_answered(closing_call const& c, closing_object const& o) {
    std::set<node_id> all;
    for (auto& n : c.asked) {
        auto reply = o.answers.find(hex_of(n));
        if (n != c.caller && (!reply || reply->value() != answer_to(c))) all.insert(n);
    }
    return all;
}

constexpr char request_key[] = "requested"; // among the answers, so that the next proposal erases it

bool is_requested(closing_object const& o) { return o.answers.contains(request_key); }

/// True if an earlier run of this node is open, and the present one has not written yet.
bool hides_an_end(closing_view const& v) {
    bool has_earlier = false;
    v.known.table().each_run(v.own.node,
                             [&](std::uint32_t s) { has_earlier |= v.known[s].number && !v.known.is_closed(s); });
    return has_earlier && !v.known.of(v.own).number;
}

/// Erases an old closing, unless common_entries.hpp needs it.
void drop_closing(closing_object& o, std::string const& number) {
    closing_call c;
    if (auto old = o.closings.find(number); !old || !c.read(old->value()) || c.others.empty()) o.closings.erase(number);
}
} // namespace

std::string closing_call::write() const {
    encoder out;
    out.u64(id);
    out.u(closing);
    out.u(std::uint64_t(std::max<std::int64_t>(0, at.count())));
    write_node(out, caller);
    out.u(asked.size());
    for (auto& n : asked) write_node(out, n);
    for (auto list : {&runs, &others}) {
        out.u(list->size());
        for (auto& x : *list) {
            write_writer(out, x.writer);
            out.u(x.number);
        }
    }
    return out.take();
}

bool closing_call::read(bytes_view text) {
    decoder in(text);
    id = in.u64();
    closing = in.u();
    at = std::chrono::milliseconds(in.u() & INT64_MAX);
    caller = read_node(in);
    for (auto n = in.count(16); n && in.ok(); --n) asked.insert(read_node(in));
    for (auto list : {&runs, &others})
        for (auto n = in.count(25); n && in.ok(); --n) {
            writer_number x;
            x.writer = read_writer(in);
            x.number = in.u();
            if (!x.number || x.number > dot::number_max || (!list->empty() && !(list->back().writer < x.writer)))
                return false;
            list->push_back(x);
        }
    return in.finished();
}

/// True if enough runs have ended, or enough time has passed, for a closing. If a node without a file is not linked, it
/// may just be cut off and come back. Then many ended runs are not enough: `pace_.every` (a day) must pass.
bool closing::has_enough(closing_view const& v, closing_object const& o, id_vector const& ended) const {
    if (is_requested(o) && !ended.empty() && all_guests_linked(v)) return true;
    if (ended.empty() && !v.has_markers) return false;
    auto& closed = v.known.closed();
    bool long_ago = closed.at() + pace_.every <= v.now;
    if (!closed.closing())
        long_ago = v.has_markers || std::any_of(ended.begin(), ended.end(), [&](auto& x) {
                       return hybrid_clock::time_of(v.known.of(x.writer).stamp) + pace_.every <= v.now;
                   });
    bool alone = v.linked.empty() && v.cluster.members.size() + v.cluster.others.size() <= 1;
    if (alone && !closed.closing()) return ended.size() >= pace_.hurry;
    return (ended.size() >= pace_.runs && all_guests_linked(v)) || (long_ago && !v.is_new);
}

/// The node that proposes the next closing. Among this node and its linked peers, it is the one with the smallest id.
/// Nodes with a file are preferred.
node_id closing::caller(closing_view const& v) {
    auto rank = [&](node_id const& n) { return std::pair(!v.cluster.members.contains(n), n); };
    auto first = v.own.node;
    for (auto& n : v.linked)
        if (rank(n) < rank(first)) first = n;
    return first;
}

std::uint32_t closing::later_run(closing_view const& v) {
    auto last = v.own.run;
    v.known.table().each_run(v.own.node, [&](std::uint32_t s) {
        if (v.known[s].number) last = std::max(last, v.known.table().id(s).run);
    });
    return last == v.own.run ? 0 : last;
}

bool closing::seems_ended(closing_view const& v) {
    return later_run(v) && present_runs(v.known)[v.own.node] > v.own.run;
}

bool closing::is_due(closing_view const& v, closing_object const& o) const {
    if (!v.cluster.is_known || !v.is_level || !away(v).empty() || caller(v) != v.own.node) return false;
    auto ended = ended_runs(v);
    return has_enough(v, o, ended) && !is_too_early(v, o, ended);
}

/// True if the first closing was announced for a time that has not come yet.
bool closing::is_too_early(closing_view const& v, closing_object const& o, id_vector const& ended) const {
    bool by_a_wrong_clock = o.begins_ms.value() > (v.now + 2 * pace_.every).count();
    bool announced = o.begins_ms.value() && (o.begins_ms.value() <= v.now.count() || by_a_wrong_clock);
    return !v.known.closed().closing() && o.begins_ms.value() && !announced && ended.size() < pace_.hurry &&
           !is_requested(o);
}

closing::step closing::next(closing_view const& v, closing_object const& o) const {
    if (seems_ended(v)) return v.is_level && is_wanted(v, o) ? step::go_on : step::none;
    auto open = open_call(v, o);
    if (!open) {
        if (is_requested(o) && v.is_level && hides_an_end(v)) return step::request;
        if (!is_due(v, o)) return step::none;
        bool first = !v.known.closed().closing() && !o.begins_ms.value() && ended_runs(v).size() < pace_.hurry;
        return first && !is_requested(o) ? step::announce : step::call;
    }
    if (open->caller != v.own.node) {
        auto missing = not_answered(*open, o);
        return missing.contains(v.own.node) && agrees(v, *open) && has_same_stays(v, *open, o) ? step::answer
                                                                                               : step::none;
    }
    bool holds = agrees(v, *open) && has_same_stays(v, *open, o) &&
                 std::none_of(open->runs.begin(), open->runs.end(),
                              [&](auto& x) { return v.claimed_above(x.writer, x.number); }) &&
                 std::none_of(open->asked.begin(), open->asked.end(), [&](auto& n) { return is_gone(v, n); });
    if (!holds) return step::withdraw;
    return not_answered(*open, o).empty() ? step::close : step::none;
}

void closing::take(step what, closing_view const& v, closing_object& o, std::uint64_t id) const {
    auto open = open_call(v, o);
    switch (what) {
    case step::none:
        return;
    case step::announce:
        o.begins_ms = (v.now + pace_.every).count();
        return;
    case step::go_on:
        // Only the dependencies of this entry matter. No node reads the value, and the next proposal erases it.
        rare_path<"closing: a run with a low number says that it goes on">();
        o.answers[hex_of(v.own.node) + " goes on"] = std::to_string(id);
        return;
    case step::request:
        o.answers[request_key] = std::to_string(id);
        return;
    case step::withdraw:
        o.call = std::string();
        return;
    case step::answer:
        require(open && open->caller != v.own.node, "closing: there is no proposal of another node to answer");
        o.answers[hex_of(v.own.node)] = answer_to(*open);
        return;
    case step::call: {
        closing_call c{id, v.known.closed().closing() + 1, v.now, v.own.node, v.linked, ended_runs(v), {}};
        require(!number_in(c.runs, v.own), "closing: a run proposes to close itself");
        c.asked.insert(v.own.node);
        o.answers.clear();
        if (v.cluster.stays) o.answers[stays_key(c)] = std::to_string(v.cluster.stays);
        o.call = c.write();
        return;
    }
    case step::close:
        require(open && open->caller == v.own.node, "closing: only the node that proposed a closing may end it");
        rare_path<"closing: the fourth or a later one ends">(open->closing > 3);
        if (open->closing > 3) drop_closing(o, std::to_string(open->closing - 3));
        o.closings[std::to_string(open->closing)] = open->write();
        o.answers.clear();
        o.call = std::string();
    }
}

bool closing::is_wanted(closing_view const& v, closing_object const& o) const {
    return open_call(v, o) || (is_requested(o) && hides_an_end(v)) || has_enough(v, o, ended_runs(v));
}

closed_runs closing::promised(closing_view const& v, closing_object const& o) {
    auto open = open_call(v, o);
    return open && !not_answered(*open, o).contains(v.own.node) ? after(v, *open) : closed_runs();
}

std::set<node_id> closing::waits_for(closing_view const& v, closing_object const& o) const {
    std::set<node_id> all;
    if (auto open = open_call(v, o)) {
        all = not_answered(*open, o);
        if (all.empty() || !v.linked.contains(open->caller)) all.insert(open->caller);
    } else if (auto ended = ended_runs(v); has_enough(v, o, ended)) {
        all = away(v);
        if (all.empty() && v.cluster.is_known && !is_too_early(v, o, ended)) all.insert(caller(v));
    }
    all.erase(v.own.node);
    return all;
}

} // namespace dunlin
