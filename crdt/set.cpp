#include "set.hpp"
#include "type/set_operations.hpp"
#include <boost/json/value.hpp>

namespace dunlin {

set_body::set_body(set_body&& other)
    : field(static_cast<field&&>(other)), size_(std::exchange(other.size_, 0)), rows_(std::move(other.rows_)) {
    set_operations::tell_loops_of_move(*this);
}

set_body::~set_body() { set_operations::leave_to_loops(*this); }

row_loop set_body::begin_loop() const { return set_operations::begin_loop(*this); }

bool set_body::insert_bytes(bytes_view element) {
    if (element.size() > value_bytes_max) throw_out_of_bound("set: an element is at most 1 MiB");
    touch();
    if (!rows_) rows_ = std::make_unique<rows>();
    auto [at, fresh] = rows_->elements.insert_alike(element, [this](auto p) { return shown(p); });
    auto& key = rows_->elements[at].key;
    bool was_in = !fresh && key.mark() != removed;
    if (key.mark() == settled) rows_->changed.push_back(at);
    key.mark(added);
    size_ += !was_in;
    return !was_in;
}

bool set_body::erase_bytes(bytes_view element) {
    if (frozen() && contains_bytes(element)) touch(); // it throws
    bool was_in = false;
    if (rows_)
        rows_->elements.each_alike(element, [&](std::uint32_t at) {
            if (!shown(at)) return;
            touch();
            auto& key = rows_->elements[at].key;
            if (key.mark() == settled) rows_->changed.push_back(at);
            key.mark(removed);
            --size_;
            was_in = true;
        });
    return was_in;
}

std::uint32_t set_body::find_shown(bytes_view element) const {
    constexpr auto none = table<dot_set>::none;
    auto at = rows_ ? rows_->elements.find_alike(element, [this](auto p) { return shown(p); }) : none;
    return at != none && shown(at) ? at : none;
}

bool set_body::contains_bytes(bytes_view element) const {
    return frozen() ? frozen()->find(element) != nullptr : find_shown(element) != table<dot_set>::none;
}

dot set_body::said_by_bytes(bytes_view element) const {
    if (auto const* const row = frozen() ? frozen()->find(element) : nullptr) return row->said;
    dot one;
    if (auto at = find_shown(element); at != table<dot_set>::none)
        rows_->elements[at].payload.each([&](dot d) { one = std::max(one, d); });
    return one;
}

void set_body::clear_all() {
    if (!rows_ || (row_count() == 0 && !rows_->cleared)) return;
    touch();
    rows_->elements.part_from_loops();
    auto fresh = std::make_unique<rows>();
    fresh->cleared = true;
    // `before` keeps the rows from before the first clear of this turn. A second clear can drop the current rows,
    // because their inserts were never sealed and have no dots.
    fresh->before = rows_->cleared ? std::move(rows_->before) : std::move(rows_);
    rows_ = std::move(fresh);
    size_ = 0;
}

class set_ops final : public type_ops {
    using body = set_body;
    using rows = body::rows;
    char element_;
    value_type_test type_;
    bool grows_only_;

    static body& at(void* v) { return *static_cast<body*>(v); }
    static body const& at(void const* v) { return *static_cast<body const*>(v); }

    static void count(body& x) {
        if (x.rows_ && x.rows_->elements.size() == 0) x.rows_.reset();
        x.size_ = x.rows_ ? x.rows_->elements.size() : 0;
    }
    static bool settle(body& x, bool written) {
        count(x);
        x.settle();
        return written;
    }
    /// The rows that hold the dots from before this turn. If this turn has cleared the set, these are the old rows.
    static rows const* settled(body const& x) {
        return x.rows_ && x.rows_->cleared ? x.rows_->before.get() : x.rows_.get();
    }

public:
    set_ops(char letter, char element, value_type_test type)
        : type_ops(std::string{letter, element}, sizeof(set_body)), element_(element), type_(type),
          grows_only_(letter == 'G') {}

    void make(void* v) const override { new (v) made(); }
    void destroy(void* v) const override { static_cast<made*>(v)->~made(); }
    void attach(void* v, header& h, unsigned member) const override { at(v).attach(h, member); }
    bool live(void const* v) const override { return at(v).size_ != 0; }
    bool vacant(void const* v) const override { return !at(v).rows_; }

    bool flush(void* v, delta_writer& f) const override {
        auto& x = at(v);
        if (!x.rows_) return settle(x, false);
        auto& r = *x.rows_;
        auto start = f.out.size();
        removal gone;
        if (r.cleared && !f.erased) collect(v, gone);
        if (f.put_part_of(gone)) return true;
        r.before.reset();
        r.cleared = false;
        std::vector<std::uint32_t> sweep;
        std::uint64_t written = 0;
        // The delta's first number includes the count of elements, so it is filled in at the end. Most turns change few
        // elements, so one byte is reserved for it.
        f.out.u8(0);
        if (!gone.empty()) {
            f.out.u(gone.size());
            f.put(gone);
        }
        std::size_t done = 0;
        for (; done < r.changed.size() && !(written && f.full()); ++done) {
            auto p = r.changed[done];
            r.elements.snapshot.note(r.elements[p].key.view());
            written += one(r.elements[p], f);
            if (r.elements[p].key.mark() == body::removed)
                sweep.push_back(p);
            else
                r.elements[p].key.mark(body::settled);
        }
        f.more = done < r.changed.size();
        drop_positions(r.changed, done);
        if (f.more) {
            // The changes continue in another entry. Deleting rows now would make the positions in `r.changed` wrong.
            // So only clear the dots of the removed rows, which keeps them from being written again.
            for (auto p : sweep) {
                r.elements[p].payload.clear();
                r.changed.push_back(p);
            }
            f.out.patch(start, written * 2 + !gone.empty());
            return true;
        }
        std::sort(sweep.begin(), sweep.end(), std::greater<>());
        for (auto p : sweep) r.elements.erase(p);
        if (!written && gone.empty()) {
            f.out.resize(start);
            return settle(x, false);
        }
        f.out.patch(start, written * 2 + !gone.empty());
        return settle(x, true);
    }
    void rollback(void* v) const override {
        auto& x = at(v);
        if (x.rows_ && x.rows_->cleared) x.rows_ = std::move(x.rows_->before);
        if (x.rows_) {
            auto& r = *x.rows_;
            std::vector<std::uint32_t> sweep;
            for (auto p : r.changed) {
                if (r.elements[p].payload.empty()) sweep.push_back(p);
                r.elements[p].key.mark(body::settled);
            }
            drop_positions(r.changed, r.changed.size());
            std::sort(sweep.begin(), sweep.end(), std::greater<>());
            for (auto p : sweep) r.elements.erase(p);
        }
        settle(x, false);
    }
    std::size_t weigh(void const* v) const override {
        auto r = at(v).rows_.get();
        std::size_t bytes = 16;
        if (!r) return bytes;
        for (auto p : r->changed) bytes += r->elements[p].key.view().size() + 24 + 16 * r->elements[p].payload.size();
        return bytes + (r->cleared ? removal_bytes(*this, v) : 0);
    }
    redo_step redo(void const* v) const override {
        auto const* const r = at(v).rows_.get();
        std::vector<std::pair<std::string, bool>> changes; // the element, and whether it is inserted
        for (std::size_t k = 0; r && k < r->changed.size(); ++k) {
            auto const& key = r->elements[r->changed[k]].key;
            changes.emplace_back(key.view(), key.mark() != body::removed);
        }
        return [this, erases = r && r->cleared, changes = std::move(changes)](void* to) {
            if (erases) erase(to);
            for (auto const& [element, inserts] : changes)
                inserts ? at(to).insert_bytes(element) : at(to).erase_bytes(element);
        };
    }
    void erase(void* v) const override { at(v).clear_all(); }
    void collect(void const* v, removal& r) const override {
        if (auto all = settled(at(v)))
            for (std::uint32_t p = 0; p < all->elements.size(); ++p) all->elements[p].payload.collect(r);
    }

    void check(delta_validator& c) const override {
        auto head = c.in.u();
        if (head == 0) return c.in.fail();
        if (head & 1) {
            auto m = c.in.u();
            if (m == 0) return c.in.fail();
            c.pairs(m);
        }
        for (auto n = head / 2; n && c.in.ok(); --n) {
            auto element = cut_value(c.in, element_);
            if (!c.in.ok() || !check_value(element_, element)) return c.in.fail();
            auto what = c.in.u();
            if (what == 0 || (grows_only_ && what != 1)) return c.in.fail();
            c.pairs(what / 2);
        }
    }
    void join_delta(void* v, delta_reader& a) const override {
        auto& x = at(v);
        auto head = a.in.u();
        if (head & 1) drop(v, a.pairs(a.in.u()));
        if (!x.rows_) x.rows_ = std::make_unique<rows>();
        auto& t = x.rows_->elements;
        t.keys_are(element_);
        for (auto n = head / 2; n && a.in.ok(); --n) {
            auto element = cut_value(a.in, element_);
            auto what = a.in.u();
            x.rows_->elements.snapshot.note(element);
            auto gone = a.pairs(what / 2);
            auto p = what & 1 ? t.insert(element).first : t.find(element);
            if (p == t.none) continue;
            t[p].payload.drop(gone);
            if (what & 1) t[p].payload.put(a.at);
            if (t[p].payload.empty()) t.erase(p);
        }
        count(x);
    }
    void drop(void* v, removal const& r) const override {
        auto& x = at(v);
        if (!x.rows_) return;
        auto& t = x.rows_->elements;
        t.snapshot.forget();
        if (covers_all(r, t))
            x.rows_.reset(); // much faster than erasing each row from the index
        else
            for (auto p = t.size(); p--;) {
                t[p].payload.drop(r);
                if (t[p].payload.empty()) t.erase(p);
            }
        count(x);
    }
    void join(void* v, void const* other, join_context const& j) const override {
        auto& x = at(v);
        if (x.rows_) x.rows_->elements.snapshot.forget();
        auto theirs = other ? at(other).rows_.get() : nullptr;
        if (x.rows_)
            for (auto p = x.rows_->elements.size(); p--;) {
                auto& row = x.rows_->elements[p];
                auto q = theirs ? theirs->elements.find(row.key.view()) : row_none;
                row.payload.join(q == row_none ? nullptr : &theirs->elements[q].payload, j.mine, j.theirs);
                if (row.payload.empty()) x.rows_->elements.erase(p);
            }
        if (theirs)
            for (std::uint32_t q = 0; q < theirs->elements.size(); ++q) {
                auto& row = theirs->elements[q];
                if (x.rows_ && x.rows_->elements.find(row.key.view()) != row_none) continue;
                dot_set d;
                d.join(&row.payload, j.mine, j.theirs);
                if (d.empty()) continue;
                if (!x.rows_) x.rows_ = std::make_unique<rows>();
                x.rows_->elements.keys_are(element_);
                x.rows_->elements[x.rows_->elements.insert(row.key.view()).first].payload = std::move(d);
            }
        count(x);
    }

    void freeze(void const* from, void* to, owner&) const override {
        set_operations::freeze(*this, at(from), at(to), std::identity());
    }
    void each_slot(void const* v, slot_set& s) const override {
        if (at(v).frozen()) return at(v).frozen()->each_slot(s);
        auto r = at(v).rows_.get();
        // Include the rows from before a clear in this turn: the next delta names their writers too.
        for (auto some : {r, r ? r->before.get() : nullptr})
            for (std::uint32_t p = 0; some && p < some->elements.size(); ++p)
                some->elements[p].payload.each([&](dot d) { s.add(d.slot()); });
    }
    void encode(void const* v, state_writer& s) const override {
        if (at(v).frozen()) return at(v).frozen()->encode(element_, false, s);
        auto r = at(v).rows_.get();
        s.out.u(r ? r->elements.size() : 0);
        if (!r) return;
        for (auto p : r->elements.sorted()) {
            put_value(s.out, element_, r->elements[p].key.view());
            s.dots(r->elements[p].payload);
        }
    }
    void decode(void* v, state_reader& l) const override {
        auto& x = at(v);
        auto n = l.in.count(4);
        if (n) {
            x.rows_ = std::make_unique<rows>();
            x.rows_->elements.keys_are(element_);
        }
        std::string last;
        for (std::uint64_t k = 0; k < n && l.in.ok(); ++k) {
            auto element = cut_value(l.in, element_);
            if (!l.in.ok() || !check_value(element_, element) || (k && element <= last)) return l.in.fail();
            last.assign(element);
            auto d = l.dots();
            if (d.empty()) return l.in.fail();
            x.rows_->elements[x.rows_->elements.insert(element).first].payload = std::move(d);
        }
        count(x);
    }

    void to_json(void const* v, boost::json::value& out) const override {
        if (at(v).frozen()) return at(v).frozen()->to_json(element_, out);
        auto& list = out.emplace_array();
        auto r = at(v).rows_.get();
        if (!r) return;
        for (auto p : r->elements.sorted())
            if (r->elements[p].key.mark() != body::removed)
                value_to_json(element_, r->elements[p].key.view(), list.emplace_back(nullptr));
    }
    void apply(applying& a) const override { set_operations::apply<body>(a, element_, type_, grows_only_); }
    std::size_t heap_bytes(void const* v) const override {
        auto r = at(v).rows_.get();
        return r ? sizeof(rows) + r->elements.heap_bytes() + r->changed.capacity() * 4 : 0;
    }

private:
    static constexpr auto row_none = table<dot_set>::none;
    struct made : set_body {};

    /// Writes one changed element. Returns false if there is nothing to write.
    bool one(table<dot_set>::row& row, delta_writer& f) const {
        bool in = row.key.mark() == body::added;
        removal r;
        row.payload.each([&](dot d) {
            // An insert need not name the author's own older dot, because the new dot replaces it.
            if (!in || d.slot() != f.self()) r.add(d);
        });
        if (in)
            row.payload.assign(f.at);
        else if (r.empty())
            return false; // inserted and erased in one turn
        put_value(f.out, element_, row.key.view());
        f.out.u(r.size() * 2 + in);
        f.put(r);
        return true;
    }
    static bool covers_all(removal const& r, table<dot_set> const& t) {
        bool all = true;
        for (auto p = t.size(); all && p--;) t[p].payload.each([&](dot d) { all = all && r.covers(d); });
        return all;
    }
};

std::unique_ptr<type_ops const> make_set_ops(char letter, char element_kind, value_type_test element) {
    return std::make_unique<set_ops>(letter, element_kind, element);
}

void sort_values(std::vector<std::string>& all) { std::ranges::sort(all); }

} // namespace dunlin
