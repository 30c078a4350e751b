// Object key: the parameter of calls that keep a key. It takes what a std::string takes, and a std::string_view.
#pragma once
#include <concepts>
#include <string>

namespace dunlin {

struct object_key : std::string {
    using std::string::string;
    object_key() = default;
    object_key(std::string_view text) : std::string(text) {}
    object_key(std::string&& text) : std::string(std::move(text)) {}
    template <std::convertible_to<std::string> T>
    requires(!std::same_as<std::remove_cvref_t<T>, object_key>) object_key(T&& text)
        : std::string(converted(std::forward<T>(text))) {} // NOLINT(*-forwarding-reference-overload)

private:
    static std::string converted(std::string text) { return text; }
};

} // namespace dunlin
