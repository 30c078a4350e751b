#include "founding.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/address.hpp"

namespace dunlin {

namespace {
std::string address_list(std::set<std::string> const& addresses) {
    constexpr std::size_t listed_max = 5;
    std::string text;
    std::size_t count = 0;
    for (auto const& address : addresses) {
        if (count++ == listed_max) return text + " and others";
        text += (text.empty() ? "" : ", ") + printable(address);
    }
    return text;
}

seed_answers answers_in(newcomer_entry const& e) {
    seed_answers all;
    for (auto const& [address, id] : e.answers) {
        auto& answer = all[std::string(address)];
        if (node_id n; read_hex(id.value(), n)) answer = n;
    }
    return all;
}
} // namespace

awaitable<void> founding::read(records& found) {
    bool const is_settled = is_founded_ && is_declared_ && !saved_;
    if (!is_settled) {
        auto now = co_await read_by_node<newcomer_entry>(node_.tasks, roster_space_, &answers_in);
        now.all.merge(found.all);
        found = {now.error ? now.error : found.error, std::move(now.all)};
    }
    if (is_settled && !is_lone_ && !has_founded_too_early_) co_return;
    auto const read_foreign = [this](auto done) {
        read_all<foreign_entry>(
            roster_space_, [](foreign_entry const& e) { return e.node.value(); }, done);
    };
    auto met = co_await node_.tasks.call<error_and<std::map<std::string, std::string>>>(read_foreign);
    if (!found.error) found.error = met.first;
    has_foreign_entry_ = met.second.contains("cluster");
    has_founded_too_early_ = met.second.contains("alone");
    if (!met.second.empty()) foreign_ = met.second.begin()->second;
}

void founding::record_foreign(char const* key, std::string const& text) {
    change_object<foreign_entry>(roster_space_, key, [text](ref<foreign_entry> const& e) {
        if (!e.exists()) e->node = text;
    });
    roster_space_->log().hurry();
}

void founding::note_foreign_nodes() {
    auto const met = mesh_.foreign_nodes();
    if (auto const it = std::ranges::find_if(met, &foreign_node::shows_cluster); it != met.end() && foreign_.empty()) {
        bool const is_new = file_.began_empty() && node_.now() < node_.started_at + std::chrono::minutes(10);
        if (!is_founded_) foreign_ = it->text();
        if (file_.is_alone() && is_lone_ && (is_new || !spaces_.has_data())) record_foreign("alone", it->text());
    }
    if (is_founded_) return look_at_own_founding();
    if (!foreign_.empty() && !std::exchange(node_.has_met_other_protocol, true))
        spaces_.tell([](space_body& s) { s.context().setup.expects_cluster = true; });
    if (foreign_.empty() || has_foreign_entry_ || !has_read_) return;
    record_foreign("cluster", foreign_);
}

void founding::look_at_own_founding() {
    if (!has_founded_too_early_) return;
    if (!is_lone_) return change_object<foreign_entry>(roster_space_, "alone", [](auto const& e) { e.erase(); });
    if (std::exchange(is_refusing_, true)) return;
    auto const why = reworded(net_error::wrong_version,
                              "this node began empty, and refuses all calls, because a cluster with another protocol "
                              "was looking for it: " +
                                  printable(foreign_) +
                                  ". Start that cluster with this release, and then restart this node. For a new "
                                  "cluster, delete this node's data. See docs/operating/upgrading.md");
    spaces_.shut_out(why);
    node_.needs_restart({alarm_kind::membership, why.message()});
}

/// Call it only if the rule allows a founding, because the archive then begins its restore.
bool founding::may_begin_cluster() const {
    bool const is_reached = std::ranges::any_of(mesh_.foreign_nodes(), &foreign_node::shows_cluster);
    if (awaits_upgrade() && (is_reached || !node_.has_file() || node_.settings.archive().empty())) return false;
    return node_.archive_gate.may_found();
}

void founding::take(records found, std::set<node_id> const& declared, std::set<node_id> const& members,
                    std::map<node_id, std::string> const& disks) {
    if (found.error) return; // a missing entry proves nothing then
    auto const own = found.all.find(file_.id());
    saved_ = own == found.all.end() ? std::nullopt : std::optional(own->second);
    has_read_ = true;
    is_declared_ = declared.contains(file_.id());
    std::erase_if(found.all, [&](auto const& one) { return !declared.contains(one.first); });
    is_founded_ = is_founded_ || found.all.size() < declared.size() || (is_restored_ && !saved_);
    facts_.newcomers = std::move(found.all);
    facts_.disks = disks;
    auto const is_on_own_disk = [&](node_id const& n) {
        return n == file_.id() || (disks.contains(n) && disks.at(n) == node_.settings.disk());
    };
    is_lone_ = std::ranges::all_of(members, is_on_own_disk);
    if (is_founded_) file_.forget_former_peers();
    note_foreign_nodes();
}

/// With options::expect, an address may get another node at any time. The workers of a Python folder also join each
/// other by plain addresses, which say nothing about the cluster.
seed_answers founding::present_answers() const {
    auto seeds = node_.settings.join();
    if (std::ranges::any_of(seeds, is_name)) std::erase_if(seeds, std::not_fn(is_name));
    seed_answers all;
    for (auto const& seed : seeds) all.merge(mesh_.answers_at(seed));
    auto const linked = mesh_.links();
    for (auto& [address, n] : all)
        if (n && n != file_.id() && !std::ranges::count(linked, *n, &link_status::node)) n.reset();
    return all;
}

/// An answer holds although its node is away now.
seed_answers founding::own_answers() const {
    if (node_.settings.expect()) return present_answers();
    auto const& founders = node_.settings.founders();
    seed_answers all;
    if (founders.empty())
        for (auto const& seed : node_.settings.join()) all.merge(mesh_.answers_at(seed));
    for (auto const& founder : founders) // each is one node, however many addresses it has
        for (auto const& [address, n] : mesh_.answers_at(founder)) all[founder] = std::max(all[founder], n);
    for (auto& [address, n] : all)
        if (!n && saved_ && saved_->contains(address)) n = saved_->at(address);
    return all;
}

founding_verdict founding::verdict() const {
    auto now = facts_;
    now.newcomers[file_.id()] = own_answers();
    now.has_founders = !node_.settings.founders().empty();
    now.has_host_name = !now.has_founders && std::ranges::any_of(node_.settings.join(), [](auto const& seed) {
        return is_name(seed) && !is_loopback(seed);
    });
    now.has_waited = node_.now() - node_.started_at >= std::chrono::minutes(1);
    now.expected = node_.settings.expect();
    return judge_founding(now);
}

/// In a restored cluster, only the node with the first part of the backup has the decisions.
bool founding::knows_of_cluster() const { return file_.cluster().value_or(0) || !file_.former_peers().empty(); }

void founding::look(bool is_lone) {
    using namespace std::chrono_literals;
    constexpr auto dns_lag = 1min;
    auto const now = node_.now();
    if (now >= next_lookup_) {
        next_lookup_ = now + 1s;
        mesh_.look_up_again();
    }
    bool const was_paused = now - std::exchange(looked_at_, now) > 10s;
    bool const may_found = has_read_ && (is_lone || (is_newcomer() && is_declared_)) && !knows_of_cluster();
    if (was_paused || !may_found || !verdict().founds) return put_off();
    if (!complete_since_) complete_since_ = now;
    if (now < *complete_since_ + dns_lag || !may_begin_cluster()) return;
    is_founded_ = is_founder_ = true;
    if (node_.settings.archive().empty())
        node_.alarm({alarm_kind::membership,
                     "for a minute, no peer belonged to a cluster, so this node has created a new, empty cluster",
                     severity::note});
    stop_waiting();
}

void founding::stop_waiting() {
    for (auto const* const name : {"dunlin", "main"})
        boost::asio::post(node_.executor, [s = spaces_.at(name)] { s->gossip().await_only({}); });
}

std::string founding::expected_obstacle() const {
    auto const now = verdict();
    if (now.founds && !node_.settings.archive().empty())
        return "no peer belongs to a cluster yet. If that is still so after a minute, the archive is restored, or a "
               "new cluster is created if it is empty";
    if (now.founds)
        return "no peer belongs to a cluster yet. A new cluster is created if that is still so after a minute";
    if (!now.missing.empty())
        return "this node has not found its cluster, and these addresses have not answered: " +
               address_list(now.missing) + ". Check the name, the network and the key";
    if (now.disks < node_.settings.expect())
        return "no peer belongs to a cluster yet, and a new one needs " + std::to_string(node_.settings.expect()) +
               " machines, but only " + std::to_string(now.disks) +
               " have answered. Start more, or lower DUNLIN_EXPECT";
    return "the DNS name in DUNLIN_JOIN does not resolve to this node. The name must also list machines that are not "
           "ready";
}

std::string founding::obstacle() const {
    if (is_founded_) return {};
    if (auto of_archive = node_.archive_gate.obstacle(); !of_archive.empty()) return of_archive;
    if (awaits_upgrade())
        return "this node creates no empty cluster, because one with another protocol was met: " + printable(foreign_) +
               ". Start its nodes with this release, or stop them and restore their archive or backup. For a new "
               "cluster, delete the data of all new nodes. See docs/operating/upgrading.md";
    if (file_.cluster().value_or(0)) return "this cluster was restored, and waits for the node that has the first file";
    if (auto const& former = file_.former_peers(); !former.empty())
        return "this node has left a cluster, and has not found it again at " +
               address_list({former.begin(), former.end()}) + ". Start those nodes. For a new cluster, delete '" +
               printable(file_.path()) + ".peers' and restart";
    if (node_.settings.expect()) return expected_obstacle();
    auto const missing = verdict().missing;
    if (missing.empty() && node_.settings.founders().size() == 1)
        return "this node has not reached a member. If it is the only founder, write DUNLIN_FOUNDERS exactly like its "
               "listen or announce address";
    if (missing.empty())
        return "this node has join addresses, and has not reached another member. If it is the only one, start it "
               "without them, or with DUNLIN_EXPECT=1";
    return "this node has not found its cluster, and these addresses have not answered: " + address_list(missing) +
           ". Start those nodes, or correct the addresses or the key. " +
           (node_.settings.founders().empty()
                ? "A new cluster needs all of them; to found it with a majority, set DUNLIN_FOUNDERS on all nodes"
                : "For a new cluster, a majority of them is enough after a minute");
}

void founding::write(after_change const& next) {
    auto const key = hex_of(file_.id());
    bool const judges = is_newcomer() && is_declared_ && !knows_of_cluster() && !node_.settings.expect();
    auto now = judges ? verdict() : founding_verdict();
    now.founds = now.founds && may_begin_cluster();
    if (now.founds && node_.waits_for_cluster()) stop_waiting();
    is_founded_ = is_founded_ || now.founds;
    if (is_founded_ && saved_)
        return change_object<newcomer_entry>(
            roster_space_, key, [](auto const& e) { e.erase(); }, next);
    auto const answers = is_awaited() ? std::optional(own_answers()) : saved_;
    if (answers && answers != saved_) {
        auto const fill_in = [all = *answers](ref<newcomer_entry> const& e) {
            e->waits = true;
            e->answers.clear();
            for (auto const& [address, n] : all) e->answers[address] = n ? hex_of(*n) : std::string();
        };
        return change_object<newcomer_entry>(roster_space_, key, fill_in, next);
    }
    if (next && (is_founded_ || has_read_)) next({});
}

} // namespace dunlin
