#include "archive_files.hpp"
#include "../../net/explain.hpp"
#include <mutex>

namespace dunlin::archiving {

using verb = bucket_request::verb;
using outcome = bucket_answer::outcome;

failure damage_of(std::string const& name, char const* is) {
    return failure("its file '" + printable(name) + "' is " + is, name.starts_with("log/") ? failure::cause::damaged_log
                                                                  : name.starts_with("marks/")
                                                                      ? failure::cause::other
                                                                      : failure::cause::damaged_base);
}

std::vector<cluster_key> const& archive_files::keys() {
    if (keys_.empty()) keys_ = read_keys_();
    return keys_;
}

std::string archive_files::opened(std::string const& name, std::string bytes) {
    auto result = unseal(keys(), name, bytes);
    if (result == unsealing::other_key) result = unseal(keys_ = read_keys_(), name, bytes); // a key may have been added
    if (result == unsealing::done) return bytes;
    if (result == unsealing::damaged) throw damage_of(name);
    throw failure("its file '" + printable(name) + "' was encrypted with another key; check DUNLIN_ARCHIVE_KEY_FILE");
}

void archive_files::send(bucket_request request, std::function<void(bucket_answer)> done) {
    ++requests_;
    bucket_->send(std::move(request), std::move(done));
}

/// A wrong address or wrong credentials fail soon. But a long restore should outlast a short outage.
awaitable<bucket_answer> archive_files::perform(bucket_request request) {
    using hope = bucket_answer::hope;
    constexpr std::uint64_t usual_ms = 3000, longest_pause_ms = 6400;
    auto const patient_until = clock_.steady_now() + std::chrono::minutes(2);
    auto const begin = [&](auto done) { send(request, done); };
    for (std::uint64_t pause_ms = 100, paused_ms = 0;; pause_ms = std::min(2 * pause_ms, longest_pause_ms)) {
        auto answer = co_await tasks_.call<bucket_answer>(begin);
        if (answer.time.count()) time_of_store_ = answer.time;
        has_answered_ = has_answered_ || answer.is != outcome::failed;
        if (answer.is != outcome::failed) co_return answer;
        bool const may_pass = answer.outlook == hope::busy || (answer.outlook == hope::unknown && has_answered_);
        if (is_patient && may_pass ? clock_.steady_now() >= patient_until : paused_ms >= usual_ms)
            throw failure(answer.problem);
        paused_ms += pause_ms;
        milliseconds const pause(pause_ms / 2 + chance_.below(pause_ms / 2));
        co_await tasks_.sleep(pause);
    }
}

awaitable<std::optional<std::string>> archive_files::read(std::string name) {
    bucket_request const request{verb::read, name};
    auto answer = co_await perform(request);
    if (answer.is == outcome::missing) co_return std::nullopt;
    co_return opened(name, std::move(answer.bytes));
}

awaitable<bool> archive_files::create(std::string name, std::string content) {
    bucket_request request{verb::create, name, sealed(keys().front(), name, content, chance_)};
    auto const answer = co_await perform(std::move(request));
    co_return answer.is == outcome::done;
}

awaitable<std::vector<std::string>> archive_files::list(std::string prefix, std::string after, std::string before) {
    std::vector<std::string> all;
    for (bucket_request request{.does = verb::list, .name = prefix, .after = after};; request.after = all.back()) {
        auto page = co_await perform(request);
        auto const end = before.empty() ? page.names.end() : std::ranges::lower_bound(page.names, before);
        std::move(page.names.begin(), end, std::back_inserter(all));
        if (!page.has_more || end != page.names.end()) co_return all;
        if (all.empty() || all.back() <= request.after) throw failure("the store does not list its files in order");
    }
}

awaitable<void> archive_files::erase(std::vector<std::string> names) {
    constexpr std::ptrdiff_t names_max = 1000;
    for (auto from = names.begin(); from != names.end();) {
        bucket_request request{verb::erase};
        request.names.assign(from, from + std::min(names_max, names.end() - from));
        from += std::ssize(request.names);
        co_await perform(std::move(request));
    }
}

awaitable<bool> archive_files::keeps_versions() {
    bucket_request const request{verb::ask_for_versions};
    auto const answer = co_await perform(request);
    co_return answer.keeps_versions;
}

awaitable<std::uint64_t> archive_files::newest_mark_number() {
    bucket_request request{.does = verb::list, .name = "marks/", .limit = 1};
    for (;;) { // some tools add files of their own, such as one for each folder
        auto const page = co_await perform(request);
        if (page.names.empty()) co_return 0;
        request.after = page.names.front();
        if (auto const number = mark::number_in(request.after)) co_return number;
    }
}

awaitable<std::optional<mark>> archive_files::newest_mark() {
    keys(); // without a key, even an empty archive cannot be used
    auto const number = co_await newest_mark_number();
    if (number) {
        auto const name = mark::name_of(number);
        auto const bytes = co_await read(name);
        auto found = bytes ? mark::read(*bytes) : std::nullopt;
        if (!found || found->number != number) throw damage_of(name);
        co_return found;
    }
    auto const bases = co_await manifests();
    if (!bases.empty()) throw failure("it has bases, but its folder 'marks' is missing; copy that folder too");
    co_return std::nullopt;
}

awaitable<bool> archive_files::create_mark(mark next) {
    next.nonce = chance_.next();
    auto const name = mark::name_of(next.number), bytes = next.bytes();
    bool const is_new = co_await create(name, bytes);
    if (is_new) co_return true;
    auto const found = co_await read(name);
    co_return found == bytes;
}

awaitable<std::vector<manifest_name>> archive_files::manifests() {
    std::vector<manifest_name> all;
    auto const names = co_await list("manifests/");
    for (auto const& name : names)
        if (auto const one = manifest_name::read(name)) all.push_back(*one);
    co_return all;
}

awaitable<manifest> archive_files::read_manifest(manifest_name name) {
    auto const bytes = co_await read(name.text());
    auto found = bytes ? manifest::read(name, *bytes) : std::nullopt;
    if (!found) throw damage_of(name.text(), bytes ? "damaged" : "missing");
    co_return std::move(*found);
}

// ---- reading ahead

struct archive_files::reader::fetch {
    std::mutex mutex;
    std::optional<bucket_answer> answer;
    std::function<void()> on_answer;

    void end(bucket_answer result) {
        std::lock_guard const lock(mutex);
        answer = std::move(result);
        if (on_answer) on_answer();
    }
    void when_ended(std::function<void()> then) {
        std::lock_guard const lock(mutex);
        answer ? then() : void(on_answer = std::move(then));
    }
};

awaitable<std::string> archive_files::reader::next() {
    constexpr std::size_t ahead_max = 16;
    while (ahead_.size() < ahead_max && next_ + ahead_.size() < names_.size()) {
        auto const one = std::make_shared<fetch>();
        files_.send({verb::read, names_[next_ + ahead_.size()]}, [one](bucket_answer a) { one->end(std::move(a)); });
        ahead_.push_back(one);
    }
    auto const& name = names_.at(next_++);
    auto const first = ahead_.front();
    ahead_.pop_front();
    co_await files_.tasks_.call(&fetch::when_ended, first.get());
    if (first->answer->is == outcome::done) co_return files_.opened(name, std::move(first->answer->bytes));
    auto again = co_await files_.read(name);
    if (!again) throw damage_of(name, "missing");
    co_return std::move(*again);
}

} // namespace dunlin::archiving
