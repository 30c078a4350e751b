// S3: turns the requests of a bucket into those of S3's interface.
//
//   read     GetObject
//   create   PutObject with `If-None-Match: *`. Files are far below the 5 GB that one request may have
//   list     ListObjectsV2 with `start-after`
//   erase    DeleteObjects, or DeleteObject for a store that refuses its checksum
//   ask_for_versions   GetBucketVersioning. Without the permission for that, the headers of earlier answers tell
//
// Some stores ignore the condition, and two clusters could then both own the archive. So before its first file, each
// process tries to overwrite the empty file `probe`. If that succeeds, it creates nothing.
// Threads  Any thread may call it, with a client of its own.
#pragma once
#include "bucket.hpp"
#include "credentials.hpp"

namespace dunlin::archiving {

class s3_service {
public:
    s3_service(bucket_address const& address, aws_variables variables, clock const& time);

    /// Throws std::runtime_error if there is no answer.
    bucket_answer perform(http_client& link, bucket_request const& request);
    void renew_credentials(http_client& link) { credentials_.renew(link); }

private:
    aws_variables const variables_;
    std::string const bucket_, url_, prefix_;
    clock const& clock_;
    credential_source credentials_;
    std::atomic<bool> knows_conditions_ = false, ignores_conditions_ = false, has_seen_version_ = false;

    http_response exchange(http_client& link, char const* method, std::string const& path, bytes_view body = {},
                           std::vector<std::string> headers = {});
    bucket_answer refusal(http_response const& response) const;
    bucket_answer read(http_client& link, std::string const& name);
    bucket_answer create(http_client& link, std::string const& name, bytes_view bytes);
    bucket_answer put(http_client& link, std::string const& name, bytes_view bytes);
    bucket_answer ask_for_versions(http_client& link);
    bucket_answer list(http_client& link, bucket_request const& request);
    bucket_answer erase(http_client& link, std::vector<std::string> const& names);
};

/// Without a last slash.
std::string url_of_bucket(std::string const& bucket, aws_variables const& variables);

} // namespace dunlin::archiving
