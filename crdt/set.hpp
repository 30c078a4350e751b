// type: kind S, G, W
// Set: a set of values (observed-remove set). In set<T> an insert wins. The other policies are set<T, remove_wins> and
// set<T, grow_only>.
//
// Concurrent  if one node inserts an element and another node erases it, the element stays in a set<T>. In a set<T,
//             remove_wins> it is erased. An erase removes the inserts that it has seen, and only those.
//
// A delta and a state are encoded as follows (notation: bytes/codec.hpp). This grammar and the rows below it describe
// set<T> and set<T, grow_only>. For set<T, remove_wins>, see remove_wins.hpp.
//   delta := u 2 * n + cleared | [u m, m x {u writer, u number}] |
//            n x {element, u 2 * removed + added, removed x {u writer, u number}}
//   state := u n, n x {element, dots}, by element
//
// State   Each element has one dot, and more only after concurrent inserts. An erased element leaves nothing behind.
// Size    A set takes 16 bytes, and about 33 per element. An element longer than 14 bytes adds its size.
// Cost    insert, erase, contains and clear are O(1). The delta of a clear has O(writers) bytes. The delta of another
//         change has 2 bytes and the element.
// Errors  out_of_bound for an element above 1 MiB.
// Source  optimised observed-remove set: Bieniusa et al. 2012 (arXiv 1210.3368). Its causal context is the space's
//         version vector.
#pragma once
#include "bytes/value.hpp"
#include "remove_wins.hpp"
#include "type/table.hpp"
#include "type/type_ops.hpp"

namespace dunlin {

/// It is not inline, because a sort is slow to compile.
void sort_values(std::vector<std::string>& all);

/// A set whose elements are bytes. set_ops works on it; set<T> and set<T, grow_only> add the C++ type.
class set_body : public field {
    friend class set_ops;
    friend struct set_operations;
    friend struct turn_marks;
    friend class row_loop;
    enum mark : unsigned { settled, added, removed };
    struct rows {
        table<dot_set> elements;
        std::vector<std::uint32_t> changed; // positions of the elements that this turn has inserted or erased
        std::unique_ptr<rows> before;       // the rows before a clear in this turn
        bool cleared = false;
    };
    std::uint32_t size_ = 0; // number of elements that are shown
    std::unique_ptr<rows> rows_;

    bool still_has(row_loop const& at) const { return contains_bytes(at.key()); }

protected:
    /// In a snapshot, these stand in for the table.
    frozen_rows const* frozen() const { return has_type_flag() ? &rows_->elements.snapshot.rows() : nullptr; }
    set_body() = default;
    set_body(set_body&& other);
    ~set_body();

    row_loop begin_loop() const;
    bool insert_bytes(bytes_view element);
    bool erase_bytes(bytes_view element);
    std::uint32_t find_shown(bytes_view element) const;
    bool contains_bytes(bytes_view element) const;
    dot said_by_bytes(bytes_view element) const;
    std::uint32_t row_count() const { return frozen() ? size_ : rows_ ? rows_->elements.size() : 0; }
    bool shown(std::uint32_t at) const { return frozen() || rows_->elements[at].key.mark() != removed; }
    bytes_view bytes(std::uint32_t at) const {
        return (frozen() ? (*frozen())[at].key : rows_->elements[at].key).view();
    }
    void clear_all();

public:
    std::size_t size() const { return size_; }
    bool empty() const { return size_ == 0; }
};
static_assert(sizeof(set_body) == 16);

/// `letter` is the kind of the set: S for add_wins, G for grow_only.
std::unique_ptr<type_ops const> make_set_ops(char letter, char element_kind, value_type_test element = {});
std::unique_ptr<type_ops const> make_remove_wins_ops(char element_kind, value_type_test element = {});

/// Policies of a set: its base class, and the letter of its kind.
struct add_wins {
    using body = set_body;
    static constexpr char letter = 'S';
};
/// Elements are erased only when the object or element that contains the set is erased. Inserting an element again
/// changes nothing.
struct grow_only {
    using body = set_body;
    static constexpr char letter = 'G';
};
struct remove_wins {
    using body = remove_wins_body;
    static constexpr char letter = 'W';
};

/// The bytes of a key or an element; short ones need no heap. -0.0 and 0.0 are one number, so both become 0.0.
template <class T> class value_bytes {
    encoder out_;
    static constexpr char kind = value_codec<T>::kind;
    static constexpr bool may_have_zeros =
        kind == 'd' || kind == 'v' || kind == 'a' || (kind == 'y' && !is_raw_bytes<T> && !has_own_bytes<T>);

public:
    explicit value_bytes(T const& x) {
        value_codec<T>::put(out_, x);
        if constexpr (may_have_zeros)
            if (minus_zeros::may_be_in(out_.view())) {
                auto plain = with_plain_zeros(kind, out_.view());
                out_.clear();
                out_.raw(plain);
            }
    }
    bytes_view view() const { return out_.view(); }
};
template <> class value_bytes<std::string> {
    std::string_view b_;

public:
    explicit value_bytes(std::string_view x) : b_(x) {}
    bytes_view view() const { return b_; }
};

template <class T, class Policy = add_wins> class set : public Policy::body {
    using body = typename Policy::body;
    static constexpr bool grows_only = std::same_as<Policy, grow_only>;

public:
    using value_type = typename value_codec<checked<T>>::view;
    /// What insert, erase and contains take: std::string_view for strings.
    using argument = std::conditional_t<std::same_as<T, std::string>, std::string_view, T const&>;

    set() = default;
    set(set&&) = default;

    using braced_list = std::initializer_list<std::remove_cvref_t<argument>>;
    /// Erases and inserts only the difference, so concurrent changes of other elements stay. An error changes nothing.
    template <class Range>
    requires(!grows_only && std::convertible_to<decltype(*std::ranges::begin(std::declval<Range&>())), argument>) set&
    operator=(Range&& all) {
        std::vector<std::string> wanted, unwanted;
        for (auto&& one : all) {
            argument x = one;
            check_times(x);
            if (wanted.emplace_back(value_bytes<T>(x).view()).size() > value_bytes_max)
                throw_out_of_bound("set: an element is at most 1 MiB");
            if (!body::contains_bytes(wanted.back())) this->check_for_peers(wanted.back());
        }
        sort_values(wanted);
        for (std::uint32_t at = 0; at < body::row_count(); ++at)
            if (body::shown(at) && !std::binary_search(wanted.begin(), wanted.end(), body::bytes(at)))
                unwanted.emplace_back(body::bytes(at));
        for (auto const& one : unwanted) body::erase_bytes(one);
        for (auto const& one : wanted)
            if (!body::contains_bytes(one)) body::insert_bytes(one);
        return *this;
    }
    set& operator=(braced_list all) requires(!grows_only) { return operator=<braced_list&>(all); }
    set& operator=(set const& other) requires(!grows_only) { return operator=<set const&>(other); }
    void operator=(braced_list) requires grows_only = delete; // a grow_only set cannot lose elements: use insert(x)

    /// Returns true if the element was not in the set. Otherwise the element is inserted again, and so survives erases
    /// that have not seen this insert.
    bool insert(argument x) {
        check_times(x);
        value_bytes<T> bytes(x);
        if (grows_only && body::contains_bytes(bytes.view())) return false;
        this->check_for_peers(bytes.view());
        return body::insert_bytes(bytes.view());
    }
    /// Returns true if the element was in the set. With remove_wins, erasing an absent element is a change too: the
    /// erase wins over concurrent inserts.
    bool erase(argument x) requires(!grows_only) { return body::erase_bytes(value_bytes<T>(x).view()); }
    /// Erases each element that is in the set.
    void clear() requires(!grows_only) { body::clear_all(); }
    void operator[](argument) const = delete; // a set has no [ ]: use insert(x) and contains(x)
    bool contains(argument x) const { return body::contains_bytes(value_bytes<T>(x).view()); }

    /// The dot of an insert that keeps x in the set; there may be several. None if x is absent, or was only inserted in
    /// this turn. For callers that need to know the writer.
    dot said_by(argument x) const requires(std::same_as<body, set_body>) {
        return body::said_by_bytes(value_bytes<T>(x).view());
    }

    /// The elements, in no order. The set may change during a loop (type/row_loop.hpp). Strings are views, which last
    /// as long as their iterator, and after that until the next change.
    class iterator {
        row_loop loop_;

    public:
        using value_type = typename set::value_type;
        using difference_type = std::ptrdiff_t;

        iterator() = default;
        explicit iterator(row_loop loop) : loop_(std::move(loop)) {}
        value_type operator*() const {
            value_type x{};
            value_codec<T>::get(loop_.key(), x);
            return x;
        }
        iterator& operator++() {
            loop_.next<body>();
            return *this;
        }
        iterator operator++(int) {
            auto before = *this;
            ++*this;
            return before;
        }
        bool operator==(iterator const& other) const { return loop_ == other.loop_; }
    };
    iterator begin() const { return iterator(body::begin_loop()); }
    iterator end() const { return {}; }

    static type_ops const& of() {
        static auto const& one =
            *new auto(std::same_as<Policy, remove_wins>
                          ? make_remove_wins_ops(value_codec<T>::kind, value_type_test::of<T>())
                          : make_set_ops(Policy::letter, value_codec<T>::kind, value_type_test::of<T>()));
        return *one;
    }
};

} // namespace dunlin
