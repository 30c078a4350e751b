// Writes a register as JSON, and applies the operations that come as JSON (operation.hpp).
#include "../expiry.hpp"
#include "../json/time_text.hpp"
#include "applying.hpp"
#include "register_ops.hpp"
#include <boost/json/value.hpp>

namespace dunlin {

class register_ops::old_value final : public undo_step {
    register_ops const& ops_;
    void* of_;
    std::string bytes_;

public:
    old_value(register_ops const& p, void* of) : ops_(p), of_(of) {
        encoder out;
        ops_.access_.put(of_, out);
        bytes_ = out.take();
    }
    void undo() override { ops_.access_.get(of_, bytes_); }
};

void register_ops::to_json(void const* v, boost::json::value& out) const {
    if (view_ == register_view::siblings) return all_to_json(v, out.emplace_array());
    if (view_ == register_view::expiry && deadline_ms(v, nullptr) == never_ms) return void(out = nullptr);
    auto other = view_ == register_view::presence ? at(v).shown_by_lease() : std::nullopt;
    if (live(v) && is_readable(v))
        value_to_json(access_.kind, other ? std::string(*other) : is_borrowed(at(v)) ? shown(v) : bytes(v), out);
    else
        out = nullptr;
}

void register_ops::announce(void* v, bytes_view value) const {
    write(v, value);
    if (auto& x = at(v); x.is_attached()) x.head().up->announced(x.head());
}

void register_ops::put_announced(void const* v, encoder& out) const {
    auto const other = at(v).shown_by_lease();
    other ? out.raw(*other) : put_shown(v, out);
}

void register_ops::apply(applying& a) const {
    if (view_ == register_view::expiry) return apply_to_expiry(a);
    if (view_ == register_view::presence) {
        a.choose("a presence", {"announce"});
        auto value = argument(a);
        return announce(a.reach(), value);
    }
    bool greatest = view_ == register_view::maximum, least = view_ == register_view::minimum;
    auto write_name = greatest ? "raise" : least ? "lower" : access_.join ? "join" : "set";
    auto type = greatest                           ? "a maximum"
                : least                            ? "a minimum"
                : access_.join                     ? "a joined value"
                : view_ == register_view::siblings ? "a value with siblings"
                                                   : "a value";
    if (a.choose(type, {write_name, "reset"}) == 1) {
        a.no_argument();
        return access_.reset(a.reach());
    }
    auto value = argument(a);
    auto v = a.reach();
    if (!access_.is_declared && a.keeps_members(access_.kind)) value = keeping_members(v, value, a.value_type());
    if (access_.join)
        access_.join(v, value);
    else if ((!greatest && !least) || exceeds(v, value))
        write(v, value);
}

/// Like register_body::write_to, but takes the value as bytes. The register's C++ type must be able to represent that
/// value.
void register_ops::write(void* v, bytes_view value) const {
    auto& x = at(v);
    if (x.touch())
        if (auto log = x.undo()) log->push_back(std::make_unique<old_value>(*this, v));
    access_.get(v, value);
    x.change_ = change::written;
}

std::string register_ops::argument(applying const& a) const {
    auto of = hint_of(access_);
    if (!access_.is_declared && has_length() && access_.kind != 's')
        // The C++ type is unknown, so the present value serves as a sample of the structure.
        of.like = bytes(a.reach());
    auto list = view_ == register_view::siblings && access_.kind != 'y' ? a.argument().if_array() : nullptr;
    // For `siblings`, an array with the single element x stands for the value x.
    return a.value(access_.kind, list && list->size() == 1 ? list->front() : a.argument(), of);
}

/// True if this value would replace the value that a maximum or minimum shows. False for NaN.
bool register_ops::exceeds(void const* v, bytes_view value) const {
    auto shown = bytes(v);
    bool greatest = view_ == register_view::maximum, empty = at(v).holds_nothing();
    if (access_.kind != 'd') return empty || (greatest ? shown < value : value < shown);
    auto mine = bits_double(decoder(shown).u64()), other = bits_double(decoder(value).u64());
    return empty ? other == other : greatest ? mine < other : other < mine;
}

void register_ops::apply_to_expiry(applying& a) const {
    auto what = a.choose("an expiry", {"set", "after", "keep", "never"});
    if (what == 3) a.no_argument();
    bool ends = what != 3 && !(what == 0 && a.argument().is_null());
    auto text = what == 0 ? a.argument().if_string() : nullptr;
    auto at = text ? time_from_text(*text) : std::nullopt;
    auto ms = at ? *at / 1'000'000 : ends ? a.integer() : 0;
    if (ms < 0) a.fail(std::to_string(ms) + " is negative: give milliseconds" + (what ? "" : " since 1970"));
    auto& x = *static_cast<expiry*>(a.reach());
    if (!ends)
        x.never();
    else if (what == 0)
        write(&x, a.value('i', boost::json::value(ms), {}));
    else if (what == 1)
        x(std::chrono::milliseconds(ms));
    else
        x.keep(std::chrono::milliseconds(ms));
}

void register_ops::all_to_json(void const* v, boost::json::array& out) const {
    auto shown = bytes(v);
    for (auto b : at(v).values_of(shown)) value_to_json(access_.kind, b, out.emplace_back(nullptr));
}

} // namespace dunlin
