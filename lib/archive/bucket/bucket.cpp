#include "bucket.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/platform.hpp"
#include "../../error.hpp"
#include "folder.hpp"
#include "s3.hpp"
#include <condition_variable>
#include <deque>
#include <unistd.h>

namespace dunlin::archiving {

namespace {
/// Runs blocking requests. Each thread has its own connection.
class threaded_bucket final : public bucket {
public:
    struct connection {
        std::function<bucket_answer(bucket_request const&)> perform;
        std::function<void()> after_answer = [] {};
    };
    using connector = std::function<connection(std::atomic<bool> const& is_ending)>;

    explicit threaded_bucket(connector connect) : connect_(std::move(connect)) {}
    ~threaded_bucket() override {
        if (::getpid() != process_) {
            keep_in_child();
            return;
        }
        {
            std::lock_guard const lock(shared_->mutex);
            shared_->is_ending = true;
        }
        shared_->changed.notify_all();
        for (auto& one : shared_->threads) one.join();
    }

    void send(bucket_request request, std::function<void(bucket_answer)> done) override {
        constexpr std::size_t threads_max = 16;
        std::lock_guard const lock(shared_->mutex);
        shared_->jobs.emplace_back(std::move(request), std::move(done));
        shared_->changed.notify_one();
        if (shared_->jobs.size() > shared_->idle && shared_->threads.size() < threads_max)
            shared_->threads.push_back(platform::start_thread([this] { work(); }));
    }

private:
    struct shared_state {
        std::mutex mutex;
        std::condition_variable changed;
        std::deque<std::pair<bucket_request, std::function<void(bucket_answer)>>> jobs;
        std::vector<std::thread> threads;
        std::size_t idle = 0;
        std::atomic<bool> is_ending = false;
    };
    connector const connect_;
    pid_t const process_ = ::getpid();
    std::unique_ptr<shared_state> shared_ = std::make_unique<shared_state>();

    /// A forked child has none of the threads, so it would wait for them for ever.
    void keep_in_child() { [[maybe_unused]] auto const* const kept = shared_.release(); }

    void work() {
        auto const link = connect_(shared_->is_ending);
        for (std::unique_lock lock(shared_->mutex);;) {
            ++shared_->idle;
            shared_->changed.wait(lock, [this] { return shared_->is_ending || !shared_->jobs.empty(); });
            --shared_->idle;
            if (shared_->is_ending) return;
            auto job = std::move(shared_->jobs.front());
            shared_->jobs.pop_front();
            lock.unlock();
            bucket_answer answer;
            try {
                answer = link.perform(job.first);
            } catch (std::exception const& e) { answer = bucket_answer::failure(e.what()); }
            if (!shared_->is_ending) job.second(std::move(answer));
            job = {};
            link.after_answer();
            lock.lock();
        }
    }
};

[[noreturn]] void refuse_address(std::string const& why) {
    throw boost::system::system_error(node_errc::bad_option, why);
}
} // namespace

bucket_address bucket_address::read(std::string const& url) {
    constexpr std::string_view plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/";
    if (url.starts_with("file:///")) return {false, {}, url.substr(7) + (url.ends_with('/') ? "" : "/")};
    // The address may have a password, so no error repeats it.
    if (!url.starts_with("s3://")) refuse_address("is neither s3://BUCKET/PREFIX nor file:///FOLDER");
    auto const rest = url.substr(5) + (url.ends_with('/') ? "" : "/");
    if (rest.find_first_not_of(plain) != rest.npos)
        refuse_address("may have only letters, digits and . _ - / after s3://. Credentials, the region and the "
                       "endpoint come from the variables AWS_*");
    auto const slash = rest.find('/');
    if (slash == 0 || slash == rest.npos || rest.find("//") != rest.npos || rest.find("/./") != rest.npos ||
        rest.find("/../") != rest.npos)
        refuse_address("has an empty part, or a part that is only dots; write it like s3://bucket/shop");
    return {true, rest.substr(0, slash), rest.substr(slash + 1)};
}

std::unique_ptr<bucket> open_bucket(bucket_address const& address, clock const& time) {
    if (!address.is_s3)
        return std::make_unique<threaded_bucket>([folder = address.path](auto const&) {
            return threaded_bucket::connection{std::bind_front(perform_in_folder, folder)};
        });
    auto const service = std::make_shared<s3_service>(address, variables_of_process(), time);
    return std::make_unique<threaded_bucket>([service](std::atomic<bool> const& is_ending) {
        auto const link = std::make_shared<http_client>(is_ending);
        return threaded_bucket::connection{[=](bucket_request const& r) { return service->perform(*link, r); },
                                           [=] { service->renew_credentials(*link); }};
    });
}

} // namespace dunlin::archiving
