// Query body: runs a planned query, whatever its types are. query.hpp and dynamic.hpp have the calls for programs.
#pragma once
#include "key_query.hpp"
#include "space/core/index/query_plan.hpp"

namespace dunlin {

namespace sharding {
struct index_name;
class page_watch;
} // namespace sharding

class skipped_keys;

/// A read without a limit returns at most so many results. If there are more, it fails with too_many_results().
constexpr std::size_t results_max = 100'000;
boost::system::error_code too_many_results(std::string_view type, bool with_json);

/// The page that the watch of a query returned last.
struct reported_page {
    index_page page;
    bool waits = false;
    std::shared_ptr<sharding::page_watch> of_shards{};
};

/// Where an iteration over objects goes on.
struct iteration_place {
    std::optional<index_row> row{}; // of a query
    std::int64_t hash = -1;         // of all objects
    std::size_t left = SIZE_MAX;
    std::shared_ptr<index_page const> ahead{}; // rows that were read before their objects
    std::size_t taken = 0;                     // of these
    std::shared_ptr<skipped_keys> skipped{};   // from the first read to the last (running_loops.hpp)
    bool skips_given = false;                  // a change can move an object ahead of the iteration
};

/// The next objects of an iteration. It moves on when they are taken, so a cancelled call loses none.
struct opened_objects {
    std::vector<pinned> objects{};
    iteration_place next{};
    std::shared_ptr<iteration_place> of{};

    std::vector<pinned> take();
};

/// Rows, and snapshots of those of their objects that still meet the conditions.
struct loaded_page {
    index_page rows;
    std::vector<pinned> objects;
};

/// The part of a query that does not depend on its types.
class query_body {
    query_scope scope_;
    field_index* index_ = nullptr;                     // null in a sharded space, and if it examines objects
    std::shared_ptr<sharding::index_name const> name_; // null unless index_ is
    struct_ops const* type_;
    query_plan plan_;

public:
    bool has_limit = false, with_json = false;

    query_body(query_scope in, struct_ops const& type, query_plan plan);
    query_body(query_scope in, struct_ops const& type, indexed_fields const& fields)
        : query_body(std::move(in), type, query_plan{{fields}}) {}
    query_body(query_body const&);
    query_body(query_body&&) noexcept;
    query_body& operator=(query_body const&);
    query_body& operator=(query_body&&) noexcept;
    ~query_body();

    query_scope const& scope() const { return scope_; }
    /// The same query in another scope of its space or its shards.
    query_body in(query_scope other) const;
    struct_ops const& type() const { return *type_; }
    query_plan& plan() { return plan_; }
    query_plan const& plan() const { return plan_; }
    index_range& range() { return plan_.range; }
    index_range const& range() const { return plan_.range; }

    std::optional<index_page> local() const;
    /// Like local(), but it never blocks.
    std::optional<index_page> at_once() const;
    std::optional<std::size_t> rank(std::string_view key) const;
    call_start<index_page> reading() const;
    /// For a program: like reading(), but with the check of require_complete().
    call_start<index_page> reading_complete() const;
    /// These three fail with object_unknown if the answer would not be exact.
    call_start<index_page> reading_exactly() const;
    call_start<std::size_t> counting() const;
    call_start<std::optional<std::size_t>> ranking_of(std::string key) const;
    call_start<std::optional<index_page>> next(std::shared_ptr<reported_page> const& last) const;
    /// True if the object meets the conditions now.
    bool selects(object const& o) const;
    sharding::index_name name() const;
    /// True if an index of this node has all its rows.
    bool has_index() const { return index_; }
    bool has_joins() const { return plan_.shape.examined && plan_.shape.examined->where.has_join(); }
    /// The size of the next page of a loop. It grows if each page may have to examine all selected objects again.
    std::size_t rows_at_once(std::size_t last) const;
    /// Throws object_unknown unless the page is exact, and too_many_results() if it lacks rows without a limit.
    void require_complete(index_page const& page) const;
    /// Throws bad_call if next() would.
    void require_watchable() const;
    /// Like at_once(), but only if read() would give the same without waiting.
    std::optional<index_page> answer_now() const;
    /// The same for a program that lets other work run by itself. It calls require_complete().
    std::optional<index_page> answer_at_once() const;
    /// Without fields, it iterates over all objects.
    std::shared_ptr<iteration_place> begin_iteration() const;
    call_start<opened_objects> next_objects(std::shared_ptr<iteration_place> const& place) const;

private:
    space_body& body() const { return *scope_.in().body(); }
    /// The same query, but its rows have the values of the index (integer_keys.hpp).
    query_body unnumbered() const;
    std::optional<index_page> shown(std::optional<index_page> page) const;
    /// With `last`, it waits for other rows.
    void read(std::shared_ptr<index_page> last, page_handler handler) const;
    void read_others_of_shards(std::shared_ptr<reported_page> const& last, page_handler handler) const;
};

awaitable<loaded_page> load_page(query_body of);
/// The same, if answer_at_once() has the rows, and their objects are in memory.
std::optional<loaded_page> load_page_at_once(query_body const& of);
/// load_page() with a pointer, which spares programs compiling the destructor of a page.
awaitable<std::shared_ptr<loaded_page>> load_shared_page(query_body of);
/// Leaves out the snapshots that are empty, or do not meet the conditions.
awaitable<std::vector<pinned>> only_selected(query_plan plan, awaitable<std::vector<pinned>> loading);

} // namespace dunlin
