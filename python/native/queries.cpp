// Queries: their conditions, rows and sums.
#include "bindings.hpp"
#include "members.hpp"
#include "values.hpp"
#include <boost/asio/co_spawn.hpp>
#include <dunlin/lib/rules.hpp>
#include <dunlin/lib/service/calls/iteration.hpp>
#include <dunlin/lib/service/calls/lookups.hpp>
#include <dunlin/lib/space/context/running_loops.hpp>

namespace dunlin::python {

namespace {
using any_query = held<dynamic_query>;

nb::object from_sortable(char kind, std::string const& value) { return from_value(kind, plain_value(kind, value)); }

/// None, one value, or a list of several.
nb::object from_row_values(std::string const& kinds, std::vector<std::string> const& values) {
    if (kinds.size() < 2) return kinds.empty() ? nb::none() : from_sortable(kinds[0], values[0]);
    nb::list all;
    for (std::size_t k = 0; k < kinds.size(); ++k) all.append(from_sortable(kinds[k], values[k]));
    return all;
}

/// Gives (rows, first, total, objects as JSON). A row is (key, value), or with `are_counts` (value, count).
nb::object from_page(std::string const& kinds, bool are_counts, index_page const& page) {
    if (!page.exact) throw boost::system::system_error(node_errc::object_unknown);
    nb::list rows;
    nb::object value;
    for (std::string const* last = nullptr; auto const& row : page.rows) {
        if (!last || *last != row.value) value = from_row_values(kinds, values_in_row(kinds, row.value));
        last = kinds.size() < 2 ? &row.value : nullptr; // rows do not share a list
        rows.append(are_counts ? nb::make_tuple(value, count_in(row))
                               : nb::make_tuple(from_value('s', row.key), value));
    }
    return nb::make_tuple(rows, page.first, page.total, page.objects);
}

auto rows_for_python(dynamic_query const& of, bool are_counts = false) {
    return [kinds = of.builder().value_kinds(), are_counts](std::optional<index_page> page) -> for_python {
        if (!page) return later();
        return [kinds, are_counts, page = std::move(*page)] { return from_page(kinds, are_counts, page); };
    };
}

/// Calls to shards have a deadline, so they must not block in the disk.
run_by reader_of(any_query const& q) { return q.get().is_sharded() ? run_by::caller : run_by::caller_with_disk; }

operation read_rows(any_query const& q) {
    auto const convert = rows_for_python(q.get());
    if (auto page = at_once(q, [](dynamic_query const& rows) { return rows.builder().body().answer_at_once(); }))
        return operation(convert(std::move(page))());
    return {q, [](auto& rows, auto done) { rows.read(std::move(done)); }, convert, reader_of(q)};
}

struct later_rows {
    std::string kinds;
    std::shared_ptr<index_page const> page;
};

/// Gives a function that returns the rows, snapshots of their objects, and whether the total is known. Without
/// `must_count`, it is known only if that has cost nothing.
operation read_page(any_query const& q, bool must_count) {
    auto const body_of = [must_count](dynamic_query const& rows) {
        auto body = rows.builder().body();
        body.range().wants_total = body.range().wants_total && must_count;
        return body;
    };
    auto const convert = [q, must_count](loaded_page found) -> for_python {
        auto const& of = q.get().builder();
        bool const is_counted = must_count || found.rows.is_counted || !(found.rows.has_more() || of.wish.page.after);
        later_rows rows{of.value_kinds(), std::make_shared<index_page>(std::move(found.rows))};
        return [rows = std::move(rows), objects = as_fields(q, q.get().type(), std::move(found.objects)), is_counted] {
            return nb::make_tuple(rows, objects(), is_counted);
        };
    };
    if (auto found = at_once(q, [&](dynamic_query const& rows) { return load_page_at_once(body_of(rows)); }))
        return operation(convert(std::move(*found))());
    auto const start = [&](dynamic_query const& rows, auto done) {
        boost::asio::co_spawn(rows.executor(), load_page(body_of(rows)), std::move(done));
    };
    return {q, start, convert, reader_of(q)};
}

struct iterated_query {
    dynamic_query objects;
    std::shared_ptr<iteration_place> place;
};

iterated_query iteration_over(dynamic_query const& rows) {
    auto place = rows.begin_iteration();
    place->skips_given = false; // Python remembers these, in a file if there are many
    return {rows, std::move(place)};
}

struct created_keys {
    std::shared_ptr<skipped_keys> all;
};

operation next_objects(held<iterated_query> const& i) {
    auto const convert = [i](opened_objects found) -> for_python {
        return as_fields(i, i.get().objects.type(), found.take());
    };
    return {i, [](iterated_query const& q, auto done) { q.objects.next_objects(q.place, std::move(done)); }, convert};
}

/// Makes an operation of the coroutine make(query).
template <class Make, class Convert> operation running_query(any_query const& q, Make make, Convert convert) {
    auto const start = [&](dynamic_query const& rows, auto done) {
        boost::asio::co_spawn(rows.executor(), make(rows), std::move(done));
    };
    return {q, start, convert, reader_of(q)};
}

auto as_objects(any_query const& q) {
    return [q](std::vector<pinned> found) { return as_fields(q, q.get().type(), std::move(found)); };
}

/// Gives (values of the group, objects, count, exact sum, real sum, least, greatest) for each group.
operation read_groups(any_query const& q, std::string const& field, std::vector<std::string> const& groups) {
    auto const measured = dynamic_query::field_of(q.get().type(), field);
    indexed_fields by;
    for (auto const& name : groups) by.push_back(dynamic_query::field_of(q.get().type(), name));
    auto sums = q.get().builder();
    sums.aggregate(measured, by);
    auto const convert = [kind = kind_of_terms(measured),
                          kinds = sums.value_kinds()](std::vector<group_sums> found) -> for_python {
        return [kind, kinds, found = std::move(found)] {
            nb::list all;
            for (auto const& [values, s] : found)
                all.append(nb::make_tuple(from_row_values(kinds, values), s.objects, s.count, s.exact_sum(),
                                          s.real_sum(), s.count ? from_sortable(kind, s.least) : nb::none(),
                                          s.count ? from_sortable(kind, s.greatest) : nb::none()));
            return all;
        };
    };
    return running_query(
        q, [&](auto const&) { return read_sums(sums); }, convert);
}

/// Gives a list with the value, or an empty one.
operation read_least_or_greatest(any_query const& q, std::string const& field, bool is_greatest) {
    auto const measured = dynamic_query::field_of(q.get().type(), field);
    auto const convert = [kind = kind_of_terms(measured), is_greatest](value_sums found) -> for_python {
        return [kind, is_greatest, found = std::move(found)] {
            nb::list one;
            if (found.count) one.append(from_sortable(kind, is_greatest ? found.greatest : found.least));
            return one;
        };
    };
    return running_query(
        q, [&](auto const& rows) { return read_extreme(rows.builder(), measured, is_greatest); }, convert);
}

using kept_selection = std::shared_ptr<selected_objects>;
awaitable<std::vector<pinned>> next_selected(kept_selection of) { co_return co_await of->next(); }

void bind_lookups(nb::module_& m) {
    using form = query_expression::form;
    using service::lookup;
    using text = std::string const&;
    bind_class<lookup>(m, "Lookup")
        .def_static("test",
                    [](dynamic_type type, text field, text how, char kind, nb::list const& values, bool asks_for_none) {
                        std::vector<dynamic_value> all;
                        for (auto const one : values) all.push_back(to_value(kind, one));
                        return lookup::test(dynamic_query::test(type, field, how, all), asks_for_none);
                    })
        .def_static("number",
                    [](dynamic_type type, text field, text how, char kind, text number) {
                        return lookup::test(
                            query_expression::number_test(dynamic_query::field_of(type, field), how, kind, number),
                            false);
                    })
        .def_static("days",
                    [](dynamic_type type, text field, text how, std::vector<service::day_span> const& days) {
                        return lookup::test(service::test_of_days(dynamic_query::field_of(type, field), how, days),
                                            false);
                    })
        .def_static("null",
                    [](dynamic_type type, text field, bool is_null, bool is_reference) {
                        return lookup::test(
                            query_expression::null_test(dynamic_query::field_of(type, field), is_null, is_reference),
                            is_null);
                    })
        .def_static(
            "combined",
            [](text how, std::vector<lookup> parts) {
                return lookup{{how == "all" ? form::all : how == "any" ? form::any : form::none}, std::move(parts)};
            })
        .def_static("join",
                    [](dynamic_type with_field, text field, dynamic_type other, bool is_target, lookup const& inner) {
                        return lookup{{is_target ? form::target : form::child,
                                       dynamic_query::field_of(with_field, field),
                                       {},
                                       {},
                                       &static_cast<struct_ops const&>(other)},
                                      {inner}};
                    });
}

void bind_results(nb::class_<any_query>& query) {
    query.def("aggregate", read_groups)
        .def("extreme", read_least_or_greatest)
        .def("first",
             [](any_query const& q, bool is_reversed) {
                 auto of = q.get().builder();
                 if (is_reversed) of.require_whole("last()");
                 of.wish.page.descending = is_reversed;
                 for (auto& by : of.wish.orders) by.descending = by.descending != is_reversed;
                 return running_query(
                     q, [&](auto const&) { return first_object(of); },
                     [q](pinned one) { return as_objects(q)({std::move(one)}); });
             })
        .def("exists",
             [](any_query const& q) {
                 return running_query(
                     q, [](auto const& rows) { return has_rows(rows.builder()); }, [](bool has) { return later(has); });
             })
        .def("explain",
             [](any_query const& q) {
                 return running_query(
                     q, [](auto const& rows) { return explain_query(rows.builder()); },
                     [](query_explanation const& e) { return later(std::tuple(e.index, e.examined, e.rows)); });
             })
        .def("selection",
             [](any_query const& q, std::string const& call) {
                 return q.with(std::make_shared<selected_objects>(q.get().builder(), call.c_str()));
             })
        .def("next_selected",
             [](any_query const& q, held<kept_selection> const& of) {
                 return running_query(
                     q, [&](auto const&) { return next_selected(of.get()); }, as_objects(q));
             })
        .def("rows_at_once", [](any_query const& q, std::size_t last) {
            return q.read([&](auto const& rows) { return rows.builder().body().rows_at_once(last); });
        });
}

struct followed_query {
    dynamic_query rows;
    std::shared_ptr<reported_page> last = std::make_shared<reported_page>();
};

auto with_bound(dynamic_query (dynamic_query::*call)(dynamic_value const&) const) {
    return [call](any_query const& q, nb::handle bound) {
        q.get() = (q.get().*call)(to_value(q.get().value_kind(), bound));
    };
}

/// These change a query that only their caller has, so they need no lock.
void bind_building(nb::class_<any_query>& query) {
    using text = std::string const&;
    static auto const order_of = [](any_query const& q, text field, bool is_descending) {
        return field_order{dynamic_query::field_of(q.get().type(), field), is_descending};
    };
    query.def("copy", [](any_query const& q) { return q.with(q.get()); })
        .def("where", [](any_query const& q, service::lookup const& l) { q.get().builder().where(l.expression()); })
        .def("compare",
             [](any_query const& q, text field, text how, char kind, nb::handle value) {
                 q.get().builder().where(dynamic_query::test(q.get().type(), field, how, {to_value(kind, value)}));
             })
        .def("within", [](any_query const& q, text how, char kind,
                          text number) { q.get().builder().keep_within(how, kind, number); })
        .def("scan", [](any_query const& q) { q.get().builder().wish.origin = row_origin::scan; })
        .def("without_total", [](any_query const& q) { q.get().builder().wish.page.wants_total = false; })
        .def("with_json", [](any_query const& q) { q.get().builder().with_json = true; })
        .def("order_by", [](any_query const& q, text field,
                            bool is_descending) { q.get().builder().order_by(order_of(q, field, is_descending)); })
        .def("then_by", [](any_query const& q, text field,
                           bool is_descending) { q.get().builder().then_by(order_of(q, field, is_descending)); })
        .def("at_least", with_bound(&dynamic_query::at_least))
        .def("at_most", with_bound(&dynamic_query::at_most))
        .def("after",
             [](any_query const& q, text key, nb::list const& values) {
                 std::vector<dynamic_value> all;
                 for (char const kind : q.get().builder().value_kinds())
                     all.push_back(to_value(kind, values[all.size()]));
                 q.get() = q.get().after_values(key, all);
             })
        .def("skip", [](any_query const& q, std::size_t n) { q.get().builder().wish.page.skip = n; })
        .def("limit", [](any_query const& q, std::size_t n) { q.get().builder().limit(n); });
}

} // namespace

void bind_queries(nb::module_& m) {
    bind_lookups(m);
    bind_class<held<kept_selection>>(m, "Selection");
    bind_class<later_rows>(m, "LaterRows").def("__call__", [](later_rows const& rows) {
        return from_page(rows.kinds, false, *rows.page);
    });
    auto query = bind_class<any_query>(m, "Query");
    bind_results(query);
    bind_building(query);
    query
        .def("count_rows",
             [](any_query const& q) {
                 return operation(
                     q, [](auto& rows, auto done) { rows.count(std::move(done)); }, reader_of(q));
             })
        .def("count_by",
             [](any_query const& q, std::string const& field) {
                 auto const counts = q.get().count_by(field).skip(0);
                 return operation(
                     q, [&](auto&, auto done) { counts.read(std::move(done)); }, rows_for_python(counts, true),
                     reader_of(q));
             })
        .def("objects", [](any_query const& q) { return outside_atomic(q, iteration_over); })
        .def("created_keys",
             [](any_query const& q) {
                 return q.read([](dynamic_query const& rows) {
                     return created_keys{service::begin_loop(rows.builder().scope(), rows.builder().type())};
                 });
             })
        .def("page", read_page)
        .def("rank",
             [](any_query const& q, std::string const& key) {
                 return operation(
                     q, [&](auto& rows, auto done) { rows.read_rank(key, std::move(done)); }, reader_of(q));
             })
        .def("read", read_rows)
        .def("watch",
             [](any_query const& q) {
                 q.read([](auto const& rows) { rows.builder().body().require_watchable(); });
                 return q.with(followed_query{q.get()});
             })
        .def(
            "keys",
            [](any_query const& q, std::string const& prefix, std::string const& after,
               std::optional<std::size_t> limit) {
                auto const start = [&](auto& all, auto done) {
                    auto const keys = all.keys().prefix(prefix).after(after);
                    (limit ? keys.limit(*limit) : keys).read(std::move(done));
                };
                return operation(q, start, [](key_page page) { return later(std::move(page.keys)); });
            },
            nb::arg(), nb::arg(), nb::arg().none())
        .def("keys_with_json",
             [](any_query const& q, std::string const& after, std::size_t limit) {
                 auto const start = [&](auto& all, auto done) {
                     all.keys().after(after).limit(limit).with_objects().read(std::move(done));
                 };
                 return operation(q, start, [](key_page page) {
                     return later(std::tuple(std::move(page.keys), std::move(page.objects), page.has_more));
                 });
             })
        .def("count", [](any_query const& q, std::string const& prefix) {
            return operation(
                q, [&](auto& all, auto done) { all.keys().prefix(prefix).count(std::move(done)); }, run_by::caller);
        });
    bind_class<created_keys>(m, "CreatedKeys")
        .def("__bool__", [](created_keys const& keys) { return !keys.all->empty(); })
        .def("__contains__", [](created_keys const& keys, std::string const& key) { return keys.all->has(key); });
    bind_class<held<iterated_query>>(m, "Iteration").def("next", next_objects);
    bind_class<held<followed_query>>(m, "QueryWatch").def("next", [](held<followed_query> const& w) {
        return operation(
            w, [](followed_query const& f, auto done) { f.rows.next(f.last, std::move(done)); },
            rows_for_python(w.get().rows));
    });
}

} // namespace dunlin::python
