#include "s3.hpp"
#include "../../../net/system/crypto.hpp"
#include "signature.hpp"
#include <utility>

namespace dunlin::archiving {

namespace {
constexpr char const* needs_conditions =
    "conditional writes (If-None-Match), without which two clusters could overwrite each other's files; use another "
    "store. `dunlin restore` and DUNLIN_ARCHIVE_READ_ONLY=1 can still read this one";

bucket_answer lasting_failure(std::string why) {
    auto answer = bucket_answer::failure(std::move(why));
    answer.outlook = bucket_answer::hope::refused;
    return answer;
}

/// A bucket with Object Lock takes nothing without them.
std::vector<std::string> with_checksum(bytes_view body, std::vector<std::string> headers) {
    headers.emplace_back("x-amz-sdk-checksum-algorithm: SHA256");
    headers.push_back("x-amz-checksum-sha256: " + to_base64(view_of(sha256(body))));
    return headers;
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
    : variables_(std::move(variables)), bucket_(address.bucket), url_(url_of_bucket(bucket_, variables_)),
      prefix_(address.path), clock_(time), credentials_(variables_, time) {}

http_response s3_service::exchange(http_client& link, char const* method, std::string const& path, bytes_view body,
                                   std::vector<std::string> headers) {
    auto const credentials = credentials_.get(link);
    auto request = variables_.request_to(url_ + path);
    request.method = method;
    request.body = body;
    request.headers = std::move(headers);
    sign_for_s3(request, credentials, variables_.region(), clock_.wall_now());
    auto response = link.send(request);
    if (response.status == 400 || response.status == 403) credentials_.forget();
    if (response.has_version) has_seen_version_ = true;
    return response;
}

bucket_answer s3_service::refusal(http_response const& response) const {
    auto const status = response.status;
    auto const code = error_code_in(response.body), endpoint = variables_.endpoint("AWS_ENDPOINT_URL_S3");
    auto text = "the store has answered with the status " + std::to_string(status) + code;
    if (status == 429 || (status >= 500 && status != 501)) {
        auto answer = bucket_answer::failure(std::move(text));
        answer.outlook = bucket_answer::hope::busy;
        return answer;
    }
    if (status == 408 || status == 409 || code == " (RequestTimeout)") return bucket_answer::failure(std::move(text));
    if (status == 200) text += ", but not as S3 does; check AWS_ENDPOINT_URL";
    if (code == " (NoSuchBucket)") text += "; create the bucket";
    if (status == 301 || status == 307) text += "; set AWS_REGION to that of the bucket";
    if (status == 400 || status == 403) text += "; check the credentials, their permissions, AWS_REGION and the clock";
    if (endpoint.ends_with("/" + bucket_) || host_in(endpoint).starts_with(bucket_ + "."))
        text += ". The endpoint in AWS_ENDPOINT_URL has the name of the bucket; leave that out";
    return lasting_failure(std::move(text));
}

bucket_answer s3_service::perform(http_client& link, bucket_request const& request) {
    using verb = bucket_request::verb;
    if (request.does == verb::read) return read(link, request.name);
    if (request.does == verb::create) return create(link, request.name, request.bytes);
    if (request.does == verb::list) return list(link, request);
    return request.does == verb::erase ? erase(link, request.names) : ask_for_versions(link);
}

/// Some stores give versions to their files, but keep none. A bucket whose versioning is suspended keeps its old ones.
bucket_answer s3_service::ask_for_versions(http_client& link) {
    auto const response = exchange(link, "GET", "/?versioning=");
    if (response.status == 200 && response.body.find("<VersioningConfiguration") != std::string::npos)
        return {.keeps_versions = !xml_text(response.body, "Status").empty()};
    auto answer = refusal(response);
    return answer.outlook == bucket_answer::hope::refused ? bucket_answer{.keeps_versions = has_seen_version_} : answer;
}

bucket_answer s3_service::read(http_client& link, std::string const& name) {
    auto response = exchange(link, "GET", "/" + prefix_ + name);
    if (response.status == 200) return {.bytes = std::move(response.body), .time = response.date};
    // A missing bucket, or a proxy in front of it, must not look like an empty archive.
    if (response.status == 404 && xml_text(response.body, "Code") == "NoSuchKey")
        return {bucket_answer::outcome::missing};
    return refusal(response);
}

bucket_answer s3_service::create(http_client& link, std::string const& name, bytes_view bytes) {
    using enum bucket_answer::outcome;
    for (int written = 0; !knows_conditions_; ++written) {
        if (written == 2) ignores_conditions_ = true;
        if (ignores_conditions_) return lasting_failure(std::string("the store ignores ") + needs_conditions);
        auto answer = put(link, "probe", {});
        if (answer.is == failed) return answer;
        if (answer.is == exists) knows_conditions_ = true;
    }
    return put(link, name, bytes);
}

/// 409 means that another write of the name is running, which may still fail. So the caller tries again.
bucket_answer s3_service::put(http_client& link, std::string const& name, bytes_view bytes) {
    auto const response =
        exchange(link, "PUT", "/" + prefix_ + name, bytes,
                 with_checksum(bytes, {"if-none-match: *", "content-type: application/octet-stream"}));
    if (response.status == 200) return {.time = response.date};
    if (response.status == 412) return {bucket_answer::outcome::exists};
    if (response.status == 501) return lasting_failure(std::string("the store has no ") + needs_conditions);
    return refusal(response);
}

/// The signature needs the parameters in their alphabetical order. A page may be empty although more follow, for
/// example in a bucket with many delete markers. Only its token leads on then.
bucket_answer s3_service::list(http_client& link, bucket_request const& request) {
    auto query =
        "list-type=2&max-keys=" + std::to_string(request.limit) + "&prefix=" + url_escaped(prefix_ + request.name);
    if (!request.after.empty()) query += "&start-after=" + url_escaped(prefix_ + request.after);
    for (std::string token;;) {
        auto const response =
            exchange(link, "GET", "/?" + (token.empty() ? "" : "continuation-token=" + token + "&") + query);
        if (response.status != 200) return refusal(response);
        auto const truncated = xml_text(response.body, "IsTruncated");
        bucket_answer found{.has_more = truncated == "true", .time = response.date};
        for (auto const& key : xml_texts(response.body, "Key"))
            if (key.starts_with(prefix_)) found.names.push_back(key.substr(prefix_.size()));
        bool const must_go_on = found.has_more && found.names.empty();
        auto const before = std::exchange(token, url_escaped(xml_text(response.body, "NextContinuationToken")));
        if (truncated.empty() || response.body.find("</ListBucketResult>") == std::string::npos ||
            (must_go_on && (token.empty() || token == before)))
            return refusal(response);
        if (!must_go_on) return found;
    }
}

bucket_answer s3_service::erase(http_client& link, std::vector<std::string> const& names) {
    std::string xml = "<Delete><Quiet>true</Quiet>";
    for (auto const& name : names) xml += "<Object><Key>" + prefix_ + name + "</Key></Object>";
    xml += "</Delete>";
    auto response = exchange(link, "POST", "/?delete=", xml, with_checksum(xml, {"content-type: application/xml"}));
    if (response.status == 200 && response.body.find("<Error>") == std::string::npos) return {};
    if (response.status == 200)
        return bucket_answer::failure("the store has not deleted all files" + error_code_in(response.body) +
                                      "; check the permissions");
    if (response.status != 400 && response.status != 501) return refusal(response);
    for (auto const& name : names) // some stores insist on MD5
        if (response = exchange(link, "DELETE", "/" + prefix_ + name);
            response.status / 100 != 2 && response.status != 404)
            return refusal(response);
    return {};
}

} // namespace dunlin::archiving
