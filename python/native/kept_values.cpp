#include "kept_values.hpp"

namespace dunlin::python {

namespace {
class kept_values final : public snapshot_attachment {
public:
    std::vector<kept_value> all;

    explicit kept_values(std::size_t count) : all(count) {}

    void release() noexcept override {
        next_ = released_.load();
        while (!released_.compare_exchange_weak(next_, this)) {}
    }
    static void free_released() {
        if (!released_.load(std::memory_order_relaxed)) return;
        for (std::unique_ptr<kept_values> one(released_.exchange(nullptr)); one; one.reset(one->next_))
            for (auto& value : one->all) value.forget();
    }

private:
    static inline constinit std::atomic<kept_values*> released_ = nullptr;
    kept_values* next_ = nullptr;
};

snapshot_attachment* attach_values(std::atomic<snapshot_attachment*>& to, std::size_t count) {
    kept_values::free_released();
    auto made = std::make_unique<kept_values>(count);
    snapshot_attachment* earlier = nullptr;
    return to.compare_exchange_strong(earlier, made.get()) ? made.release() : earlier;
}
} // namespace

void kept_value::keep(std::uint64_t reader, nb::handle value) {
    if (std::uint64_t none = 0;
        !reader_.load(std::memory_order_relaxed) && reader_.compare_exchange_strong(none, reader))
        value_.store(value.inc_ref().ptr(), std::memory_order_release);
}

kept_value* kept_value_of(dynamic_field const& object, field_form::member const* member) {
    if (!held<dynamic_field>::needs_no_lock(object) || !object.is_object()) return nullptr;
    auto const& snapshot = object_in(object);
    auto& attached = attachment_of(snapshot);
    auto* found = attached.load(std::memory_order_acquire);
    if (!found) found = attach_values(attached, snapshot.made_by()->members().size() + 1);
    auto const position = member ? std::size_t(member - object.form().members.data()) + 1 : 0;
    auto& all = static_cast<kept_values*>(found)->all;
    return position < all.size() ? &all[position] : nullptr;
}

} // namespace dunlin::python
