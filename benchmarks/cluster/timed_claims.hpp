// Timed claims: one round of claims in `./run bench decisions`. Both sides use it, so that they have the same names,
// and are timed in the same way.
#pragma once
#include <algorithm>
#include <chrono>
#include <istream>
#include <stdexcept>
#include <string>
#include <vector>

namespace bench {

class timed_claims {
public:
    using clock = std::chrono::steady_clock;
    static constexpr char const* holder = "user 1234567";

    /// Reads PREFIX CALLERS SECONDS, and begins the round.
    explicit timed_claims(std::istream& words) {
        if (!(words >> prefix_ >> callers_ >> seconds_) || callers_ < 1)
            throw std::invalid_argument("write: claims PREFIX CALLERS SECONDS");
    }

    int callers() const { return callers_; }
    bool goes_on() const { return seconds_since(begun_) < seconds_; }
    std::string new_name() { return prefix_ + "/" + std::to_string(names_++); }

    void answered(clock::time_point asked, bool won) {
        if (!won) throw std::runtime_error("the claim of a new name has lost");
        latencies_.push_back(seconds_since(asked));
    }

    /// Claims a second, and the median latency in microseconds. Call it right after the last answer.
    std::string result() {
        double const rate = double(latencies_.size()) / seconds_since(begun_);
        auto const middle = latencies_.begin() + std::ssize(latencies_) / 2;
        std::nth_element(latencies_.begin(), middle, latencies_.end());
        return std::to_string(rate) + " " + std::to_string(*middle * 1e6);
    }

private:
    static double seconds_since(clock::time_point t) { return std::chrono::duration<double>(clock::now() - t).count(); }

    std::string prefix_;
    int callers_ = 0;
    double seconds_ = 0;
    clock::time_point begun_ = clock::now();
    std::size_t names_ = 0;
    std::vector<double> latencies_;
};

/// Counts the claims for which no caller waits.
struct claim_tally {
    int begun = 0, won = 0, failed = 0;

    void ended(bool has_won) { ++(has_won ? won : failed); }
    std::string text() const {
        return std::to_string(won) + " " + std::to_string(failed) + " " + std::to_string(begun - won - failed);
    }
};

} // namespace bench
