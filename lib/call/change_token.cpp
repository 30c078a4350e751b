#include "change_token.hpp"
#include "../../net/system/crypto.hpp"
#include "../../net/wire/entry.hpp"

namespace dunlin {

namespace {
constexpr std::size_t token_check_size = 3;

std::string token_check(bytes_view bytes, std::string_view subject) {
    encoder both;
    both.buffer().reserve(subject.size() + bytes.size() + sizeof(std::uint64_t));
    both.bytes(subject);
    both.raw(bytes);
    encoder out;
    out.u64(hash64(both.view()));
    return std::string(out.view().substr(0, token_check_size));
}
} // namespace

std::string checked_text(std::string bytes, std::string_view subject) {
    bytes += token_check(bytes, subject);
    return to_base64url(bytes);
}

std::optional<std::string> checked_bytes(std::string_view text, std::string_view subject) {
    std::string bytes(text.size() * 3 / 4, '\0');
    if (bytes.size() < token_check_size) return std::nullopt;
    if (!from_base64url(text, {reinterpret_cast<std::uint8_t*>(bytes.data()), bytes.size()})) return std::nullopt;
    auto check = bytes.substr(bytes.size() - token_check_size);
    bytes.resize(bytes.size() - token_check_size);
    return check == token_check(bytes, subject) ? std::optional(std::move(bytes)) : std::nullopt;
}

std::string change_token::text(std::string_view space) const {
    constexpr std::size_t usual_bytes = 40;
    encoder out;
    out.buffer().reserve(usual_bytes);
    write_writer(out, writer);
    out.u(number);
    return checked_text(out.take(), space);
}

std::optional<change_token> change_token::read(std::string_view text, std::string_view space) {
    auto bytes = checked_bytes(text, space);
    if (!bytes) return std::nullopt;
    decoder in(*bytes);
    change_token found;
    found.writer = read_writer(in);
    found.number = in.u();
    return in.finished() ? std::optional(found) : std::nullopt;
}

} // namespace dunlin
