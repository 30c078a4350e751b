// Function view: a parameter that takes any function, for the time of the call. Unlike a std::function, it allocates
// nothing, and is quick to compile.
#pragma once
#include <concepts>
#include <memory>

namespace dunlin {

template <class Signature> class function_view;
template <class Result, class... Arguments> class function_view<Result(Arguments...)> {
    void const* function_;
    Result (*call_)(void const*, Arguments...);

    template <class F> static Result call(void const* f, Arguments... arguments) {
        return (*static_cast<F*>(const_cast<void*>(f)))(static_cast<Arguments&&>(arguments)...);
    }

public:
    template <class F>
    requires(!std::same_as<std::remove_cvref_t<F>, function_view>) // NOLINTNEXTLINE(*-forwarding-reference-overload)
        function_view(F&& f)
    noexcept : function_(std::addressof(f)), call_(call<std::remove_reference_t<F>>) {}

    Result operator()(Arguments... arguments) const { return call_(function_, static_cast<Arguments&&>(arguments)...); }
};

} // namespace dunlin
