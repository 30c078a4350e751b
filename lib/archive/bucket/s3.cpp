#include "s3.hpp"
#include "../../../net/system/crypto.hpp"
#include <utility>

namespace dunlin::archiving {

namespace {
bucket_answer refusal_by_s3(http_response const& response) {
    auto const code = error_code_in(response.body);
    auto const* const advice = code == " (NoSuchBucket)" ? "; create the bucket"
                               : response.status == 301 || response.status == 307
                                   ? "; set AWS_REGION to that of the bucket"
                               : response.status == 400 || response.status == 403
                                   ? "; check the credentials, their permissions, AWS_REGION and the clock"
                                   : "";
    return bucket_answer::failure("the store has answered with the status " + std::to_string(response.status) + code +
                                  advice);
}
} // namespace

/// The certificate of AWS does not cover the host name of a bucket with dots.
std::string url_of_bucket(std::string const& bucket, aws_variables const& variables) {
    if (auto const endpoint = variables.endpoint("AWS_ENDPOINT_URL_S3"); !endpoint.empty())
        return endpoint + "/" + bucket;
    auto const host = variables.host_of("s3");
    return bucket.find('.') == bucket.npos ? "https://" + bucket + "." + host : "https://" + host + "/" + bucket;
}

s3_service::s3_service(bucket_address const& address, aws_variables variables, clock const& time)
    : variables_(std::move(variables)), url_(url_of_bucket(address.bucket, variables_)), prefix_(address.path),
      credentials_(variables_, time) {}

http_response s3_service::exchange(http_client& link, char const* method, std::string const& path, bytes_view body,
                                   std::vector<std::string> headers) {
    auto const credentials = credentials_.get(link);
    auto request = variables_.request_to(url_ + path);
    request.method = method;
    request.body = body;
    request.headers = std::move(headers);
    request.headers.push_back("x-amz-content-sha256: " + to_hex(view_of(sha256(body))));
    if (!credentials.token.empty()) request.headers.push_back("x-amz-security-token: " + credentials.token);
    request.region = variables_.region();
    request.key_id = credentials.key_id;
    request.secret = credentials.secret;
    auto response = link.send(request);
    if (response.status == 400 || response.status == 403) credentials_.forget();
    return response;
}

bucket_answer s3_service::perform(http_client& link, bucket_request const& request) {
    using verb = bucket_request::verb;
    using enum bucket_answer::outcome;
    if (request.does == verb::list) return list(link, request);
    if (request.does == verb::erase) return erase(link, request.names);
    auto const path = "/" + prefix_ + request.name;
    auto response = request.does == verb::read
                        ? exchange(link, "GET", path)
                        : exchange(link, "PUT", path, request.bytes,
                                   {"If-None-Match: *", "Content-Type: application/octet-stream"});
    if (response.status == 200) return {.bytes = std::move(response.body), .time = response.date};
    // A missing bucket, or a proxy in front of it, must not look like an empty archive.
    if (request.does == verb::read && response.status == 404 && xml_text(response.body, "Code") == "NoSuchKey")
        return {missing};
    // 409 means that another write of the name is running, which may still fail. So the caller tries again.
    if (request.does == verb::create && response.status == 412) return {exists};
    return refusal_by_s3(response);
}

/// libcurl signs the parameters in the order that they have here, so they must be sorted. A page may be empty although
/// more follow, for example in a bucket with many delete markers. Only its token leads on then.
bucket_answer s3_service::list(http_client& link, bucket_request const& request) {
    auto query =
        "list-type=2&max-keys=" + std::to_string(request.limit) + "&prefix=" + url_escaped(prefix_ + request.name);
    if (!request.after.empty()) query += "&start-after=" + url_escaped(prefix_ + request.after);
    for (std::string token;;) {
        auto const response =
            exchange(link, "GET", "/?" + (token.empty() ? "" : "continuation-token=" + token + "&") + query);
        if (response.status != 200) return refusal_by_s3(response);
        auto const truncated = xml_text(response.body, "IsTruncated");
        bucket_answer found{.has_more = truncated == "true", .time = response.date};
        for (auto const& key : xml_texts(response.body, "Key"))
            if (key.starts_with(prefix_)) found.names.push_back(key.substr(prefix_.size()));
        bool const must_go_on = found.has_more && found.names.empty();
        auto const before = std::exchange(token, url_escaped(xml_text(response.body, "NextContinuationToken")));
        if (truncated.empty() || response.body.find("</ListBucketResult>") == std::string::npos ||
            (must_go_on && (token.empty() || token == before)))
            return bucket_answer::failure("the answer is no listing of S3; check AWS_ENDPOINT_URL");
        if (!must_go_on) return found;
    }
}

bucket_answer s3_service::erase(http_client& link, std::vector<std::string> const& names) {
    std::string xml = "<Delete><Quiet>true</Quiet>";
    for (auto const& name : names) xml += "<Object><Key>" + prefix_ + name + "</Key></Object>";
    xml += "</Delete>";
    auto response = exchange(link, "POST", "/?delete=", xml,
                             {"Content-Type: application/xml", "x-amz-sdk-checksum-algorithm: SHA256",
                              "x-amz-checksum-sha256: " + to_base64(view_of(sha256(xml)))});
    if (response.status == 200 && response.body.find("<Error>") == std::string::npos) return {};
    if (response.status != 400 && response.status != 501) return refusal_by_s3(response);
    for (auto const& name : names) // some stores insist on MD5
        if (response = exchange(link, "DELETE", "/" + prefix_ + name);
            response.status / 100 != 2 && response.status != 404)
            return refusal_by_s3(response);
    return {};
}

} // namespace dunlin::archiving
