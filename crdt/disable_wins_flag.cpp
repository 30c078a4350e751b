#include "disable_wins_flag.hpp"
#include "type/applying.hpp"
#include <boost/json/value.hpp>
#include <new>

namespace dunlin {

class disable_wins_flag_ops final : public type_ops {
    using body = disable_wins_flag;
    using change = body::change;

    static body& at(void* v) { return *static_cast<body*>(v); }
    static body const& at(void const* v) { return *static_cast<body const*>(v); }

    static bool settle(body& x, bool written) {
        x.change_ = change::none;
        x.settle();
        return written;
    }
    template <class F> static void each(body const& x, F f) {
        x.enables_.each(f);
        x.disables_.each(f);
    }

public:
    disable_wins_flag_ops() : type_ops("D", sizeof(body)) {}

    void make(void* v) const override { new (v) body; }
    void destroy(void* v) const override { at(v).~body(); }
    void attach(void* v, header& h, unsigned member) const override { at(v).attach(h, member); }
    bool live(void const* v) const override { return at(v).value(); }
    bool vacant(void const* v) const override {
        auto& x = at(v);
        if (x.change_ == change::disable || x.change_ == change::enable) return false;
        return x.enables_.empty() && x.disables_.empty();
    }

    bool flush(void* v, delta_writer& f) const override {
        auto& x = at(v);
        if (x.change_ == change::none) return settle(x, false);
        bool forget = x.change_ == change::forget;
        removal r;
        if (!f.erased)
            each(x, [&](dot d) {
                // Only a reset must name the author's own older dot. In other cases, the new dot replaces it.
                if (forget || d.slot() != f.self()) r.add(d);
            });
        bool written = !forget || !r.empty();
        if (written) {
            f.out.u(r.size() * 3 + (forget ? 0 : unsigned(x.change_)));
            f.put(r);
        }
        x.enables_.clear();
        x.disables_.clear();
        if (!forget) (x.change_ == change::enable ? x.enables_ : x.disables_).assign(f.at);
        return settle(x, written);
    }
    std::size_t weigh(void const* v) const override {
        return 32 + 16 * (at(v).enables_.size() + at(v).disables_.size());
    }
    void rollback(void* v) const override { settle(at(v), false); }
    redo_step redo(void const* v) const override {
        return [how = at(v).change_](void* to) {
            at(to).report();
            at(to).change_ = how;
        };
    }
    void erase(void* v) const override { at(v).reset(); }
    void collect(void const* v, removal& r) const override {
        each(at(v), [&](dot d) { r.add(d); });
    }

    void check(delta_validator& c) const override {
        auto head = c.in.u();
        if (head == 0) return c.in.fail();
        c.pairs(head / 3);
    }
    void join_delta(void* v, delta_reader& a) const override {
        auto& x = at(v);
        auto head = a.in.u();
        auto r = a.pairs(head / 3);
        // An enable or a disable replaces the author's older dot. If a malicious entry changes this flag twice, this
        // also removes the dot of its first change, so that the dot is never in both sets.
        if (head % 3) r.add(a.at);
        drop(v, r);
        if (head % 3) (head % 3 == 2 ? x.enables_ : x.disables_).put(a.at);
    }
    void drop(void* v, removal const& r) const override {
        at(v).enables_.drop(r);
        at(v).disables_.drop(r);
    }
    void join(void* v, void const* other, join_context const& j) const override {
        at(v).enables_.join(other ? &at(other).enables_ : nullptr, j.mine, j.theirs);
        at(v).disables_.join(other ? &at(other).disables_ : nullptr, j.mine, j.theirs);
    }
    void each_slot(void const* v, slot_set& s) const override {
        each(at(v), [&](dot d) { s.add(d.slot()); });
    }
    void encode(void const* v, state_writer& s) const override {
        s.dots(at(v).enables_);
        if (!s.live_only()) s.dots(at(v).disables_);
    }
    void decode(void* v, state_reader& l) const override {
        at(v).enables_ = l.dots();
        at(v).disables_ = l.dots();
    }
    void to_json(void const* v, boost::json::value& out) const override { out = at(v).value(); }
    void apply(applying& a) const override {
        auto what = a.choose("a flag", {"set", "enable", "disable", "reset"});
        if (what) a.no_argument();
        bool on = what ? what == 1 : a.yes_or_no();
        auto& x = at(a.reach());
        if (what == 3)
            x.reset();
        else
            x = on;
    }
    std::size_t heap_bytes(void const* v) const override {
        return at(v).enables_.heap_bytes() + at(v).disables_.heap_bytes();
    }
};

type_ops const& disable_wins_flag::of() {
    static auto const& one = *new disable_wins_flag_ops;
    return one;
}

} // namespace dunlin
