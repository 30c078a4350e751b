#include "rights.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../../call/refusal.hpp"
#include "../core/object/hash_order.hpp"
#include <boost/asio/append.hpp>
#include <boost/asio/post.hpp>

namespace dunlin {

using namespace std::chrono_literals;

namespace {
constexpr std::size_t accounts_max = 65536;
constexpr auto quiet_after = 250ms, retry_after = 1000ms, early_max = 10'000ms, look_every = 100ms;
} // namespace

boost::system::error_code rights::timed_out() {
    return reworded(
        node_errc::timed_out,
        "the rights to spend this did not arrive here before the deadline; nothing was spent, and nothing will "
        "be; start the members that are down, or remove those that are gone for good (`dunlin remove`); after a crash, "
        "look for stranded rights in `dunlin status`");
}

boost::system::error_code rights::too_low() {
    return reworded(crdt_errc::too_few_rights,
                    "the counter is too low, as far as this node knows, so nothing was spent; catch this error "
                    "(TooFewRights in Python) where you tested the result of spend()");
}

std::optional<std::uint64_t> rights::place_in(object& o, bounded_counter const& c) {
    for (auto offset : o.type()->rights)
        if (static_cast<char*>(o.value()) + offset == reinterpret_cast<char const*>(&c)) return offset;
    return std::nullopt;
}

rights::rights(space_parts const& parts, move_witnesses const& witnesses)
    : context_(parts.context), types_(parts.types.registry), offers_(parts.types.registry.of(struct_of<heir_offer>())),
      log_(parts.log), gossip_(parts.gossip), objects_(parts.objects), turns_(parts.turns), lister_(parts.lister),
      contact_(gossip_.contact()), witnesses_(witnesses), time_(*context_.setup.clock), known_(log_.known()),
      table_(context_.table), removed_(parts.runs.removed()), self_(context_.self), has_file_(parts.file.exists()),
      record_(context_, parts.file, known_), timer_(context_.make_timer()) {}
rights::~rights() = default;

bool rights::is_ours(std::uint32_t slot) const { return table_.id(slot).node == table_.id(self_).node; }
std::int64_t rights::reserve(account const& a) const { return reserve(*a.counter); }
std::int64_t rights::reserve(bounded_counter const& c) const {
    auto sum = saturated(c.reserve([this](std::uint32_t slot) { return is_ours(slot); }));
    return removed_.empty() ? sum : saturated(wide_int(sum) + inherited(c));
}

rights::account* rights::find_or_make(object& o, bounded_counter& c, std::uint64_t place) {
    if (auto it = accounts_.find({&o, place}); it != accounts_.end()) return &it->second;
    if (accounts_.size() >= accounts_max) return nullptr;
    auto& a = accounts_[{&o, place}];
    a.of = &o;
    a.counter = &c;
    a.place = place;
    a.level = c.available();
    objects_.pin(o);
    return &a;
}

void rights::moved(object& o) {
    if (stopped_ || stepping_) return;
    record_.uses_pockets();
    each_counter(o, [&](bounded_counter& c, std::uint64_t place) {
        if (!c.has_notified()) return;
        auto a = find_or_make(o, c, place);
        if (auto lack = c.take_lack(); lack && turns_.in_atomic()) note_refusal({a ? &o : nullptr, place}, lack);
        if (!a) return void(c.take_missed());
        a->touched = time_.steady_now();
        make_busy(*a, {&o, place});
    });
}

void rights::changed_by_peer(object& o, bool wish) {
    if (stopped_) return;
    each_counter(o, [&](bounded_counter& c, std::uint64_t place) {
        bool concerns = accounts_.contains({&o, place});
        if (wish)
            for (auto& s : c.shares()) concerns = concerns || is_wished(c, s);
        auto a = concerns ? find_or_make(o, c, place) : nullptr;
        if (!a) return;
        make_busy(*a, {&o, place});
    });
}

void rights::cold_object_changed(object_type& type, std::string_view key, object_change const& change) {
    constexpr std::size_t loads_max = 1024; // beyond that the wish is ignored; the peer repeats it
    if (is_call_for_heir(type, key)) offer_to_inherit();
    if (!type.holds_rights || change.cause != change_cause::entry) return;
    if (is_by_guest(change.at)) offer_to_inherit();
    if (objects_.cache().loads() >= loads_max || !wishes(type, change.delta)) return;
    auto opened = [this](boost::system::error_code, object* o) {
        if (!o) return;
        changed_by_peer(*o, true);
        objects_.unpin(*o);
    };
    objects_.open(type, std::string(key), context_.while_running(opened));
}

void rights::state_joined(std::map<std::string, changes_by_key> const&) {
    for (auto& [name, type] : types_)
        if (type->holds_rights)
            for (auto o : type->by_hash->all()) changed_by_peer(*o, true);
}

void rights::make_busy(account& a, counter_name const& name) {
    if (!std::exchange(a.busy, true)) busy_.push_back(name);
    post_step();
}

void rights::copies_changed() {
    if (stopped_) return;
    for (auto& name : waiting_) make_busy(accounts_.find(name)->second, name);
}

void rights::post_step() {
    if (std::exchange(posted_, true)) return;
    context_.post([this] {
        if (stopped_) return;
        posted_ = false;
        step();
    });
}

/// Calls settle() for all busy accounts. Returns false if nothing may be changed now.
bool rights::step() {
    if (!turns_.may_housekeep()) {
        for (auto& name : waiting_) serve(accounts_.find(name)->second);
        wake_at(time_.steady_now() + look_every);
        return false;
    }
    for (auto& name : std::exchange(busy_, {})) visit(name);
    return true;
}

/// Called by the timer: settles all busy accounts, and all that are due.
void rights::settle_due() {
    timer_at_ = instant::max();
    if (!step()) return;
    auto now = time_.steady_now();
    std::vector<counter_name> over;
    for (auto& [name, a] : accounts_) {
        auto at = due(a);
        if (at <= now)
            over.push_back(name);
        else
            wake_at(at);
    }
    for (auto& name : over) visit(name);
}

void rights::visit(counter_name const& name) {
    auto it = accounts_.find(name);
    if (it == accounts_.end()) return;
    auto& a = it->second;
    bool stays = true;
    try {
        stays = settle(a);
    } catch (boost::system::system_error const&) { // the space is overloaded, so try again later
        if (!std::exchange(a.busy, true)) busy_.push_back(name);
        wake_at(time_.steady_now() + look_every);
    }
    if (a.under_way.amount || !a.spenders.empty())
        waiting_.insert(name);
    else
        waiting_.erase(name);
    if (stays) return wake_at(due(a));
    auto o = a.of;
    std::erase_if(busy_, [&](auto& other) { return other.of == o && other.place == name.place; });
    accounts_.erase(it);
    objects_.unpin(*o);
}

/// Does everything that can be done for an account now. Returns false if there is nothing more to do for it.
bool rights::settle(account& a) {
    auto& c = *a.counter;
    auto now = time_.steady_now();
    a.busy = false;
    a.settled = now;
    // While stepping_ is set, moved() ignores changes. So the changes made here do not make the account busy again.
    struct scope {
        bool& on;
        explicit scope(bool& b) : on(b) { on = true; }
        ~scope() { on = false; }
    } stepping(stepping_);
    a.missed = std::max(a.missed, c.take_missed());
    // `missed` is the largest refused spend. If it exceeds the value of the counter, the rights of all nodes together
    // cannot cover it. So do not try to get rights for it.
    if (a.missed > c.value()) a.missed = 0;
    a.asked = std::max(a.asked, c.take_low_spend());
    if (release(c, false)) turns_.seal();
    check_move(a);
    serve(a);
    auto lacking = note_demand(a);
    begin_move(a, lacking, greatest_wish(c) - c.available());
    // Serve the waiting spends again, because the new move may be confirmed already.
    serve(a);
    wish(a, lacking);
    give(a);
    bool quiet = now >= a.touched + quiet_after && a.spenders.empty() && !a.held && !a.under_way.amount &&
                 a.wish_seen == instant{};
    // Right after a start, this node does not know yet which members can witness a move. So it keeps an idle account,
    // for at most early_max, to return the rights of the pocket to the reserve once it knows them.
    a.early = quiet && has_file_ && !witnesses_.are_known() && now < a.touched + early_max;
    if (quiet) rest(a);
    c.set_low(low_mark(a));
    turns_.seal();
    return !quiet || a.early || a.busy;
}

/// Records the largest spend that was refused or waits. Returns how many more rights the pocket needs, either for such
/// a spend or because it has run low.
std::int64_t rights::note_demand(account& a) {
    auto available = unheld(a);
    std::int64_t lacking = std::max<std::int64_t>(0, a.missed - available);
    for (auto& s : a.spenders) {
        lacking = std::max(lacking, s.amount - available);
        a.asked = std::max(a.asked, s.amount);
    }
    a.asked = std::max(a.asked, a.missed);
    if (available < a.level / 4) lacking = std::max(lacking, a.level - available);
    if (available < low_mark(a)) lacking = std::max(lacking, wanted_level(a) - available);
    if (a.missed <= available) a.missed = 0;
    return lacking;
}

/// How full the pocket should be. The more a run has spent, the more it will probably spend. But it leaves as much to
/// each other node that uses the counter, and to at least one.
std::int64_t rights::wanted_level(account const& a) const {
    wide_int used = a.asked;
    for (auto& s : a.spenders) used += s.amount;
    std::set<node_id> nodes{context_.setup.node};
    for (auto& s : a.counter->shares()) {
        nodes.insert(table_.id(s.at.slot()).node);
        if (s.at.slot() == self_) used += s.spent;
    }
    return saturated(std::min<wide_int>(4 * used, a.counter->value() / std::max<std::int64_t>(2, std::ssize(nodes))));
}

/// Called when the counter is idle. Withdraws our wish, and returns rights to the reserve, because a crash would make
/// the rights in the pocket unusable. Enough rights for the largest recent spend stay in the pocket.
void rights::rest(account& a) {
    auto& c = *a.counter;
    auto here = saturated(wide_int(c.available()) + std::max<std::int64_t>(0, reserve(a)));
    if (std::exchange(a.has_wished, false)) c.want_no_more();
    if (!has_file_ || c.available() <= std::max(here / 2, a.asked) || !witnesses_.are_linked()) return;
    c.put_back(c.available() - std::max(here / 4, a.asked));
    a.level = c.available();
}

/// Answers the calls of spend() that can spend now, that can never spend, or whose deadline has passed.
void rights::serve(account& a) {
    auto now = time_.steady_now();
    std::erase_if(a.spenders, [&](spender& s) {
        if (!*s.handler) return true;
        if (turns_.may_housekeep() && unheld(a) >= s.amount) {
            a.touched = now;
            if (s.is_atomic) {
                end(s, {}, dot());
                hold(a, s.amount);
                return true;
            }
            bool spent = a.counter->try_spend(s.amount);
            auto number = turns_.seal();
            require(spent && number, "a spend that was covered was refused");
            end(s, {}, dot(self_, number));
            return true;
        }
        if (gossip_.synced() && a.counter->value() < s.amount) {
            end(s, {}, dot());
            return true;
        }
        if (now < s.deadline) return false;
        end(s, s.is_atomic ? boost::system::error_code() : timed_out(), dot());
        return true;
    });
}

rights::instant rights::due(account const& a) const {
    bool waits = !a.spenders.empty() || a.under_way.amount || a.wish_seen != instant{} || a.early || a.held;
    auto quiet = a.touched + quiet_after;
    quiet += look_every - quiet % look_every;
    if (!waits) return quiet;
    auto at = a.settled + (a.wish_seen != instant{} ? rank_pause : retry_after);
    if (quiet > a.settled) at = std::min(at, quiet);
    for (auto& s : a.spenders) at = std::min(at, s.deadline);
    if (!a.spenders.empty()) at = std::min(at, std::max(a.wished + a.pause, a.settled + rank_pause));
    return at;
}

/// Makes the timer fire at `at` or earlier. For idle accounts, due() rounds the time up to a tenth of a second, so that
/// one firing handles many of them.
void rights::wake_at(instant at) {
    if (stopped_ || at >= timer_at_) return;
    auto now = time_.steady_now();
    timer_at_ = std::max(at, now + 1ms);
    timer_->expires_after(timer_at_ - now, [this] { settle_due(); });
}

void rights::spend(object& o, bounded_counter& c, std::int64_t n, std::chrono::nanoseconds deadline,
                   spend_handler handler) {
    thread_check::scope inside(context_.threads());
    auto who = std::make_shared<spend_handler>(std::move(handler));
    spender s{n, who, time_after(time_.steady_now(), deadline)};
    if (n <= 0) return end(s, explained(crdt_errc::bad_amount, "spend(" + std::to_string(n) + ")"), dot());
    auto found = place_in(o, c);
    if (!found)
        return end(s, bad_call("spend() was given a counter of another object; name it through the same ref"), dot());
    if (turns_.in_atomic())
        return end(s, bad_call("spend() waits and cannot be part of an atomic; use try_spend() there"), dot());
    if (stopped_) return end(s, context_.stop_reason, dot());
    auto a = find_or_make(o, c, *found);
    if (!a) return end(s, node_errc::overloaded, dot());
    enqueue(*a, {&o, *found}, std::move(s));
}

void rights::enqueue(account& a, counter_name const& name, spender s) {
    auto& who = s.handler;
    auto slot = boost::asio::get_associated_cancellation_slot(*who);
    if (slot.is_connected())
        slot.assign([this, alive = context_.life(), weak = std::weak_ptr(who)](boost::asio::cancellation_type type) {
            auto h = weak.lock();
            if (!alive.expired() && h && type != boost::asio::cancellation_type::none) give_up(h);
        });
    a.spenders.push_back(std::move(s));
    a.touched = time_.steady_now();
    waiting_.insert(name);
    make_busy(a, name);
}

/// Ends a waiting spend. The handler is posted, never called from here.
void rights::end(spender& s, boost::system::error_code ec, dot at) {
    if (!*s.handler) return;
    boost::asio::post(context_.setup.executor,
                      [h = std::move(*s.handler), ec = owned_error(ec), at]() mutable { std::move(h)(ec, at); });
}

void rights::give_up(std::shared_ptr<spend_handler> const& who) {
    for (auto& [name, a] : accounts_)
        for (auto& s : a.spenders)
            if (s.handler == who) end(s, boost::asio::error::operation_aborted, dot());
}

bool rights::keeps(object& o) {
    if (!o.type()->holds_rights || !has_pocket(o)) return false;
    rare_path<"eviction: the object has rights">();
    if (turns_.may_housekeep()) put_back(o);
    return true;
}

/// True if the object has rights that should go back to the reserve before it is evicted.
bool rights::has_pocket(object& o) const {
    bool any = false;
    each_counter(o, [&](bounded_counter& c, auto) { any = any || c.available() > 0; });
    return any && (!contact_.is_synced() || witnesses_.are_linked());
}

/// Puts all rights in the pocket back into the reserve, in the running turn.
void rights::put_back(object& o) {
    each_counter(o, [&](bounded_counter& c, std::uint64_t place) {
        if (c.available() > 0 && !accounts_.contains({&o, place})) c.put_back(c.available());
    });
}

void rights::draining() {
    if (!has_file_ || !turns_.may_seal() || context_.state.is_rebuilding()) return stop();
    try {
        turns_.seal();
        for (auto& [name, a] : accounts_)
            if (a.under_way.amount) a.counter->give_up(std::exchange(a.under_way.amount, 0));
        turns_.seal();
        stop();
        for (auto& [name, type] : types_)
            if (type->holds_rights)
                for (auto o : type->by_hash->all()) put_back(*o);
    } catch (boost::system::system_error const&) {
        // The overloaded space has refused a change. The remaining rights stay in the pockets of this run.
        stop();
    }
}

void rights::stop() {
    if (std::exchange(stopped_, true)) return;
    timer_->cancel();
    busy_.clear();
    refusals_.clear();
    for (auto it = accounts_.begin(); it != accounts_.end();) {
        auto& a = it->second;
        auto o = a.of;
        for (auto& s : a.spenders) end(s, context_.stop_reason, dot());
        a.spenders.clear();
        waiting_.erase(it->first);
        if (a.under_way.amount)
            // Keep the object pinned. If it were evicted and loaded again, the unconfirmed move would look confirmed.
            ++it;
        else {
            it = accounts_.erase(it);
            objects_.unpin(*o);
        }
    }
}

void rights::type_moving(object_type& type) {
    for (auto& [name, amount] : holds_)
        if (name.of && name.of->type() == &type) name.of = nullptr;
    for (auto it = accounts_.begin(); it != accounts_.end();) {
        auto& a = it->second;
        if (a.of->type() != &type) {
            ++it;
            continue;
        }
        auto gone = a.of;
        // Only atomics wait for a type that has no struct yet. Their next attempt finds the new object.
        for (auto& s : a.spenders) end(s, {}, dot());
        // Undo an unconfirmed move. The object that replaces this one would treat it as confirmed.
        if (auto n = a.under_way.amount) a.counter->give_up(n);
        waiting_.erase(it->first);
        std::erase_if(busy_, [&](auto& name) { return name.of == gone; });
        it = accounts_.erase(it);
        objects_.unpin(*gone);
    }
}

} // namespace dunlin
