#include "signature.hpp"
#include "../../../crdt/bytes/digits.hpp"
#include "../../../net/system/crypto.hpp"
#include <absl/time/time.h>

namespace dunlin::archiving {

void sign_for_s3(http_request& request, aws_credentials const& credentials, std::string const& region,
                 std::chrono::milliseconds now) {
    auto const& url = request.url;
    auto const path_at = url.find('/', url.find("//") + 2), query_at = std::min(url.find('?', path_at), url.size());
    auto const time = absl::FormatTime("%Y%m%dT%H%M%SZ", absl::FromUnixMillis(now.count()), absl::UTCTimeZone());
    auto const body_hash = to_hex(view_of(sha256(request.body)));
    request.headers.push_back("host: " + host_in(url));
    request.headers.push_back("x-amz-content-sha256: " + body_hash);
    request.headers.push_back("x-amz-date: " + time);
    if (!credentials.token.empty()) request.headers.push_back("x-amz-security-token: " + credentials.token);

    std::map<std::string, std::string> sorted;
    for (auto const& one : request.headers) sorted[one.substr(0, one.find(':'))] = one.substr(one.find(':') + 2);
    std::string lines, names;
    for (auto const& [name, value] : sorted) {
        lines.append(name).append(":").append(value).append("\n");
        names.append(names.empty() ? "" : ";").append(name);
    }
    auto const canonical = request.method + ("\n" + url.substr(path_at, query_at - path_at)) + "\n" +
                           url.substr(std::min(query_at + 1, url.size())) + "\n" + lines + "\n" + names + "\n" +
                           body_hash;

    auto const day = time.substr(0, 8), scope = day + "/" + region + "/s3/aws4_request";
    auto const text = "AWS4-HMAC-SHA256\n" + time + "\n" + scope + "\n" + to_hex(view_of(sha256(canonical)));
    auto key = "AWS4" + credentials.secret;
    for (auto const step : std::initializer_list<bytes_view>{day, region, "s3", "aws4_request", text})
        key = std::string(view_of(hmac_sha256(key, step)));
    request.headers.push_back("authorization: AWS4-HMAC-SHA256 Credential=" + credentials.key_id + "/" + scope +
                              ", SignedHeaders=" + names + ", Signature=" + to_hex(key));
}

} // namespace dunlin::archiving
