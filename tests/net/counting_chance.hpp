// A predictable source of "random" bytes for tests: 0, 1, 2 and so on.
#pragma once
#include <cstdint>
#include <dunlin/net/system/seams.hpp>
#include <span>

struct counting_chance : dunlin::chance {
    std::uint8_t next_byte = 0;
    void fill(std::span<std::uint8_t> bytes) override {
        for (auto& b : bytes) b = next_byte++;
    }
};
