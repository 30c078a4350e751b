// Object key: the parameter of calls that take a key. It takes what a std::string takes, a std::string_view, an
// integer, and a field that has one of these.
#pragma once
#include <concepts>
#include <string>

namespace dunlin {

template <class T>
concept integer_key = std::integral<T> && sizeof(T) > 1;
template <class Field>
concept integer_field = !std::convertible_to<Field, std::string> && requires(Field const& f) {
    requires integer_key<std::remove_cvref_t<decltype(f.value())>>;
    f.is_attached();
};

struct object_key : std::string {
    using std::string::string;
    object_key() = default;
    object_key(std::string_view text) : std::string(text) {}
    object_key(std::string&& text) : std::string(std::move(text)) {}
    template <integer_key N> object_key(N number) : std::string(std::to_string(number)) {}
    template <integer_field Field> object_key(Field const& number) : object_key(number.value()) {}
    template <std::convertible_to<std::string> T>
    requires(!std::same_as<std::remove_cvref_t<T>, object_key>) object_key(T&& text)
        : std::string(converted(std::forward<T>(text))) {} // NOLINT(*-forwarding-reference-overload)

private:
    static std::string converted(std::string text) { return text; }
};

/// The same for a call that does not keep the key. It does not copy a string.
class key_view {
    std::string_view text_;
    object_key own_;

public:
    key_view() = default;
    key_view(char const* text, std::size_t size) : text_(text, size) {}
    template <class T>
    requires(!std::same_as<std::remove_cvref_t<T>, key_view> &&
             (std::convertible_to<T, std::string_view> || std::convertible_to<T, object_key>))
        key_view(T&& key) { // NOLINT(*-forwarding-reference-overload)
        if constexpr (std::convertible_to<T, std::string_view>)
            text_ = std::forward<T>(key);
        else
            own_ = object_key(std::forward<T>(key));
    }

    operator std::string_view() const { return own_.empty() ? text_ : std::string_view(own_); }
};

} // namespace dunlin
