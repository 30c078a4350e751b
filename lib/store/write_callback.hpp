// Write callback: the function that gets the result of a write. Unlike std::function, it has room for the callback of
// an entry, so a write needs no allocation for it. It can be moved, but not copied.
#pragma once
#include "store_rows.hpp"
#include <concepts>
#include <functional>
#include <memory>
#include <new>

namespace dunlin {

class write_callback {
    struct target {
        virtual ~target() = default;
        virtual void call(write_result const& r) = 0;
        virtual target* move_to(void* place) noexcept = 0;
    };
    template <class F> struct target_for final : target {
        F f;
        explicit target_for(F&& from) : f(std::move(from)) {}
        void call(write_result const& r) override { f(r); }
        target* move_to(void* place) noexcept override { return new (place) target_for(std::move(f)); }
    };
    static constexpr std::size_t room = 48;

    alignas(void*) std::byte place_[room]; // NOLINT(*-member-init): target_ says whether it is in use
    target* target_ = nullptr;

    template <class F> void keep(F f) {
        if constexpr (sizeof(target_for<F>) <= room && alignof(F) <= alignof(void*) &&
                      std::is_nothrow_move_constructible_v<F>)
            target_ = new (place_) target_for<F>(std::move(f));
        else
            keep([large = std::make_unique<F>(std::move(f))](write_result const& r) { (*large)(r); });
    }
    void clear() {
        if (target_) std::exchange(target_, nullptr)->~target();
    }

public:
    write_callback() = default;
    template <std::invocable<write_result const&> F> write_callback(F f) {
        if constexpr (std::same_as<F, std::function<void(write_result const&)>>)
            if (!f) return;
        keep(std::move(f));
    }
    write_callback(write_callback&& other) noexcept { *this = std::move(other); }
    write_callback& operator=(write_callback&& other) noexcept {
        if (this == &other) return *this;
        clear();
        if (other.target_) target_ = other.target_->move_to(place_);
        other.clear();
        return *this;
    }
    ~write_callback() { clear(); }

    explicit operator bool() const { return target_; }
    void call(write_result const& r) const { target_->call(r); }
};

} // namespace dunlin
