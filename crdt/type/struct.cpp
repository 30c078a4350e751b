#include "struct.hpp"
#include "../bounded_counter.hpp"
#include "../erase_wins.hpp"
#include "../expiry.hpp"
#include "../tree_shape.hpp"
#include "description.hpp"
#include "index_values.hpp"
#include "register_ops.hpp"
#include <ranges>

namespace dunlin {

void add_member(std::vector<struct_ops::member>& to, std::string const& prefix, char const* name, std::size_t offset,
                type_ops const& type, std::size_t size, field_rules const* rules) {
    if (type.size() != size)
        throw_bad_struct("a class derived from a field type has members of its own, which would not be stored: give it "
                         "fields in a struct with DUNLIN_OBJECT instead");
    if (offset > 511 << 10 || to.size() >= 1024) // field::attach has no room for more
        throw_bad_struct("a struct of fields is at most 511 KiB and has at most 1,024 members; split it");
    bool const is_life = &type == &erase_wins::of();
    auto full = is_life ? erase_wins::name() : prefix + name;
    auto const id = field_id(full, type.kind());
    if (!id && !is_life) throw_bad_struct("the field " + full + " has a reserved id; rename it");
    to.push_back({full, id, offset, &type, unsigned(to.size()), rules});
}

struct_ops::struct_ops(std::string name)
    : struct_ops(
          std::move(name), 8, [](void*) {}, [](void*) {}, {}) {}

struct_ops::struct_ops(std::string name, std::size_t size, void (*maker)(void*), void (*destroyer)(void*),
                       std::vector<member> members, std::shared_ptr<field_description const> keys,
                       std::string_view dropped, std::string key_name)
    : type_ops("{" + name + "}", size), name_(std::move(name)), make_(maker), destroy_(destroyer),
      members_(std::move(members)), keys_(std::move(keys)), key_name_(std::move(key_name)),
      checks_new_objects_(keys_ != nullptr) {
    for (auto const word : std::views::split(dropped, ','))
        if (std::string_view const one(word.begin(), word.end()); one.find_first_not_of(' ') != one.npos)
            dropped_.emplace_back(one.substr(one.find_first_not_of(' ')));
    std::sort(members_.begin(), members_.end(), [](auto& a, auto& b) { return a.id < b.id; });
    for (std::size_t k = 1; k < members_.size(); ++k) {
        if (members_[k - 1].id != members_[k].id) continue;
        if (members_[k].name == erase_wins::name())
            throw_bad_struct(name_ + " has erase_wins twice; transactional includes it, so keep only one such member");
        throw_bad_struct("the field " + members_[k].name + " of " + name_ + " has the id of another; rename it");
    }
    // may_end_ covers only the declared members. An undeclared field may be a deadline too, so deadline_ms(), shows()
    // and flush() also check whether the value has undeclared fields.
    may_end_ = false;
    may_forget_ = members_.empty();
    for (auto& m : members_) {
        may_end_ = may_end_ || m.type->may_end();
        may_forget_ = may_forget_ || m.type->may_forget();
        auto const& said = m.description;
        checks_new_objects_ = checks_new_objects_ || (said && (said->is_required || said->value.has_limits()));
        has_secrets_ = has_secrets_ || (said && said->is_secret) || has_secret_inside(*m.type, nullptr);
        bool const had_another_type = m.rules && !m.rules->earlier.empty();
        converts_ = converts_ || had_another_type;
        converts_to_text_ = converts_to_text_ || (had_another_type && m.type->kind() == "A");
    }
    is_plain_ = !may_end_ && !converts_ && !has_lives();
    has_defaults_ = std::ranges::any_of(members_, [](member const& m) { return m.type->has_default(); });
    check_rules();
    if (make_ && !members_.empty()) check_constructor();
    std::uint32_t marks = 0; // the bits in header::dirty of the members that are not purely ephemeral
    for (auto& m : members_) {
        (m.type->ephemerals() == ephemerals_in::all ? ephemeral_marks_ : marks) |= header::bit(m.number);
        if (m.type->ephemerals() != ephemerals_in::nothing) ephemeral_members_ |= bit(m.number);
    }
    ephemeral_marks_ &= ~marks;
    if (ephemeral_members_) ephemerals_in_ = ephemerals_in::some;
}

bool struct_ops::has_layout_of(struct_ops const& other) const {
    auto const is_alike = [](member const& a, member const& b) {
        if (a.id != b.id || a.offset != b.offset || a.rules != b.rules) return false;
        return a.type == b.type || (a.type->nested() && a.type->nested()->has_layout_of(*b.type->nested()));
    };
    return !is_struct() && !other.is_struct() && !checks_new_objects_ && !other.checks_new_objects_ && !has_secrets_ &&
           !other.has_secrets_ && std::ranges::equal(members_, other.members_, is_alike);
}

bool struct_ops::has_value(void const* v, std::uint32_t id) const {
    auto const* const m = find(id);
    if (m && m->type->live(at(v, m->offset))) return true;
    if (auto const* const others = unknown(v))
        for (auto const& one : *others)
            if ((m ? successor_of(one.id) == m : one.id == id) && one.type->live(one.value)) return true;
    return false;
}

bool struct_ops::lacks_first_value(void const* v, member const& m) const {
    if (!has_value(v, m.id)) return true;
    return m.rules && m.rules->is_paired &&
           static_cast<register_ops const*>(m.type)->shown(at(v, m.offset)) == register_ops::zero_of(m.type->kind()[1]);
}

struct_ops::member const* struct_ops::with_number(unsigned number) const {
    auto const found = std::ranges::find(members_, number, &member::number);
    return found == members_.end() ? nullptr : &*found;
}

/// No peer would hear of such a value, and an object would exist under every key.
void struct_ops::check_constructor() const {
    std::vector<std::max_align_t> memory(size() / sizeof(std::max_align_t) + 1);
    make_(memory.data());
    auto const set = std::ranges::find_if(
        members_, [&](member const& m) { return is_life(*m.type) && m.type->live(at(memory.data(), m.offset)); });
    destroy_(memory.data());
    if (set != members_.end())
        throw_bad_struct("the constructor of " + name_ + " sets the field " + set->name +
                         "; give the field a default, or set it in create()");
}

static std::string problem_with_rules(struct_ops const& type, struct_ops::member const& m) {
    auto const& rules = *m.rules;
    auto const& kind = m.type->kind();
    bool const has_string = kind == "Rs" || kind == "Ra";
    if (rules.ignores_case && !(rules.is_unique && has_string)) return " ignores case, so it must be a unique string";
    if (rules.is_searchable && !has_string && kind != "A") return " is searchable, so it must be a string or a text";
    if (rules.is_paired && !index_kind(*m.type)) return " is part of a unique pair, so its values need an order";
    for (auto const& name : rules.partners) {
        auto const other = std::ranges::find(type.members(), name, &struct_ops::member::name);
        if (other == type.members().end() || name == m.name || !other->rules || !other->rules->is_paired)
            return " is unique with '" + name + "', which must be another field, and be declared as paired";
    }
    if (rules.with_target == on_erase::protect && !type.is_transactional())
        return " protects its target. That needs coordination, so both types must be transactional";
    if (rules.is_set && (rules.with_target != on_erase::set_none || rules.is_unique))
        return " is a set, so its only rule can be set_none, which takes an erased target out of it";
    if (rules.with_target != on_erase::set_none || rules.is_set) return {};
    if (kind != "Ra" || m.type->has_default()) return " has set_none, so it must be optional, without another default";
    if ((rules.is_unique || rules.is_paired) && !type.is_transactional())
        return " is unique and has set_none, so its type must be transactional";
    return {};
}

void struct_ops::check_rules() const {
    for (auto const& m : members_) {
        auto const refuse = [&](char const* why) { throw_bad_struct("the field " + m.name + " of " + name_ + why); };
        auto const& kind = m.type->kind();
        if (is_transactional() && (kind == "B" || m.type->ephemerals() != ephemerals_in::nothing ||
                                   (m.type->may_end() && !is_deadline(*m.type))))
            refuse(" is a bounded counter, an ephemeral or a presence, or has elements that expire. These change "
                   "without a transaction, so give them a type that is not transactional");
        if (is_transactional() && kind == "A" && m.rules && !m.rules->earlier.empty())
            refuse(" is a text that was a string. In a transactional type, add a new field and fill it");
        if (has_lives() && kind == "B")
            refuse(" is a bounded_counter, so an erase cannot win: others may hold its rights");
        if (auto const* const below = m.type->nested(); below && (below->has_lives() || below->converts_to_text_))
            refuse(" has elements with erase_wins, or with a text that had another type; only whole objects can");
        if (m.is_guarded() && !has_lives()) refuse(" is unique or has a cascade, so its struct needs erase_wins");
        if (m.is_guarded() && kind[0] != 'R') refuse(" is unique or has a cascade, so it must have one value");
        if (!m.rules) continue;
        if (auto const problem = problem_with_rules(*this, m); !problem.empty()) refuse(problem.c_str());
        for (auto const& was : m.rules->earlier) {
            if (kind[0] != 'R' && kind != "C" && kind != "A")
                refuse(" has an earlier type; only a value, a counter or a text can");
            if (find(field_id(m.name, std::string{'R', was.kind})))
                refuse(" is stored like its earlier type, so it needs no conversion");
        }
    }
}

std::vector<std::pair<std::string, std::string>> struct_ops::own_fields() const {
    std::vector<std::pair<std::string, std::string>> all;
    if (keys_ && keys_->has_sequence) all.emplace_back(sequence_line, "F");
    for (auto const& name : dropped_) all.emplace_back(dropped_line(name), "F");
    for (auto const& m : members_) {
        if (!m.rules) continue;
        if (m.rules->is_unique || m.rules->is_paired) all.emplace_back(unique_line(m.name), "F");
        if (m.rules->has_computed_name()) all.emplace_back(unique_line(m.name + m.rules->name_words()), "F");
        if (m.rules->with_target == on_erase::protect) all.emplace_back(protect_line(m.rules->cascade_from), "F");
        if (m.rules->is_set)
            all.emplace_back(cascade_lines(m.rules->cascade_from) + m.name + "[]", "F");
        else if (!m.rules->cascade_from.empty())
            all.emplace_back(cascade_lines(m.rules->cascade_from) + m.name, "Rs");
        if (!m.rules->earlier.empty() && m.type->kind() == "A") all.emplace_back(seeds_line(m.name), "Ss");
        for (auto const& was : m.rules->earlier) all.emplace_back(was_line(m.name, was.kind, m.type->kind()), "F");
    }
    return all;
}

void* struct_ops::own_field(void* v, kind_registry& kinds, std::string const& name, std::string_view kind) const {
    auto const id = field_id(name, kind);
    if (!kinds.add(name_, name, kind)) throw_bad_struct("the schema has no room for the field " + name);
    auto const& line = *kinds.find(name_, id);
    return unknown(v, true)->make(id, line.name, *line.type);
}

void const* struct_ops::find_own_field(void const* v, std::string const& name, std::string_view kind) {
    auto const* const found = unknown(v) ? unknown(v)->find(field_id(name, kind)) : nullptr;
    return found && found->type->kind() == kind && found->type->live(found->value) ? found->value : nullptr;
}

struct_ops::member const* struct_ops::find(std::uint32_t id) const {
    auto it = std::lower_bound(members_.begin(), members_.end(), id, [](auto& m, auto i) { return m.id < i; });
    return it != members_.end() && it->id == id ? &*it : nullptr;
}

struct_ops::member const& struct_ops::at_offset(std::size_t offset) const {
    for (auto& m : members_)
        if (m.offset == offset) return m;
    throw_bad_struct("touched() or order_by() was given a member that is not listed in DUNLIN_OBJECT");
}

template <class F> void struct_ops::each(void const* v, F f) const {
    for (auto& m : members_) f(*m.type, at(v, m.offset));
    if (auto x = unknown(v))
        for (auto& i : *x) f(*i.type, i.value);
}

void struct_ops::make(void* v) const {
    if (make_) return make_(v);
    for (auto& m : members_) m.type->make(at(v, m.offset));
}

void struct_ops::destroy(void* v) const {
    if (destroy_) return destroy_(v);
    for (auto& m : members_) m.type->destroy(at(v, m.offset));
}

void struct_ops::attach(void* v, header& h, unsigned) const {
    for (auto& m : members_) m.type->attach(at(v, m.offset), h, m.number);
}

bool struct_ops::hides(undeclared_fields const* others) {
    if (!others) return false;
    static auto const erased = field_id(erased_line, "F"), anew = field_id(anew_line, "F");
    auto const is_set = [&](std::uint32_t id) {
        auto const* const found = others->find(id);
        return found && is_own_field(*found->name) && found->type->live(found->value);
    };
    return is_set(erased) && !is_set(anew);
}

bool struct_ops::live(void const* v) const {
    auto const* const others = unknown(v);
    if ((has_lives() && is_ending(v)) || hides(others)) return false;
    auto const is_live = [](type_ops const& p, void const* x) { return is_life(p) && p.live(x); };
    for (auto const& m : members_)
        if (is_live(*m.type, at(v, m.offset))) return true;
    return others && std::ranges::any_of(*others, [&](auto const& one) { return is_live(*one.type, one.value); });
}

bool struct_ops::is_deadline(type_ops const& p) { return &p == &expiry::of(); }

std::int64_t struct_ops::deadline_ms(void const* v, deadline_setters* set_by) const {
    auto first = never_ms;
    if (!may_end_ && !unknown(v)) return first;
    each(v, [&](type_ops const& p, void* x) {
        if (!is_deadline(p)) return;
        if (auto at = p.deadline_ms(x); at < first) {
            first = at;
            if (set_by) {
                set_by->clear();
                p.deadline_ms(x, set_by);
            }
        }
    });
    return first;
}

bool struct_ops::shows(void const* v, std::int64_t now_ms) const {
    if (!may_end_ && !unknown(v)) return live(v);
    if (deadline_ms(v) <= now_ms || (life_in(v) && is_ending(v)) || is_hidden(v)) return false;
    bool any = false;
    each(v, [&](type_ops const& p, void* x) { any = any || (!is_deadline(p) && is_life(p) && p.shows(x, now_ms)); });
    return any;
}

struct_ops::support struct_ops::support_of(void const* v, bool undeclared_may_end) const {
    auto best = support::none;
    if (is_hidden(v)) return best;
    auto const add = [&](type_ops const& p, void const* x, bool may_end) {
        if (best != support::lasting && !is_deadline(p) && is_life(p) && p.live(x))
            best = may_end || p.may_end() ? support::timed : support::lasting;
    };
    for (auto const& m : members_) add(*m.type, at(v, m.offset), false);
    if (auto const* const others = unknown(v))
        for (auto const& i : *others) add(*i.type, i.value, undeclared_may_end && i.type->nested());
    return best;
}

/// Expired elements in an undeclared field are erased by the nodes that declare it. But the search for the first
/// deadline includes them: the row keeps its result, and the program may declare the field later.
void struct_ops::end(void* v, expiry_walk& e) const {
    if (!e.goes_at_ms) return each(v, [&](type_ops const& p, void* x) { p.end(x, e); });
    for (auto& m : members_)
        if (m.type->may_end()) m.type->end(at(v, m.offset), e);
}

void struct_ops::begin_anew(void* v) const {
    erase(v);
    // Erasing the deadline is not enough: a node whose clock has not reached the deadline may write it again. So also
    // write never(), which beats such a write because the greatest deadline wins.
    each(v, [](type_ops const& p, void* x) {
        if (is_deadline(p)) static_cast<expiry*>(x)->never();
    });
}

bool struct_ops::has_begun(void const* v) const {
    if (life_in(v) && is_ending(v)) return false;
    bool any = false;
    each(v, [&](type_ops const& p, void* x) {
        any = any || (is_deadline(p) ? p.deadline_ms(x) != never_ms : is_life(p) && p.live(x));
    });
    return any;
}

bool struct_ops::vacant(void const* v) const {
    bool all = true;
    each(v, [&](type_ops const& p, void* x) { all = all && p.vacant(x); });
    return all;
}

namespace {
/// Writes the id and the delta of a member. Returns false if there is nothing to write.
inline bool flush_member(std::uint32_t id, type_ops const& type, void* x, delta_writer& f) {
    auto before = f.out.size();
    f.out.u32(id);
    f.out.u8(0);
    auto body = f.out.size(), here = f.path.size();
    f.more = false;
    if (type.ephemerals() != ephemerals_in::nothing) f.path.u32(id);
    bool wrote = type.flush(x, f);
    if (wrote)
        f.out.patch(body - 1, f.out.size() - body);
    else
        f.out.resize(before);
    f.path.resize(here);
    return wrote;
}
} // namespace

bool struct_ops::flush(void* v, delta_writer& f) const {
    auto& h = head(v);
    bool erased = h.dirty & header::erased;
    if (auto* const life = erased ? life_in(v) : nullptr; life && life->rare_ && !life->rare_->endings.empty())
        return flush_endings(v, *life, f);
    bool const has_others = unknown(v);
    if (has_others && !erased) erase_other_forms(v);
    if (converts_ && !erased) write_back(v);
    auto start = f.out.size();
    removal gone;
    if (erased && !f.erased) collect(v, gone);
    if (f.put_part_of(gone)) return true;
    f.out.u8(0);
    if (!gone.empty()) {
        f.out.u(gone.size());
        f.put(gone);
    }
    auto below = f.erased;
    f.erased = below || erased;
    std::uint64_t written = 0;
    std::uint32_t left = 0; // the dirty bits of the members that did not fit into this entry
    auto from = f.out.size();
    auto x = erased || h.dirty & header::undeclared_left ? unknown(v) : nullptr;
    auto other = x ? x->begin() : std::vector<undeclared_fields::item>::const_iterator();
    auto one_unknown = [&](undeclared_fields::item const& i) {
        f.more = written && f.full();
        if (!f.more) written += flush_member(i.id, *i.type, i.value, f);
        if (f.more)
            left |= header::undeclared_left;
        else
            i.head().dirty = 0;
    };
    for (auto& m : members_) {
        for (; x && other != x->end() && other->id < m.id; ++other) one_unknown(*other);
        if (!(h.dirty & header::bit(m.number))) continue;
        f.more = written && f.full();
        if (!f.more) written += flush_member(m.id, *m.type, at(v, m.offset), f);
        if (f.more) left |= header::bit(m.number);
    }
    for (; x && other != x->end(); ++other) one_unknown(*other);
    if (x) x->tidy();
    if (!is_plain_ || has_others) {
        if (written && !erased && !f.is_sweep) say_deadline(v, f, from, written);
        if (written && gone.empty()) say_life(v, f, from, written);
        if (!left && unknown(v)) lend_all(v);
    }
    f.erased = below;
    f.more = left;
    h.dirty = left;
    if (!written && gone.empty()) {
        f.out.resize(start);
        return false;
    }
    f.out.patch(start, written * 2 + !gone.empty());
    return true;
}

/// True if these members of a delta only move the rights of bounded counters, which nodes do by themselves. No struct
/// declares both such a counter and a deadline, so only a struct with undeclared fields needs to ask.
bool struct_ops::only_moves_rights(undeclared_fields const& others, bytes_view members) const {
    constexpr std::uint64_t deposits_and_spends = 3; // bits of `parts` (bounded_counter.hpp)
    for (decoder in(members); !in.done();) {
        auto id = in.u32();
        auto m = find(id);
        auto other = std::find_if(others.begin(), others.end(), [&](auto& i) { return i.id == id; });
        auto type = m ? m->type : other != others.end() ? other->type : nullptr;
        if (type != &bounded_counter::of() || decoder(in.bytes()).u() & deposits_and_spends) return false;
    }
    return true;
}

/// Repeats the struct's deadline in the delta that is being written, unless the delta has it already. The delta's
/// members begin at offset `from` of f.out, and stay sorted by id. `written` is their number, and is updated.
void struct_ops::say_deadline(void* v, delta_writer& f, std::size_t from, std::uint64_t& written) const {
    if (auto x = unknown(v); x && only_moves_rights(*x, f.out.view().substr(from))) return;
    std::vector<std::pair<std::uint32_t, void*>> due; // the deadline fields to write; usually only one
    for (auto& m : members_)
        if (is_deadline(*m.type) && m.type->live(at(v, m.offset))) due.emplace_back(m.id, at(v, m.offset));
    if (auto x = unknown(v))
        for (auto& i : *x)
            if (is_deadline(*i.type) && i.type->live(i.value)) due.emplace_back(i.id, i.value);
    for (auto [id, x] : due) {
        decoder in(f.out.view().substr(from));
        auto place = from;
        bool is_said = false;
        while (!in.done()) {
            auto other = in.u32();
            if (other >= id) {
                is_said = other == id;
                break;
            }
            in.bytes();
            place = f.out.size() - in.left();
        }
        if (is_said) continue;
        static_cast<expiry*>(x)->say_again();
        auto end = f.out.size();
        written += flush_member(id, expiry::of(), x, f);
        auto& b = f.out.buffer();
        std::rotate(b.begin() + std::ptrdiff_t(place), b.begin() + std::ptrdiff_t(end), b.end());
    }
}

std::size_t struct_ops::weigh(void const* v) const {
    auto& h = head(const_cast<void*>(v));
    std::size_t bytes = 16;
    if (h.dirty & header::erased) bytes += removal_bytes(*this, v);
    for (auto& m : members_)
        if (is_deadline(*m.type)) bytes += 32 + removal_bytes(*m.type, at(v, m.offset)); // flush rewrites deadlines
    if (converts_)
        for (auto& m : members_)
            if (m.rules && m.type->kind()[0] == 'R') bytes += m.rules->earlier.size() * m.type->weigh(at(v, m.offset));
    each(v, [&](type_ops const& p, void const* x) { bytes += p.weigh(x) + 16; });
    return bytes;
}

void struct_ops::rollback(void* v) const {
    auto& h = head(v);
    bool erased = h.dirty & header::erased;
    for (auto& m : members_)
        if (erased || h.dirty & header::bit(m.number)) m.type->rollback(at(v, m.offset));
    auto x = erased || h.dirty & header::undeclared_left ? unknown(v) : nullptr;
    if (x) x->rollback();
    h.dirty = 0;
}

redo_step struct_ops::redo(void const* v) const {
    auto const dirty = head(v).dirty;
    std::vector<std::pair<std::size_t, redo_step>> changes; // by the offset of the member
    for (auto const& m : members_)
        if (m.id && dirty & header::bit(m.number) &&
            !changes.emplace_back(m.offset, m.type->redo(at(v, m.offset))).second)
            return {};
    return [this, dirty, changes = std::move(changes)](void* to) {
        if (dirty & header::erased) erase(to);
        for (auto const& [offset, change] : changes) change(at(to, offset));
    };
}

void struct_ops::erase(void* v) const {
    auto& h = head(v);
    if (!h.dirty && h.up) h.up->touched(h);
    h.dirty |= header::erased;
    each(v, [](type_ops const& p, void* x) { p.erase(x); });
}

bool struct_ops::may_erase(void const* v) const {
    bool all = true;
    each(v, [&](type_ops const& p, void* x) { all = all && p.may_erase(x); });
    return all;
}

bool struct_ops::holds_sequence(void const* v) const {
    bool any = false;
    each(v, [&](type_ops const& p, void* x) { any = any || p.holds_sequence(x); });
    return any;
}

void struct_ops::collect(void const* v, removal& r) const {
    each(v, [&](type_ops const& p, void* x) { p.collect(x, r); });
}

void struct_ops::check(delta_validator& c) const {
    auto head = c.in.u();
    if (head == 0 || c.depth >= depth_max) return c.in.fail();
    if (head & 1) {
        auto m = c.in.u();
        if (m == 0) return c.in.fail();
        c.pairs(m);
    }
    std::uint64_t least = 0;
    for (auto n = head / 2; n && c.in.ok(); --n) {
        auto id = c.in.u32();
        auto delta = c.in.bytes();
        if (!c.in.ok() || id < least) return c.in.fail();
        least = std::uint64_t(id) + 1;
        auto known = find(id);
        auto line = known || !c.kinds ? nullptr : c.kinds->find(name_, id);
        auto type = known ? known->type : line ? line->type : nullptr;
        // A valid sender puts a field into the schema before it sends deltas of it. So a field that is not in the
        // schema makes the delta invalid.
        if (!type) return c.in.fail();
        decoder in(delta);
        delta_validator inner{in, c.writers, c.number, c.depth + 1, c.kinds, c.seen, c.named};
        type->check(inner);
        if (!in.finished()) return c.in.fail();
    }
}

void struct_ops::join_delta(void* v, delta_reader& a) const {
    decoder look(a.in);
    bool const names_life = !(look.u() & 1) && look.u32() == 0;
    names_life || life_in(v) ? join_delta_of_life(v, a) : join_members(v, a);
}

void struct_ops::join_members(void* v, delta_reader& a) const {
    auto head = a.in.u();
    if (head & 1) drop(v, a.pairs(a.in.u()));
    for (auto n = head / 2; n && a.in.ok(); --n) {
        auto id = a.in.u32();
        decoder in(a.in.bytes());
        delta_reader inner{in, a.slots, a.at, a.stamp, a.self, a.kinds, a.table, a.tombstones, a.settled};
        if (auto m = find(id))
            m->type->join_delta(at(v, m->offset), inner);
        else if (id) {
            auto line = a.kinds->find(name_, id);
            line->type->join_delta(unknown(v, true)->make(id, line->name, *line->type), inner);
        }
    }
    if (auto x = unknown(v)) {
        x->tidy();
        lend_all(v);
    }
}

std::uint64_t struct_ops::touched_in(std::uint32_t dirty) {
    if (dirty & (header::erased | header::undeclared_left)) return all_members;
    auto shared = header::bit(header::shared_bit);
    return dirty & shared ? dirty | (all_members & ~std::uint64_t(shared - 1)) : dirty;
}

std::uint64_t struct_ops::touched_by(bytes_view delta) const {
    decoder in(delta);
    auto head = in.u();
    if (head & 1) return all_members;
    std::uint64_t mask = 0;
    for (auto n = head / 2; n && in.ok(); --n) {
        auto const id = in.u32();
        if (!id && (begins_life(delta) || ends_life(delta))) return all_members;
        auto m = id ? find(id) : nullptr;
        if (!m && converts_) m = successor_of(id);
        in.bytes();
        if (m) mask |= bit(m->number);
    }
    return mask;
}

void struct_ops::drop(void* v, removal const& r) const {
    each(v, [&](type_ops const& p, void* x) { p.drop(x, r); });
    if (auto x = unknown(v)) x->tidy();
    if (converts_ || unknown(v)) lend_all(v);
}

void struct_ops::fold(void* v, folded_runs const& d) const {
    each(v, [&](type_ops const& p, void* x) { p.fold(x, d); });
    if (auto x = unknown(v)) x->tidy();
}

void struct_ops::sweep(void* v, tombstone_walk& w) const {
    each(v, [&](type_ops const& p, void* x) { p.sweep(x, w); });
    if (auto x = unknown(v)) {
        for (auto const& one : *x)
            if (*one.name == origin_line) std::erase(w.with_losers, one.value); // see origins.hpp
        x->tidy();
    }
    if (w.frees_erased_elements && name_.starts_with(tree_shape::name_prefix) && live(v))
        w.trees.push_back(maps_of_tree(v));
}

/// The program may not declare the tree, and its maps are then undeclared fields.
std::array<map_body*, 3> struct_ops::maps_of_tree(void* v) const {
    std::array<map_body*, 3> maps{};
    auto const note = [&](std::string_view name, type_ops const& type, void* field) {
        auto const& kind = type.kind();
        auto const k = name == "edges" && kind == "MsSs" ? 0 : name == "order" && kind == "MsF" ? 1 : 2;
        if (k < 2 || (name == "values" && kind.starts_with("Ms"))) maps[std::size_t(k)] = static_cast<map_body*>(field);
    };
    for (auto const& m : members_) note(m.name, *m.type, at(v, m.offset));
    if (auto const* const x = unknown(v))
        for (auto const& one : *x) note(*one.name, *one.type, one.value);
    return maps;
}

void struct_ops::each_slot(void const* v, slot_set& s) const {
    each(v, [&](type_ops const& p, void* x) { p.each_slot(x, s); });
}

std::size_t struct_ops::heap_bytes(void const* v) const {
    std::size_t n = 0;
    each(v, [&](type_ops const& p, void* x) { n += p.heap_bytes(x); });
    if (auto x = unknown(v))
        for (auto& i : *x) n += sizeof(header) + i.type->size() + sizeof(i) + 16;
    return n;
}

} // namespace dunlin
