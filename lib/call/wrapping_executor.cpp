#include "wrapping_executor.hpp"
#include <boost/asio/execution_context.hpp>

namespace dunlin {

namespace execution = boost::asio::execution;

/// It is small, so that an any_io_executor holds it without an allocation.
class handler_wrapper::wrapping {
public:
    boost::intrusive_ptr<handler_wrapper> of;
    bool posts;

    // Asio demands noexcept, which intrusive_ptr does not declare.
    wrapping(handler_wrapper* wrapper, bool never_blocks) noexcept : of(wrapper), posts(never_blocks) {}
    wrapping(wrapping const& other) noexcept : wrapping(other.of.get(), other.posts) {}
    wrapping& operator=(wrapping const&) = default;
    ~wrapping() = default;

    boost::asio::execution_context& query(execution::context_t) const noexcept {
        return boost::asio::query(of->below, execution::context);
    }
    execution::blocking_t query(execution::blocking_t) const noexcept {
        return posts ? execution::blocking_t(execution::blocking.never) : execution::blocking.possibly;
    }
    wrapping require(execution::blocking_t::never_t) const noexcept { return {of.get(), true}; }
    wrapping require(execution::blocking_t::possibly_t) const noexcept { return {of.get(), false}; }
    bool operator==(wrapping const& other) const noexcept { return of == other.of && posts == other.posts; }

    template <class F> void execute(F f) const {
        (posts ? of->posting_ : of->below).execute([wrapper = of, f = std::move(f)]() mutable { wrapper->run(f); });
    }
};

handler_wrapper::handler_wrapper(boost::asio::any_io_executor const& on)
    : below(on), posting_(boost::asio::require(on, execution::blocking.never)) {}

boost::asio::any_io_executor handler_wrapper::executor() { return wrapping(this, false); }

handler_wrapper* handler_wrapper::of(boost::asio::any_io_executor const& executor) {
    return executor && executor.target_type() == typeid(wrapping) ? executor.target<wrapping>()->of.get() : nullptr;
}

} // namespace dunlin
