#include "flag.hpp"
#include "type/applying.hpp"
#include <boost/json/value.hpp>
#include <new>

namespace dunlin {

class flag_ops final : public type_ops {
    static flag& at(void* v) { return *static_cast<flag*>(v); }
    static flag const& at(void const* v) { return *static_cast<flag const*>(v); }

    static bool settle(flag& x, bool written) {
        x.change_ = flag::change::none;
        x.settle();
        return written;
    }

public:
    flag_ops() : type_ops("F", sizeof(flag)) {}

    void make(void* v) const override { new (v) flag; }
    void destroy(void* v) const override { at(v).~flag(); }
    void attach(void* v, header& h, unsigned member) const override { at(v).attach(h, member); }
    bool live(void const* v) const override { return at(v).value(); }
    bool vacant(void const* v) const override { return at(v).dots_.empty() && !at(v).value(); }

    bool flush(void* v, delta_writer& f) const override {
        auto& x = at(v);
        bool on = x.change_ == flag::change::enable;
        if (x.change_ == flag::change::none || (!on && x.dots_.empty())) return settle(x, false);
        removal r;
        if (!f.erased)
            x.dots_.each([&](dot d) {
                // An enable need not name the author's own older dot, because the new dot replaces it.
                if (!on || d.slot() != f.self()) r.add(d);
            });
        bool written = on || !r.empty();
        if (written) {
            f.out.u(r.size() * 2 + on);
            f.put(r);
        }
        x.dots_.clear();
        if (on) x.dots_.assign(f.at);
        return settle(x, written);
    }
    std::size_t weigh(void const* v) const override { return 32 + 16 * at(v).dots_.size(); }
    void rollback(void* v) const override { settle(at(v), false); }
    redo_step redo(void const* v) const override {
        return [how = at(v).change_](void* to) {
            at(to).report();
            at(to).change_ = how;
        };
    }
    void erase(void* v) const override { at(v).disable(); }
    void collect(void const* v, removal& r) const override { at(v).dots_.collect(r); }

    void check(delta_validator& c) const override {
        auto head = c.in.u();
        if (head == 0) return c.in.fail();
        c.pairs(head / 2);
    }
    void join_delta(void* v, delta_reader& a) const override {
        auto head = a.in.u();
        at(v).dots_.drop(a.pairs(head / 2));
        if (head & 1) at(v).dots_.put(a.at);
    }
    void drop(void* v, removal const& r) const override { at(v).dots_.drop(r); }
    void join(void* v, void const* other, join_context const& j) const override {
        at(v).dots_.join(other ? &at(other).dots_ : nullptr, j.mine, j.theirs);
    }
    void each_slot(void const* v, slot_set& s) const override {
        at(v).dots_.each([&](dot d) { s.add(d.slot()); });
    }
    void encode(void const* v, state_writer& s) const override { s.dots(at(v).dots_); }
    void decode(void* v, state_reader& l) const override { at(v).dots_ = l.dots(); }
    void to_json(void const* v, boost::json::value& out) const override { out = at(v).value(); }
    void apply(applying& a) const override {
        auto what = a.choose("a flag", {"set", "enable", "disable"});
        if (what) a.no_argument();
        bool on = what ? what == 1 : a.yes_or_no();
        at(a.reach()) = on;
    }
    std::size_t heap_bytes(void const* v) const override { return at(v).dots_.heap_bytes(); }
};

type_ops const& flag::of() {
    static auto const& one = *new flag_ops;
    return one;
}

} // namespace dunlin
