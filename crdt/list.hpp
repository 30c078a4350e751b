// type: kind L
// List: holds values or fields in an order that people choose, as in a playlist, the stops of a tour or a to-do list.
// It is a list CRDT whose elements can be moved.
//
// Concurrent  If two nodes insert at the same place, their elements are not interleaved. If two nodes move or set the
//             same element, the later change wins, and the element is never duplicated. If one node erases an element
//             that another node moves, sets or changes, the element stays, with all its content.
//
// A sequence of units holds the order and the inserted values. An element is identified by its first unit. All other
// data of the element is in a record (list_elements.hpp): where it was moved to, which value was set, its field, and
// the changes that keep it alive. An erase names the changes that it has seen; the element is erased when no change is
// left. A move inserts a new unit for the element and erases the unit where the element was shown before.
//
// An erased value is freed at once. A field that was erased, and a value that had been set or moved, stay until a
// purge, because a node that has not seen the erase may still change them.
//
// An element with a deadline (expiry.hpp) that has passed keeps its position until it is erased by an ordinary erase.
// If it were hidden, the positions of all others would change by themselves, at different times on different nodes.
// Ephemerals belong to their element wherever it is moved (list_ephemerals.cpp).
//
// A delta and a state are encoded as follows (notation: bytes/codec.hpp). Both have the sequence, and then n records:
//   delta   := u 4 * n + 2 * edits + removes | [removes: u m, m x {u writer, u number}] | [edits: sequence/body.hpp]
//              | n x {id, u how, [how & moved: id of its new unit, version] [how & set: version, bytes value]
//              [how & changed: delta of the field]}
//   state   := sequence/state.hpp | u n, n x {id, u how, dots, [moved: id, version] [set: version, bytes value]
//              [changed: state of the field]}, by id
// `how` is a sum of flags that say what has happened to the element: 1 moved, 2 set, 4 changed, 8 erased.
// `id` names a unit by its author (a writer and an entry number) and its n. A single 0 stands for the author of the
// previous id. In a delta, the entry number 0 means this entry:
//   id      := (u 0, or u writer + 1, u number) | i n minus the n of the previous id
// `version` orders the moves, or the sets, of one element. A single 0 means that there was none:
//   version := u count + 1 | in a delta: i the entry's stamp minus the version's; in a state: u the version's stamp
//
// Size    A list takes 16 bytes, and 28 per element. A value longer than 15 bytes adds its size, and a record adds
//         about 200 bytes.
// Cost    insert, erase, move, set and [ ] are O(log n), or O(1) next to the previous access. A delta has 6 to 20 bytes
//         and the value.
// Bounds  one writer can insert 2^30 elements, and a list can hold 2^30 in total.
// Errors  out_of_bound for a position that is not there, and for a value above 1 MiB.
// Source  The Art of the Fugue (sequence/body.hpp). Moves by a register for each element: Kleppmann, Moving Elements in
//         List CRDTs, 2020 (PaPoC).
#pragma once
#include "bytes/value.hpp"
#include "object.hpp"
#include "sequence/cell.hpp"
#include "sequence/shared.hpp"
#include "sequence/version.hpp"
#include <iterator>
#include <memory>
#include <optional>
#include <span>

namespace dunlin {

/// Stands in for std::ranges::input_range. Its header, <ranges>, would make every user's source file slower to compile.
template <class Range>
concept readable_range = std::input_iterator<decltype(std::ranges::begin(std::declval<Range&>()))>;

/// A place in a list that stays beside its element, also when others insert, erase or move.
class list_cursor {
    friend class list_body;
    dot author_; // the first entry of the element's author in this list
    /// Used instead of author_ if the author's first entry was not sealed yet. Sealing stores that entry's dot here.
    std::shared_ptr<dot const> next_entry_;
    std::uint32_t n_ = 0;
    bool at_end_ = true;

    dot author() const { return next_entry_ ? *next_entry_ : author_; }

public:
    list_cursor() = default;
    /// The name of the element on all nodes: the first entry of its author in the list, and its number. The entry is
    /// known when the turn that inserted the element has ended.
    using name = std::pair<dot, std::uint32_t>;
    explicit list_cursor(name of) : author_(of.first), n_(of.second), at_end_(false) {}
    name element() const { return {author(), n_}; }

    bool operator==(list_cursor const& other) const {
        bool is_same_author = author() ? author() == other.author() : next_entry_ == other.next_entry_;
        return at_end_ == other.at_end_ && n_ == other.n_ && is_same_author;
    }
};

/// A list whose values are bytes. list_ops works on it; list<T> adds the C++ type.
class list_body : public field {
    friend class list_ops;
    friend struct turn_marks;
    template <class> friend class list_range;

public:
    struct record;
    class elements;

    std::size_t size() const;
    bool empty() const { return size() == 0; }
    /// Erases `count` elements from `at` on.
    void erase(std::size_t at, std::size_t count = 1);
    void clear() { erase(0, size()); }
    /// Moves the element at position `from`, so that it is at position `to` afterwards.
    void move(std::size_t from, std::size_t to);

    /// Returns a cursor for the element at this position. If `at` is size(), the cursor stands for the end of the list.
    list_cursor cursor(std::size_t at) const;
    /// Returns the current position of the element or, if it was erased, the position where it was. Returns nullopt if
    /// that place is no longer known.
    std::optional<std::size_t> position(list_cursor const& c) const;

    /// Records which elements a user has seen, in 12 bytes for each group of elements that were inserted together.
    using version = sequence::version;
    /// At position `at`, `erased` elements were replaced by `inserted` others.
    using edit = sequence::edit;
    version seen() const;
    /// The edits since `v`, from left to right. A move is an erase and an insert. A change inside an element does not
    /// count as an edit.
    std::vector<edit> edits_since(version const& v) const { return v.edits_to(seen()); }

protected:
    list_body();
    list_body(list_body&& other);
    ~list_body();

    /// `kind` is the kind of the values. If the elements are fields, `child` is their type and `kind` is 0.
    void insert_cells(std::size_t at, std::span<sequence::cell const> cells, char kind, type_ops const* child);
    /// Gives these `count` elements of a list of values the new values. Those that both have stay the same elements.
    void replace_values(std::size_t at, std::size_t count, std::span<std::string const> values, char kind);
    void set_bytes(std::size_t at, bytes_view value);
    /// The encoded value of the element at this position. Valid until the next change.
    bytes_view bytes(std::size_t at) const;
    /// In a list of fields: the field at this position, or null if nothing was ever written to it.
    void const* child(std::size_t at) const;
    void* make_child(std::size_t at);
    void check_position(std::size_t at, std::size_t count) const;
    /// The same for an iterator. They throw out_of_bound.
    sequence::loop loop(std::size_t from, std::size_t to) const;
    /// Lets the iterator see what is at this position now.
    static void follow(sequence::loop& of, loan_ptr& before, std::size_t at);
    static bytes_view bytes_in(sequence::loop const& of, std::size_t at);
    static void* child_in(sequence::loop const& of, std::size_t at, bool makes);

private:
    boost::intrusive_ptr<elements> elements_; // null: nothing was ever written

    void drop_elements();
};
static_assert(sizeof(list_body) == 16);

/// For a list of values, `kind` is their kind and `child` is null.
std::unique_ptr<type_ops const> make_list_ops(char kind, type_ops const* child, value_type_test element = {});
/// The memory of a changed list of values that consists mostly of markers. 0 for all other fields.
std::size_t marker_bytes(type_ops const& type, void const* field);

/// Elements of a list by their positions. It has those that the list had when the range was made, also if they are
/// moved or erased later. Views and references last as long as the range or one of its iterators.
template <class List> class list_range {
    sequence::loop of_;
    std::size_t from_ = 0, to_ = 0;

public:
    class iterator {
        mutable sequence::loop of_;
        mutable loan_ptr before_; // for what it has given last
        mutable bool follows_ = false;
        std::size_t at_ = 0;

        /// A loop that asks for end() again after a change means the list as it is then.
        std::size_t beside(iterator const& other) const {
            if (of_.lent != other.of_.lent && of_.lent && of_.lent->is_old) follows_ = true;
            return at_;
        }

    public:
        using value_type = typename List::value_type;
        using difference_type = std::ptrdiff_t;
        iterator() = default;
        iterator(sequence::loop of, std::size_t at) : of_(std::move(of)), at_(at) {}
        decltype(auto) operator*() const { return (*this)[0]; }
        decltype(auto) operator[](difference_type n) const {
            if (follows_) list_body::follow(of_, before_, at_ + std::size_t(n));
            return List::template read<List>(of_, at_ + std::size_t(n));
        }
        iterator& operator+=(difference_type n) {
            at_ += std::size_t(n);
            return *this;
        }
        iterator& operator-=(difference_type n) { return *this += -n; }
        iterator& operator++() { return *this += 1; }
        iterator& operator--() { return *this += -1; }
        iterator operator++(int) {
            auto before = *this;
            ++*this;
            return before;
        }
        iterator operator--(int) {
            auto before = *this;
            --*this;
            return before;
        }
        friend iterator operator+(iterator i, difference_type n) { return i += n; }
        friend iterator operator+(difference_type n, iterator i) { return i += n; }
        friend iterator operator-(iterator i, difference_type n) { return i -= n; }
        friend difference_type operator-(iterator const& x, iterator const& y) {
            return difference_type(x.beside(y) - y.beside(x));
        }
        friend bool operator==(iterator const& x, iterator const& y) { return x.beside(y) == y.beside(x); }
        friend auto operator<=>(iterator const& x, iterator const& y) { return x.beside(y) <=> y.beside(x); }
    };
    list_range() = default;
    list_range(List& of, std::size_t from, std::size_t to) : of_(of.loop(from, to)), from_(from), to_(to) {}
    iterator begin() const { return {of_, from_}; }
    iterator end() const { return {of_, to_}; }
    std::size_t size() const { return to_ - from_; }
    bool empty() const { return from_ == to_; }
};

/// The functions that lists of values and lists of fields share.
template <class List> class list_reading : public list_body {
    List& self() { return static_cast<List&>(*this); }
    List const& self() const { return static_cast<List const&>(*this); }

public:
    list_range<List const> range(std::size_t from, std::size_t to) const {
        check_position(from, to - from);
        return {self(), from, to};
    }
    /// The last n elements, or all if there are fewer.
    list_range<List const> last(std::size_t n) const { return {self(), size() - std::min(n, size()), size()}; }
    auto begin() const { return typename list_range<List const>::iterator(loop(0, size()), 0); }
    auto end() const { return typename list_range<List const>::iterator(loop(0, size()), size()); }
    decltype(auto) operator[](std::size_t at) { return self().at(at); }
    decltype(auto) operator[](std::size_t at) const { return self().at(at); }
    decltype(auto) front() { return self().at(0); }
    decltype(auto) front() const { return self().at(0); }
    decltype(auto) back() { return self().at(size() - 1); }
    decltype(auto) back() const { return self().at(size() - 1); }
};

template <class T>
concept field_or_struct = std::derived_from<T, field> || described<T>;

/// A list of values: list<std::string>, list<int>, list<color>.
template <class T> class list : public list_reading<list<T>> {
    template <class> friend class list_range;
    static constexpr char kind = value_codec<checked<T>>::kind;

public:
    using value_type = T;
    using argument = std::conditional_t<std::same_as<T, std::string>, std::string_view, T const&>;

    /// An element that can be assigned: l[3] = "x".
    class reference {
        list* of_;
        std::size_t at_;
        field_anchor anchor_;

    public:
        reference(list& of, std::size_t at) : of_(&of), at_(at), anchor_(of) {}
        reference(reference const&) = default;
        static constexpr bool is_handle = true;
        T value() const {
            anchor_.require();
            return std::as_const(*of_)[at_];
        }
        operator T() const { return value(); }
        reference const& operator=(argument x) const {
            anchor_.require();
            of_->set(at_, x);
            return *this;
        }
        reference const& operator=(reference const& other) const { return *this = other.value(); }
        friend bool operator==(reference const& x, T const& y) { return x.value() == y; }
        template <text_stream Out>
        requires requires(Out& out, T const& x) { out << x; }
        friend std::basic_ostream<char, typename Out::traits_type>& operator<<(Out& out, reference const& x) {
            return out << x.value();
        }
    };

    list() = default;
    list(list&&) = default;

    reference at(std::size_t at) {
        this->check_position(at, 1);
        return {*this, at};
    }
    T at(std::size_t at) const {
        this->check_position(at, 1);
        return T(view_of(this->bytes(at)));
    }
    void set(std::size_t at, argument x) {
        with_bytes(x, [&](bytes_view b) { this->set_bytes(at, b); });
    }
    void insert(std::size_t at, argument x) {
        with_bytes(x, [&](bytes_view b) {
            sequence::cell one(b);
            this->insert_cells(at, {&one, 1}, kind, nullptr);
        });
    }
    void push_back(argument x) { insert(this->size(), x); }
    /// Inserts all values together, so that concurrent inserts cannot come between them.
    template <readable_range Range> void insert_all(std::size_t at, Range const& many) {
        std::vector<std::string> bytes;
        for (auto const& x : many) with_bytes(x, [&](bytes_view b) { bytes.emplace_back(b); });
        std::vector<sequence::cell> cells;
        for (auto& b : bytes) cells.emplace_back(bytes_view(b));
        this->insert_cells(at, cells, kind, nullptr);
    }
    /// Replaces `count` elements by these values. It erases and inserts only what differs, so that the concurrent edits
    /// of others stay.
    template <readable_range Range> void replace(std::size_t at, std::size_t count, Range const& many) {
        std::vector<std::string> bytes;
        for (auto const& x : many) with_bytes(x, [&](bytes_view b) { bytes.emplace_back(b); });
        this->replace_values(at, count, bytes, kind);
    }

    static type_ops const& of() {
        static auto const& one = *new auto(make_list_ops(kind, nullptr, value_type_test::of<T>()));
        return *one;
    }

private:
    static typename value_codec<T>::view view_of(bytes_view bytes) {
        typename value_codec<T>::view x{};
        value_codec<T>::get(bytes, x);
        return x;
    }
    template <class> static auto read(sequence::loop const& of, std::size_t at) {
        return view_of(list_body::bytes_in(of, at));
    }
    template <class F> void with_bytes(argument x, F f) const {
        if constexpr (std::same_as<T, std::string>) {
            if (x.size() > value_bytes_max) throw_out_of_bound("a list's value is at most 1 MiB");
            this->check_for_peers(x);
            return f(x);
        } else {
            check_times(x);
            if (!value_fits(x)) throw_out_of_bound("a list's value is at most 1 MiB");
            encoder out;
            value_codec<T>::put(out, x);
            this->check_for_peers(out.view());
            f(out.view());
        }
    }
};

/// A list of fields, or of structs of them: list<task>, list<counter>, list<set<std::string>>.
template <field_or_struct T> class list<T> : public list_reading<list<T>> {
    using reading = list_reading<list<T>>;
    template <class> friend class list_range;

public:
    using element_field = T;
    using value_type = T;

    list() = default;
    list(list&&) = default;

    /// The reference is valid as long as the element is in the list. Across a wait, keep a cursor() instead.
    T& at(std::size_t at) {
        this->check_position(at, 1);
        return *static_cast<T*>(this->make_child(at));
    }
    T const& at(std::size_t at) const {
        this->check_position(at, 1);
        return or_empty(this->child(at));
    }
    /// Inserts an empty element, and returns it: tasks.push_back().title = "Milk".
    T& insert(std::size_t at) {
        sequence::cell const none;
        of();
        this->insert_cells(at, {&none, 1}, 0, &ops_of<T>());
        return this->at(at);
    }
    T& push_back() { return insert(this->size()); }

    using reading::begin;
    using reading::end;
    /// To change the elements: for (auto& t : tasks) t.done = true.
    auto begin() { return typename list_range<list>::iterator(this->loop(0, this->size()), 0); }
    auto end() { return typename list_range<list>::iterator(this->loop(0, this->size()), this->size()); }

    static type_ops const& of() {
        static auto const& one = *new auto([] {
            if (ops_of<T>().size() != sizeof(T))
                throw_bad_struct("a list element that derives from a field type must not add data members: they would "
                                 "not be stored");
            return make_list_ops(0, &ops_of<T>());
        }());
        return *one;
    }

private:
    static T const& or_empty(void const* x) {
        static T const nothing{};
        return x ? *static_cast<T const*>(x) : nothing;
    }
    template <class List> static auto& read(sequence::loop const& of, std::size_t at) {
        if constexpr (std::is_const_v<List>)
            return or_empty(list_body::child_in(of, at, false));
        else
            return *static_cast<T*>(list_body::child_in(of, at, true));
    }
};

} // namespace dunlin
