// The member itself: its bytes and its marks. What a life does to its struct is in type/struct_lives.cpp.
#include "erase_wins.hpp"
#include "hidden_life.hpp"
#include "type/applying.hpp"
#include <boost/json/value.hpp>

namespace dunlin {

std::string const& erase_wins::name() {
    static auto const* const one = new std::string("dunlin.life"); // objects may outlive static variables
    return *one;
}

erase_wins::erase_wins() = default;
erase_wins::~erase_wins() = default;
erase_wins::erase_wins(erase_wins&& other) // NOLINT(*-noexcept-move-constructor)
    : field(static_cast<field&&>(other)), is_new_(other.is_new_), id_(other.id_), beginning_(other.beginning_),
      rare_(std::move(other.rare_)) {}

erase_wins::rare_parts& erase_wins::rare() {
    if (!rare_) rare_ = std::make_unique<rare_parts>();
    return *rare_;
}

erase_wins::rare_parts const& erase_wins::rare() const {
    static rare_parts const none;
    return rare_ ? *rare_ : none;
}

std::vector<std::uint64_t> erase_wins::all() const {
    std::vector<std::uint64_t> ids{id_};
    for (auto const& one : rare().hidden) ids.insert(ids.begin() + 1, one->id());
    return ids;
}

bool erase_wins::is_barred(std::uint64_t life) const {
    auto const& barred = rare().barred;
    auto const from = std::ranges::lower_bound(barred, life);
    return is_numbered(life) ? std::any_of(from, barred.end(), is_numbered) : from != barred.end() && *from == life;
}

std::uint64_t erase_wins::next_shared() const {
    std::uint64_t next = 0;
    for (auto const life : rare().barred)
        if (!life || is_numbered(life)) next = std::max(first_numbered, life + 2);
    return next;
}

bool erase_wins::is_ending() const { return rare_ && std::ranges::count(rare_->endings, id_, &ending::life) > 0; }

erase_wins::delta erase_wins::delta::read(decoder& in) {
    auto const head = in.u();
    delta made{(head & 1) != 0, in.u64()};
    for (auto n = head / 2; n && in.ok(); --n) {
        auto const life = in.u64();
        auto const bars = in.u8();
        if (bars > 1 || (!life && !bars)) in.fail();
        made.endings.push_back({life, bars != 0});
    }
    if (made.begins && !made.life) in.fail();
    return made;
}

void erase_wins::delta::write(encoder& out) const {
    out.u(endings.size() * 2 + begins);
    out.u64(life);
    for (auto const& one : endings) {
        out.u64(one.life);
        out.u8(one.bars);
    }
}

/// The first number of the member's delta, and 0 if the delta of the struct has none.
static std::uint64_t head_of_life(bytes_view delta) {
    decoder in(delta);
    auto const head = in.u();
    return head >= 2 && !(head & 1) && in.u32() == 0 ? decoder(in.bytes()).u() : 0;
}

bool begins_life(bytes_view delta) { return (head_of_life(delta) & 1) != 0; }
bool ends_life(bytes_view delta) { return head_of_life(delta) >= 2; }

class erase_wins_ops final : public type_ops {
    static erase_wins& at(void* v) { return *static_cast<erase_wins*>(v); }
    static erase_wins const& at(void const* v) { return *static_cast<erase_wins const*>(v); }
    template <class F> static void each_hidden(void const* v, F f) {
        for (auto const& one : at(v).rare().hidden) f(one->type(), one->value());
    }

public:
    erase_wins_ops() : type_ops("I", sizeof(erase_wins)) {}

    void make(void* v) const override { new (v) erase_wins; }
    void destroy(void* v) const override { at(v).~erase_wins(); }
    void attach(void* v, header& h, unsigned member) const override { at(v).attach(h, member); }
    bool live(void const* v) const override { return at(v).id_ && !at(v).is_ending(); }
    bool vacant(void const* v) const override {
        auto const& rare = at(v).rare();
        return !at(v).id_ && rare.hidden.empty() && rare.barred.empty() && rare.endings.empty();
    }

    bool flush(void* v, delta_writer& f) const override {
        auto& x = at(v);
        x.settle();
        if (!std::exchange(x.is_new_, 0)) return false;
        x.beginning_ = f.at;
        erase_wins::delta{true, x.id_}.write(f.out);
        return true;
    }
    std::size_t weigh(void const* v) const override { return 32 + 9 * at(v).rare().endings.size(); }
    void rollback(void* v) const override {
        auto& x = at(v);
        if (std::exchange(x.is_new_, 0)) x.id_ = 0;
        if (x.rare_) x.rare_->endings.clear();
        x.settle();
    }
    void erase(void* v) const override {
        auto& x = at(v);
        x.report();
        if (x.is_ending()) return;
        for (auto const life : x.all()) x.rare().endings.push_back({life, life == 0 || erase_wins::is_numbered(life)});
    }
    void check(delta_validator& c) const override { erase_wins::delta::read(c.in); }

    // The struct does these, because they concern all of its members.
    void collect(void const* /*v*/, removal& /*r*/) const override {}
    void join_delta(void* /*v*/, delta_reader& /*a*/) const override {}
    void drop(void* /*v*/, removal const& /*r*/) const override {}
    void join(void* /*v*/, void const* /*other*/, join_context const& /*j*/) const override {}

    void fold(void* v, folded_runs const& d) const override {
        each_hidden(v, [&](type_ops const& type, void* x) { type.fold(x, d); });
    }
    void each_slot(void const* v, slot_set& s) const override {
        if (at(v).beginning_) s.add(at(v).beginning_.slot());
        each_hidden(v, [&](type_ops const& type, void* x) { type.each_slot(x, s); });
    }
    void freeze(void const* from, void* to, owner& refusing) const override {
        auto const& life = *static_cast<erase_wins const*>(from);
        if (life.rare_) return type_ops::freeze(from, to, refusing);
        static_cast<erase_wins*>(to)->id_ = life.id_;
        static_cast<erase_wins*>(to)->beginning_ = life.beginning_;
    }
    void encode(void const* v, state_writer& s) const override {
        auto const& x = at(v);
        s.out.u64(x.id_);
        if (x.id_) {
            s.name(x.beginning_.slot());
            s.out.u(x.beginning_.number());
        }
        if (s.live_only() || s.is_copy) return;
        s.out.u(x.rare().barred.size());
        for (auto const life : x.rare().barred) s.out.u64(life);
        s.out.u(x.rare().hidden.size());
        each_hidden(v, [&](type_ops const& type, void* one) {
            s.out.u8(0);
            auto const body = s.out.size();
            type.encode(one, s);
            s.out.patch(body - 1, s.out.size() - body);
        });
    }
    void decode(void* v, state_reader& l) const override {
        auto& x = at(v);
        x.id_ = l.in.u64();
        if (x.id_) x.beginning_ = l.one();
        if (l.is_copy) return;
        for (auto n = l.in.count(8); n && l.in.ok(); --n) {
            auto const life = l.in.u64();
            if (!x.rare().barred.empty() && life <= x.rare().barred.back()) return l.in.fail();
            x.rare().barred.push_back(life);
        }
        if (x.id_ && x.is_barred(x.id_)) return l.in.fail();
        for (auto n = l.in.count(2); n && l.in.ok(); --n) decode_hidden(x, l);
    }
    void to_json(void const* /*v*/, boost::json::value& out) const override { out = nullptr; }
    void apply(applying& a) const override { a.fail("only create and erase can change whether an object exists"); }
    std::size_t heap_bytes(void const* v) const override {
        std::size_t n = at(v).rare_ ? sizeof(erase_wins::rare_parts) + 8 * at(v).rare_->barred.capacity() : 0;
        each_hidden(v, [&](type_ops const& type, void* x) { n += type.size() + type.heap_bytes(x) + 128; });
        return n;
    }

private:
    static void decode_hidden(erase_wins& x, state_reader& l) {
        if (!l.within || !x.is_attached()) return l.in.fail();
        auto one = std::make_unique<hidden_life>(*l.within, x.head().up->writer_ids(x.head()));
        decoder in(l.in.bytes());
        state_reader inner{in, l.slots, l.self, l.kinds, l.depth};
        l.within->decode(one->value(), inner);
        auto const* const its = l.within->life_in(one->value());
        auto& hidden = x.rare().hidden;
        bool const is_in_order = one->id() < x.id_ && (hidden.empty() || hidden.back()->id() < one->id());
        bool const is_one_life = (!its || !its->rare_) && !l.within->vacant(one->value());
        if (!in.finished() || !is_in_order || !is_one_life || x.is_barred(one->id())) return l.in.fail();
        hidden.push_back(std::move(one));
    }
};

type_ops const& erase_wins::of() {
    static auto const& one = *new erase_wins_ops;
    return one;
}

} // namespace dunlin
