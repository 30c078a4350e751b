// Memory rows: the table of names of a file, in memory. It is all that a codec needs of a file.
#pragma once
#include <algorithm>
#include <array>
#include <dunlin/lib/store/name_numbers.hpp>
#include <vector>

namespace dunlin {

class memory_rows final : public name_numbers {
public:
    std::uint32_t intern(name_kind kind, bytes_view bytes) override {
        auto& all = names_.at(std::size_t(kind));
        auto at = std::size_t(std::find(all.begin(), all.end(), bytes) - all.begin());
        if (at == all.size()) all.emplace_back(bytes);
        return std::uint32_t(at + 1);
    }
    std::string name(name_kind kind, std::uint32_t number) const override {
        auto& all = names_.at(std::size_t(kind));
        return number && number <= all.size() ? all[number - 1] : std::string();
    }

private:
    std::array<std::vector<std::string>, 4> names_; // by name_kind
};

} // namespace dunlin
