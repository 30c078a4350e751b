// Signature: signs a request to S3, by version 4 of AWS's signing process.
//
// libcurl can do that too, but some of its versions sign a query with a plus sign wrongly.
#pragma once
#include "credentials.hpp"

namespace dunlin::archiving {

/// Adds the headers of the signature. The parameters of the query must be sorted, and escaped by url_escaped().
/// Each header has the form "name: value", with its name in lower case.
void sign_for_s3(http_request& request, aws_credentials const& credentials, std::string const& region,
                 std::chrono::milliseconds now);

} // namespace dunlin::archiving
