// Object key: the parameter of calls that keep a key. It takes what a std::string takes, a std::string_view, and
// an integer.
#pragma once
#include <array>
#include <charconv>
#include <concepts>
#include <string>

namespace dunlin {

template <class T>
concept integer_key = std::integral<T> && sizeof(T) > 1;

struct object_key : std::string {
    using std::string::string;
    object_key() = default;
    object_key(std::string_view text) : std::string(text) {}
    object_key(std::string&& text) : std::string(std::move(text)) {}
    template <integer_key N> object_key(N number) : std::string(std::to_string(number)) {}
    template <std::convertible_to<std::string> T>
    requires(!std::same_as<std::remove_cvref_t<T>, object_key>) object_key(T&& text)
        : std::string(converted(std::forward<T>(text))) {} // NOLINT(*-forwarding-reference-overload)

private:
    static std::string converted(std::string text) { return text; }
};

/// The same for a call that does not keep the key. It copies no text.
class key_view {
    std::string_view text_;
    std::array<char, 40> digits_{};
    std::size_t count_ = 0; // of these

public:
    key_view() = default;
    template <std::convertible_to<std::string_view> T> // NOLINTNEXTLINE(*-forwarding-reference-overload)
    requires(!std::same_as<std::remove_cvref_t<T>, key_view>) key_view(T&& text) : text_(std::forward<T>(text)) {}
    key_view(char const* text, std::size_t size) : text_(text, size) {}
    template <integer_key N> key_view(N number) {
        count_ =
            std::size_t(std::to_chars(digits_.data(), digits_.data() + digits_.size(), number).ptr - digits_.data());
    }

    operator std::string_view() const { return count_ ? std::string_view(digits_.data(), count_) : text_; }
};

} // namespace dunlin
