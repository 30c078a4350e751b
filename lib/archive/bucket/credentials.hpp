// Credentials: finds those for S3 by the usual variables of AWS, and renews those of a role before they expire.
//
// It contacts only an address to which a variable leads. In particular, it never tries the metadata service by itself.
// Threads  Any thread may call it.
// Errors   It throws std::runtime_error. No text has a secret, or a part of an answer that may have one.
#pragma once
#include "../../../net/system/seams.hpp"
#include "http_client.hpp"
#include <map>
#include <mutex>
#include <optional>

namespace dunlin::archiving {

class aws_variables {
public:
    explicit aws_variables(std::map<std::string, std::string> all) : all_(std::move(all)) {}
    /// The value of the first that is set, or an empty text.
    std::string first_of(std::initializer_list<char const*> names) const;
    std::string operator[](char const* name) const { return first_of({name}); }
    std::string region() const;
    /// The variable for this service, or else the general one, without a last slash. Empty: that of AWS.
    std::string endpoint(char const* of_service) const;
    /// Of AWS itself.
    std::string host_of(std::string const& service) const;
    /// Empty unless the platform has given the container or the pod a role.
    std::string container_url() const;
    http_request request_to(std::string url) const;

private:
    std::map<std::string, std::string> all_;
};
aws_variables variables_of_process();

struct aws_credentials {
    std::string key_id, secret, token;
    std::chrono::milliseconds expires = std::chrono::milliseconds::max();
};

class credential_source {
public:
    credential_source(aws_variables const& variables, clock const& time) : variables_(variables), clock_(time) {}

    /// It waits for the service of a role only if there are no valid ones.
    aws_credentials get(http_client& link);
    /// Fetches new ones, if they are due and no other thread does so. Call it when no request waits for this thread.
    void renew(http_client& link) noexcept;
    /// Call it when the store has refused them.
    void forget();

private:
    aws_variables const& variables_;
    clock const& clock_;
    std::mutex fetching_, mutex_; // the second guards the members below, and is never held during a request
    aws_credentials known_;
    std::chrono::milliseconds renew_at_{};

    std::optional<aws_credentials> valid();
    aws_credentials replace(http_client& link);
    aws_credentials fetch(http_client& link) const;
    aws_credentials of_web_identity(http_client& link) const;
    aws_credentials of_container(http_client& link) const;
    aws_credentials of_instance(http_client& link) const;
};

/// The contents of all elements with this tag, which have no attributes.
std::vector<std::string> xml_texts(std::string_view xml, std::string const& tag);
/// That of the first one, or an empty text.
std::string xml_text(std::string_view xml, std::string const& tag);
/// " (CODE)" for an error document of AWS. Its other parts may repeat credentials.
std::string error_code_in(std::string_view xml);

} // namespace dunlin::archiving
