#include "repair.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../net/explain.hpp"
#include "../call/while_alive.hpp"
#include "../store/store_aside.hpp"
#include "node_links.hpp"
#include <boost/asio/post.hpp>
#include <boost/json/object.hpp>

namespace dunlin {

namespace {
constexpr char order_note[] = "repair";
constexpr std::chrono::milliseconds repair_pause{200};
/// A handover that makes no progress for this long is given up.
constexpr std::chrono::seconds handover_patience{15};

std::string obstacle_text(handover const& left, std::string const& space) {
    auto where = " in space '" + printable(space) + "'";
    switch (left.is) {
    case handover::stage::complete:
    case handover::stage::sending:
        break;
    case handover::stage::dropped:
        return "the source lacks changes that the log of this node no longer has" + where +
               "; name a source that has them";
    case handover::stage::not_synced:
        return "the source is not synced" + where + ", or is being repaired itself; wait, or name another source";
    case handover::stage::no_answer:
        return "the source does not answer" + where + "; look at its alarms and at the network";
    case handover::stage::not_linked:
        return "the source is not linked" + where + "; it must run, and have this space open";
    case handover::stage::not_ready:
        return "this node is overloaded or joins a state" + where + "; try again later";
    }
    return "the source does not save the changes of this node" + where + "; look at its alarms";
}
} // namespace

template <class F> auto node_repair::while_running(F f) {
    return while_alive(node_.weak_from_this(), [this, f = std::move(f)](auto&&... arguments) mutable {
        if (timer_) f(arguments...);
    });
}

void node_repair::stop() { timer_.reset(); }

std::string node_repair::status() const {
    constexpr char const* names[] = {"none", "checking", "handing_over", "ordered", "failed", "refilling"};
    boost::json::object out;
    out["node"] = hex_of(node_.id());
    out["stage"] = names[int(stage_)];
    out["problem"] = json_name(problem_);
    out["entries_left"] = entries_left_;
    out["spaces_left"] = spaces_left_;
    out["bytes_received"] = bytes_received_;
    return json_text(std::move(out));
}

/// Calls `ask` for each space on its executor, and passes all results to `then`.
void node_repair::ask_spaces(std::function<report(space_body&)> const& ask, void (node_repair::*then)(reports const&)) {
    auto all = std::make_shared<reports>();
    auto add = while_running([this, all, then, count = node_.spaces().size()](std::string const& name, report r) {
        all->emplace(name, r);
        if (all->size() == count) (this->*then)(*all);
    });
    for (auto& [name, s] : node_.spaces())
        boost::asio::post(s->executor(), [s = s, ask, add, to = node_.executor()] {
            // A space that has just been closed is left out next time.
            auto r = s->stopped() ? report{{handover::stage::not_ready}} : ask(*s);
            boost::asio::post(to, [add, name = s->name(), r]() mutable { add(name, r); });
        });
}

// ---- the handover

void node_repair::begin(node_id const& source, std::string const& address) {
    if (!timer_) timer_ = node_.seams().clock.make_timer(node_.executor());
    planned_ = {0, source, address, {}};
    problem_.clear();
    enter(stage::checking);
}

void node_repair::enter(stage next) {
    stage_ = next;
    least_left_ = UINT64_MAX;
    advanced_at_ = node_.seams().clock.steady_now();
    hand_over();
}

void node_repair::hand_over() {
    if (!node_.closed_spaces().empty())
        return give_up("this node has closed spaces, such as " + printable(node_.closed_spaces().begin()->first) +
                       ", and only open ones can be handed over; let the program open or drop them");
    auto ask = [source = planned_.source, is_last = stage_ == stage::handing_over](space_body& s) {
        report r{s.hand_over(source, is_last)};
        r.is_empty = !s.known().size() && !s.known().closed().closing();
        return r;
    };
    ask_spaces(ask, &node_repair::handover_reported);
}

void node_repair::handover_reported(reports const& all) {
    std::string obstacle;
    auto worst = handover::stage::complete;
    entries_left_ = spaces_left_ = 0;
    planned_.spaces.clear();
    for (auto& [name, r] : all) {
        if (r.is_empty && r.left.is == handover::stage::not_linked) continue;
        planned_.spaces.insert(name);
        entries_left_ += r.left.missing;
        spaces_left_ += r.left.is != handover::stage::complete;
        if (r.left.is > worst) obstacle = obstacle_text(r.left, name);
        worst = std::max(worst, r.left.is);
    }
    // The program may have opened another space meanwhile.
    if (!spaces_left_ && all.size() == node_.spaces().size() && node_.closed_spaces().empty())
        return stage_ == stage::checking ? enter(stage::handing_over) : write_order();
    auto now = node_.seams().clock.steady_now();
    // The number of missing entries is known only when the source has answered in all spaces.
    if (worst <= handover::stage::dropped && entries_left_ + spaces_left_ < least_left_) {
        least_left_ = entries_left_ + spaces_left_;
        advanced_at_ = now;
    }
    if (spaces_left_ && now >= advanced_at_ + handover_patience) return give_up(obstacle);
    timer_->expires_after(repair_pause, [this] { hand_over(); });
}

void node_repair::give_up(std::string const& why) {
    problem_ = why;
    if (stage_ == stage::handing_over)
        return end_run(stage::failed,
                       "the repair has failed: " + why + "; restart this node, and it goes on with its old state");
    stage_ = stage::none;
    for (auto& [name, s] : node_.spaces())
        boost::asio::post(s->executor(), [s = s] {
            if (!s->stopped()) s->machine().end_handover();
        });
}

/// The order recognises the old file by its run number. So that number must be on disk first.
void node_repair::write_order() {
    node_.when_written(while_running([this](boost::system::error_code ec) {
        planned_.run = node_.highest_run();
        if (!ec && write_note(file_, order_note, planned_.write()))
            return end_run(stage::ordered, "this node is being repaired, and takes no more changes: restart this node");
        erase_note(file_, order_note);
        give_up("the file " + printable(file_.path) + "." + order_note + " cannot be written");
    }));
}

void node_repair::end_run(stage last, std::string const& text) {
    stage_ = last;
    auto why = reworded(node_errc::stopped, text);
    for (auto& [name, s] : node_.spaces())
        if (name != "dunlin") boost::asio::post(s->executor(), [s = s, why] { s->runs().shut_out(why); });
    node_.needs_restart(text);
}

// ---- the refill

bool node_repair::read_order(store_options const& file) {
    file_ = file;
    auto text = read_note(file_, order_note);
    order_ = text ? repair_order::read(*text) : std::nullopt;
    return text.has_value();
}

bool node_repair::file_is_open(std::uint32_t run) {
    if (!order_) return true;
    if (!node_.settings().listen().empty() || !node_.settings().join().empty()) {
        stage_ = stage::refilling;
        spaces_left_ = order_->spaces.size();
        return true;
    }
    // A node without links cannot be refilled. If it has the old file, it may add changes that the source lacks.
    if (!std::exchange(order_, std::nullopt)->replaces(run)) return true;
    node_.alarm({"the repair of this node is cancelled, because it was started without links"});
    return erase_note(file_, order_note);
}

std::optional<node_id> node_repair::source_of(std::string const& space) const {
    return order_ && order_->spaces.contains(space) ? std::optional(order_->source) : std::nullopt;
}

void node_repair::follow_refill() {
    node_.alarm({"this node is being repaired, and is not ready until it has the state of node " +
                 hex_of(order_->source) + " at " + printable(order_->address)});
    timer_ = node_.seams().clock.make_timer(node_.executor());
    look_at_refill();
}

void node_repair::look_at_refill() {
    auto ask = [](space_body& s) { return report{{}, false, s.machine().awaits_refill(), s.machine().state_bytes()}; };
    ask_spaces(ask, &node_repair::refill_reported);
}

void node_repair::refill_reported(reports const& all) {
    spaces_left_ = bytes_received_ = 0;
    for (auto& [name, r] : all) {
        spaces_left_ += r.awaits_refill;
        bytes_received_ += r.state_bytes;
    }
    auto again = [this] { timer_->expires_after(repair_pause, [this] { look_at_refill(); }); };
    if (spaces_left_) return again();
    node_.when_written(while_running([this, again](boost::system::error_code ec) {
        if (ec || !erase_note(file_, order_note)) return again();
        node_.alarm(
            {"the repair is complete: this node has the state of node " + hex_of(order_->source), severity::note});
        order_.reset();
        stage_ = stage::none;
    }));
}

} // namespace dunlin
