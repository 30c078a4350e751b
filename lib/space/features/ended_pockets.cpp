#include "ended_pockets.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/rare_path.hpp"

namespace dunlin {

namespace {
std::string withheld_text(ended_pockets::report const& r) {
    auto& one = r.first.front();
    return std::to_string(r.rights) + " rights to spend are withheld in " + std::to_string(r.objects) +
           (r.objects == 1 ? " object: " : " objects, such as ") + printable(one.type) + " '" + printable(one.key) +
           "'. An earlier run of this node held them, and the data file does not show what that run has spent. "
           "Check them with `dunlin status`, then release them with `dunlin release`.";
}
} // namespace

void ended_pockets::report::add(object const& o, wide_int n) {
    if (!n) return;
    rights = saturated(rights + n);
    if (objects++ < named_max) first.push_back({o.type()->name, o.key, saturated(n)});
}

void ended_pockets::started() {
    is_active_ = !context_.state.is(run_stage::draining);
    scanned_ = rights_.record().checked();
    asked_.empty() ? look() : begin();
}

void ended_pockets::look() {
    if (!is_active_ || types_.with_rights().empty()) return;
    rights_.knows_own_past(); // all holders may be there now, and not when the first move is due
    rights_.record().save();
    if (contact_.is_synced() && !std::exchange(has_caught_up_, true)) has_open_runs_ = is_any_run_open();
    bool const is_due = has_open_runs_ || known_.closed().latest_run(context_.setup.node) > scanned_;
    if (!scan_ && is_due && context_.now() >= retry_) begin();
}

bool ended_pockets::has_counted() const {
    if (!context_.setup.store || types_.with_rights().empty()) return true;
    return has_caught_up_ && !scan_ && !has_open_runs_ && known_.closed().latest_run(context_.setup.node) <= scanned_;
}

bool ended_pockets::is_any_run_open() const {
    bool any = false;
    context_.table.each_run(context_.setup.node, [&](std::uint32_t slot) {
        any = any || (slot != context_.self && known_.applied()[slot] && !known_.is_closed(slot));
    });
    return any;
}

void ended_pockets::release(release_handler done) {
    bool const will_start = context_.state.is(start_stage::loading) && context_.state.allows(activity::change);
    if (!is_active_ && !will_start) return done({}, 0);
    asked_.push_back(std::move(done));
    if (is_active_ && !scan_) begin();
}

void ended_pockets::begin() {
    auto& s = scan_.emplace(scan());
    s.up_to = known_.closed().latest_run(context_.setup.node);
    s.asked = std::exchange(asked_, {});
    s.is_for_open_runs = std::exchange(has_open_runs_, false);
    if (s.up_to || is_any_run_open()) s.types.assign(types_.with_rights().begin(), types_.with_rights().end());
    go_on_later();
}

/// Each step is posted, so that other work comes in between, and no copy of a cold object exists during a step.
void ended_pockets::go_on_later() {
    context_.post([this] {
        if (scan_) go_on();
    });
}

/// Releases the pockets of the next object of the page, or reads the next page.
void ended_pockets::go_on() {
    auto& s = *scan_;
    if (s.keys.empty() && std::exchange(s.is_last_page, false)) {
        s.types.pop_back();
        s.after = -1;
    }
    if (s.types.empty()) return finish({});
    auto& type = types_.named(s.types.back());
    if (!s.keys.empty()) {
        auto opened = [this](boost::system::error_code ec, object* o) {
            if (o && scan_) ec = release_in(*o);
            if (o) objects_.unpin(*o);
            if (scan_) ec ? finish(ec) : go_on_later();
        };
        return objects_.open(type, s.keys.back(), while_alive(context_.life(), opened));
    }
    auto listed = [this](boost::system::error_code ec, auto const& objects, std::int64_t last, bool end) {
        if (!scan_) return;
        if (ec) return finish(ec);
        for (auto& o : objects) note(*o);
        scan_->after = last;
        scan_->is_last_page = end;
        go_on_later();
    };
    lister_.list(&type, s.after, page_objects, while_alive(context_.life(), listed));
}

void ended_pockets::note(object& o) {
    if (o.is_over()) return;
    auto& s = *scan_;
    auto pockets = rights_.pockets_of_earlier_runs(o);
    rare_path<"rights: a scan finds the pocket of a closed run">(pockets.safe != 0);
    if (pockets.safe || (pockets.withheld && !s.asked.empty())) s.keys.push_back(o.key);
    s.stranded.add(o, pockets.open);
    if (!pockets.withheld || !s.asked.empty()) return;
    rare_path<"rights: a pocket is withheld">();
    s.withheld.add(o, pockets.withheld);
}

boost::system::error_code ended_pockets::release_in(object& o) {
    if (auto why = context_.ended()) return why;
    if (!turns_.may_housekeep()) return node_errc::overloaded;
    scan_->keys.pop_back();
    try {
        if (!o.is_over()) scan_->released += rights_.release(o, !scan_->asked.empty());
    } catch (boost::system::system_error const& e) { return e.code(); }
    turns_.seal();
    return {};
}

void ended_pockets::finish(boost::system::error_code ec) {
    auto s = *std::exchange(scan_, std::nullopt);
    if (ec) {
        retry_ = context_.now() + std::chrono::minutes(1);
        has_open_runs_ = has_open_runs_ || s.is_for_open_runs;
    } else {
        scanned_ = s.up_to;
        bool const is_news = s.withheld.rights != withheld_.rights || !s.is_for_open_runs;
        withheld_ = std::move(s.withheld);
        stranded_ = std::move(s.stranded);
        context_.figures.changed();
        if (withheld_.objects && is_news)
            context_.setup.alarm({alarm_kind::membership,
                                  "Space " + context_.setup.name + ": " + withheld_text(withheld_), severity::error});
        if (!types_.with_rights().empty()) rights_.record().set_checked(withheld_.objects ? 0 : s.up_to);
    }
    asked_.empty() ? look() : begin();
    for (auto& done : s.asked) done(ec, saturated(s.released));
}

void ended_pockets::stopped() {
    is_active_ = false;
    auto waiting = std::exchange(asked_, {});
    if (scan_) waiting.insert(waiting.end(), scan_->asked.begin(), scan_->asked.end());
    scan_.reset();
    for (auto& done : waiting) done(context_.stop_reason, 0);
}

} // namespace dunlin
