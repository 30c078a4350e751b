// Fuzzes the reader of repair orders. It must accept only what write() writes.
#include "driver.hpp"
#include <dunlin/lib/node/file/repair_order.hpp>

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    std::string_view bytes(reinterpret_cast<char const*>(data), size);
    auto order = dunlin::repair_order::read(bytes);
    if (!order) return -1;
    fuzz::must(order->write() == bytes, "an order has two encodings");
    fuzz::must(!dunlin::repair_order::read(bytes.substr(0, size - 1)), "a part of an order was accepted");
    return 0;
}

std::vector<std::string> fuzz_samples() {
    return {dunlin::repair_order{1'767'225'600, {7}, "10.0.0.1:7700", {"dunlin", "main"}}.write(),
            dunlin::repair_order{1, {}, "", {}}.write()};
}
