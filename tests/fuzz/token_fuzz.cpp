// Fuzzes the reader of change tokens, which clients send. It must accept only what text() writes.
//
//   input := mode u8 | piece space | ...     mode mod 2
//     0  text       the token as a client sends it
//     1  bytes      the content of a token. It gets the right check, which random changes would hardly ever find.
#include "driver.hpp"
#include <dunlin/lib/call/change_token.hpp>

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    fuzz::input in(data, size);
    bool const needs_check = in.u8() % 2;
    auto const space = in.piece(), rest = in.rest();
    std::string text(rest);
    if (needs_check) {
        text = dunlin::checked_text(text, space);
        fuzz::must(dunlin::checked_bytes(text, space) == rest, "checked bytes do not come back");
    }
    auto token = dunlin::change_token::read(text, space);
    if (!token) return -1;
    fuzz::must(token->text(space) == text, "a token has two texts");
    return 0;
}

std::vector<std::string> fuzz_samples() {
    std::vector<std::string> out;
    for (std::uint64_t number : {std::uint64_t(1), std::uint64_t(300), ~std::uint64_t(0)}) {
        auto text = dunlin::change_token{{{7, 0xFF, 0xFF}, 1'767'225'600, 9}, number}.text("main");
        out.push_back('\0' + fuzz::piece("main") + text);
        out.push_back('\1' + fuzz::piece("main") + *dunlin::checked_bytes(text, "main"));
    }
    return out;
}
