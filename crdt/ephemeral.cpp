#include "ephemeral.hpp"
#include "causal/stamp.hpp"
#include "type/applying.hpp"
#include <boost/json/value.hpp>

namespace dunlin {

std::chrono::milliseconds ephemeral_body::age() const {
    using std::chrono::milliseconds;
    if (!held_) return milliseconds::max();
    if (change_ != change::none || !is_attached()) return milliseconds(0);
    return milliseconds(std::max<std::int64_t>(head().up->now_ms(head()) - told_ms_, 0));
}

void ephemeral_body::check_path(std::size_t bytes) {
    if (bytes > ephemeral_path_max)
        throw_out_of_bound("a key above an ephemeral, together with the keys of the enclosing maps, is at most 16 KiB");
}

/// Throws if the map keys on the path to this field are too long for an ephemeral. The limit applies only when an
/// ephemeral is written, so other elements of the same map may have longer keys.
void ephemeral_body::check_place() { check_path(head().up->path_bytes(head())); }

void ephemeral_ops::show(void* v, showing const& s) const {
    auto& x = at(v);
    x.held_ = s.value.has_value();
    x.stamp_ = std::max(x.stamp_, s.stamp);
    x.told_ms_ = s.told_ms;
    if (s.value)
        access_.get(v, *s.value);
    else
        access_.clear(v);
}

void ephemeral_ops::copy_ephemerals(void const* from, void* to) const {
    encoder bytes;
    access_.put(from, bytes);
    auto& x = at(from);
    decoder here{bytes_view()};
    show(to, {here, x.held_ ? std::optional(bytes.view()) : std::nullopt, x.stamp_, x.told_ms_});
}

/// Writes nothing into the delta. If a whole object was erased, other nodes drop its ephemerals with it. If only an
/// element of a map was erased, they need a separate message to drop its ephemeral.
bool ephemeral_ops::flush(void* v, delta_writer& f) const {
    using change = ephemeral_body::change;
    auto& x = at(v);
    decoder path(f.path.view());
    auto field = path.u32();
    auto below = f.path.view().substr(f.path.size() - path.left());
    auto what = std::exchange(x.change_, change::none);
    if (what == change::said || (what == change::dropped && !below.empty())) {
        x.stamp_ = std::max(f.stamp, x.stamp_ == ~std::uint64_t(0) ? x.stamp_ : x.stamp_ + 1);
        x.told_ms_ = hybrid_clock::time_of(f.stamp).count();
        encoder value;
        if (x.held_) access_.put(v, value);
        if (f.ephemerals) f.ephemerals->push_back({field, std::string(below), x.stamp_, x.held_, value.take()});
    }
    x.settle();
    return false;
}

void ephemeral_ops::rollback(void* v) const {
    at(v).change_ = ephemeral_body::change::none;
    at(v).settle();
}

void ephemeral_ops::to_json(void const* v, boost::json::value& out) const {
    if (!at(v).held_) return void(out = nullptr);
    encoder bytes;
    access_.put(v, bytes);
    value_to_json(access_.kind, bytes.view(), out);
}

class ephemeral_ops::old_value final : public undo_step {
    ephemeral_ops const& part_;
    void* of_;
    bool held_;
    encoder bytes_;

public:
    old_value(ephemeral_ops const& p, void* of) : part_(p), of_(of), held_(at(of).held_) { p.access_.put(of, bytes_); }
    void undo() override {
        part_.access_.get(of_, bytes_.view());
        at(of_).held_ = held_;
    }
};

void ephemeral_ops::apply(applying& a) const {
    bool resets = a.choose("an ephemeral", {"set", "reset"});
    std::string value;
    if (resets)
        a.no_argument();
    else
        value = a.value(access_.kind, hint_of(access_));
    if (value.size() > ephemeral_bytes_max) throw_out_of_bound("an ephemeral value is at most 16 KiB");
    say(a.reach(), resets ? std::nullopt : std::optional<bytes_view>(value));
}

void ephemeral_ops::say(void* v, std::optional<bytes_view> value) const {
    if (value && value->size() > ephemeral_bytes_max) throw_out_of_bound("an ephemeral value is at most 16 KiB");
    auto& x = at(v);
    if (!value && x.empty()) return;
    if (x.is_attached() && !x.is_dirty()) x.check_place();
    if (x.touch())
        if (auto log = x.undo()) log->push_back(std::make_unique<old_value>(*this, v));
    value ? void(access_.get(v, *value)) : access_.clear(v);
    x.change_ = ephemeral_body::change::said;
    x.held_ = value.has_value();
}

} // namespace dunlin
