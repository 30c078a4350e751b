// Set operations: what all types of sets do alike. Only the sources of sets include it.
#pragma once
#include "applying.hpp"
#include "table.hpp"
#include <boost/json/array.hpp>
#include <set>

namespace dunlin {

struct set_operations {
    /// Performs a named operation on a set whose elements have this kind. `Body` is set_body or remove_wins_body.
    template <class Body> static void apply(applying& a, char kind, value_type_test type, bool grows_only) {
        constexpr bool resets = requires(Body & x) { x.reset(); };
        auto what = grows_only ? a.choose("a set that only grows", {"insert"})
                    : resets   ? a.choose("a set", {"insert", "erase", "clear", "set", "reset"})
                               : a.choose("a set", {"insert", "erase", "clear", "set"});
        auto set = [&]() -> Body& { return *static_cast<Body*>(a.reach()); };
        if (what == 2 || what == 4) a.no_argument();
        if (what == 2) return set().clear_all();
        if constexpr (resets)
            if (what == 4) return set().reset();
        auto of = hint_of(type);
        bool simple = bytes_view("iubdns").find(kind) != bytes_view::npos;
        if (!simple && !type.holds) of.like = any_of(set()); // a sample element shows the kinds of the members
        if (what == 3) return become(set, elements(a, kind, of));
        if (what == 1) { // the set may have an element that the program's type cannot hold
            auto written = a.element_as_written(kind, a.argument(), of.like);
            if (written && set().contains_bytes(*written)) return void(set().erase_bytes(*written));
        }
        auto element = a.element(kind, a.argument(), of);
        auto& x = set();
        if (what == 1)
            x.erase_bytes(element);
        else if (!grows_only || !x.contains_bytes(element))
            x.insert_bytes(element);
    }

    template <class Body> static row_loop begin_loop(Body const& x) {
        auto loop = x.frozen() ? row_loop(*x.frozen(), 0, x.size_) : x.size_ ? x.rows_->elements.loop(&x) : row_loop();
        loop.template next<Body>();
        return loop;
    }

    template <class Body> static void tell_loops_of_move(Body& to) {
        for (auto* r = to.rows_.get(); r; r = r->before.get()) r->elements.loops.moved_to(&to);
    }

    /// The set is being destroyed, and its loops go on with its last content.
    template <class Body> static void leave_to_loops(Body& x) {
        struct heir : Body {};
        if (!x.rows_ || !x.rows_->elements.loops.has_loops()) return;
        std::shared_ptr<Body> const kept = std::make_shared<heir>();
        kept->rows_ = std::move(x.rows_);
        kept->rows_->before.reset();
        kept->rows_->elements.loops.end(kept);
    }

    /// inserts(payload) gives the dots of an element.
    template <class Body, class F> static void freeze(type_ops const& type, Body const& x, Body& to, F inserts) {
        if (!x.size_) return;
        auto& all = x.rows_->elements;
        if (all.has_alikes()) return copy_field(type, &x, &to);
        to.rows_ = std::make_unique<typename Body::rows>();
        to.rows_->elements.snapshot.set(all.frozen([&](std::uint32_t at) -> std::optional<frozen_rows::row> {
            if (!x.shown(at)) return std::nullopt;
            frozen_rows::row made{short_bytes(x.bytes(at))};
            std::invoke(inserts, all[at].payload).each([&](dot d) { made.said = std::max(made.said, d); });
            return made;
        }));
        to.size_ = x.size_;
        to.set_type_flag(true);
    }

private:
    using bytes = std::set<std::string, std::less<>>;

    template <class Body> static std::string any_of(Body const& x) {
        for (std::uint32_t at = 0; at < x.row_count(); ++at)
            if (x.shown(at)) return std::string(x.bytes(at));
        return {};
    }
    static bytes elements(applying const& a, char kind, value_hint const& of) {
        auto list = a.argument().if_array();
        if (!list) a.fail("set takes a list of elements, and got " + short_json(a.argument()));
        bytes all;
        for (auto& one : *list) all.insert(a.element(kind, one, of));
        return all;
    }
    /// Erases the elements that are not in `wanted`, and inserts the missing ones. The other elements are not changed.
    template <class Set> static void become(Set set, bytes const& wanted) {
        auto& x = set();
        std::vector<std::string> others;
        for (std::uint32_t at = 0; at < x.row_count(); ++at)
            if (x.shown(at) && !wanted.contains(x.bytes(at))) others.emplace_back(x.bytes(at));
        for (auto& one : others) x.erase_bytes(one);
        for (auto& one : wanted)
            if (!x.contains_bytes(one)) x.insert_bytes(one);
    }
};

} // namespace dunlin
