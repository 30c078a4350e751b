// The lives of a struct (erase_wins.hpp). Its own members hold the life with the greatest id.
//
// The member erase_wins may be an undeclared field, and is freed when it is vacant. So no pointer to it is kept across
// a join of members.
#include "../hidden_life.hpp"

namespace dunlin {

namespace {
version_vector const& nothing_seen() {
    static version_vector const none;
    return none;
}

/// Of several beginnings of a shared life, all nodes keep the same one.
void keep_least(dot& kept, dot other, header& of) {
    auto const* const table = of.up->writer_ids(of);
    auto const rank = [&](dot d) { return std::pair(table->id(d.slot()), d.number()); };
    if (table && rank(other) < rank(kept)) kept = other;
}

void skip_members(delta_reader& a) {
    auto const first = a.in.u();
    if (first & 1) a.pairs(a.in.u());
    for (auto n = first / 2; n && a.in.ok(); --n) {
        a.in.u32();
        a.in.bytes();
    }
}
} // namespace

erase_wins* struct_ops::undeclared_life(void const* v) {
    auto const* const others = unknown(v);
    auto const* const found = others ? others->find(0) : nullptr;
    return found ? static_cast<erase_wins*>(found->value) : nullptr;
}

erase_wins& struct_ops::make_life(void* v) const {
    if (auto* const life = life_in(v)) return *life;
    return *static_cast<erase_wins*>(unknown(v, true)->make(0, erase_wins::name(), erase_wins::of()));
}

bool struct_ops::is_ending(void const* v) const { return life_in(v)->is_ending(); }

bool struct_ops::is_blank(void const* v) const {
    auto const* const life = life_in(v);
    if (life && life->id_) return false;
    bool const declared =
        std::ranges::all_of(members_, [&](auto& m) { return !m.id || m.type->vacant(at(v, m.offset)); });
    auto const* const others = unknown(v);
    return declared &&
           (!others || std::ranges::all_of(*others, [](auto& i) { return !i.id || i.type->vacant(i.value); }));
}

void* struct_ops::find_life(void const* v, std::uint64_t id) const {
    auto const* const life = life_in(v);
    if (life && life->is_barred(id)) return nullptr;
    if ((life ? life->id_ : 0) == id) return const_cast<void*>(v);
    if (life)
        for (auto const& one : life->rare().hidden)
            if (one->id() == id) return one->value();
    return nullptr;
}

// ---- changes of this node

void struct_ops::begin_life(void* v, std::uint64_t id) const {
    require(id && is_blank(v), "a life was begun in a struct that has content");
    auto& life = make_life(v);
    life.report();
    life.id_ = id;
    life.is_new_ = 1;
}

void struct_ops::bar_life(void* v, std::uint64_t id) const {
    auto& life = make_life(v);
    life.report();
    head(v).dirty |= header::erased;
    life.rare().endings.push_back({id, true});
}

/// The delta has only the endings, because the other changes of the turn belong to a life that ends.
bool struct_ops::flush_endings(void* v, erase_wins& life, delta_writer& f) const {
    erase_wins::delta made{false, 0, std::exchange(life.rare().endings, {})};
    auto const unseen = std::exchange(life.is_new_, 0) ? life.id_ : 0; // no other node knows of it
    life.settle();
    if (auto const* const others = unknown(v))
        for (auto const& i : *others) i.head().dirty = 0;
    head(v).dirty = 0;
    for (auto const& one : made.endings) end_life(v, one.life, one.bars);
    show_greatest(v);
    f.more = false;
    std::erase_if(made.endings, [&](auto const& one) { return unseen && one.life == unseen && !one.bars; });
    if (made.endings.empty()) return false;
    encoder part;
    made.write(part);
    f.out.u(2);
    f.out.u32(0);
    f.out.bytes(part.view());
    return true;
}

/// Puts the life before the members of the delta that is being written, unless they begin it.
void struct_ops::say_life(void const* v, delta_writer& f, std::size_t from, std::uint64_t& written) const {
    auto const* const life = life_in(v);
    if (!life || !life->id_ || decoder(f.out.view().substr(from)).u32() == 0) return;
    encoder part;
    part.u32(0);
    part.u8(9);
    erase_wins::delta{false, life->id_}.write(part);
    f.out.buffer().insert(from, part.view());
    ++written;
}

// ---- the set of lives

void struct_ops::wipe(void* v) const {
    for (auto const& m : members_) {
        if (!m.id) continue;
        m.type->destroy(at(v, m.offset));
        m.type->make(at(v, m.offset));
        m.type->attach(at(v, m.offset), head(v), m.number);
    }
    if (auto* const others = unknown(v)) others->keep_only(0);
    auto& life = make_life(v);
    life.id_ = 0;
    life.beginning_ = dot();
}

/// `to` must be blank.
void struct_ops::copy_life(void* to, void const* from) const {
    join_members(to, from, {nothing_seen(), nothing_seen(), writers::none, head(to).up->writer_ids(head(to))});
    auto const* const theirs = life_in(from);
    if (!theirs || !theirs->id_) return;
    auto& mine = make_life(to);
    mine.id_ = theirs->id_;
    mine.beginning_ = theirs->beginning_;
}

void* struct_ops::add_hidden(void* v, std::uint64_t id, dot beginning) const {
    auto one = std::make_unique<hidden_life>(*this, head(v).up->writer_ids(head(v)));
    if (id) {
        auto& its = make_life(one->value());
        its.id_ = id;
        its.beginning_ = beginning;
    }
    auto& hidden = make_life(v).rare().hidden;
    auto const place = std::ranges::find_if(hidden, [&](auto const& other) { return other->id() > id; });
    return (*hidden.insert(place, std::move(one)))->value();
}

/// Makes an empty life, unless it is there or barred.
void struct_ops::add_life(void* v, std::uint64_t id, dot beginning) const {
    if (auto* const known = find_life(v, id)) {
        if (erase_wins::is_numbered(id)) keep_least(life_in(known)->beginning_, beginning, head(v));
        return;
    }
    if (make_life(v).is_barred(id)) return;
    auto const shown = make_life(v).id_;
    if (id < shown) return void(add_hidden(v, id, beginning));
    if (!is_blank(v)) {
        copy_life(add_hidden(v, shown, make_life(v).beginning_), v);
        wipe(v);
    }
    auto& life = make_life(v);
    life.id_ = id;
    life.beginning_ = beginning;
}

/// Call show_greatest() afterwards.
void struct_ops::end_life(void* v, std::uint64_t id, bool bars) const {
    auto& life = make_life(v);
    bool const is_numbered = erase_wins::is_numbered(id);
    auto const ends = [&](auto other) {
        return other == id || (is_numbered && erase_wins::is_numbered(other) && other < id);
    };
    if (ends(life.id_)) wipe(v);
    if (life.rare_) std::erase_if(life.rare_->hidden, [&](auto const& one) { return ends(one->id()); });
    if (!(bars || is_numbered) || life.is_barred(id)) return;
    auto& barred = life.rare().barred;
    std::erase_if(barred, ends);
    barred.insert(std::ranges::upper_bound(barred, id), id);
}

void struct_ops::show_greatest(void* v) const {
    if (auto* const life = life_in(v); life && life->rare_) {
        auto& rare = *life->rare_;
        std::erase_if(rare.hidden, [&](auto const& one) { return vacant(one->value()); });
        std::unique_ptr<hidden_life> next;
        if (!life->id_ && !rare.hidden.empty()) {
            next = std::move(rare.hidden.back());
            rare.hidden.pop_back();
        }
        if (rare.hidden.empty() && rare.barred.empty()) life->rare_.reset();
        if (next) copy_life(v, next->value());
    }
    if (auto* const others = unknown(v)) others->tidy();
}

// ---- changes of other nodes

void struct_ops::join_delta_of_life(void* v, delta_reader& a) const {
    decoder look(a.in);
    auto const first = look.u();
    erase_wins::delta said;
    for (auto n = first & 1 ? 2 * look.u() : 0; n; --n) look.u(); // a removal (origins.hpp)
    if (first >= 2 && look.u32() == 0) {
        decoder part(look.bytes());
        said = erase_wins::delta::read(part);
    }
    for (auto const& one : said.endings) end_life(v, one.life, one.bars);
    if (!said.endings.empty()) show_greatest(v);
    if (said.begins || (!said.life && said.endings.empty())) add_life(v, said.life, a.at);
    auto* const its = find_life(v, said.life);
    its ? join_members(its, a) : skip_members(a);
    show_greatest(v);
}

void struct_ops::join_lives(void* v, void const* other, join_context const& j) const {
    auto const beginning_of = [this](void const* one) { return life_in(one) ? life_in(one)->beginning_ : dot(); };
    auto const lives_in = [this](void const* one) {
        return one && life_in(one) ? life_in(one)->all() : std::vector<std::uint64_t>(one ? 1 : 0);
    };
    auto const theirs_of = [&](std::uint64_t id) { return other ? find_life(other, id) : nullptr; };
    if (auto const* const theirs = other ? life_in(other) : nullptr)
        for (auto const id : theirs->rare().barred) end_life(v, id, true);
    for (auto const id : lives_in(v))
        if (id && !theirs_of(id) && j.theirs.covers(beginning_of(find_life(v, id)))) end_life(v, id, false);
    show_greatest(v);
    for (auto const id : lives_in(other)) // the greatest first: a greater life would replace a life 0 that is empty
        if (auto const* const one = theirs_of(id);
            one && (!id || find_life(v, id) || !j.mine.covers(beginning_of(one))))
            add_life(v, id, beginning_of(one));
    for (auto const id : lives_in(v))
        if (auto* const mine = find_life(v, id)) join_members(mine, theirs_of(id), j);
    show_greatest(v);
}

} // namespace dunlin
