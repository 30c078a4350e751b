#include "list.hpp"
#include "list_elements.hpp"
#include "sequence/difference.hpp"
#include "type/applying.hpp"
#include "type/kept_members.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <charconv>
#include <map>
#include <set>

namespace dunlin {

namespace {
std::string list_problem(std::size_t at, std::size_t count, std::size_t size) {
    if (at <= size && count <= size - at) return {};
    auto number = [](std::size_t n) { return std::to_string(n); };
    if (count > 1)
        return "the list has no " + number(count) + " elements from position " + number(at) + " on: it has " +
               number(size) + " in all";
    if (at == ~std::size_t(0)) return "the list is empty, so it has no last element"; // `at` was size() - 1
    return "the list has no position " + number(at) + ": its size is " + number(size) + ", and positions begin at 0";
}
} // namespace

list_body::list_body() = default;
list_body::~list_body() { drop_elements(); }
list_body::list_body(list_body&& other) : field(static_cast<field&&>(other)), elements_(std::move(other.elements_)) {
    if (elements_) elements_->list = this;
}

void list_body::drop_elements() {
    if (elements_ && elements_->list == this && elements_->is_shared()) elements_->leave_list(owner_of_erased());
    elements_.reset();
}

void list_body::check_position(std::size_t at, std::size_t count) const {
    if (at <= size() && count <= size() - at) [[likely]]
        return;
    throw boost::system::system_error(crdt_errc::out_of_bound, list_problem(at, count, size()));
}

std::size_t list_body::size() const { return elements_ ? elements_->size() : 0; }

void list_body::erase(std::size_t at, std::size_t count) {
    check_position(at, count);
    if (count == 0) return;
    touch();
    elements_->changing().erase(at, count);
}

void list_body::move(std::size_t from, std::size_t to) {
    check_position(from, 1);
    check_position(to, 1);
    if (from == to) return;
    touch();
    elements_->changing().move(from, to);
}

void list_body::insert_cells(std::size_t at, std::span<sequence::cell const> cells, char kind, type_ops const* child) {
    check_position(at, 0);
    if (cells.empty()) return;
    touch();
    if (!elements_) elements_ = new elements(*this, kind, child);
    elements_->changing().insert(at, cells);
}

namespace {
/// Which places of a row are taken, and how many before each (a Fenwick tree).
class taken_places {
    std::vector<std::ptrdiff_t> sums_;

public:
    explicit taken_places(std::size_t size) : sums_(size + 1) {}
    void add(std::size_t place, std::ptrdiff_t count) {
        for (++place; place < sums_.size(); place += place & -place) sums_[place] += count;
    }
    std::size_t before(std::size_t place) const {
        std::ptrdiff_t sum = 0;
        for (; place; place &= place - 1) sum += sums_[place];
        return std::size_t(sum);
    }
};
} // namespace

/// A value that leaves one place and appears at another is moved. Inserted anew, it would double if two nodes sort.
void list_body::replace_values(std::size_t at, std::size_t count, std::span<std::string const> values, char kind) {
    check_position(at, count);
    std::vector<std::string_view> before;
    for (std::size_t k = 0; k < count; ++k) before.push_back(bytes(at + k));
    std::vector<std::string_view> const after(values.begin(), values.end());
    auto const changes = sequence::difference(before, after);

    // Each old element has a place. The new values of a change have theirs behind its old elements.
    taken_places taken(count + after.size());
    std::multimap<std::string, std::size_t, std::less<>> leaving;
    std::size_t old = 0, added = 0;
    for (auto const& one : changes) {
        for (; old < one.to; ++old) {
            taken.add(old + added, 1);
            if (old >= one.from) leaving.emplace(before[old], old + added);
        }
        added += one.new_to - one.new_from;
    }
    added = 0;
    for (auto const& one : changes) {
        for (auto k = one.new_from; k < one.new_to;) {
            auto const place = one.to + added;
            std::vector<sequence::cell> cells;
            for (; k < one.new_to && !leaving.contains(after[k]); ++k) cells.emplace_back(after[k]);
            insert_cells(at + taken.before(place), cells, kind, nullptr);
            if (cells.empty()) {
                auto const source = leaving.extract(leaving.lower_bound(after[k++])).mapped();
                taken.add(source, -1);
                move(at + taken.before(source), at + taken.before(place));
            }
            auto const filled = std::max<std::size_t>(cells.size(), 1);
            taken.add(place, std::ptrdiff_t(filled));
            added += filled;
        }
    }
    std::vector<std::size_t> gone;
    for (auto const& one : leaving) gone.push_back(taken.before(one.second));
    std::ranges::sort(gone);
    for (auto end = gone.size(), first = end; end; end = first) {
        for (first = end - 1; first && gone[first - 1] + 1 == gone[first];) --first;
        erase(at + gone[first], end - first);
    }
}

void list_body::set_bytes(std::size_t at, bytes_view value) {
    check_position(at, 1);
    auto const whole = elements_->kind == 'v' ? with_kept_members('v', bytes(at), value) : std::string();
    touch();
    elements_->changing().set(at, whole.empty() ? value : whole);
}

bytes_view list_body::bytes(std::size_t at) const { return elements_->value_at(at); }
void const* list_body::child(std::size_t at) const { return elements_->child_at(at, false); }
void* list_body::make_child(std::size_t at) { return elements_->child_at(at, true); }

// ---- loops

sequence::loop list_body::loop(std::size_t from, std::size_t to) const { return {elements_.get(), from, to}; }

void list_body::follow(sequence::loop& of, loan_ptr& before, std::size_t at) {
    auto const size = static_cast<elements const&>(*of.content).size();
    if (at >= size) throw boost::system::system_error(crdt_errc::out_of_bound, list_problem(at, 1, size));
    if (of.lent->is_old) before = of.lent;
    of.lent.reset(); // so the next change copies only one leaf
    of = {of.content.get(), at, at + 1};
}

/// Null if the list has changed since the loop began, or has no such position.
static list_body::elements* unchanged_elements(sequence::loop const& of, std::size_t at) {
    auto* const all = static_cast<list_body::elements*>(of.content.get());
    return all && !of.lent->is_old && at < all->size() ? all : nullptr;
}

bytes_view list_body::bytes_in(sequence::loop const& of, std::size_t at) {
    if (auto const* const all = unchanged_elements(of, at)) return all->value_at(at);
    if (!of.lent || !of.lent->is_old || at < of.lent->from || at >= of.lent->to)
        throw_out_of_bound("this iterator is outside of the elements that its list had when it was made");
    return of.lent->kept->values[at - of.lent->from];
}

void* list_body::child_in(sequence::loop const& of, std::size_t at, bool makes) {
    auto* const all = unchanged_elements(of, at);
    return all ? all->child_at(at, makes) : const_cast<char*>(bytes_in(of, at).data());
}

// ---- cursors --------------------------------------------------------------------------------------------------------

list_cursor list_body::cursor(std::size_t at) const {
    check_position(at, 0);
    list_cursor c;
    if (at == size()) return c;
    elements::reading const locked(elements_.get());
    auto unit = elements_->order().at(std::uint32_t(at));
    elements_->order().keep_new_ids();
    auto r = elements_->find(unit);
    std::tie(c.author_, c.n_) = elements_->order().name(r ? r->element : unit);
    if (!c.author_) {
        if (!elements_->next_entry) elements_->next_entry = std::make_shared<dot>();
        c.next_entry_ = elements_->next_entry;
    }
    c.at_end_ = false;
    return c;
}

std::optional<std::size_t> list_body::position(list_cursor const& c) const {
    if (c.at_end_) return size();
    if (!elements_ || (!c.author() && c.next_entry_ != elements_->next_entry)) return {}; // the insert was undone
    elements::reading const locked(elements_.get());
    auto unit = elements_->order().find(c.author(), c.n_);
    return unit ? elements_->position(*unit) : std::nullopt;
}

list_body::version list_body::seen() const { return elements_ ? elements_->order().seen() : version(); }

// ---- operations -----------------------------------------------------------------------------------------------------

class list_ops final : public type_ops {
    using elements = list_body::elements;
    char kind_;
    type_ops const* child_;
    value_type_test type_;
    struct made : list_body {};

    static list_body& at(void* v) { return *static_cast<list_body*>(v); }
    static elements const* in(void const* v) { return static_cast<list_body const*>(v)->elements_.get(); }
    elements& make_in(void* v) const {
        auto& all = at(v).elements_;
        if (!all) all = new elements(at(v), kind_, child_);
        return *all;
    }
    elements& change_in(void* v) const {
        make_in(v).frozen.reset();
        return make_in(v).changing();
    }
    static void free_if_vacant(void* v) {
        if (in(v) && in(v)->is_unused()) at(v).drop_elements();
    }

public:
    list_ops(char kind, type_ops const* child, value_type_test type)
        : type_ops("L" + (child ? child->kind() : std::string(1, kind)), sizeof(list_body),
                   child && child->ephemerals() != ephemerals_in::nothing ? ephemerals_in::some
                                                                          : ephemerals_in::nothing),
          kind_(kind), child_(child), type_(type) {}

    static std::size_t marker_bytes(void const* v) { return in(v) ? in(v)->marker_bytes() : 0; }

    struct_ops const* nested() const override { return child_ ? child_->nested() : nullptr; }
    void make(void* v) const override { new (v) made; }
    void destroy(void* v) const override { static_cast<made*>(v)->~made(); }
    void attach(void* v, header& h, unsigned member) const override { at(v).attach(h, member); }
    bool live(void const* v) const override { return in(v) && in(v)->size() != 0; }
    bool vacant(void const* v) const override { return !in(v) || in(v)->is_vacant(); }
    /// True if the elements can expire. A list shows expired elements until they are erased. So, unlike a map, it does
    /// not override type_ops::shows(), which would hide them.
    bool may_end() const override { return child_ && child_->may_end(); }
    void end(void* v, expiry_walk& e) const override {
        if (in(v) && (may_end() || (!e.goes_at_ms && nested())) && at(v).is_attached()) at(v).elements_->end(e);
    }

    ephemeral_ops const* ephemeral_at(decoder& below, unsigned depth) const override {
        return child_ && depth < depth_max ? elements::ephemeral_at(below, depth, *child_) : nullptr;
    }
    bool holds_ephemeral(void const* v) const override {
        elements::reading const locked(in(v));
        return ephemerals() != ephemerals_in::nothing && in(v) && in(v)->holds_ephemeral();
    }
    void show(void* v, showing const& s) const override {
        make_in(v).show(s);
        free_if_vacant(v);
    }
    void drop_ephemerals(void* v) const override {
        if (holds_ephemeral(v)) at(v).elements_->drop_ephemerals();
    }
    void copy_ephemerals(void const* from, void* to) const override {
        if (holds_ephemeral(from)) make_in(to).copy_ephemerals(*in(from));
        free_if_vacant(to);
    }

    bool flush(void* v, delta_writer& f) const override {
        f.more = false;
        if (in(v)) at(v).elements_->frozen.reset();
        bool written = in(v) && at(v).elements_->flush(f);
        if (f.more) return true;
        free_if_vacant(v);
        at(v).settle();
        return written;
    }
    std::size_t weigh(void const* v) const override { return in(v) ? in(v)->weigh() : 0; }
    void rollback(void* v) const override {
        if (in(v)) at(v).elements_->changing().rollback();
        free_if_vacant(v);
        at(v).settle();
    }
    /// An element after a turn.
    struct wanted_element {
        list_cursor name;
        std::string value{};
        redo_step change{}; // null if its field is unchanged
    };
    redo_step redo(void const* v) const override {
        auto const& x = *static_cast<list_body const*>(v);
        std::vector<wanted_element> all;
        for (std::size_t k = 0; k < x.size(); ++k) {
            auto& one = all.emplace_back(wanted_element{x.cursor(k)});
            if (!child_) one.value = x.bytes(k);
            auto const* const field = child_ ? x.child(k) : nullptr;
            if (!field || !static_cast<header const*>(field)[-1].dirty) continue;
            one.change = child_->redo(field);
            if (!one.change) return {};
        }
        return [this, all = std::move(all), after = x.seen()](void* to) { arrange(at(to), all, after); };
    }
    /// The elements that stay keep their names, so that the concurrent changes of other nodes find them.
    void arrange(list_body& x, std::vector<wanted_element> const& all, list_body::version const& after) const {
        auto const edits = x.seen().edits_to(after);
        std::set<list_cursor::name> added;
        for (auto const& one : all) added.insert(one.name.element());
        for (auto k = x.size(); k--;)
            if (!added.erase(x.cursor(k).element())) x.erase(k);
        for (auto const& edit : edits) {
            auto place = edit.at ? x.position(all[edit.at - 1].name).value_or(0) + 1 : 0; // behind one that has stayed
            for (auto const& one : std::span(all).subspan(edit.at, edit.inserted)) {
                if (added.contains(one.name.element())) {
                    auto const cell = child_ ? sequence::cell() : sequence::cell(bytes_view(one.value));
                    x.insert_cells(place, {&cell, 1}, kind_, child_);
                } else {
                    auto const from = x.position(one.name).value_or(place);
                    place -= from < place;
                    x.move(from, place);
                }
                ++place;
            }
        }
        for (std::size_t k = 0; auto const& one : all) {
            if (!child_ && x.bytes(k) != one.value) x.set_bytes(k, one.value);
            if (one.change) one.change(x.make_child(k));
            ++k;
        }
    }
    void erase(void* v) const override { at(v).clear(); }
    // Adds no dots to the removal, because the list's own delta names the erased elements.
    void collect(void const*, removal&) const override {}

    void check(delta_validator& c) const override { elements::check_delta(c, kind_, child_); }
    void join_delta(void* v, delta_reader& a) const override {
        change_in(v).join_delta(a);
        free_if_vacant(v);
    }
    void drop(void*, removal const&) const override {}
    void join(void* v, void const* other, join_context const& j) const override {
        list_body nothing;
        if (other && in(other))
            change_in(v).join(*in(other), j);
        else if (in(v)) // the other node may have freed the whole list (sequence/freed.hpp)
            change_in(v).join(elements(nothing, kind_, child_), j);
        free_if_vacant(v);
    }

    void fold(void* v, folded_runs const& d) const override {
        if (in(v) && child_) at(v).elements_->fold(d);
    }
    void sweep(void* v, tombstone_walk& w) const override {
        if (in(v) && w.frees_erased_elements) at(v).elements_->free_erased(w);
        if (in(v) && child_) at(v).elements_->sweep(w);
    }

    bool holds_sequence(void const* v) const override { return !static_cast<list_body const*>(v)->empty(); }
    bool may_forget() const override { return true; }

    void freeze(void const* from, void* to, owner& refusing) const override {
        elements::reading const locked(in(from));
        if (vacant(from)) return;
        if (in(from)->has_changed()) return copy_field(*this, from, to);
        auto const& list = *static_cast<list_body const*>(from);
        auto const now_ms = may_end() && list.is_attached() ? list.head().up->now_ms(list.head()) : 0;
        auto& last = list.elements_->frozen;
        auto* const shared = static_cast<elements*>(last.get());
        if (shared && shared->advance_to(now_ms)) return void(at(to).elements_ = shared);
        auto& copy = make_in(to);
        copy.copy_for_reading(*in(from), refusing);
        last = copy.share(refusing, now_ms) ? &copy : nullptr;
    }
    void each_slot(void const* v, slot_set& s) const override {
        elements::reading const locked(in(v));
        if (in(v)) in(v)->each_slot(s);
    }
    /// As if a further author had inserted them, so that no cursor finds a wrong element.
    void encode_values(elements const& of, state_writer& s) const {
        list_body fresh;
        for (std::size_t k = 0; k < of.size(); ++k) {
            sequence::cell const one(of.value_at(k));
            fresh.insert_cells(k, {&one, 1}, kind_, nullptr);
        }
        dot last;
        for (auto const& one : of.order().authors())
            if (one.first.number() > last.number()) last = one.first;
        encoder unused;
        entry_writers named;
        named.begin(last.slot());
        delta_writer sealing(unused, named, dot(last.slot(), last.number() + 1), 0);
        if (!fresh.empty()) flush(&fresh, sealing);
        encode(&fresh, s);
    }
    void encode(void const* v, state_writer& s) const override {
        elements::reading const locked(in(v));
        if (in(v)) return in(v)->lacks_history ? encode_values(*in(v), s) : in(v)->encode(s);
        list_body nothing;
        elements(nothing, kind_, child_).encode(s);
    }
    void decode(void* v, state_reader& l) const override {
        if (!make_in(v).decode_values(l)) make_in(v).decode(l);
        if (l.is_copy) make_in(v).mark_as_copy();
        free_if_vacant(v);
    }

    void to_json(void const* v, boost::json::value& out) const override {
        auto& all = out.emplace_array();
        if (!live(v)) return;
        elements::reading const locked(in(v));
        auto& x = *in(v);
        if (kind_)
            for (std::size_t at = 0; at < x.size(); ++at)
                value_to_json(kind_, x.value_at(at), all.emplace_back(nullptr));
        else
            x.each(0, x.size(), [&](sequence::unit_id unit, sequence::cell const&) {
                child_to_json(x.find(unit), all.emplace_back(nullptr));
            });
    }
    void apply(applying& a) const override;
    std::size_t heap_bytes(void const* v) const override { return in(v) ? in(v)->heap_bytes() : 0; }

private:
    void child_to_json(list_body::record const* r, boost::json::value& out) const {
        if (r && r->child) return child_->to_json(r->child_value(), out);
        std::unique_ptr<void, void (*)(void*)> block(::operator new(sizeof(header) + child_->size()),
                                                     [](void* p) { ::operator delete(p); });
        auto h = new (block.get()) header;
        child_->make(h + 1);
        child_->to_json(h + 1, out);
        child_->destroy(h + 1);
    }
    static void check_position(applying const& a, std::size_t at, std::size_t count, list_body const& list) {
        if (auto problem = list_problem(at, count, list.size()); !problem.empty()) a.fail(problem);
    }
    /// Returns the members with these names from the argument, a JSON object. Fails unless it has exactly these
    /// members.
    static std::vector<boost::json::value const*> members(applying const& a, std::initializer_list<char const*> names,
                                                          char const* form) {
        auto o = a.argument().if_object();
        std::vector<boost::json::value const*> all;
        for (auto name : names)
            if (auto one = o ? o->if_contains(name) : nullptr) all.push_back(one);
        if (!o || o->size() != names.size() || all.size() != names.size())
            a.fail(std::string("the value must look like ") + form + ", not " + short_json(a.argument()));
        return all;
    }
    void apply_below(applying& a) const;
    std::string value_of(applying const& a, boost::json::value const& from) const {
        return a.value(kind_, from, hint_of(type_));
    }
    void insert(list_body& list, std::size_t position, std::string const& value) const {
        auto content = kind_ ? sequence::cell(bytes_view(value)) : sequence::cell();
        list.insert_cells(position, {&content, 1}, kind_, child_);
    }
};

/// Applies an operation to one element. The next part of the path is the position of that element.
void list_ops::apply_below(applying& a) const {
    auto& name = a.next();
    std::size_t position = 0;
    auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), position);
    if (error != std::errc() || end != name.data() + name.size())
        a.fail(short_json(boost::json::string(name)) + " is not a position in a list: the first one is 0");
    std::string value;
    if (kind_) {
        a.choose("an element of a list", {"set"});
        value = value_of(a, a.argument());
    }
    auto list = [&a, position](void* v) -> list_body& {
        check_position(a, position, 1, at(v));
        return at(v);
    };
    if (kind_) return list(a.reach()).set_bytes(position, value);
    a.go_on([list, position](void* v) { return list(v).make_child(position); });
    child_->apply(a);
}

void list_ops::apply(applying& a) const {
    if (!a.at_end()) return apply_below(a);
    enum { push_back, insert_at, erase_at, move_to, clear };
    switch (a.choose("a list", {"push_back", "insert", "erase", "move", "clear"})) {
    case push_back: {
        if (!kind_) a.no_argument();
        auto value = kind_ ? value_of(a, a.argument()) : std::string();
        auto& list = at(a.reach());
        return insert(list, list.size(), value);
    }
    case insert_at: {
        auto o = kind_ ? members(a, {"at", "value"}, R"({"at":2,"value":"x"})") : std::vector{&a.argument()};
        auto position = a.position(*o[0]);
        auto value = kind_ ? value_of(a, *o[1]) : std::string();
        auto& list = at(a.reach());
        check_position(a, position, 0, list);
        return insert(list, position, value);
    }
    case erase_at: {
        bool many = a.argument().is_object();
        auto o = many ? members(a, {"at", "count"}, R"({"at":2,"count":3})") : std::vector{&a.argument()};
        auto position = a.position(*o[0]), count = many ? a.position(*o[1]) : 1;
        auto& list = at(a.reach());
        check_position(a, position, count, list);
        return list.erase(position, count);
    }
    case move_to: {
        auto o = members(a, {"from", "to"}, R"({"from":2,"to":0})");
        auto from = a.position(*o[0]), to = a.position(*o[1]);
        auto& list = at(a.reach());
        check_position(a, from, 1, list);
        check_position(a, to, 1, list);
        return list.move(from, to);
    }
    case clear:
        a.no_argument();
        at(a.reach()).clear();
    }
}

std::unique_ptr<type_ops const> make_list_ops(char kind, type_ops const* child, value_type_test element) {
    return std::make_unique<list_ops>(kind, child, element);
}

std::size_t marker_bytes(type_ops const& type, void const* field) {
    return type.kind()[0] == 'L' ? list_ops::marker_bytes(field) : 0;
}

} // namespace dunlin
