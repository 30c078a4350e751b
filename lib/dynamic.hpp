// Dynamic objects: opens, watches and queries objects whose types are declared at run time. Bindings for other
// languages and generic servers use it (docs/guides/dynamic.md).
//
//   dunlin::dynamic_objects const all(node.space("main"));
//   dunlin::dynamic_ref home = co_await all.open(page, "home");
//
// Each call behaves like that of the same name in space.hpp or query.hpp.
// Threads  Use it on the executor of the space.
#pragma once
#pragma push_macro("slots") // Qt defines these two
#pragma push_macro("emit")
#undef slots
#undef emit
#include "dynamic_field.hpp"
#include "query.hpp"

namespace dunlin {

struct dynamic_change {
    std::string key;                  // empty as in change<T>
    std::vector<std::string> touched; // the fields that may have changed
    bool erased = false, remote = false;
};

class dynamic_watch {
public:
    dynamic_watch(std::shared_ptr<space_body> space, std::unique_ptr<object_watch> w, field_form const& type)
        : watch_(std::move(space), std::move(w)), type_(&type) {}

    /// Waits for the next change. The result is empty when the node has stopped.
    template <class Token = default_token> auto next(Token&& token = Token()) {
        return wait_for<void(boost::system::error_code, std::optional<dynamic_change>)>(std::forward<Token>(token),
                                                                                        waiting());
    }

private:
    shared_watch watch_;
    field_form const* type_;

    call_start<std::optional<dynamic_change>> waiting() const;
};

/// Selects and orders objects by their indexed fields.
class dynamic_query {
public:
    dynamic_query(query_scope in, dynamic_type type) : built_(std::move(in).of_program(), type), type_(type) {}

    /// The fields of a scan need not be indexed.
    dynamic_query scan() const;
    /// For a query_expression. `name` may be "$key", or "$number" for a key that is one. Throws not_indexed.
    static indexed_field field_of(dynamic_type type, std::string_view name);
    /// query_expression::test() for a field of the type.
    static query_expression test(dynamic_type type, std::string_view field, std::string_view lookup,
                                 std::vector<dynamic_value> const& values);
    dynamic_query where(query_expression condition) const;
    dynamic_query where(std::string_view field, dynamic_value const& v) const;
    dynamic_query where(std::string_view field, comparison_with how, dynamic_value const& v) const;
    dynamic_query where_any(std::string_view field, std::vector<dynamic_value> const& values) const;
    dynamic_query order_by(std::string_view field, order by = ascending) const;
    dynamic_query then_by(std::string_view field, order by = ascending) const;
    /// The rows are counts then, see count_in().
    dynamic_query count_by(std::string_view field) const;
    /// These need a field: call them behind where() or order_by().
    dynamic_query at_least(dynamic_value const& v) const;
    dynamic_query at_most(dynamic_value const& v) const;
    /// See query_builder::keep_within().
    dynamic_query within(std::string_view lookup, char kind, std::string_view number) const;
    dynamic_query after(std::string key, dynamic_value const& v) const;
    dynamic_query after_values(std::string key, std::vector<dynamic_value> const& values) const;
    /// For rows without values.
    dynamic_query after(std::string key) const;
    dynamic_query skip(std::size_t n) const;
    dynamic_query limit(std::size_t n) const;
    dynamic_query without_total() const;
    dynamic_query with_json() const;

    /// That of the field that was named last. It is 0 behind where_any(), whose rows have no values. plain_value()
    /// turns the bytes of a row into those of a dynamic_value.
    char value_kind() const;
    /// For the functions of query_builder.hpp.
    query_builder const& builder() const { return built_; }
    /// The same, to change the query in place.
    query_builder& builder() { return built_; }
    dynamic_type type() const { return type_; }
    std::optional<std::size_t> rank(std::string_view key) const { return body().rank(key); }
    template <class Token = default_token> auto read_rank(std::string key, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, std::optional<std::size_t>)>(std::forward<Token>(token),
                                                                                     body().ranking_of(std::move(key)));
    }
    template <class Token = default_token> auto read(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, index_page)>(std::forward<Token>(token),
                                                                     body().reading_complete());
    }
    template <class Token = default_token> auto count(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, std::size_t)>(std::forward<Token>(token), body().counting());
    }
    /// With a new `last`, it returns the present rows. Later calls wait until they differ from those returned last.
    template <class Token = default_token>
    auto next(std::shared_ptr<reported_page> const& last, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, std::optional<index_page>)>(std::forward<Token>(token),
                                                                                    body().next(last));
    }
    /// These two iterate over the selected objects, or over all if nothing is selected.
    std::shared_ptr<iteration_place> begin_iteration() const { return built_.body_for_loop().begin_iteration(); }
    template <class Token = default_token>
    auto next_objects(std::shared_ptr<iteration_place> const& place, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, opened_objects)>(std::forward<Token>(token),
                                                                         built_.body_for_loop().next_objects(place));
    }
    /// Snapshots of the objects with these keys, as far as they still meet the conditions. Await it on executor().
    awaitable<std::vector<dynamic_ref>> load(std::vector<std::string> keys) const;
    awaitable<loaded_page> page() const { return load_page(body()); }
    any_io_executor executor() const { return built_.scope().executor(); }
    bool is_sharded() const { return bool(built_.scope().shards()); }
    /// Of all objects of the type, whatever this query selects.
    key_query keys() const { return {built_.scope(), type_}; }

private:
    query_builder built_;
    dynamic_type type_;

    template <class Change> dynamic_query with(Change change) const;
    std::string bytes_of(dynamic_value const& v) const;
    query_body body() const { return built_.body(); }
};

class dynamic_objects {
public:
    explicit dynamic_objects(dunlin::space s) : space_(std::move(s)) {}
    dunlin::space const& space() const { return space_; }

    void declare(dynamic_type type) const { space_.declare(type); }
    template <class Token = default_token>
    auto open(dynamic_type type, std::string key, Token&& token = Token()) const {
        return wait_unless_ready<dynamic_ref>(std::forward<Token>(token), opening(space_, type, std::move(key)));
    }
    awaitable<std::vector<dynamic_ref>> open_many(dynamic_type type, std::vector<std::string> keys) const;
    /// An empty ref if open() would have to read the file.
    dynamic_ref local(dynamic_type type, std::string_view key) const {
        return {space_.in_memory(type, key), type.form()};
    }
    /// Like local() for each key, but faster.
    std::vector<dynamic_ref> local_many(dynamic_type type, std::span<std::string const> keys) const;
    dynamic_ref open_now(dynamic_type type, std::string const& key) const {
        return {space_.load_now(type, key), type.form()};
    }
    /// An empty key becomes a UUID. `fill` and `change` get the object.
    using filler = std::function<void(dynamic_ref const&)>;
    awaitable<dynamic_ref> create(dynamic_type type, std::string key, filler fill) const;
    dynamic_ref create_now(dynamic_type type, std::string const& key, filler const& fill) const;
    dynamic_ref get_or_create_now(dynamic_type type, std::string const& key, filler const& fill) const;
    awaitable<dynamic_ref> update(dynamic_type type, std::string key, filler change) const;
    dynamic_query all(dynamic_type type) const { return {space_, type}; }
    dynamic_watch watch(dynamic_type type, object_watch::when w = object_watch::when::applied) const;
    static dynamic_watch watch(dynamic_ref const& object, object_watch::when w = object_watch::when::applied);
    /// The same as space::seal().
    receipt seal_all() const { return space_.seal(); }

    /// An atomic for callers that cannot pass a function. It is undone if it is destroyed without commit(). Nothing
    /// else may run on the executor meanwhile, and it must end on the thread on which it began.
    class atomic {
    public:
        explicit atomic(dunlin::space in) : in_(std::move(in)), scope_(std::in_place, in_.body()) {}
        atomic(atomic const&) = delete;
        atomic& operator=(atomic const&) = delete;
        ~atomic() = default;
        /// Throws bad_call the second time.
        receipt commit();

    private:
        dunlin::space const in_;
        std::optional<dunlin::space::atomic_scope> scope_;
    };

private:
    class opening {
        dunlin::space::opening object_;
        dynamic_type type_;

    public:
        using value = dynamic_ref;
        opening(dunlin::space const& in, dynamic_type type, std::string key)
            : object_(in, type, std::move(key), std::chrono::nanoseconds::min(), true), type_(type) {}
        std::optional<dynamic_ref> answer_now() const;
        call_start<dynamic_ref> start() const;
    };

    dunlin::space space_;
};

} // namespace dunlin

#pragma pop_macro("emit")
#pragma pop_macro("slots")
