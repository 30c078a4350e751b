// Owned error: an error code together with its text. A bare code keeps its details only for a while (explain.hpp), so
// use this class for an error that is stored, or that waits in a queue.
#pragma once
#include <boost/system/error_code.hpp>
#include <memory>
#include <string>

namespace dunlin {

class owned_error {
public:
    owned_error() = default;
    owned_error(boost::system::error_code ec) : code_(ec), text_(ec ? details_of(ec) : nullptr) {}
    template <class Enum, class = std::enable_if_t<boost::system::is_error_code_enum<Enum>::value>>
    owned_error(Enum plain) : code_(plain) {}

    /// A code whose message() has the details, however old this error is.
    boost::system::error_code code() const { return text_ ? renewed() : code_; }
    operator boost::system::error_code() const { return code(); }
    std::string message() const { return text_ ? *text_ : code_.message(); }
    explicit operator bool() const { return code_.failed(); }
    bool operator==(boost::system::error_code const& other) const { return code_ == other; }

private:
    boost::system::error_code code_;
    std::shared_ptr<std::string const> text_; // null if the code has no details

    static std::shared_ptr<std::string const> details_of(boost::system::error_code const& ec);
    boost::system::error_code renewed() const;
};

} // namespace dunlin
