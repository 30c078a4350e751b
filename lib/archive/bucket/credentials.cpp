#include "credentials.hpp"
#include "../../../net/explain.hpp"
#include <algorithm>
#include <boost/json/parse.hpp>
#include <fstream>

extern "C" char** environ; // not every system declares it in <unistd.h>

namespace dunlin::archiving {

namespace {
constexpr std::chrono::seconds renewal_pause{10};

std::string without_white_ends(std::string text) {
    constexpr char const* white = " \t\r\n";
    return text.erase(text.find_last_not_of(white) + 1).erase(0, text.find_first_not_of(white));
}

/// The platform replaces such a file from time to time.
std::string token_in_file(aws_variables const& variables, char const* name) {
    std::ifstream file(variables[name]);
    auto token = without_white_ends({std::istreambuf_iterator<char>(file), {}});
    if (token.empty())
        throw std::runtime_error(std::string(name) + " '" + printable(variables[name]) +
                                 "' cannot be read, or is empty");
    return token;
}

std::string body_for_role(http_client& link, http_request const& request, char const* service) {
    auto response = link.send(request);
    if (response.status == 200) return std::move(response.body);
    throw std::runtime_error(std::string(service) + " gives no credentials: status " + std::to_string(response.status) +
                             error_code_in(response.body));
}

/// Such as 2027-01-05T03:00:00Z. It is 0 for anything else.
std::chrono::milliseconds expiry_in(std::string const& text) {
    using namespace std::chrono;
    int y = 0;
    unsigned m = 0, d = 0, h = 0, min = 0, s = 0;
    if (std::sscanf(text.c_str(), "%4d-%2u-%2uT%2u:%2u:%2u", &y, &m, &d, &h, &min, &s) != 6) return {};
    return sys_days(year(y) / month(m) / day(d)).time_since_epoch() + hours(h) + minutes(min) + seconds(s);
}

aws_credentials credentials_in_json(std::string const& text) {
    boost::system::error_code ignored;
    auto const all = boost::json::parse(text, ignored);
    auto const member = [&](char const* name) {
        auto const* const found = all.is_object() ? all.get_object().if_contains(name) : nullptr;
        return found && found->is_string() ? std::string(found->get_string()) : std::string();
    };
    return {member("AccessKeyId"), member("SecretAccessKey"), member("Token"), expiry_in(member("Expiration"))};
}
} // namespace

std::vector<std::string> xml_texts(std::string_view xml, std::string const& tag) {
    std::vector<std::string> all;
    auto const open = "<" + tag + ">", close = "</" + tag + ">";
    for (auto at = xml.find(open); at != xml.npos; at = xml.find(open, at)) {
        auto const end = xml.find(close, at += open.size());
        if (end == xml.npos) break;
        all.emplace_back(xml.substr(at, end - at));
        at = end;
    }
    return all;
}

std::string xml_text(std::string_view xml, std::string const& tag) {
    auto all = xml_texts(xml, tag);
    return all.empty() ? std::string() : without_white_ends(std::move(all.front()));
}

std::string error_code_in(std::string_view xml) {
    auto const code = xml_text(xml, "Code");
    auto const is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
    return !code.empty() && code.size() < 64 && std::ranges::all_of(code, is_letter) ? " (" + code + ")" : "";
}

// ---- variables

aws_variables variables_of_process() {
    std::map<std::string, std::string> all;
    for (auto* const* one = ::environ; one && *one; ++one)
        if (std::string const line = *one; line.starts_with("AWS_") || line.starts_with("SSL_CERT_"))
            all[line.substr(0, line.find('='))] = without_white_ends(line.substr(line.find('=') + 1));
    return aws_variables(std::move(all));
}

std::string aws_variables::first_of(std::initializer_list<char const*> names) const {
    for (auto const* const name : names)
        if (auto const it = all_.find(name); it != all_.end() && !it->second.empty()) return it->second;
    return {};
}

std::string aws_variables::region() const {
    auto const named = first_of({"AWS_REGION", "AWS_DEFAULT_REGION"});
    return named.empty() ? "us-east-1" : named;
}

std::string aws_variables::endpoint(char const* of_service) const {
    auto url = first_of({of_service, "AWS_ENDPOINT_URL"});
    if (!url.empty() && !url.starts_with("http://") && !url.starts_with("https://")) url = "https://" + url;
    return url.erase(url.find_last_not_of('/') + 1);
}

std::string aws_variables::host_of(std::string const& service) const {
    return service + "." + region() + (region().starts_with("cn-") ? ".amazonaws.com.cn" : ".amazonaws.com");
}

std::string aws_variables::container_url() const {
    auto const relative = (*this)["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"];
    return relative.starts_with('/') ? "http://169.254.170.2" + relative
                                     : (*this)["AWS_CONTAINER_CREDENTIALS_FULL_URI"];
}

http_request aws_variables::request_to(std::string url) const {
    return {.url = std::move(url),
            .certificates = first_of({"AWS_CA_BUNDLE", "SSL_CERT_FILE"}),
            .certificate_folder = (*this)["SSL_CERT_DIR"]};
}

// ---- credentials

std::optional<aws_credentials> credential_source::valid() {
    std::lock_guard const lock(mutex_);
    return !known_.key_id.empty() && clock_.wall_now() < known_.expires ? std::optional(known_) : std::nullopt;
}

aws_credentials credential_source::get(http_client& link) {
    if (auto const found = valid()) return *found;
    std::lock_guard const alone(fetching_);
    auto const meanwhile = valid();
    return meanwhile ? *meanwhile : replace(link);
}

aws_credentials credential_source::replace(http_client& link) {
    auto fresh = fetch(link);
    auto const all = fresh.key_id + fresh.secret + fresh.token;
    if (fresh.key_id.empty() || fresh.secret.empty() || std::ranges::any_of(all, [](char c) { return c < ' '; }))
        throw std::runtime_error("the credentials for S3 are not complete, or have characters that none can have");
    auto const soonest = clock_.wall_now() + renewal_pause;
    fresh.expires = std::max<std::chrono::milliseconds>(fresh.expires, soonest);
    std::lock_guard const lock(mutex_);
    renew_at_ = std::max<std::chrono::milliseconds>(fresh.expires - std::chrono::minutes(5), soonest);
    return known_ = std::move(fresh);
}

/// A failure is no error here. get() reports it when the old ones have expired.
void credential_source::renew(http_client& link) noexcept {
    std::unique_lock const alone(fetching_, std::try_to_lock);
    if (!alone || !valid()) return;
    if (std::lock_guard const lock(mutex_); clock_.wall_now() < renew_at_) return;
    try {
        replace(link);
    } catch (std::exception const&) {
        std::lock_guard const lock(mutex_);
        renew_at_ = clock_.wall_now() + renewal_pause;
    }
}

void credential_source::forget() {
    std::lock_guard const lock(mutex_);
    renew_at_ = {};
}

aws_credentials credential_source::fetch(http_client& link) const {
    auto const& v = variables_;
    if (!v["AWS_ACCESS_KEY_ID"].empty())
        return {v["AWS_ACCESS_KEY_ID"], v["AWS_SECRET_ACCESS_KEY"], v["AWS_SESSION_TOKEN"]};
    if (!v["AWS_WEB_IDENTITY_TOKEN_FILE"].empty()) return of_web_identity(link);
    if (!v.container_url().empty()) return of_container(link);
    if (!v["AWS_EC2_METADATA_SERVICE_ENDPOINT"].empty()) return of_instance(link);
    if (auto const profile = v.first_of({"AWS_PROFILE", "AWS_DEFAULT_PROFILE"}); !profile.empty())
        throw std::runtime_error("dunlin does not read the profile '" + printable(profile) +
                                 "' of AWS_PROFILE; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, which `aws "
                                 "configure export-credentials --format env` prints");
    throw std::runtime_error("there are no credentials for S3; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "
                             "give the container a role. The role of an EC2 instance needs "
                             "AWS_EC2_METADATA_SERVICE_ENDPOINT");
}

aws_credentials credential_source::of_web_identity(http_client& link) const {
    auto const endpoint = variables_.endpoint("AWS_ENDPOINT_URL_STS"), session = variables_["AWS_ROLE_SESSION_NAME"];
    auto const form =
        "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=" + url_escaped(variables_["AWS_ROLE_ARN"]) +
        "&RoleSessionName=" + url_escaped(session.empty() ? "dunlin" : session) +
        "&WebIdentityToken=" + url_escaped(token_in_file(variables_, "AWS_WEB_IDENTITY_TOKEN_FILE"));
    auto request = variables_.request_to((endpoint.empty() ? "https://" + variables_.host_of("sts") : endpoint) + "/");
    request.method = "POST";
    request.body = form;
    auto const xml = body_for_role(link, request, "STS");
    return {xml_text(xml, "AccessKeyId"), xml_text(xml, "SecretAccessKey"), xml_text(xml, "SessionToken"),
            expiry_in(xml_text(xml, "Expiration"))};
}

aws_credentials credential_source::of_container(http_client& link) const {
    constexpr char const* file = "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE";
    auto request = variables_.request_to(variables_.container_url());
    request.may_use_proxy = false;
    auto const token =
        variables_[file].empty() ? variables_["AWS_CONTAINER_AUTHORIZATION_TOKEN"] : token_in_file(variables_, file);
    if (!token.empty()) request.headers.push_back("Authorization: " + token.substr(0, token.find_first_of("\r\n")));
    return credentials_in_json(body_for_role(link, request, "the agent of the container"));
}

aws_credentials credential_source::of_instance(http_client& link) const {
    constexpr char const* service = "the metadata service";
    auto const first_line = [](std::string const& text) { return text.substr(0, text.find_first_of("\r\n")); };
    auto endpoint = variables_["AWS_EC2_METADATA_SERVICE_ENDPOINT"];
    endpoint.erase(endpoint.find_last_not_of('/') + 1);
    http_request request{"PUT", endpoint + "/latest/api/token", {"X-aws-ec2-metadata-token-ttl-seconds: 60"}};
    request.may_use_proxy = false;
    request.headers = {"X-aws-ec2-metadata-token: " + first_line(body_for_role(link, request, service))};
    request.method = "GET";
    request.url = endpoint + "/latest/meta-data/iam/security-credentials/";
    request.url += url_escaped(first_line(body_for_role(link, request, service)));
    return credentials_in_json(body_for_role(link, request, service));
}

} // namespace dunlin::archiving
