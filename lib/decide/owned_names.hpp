// Owned names: gets, keeps and releases the names that this node owns, under one lease.
//
// The node renews its lease each second, and trusts it for four seconds from the moment when it *asked*. It reads both
// clocks, because the steady one stands still while a machine sleeps. When the time is over, all ownerships end for
// good, and the node asks for a new lease.
//
// A name that another node owns costs nothing while this node waits. It asks again when the record has changed.
// Threads  Used only on the executor of the node.
#pragma once
#include "../space/features/space_waits.hpp"
#include "caller.hpp"
#include <list>

namespace dunlin::deciding {

class decisions_body;

/// One time for which this node owns a name. Destroying it releases the name.
struct tenure {
    std::weak_ptr<decisions_body> body;
    any_io_executor executor;
    std::string key, value;
    std::uint64_t token = 0;
    bool has_ended = false;
    std::list<std::shared_ptr<done_handler>> on_end;

    tenure(std::weak_ptr<decisions_body> of, any_io_executor on, std::string name, result grant);
    tenure(tenure const&) = delete;
    tenure& operator=(tenure const&) = delete;
    ~tenure() { release(); }

    bool is_valid();
    void release();
    /// The handler is posted when the tenure has ended.
    void when_ended(done_handler handler);
    void end();
};
using tenure_handler = boost::asio::any_completion_handler<void(boost::system::error_code, std::shared_ptr<tenure>)>;

class owned_names {
public:
    static constexpr std::chrono::seconds renew_every{1}, trusted_for{4};

    explicit owned_names(decisions_body& body);

    /// Waits until this node owns the name. With nanoseconds::max(), it may wait for ever. The handler is posted.
    void own(std::string const& key, std::chrono::nanoseconds deadline, tenure_handler handler);
    /// From now on, this node shares the name with others that do (batch.hpp). `changed` is called when they may have
    /// changed.
    void share(std::string const& key, std::function<void()> changed) { shared_[key] = std::move(changed); }
    std::uint64_t lease() const { return lease_; }
    void release(tenure& t);
    /// Ends all tenures if the lease is no longer trusted.
    void check_lease();
    /// Ends all tenures. Those who wait for a name go on waiting, under a new lease.
    void give_up_lease();
    /// This node's copy of the record has changed. An empty key stands for all records.
    void record_changed(std::string_view key);
    /// Ends all tenures and fails all callers that wait. Returns the lease, or 0.
    std::uint64_t close(boost::system::error_code why);

    /// Calls f(tenure) for each name that this node owns.
    template <class F> void each(F f) const {
        for (auto const& [key, n] : names_)
            if (n.held) f(*n.held);
    }

private:
    enum class stage : std::uint8_t { idle, asking, asking_again, taken, held, releasing };
    struct applicant {
        tenure_handler handler;
        std::unique_ptr<timer> deadline;
        std::list<std::shared_ptr<applicant>>::iterator place;
    };
    struct name {
        stage at = stage::idle;
        tenure* held = nullptr;
        std::list<std::shared_ptr<applicant>> applicants;
    };
    struct moment {
        instant steady{};
        std::chrono::milliseconds wall{};
    };
    decisions_body& body_;
    std::map<std::string, name, std::less<>> names_;
    std::map<std::string, std::function<void()>> shared_;
    std::size_t applicants_ = 0;
    std::uint64_t lease_ = 0;
    std::uint64_t generation_ = 0; // grows when a lease is given up, so that its replies are ignored
    bool is_asking_ = false;       // for a lease, or for its renewal
    moment asked_;                 // when the last successful request for the lease was made
    std::unique_ptr<timer> timer_;

    moment now() const;
    void ask(request r, std::function<void(result&&)> then);
    void ask_for_lease();
    void keep_lease();
    void advance(std::string const& key);
    void advance_all();
    void answered(std::string const& key, result&& r);
    void dismiss(std::string const& key, std::weak_ptr<applicant> const& who, boost::system::error_code why);
    void answer(applicant& who, boost::system::error_code ec, std::shared_ptr<tenure> t);
};

} // namespace dunlin::deciding
