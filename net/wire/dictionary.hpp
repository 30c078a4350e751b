// Dictionary: short numbers for values that the messages of a link name again and again.
//
// The sender gives each value a number and defines it before its first use. When all numbers are in use, the oldest one
// gets a new value. The receiver keeps the latest definition. Each direction of a link has dictionaries of its own.
#pragma once
#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

namespace dunlin {

/// Lets a hash table of strings be searched with a view.
struct name_hash {
    using is_transparent = void;
    std::size_t operator()(std::string_view name) const { return std::hash<std::string_view>()(name); }
};

/// `map` is a map from values to std::uint32_t. `size_max` is a power of two.
template <class map, std::uint32_t size_max> class sender_dictionary {
    map numbers_;
    std::vector<typename map::key_type> values_; // by number
    std::uint32_t defined_ = 0;                  // how many definitions were made so far

public:
    struct place {
        std::uint32_t number;
        bool is_new; // the number must first be defined for the receiver
    };
    template <class value> place number_of(value const& v) {
        if (auto it = numbers_.find(v); it != numbers_.end()) return {it->second, false};
        auto number = defined_++ % size_max;
        if (number < values_.size()) {
            numbers_.erase(values_[number]);
            values_[number] = v;
        } else {
            values_.emplace_back(v);
        }
        numbers_.emplace(values_[number], number);
        return {number, true};
    }
};

template <class value, std::uint32_t size_max> class receiver_dictionary {
    std::vector<value> values_; // by number

public:
    /// Gives `number` the value `v`. Returns false unless the number is in use or is the next free one.
    [[nodiscard]] bool define(std::uint64_t number, value v) {
        if (number > values_.size() || number >= size_max) return false;
        if (number == values_.size()) values_.emplace_back();
        values_[number] = std::move(v);
        return true;
    }
    /// Null if the number was never defined. Valid until the next define().
    value const* find(std::uint64_t number) const { return number < values_.size() ? &values_[number] : nullptr; }
};

} // namespace dunlin
