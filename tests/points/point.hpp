// A point is a place where a coroutine of the library waits. It is identified by its source line. A test can strike a
// point, which means that it injects a fault there.
//
//   reference run      Each wait gets a number when it begins. Equal runs give equal numbers.
//   a run with target  While wait n is suspended, the test cancels it, kills its process, or destroys or stops its
//                      node. Or, when wait n ends, it throws instead of returning its result.
//
// For this test, the sources of net/ and of the simulated network are compiled a second time. instrument.awk wraps the
// operand of each co_await in through(). If a point object exists while no handler runs, its coroutine must be
// suspended.
#pragma once
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/system/system_error.hpp>
#include <cstdint>
#include <map>
#include <new>
#include <set>
#include <string>
#include <vector>

namespace dunlin::points {

enum class blow : std::uint8_t { none, kill, power, destroy, stop, cancel, abort, fail, memory };

class point;

/// The waits and the planned fault of the current run. Only one thread may use it.
struct registry {
    struct wait {
        char const* where;
        boost::asio::any_io_executor on;
        bool suspended = false;
    };
    std::vector<wait> waits;   // by number
    std::vector<point*> fresh; // points that were created since the last call of look()
    std::set<point*> alive;
    std::size_t target = 0;  // the number of the wait to strike, plus 1
    std::string target_line; // if `target` is 0, the first wait at this line is struck
    blow how = blow::none;
    bool struck = false;

    static registry& now() {
        static registry one;
        return one;
    }
    void begin(std::size_t number, blow b) {
        waits.clear(), fresh.clear();
        target = number, target_line.clear(), how = b, struck = false;
    }
};

class point {
    std::size_t number_;

public:
    point(char const* where, boost::asio::any_io_executor on) : number_(registry::now().waits.size()) {
        auto& r = registry::now();
        r.waits.push_back({where, std::move(on), false});
        r.fresh.push_back(this), r.alive.insert(this);
        if (!r.target && !r.target_line.empty() && r.target_line == where) r.target = r.waits.size();
    }
    point(point const&) = delete;
    ~point() {
        auto& r = registry::now();
        r.alive.erase(this);
        std::erase(r.fresh, this);
    }
    std::size_t number() const { return number_; }
    /// Called when the operation has succeeded. If this wait is the target, it may throw the injected error instead.
    void ended() {
        auto& r = registry::now();
        std::erase(r.fresh, this);
        strike();
    }
    /// Called when the operation has failed. If this wait is the target, the injected error may replace the real one.
    void failed() { strike(); }

private:
    void strike() {
        auto& r = registry::now();
        if (r.target != number_ + 1 || r.struck) return;
        if (r.how != blow::abort && r.how != blow::fail && r.how != blow::memory) return;
        r.struck = true;
        if (r.how == blow::memory) throw std::bad_alloc();
        if (r.how == blow::abort) throw boost::system::system_error(boost::asio::error::operation_aborted, "planted");
        throw boost::system::system_error(boost::asio::error::connection_reset, "planted");
    }
};

/// Call this between two handlers, when every existing point is suspended. It marks the new points as suspended, and
/// returns true if the target is one of them.
inline bool look(registry& r) {
    bool target = false;
    for (auto p : r.fresh) {
        r.waits[p->number()].suspended = true;
        target = target || p->number() + 1 == r.target;
    }
    r.fresh.clear();
    return target;
}

template <class T, class E> boost::asio::awaitable<T, E> through(char const* where, boost::asio::awaitable<T, E> work) {
    auto executor = co_await boost::asio::this_coro::executor;
    point here(where, executor);
    try {
        if constexpr (std::is_void_v<T>) {
            co_await std::move(work);
            here.ended();
        } else {
            T value = co_await std::move(work);
            here.ended();
            co_return value;
        }
    } catch (std::exception const&) {
        here.failed();
        throw;
    }
}

} // namespace dunlin::points
