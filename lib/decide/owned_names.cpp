#include "owned_names.hpp"
#include "../../net/explain.hpp"
#include "decisions_body.hpp"
#include <boost/asio/associated_cancellation_slot.hpp>

namespace dunlin::deciding {

using boost::system::error_code;

// ---- tenure

tenure::tenure(std::weak_ptr<decisions_body> of, any_io_executor on, std::string name, result grant)
    : body(std::move(of)), executor(std::move(on)), key(std::move(name)), value(std::move(grant.value)),
      token(grant.number) {}

bool tenure::is_valid() {
    if (auto const alive = has_ended ? nullptr : body.lock()) alive->owned().check_lease();
    return !has_ended;
}

void tenure::release() {
    auto const alive = body.lock();
    if (!alive) return;
    thread_check::borrowed_lock const for_destructor(alive->context().threads());
    if (!has_ended) alive->owned().release(*this);
}

void tenure::when_ended(done_handler handler) {
    if (has_ended) return post_answer(executor, std::move(handler), {});
    auto slot = boost::asio::get_associated_cancellation_slot(handler);
    auto const it = on_end.insert(on_end.end(), std::make_shared<done_handler>(std::move(handler)));
    if (!slot.is_connected()) return;
    slot.assign([this, it, waiting = std::weak_ptr(*it)](boost::asio::cancellation_type type) {
        if (waiting.expired() || type == boost::asio::cancellation_type::none) return;
        post_answer(executor, std::move(**it), boost::asio::error::operation_aborted);
        on_end.erase(it);
    });
}

void tenure::end() {
    has_ended = true;
    for (auto const& handler : std::exchange(on_end, {})) post_answer(executor, std::move(*handler), {});
}

// ---- the lease

owned_names::owned_names(decisions_body& body) : body_(body), timer_(body.context().make_timer()) {}

owned_names::moment owned_names::now() const {
    return {body_.context().now(), body_.context().setup.clock->wall_now()};
}

void owned_names::ask(request r, std::function<void(result&&)> then) {
    r.lease = lease_;
    body_.ask_until_answered(std::move(r), [this, asked_in = generation_, then = std::move(then)](result&& answer) {
        check_lease();
        if (asked_in == generation_) then(std::move(answer));
    });
}

void owned_names::ask_for_lease() {
    if (std::exchange(is_asking_, true)) return;
    request r{lease_ ? operation::renew_lease : operation::begin_lease};
    if (!lease_) r.value = view_of(body_.context().setup.node);
    ask(std::move(r), [this, asked = now()](result const& answer) {
        is_asking_ = false;
        if (!answer.is_yes())
            return lease_ ? give_up_lease() : timer_->expires_after(renew_every, [this] { advance_all(); });
        asked_ = asked;
        bool const is_new = lease_ == 0;
        if (is_new) lease_ = answer.number;
        keep_lease();
        if (is_new) advance_all();
    });
}

void owned_names::keep_lease() {
    check_lease();
    if (!lease_) return;
    auto const age = now().steady - asked_.steady;
    if (age >= renew_every) ask_for_lease();
    timer_->expires_after((age < renew_every ? renew_every : trusted_for) - age, [this] { keep_lease(); });
}

void owned_names::check_lease() {
    thread_check::scope const inside(body_.context().threads());
    if (!lease_) return;
    auto const at = now();
    if (at.steady >= asked_.steady + trusted_for || at.wall >= asked_.wall + trusted_for) give_up_lease();
}

/// The decider ends the lease by itself, a second later. Meanwhile the owners can stop their work.
void owned_names::give_up_lease() {
    ++generation_;
    lease_ = 0;
    is_asking_ = false;
    timer_->cancel();
    for (auto& [key, n] : names_) {
        if (n.held) std::exchange(n.held, nullptr)->end();
        n.at = stage::idle;
    }
    advance_all();
}

std::uint64_t owned_names::close(error_code why) {
    ++generation_;
    is_asking_ = false;
    timer_->cancel();
    for (auto& [key, n] : std::exchange(names_, {})) {
        if (n.held) n.held->end();
        for (auto const& who : n.applicants) answer(*who, why, nullptr);
    }
    return std::exchange(lease_, 0);
}

// ---- names

void owned_names::own(std::string const& key, std::chrono::nanoseconds deadline, tenure_handler handler) {
    constexpr std::size_t names_max = 1'000'000;
    auto const who = std::make_shared<applicant>(applicant{std::move(handler), nullptr, {}});
    ++applicants_;
    if (std::max(names_.size(), applicants_) >= names_max)
        return answer(*who, reworded(node_errc::overloaded, "this node owns or awaits a million names; release some"),
                      {});
    auto& queue = names_[key].applicants;
    who->place = queue.insert(queue.end(), who);
    if (auto slot = boost::asio::get_associated_cancellation_slot(who->handler); slot.is_connected())
        slot.assign([this, key, weak = std::weak_ptr(who)](boost::asio::cancellation_type type) {
            if (!weak.expired() && type != boost::asio::cancellation_type::none)
                dismiss(key, weak, boost::asio::error::operation_aborted);
        });
    if (deadline != std::chrono::nanoseconds::max()) {
        who->deadline = body_.context().make_timer();
        who->deadline->expires_after(deadline, [this, key, weak = std::weak_ptr(who)] { dismiss(key, weak, {}); });
    }
    check_lease();
    advance(key);
}

/// Takes the next step for the name, or forgets it if nobody wants it.
void owned_names::advance(std::string const& key) {
    auto const it = names_.find(key);
    if (it == names_.end()) return;
    auto& n = it->second;
    if (n.applicants.empty() && (n.at == stage::idle || n.at == stage::taken)) return void(names_.erase(it));
    if (n.at != stage::idle) return;
    if (!lease_) return ask_for_lease();
    n.at = stage::asking;
    ask({.operation = operation::own, .key = key, .amount = shared_.contains(key) ? shares : 0},
        [this, key](result&& r) { answered(key, std::move(r)); });
}

void owned_names::advance_all() {
    for (auto it = names_.begin(); it != names_.end();) advance((it++)->first);
}

void owned_names::answered(std::string const& key, result&& r) {
    if (r.outcome == outcome::invalid) return give_up_lease();
    auto& n = names_.at(key);
    if (!r.is_yes()) {
        n.at = n.at == stage::asking_again ? stage::idle : stage::taken;
        return advance(key);
    }
    auto const t = std::make_shared<tenure>(body_.weak_from_this(), body_.context().setup.executor, key, std::move(r));
    n.at = stage::held;
    n.held = t.get();
    if (n.applicants.empty()) return;
    answer(*n.applicants.front(), {}, t);
    n.applicants.pop_front();
}

void owned_names::release(tenure& t) {
    thread_check::scope const inside(body_.context().threads());
    auto& n = names_.at(t.key);
    n.at = stage::releasing;
    n.held = nullptr;
    t.end();
    ask({.operation = operation::disown, .key = t.key, .amount = t.token}, [this, key = t.key](result const&) {
        names_.at(key).at = stage::idle;
        advance(key);
    });
}

void owned_names::record_changed(std::string_view key) {
    bool const is_any = key.empty() || key == leases_key;
    for (auto const& [name, changed] : shared_)
        if (is_any || key == name) changed();
    auto [it, end] = is_any ? std::pair(names_.begin(), names_.end()) : names_.equal_range(key);
    for (; it != end; ++it) {
        auto& n = it->second;
        if (n.at == stage::asking) n.at = stage::asking_again;
        if (n.at != stage::taken) continue;
        n.at = stage::idle;
        advance(it->first); // it has applicants, so it stays
    }
}

/// An empty `why` means that the deadline has passed.
void owned_names::dismiss(std::string const& key, std::weak_ptr<applicant> const& who, error_code why) {
    auto const one = who.lock();
    auto& n = names_.at(key);
    bool const is_owned = n.at == stage::taken || n.at == stage::held;
    if (!why && is_owned)
        why =
            reworded(node_errc::timed_out, "the name has another owner; wait longer, or call own() without a deadline");
    answer(*one, why ? why : body_.why_undecided(), nullptr);
    n.applicants.erase(one->place);
    advance(key);
}

void owned_names::answer(applicant& who, error_code ec, std::shared_ptr<tenure> t) {
    --applicants_;
    post_answer(body_.context().setup.executor, std::move(who.handler), ec, std::move(t));
}

} // namespace dunlin::deciding
