// Backfill: gives a field its first value in the objects that lack one, or rewrites the values that were stored under
// its earlier types. The caller drives it, because only its language can call a factory or a conversion.
//
// One run of a field goes on at a time, as the owner of a name. So no value is made twice, and no old number is added
// to a counter twice. Its writes lose against all concurrent ones. A run that was interrupted can begin again.
// Threads  Await its calls on the executor of the scope.
#pragma once
#include "../../decisions.hpp"
#include "../write_request.hpp"

namespace dunlin::service {

class backfill_run {
public:
    /// An object that needs a value from the caller.
    struct lacking {
        pinned object;
        bool is_first; // it needs one from the factory, and otherwise its earlier value converted
    };

    /// Throws bad_call unless the field with this stored name has a factory or an earlier type.
    backfill_run(query_scope in, struct_ops const& type, std::string const& field);

    /// Writes the values for the last result, and returns the next objects. When it returns none, the run is complete.
    awaitable<std::vector<lacking>> next(std::vector<std::string> values);
    /// How many objects it has changed.
    std::size_t count() const { return count_; }
    /// Lets the next run begin.
    void give_up() { owner_ = {}; }

private:
    query_scope const in_;
    struct_ops const& type_;
    struct_ops::member const& member_;
    ownership owner_;
    std::string after_, unconverted_; // keys
    std::vector<lacking> asked_;
    std::size_t count_ = 0;
    bool has_begun_ = false, has_more_ = true;

    bool converts() const { return member_.rules && !member_.rules->earlier.empty(); }
    std::vector<std::string> stored_earlier_kinds() const;
    write_request request_for(pinned const& object, char const* name, std::optional<std::string> value) const;
    awaitable<void> begin();
    awaitable<void> write(std::vector<write_request> rows);
    awaitable<void> take_page();
    awaitable<void> finish();
};

} // namespace dunlin::service
