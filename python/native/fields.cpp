// Fields: types, and the fields of objects. Each call takes the lock once, so it is one step at its node.
#include "bindings.hpp"
#include "codec.hpp"
#include "members.hpp"
#include "states.hpp"
#include <deque>
#include <dunlin/dunlin.hpp>
#include <nanobind/stl/string_view.h>
#include <numeric>

namespace dunlin::python {

namespace {
dynamic_value value_for(any_field const& f, nb::handle value) { return to_value(f.get().form().value_kind, value); }
auto values_for(any_field const& f, nb::handle all) { return to_values(f.get().form().value_kind, all); }

void bind_types(nb::module_& m) {
    using declarations = std::vector<std::pair<std::string, std::string>>;
    bind_class<dynamic_type>(m, "Type").def("__init__",
                                            [](dynamic_type* self, std::string const& name, declarations const& fields,
                                               std::vector<dynamic_type> const& structs) {
                                                std::vector<field_declaration> all;
                                                for (auto const& [field, type] : fields) all.push_back({field, type});
                                                new (self) dynamic_type(name, all, structs);
                                            });
}

/// Binds a function of dynamic_field that takes a value.
auto with_value(bool (dynamic_field::*call)(dynamic_value const&) const) {
    return [call](any_field const& f, nb::handle value) {
        auto const v = value_for(f, value);
        return f.change([&](dynamic_field const& d) { return (d.*call)(v); });
    };
}

// ---- sets and maps

using value_span = std::span<dynamic_value const>;

template <bool Adds, class R> auto with_values(R (*call)(dynamic_field const&, value_span)) {
    return [call](any_field const& f, nb::list const& values) {
        auto const all = values_for(f, values);
        return f.change<Adds>([&](dynamic_field const& d) { return call(d, all); });
    };
}

void check_elements(dynamic_field const& set, value_span all) {
    if (set.place_for_peers().peers) service::check_for_peers(set, {{all.begin(), all.end()}, {}});
}

void insert_values(dynamic_field const& set, value_span all) {
    check_elements(set, all);
    for (auto const& v : all) set.insert(v);
}

bool remove_values(dynamic_field const& from, value_span all) {
    bool has_removed = false;
    for (auto const& v : all) {
        if (!from.contains(v)) continue;
        from.remove(v);
        has_removed = true;
    }
    return has_removed;
}

void keep_values(dynamic_field const& set, value_span all) {
    std::set<std::string_view> kept;
    for (auto const& v : all) kept.insert(v.bytes());
    for (auto const& v : set.values())
        if (!kept.contains(v.bytes())) set.remove(v);
}

void toggle_values(dynamic_field const& set, value_span all) {
    check_elements(set, all);
    for (auto const& v : all) set.contains(v) ? set.remove(v) : set.insert(v);
}

bool holds(any_field const& f, nb::handle value) {
    auto const v = value_for(f, value);
    return f.read([&](dynamic_field const& d) { return d.contains(v); });
}

std::vector<bool> holds_each(any_field const& f, nb::list const& values) {
    auto const all = values_for(f, values);
    std::vector<bool> found;
    f.read([&](dynamic_field const& d) {
        for (auto const& v : all) found.push_back(d.contains(v));
    });
    return found;
}

/// The elements or keys that a program with other members in a struct has written.
nb::list stray_values(any_field const& f, codec const& of) {
    auto all = f.read(std::mem_fn(&dynamic_field::values));
    std::erase_if(all, [&](dynamic_value const& v) { return of.describes(v.bytes()); });
    return from_values(all);
}

/// A list with one element or key, or an empty list.
nb::list any_value(any_field const& f) {
    thread_local std::uint32_t row = 0; // so a loop of pop() does not pass the rows of removed keys again and again
    nb::list found;
    if (auto const value = f.read([](dynamic_field const& d) { return d.any_value(row); }))
        found.append(from_value(*value));
    return found;
}

field_form const& element_form(any_field const& f) {
    if (!f.get().form().child) throw_bad_call("this field holds no other fields");
    return *f.get().form().child;
}

/// A list with the state of the first of these keys that the map has, or an empty list.
template <bool Removes> nb::list first_element(any_field const& map, nb::list const& sought) {
    auto const keys = values_for(map, sought);
    std::optional<field_state> state;
    auto const find = [&](dynamic_field const& d) {
        auto const moment = d.hold_time(); // so that the element does not expire halfway
        auto const key = std::ranges::find_if(keys, [&](dynamic_value const& k) { return d.contains(k); });
        if (key != keys.end()) state = read_state(map, d.at(*key));
        if (Removes) remove_values(d, keys);
    };
    Removes ? map.change<false>(find) : map.read(find);
    nb::list found;
    if (state) found.append(from_state(element_form(map), *state));
    return found;
}

/// It takes pairs of a key and a state.
void put_elements(any_field const& map, nb::list const& pairs) {
    std::vector<std::pair<dynamic_value, field_content>> all;
    for (auto const pair : pairs)
        all.emplace_back(storable_value(map.get().form().value_kind, nb::object(pair[0])),
                         to_state(element_form(map), nb::object(pair[1])));
    map.change([&](dynamic_field const& d) {
        if (d.place_for_peers().peers)
            for (auto const& [key, state] : all) service::check_for_peers(d, {{key}, {state}});
        for (auto const& [key, state] : all) service::write_content(d.at(key), state);
    });
}

/// Returns the state that the element has afterwards.
nb::object put_missing_element(any_field const& map, nb::handle key, nb::handle state) {
    auto const k = value_for(map, key);
    auto const wanted = to_state(element_form(map), state);
    auto const now = map.change([&](dynamic_field const& d) {
        if (!d.contains(k) && d.place_for_peers().peers) service::check_for_peers(d, {{k}, {wanted}});
        if (!d.contains(k)) service::write_content(d.at(k), wanted);
        return read_state(map, d.at(k));
    });
    return from_state(element_form(map), now);
}

void bind_collections(nb::class_<any_field>& c) {
    c.def("size", [](any_field const& f) { return f.read(std::mem_fn(&dynamic_field::size)); })
        .def("contains", holds, nb::arg().none())
        .def("insert", with_value(&dynamic_field::insert), nb::arg().none())
        .def("values", [](any_field const& f) { return from_values(f.read(std::mem_fn(&dynamic_field::values))); })
        .def("any_value", any_value)
        .def("holds", holds_each)
        .def("strays", stray_values)
        .def("insert_all", with_values<true>(insert_values))
        .def("remove_all", with_values<false>(remove_values))
        .def("keep_only", with_values<false>(keep_values))
        .def("toggle", with_values<true>(toggle_values))
        .def("find", first_element<false>)
        .def("take", first_element<true>)
        .def("put", put_elements)
        .def("put_if_missing", put_missing_element)
        .def(
            "at",
            [](any_field const& f, nb::handle key) {
                auto const v = value_for(f, key);
                return f.read([&](dynamic_field const& d) { return f.with(d.at(v)); });
            },
            nb::arg().none());
}

// ---- lists

/// Negative positions count from the end. That must happen under the lock, because the list may change at any time.
std::size_t position_in(dynamic_field const& list, std::int64_t index,
                        char const* problem = "list index out of range") {
    auto const size = std::int64_t(list.size());
    if (index < -size || index >= size) throw std::out_of_range(problem);
    return std::size_t(index < 0 ? index + size : index);
}

std::size_t place_in(std::size_t size, std::int64_t index) {
    auto const end = std::int64_t(size);
    return std::size_t(index < 0 ? std::max(index, -end) + end : std::min(index, end));
}

struct list_slice {
    Py_ssize_t start = 0, stop = 0, step = 0;

    explicit list_slice(nb::slice const& of) {
        if (PySlice_Unpack(of.ptr(), &start, &stop, &step) < 0) throw nb::python_error();
    }
    /// Fits the ends to the list, and returns the number of elements between them.
    std::size_t fit(dynamic_field const& list) {
        return std::size_t(PySlice_AdjustIndices(Py_ssize_t(list.size()), &start, &stop, step));
    }
    std::size_t operator[](std::size_t k) const { return std::size_t(start + Py_ssize_t(k) * step); }
};

/// Elements of a list. They are read under the lock, and converted without it.
class list_entries {
    std::vector<dynamic_value> values_;
    std::vector<std::pair<any_field, std::optional<field_state>>> fields_;

public:
    void read(any_field const& list, std::size_t at, bool with_state) {
        if (!list.get().form().child) return values_.push_back(list.get().value_at(at));
        auto const element = list.get().field_at(at);
        fields_.emplace_back(list.with(element), with_state ? std::optional(read_state(list, element)) : std::nullopt);
    }
    /// Like the state of a list (states.hpp).
    nb::list converted() const {
        auto all = from_values(values_);
        for (auto const& [field, state] : fields_)
            all.append(nb::make_tuple(any_field(field), state ? from_state(field.get().form(), *state) : nb::none()));
        return all;
    }
};

/// The position where the slice begins, and its first `limit` elements.
nb::tuple read_slice(any_field const& list, nb::slice const& part, std::size_t limit, bool with_states) {
    list_slice slice(part);
    list_entries entries;
    list.read([&](dynamic_field const& d) {
        auto const count = std::min(slice.fit(d), limit);
        for (std::size_t k = 0; k < count; ++k) entries.read(list, slice[k], with_states);
    });
    return nb::make_tuple(slice.start, entries.converted());
}

nb::object read_element(any_field const& list, std::int64_t index) {
    if (!list.get().form().child)
        return from_value(list.read([&](dynamic_field const& d) { return d.value_at(position_in(d, index)); }));
    list_entries entries;
    list.read([&](dynamic_field const& d) { entries.read(list, position_in(d, index), true); });
    return entries.converted()[0];
}

void swap_elements(dynamic_field const& list, std::size_t one, std::size_t other) {
    auto const [low, high] = std::minmax(one, other);
    list.move(high, low);
    list.move(low + 1, high);
}

/// Gives these places new values. If they only exchange their values, the elements are moved instead. Otherwise two
/// nodes that reorder at once would overwrite each other's values, and lose some.
void assign_places(dynamic_field const& list, std::vector<std::size_t> const& places, value_span wanted) {
    std::multimap<std::string_view, std::size_t> vacant; // the places that need another element, by its value
    std::vector<dynamic_value> present;
    for (std::size_t k = 0; k < places.size(); ++k) {
        present.push_back(list.value_at(places[k]));
        if (present[k] != wanted[k]) vacant.emplace(wanted[k].bytes(), k);
    }
    bool const differs = !vacant.empty();
    std::vector<std::size_t> targets(places.size());
    for (std::size_t k = 0; k < places.size(); ++k) {
        auto const found = present[k] == wanted[k] ? vacant.end() : vacant.find(present[k].bytes());
        targets[k] = found == vacant.end() ? k : vacant.extract(found).mapped();
    }
    for (std::size_t k = 0; k < places.size(); ++k) {
        if (!differs || !vacant.empty()) {
            list.set_at(places[k], wanted[k]);
            continue;
        }
        for (auto to = targets[k]; to != k; to = targets[k]) {
            swap_elements(list, places[k], places[to]);
            std::swap(targets[k], targets[to]);
        }
    }
}

/// With a `ring`, this assignment ends a swap (python/dunlin/_swaps.py). The first place of the ring had this value.
/// Each was assigned the value of the next, and the last one that of `index`. They get their values back, and move.
void assign_element(any_field const& list, std::int64_t index, nb::handle value, std::vector<std::size_t> ring) {
    auto const assigned = storable_value(list.get().form().value_kind, value);
    list.change([&](dynamic_field const& d) {
        auto const at = position_in(d, index, "list assignment index out of range");
        bool const is_in_list = std::ranges::all_of(ring, [&](std::size_t one) { return one < d.size() && one != at; });
        auto const is_copy = [&] { // structs may differ in the members that this program lacks
            return assigned.kind() == 'v' || d.value_at(ring.back()) == d.value_at(at);
        };
        if (ring.empty() || !is_in_list || !is_copy()) return d.set_at(at, assigned);
        for (auto k = ring.size(); k--;) d.set_at(ring[k], k ? d.value_at(ring[k - 1]) : assigned);
        ring.push_back(at);
        std::vector<dynamic_value> wanted;
        for (std::size_t k = 1; k <= ring.size(); ++k) wanted.push_back(d.value_at(ring[k % ring.size()]));
        assign_places(d, ring, wanted);
    });
}

/// Assigns to a slice, or erases it if there is no tuple.
void change_slice(any_field const& list, nb::slice const& part, std::optional<nb::tuple> const& values) {
    list_slice slice(part);
    auto const all = values ? values_for(list, *values) : std::vector<dynamic_value>();
    list.change([&](dynamic_field const& d) {
        auto const count = slice.fit(d);
        if (slice.step == 1) {
            if (!all.empty()) return count ? d.replace_at(slice[0], count, all) : d.insert_at(slice[0], all);
            if (count) d.erase_at(slice[0], count);
        } else if (!values) {
            for (std::size_t k = 0; k < count; ++k) d.erase_at(slice[slice.step > 0 ? count - 1 - k : k]);
        } else if (all.size() == count) {
            std::vector<std::size_t> places;
            for (std::size_t k = 0; k < count; ++k) places.push_back(slice[k]);
            assign_places(d, places, all);
        } else {
            throw std::invalid_argument("attempt to assign sequence of size " + std::to_string(all.size()) +
                                        " to extended slice of size " + std::to_string(count));
        }
    });
}

any_field insert_field(any_field const& list, std::int64_t index, nb::handle state) {
    auto const content = to_state(element_form(list), state);
    bool const is_empty = state.is_none();
    return list.change([&](dynamic_field const& d) {
        auto const element = d.insert_field(place_in(d.size(), index));
        if (!is_empty) service::write_content(element, content);
        return list.with(element);
    });
}

void append_copies(any_field const& list, std::size_t copies) {
    constexpr std::size_t added_bytes_max = 64 << 20;
    list.change([&](dynamic_field const& d) {
        auto const all = d.values();
        if (all.empty()) return;
        std::size_t bytes = 0;
        for (auto const& v : all) bytes += sizeof v + v.bytes().size();
        if (copies > 1 && copies > added_bytes_max / bytes) throw_out_of_bound("*= adds at most 64 MiB to a list");
        for (std::size_t k = 0; k < copies; ++k) d.insert_at(d.size(), all);
    });
}

/// Python compares elements without the lock, while positions may change. So it names an element by its value, or in a
/// list of fields by its identity.
dynamic_value element_name(dynamic_field const& list, std::size_t at) {
    return list.form().child ? dynamic_value(list.field_at(at).identity()) : list.value_at(at);
}

char kind_of_names(any_field const& list) { return list.get().form().child ? 'u' : list.get().form().value_kind; }

/// Returns false if no element has this name, or if it has not the `state` that Python has compared.
bool remove_named(any_field const& list, nb::handle name, nb::handle state) {
    auto const wanted = to_value(kind_of_names(list), name);
    auto const compared = state.is_none() ? std::nullopt : std::optional(to_state(element_form(list), state));
    return list.change([&](dynamic_field const& d) {
        for (std::size_t at = 0; at < d.size(); ++at) {
            if (element_name(d, at) != wanted) continue;
            if (compared && read_state(list, d.field_at(at)).content != *compared) return false;
            d.erase_at(at);
            return true;
        }
        return false;
    });
}

/// `sources` has, for each position, the position of the element that moves there.
void permute_list(dynamic_field const& list, std::vector<std::size_t> const& sources) {
    std::deque<std::size_t> unplaced(sources.size());
    std::iota(unplaced.begin(), unplaced.end(), std::size_t(0));
    for (std::size_t to = 0; to < sources.size(); ++to) {
        auto const next = std::ranges::lower_bound(unplaced, sources[to]);
        if (next != unplaced.begin()) list.move(to + std::size_t(next - unplaced.begin()), to);
        unplaced.erase(next);
    }
}

/// Brings the named elements into this order. All others keep their positions. With `before`, it does so only if the
/// list still has exactly those elements.
bool arrange_list(any_field const& list, nb::list const& names, std::optional<nb::list> const& before) {
    auto const order = to_values(kind_of_names(list), names);
    auto const expected = before ? to_values(kind_of_names(list), *before) : std::vector<dynamic_value>();
    return list.change([&](dynamic_field const& d) {
        std::vector<dynamic_value> present;
        for (std::size_t at = 0; at < d.size(); ++at) present.push_back(element_name(d, at));
        if (before && present != expected) return false;
        std::multimap<std::string_view, std::size_t> unnamed;
        for (std::size_t at = 0; at < present.size(); ++at) unnamed.emplace(present[at].bytes(), at);
        std::vector<std::size_t> named;
        for (auto const& name : order) {
            auto const first = unnamed.lower_bound(name.bytes());
            if (first != unnamed.end() && first->first == name.bytes())
                named.push_back(unnamed.extract(first).mapped());
        }
        auto places = named;
        std::ranges::sort(places);
        std::vector<std::size_t> sources(present.size());
        std::iota(sources.begin(), sources.end(), std::size_t(0));
        for (std::size_t k = 0; k < named.size(); ++k) sources[places[k]] = named[k];
        permute_list(d, sources);
        return true;
    });
}

void reverse_list(any_field const& list) {
    list.change([](dynamic_field const& d) {
        for (std::size_t at = 1; at < d.size(); ++at) d.move(at, 0);
    });
}

void bind_lists(nb::class_<any_field>& c) {
    c.def("state_at", read_element)
        .def("part", read_slice)
        .def("pop",
             [](any_field const& f, std::int64_t index) {
                 return from_value(f.change<false>([&](dynamic_field const& d) {
                     auto const at = position_in(d, index);
                     auto value = d.value_at(at);
                     return d.erase_at(at), value;
                 }));
             })
        .def("set_at", assign_element, nb::arg(), nb::arg().none(), nb::arg())
        .def("erase_at",
             [](any_field const& f, std::int64_t index) {
                 f.change<false>([&](dynamic_field const& d) { d.erase_at(position_in(d, index)); });
             })
        .def("field_at",
             [](any_field const& f, std::int64_t index) {
                 return f.read([&](dynamic_field const& d) { return f.with(d.field_at(position_in(d, index))); });
             })
        .def("insert_field", insert_field, nb::arg(), nb::arg().none())
        .def("change_slice", change_slice, nb::arg(), nb::arg().none())
        .def("append_copies", append_copies)
        .def("remove_named", remove_named, nb::arg(), nb::arg().none())
        .def("arrange", arrange_list, nb::arg(), nb::arg().none())
        .def("reverse", reverse_list)
        .def("move", [](any_field const& f, std::int64_t from, std::int64_t to) {
            f.change([&](dynamic_field const& d) { d.move(position_in(d, from), position_in(d, to)); });
        });
}

// ---- other fields

void bind_texts_and_expiries(nb::class_<any_field>& c) {
    auto const in_ms = [](double seconds) {
        return std::chrono::ceil<std::chrono::milliseconds>(from_seconds(std::min(seconds, 9e9)));
    };
    c.def("text",
          [](any_field const& f) { return f.read([](dynamic_field const& d) { return d.view<text>().str(); }); })
        .def("set_text", [](any_field const& f,
                            std::string const& now) { f.change([&](dynamic_field const& d) { d.as<text>() = now; }); })
        .def("edit_text",
             [](any_field const& f, std::int64_t index, std::size_t count, std::string const& inserted) {
                 f.change([&](dynamic_field const& d) {
                     auto& t = d.as<text>();
                     auto const at = place_in(t.size(), index);
                     t.replace(at, std::min(count, t.size() - at), inserted);
                 });
             })
        .def("deadline",
             [](any_field const& f) {
                 auto const ms = f.read([](dynamic_field const& d) { return d.view<expiry>().deadline_ms(); });
                 return ms == never_ms ? std::nullopt : std::optional(double(ms) / 1000);
             })
        .def("expire",
             [in_ms](any_field const& f, double seconds, bool only_later) {
                 auto const after = in_ms(seconds);
                 f.change(
                     [&](dynamic_field const& d) { only_later ? d.as<expiry>().keep(after) : d.as<expiry>()(after); });
             })
        .def("never", [](any_field const& f) { f.change([](dynamic_field const& d) { d.as<expiry>().never(); }); });
}

void bind_counters(nb::class_<any_field>& c) {
    c.def("count", [](any_field const& f) { return read_count(f, nullptr); })
        .def("count_of",
             [](any_field const& f, std::int64_t value) {
                 return make_count(value, f.read([](dynamic_field const& d) { return d.identity(); }));
             })
        .def(
            "store_count", [](any_field const& f, nb::handle count) { store_count(f, nullptr, count); },
            nb::arg().none())
        .def("available",
             [](any_field const& f) {
                 return f.read([](dynamic_field const& d) { return d.view<bounded_counter>().available(); });
             })
        .def("deposit",
             [](any_field const& f, std::int64_t n) {
                 f.change([&](dynamic_field const& d) { d.as<bounded_counter>().deposit(n); });
             })
        .def("try_spend",
             [](any_field const& f, std::int64_t n) {
                 return f.change([&](dynamic_field const& d) { return d.as<bounded_counter>().try_spend(n); });
             })
        .def("spend", [](any_field const& f, std::int64_t n, double timeout) {
            auto const deadline = from_seconds(timeout);
            return operation(
                       f, [&](dynamic_field const& d, auto done) { d.spend(n, deadline, std::move(done)); }, holding(f))
                .as_change(f.space_name());
        });
}
} // namespace

void bind_fields(nb::module_& m) {
    bind_types(m);
    bind_members(m);
    auto c = bind_class<any_field>(m, "Field");
    c.def("key", key_of)
        .def("identity", [](any_field const& f) { return f.read([](dynamic_field const& d) { return d.identity(); }); })
        .def("exists", [](any_field const& f) { return f.read(std::mem_fn(&dynamic_field::exists)); })
        .def("erase", [](any_field const& f) { f.change<false>(std::mem_fn(&dynamic_field::erase)); })
        .def("member",
             [](any_field const& f, std::string const& name) {
                 return f.read([&](dynamic_field const& d) { return f.with(d[name]); });
             })
        .def("state",
             [](any_field const& f) {
                 return from_state(f.get().form(), f.read([&](dynamic_field const& d) { return read_state(f, d); }));
             })
        .def("get", [](any_field const& f) { return from_value(f.read(std::mem_fn(&dynamic_field::get))); })
        .def("has_text",
             [](any_field const& f, std::string_view text) {
                 return f.read([&](dynamic_field const& d) { return d.has_bytes(text); });
             })
        .def("set", with_value(&dynamic_field::set), nb::arg().none());
    bind_collections(c);
    bind_lists(c);
    bind_texts_and_expiries(c);
    bind_counters(c);
}

} // namespace dunlin::python
