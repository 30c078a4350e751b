// S3: turns the requests of a bucket into those of S3's interface.
//
//   read     GetObject
//   create   PutObject with `If-None-Match: *`. Files are far below the 5 GB that one request may have
//   list     ListObjectsV2 with `start-after`
//   erase    DeleteObjects, or DeleteObject for a store that refuses its checksum
//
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

private:
    aws_variables const variables_;
    std::string const url_, prefix_;
    credential_source credentials_;

    http_response exchange(http_client& link, char const* method, std::string const& path, bytes_view body = {},
                           std::vector<std::string> headers = {});
    bucket_answer list(http_client& link, bucket_request const& request);
    bucket_answer erase(http_client& link, std::vector<std::string> const& names);
};

/// Without a last slash.
std::string url_of_bucket(std::string const& bucket, aws_variables const& variables);

} // namespace dunlin::archiving
