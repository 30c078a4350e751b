// Periodic work: runs a coroutine at intervals, while this node owns its name. The time at which it is due next is the
// value of that name. So it survives restarts, and an old owner cannot change it.
// Threads  Used only on the executor of the node.
#pragma once
#include "../decide/duty.hpp"

namespace dunlin {

class periodic_work final : public deciding::duty {
public:
    using handler = std::function<awaitable<void>()>;

    periodic_work(std::weak_ptr<deciding::decisions_body> body, std::shared_ptr<space_body> main, std::string name,
                  std::chrono::milliseconds period, handler work);

private:
    std::string const name_;
    std::chrono::milliseconds const period_;
    std::shared_ptr<handler const> const work_;
    std::unique_ptr<timer> timer_;
    std::int64_t due_ms_ = 0;
    std::uint64_t failures_ = 0;

    void took_over() override;
    void lost() override { timer_->cancel(); }
    void step();
    void finish(ending const& how);
};

} // namespace dunlin
