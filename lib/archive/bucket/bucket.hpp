// Bucket: the place that keeps the files of an archive. It is a prefix in an S3 bucket, a folder, or a simulation.
//
// A file is written whole or not at all, and is never overwritten. A read or a listing sees every write that was
// answered before it. Names have the form FOLDER/FILE.
// Threads  Use it on one executor. The answer may come on any thread, and none comes after the destructor.
//
// Folder lib/archive/bucket/: where an archive is stored. Read next: s3.hpp.
#pragma once
#include "../../../net/system/seams.hpp"

namespace dunlin::archiving {

struct bucket_request {
    enum class verb : std::uint8_t { read, create, list, erase, ask_for_versions } does = verb::read;
    std::string name{};               // for `list`: what the names begin with, at least "FOLDER/"
    std::string bytes{};              // for `create`
    std::string after{};              // for `list`: only greater names
    std::size_t limit = 1000;         // for `list`
    std::vector<std::string> names{}; // for `erase`: at most 1,000, which need not exist
};

struct bucket_answer {
    /// After `failed`, a write may have taken effect.
    enum class outcome : std::uint8_t { done, missing, exists, failed } is = outcome::done;
    std::string bytes{};
    std::vector<std::string> names{}; // sorted
    bool has_more = false;
    std::string problem{};            // it has no credentials
    std::chrono::milliseconds time{}; // the clock of the store; 0 if it has not told it
    /// Of a failure: the store asks for patience, or it has refused for a reason that waiting does not mend.
    enum class hope : std::uint8_t { unknown, busy, refused } outlook = hope::unknown;
    bool keeps_versions = false; // for `ask_for_versions`: an erased file may stay in the store

    static bucket_answer failure(std::string why) { return {.is = outcome::failed, .problem = std::move(why)}; }
};

class bucket {
public:
    virtual ~bucket() = default;
    /// Makes one attempt, which ends by itself if the store hangs.
    virtual void send(bucket_request request, std::function<void(bucket_answer)> done) = 0;
};

struct bucket_address {
    bool is_s3 = false;
    std::string bucket; // for S3
    std::string path;   // of a folder, or the prefix in the bucket. It ends with '/', unless it is an empty prefix

    /// Throws bad_option, whose subject_of() says what is wrong.
    static bucket_address read(std::string const& url);
    static bool is_url(std::string_view text) { return text.starts_with("s3://") || text.starts_with("file://"); }
};

/// It starts threads when it needs them.
std::unique_ptr<bucket> open_bucket(bucket_address const& address, clock const& time);

} // namespace dunlin::archiving
