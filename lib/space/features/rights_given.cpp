// How rights pass between nodes (rights.hpp). A node asks for rights with a wish, and other nodes answer with gifts. A
// node also inherits the rights of a removed node if it is the heir.
#include "../core/object/hash_order.hpp"
#include "rights.hpp"

namespace dunlin {

using namespace std::chrono_literals;

namespace {
constexpr auto first_pause = 100ms, pause_max = 60'000ms;
constexpr unsigned rank_max = 25;
} // namespace

/// The greatest number of rights that one other node wishes for.
std::int64_t rights::greatest_wish(bounded_counter const& c) const {
    std::int64_t most = 0;
    for (auto& s : c.shares())
        if (is_wished(c, s)) most = std::max(most, wished_by(c, s));
    return most;
}

/// Asks other nodes for the rights that neither the reserve nor a pending move can supply.
void rights::wish(account& a, std::int64_t lacking) {
    auto& c = *a.counter;
    auto here = wide_int(std::max<std::int64_t>(0, reserve(a))) + a.under_way.amount;
    // `elsewhere` estimates what other nodes could give. It may be too high, because it includes the rights in the
    // pockets of runs that have ended.
    auto elsewhere = wide_int(c.value()) - c.available() - here;
    auto more = saturated(std::min<wide_int>(lacking - here, elsewhere));
    auto now = time_.steady_now();
    if (more <= 0) {
        if (now >= a.wished + first_pause) a.pause = 0ms;
        return;
    }
    std::int64_t wanted = 0, received = 0;
    for (auto& s : c.shares()) {
        if (s.at.slot() == self_) wanted = s.wanted;
        received = saturated(wide_int(received) + s.given_to(self_));
    }
    // A wish that was fulfilled may be followed at once. But not after a gift, or two nodes would pass the same rights
    // back and forth at full speed.
    if (now < a.wished + a.pause && (wanted > received || a.has_given)) return;
    // If an earlier wish already asks for enough, perhaps no node has received it. Then wish for just 1 more, so that a
    // new entry repeats the wish.
    bool again = wide_int(wanted) - received >= more;
    c.want(again ? 1 : saturated(wide_int(more) + received - wanted));
    a.wished = now;
    a.has_wished = true;
    a.has_given = false;
    a.pause = std::clamp<std::chrono::milliseconds>(again ? a.pause * 2 : a.pause, first_pause, pause_max);
    turns_.seal();
}

/// How much a writer has wished for and not received yet.
std::int64_t rights::wished_by(bounded_counter const& c, bounded_counter::share const& s) const {
    wide_int left = s.wanted;
    for (auto& from : c.shares()) left -= from.given_to(s.at.slot());
    return saturated(std::max<wide_int>(0, left));
}

/// True if the writer of `s` belongs to another node, still wishes for rights, and can be reached from here.
bool rights::is_wished(bounded_counter const& c, bounded_counter::share const& s) const {
    if (!s.wanted || is_ours(s.at.slot()) || known_.closed().contains(table_.id(s.at.slot()))) return false;
    return contact_.is_near(table_.id(s.at.slot()).node) && wished_by(c, s) > 0;
}

/// Returns how many linked nodes, apart from the wisher's, hold more rights than this node. Those give first, so give()
/// waits longer the higher this number is.
unsigned rights::rank(account const& a, std::uint32_t wisher) const {
    std::map<node_id, wide_int> held;
    for (auto& s : a.counter->shares()) {
        auto& of = held[table_.id(s.at.slot()).node];
        of += wide_int(s.deposited) - s.spent - s.given();
        for (auto& g : s.gifts) held[table_.id(g.to).node] += g.sum;
    }
    std::erase_if(held, [&](auto& one) { return removed_.is_closed(one.first); });
    auto own = std::pair(held[table_.id(self_).node], table_.id(self_).node);
    if (!removed_.empty()) own.first += inherited(*a.counter);
    unsigned n = 0;
    for (auto& [node, sum] : held)
        n += node != table_.id(wisher).node && std::pair(sum, node) > own && contact_.is_linked(node);
    return std::min(n, rank_max);
}

/// All rights that this node has inherited from removed nodes. This includes their pockets, because a removed node can
/// never spend again.
wide_int rights::inherited(bounded_counter const& c) const {
    std::map<node_id, bool> asked;
    auto is = [&](std::uint32_t slot) {
        auto& node = table_.id(slot).node;
        auto [it, fresh] = asked.try_emplace(node, false);
        if (fresh) it->second = removed_.inherits(table_.id(self_).node, node, known_);
        return it->second;
    };
    wide_int sum = 0;
    for (auto& s : c.shares()) {
        if (is(s.at.slot())) sum += wide_int(s.deposited) - s.spent - s.given();
        for (auto& g : s.gifts)
            if (is(g.to)) sum += g.sum;
    }
    return sum;
}

void rights::give(account& a) {
    auto& c = *a.counter;
    auto now = time_.steady_now();
    bool open = false;
    std::vector<std::pair<std::uint32_t, std::int64_t>> gifts;
    // `kept` is what our largest waiting spend needs. We hold these rights back, except from a node with a smaller id.
    // Without that exception, two nodes could each wait for the rights of the other.
    std::int64_t left = unheld(a), kept = 0;
    for (auto& s : a.spenders) kept = std::max(kept, s.amount);
    for (auto& s : c.shares()) {
        if (!is_wished(c, s)) continue;
        auto& node = table_.id(s.at.slot()).node;
        auto asked = wished_by(c, s);
        open = true;
        if (a.wish_seen == instant{}) a.wish_seen = now;
        if (now < a.wish_seen + rank(a, s.at.slot()) * rank_pause) continue;
        auto spare = node < table_.id(self_).node ? left : std::max<std::int64_t>(0, left - kept);
        auto n = spare / 4 > asked ? spare / 4 : std::min(asked, spare);
        left -= n;
        if (n > 0) gifts.emplace_back(s.at.slot(), n);
    }
    for (auto& [to, n] : gifts) c.give(to, n);
    // a.touched is not updated here, because a gift must not count as a use of the counter. Otherwise two nodes that
    // need the same rights would pass them back and forth for ever.
    if (!gifts.empty()) {
        a.level = std::min(a.level, c.available());
        a.has_given = true;
        turns_.seal();
    }
    bool has_any = c.available() > 0 || reserve(a) > 0;
    if (!open || !has_any) a.wish_seen = {};
}

bool rights::wishes(object_type const& type, bytes_view delta) const {
    decoder in(delta);
    auto head = in.u();
    if (head & 1)
        for (auto n = in.u(); n && in.ok(); --n) {
            in.u();
            in.u();
        }
    for (auto n = head / 2; n && in.ok(); --n) {
        auto id = in.u32();
        decoder one(in.bytes());
        // The schema lists all fields, so this also finds the fields that the program's struct declares.
        auto line = types_.kinds().find(type.name, id);
        if (line && line->type == &bounded_counter::of() && bounded_counter::says_wish(one.u())) return true;
    }
    return false;
}

bool rights::may_inherit(node_id const& n) const {
    auto const& cluster = context_.cluster;
    return (cluster.members.empty() ? cluster.others : cluster.members).contains(n);
}

void rights::call_for_heir() {
    if (time_.steady_now() < next_call_for_heir_) return;
    next_call_for_heir_ = time_.steady_now() + std::chrono::milliseconds(500); // a holder may come later
    objects_.visit(offers_, "wanted", [this](object* o, bool) {
        if (!o || stopped_ || !turns_.may_housekeep()) return;
        static_cast<heir_offer*>(o->value())->run = std::uint32_t(context_.setup.chance->next());
        turns_.seal();
    });
}

/// A gift can name only a run that has made an entry. So a member makes one when a node without a file uses rights, or
/// a holder calls for an heir.
void rights::offer_to_inherit() {
    if (has_offered_ || known_[self_].number || !may_inherit(context_.setup.node)) return;
    has_offered_ = true;
    auto const write = [this](object* o, bool) {
        has_offered_ = o && !stopped_ && turns_.may_housekeep();
        if (!has_offered_) return;
        static_cast<heir_offer*>(o->value())->run = context_.writer().run;
        turns_.hurry_copies(dot(self_, turns_.seal()));
    };
    context_.post([this, write] {
        if (!stopped_) objects_.visit(offers_, "heir", write);
    });
}

std::optional<std::uint32_t> rights::heir() const {
    for (auto slot = std::uint32_t(known_.size()); slot--;)
        if (known_[slot].number) {
            auto const& run = table_.id(slot);
            if (may_inherit(run.node) && contact_.is_linked(run.node) && !known_.closed().is_retired(run)) return slot;
        }
    return std::nullopt;
}

std::optional<dot> rights::bequeath() {
    // An account would find its pocket empty, and ask the heir for the same rights again.
    for (auto& [name, a] : accounts_)
        if (a.has_wished && turns_.may_housekeep()) a.counter->want_no_more();
    stop();
    dot last;
    for (auto& [name, type] : types_)
        for (auto* const o : type->holds_rights ? type->by_hash->all() : std::vector<object*>()) {
            if (!has_own(*o)) continue;
            if (!give_own(*o)) return std::nullopt;
            last = dot(self_, known_[self_].number);
        }
    return last;
}

bool rights::has_own(object& o) const {
    bool any = false;
    each_counter(o, [&](bounded_counter& c, std::uint64_t) { any = any || c.available() > 0 || reserve(c) > 0; });
    return any;
}

/// Returns false if no holder can take them now.
bool rights::give_own(object& o) {
    auto const to = heir();
    if (!to || !turns_.may_housekeep()) return false;
    turns_.seal();
    each_counter(o, [&](bounded_counter& c, std::uint64_t) {
        if (auto const kept = reserve(c); kept > 0) {
            auto const moved = c.pocket(kept);
            turns_.seal();
            c.confirm(moved);
        }
        if (c.available() > 0) c.give(*to, c.available());
        turns_.seal();
    });
    return true;
}

void rights::pass_on(std::function<void(bool)> done, std::int64_t after) {
    constexpr std::size_t page_objects = 512;
    if (types_.with_rights().empty()) return done(true);
    auto const give = [this, done](boost::system::error_code ec, auto const& page, std::int64_t last, bool is_end) {
        std::vector<type_and_key> found;
        for (auto const& o : page)
            if (has_own(*o)) found.push_back({o->type(), o->key});
        if (!found.empty() && !heir()) call_for_heir();
        if (ec || (!found.empty() && !heir())) return done(false);
        auto const results = std::make_shared<std::vector<bool>>();
        auto const end_one = [this, done, last, is_end, results, count = found.size() + 1](bool is_given) {
            results->push_back(is_given);
            if (results->size() < count) return;
            bool const are_given = !std::ranges::count(*results, false);
            is_end || !are_given ? done(are_given) : context_.post([this, done, last] { pass_on(done, last); });
        };
        for (auto const& one : found)
            objects_.visit(*one.type, one.key, [this, end_one](object* o, bool) { end_one(o && give_own(*o)); });
        end_one(true);
    };
    lister_.list(nullptr, after, page_objects, context_.while_running(give));
}

} // namespace dunlin
