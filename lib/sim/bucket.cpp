#include "bucket.hpp"
#include "../archive/bucket/bucket.hpp"
#include "node_clock.hpp"

namespace dunlin::sim {

using archiving::bucket_answer;
using archiving::bucket_request;

class bucket::connection final : public archiving::bucket, public std::enable_shared_from_this<connection> {
public:
    connection(sim::bucket& to, std::string node) : to_(to), node_(std::move(node)) {}

    void send(bucket_request request, std::function<void(bucket_answer)> done) override {
        ++to_.requests[node_];
        auto const number = ++last_number_;
        open_[number] = std::move(done);
        to_.later([&to = to_, node = node_, alive = weak_from_this(), number, request = std::move(request)] {
            auto answer = to.fails(node) ? bucket_answer::failure("the store does not answer") : to.perform(request);
            if (to.fails(node)) answer = bucket_answer::failure("the answer of the store was lost");
            to.later([alive, number, answer = std::move(answer)] {
                if (auto const self = alive.lock()) self->open_.extract(number).mapped()(answer);
            });
        });
    }

private:
    sim::bucket& to_;
    std::string const node_;
    std::map<std::uint64_t, std::function<void(bucket_answer)>> open_;
    std::uint64_t last_number_ = 0;
};

std::shared_ptr<archiving::bucket> bucket::client(std::string const& node) {
    return std::make_shared<connection>(*this, node);
}

bool bucket::fails(std::string const& node) {
    return is_down || cut_off.contains(node) || chance_.happens(failure_rate / 2);
}

void bucket::later(std::function<void()> f) {
    auto const at = events_.emplace(events_.end(), world_);
    at->set(world_.now() + nanoseconds(1 + chance_.below(std::uint64_t(delay_max.count()))),
            [this, at, f = std::move(f)] {
                ended_.clear();
                ended_.splice(ended_.end(), events_, at); // its handler is still running
                f();
            });
}

bucket_answer bucket::perform(bucket_request const& request) {
    using verb = bucket_request::verb;
    using enum bucket_answer::outcome;
    bucket_answer answer{.time = node_clock::wall_start + std::chrono::floor<std::chrono::seconds>(world_.now())};
    if (request.does == verb::create && !files.emplace(request.name, request.bytes).second) answer.is = exists;
    if (request.does == verb::read)
        files.contains(request.name) ? void(answer.bytes = files[request.name]) : void(answer.is = missing);
    for (auto const& name : request.names) files.erase(name);
    if (request.does != verb::list) return answer;
    auto it = request.after < request.name ? files.lower_bound(request.name) : files.upper_bound(request.after);
    for (; it != files.end() && it->first.starts_with(request.name) && !answer.has_more; ++it) {
        answer.has_more = answer.names.size() == std::min(request.limit, page_names);
        if (!answer.has_more) answer.names.push_back(it->first);
    }
    return answer;
}

} // namespace dunlin::sim
