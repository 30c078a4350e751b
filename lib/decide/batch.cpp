#include "batch.hpp"
#include "../../net/system/crypto.hpp"
#include "epoch.hpp"

namespace dunlin::deciding {

namespace {
outcome yes_if(bool is) { return is ? outcome::yes : outcome::no; }

/// True if the request names the records that its operation writes. Only a faulty peer sends another one.
bool is_complete(request const& r) {
    using enum operation;
    bool const is_of_lease = r.operation == begin_lease || r.operation == renew_lease || r.operation == end_lease;
    bool const needs_mark = r.operation == add_stock || r.operation == take_stock || r.operation == give_back;
    bool const needs_amount = r.operation == add_stock || r.operation == take_stock || r.operation == take_numbers;
    return (is_of_lease || !r.key.empty()) && (!needs_mark || !r.mark.empty()) &&
           (!needs_amount || (r.amount > 0 && r.amount <= amount_max));
}
} // namespace

batch::batch(reader confirmed, std::uint64_t epoch) : confirmed_(std::move(confirmed)), epoch_(epoch) {
    for (decoder in(confirmed_(leases_key)); !in.done();) {
        auto const lease = in.u();
        leases_[lease] = read_node(in);
    }
}

result batch::decide(request const& r) {
    constexpr std::size_t result_bytes = 24;
    auto made = is_complete(r) ? run(r) : result{outcome::invalid};
    bytes_ += made.value.size() + result_bytes;
    return made;
}

result batch::run(request const& r) {
    switch (r.operation) {
    case operation::read:
        return {yes_if(!get(r.key).empty()), 0, std::string(get(r.key))};
    case operation::claim:
        return claim(r);
    case operation::release:
        return release(r);
    case operation::take_numbers:
        return {outcome::yes, take_numbers(r.key, r.amount)};
    case operation::add_stock:
        return add_stock(r);
    case operation::take_stock:
        return take_stock(r);
    case operation::give_back:
        return give_back(r);
    case operation::count_stock:
        return {outcome::yes, number_at(r.key)};
    case operation::begin_lease:
        return begin_lease(r);
    case operation::renew_lease:
        return {yes_if(leases_.contains(r.lease))};
    case operation::end_lease:
        return {yes_if(end_lease(r.lease))};
    case operation::own:
        return own(r);
    case operation::disown:
    case operation::store:
        return change_owned(r);
    case operation::find_owner:
        return find_owner(r);
    case operation::replace:
        return replace(r);
    default:
        return {outcome::invalid}; // only a faulty peer sends it
    }
}

// ---- records

bytes_view batch::get(std::string const& key) const {
    auto const it = written_.find(key);
    return it == written_.end() ? confirmed_(key) : bytes_view(it->second);
}

void batch::put(std::string const& key, std::string value) {
    auto const [it, is_new] = written_.try_emplace(key);
    bytes_ += (is_new ? key.size() : 0) + value.size();
    bytes_ -= it->second.size();
    it->second = std::move(value);
}

void batch::put_number(std::string const& key, std::uint64_t n) {
    encoder out;
    out.u(n);
    put(key, out.take());
}

std::string batch::writes() const {
    encoder out;
    for (auto const& [key, value] : written_) {
        out.bytes(key);
        out.bytes(value);
    }
    return out.take();
}

// ---- claims and sequences

result batch::claim(request const& r) {
    if (r.value.empty()) return {outcome::invalid};
    if (get(r.key).empty()) put(r.key, r.value);
    return {yes_if(get(r.key) == r.value)};
}

result batch::release(request const& r) {
    bool const holds = !r.value.empty() && get(r.key) == r.value;
    if (holds) put(r.key, {});
    return {yes_if(holds)};
}

/// Compare and swap. The result has the bytes that the record has afterwards.
result batch::replace(request const& r) {
    if (hash64(get(r.key)) == r.amount) put(r.key, r.value);
    return {yes_if(get(r.key) == r.value), 0, std::string(get(r.key))};
}

/// Returns the first of `count` numbers that were never given before.
std::uint64_t batch::take_numbers(std::string const& key, std::uint64_t count) {
    decoder in(get(key));
    auto const epoch = in.u();
    auto const last = number_after_jump(in.u(), epoch, epoch_);
    encoder out;
    out.u(std::max(epoch, epoch_));
    out.u(last + count);
    put(key, out.take());
    return last + 1;
}

// ---- stock. An invalid result has the amount that the order or the delivery had before, or else 0

result batch::add_stock(request const& r) {
    if (!get(r.mark).empty()) {
        auto const before = number_at(r.mark);
        return {before == r.amount ? outcome::yes : outcome::invalid, before};
    }
    // Orders that are given back must fit too, so the limit is on all deliveries together.
    decoder in(get(r.key));
    auto const count = in.u(), delivered = in.u();
    if (r.amount > amount_max - delivered) return {outcome::invalid};
    put_stock(r.key, count + r.amount, delivered + r.amount);
    put_number(r.mark, r.amount);
    return {outcome::yes};
}

result batch::take_stock(request const& r) {
    if (!get(r.mark).empty()) {
        auto const before = number_at(r.mark);
        return {before && before != r.amount ? outcome::invalid : yes_if(before != 0), before};
    }
    decoder in(get(r.key));
    auto const count = in.u(), delivered = in.u();
    if (count < r.amount) return {outcome::no};
    put_stock(r.key, count - r.amount, delivered);
    put_number(r.mark, r.amount);
    return {outcome::yes};
}

/// Also marks an order that has taken nothing, so that a take which comes late is refused.
result batch::give_back(request const& r) {
    auto const taken = number_at(r.mark);
    decoder in(get(r.key));
    auto const count = in.u(), delivered = in.u();
    if (taken) put_stock(r.key, count + taken, delivered);
    if (taken || get(r.mark).empty()) put_number(r.mark, 0);
    return {outcome::yes, taken};
}

void batch::put_stock(std::string const& key, std::uint64_t count, std::uint64_t delivered) {
    encoder out;
    out.u(count);
    out.u(delivered);
    put(key, out.take());
}

// ---- leases and owners

void batch::put_leases() {
    encoder out;
    for (auto const& [lease, node] : leases_) {
        out.u(lease);
        write_node(out, node);
    }
    put(leases_key, out.take());
}

result batch::begin_lease(request const& r) {
    constexpr std::size_t leases_max = 4096; // 16 for each node of the largest cluster
    decoder in(r.value);
    auto const node = read_node(in);
    if (!in.finished() || leases_.size() >= leases_max) return {outcome::invalid};
    auto const lease = take_numbers(token_key, 1);
    leases_[lease] = node;
    put_leases();
    return {outcome::yes, lease};
}

bool batch::end_lease(std::uint64_t lease) {
    if (!leases_.erase(lease)) return false;
    put_leases();
    return true;
}

batch::ownership_record batch::owner_at(std::string const& key) const {
    decoder in(get(key));
    auto const lease = in.u(), token = in.u();
    return {lease, token, std::string(in.raw(in.left()))};
}

void batch::put_owner(std::string const& key, ownership_record const& o) {
    if (!o.lease && o.value.empty()) return put(key, {});
    encoder out;
    out.u(o.lease);
    out.u(o.token);
    out.raw(o.value);
    put(key, out.take());
}

std::vector<std::uint64_t> sharers_in(bytes_view record, bytes_view leases) {
    std::set<std::uint64_t> living;
    for (decoder in(leases); !in.done(); read_node(in)) living.insert(in.u());
    decoder in(record);
    in.u(), in.u(); // the lease and the token
    std::vector<std::uint64_t> all;
    while (!in.done())
        if (auto const lease = in.u(); living.contains(lease)) all.push_back(lease);
    return all;
}

std::vector<std::uint64_t> batch::sharers_of(std::string const& key) const {
    return key.starts_with("queue/") ? sharers_in(get(key), get(leases_key)) : std::vector<std::uint64_t>();
}

void batch::put_sharers(std::string const& key, std::vector<std::uint64_t> const& all, std::uint64_t token) {
    encoder list;
    for (auto const lease : all) list.u(lease);
    put_owner(key, {0, token, list.take()});
}

/// A node asks for a name only while it does not hold it. So a request of the present lease is a repeated one.
result batch::own(request const& r) {
    if (!leases_.contains(r.lease)) return {outcome::invalid};
    auto o = owner_at(r.key);
    auto sharers = sharers_of(r.key);
    bool const is_taken = sharers.empty() ? o.lease != r.lease && leases_.contains(o.lease) : r.amount != shares;
    if (is_taken) return {outcome::no};
    o.lease = r.lease;
    o.token = take_numbers(token_key, 1);
    if (!std::ranges::count(sharers, r.lease)) sharers.push_back(r.lease);
    r.amount == shares ? put_sharers(r.key, sharers, o.token) : put_owner(r.key, o);
    return {outcome::yes, o.token, std::move(o.value)};
}

result batch::change_owned(request const& r) {
    auto o = owner_at(r.key);
    if (auto sharers = sharers_of(r.key); !sharers.empty()) {
        bool const leaves = r.operation == operation::disown && std::erase(sharers, r.lease);
        if (leaves) put_sharers(r.key, sharers, o.token);
        return {yes_if(leaves)};
    }
    if (o.token != r.amount || !leases_.contains(o.lease)) return {outcome::no};
    if (r.operation == operation::store)
        o.value = r.value;
    else
        o.lease = 0;
    put_owner(r.key, o);
    return {outcome::yes};
}

result batch::find_owner(request const& r) const {
    auto const o = owner_at(r.key);
    auto const sharers = sharers_of(r.key);
    auto const it = leases_.find(sharers.empty() ? o.lease : sharers.back());
    if (it == leases_.end()) return {outcome::no};
    return {outcome::yes, o.token, std::string(view_of(it->second))};
}

} // namespace dunlin::deciding
