#include "remove_wins.hpp"
#include "set.hpp"
#include "type/set_operations.hpp"
#include <boost/json/value.hpp>

namespace dunlin {

remove_wins_body::remove_wins_body(remove_wins_body&& other)
    : field(static_cast<field&&>(other)), size_(std::exchange(other.size_, 0)), rows_(std::move(other.rows_)) {
    set_operations::tell_loops_of_move(*this);
}

remove_wins_body::~remove_wins_body() { set_operations::leave_to_loops(*this); }

row_loop remove_wins_body::begin_loop() const { return set_operations::begin_loop(*this); }

bool remove_wins_body::shown(std::uint32_t at) const {
    if (frozen()) return true;
    auto& row = rows_->elements[at];
    return row.key.mark() == settled ? row.payload.in() : row.key.mark() == added;
}

/// Inserts or erases the element, as `to` says. Returns true if the element was in the set before.
bool remove_wins_body::change(bytes_view element, mark to) {
    if (element.size() > value_bytes_max) throw_out_of_bound("set: an element is at most 1 MiB");
    touch();
    if (!rows_) rows_ = std::make_unique<rows>();
    auto at = rows_->elements.insert_alike(element, [this](auto p) { return shown(p); }).first;
    bool was_in = shown(at);
    auto& key = rows_->elements[at].key;
    if (key.mark() == settled) rows_->changed.push_back(at);
    key.mark(to);
    size_ = size_ + (to == added) - was_in;
    return was_in;
}

bool remove_wins_body::erase_bytes(bytes_view element) {
    bool was_in = change(element, removed);
    // The loop is needed because the element may be stored twice, with 0.0 and with -0.0.
    while (was_in && contains_bytes(element)) change(element, removed);
    return was_in;
}

bool remove_wins_body::contains_bytes(bytes_view element) const {
    if (frozen()) return frozen()->find(element);
    if (!rows_) return false;
    auto at = rows_->elements.find_alike(element, [this](auto p) { return shown(p); });
    return at != rows_->elements.none && shown(at);
}

void remove_wins_body::clear_all() {
    for (std::uint32_t at = 0; at < row_count(); ++at)
        if (shown(at)) change(bytes(at), removed);
}

void remove_wins_body::reset() {
    if (!rows_ || (row_count() == 0 && !rows_->forgotten)) return;
    touch();
    rows_->elements.part_from_loops();
    auto fresh = std::make_unique<rows>();
    fresh->forgotten = true;
    // `before` keeps the rows from before the first reset of this turn. A second reset can drop the current rows,
    // because their changes were never sealed and have no dots.
    fresh->before = rows_->forgotten ? std::move(rows_->before) : std::move(rows_);
    rows_ = std::move(fresh);
    size_ = 0;
}

class remove_wins_ops final : public type_ops {
    using body = remove_wins_body;
    using rows = body::rows;
    using dots = body::dots;
    char element_;
    value_type_test type_;
    struct made : body {};
    static constexpr auto row_none = table<dots>::none;

    static body& at(void* v) { return *static_cast<body*>(v); }
    static body const& at(void const* v) { return *static_cast<body const*>(v); }

    static void count(body& x) {
        if (x.rows_ && x.rows_->elements.size() == 0) x.rows_.reset();
        x.size_ = 0;
        for (std::uint32_t p = 0; p < x.row_count(); ++p) x.size_ += x.rows_->elements[p].payload.in();
    }
    static bool settle(body& x, bool written) {
        if (x.rows_ && x.rows_->elements.size() == 0) {
            x.rows_.reset();
            x.size_ = 0;
        }
        x.settle();
        return written;
    }
    static rows const* settled(body const& x) {
        return x.rows_ && x.rows_->forgotten ? x.rows_->before.get() : x.rows_.get();
    }
    template <class F> static void each_row_down(body& x, F f) {
        if (!x.rows_) return;
        auto& t = x.rows_->elements;
        t.snapshot.forget();
        for (auto p = t.size(); p--;) {
            x.size_ -= t[p].payload.in();
            f(t[p]);
            x.size_ += t[p].payload.in();
            if (t[p].payload.empty()) t.erase(p);
        }
        if (t.size() == 0) x.rows_.reset();
    }

public:
    remove_wins_ops(char element, value_type_test type)
        : type_ops(std::string("W") + element, sizeof(body)), element_(element), type_(type) {}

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
        if (r.forgotten && !f.erased) collect(v, gone);
        if (f.put_part_of(gone)) return true;
        r.before.reset();
        r.forgotten = false;
        std::uint64_t written = 0;
        f.out.u8(0);
        if (!gone.empty()) {
            f.out.u(gone.size());
            f.put(gone);
        }
        std::size_t done = 0;
        for (; done < r.changed.size() && !(written && f.full()); ++done, ++written) {
            auto& row = r.elements[r.changed[done]];
            r.elements.snapshot.note(row.key.view());
            one(row, f);
        }
        f.more = done < r.changed.size();
        drop_positions(r.changed, done);
        if (!written && gone.empty()) {
            f.out.resize(start);
            return settle(x, false);
        }
        f.out.patch(start, written * 2 + !gone.empty());
        return f.more || settle(x, true);
    }
    void rollback(void* v) const override {
        auto& x = at(v);
        if (x.rows_ && x.rows_->forgotten) x.rows_ = std::move(x.rows_->before);
        if (x.rows_) {
            auto& r = *x.rows_;
            for (auto p : r.changed) r.elements[p].key.mark(body::settled);
            std::sort(r.changed.begin(), r.changed.end(), std::greater<>());
            for (auto p : r.changed)
                if (r.elements[p].payload.empty()) r.elements.erase(p);
            drop_positions(r.changed, r.changed.size());
        }
        count(x);
        settle(x, false);
    }
    std::size_t weigh(void const* v) const override {
        auto r = at(v).rows_.get();
        std::size_t bytes = 16;
        if (!r) return bytes;
        for (auto p : r->changed) {
            auto& row = r->elements[p];
            bytes += row.key.view().size() + 24 + 16 * (row.payload.inserts.size() + row.payload.erases.size());
        }
        return bytes + (r->forgotten ? removal_bytes(*this, v) : 0);
    }
    redo_step redo(void const* v) const override {
        auto const* const r = at(v).rows_.get();
        std::vector<std::pair<std::string, bool>> changes; // the element, and whether it is inserted
        for (std::size_t k = 0; r && k < r->changed.size(); ++k) {
            auto const& key = r->elements[r->changed[k]].key;
            changes.emplace_back(key.view(), key.mark() != body::removed);
        }
        return [this, erases = r && r->forgotten, changes = std::move(changes)](void* to) {
            if (erases) erase(to);
            for (auto const& [element, inserts] : changes)
                inserts ? at(to).insert_bytes(element) : at(to).erase_bytes(element);
        };
    }
    void erase(void* v) const override { at(v).reset(); }
    void collect(void const* v, removal& r) const override {
        if (auto all = settled(at(v)))
            for (std::uint32_t p = 0; p < all->elements.size(); ++p)
                all->elements[p].payload.each([&](dot d) { r.add(d); });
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
            c.pairs(c.in.u() / 2);
        }
    }
    void join_delta(void* v, delta_reader& a) const override {
        auto& x = at(v);
        auto head = a.in.u();
        if (head & 1) drop(v, a.pairs(a.in.u()));
        if (!x.rows_ && head / 2) x.rows_ = std::make_unique<rows>();
        if (x.rows_) x.rows_->elements.keys_are(element_);
        for (auto n = head / 2; n && a.in.ok(); --n) {
            auto element = cut_value(a.in, element_);
            auto what = a.in.u();
            x.rows_->elements.snapshot.note(element);
            auto gone = a.pairs(what / 2);
            // The change replaces the author's older dot. If a malicious delta names an element twice, this also
            // removes the dot of its first change, so that the dot is never both an insert and an erase.
            gone.add(a.at);
            auto& d = x.rows_->elements[x.rows_->elements.insert(element).first].payload;
            x.size_ -= d.in();
            d.drop(gone);
            (what & 1 ? d.inserts : d.erases).put(a.at);
            x.size_ += d.in();
        }
    }
    void drop(void* v, removal const& r) const override {
        each_row_down(at(v), [&](auto& row) { row.payload.drop(r); });
    }
    void join(void* v, void const* other, join_context const& j) const override {
        auto& x = at(v);
        auto theirs = other ? at(other).rows_.get() : nullptr;
        auto both = [&](dots& mine, dots const* of_them) {
            mine.inserts.join(of_them ? &of_them->inserts : nullptr, j.mine, j.theirs);
            mine.erases.join(of_them ? &of_them->erases : nullptr, j.mine, j.theirs);
        };
        each_row_down(x, [&](auto& row) {
            auto q = theirs ? theirs->elements.find(row.key.view()) : row_none;
            both(row.payload, q == row_none ? nullptr : &theirs->elements[q].payload);
        });
        for (std::uint32_t q = 0; theirs && q < theirs->elements.size(); ++q) {
            auto& row = theirs->elements[q];
            if (x.rows_ && x.rows_->elements.find(row.key.view()) != row_none) continue;
            dots d;
            both(d, &row.payload);
            if (d.empty()) continue;
            if (!x.rows_) x.rows_ = std::make_unique<rows>();
            x.rows_->elements.keys_are(element_);
            x.size_ += d.in();
            x.rows_->elements[x.rows_->elements.insert(row.key.view()).first].payload = std::move(d);
        }
    }

    void freeze(void const* from, void* to, owner&) const override {
        set_operations::freeze(*this, at(from), at(to), &dots::inserts);
    }
    void each_slot(void const* v, slot_set& s) const override {
        if (at(v).frozen()) return at(v).frozen()->each_slot(s);
        auto r = at(v).rows_.get();
        // Include the rows from before a reset in this turn: the next delta names their writers too.
        for (auto some : {r, r ? r->before.get() : nullptr})
            for (std::uint32_t p = 0; some && p < some->elements.size(); ++p)
                some->elements[p].payload.each([&](dot d) { s.add(d.slot()); });
    }
    void encode(void const* v, state_writer& s) const override {
        if (at(v).frozen()) return at(v).frozen()->encode(element_, true, s);
        auto r = at(v).rows_.get();
        auto start = s.out.size();
        s.out.u8(0);
        std::uint64_t n = 0;
        if (r)
            for (auto p : r->elements.sorted()) {
                auto& row = r->elements[p];
                if (s.live_only() && !row.payload.in()) continue;
                put_value(s.out, element_, row.key.view());
                s.dots(row.payload.inserts);
                if (!s.live_only()) s.dots(row.payload.erases);
                ++n;
            }
        s.out.patch(start, n);
    }
    void decode(void* v, state_reader& l) const override {
        auto& x = at(v);
        auto n = l.in.count(5);
        if (n) {
            x.rows_ = std::make_unique<rows>();
            x.rows_->elements.keys_are(element_);
        }
        std::string last;
        for (std::uint64_t k = 0; k < n && l.in.ok(); ++k) {
            auto element = cut_value(l.in, element_);
            if (!l.in.ok() || !check_value(element_, element) || (k && element <= last)) return l.in.fail();
            last.assign(element);
            dots d;
            d.inserts = l.dots();
            d.erases = l.dots();
            if (d.empty()) return l.in.fail();
            x.size_ += d.in();
            x.rows_->elements[x.rows_->elements.insert(element).first].payload = std::move(d);
        }
    }

    void to_json(void const* v, boost::json::value& out) const override {
        if (at(v).frozen()) return at(v).frozen()->to_json(element_, out);
        auto& list = out.emplace_array();
        auto& x = at(v);
        if (!x.rows_) return;
        for (auto p : x.rows_->elements.sorted())
            if (x.shown(p)) value_to_json(element_, x.bytes(p), list.emplace_back(nullptr));
    }
    void apply(applying& a) const override { set_operations::apply<body>(a, element_, type_, false); }
    std::size_t heap_bytes(void const* v) const override {
        auto r = at(v).rows_.get();
        return r ? sizeof(rows) + r->elements.heap_bytes() + r->changed.capacity() * 4 : 0;
    }

private:
    void one(table<dots>::row& row, delta_writer& f) const {
        bool in = row.key.mark() == body::added;
        removal r;
        row.payload.each([&](dot d) {
            // The delta need not name the author's own older dot, because the new dot replaces it.
            if (d.slot() != f.self()) r.add(d);
        });
        row.payload.inserts.clear();
        row.payload.erases.clear();
        (in ? row.payload.inserts : row.payload.erases).assign(f.at);
        row.key.mark(body::settled);
        put_value(f.out, element_, row.key.view());
        f.out.u(r.size() * 2 + in);
        f.put(r);
    }
};

std::unique_ptr<type_ops const> make_remove_wins_ops(char element_kind, value_type_test element) {
    return std::make_unique<remove_wins_ops>(element_kind, element);
}

} // namespace dunlin
