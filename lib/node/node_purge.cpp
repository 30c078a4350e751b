#include "node_purge.hpp"
#include "../../crdt/json/parse_json.hpp"
#include "../../net/explain.hpp"
#include "../any_objects.hpp"
#include "../call/any_waiter.hpp"
#include "ask_spaces.hpp"
#include "node_links.hpp"
#include <boost/json/object.hpp>
#include <sstream>

namespace dunlin {

namespace {
/// The name of a space may be personal data.
std::string tag_of_space(std::string const& name) { return to_hex(view_of(hash128(name))); }

/// All other entries of the space come before one of these.
std::string latest_entries_of(space_body& s) {
    s.turns().try_seal();
    encoder out;
    for (auto const slot : s.known().latest()) {
        write_writer(out, s.table().id(slot));
        out.u(s.known()[slot].number);
    }
    return out.take();
}

bool has_entries(space_body const& s, bytes_view entries) {
    for (decoder in(entries); !in.done();) {
        auto const writer = read_writer(in);
        if (auto const number = in.u(); in.ok() && !s.known().covers(writer, number)) return false;
    }
    return true;
}

std::string remains_text(std::vector<std::string> const& remains) {
    constexpr std::size_t sentences_max = 100;
    std::set<std::string> const different(remains.begin(), remains.end());
    std::string text;
    for (std::size_t n = 0; auto const& one : different)
        if (++n <= sentences_max) text += one + "\n";
    if (different.size() > sentences_max) text += "and " + std::to_string(different.size() - sentences_max) + " more\n";
    return text;
}

/// A repeated request then gets the status without the body, as after a very large answer. The struct of a reply
/// belongs to the gateway, so this uses the names of its fields.
void blank_reply(space_body& in, any_ref const& reply) {
    boost::system::error_code ignored;
    auto const kept = parse_json(reply.json(), ignored);
    auto const* const body = kept.as_object().if_contains("body");
    auto const* const status = kept.as_object().if_contains("status");
    if (!reply.exists() || !body || body->is_null() || *body == "") return;
    // The type is closed to programs, so any_ref cannot change it.
    auto& o = *in.find(*in.find_type(reply.type()), reply.key());
    auto const* const kinds = &in.types().registry.kinds();
    apply(o.fields(), o.value(), {{"body"}, "set", ""}, kinds);
    if (status && *status == 200) apply(o.fields(), o.value(), {{"status"}, "set", 204}, kinds);
}

void blank_replies_in(any_objects const& in, page_cursor from, std::function<void(bool worked)> const& done) {
    constexpr char const* type = "dunlin.reply";
    if (from.end) return done(true);
    in.list(type, from, 256, [=](boost::system::error_code ec, listed_keys const& page) {
        if (ec) return done(ec == node_errc::unknown_type);
        auto const left = std::make_shared<std::size_t>(page.first.size() + 1);
        auto const worked = std::make_shared<bool>(true);
        auto const one_has_ended = [=, next = page.second] {
            if (--*left == 0) *worked ? blank_replies_in(in, next, done) : done(false);
        };
        for (auto const& key : page.first)
            in.open(type, key, [=](boost::system::error_code failed, any_ref const& reply) {
                try {
                    failed ? void(*worked = false) : blank_reply(*in.space().body(), reply);
                } catch (boost::system::system_error const&) { *worked = false; }
                one_has_ended();
            });
        one_has_ended();
    });
}
} // namespace

node_purge& node_body::purge() {
    if (!purge_) purge_ = std::make_shared<node_purge>(*this);
    return *purge_;
}

void node_body::tell_purge() {
    if (stopped_ || !store_) return;
    if (purge_ || spaces_.at("dunlin")->types().registry.kinds().knows(public_name<purge_entry>())) purge().look();
}

call_start<std::vector<std::string>> node::purging(std::chrono::nanoseconds deadline) const {
    return [main = main_, weak = std::weak_ptr(body()), deadline](auto who) {
        auto const h = std::make_shared<any_handler_of<std::vector<std::string>>::type>(handler_of(std::move(who)));
        auto const answer = [h, to = main.executor()](boost::system::error_code ec, purge_report const& r) {
            std::string all;
            for (auto const& one : r.waits_for) all += "; " + one;
            if (!all.empty()) ec = reworded(node_errc::purge_failed, "the purge goes on" + all, explained_by_others);
            boost::asio::post(to, [h, ec, remains = r.remains] { std::move (*h)(ec, remains); });
        };
        main.when_synced([weak, deadline, answer](boost::system::error_code failed) {
            auto const alive = weak.lock();
            if (!failed && (!alive || alive->readiness() == readiness::stopped)) failed = node_errc::stopped;
            failed ? answer(failed, {}) : alive->purge().begin(deadline, answer);
        });
    };
}

node_purge::node_purge(node_body& node)
    : node_(node), roster_(node.spaces().at("dunlin")), timer_(node.seams().clock.make_timer(node.executor())) {}

node_purge::~node_purge() {
    for (auto const& c : callers_) c.done(node_errc::stopped, {});
}

// ---- callers

void node_purge::begin(std::chrono::nanoseconds patience, report_handler done) {
    callers_.push_back({true, now(), patience, std::move(done)});
    look();
}

void node_purge::await(std::chrono::nanoseconds patience, report_handler done) {
    callers_.push_back({false, now(), patience, std::move(done)});
    look();
}

/// Without an error, answers only the callers whose round has ended or whose time is up.
void node_purge::answer(boost::system::error_code ec, purge_report const& state) {
    for (auto& c : std::exchange(callers_, {})) {
        if (ec || (!c.begins && (state.waits_for.empty() || now() - c.since >= c.patience)))
            c.done(ec, state);
        else
            callers_.push_back(std::move(c));
    }
}

std::string node_purge::name_of(node_id const& n) const {
    auto name = "node " + hex_of(n).substr(0, 8);
    for (auto const& p : node_.links() ? node_.links()->roster() : std::vector<known_peer>())
        if (p.node == n)
            name += (p.name.empty() ? "" : " '" + printable(p.name) + "'") +
                    (p.addresses.empty() ? "" : " at " + printable(p.addresses.front()));
    return name;
}

std::string node_purge::why_impossible(cluster_view const& members) const {
    if (!node_.has_file()) return "this node has no data file; ask a member";
    std::string all;
    for (auto const& n : members.older_nodes)
        if (members.members.contains(n)) all += (all.empty() ? "" : ", ") + name_of(n);
    return all.empty() ? all : "these members are too old to purge their files; upgrade them first: " + all;
}

purge_report node_purge::report(purge_round const& round, records const& all, cluster_view const& members) const {
    purge_report made;
    made.round = round.number();
    bool is_open = false;
    for (auto const& [n, stage] : round.members()) {
        auto const it = all.find(n);
        auto const problem = it == all.end() ? "" : printable(it->second.problem);
        std::istringstream lines(stage == purge_round::purged ? it->second.remains : "");
        for (std::string line; std::getline(lines, line);) made.remains.push_back(name_of(n) + ": " + line);
        is_open = is_open || stage != purge_round::purged;
        if (stage != purge_round::purged && members.absent.contains(n))
            made.waits_for.push_back(name_of(n) + " is not linked; start it, or remove it if it never returns");
        else if (round.is_turn_of(n))
            made.waits_for.push_back(name_of(n) + (members.older_nodes.contains(n) ? " is too old; upgrade it"
                                                   : problem.empty()               ? " is at work"
                                                                     : " tries again, because " + problem));
    }
    require(is_open != made.waits_for.empty(), "a purge waits, but for nobody");
    return made;
}

// ---- steps

/// While anything is left to do, it looks again soon, because it is not told of entries in other spaces.
void node_purge::look() {
    must_read_ = is_reading_;
    if (std::exchange(is_reading_, true)) return;
    auto const copy = [](purge_entry const& e) {
        record r{e.step.value(), {}, e.problem.value(), e.remains.value()};
        for (auto const& [space, entries] : e.latest_entries) r.latest_entries.emplace(space, entries.value());
        return r;
    };
    auto const read = [this](boost::system::error_code ec, std::map<std::string, record> const& by_key) {
        constexpr std::chrono::seconds roster_patience{10};
        is_reading_ = false;
        timer_->expires_after(std::chrono::milliseconds(200), [this] { look(); });
        auto const* const members = node_.members();
        if (ec || !members || !members->is_known) {
            if (callers_.empty() || now() - callers_.front().since < roster_patience) return;
            return answer(reworded(node_errc::purge_failed, "this node does not know its cluster; ask another"), {});
        }
        records all;
        for (auto const& [key, r] : by_key)
            if (node_id n; read_hex(key, n)) all.emplace(n, r);
        consider(all, *members);
    };
    boost::asio::post(node_.executor(), while_alive(weak_from_this(), [this, copy, read] {
                          read_all<purge_entry>(roster_, copy, while_alive(weak_from_this(), read));
                      }));
}

void node_purge::consider(records const& all, cluster_view const& members) {
    std::map<node_id, std::uint64_t> steps;
    for (auto const& [n, r] : all) steps[n] = r.step;
    auto asked = members.members;
    asked.insert(node_.id()); // a new member may not be in the roster yet
    purge_round const round(steps, asked);
    if (std::ranges::any_of(callers_, &caller::begins)) {
        if (auto const why = why_impossible(members); !why.empty())
            return answer(reworded(node_errc::purge_failed, why, explained_by_others), {});
        if (is_asking_) return;
        return ask(round.step_of(purge_round::stages));
    }
    if (is_asking_) return;
    auto const state = report(round, all, members);
    answer({}, state);
    bool const is_turn = round.is_turn_of(node_.id());
    if (is_turn && !is_working_ && now() >= retry_at_)
        work(round.step_of(purge_round::stage(round.members().at(node_.id()) + 1)), all);
    if (callers_.empty() && !is_turn && !must_read_) timer_->cancel();
}

/// Begins the round of this step, for all callers so far.
void node_purge::ask(std::uint64_t step) {
    is_asking_ = true;
    for (auto& c : callers_) c.begins = false;
    write([step](purge_entry& e) { e.step.raise(step); },
          [this](boost::system::error_code ec) {
              is_asking_ = false;
              if (ec) answer(ec, {});
          });
}

void node_purge::work(std::uint64_t step, records const& all) {
    is_working_ = true;
    auto const stage = step % purge_round::stages;
    if (stage == purge_round::reported) return report_entries(step);
    auto const named = std::make_shared<records>(all);
    std::erase_if(*named, [&](auto const& one) { return !node_.members()->members.contains(one.first); });
    auto const has_all = [named](space_body& s) {
        return std::ranges::all_of(*named, [&, tag = tag_of_space(s.name())](auto const& one) {
            auto const it = one.second.latest_entries.find(tag);
            return it == one.second.latest_entries.end() || has_entries(s, it->second);
        });
    };
    ask_spaces(node_, has_all, while_alive(weak_from_this(), [this, step, stage](auto const& spaces) {
                   for (auto const& [name, has] : spaces)
                       if (!has)
                           return pause("it lacks changes that other members have", std::chrono::milliseconds(100));
                   if (stage == purge_round::blanked) return blank_replies(step);
                   file_ = std::make_shared<file_purge>(
                       node_, [this, step](std::string const& problem, auto const& remains) {
                           if (!problem.empty()) return pause(problem, std::chrono::seconds(10));
                           finish(step, [text = remains_text(remains)](purge_entry& e) { e.remains = text; });
                       });
                   file_->begin();
               }));
}

void node_purge::blank_replies(std::uint64_t step) {
    auto const left = std::make_shared<std::size_t>(node_.spaces().size());
    auto const all_worked = std::make_shared<bool>(true);
    auto const ended = while_alive(weak_from_this(), [=, this](bool worked) {
        *all_worked = *all_worked && worked;
        if (--*left) return;
        *all_worked ? report_entries(step) : pause("it could not empty the kept replies", std::chrono::seconds(1));
    });
    for (auto const& [name, s] : node_.spaces())
        boost::asio::post(s->executor(), [in = any_objects({s, node_.weak_from_this()}), ended, to = node_.executor()] {
            blank_replies_in(in, {}, [=](bool worked) {
                boost::asio::post(to, [answer = ended, worked]() mutable { answer(worked); });
            });
        });
}

/// The entries must be on disk first. Otherwise a crash could lose them, and the others would wait for ever.
void node_purge::report_entries(std::uint64_t step) {
    ask_spaces(node_, latest_entries_of, while_alive(weak_from_this(), [this, step](auto const& spaces) {
                   node_.when_written(while_alive(weak_from_this(), [this, step, spaces](boost::system::error_code ec) {
                       if (ec) return pause("its file has failed", std::chrono::seconds(1));
                       finish(step, [spaces](purge_entry& e) {
                           e.latest_entries.clear();
                           for (auto const& [name, entries] : spaces) e.latest_entries[tag_of_space(name)] = entries;
                       });
                   }));
               }));
}

void node_purge::finish(std::uint64_t step, std::function<void(purge_entry&)> const& change) {
    write(
        [step, change](purge_entry& e) {
            change(e);
            if (!e.problem.value().empty()) e.problem = "";
            e.step.raise(step);
        },
        [this](boost::system::error_code) { is_working_ = false; });
}

void node_purge::pause(std::string const& problem, std::chrono::nanoseconds time) {
    retry_at_ = now() + time;
    write([problem](purge_entry& e) { e.problem.value() == problem ? void() : void(e.problem = problem); },
          [this](boost::system::error_code) { is_working_ = false; });
}

/// Changes this node's record.
void node_purge::write(std::function<void(purge_entry&)> const& change,
                       std::function<void(boost::system::error_code)> const& then) {
    auto const opened = [this, weak = weak_from_this(), space = roster_, change, then](auto ec, object* o) {
        ref<purge_entry> const own(space, o);
        auto const alive = weak.lock();
        if (!alive) return;
        try {
            if (!ec) change(*own);
            space->turns().try_seal();
        } catch (boost::system::system_error const& e) { ec = e.code(); }
        then(ec);
        if (!ec && now() >= retry_at_) look();
    };
    roster_->open(roster_->type_of(struct_of<purge_entry>(), true), hex_of(node_.id()), opened);
}

} // namespace dunlin
