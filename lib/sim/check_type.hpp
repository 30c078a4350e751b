// Check type: tests your own replicated type in random histories, and finds out whether its replicas always converge.
//
//   auto change = [](histogram& h, dunlin::chance& c) {     makes one random change; returns it, for the specification
//       auto ms = c.below(500);
//       h.add(ms);
//       return ms;
//   };
//   auto right = [](histogram const& h, dunlin::done<std::uint64_t> const& seen) {
//       return h.count() == seen.standing().size();
//   };
//   EXPECT_TRUE(dunlin::check_type<histogram>(change, right, dunlin::checks().delta_bytes(40)));
//
// T is a field (one of dunlin's, or a class built on one), a struct with DUNLIN_OBJECT, or a lattice, which is tested
// as joined<T>.
//
// These laws are always checked:
//   - The join of states is idempotent, commutative and associative. Decoding gives back what was encoded.
//   - Entries and whole states lead to the same bytes. Replicas with equal version vectors have equal bytes.
//   - An atomic that was undone leaves no trace. An erase removes exactly the changes that its author has seen.
//   - For a lattice, its own join, bottom and encoding are checked too, and so is the decoding of damaged bytes.
//
// You can add rules, in any order. A rule returns a bool, or a text that says what is wrong (empty: nothing is wrong):
//   rule(T const&)                      an invariant: must hold after every step
//   rule(T const&, done<Op> const&)     a specification: the value must be the result of these operations. A lattice
//                                       needs none: its value must be the join of all values that were joined
// A `checks` object among the rules sets the number of seeds and steps, and limits the bytes.
//
// `change` returns an Op, a std::optional<Op> (empty if it changed nothing), or void. It must take all random numbers
// from its `chance`, and must keep nothing from one call to the next.
//
// The report converts to false if something is broken. It names the law, the seed, and the shortest history that was
// found: EXPECT_TRUE prints it, and so does <<. With DUNLIN_SEED=n in the environment only that seed is played.
// Cost    100 seeds of about 60 steps take half a second if optimised, and about three seconds under AddressSanitizer.
// Bounds  The `checks` object sets the limits. See also play.hpp.
#pragma once
#pragma push_macro("slots") // Qt defines these two
#pragma push_macro("emit")
#undef slots
#undef emit
#include "../../crdt/joined.hpp"
#include "play.hpp"
#include <algorithm>
#include <boost/core/demangle.hpp>
#include <sstream>

namespace dunlin {

class checks {
public:
    std::uint64_t first_seed = 1, seed_count = 100;
    unsigned step_count = 60;
    std::size_t most_state_bytes = ~std::size_t(0), most_delta_bytes = ~std::size_t(0);

    checks() = default;
    checks& seeds(std::uint64_t first, std::uint64_t count) {
        first_seed = first;
        seed_count = count;
        return *this;
    }
    checks& steps(unsigned n) {
        step_count = n;
        return *this;
    }
    /// Limits the size of a state to `n` bytes. The size includes 6 bytes for the object that contains the T. The table
    /// with the ids of the writers does not count.
    checks& state_bytes(std::size_t n) {
        most_state_bytes = n;
        return *this;
    }
    /// Limits the size of the delta of one turn, which has up to four changes. The bytes are counted as for
    /// state_bytes(). Erases have no limit.
    checks& delta_bytes(std::size_t n) {
        most_delta_bytes = n;
        return *this;
    }
};

class type_report {
    std::optional<sim::rig::failure> failed_;

public:
    explicit type_report(std::optional<sim::rig::failure> f) : failed_(std::move(f)) {}
    explicit operator bool() const { return !failed_; }
    /// The law that is broken. Empty if none is.
    std::string law() const { return failed_ ? failed_->law : std::string(); }
    std::uint64_t seed() const { return failed_ ? failed_->seed : 0; }
    std::vector<std::string> history() const { return failed_ ? failed_->history : std::vector<std::string>(); }
    std::string message() const;
    friend std::ostream& operator<<(std::ostream& out, type_report const& r) { return out << r.message(); }
    /// Converts to the AssertionResult of GoogleTest, so that EXPECT_TRUE prints the report.
    template <class Result>
    requires requires(Result const& r) {
        { r.failure_message() } -> std::convertible_to<char const*>;
    }
    operator Result() const { return Result(bool(*this)) << message(); }
};

/// The operations that one replica has seen. For a lattice, an operation is the value that was joined.
template <class Op> class done {
public:
    class operation {
        friend class done;
        Op const* what_;
        std::size_t number_;
        operation(Op const& what, std::size_t n) : what_(&what), number_(n) {}

    public:
        operator Op const&() const { return *what_; }
        Op const& operator*() const { return *what_; }
        Op const* operator->() const { return what_; }
    };
    struct record {
        std::optional<Op> what;   // the operation; empty if it erased the whole object
        sim::rig::moment past;    // the operations that its author had seen
        sim::rig::moment carried; // this operation, and the earlier ones that it keeps alive (see carried())
    };

    done(std::vector<record> const& all, sim::rig::moment const& seen) : all_(all), seen_(seen) {}

    /// The operations that were not erased, as far as this replica has seen.
    std::vector<operation> standing() const { return listed(standing_numbers()); }
    /// The operations of standing(), plus the unerased operations that their authors had seen, recursively. A change of
    /// a lattice writes the whole value that its author saw. So it keeps those earlier operations alive, even if a
    /// concurrent erase removes them.
    std::vector<operation> carried() const {
        sim::rig::moment all;
        for (auto n : standing_numbers()) all.add(all_[n].carried);
        std::vector<std::size_t> numbers;
        for (std::size_t n = 0; n < all_.size(); ++n)
            if (all.has(n)) numbers.push_back(n);
        return listed(numbers);
    }
    /// True if the author of b had seen a.
    bool before(operation a, operation b) const { return all_[b.number_].past.has(a.number_); }

    /// Makes the record for a new operation `what`. Its author is this replica, so its `past` is all that the replica
    /// has seen.
    record next(std::optional<Op> what) const {
        record r{std::move(what), seen_, {}};
        r.carried.add(all_.size());
        for (auto n : standing_numbers()) r.carried.add(all_[n].carried);
        return r;
    }

private:
    std::vector<record> const& all_;
    sim::rig::moment const& seen_;

    std::vector<std::size_t> standing_numbers() const {
        sim::rig::moment erased;
        for (std::size_t n = 0; n < all_.size(); ++n)
            if (seen_.has(n) && !all_[n].what) erased.add(all_[n].past);
        std::vector<std::size_t> numbers;
        for (std::size_t n = 0; n < all_.size(); ++n)
            if (seen_.has(n) && all_[n].what && !erased.has(n)) numbers.push_back(n);
        return numbers;
    }
    std::vector<operation> listed(std::vector<std::size_t> const& numbers) const {
        std::vector<operation> list;
        for (auto n : numbers) list.push_back(operation(*all_[n].what, n));
        return list;
    }
};

namespace sim::rig {

/// An object of one field.
template <class T> struct checked { T value; };

std::optional<failure> play(subject p, checks const& with);
std::string hex(bytes_view bytes);

template <class T> std::string text(T const& x) {
    if constexpr (requires(std::ostream & out) { out << x; })
        return (std::ostringstream() << x).str();
    else if constexpr (value<T>) {
        encoder out;
        value_codec<T>::put(out, x);
        return "bytes " + hex(out.view());
    } else
        return boost::core::demangle(typeid(T).name());
}

/// Checks the laws of a lattice with the values that occur in a history.
template <class L> class lattice_laws {
    std::vector<L> met_;  // the last few values
    std::vector<L> some_; // up to 64 distinct values from all histories, for damaged()

    static L join(L a, L const& b) {
        a.join(b);
        return a;
    }
    static std::string bytes(L const& x) {
        encoder out;
        value_codec<L>::put(out, x);
        return out.take();
    }
    static std::string operands(L const& a) { return "a = " + text(a); }
    static std::string operands(L const& a, L const& b) { return operands(a) + ", b = " + text(b); }

public:
    static void alone(L const& a) {
        must(join(a, a) == a, "the lattice's join is not idempotent: a with a is not a", operands(a));
        must(join(a, L()) == a && join(L(), a) == a, "L() is not the lattice's bottom: a with L() is not a",
             operands(a));
        auto b = bytes(a);
        L back{};
        must(value_codec<L>::get(b, back) != fit::none, "the lattice's decode refuses what encode wrote", operands(a));
        must(back == a, "the lattice's decode reads another value than encode wrote", operands(a, back));
        must(bytes(back) == b, "the lattice's encode writes one value in two ways", operands(a));
    }

private:
    static void of_two(L const& a, L const& b) {
        auto ab = join(a, b), ba = join(b, a);
        must(ab == ba, "the lattice's join is not commutative", operands(a, b));
        must(bytes(ab) == bytes(ba), "the lattice's encode writes one value in two ways", operands(a, b));
        must(!(a == b) || bytes(a) == bytes(b), "the lattice's encode writes one value in two ways", operands(a, b));
        must(join(ab, b) == ab && join(ab, a) == ab,
             "the lattice's join is not idempotent: (a with b) with b is not a with b", operands(a, b));
    }
    static void damage(L const& a) {
        auto whole = bytes(a);
        chance c(std::hash<std::string>()(whole));
        for (int k = 0; k < 24 && !whole.empty(); ++k) {
            auto b = whole;
            if (k == 0)
                b += whole;
            else if (k < 3)
                b.resize(c.below(b.size()));
            else
                for (auto n = 1 + c.below(2); n; --n) b[c.below(b.size())] = char(c());
            L x{};
            if (value_codec<L>::get(b, x) > fit::whole) continue;
            bool fine = join(x, x) == x && join(x, L()) == x && join(L(), x) == x && join(x, a) == join(a, x);
            must(fine, "the lattice's decode takes what is no value", "bytes " + hex(b));
        }
    }

public:
    void begin() { met_.clear(); }
    void operator()(L const& a) {
        alone(a);
        for (auto& b : met_) {
            of_two(a, b);
            for (auto& c : met_)
                must(join(join(a, b), c) == join(a, join(b, c)), "the lattice's join is not associative",
                     operands(a, b) + ", c = " + text(c));
        }
        if (met_.size() == 5) met_.erase(met_.begin());
        met_.push_back(a);
        if (some_.size() < 64 && std::find(some_.begin(), some_.end(), a) == some_.end()) some_.push_back(a);
    }
    /// Decodes damaged encodings of some values. If decode accepts such bytes, the result must obey the laws too. Call
    /// this only when all other laws hold.
    std::optional<failure> damaged() const {
        try {
            for (auto& a : some_) damage(a);
            return {};
        } catch (broken const& b) { return failure{b.what(), b.detail, 0, {}}; } catch (std::exception const& e) {
            return failure{"the lattice throws at what its decode has taken", e.what(), 0, {}};
        }
    }
};
struct no_laws {
    void begin() {}
    std::optional<failure> damaged() const { return {}; }
};
template <class T> struct laws_of { using type = no_laws; };
template <class T>
requires requires { typename T::lattice_type; }
struct laws_of<T> {
    using type = lattice_laws<typename T::lattice_type>;
};

template <class X> struct operation_of { using type = X; };
template <class X> struct operation_of<std::optional<X>> { using type = X; };
template <> struct operation_of<void> { using type = std::monostate; };

/// Throws `broken` if the answer of a rule reports a failure. The answer is a bool (true: the law holds), or a text
/// that says what is wrong (empty: the law holds). A string literal counts as a text.
template <class Answer> void hold(Answer const& answer, char const* law) {
    if constexpr (std::same_as<Answer, bool>)
        must(answer, law);
    else {
        std::string wrong(answer);
        must(wrong.empty(), law, wrong);
    }
}

template <class T, class Op, class Rule> void hold_rule(Rule& rule, T const& x, done<Op> const& seen) {
    if constexpr (std::invocable<Rule&, T const&, done<Op> const&>)
        hold(rule(x, seen), "the specification says something else");
    else if constexpr (std::invocable<Rule&, T const&>)
        hold(rule(x), "the invariant does not hold");
    else
        static_assert(std::same_as<Rule, checks>,
                      "a rule is called with (T const&) or (T const&, done<Op> const&), where Op is what the "
                      "change returns; or it is a dunlin::checks");
}
/// Adapts a rule for L to joined<L>.
template <class L, class Rule> auto of_value(Rule rule) {
    if constexpr (std::same_as<Rule, checks>)
        return rule;
    else if constexpr (std::invocable<Rule&, L const&, done<L> const&>)
        return [rule](joined<L> const& x, done<L> const& seen) mutable { return rule(x.value(), seen); };
    else
        return [rule](joined<L> const& x) mutable { return rule(x.value()); };
}

template <class T, class Change, class... Rules> std::optional<failure> check_field(Change& change, Rules&... rules) {
    using returned = std::invoke_result_t<Change&, T&, chance&>;
    using op = typename operation_of<returned>::type;
    std::vector<typename done<op>::record> history;
    typename laws_of<T>::type laws;
    subject p;
    p.types = {&struct_of<checked<T>>()};
    p.begin = [&] {
        history.clear();
        laws.begin();
    };
    auto note = [&](doing& now, std::optional<op> what) {
        history.push_back(done<op>(history, now.seen).next(std::move(what)));
        now.seen.add(now.count++);
    };
    p.act = [&](replica& r, doing& now, chance& c) {
        T& x = r.get<checked<T>>().value;
        if constexpr (std::is_void_v<returned>) {
            change(x, c);
            note(now, op());
        } else {
            std::optional<op> what = change(x, c);
            if (!what) return;
            now.told.push_back("  " + text(*what));
            if constexpr (requires { laws(*what); }) laws(*what);
            note(now, std::move(what));
        }
    };
    p.erase = [&](replica& r, doing& now) {
        r.erase();
        note(now, std::nullopt);
    };
    p.compare = [&](replica& r, moment const& seen) {
        T const& x = r.get<checked<T>>().value;
        if constexpr (requires { laws(x.value()); }) laws(x.value());
        (hold_rule<T>(rules, x, done<op>(history, seen)), ...);
    };
    checks with;
    [[maybe_unused]] auto chosen = [&](auto& rule) {
        if constexpr (std::same_as<std::remove_cvref_t<decltype(rule)>, checks>) with = rule;
    };
    (chosen(rules), ...);
    auto broken_law = play(std::move(p), with);
    return broken_law ? broken_law : laws.damaged();
}

} // namespace sim::rig

template <class T>
inline constexpr auto fields_of<sim::rig::checked<T>> = fields("checked", named("value", &sim::rig::checked<T>::value));

/// Tests the type T: see the beginning of this file.
template <class T, class Change, class... Rules> type_report check_type(Change change, Rules... rules) {
    static_assert(std::invocable<Change&, T&, sim::generator&>,
                  "the change is called with (T&, dunlin::sim::generator&)");
    if constexpr (field_type<T> || described<T>)
        return type_report(sim::rig::check_field<T>(change, rules...));
    else {
        static_assert(
            lattice<T>,
            "a type to check is a field, a struct with DUNLIN_OBJECT, or a lattice: joined<T> says what it lacks");
        auto join = [&](joined<T>& x, sim::generator& c) -> std::optional<T> {
            T one{};
            change(one, c);
            sim::rig::lattice_laws<T>::alone(one);
            return x.join(one) ? std::optional<T>(std::move(one)) : std::nullopt;
        };
        auto is_join_of_all = [](joined<T> const& x, done<T> const& seen) {
            T all{};
            for (T const& one : seen.carried()) all.join(one);
            return x.value() == all ? std::string()
                                    : "shown is " + sim::rig::text(x.value()) + ", and was said " + sim::rig::text(all);
        };
        return [&](auto... adapted) {
            return type_report(sim::rig::check_field<joined<T>>(join, is_join_of_all, adapted...));
        }(sim::rig::of_value<T>(rules)...);
    }
}

} // namespace dunlin

#pragma pop_macro("emit")
#pragma pop_macro("slots")
