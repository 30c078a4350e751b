// Archive files: reads and writes the files of an archive. It encrypts them, and repeats a request that has failed.
// Errors   Everything throws archiving::failure.
// Threads  Used only on the executor of its procedures.
#pragma once
#include "../call/procedures.hpp"
#include "bucket/bucket.hpp"
#include "layout.hpp"
#include <deque>

namespace dunlin::archiving {

/// Its text says what is wrong, and what to do.
struct failure : std::runtime_error {
    enum class cause : std::uint8_t { other, damaged_base, damaged_log } is = cause::other;
    explicit failure(std::string const& text, cause why = cause::other) : runtime_error(text), is(why) {}
};

class archive_files {
public:
    /// `read_keys` is called until it has given keys that work. The first of them encrypts.
    archive_files(procedures& tasks, clock const& time, chance& source, std::shared_ptr<bucket> store,
                  std::function<std::vector<cluster_key>()> read_keys)
        : tasks_(tasks), clock_(time), chance_(source), bucket_(std::move(store)), read_keys_(std::move(read_keys)) {}

    /// If false, a request fails within seconds, also at a store that is busy. For callers that try again themselves.
    bool is_patient = true;

    /// Nothing if the file is missing.
    awaitable<std::optional<std::string>> read(std::string name);
    /// Returns false if the name exists. That may be the work of an earlier attempt of this call.
    awaitable<bool> create(std::string name, std::string content);
    /// The names between `after` and `before`, of which both are optional.
    awaitable<std::vector<std::string>> list(std::string prefix, std::string after = {}, std::string before = {});
    awaitable<void> erase(std::vector<std::string> names);
    /// True if the store may keep the old versions of erased files.
    awaitable<bool> keeps_versions();

    /// Nothing if the archive is empty.
    awaitable<std::optional<mark>> newest_mark();
    /// Needs only one request. 0 if there is none.
    awaitable<std::uint64_t> newest_mark_number();
    /// Returns false if another node was first.
    awaitable<bool> create_mark(mark next);
    /// The oldest comes first.
    awaitable<std::vector<manifest_name>> manifests();
    awaitable<manifest> read_manifest(manifest_name name);

    /// The clock of the store at its last answer, if it has told it.
    std::optional<milliseconds> time_of_store() const { return time_of_store_; }
    std::uint64_t requests() const { return requests_; }

    /// Reads files in their order, and asks for the next ones in advance.
    class reader {
    public:
        reader(archive_files& files, std::vector<std::string> names) : files_(files), names_(std::move(names)) {}
        bool has_more() const { return next_ < names_.size(); }
        std::string const& next_name() const { return names_.at(next_); }
        /// A missing file is damage too. The call after a failure goes on with the following file.
        awaitable<std::string> next();

    private:
        struct fetch;
        archive_files& files_;
        std::vector<std::string> const names_;
        std::size_t next_ = 0;
        std::deque<std::shared_ptr<fetch>> ahead_;
    };

private:
    procedures& tasks_;
    clock const& clock_;
    chance& chance_;
    std::shared_ptr<bucket> const bucket_;
    std::function<std::vector<cluster_key>()> const read_keys_;
    std::vector<cluster_key> keys_;
    std::optional<milliseconds> time_of_store_;
    std::uint64_t requests_ = 0;
    bool has_answered_ = false;

    std::vector<cluster_key> const& keys();
    void send(bucket_request request, std::function<void(bucket_answer)> done);
    awaitable<bucket_answer> perform(bucket_request request);
    std::string opened(std::string const& name, std::string bytes);
};

/// The failure for a file that is missing, or whose content is wrong.
failure damage_of(std::string const& name, char const* is = "damaged");

} // namespace dunlin::archiving
