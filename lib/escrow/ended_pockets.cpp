#include "ended_pockets.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/rare_path.hpp"
#include "../call/while_alive.hpp"
#include "../error.hpp"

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

// ---- the record in the file

void ended_pockets::found(std::optional<std::string> const& record, std::uint32_t last_run, bool is_whole) {
    if (!is_whole) return;
    if (!record) return void(last_run_ = last_run);
    runs_ = file_runs::read(*record);
    scanned_ = runs_.checked;
    is_saved_ = true;
}

void ended_pockets::start(writer_id const& self) {
    self_ = self;
    // Versions up to 0.2 keep no record. Their files tell only which run has opened them last.
    known_.table().each_run(self.node, [&](std::uint32_t slot) {
        if (auto& run = known_.table().id(slot); run.run == last_run_ && known_.applied()[slot]) runs_.add(run);
    });
}

void ended_pockets::uses_pockets() {
    if (!self_) return;
    if (!std::exchange(is_noted_, true)) {
        runs_.add(*self_);
        is_saved_ = false;
    }
    if (!is_saved_) save();
}

void ended_pockets::save() {
    is_saved_ = true;
    host_.save_file_runs(runs_.write(), [this] { is_saved_ = false; });
}

// ---- the scan

void ended_pockets::look() {
    if (!self_ || types_.with_rights().empty()) return;
    if (!is_saved_) save();
    if (!scan_ && known_.closed().latest_run(self_->node) > scanned_ && time_.steady_now() >= retry_) begin();
}

void ended_pockets::release(release_handler done) {
    if (!self_) return done({}, 0);
    asked_.push_back(std::move(done));
    if (!scan_) begin();
}

void ended_pockets::begin() {
    auto& s = scan_.emplace(scan());
    s.up_to = known_.closed().latest_run(self_->node);
    s.asked = std::exchange(asked_, {});
    if (s.up_to) s.types.assign(types_.with_rights().begin(), types_.with_rights().end());
    go_on_later();
}

/// Each step is posted, so that other work comes in between, and no copy of a cold object exists during a step.
void ended_pockets::go_on_later() {
    host_.later([this] {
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
            if (o) host_.unpin(*o);
            if (scan_) ec ? finish(ec) : go_on_later();
        };
        return host_.open(type, s.keys.back(), while_alive(host_.life(), opened));
    }
    auto listed = [this](boost::system::error_code ec, auto const& objects, std::int64_t last, bool end) {
        if (!scan_) return;
        if (ec) return finish(ec);
        for (auto& o : objects) note(*o);
        scan_->after = last;
        scan_->is_last_page = end;
        go_on_later();
    };
    host_.each_object(&type, s.after, page_objects, while_alive(host_.life(), listed));
}

void ended_pockets::note(object& o) {
    if (o.is_over()) return;
    auto& s = *scan_;
    auto pockets = host_.pockets_in(o);
    rare_path<"rights: a scan finds the pocket of a closed run">(pockets.safe != 0);
    if (pockets.safe || (pockets.withheld && !s.asked.empty())) s.keys.push_back(o.key);
    if (!pockets.withheld || !s.asked.empty()) return;
    rare_path<"rights: a pocket is withheld">();
    s.withheld.rights = saturated(s.withheld.rights + pockets.withheld);
    if (s.withheld.objects++ < named_max)
        s.withheld.first.push_back({o.type->name, o.key, saturated(pockets.withheld)});
}

boost::system::error_code ended_pockets::release_in(object& o) {
    if (auto why = host_.refuses_changes()) return why;
    scan_->keys.pop_back();
    try {
        if (!o.is_over()) scan_->released += host_.release_pockets(o, !scan_->asked.empty());
    } catch (boost::system::system_error const& e) { return e.code(); }
    host_.seal();
    return {};
}

void ended_pockets::finish(boost::system::error_code ec) {
    auto s = *std::exchange(scan_, std::nullopt);
    if (ec)
        retry_ = time_.steady_now() + std::chrono::minutes(1);
    else {
        scanned_ = s.up_to;
        withheld_ = std::move(s.withheld);
        if (withheld_.objects) host_.rights_are_withheld(withheld_text(withheld_));
        auto checked = withheld_.objects ? 0 : s.up_to;
        if (!types_.with_rights().empty() && std::exchange(runs_.checked, checked) != checked) save();
    }
    asked_.empty() ? look() : begin();
    for (auto& done : s.asked) done(ec, saturated(s.released));
}

void ended_pockets::stop() {
    self_.reset();
    auto waiting = std::exchange(asked_, {});
    if (scan_) waiting.insert(waiting.end(), scan_->asked.begin(), scan_->asked.end());
    scan_.reset();
    for (auto& done : waiting) done(node_errc::stopped, 0);
}

} // namespace dunlin
