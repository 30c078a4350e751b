// Value sums: the count, the sum, the least and the greatest of some values. Those of several shards can be added.
#pragma once
#include "../../crdt/decimal.hpp"
#include <memory>

namespace dunlin {

class value_sums {
public:
    std::size_t objects = 0, count = 0; // `count` leaves out the optionals without a value
    std::string least, greatest;        // sortable (crdt/type/index_values.hpp), and valid if count > 0
    char kind = 0;                      // inside of an optional

    void add(char of_kind, bytes_view sortable);
    void add(value_sums const& other);
    bool has_numbers() const { return std::string_view("iubdn").find(kind) != std::string_view::npos; }
    /// The sum of integers, truth values and decimals, such as "-12.5".
    std::string exact_sum() const;
    /// The sum of any numbers.
    double real_sum() const;

    std::string bytes() const;
    /// Throws `malformed`.
    static value_sums read(bytes_view bytes);

private:
    struct large;
    std::int64_t small_ = 0;
    std::shared_ptr<large> large_; // what does not fit into small_. Copies share it until one changes
    double real_ = 0, rounded_off_ = 0;

    void note_extremes(bytes_view low, bytes_view high);
    void add_exactly(std::string text);
    void add_real(double x);
};

} // namespace dunlin
