#include "call_outcome.hpp"
#include "../../net/explain.hpp"
#include "../error.hpp"

namespace dunlin::sharding {

/// The caller's error has the usual text, "NAME: MEANING", anyway. So "NAME: DETAIL: MEANING" travels as its detail.
static std::string addition_to(std::string const& usual, std::string const& text) {
    if (text == usual) return {};
    auto const colon = usual.find(": ");
    bool const has_detail = colon != std::string::npos && text.size() > usual.size() + 2 &&
                            text.starts_with(usual.substr(0, colon + 2)) && text.ends_with(usual.substr(colon));
    return has_detail ? text.substr(colon + 2, text.size() - usual.size() - 2) : text;
}

call_message failure_of(std::exception_ptr const& thrown) {
    constexpr std::size_t text_max = 1000;
    call_message m{call_message::failed};
    m.error = node_errc::call_failed;
    try {
        std::rethrow_exception(thrown);
    } catch (boost::system::system_error const& e) {
        m.error = call_message::read(call_message{.kind = m.kind, .error = e.code()}.bytes())->error;
        m.payload = subject_of(e);
        auto const text = addition_to(m.error.message(), code_of(e).message());
        if (!text.empty()) m.payload += (m.payload.empty() ? "" : ": ") + text;
    } catch (std::exception const& e) { m.payload = e.what(); } catch (...) {
        m.payload = "no std::exception";
    }
    m.payload.resize(std::min(m.payload.size(), text_max));
    if (says_not_run(m.error)) wrap_error(m);
    return m;
}

void throw_failure(boost::system::error_code ec, std::string const& payload) {
    auto const usual = ec.message();
    auto const name = usual.substr(0, usual.find(": ")) + ": ";
    // The holder has replaced the usual text, which would be untrue here.
    if (payload.starts_with(name)) throw boost::system::system_error(reworded(ec, payload.substr(name.size())));
    throw payload.empty() ? boost::system::system_error(ec) : boost::system::system_error(ec, payload);
}

bool says_not_run(boost::system::error_code ec) { return ec == node_errc::no_holder || ec == node_errc::shard_busy; }

bool invites_repeat(boost::system::error_code ec) {
    return ec == node_errc::overloaded || ec == node_errc::memory_full || ec == node_errc::object_unknown ||
           ec == node_errc::no_majority;
}

void wrap_error(call_message& failure) {
    auto const text = failure.error.message();
    auto const subject = failure.payload.empty() ? "" : " (" + failure.payload + ")";
    failure.payload = "a call inside the function has failed with " + text.substr(0, text.find(':')) + subject;
    failure.error = node_errc::call_failed;
}

} // namespace dunlin::sharding
