#include "settings_check.hpp"
#include "../../../net/system/address.hpp"
#include "../../archive/bucket/bucket.hpp"
#include "../../error.hpp"
#include <filesystem>

namespace dunlin {

void check_settings(options const& o) {
    auto check = [](char const* option, std::string const& address) {
        about_setting(setting_text(option, address), address, [&] { (void)parse_address(address); });
    };
    auto& listen = o.listen();
    if (!listen.empty()) check("listen", listen);
    if (!listen.empty() && !o.announce().empty()) check("announce", o.announce());
    for (auto& a : o.founders()) check("founders", a);
    for (auto& a : o.join()) check("join", a);
    auto silence = o.remove_after();
    if (silence != std::chrono::seconds(0) && silence < std::chrono::minutes(1))
        refuse_start(node_errc::bad_option,
                     setting_text("remove_after", std::to_string(silence.count())) + " is less than 60 seconds");
    using namespace std::chrono_literals;
    if (auto delay = o.save_delay(); delay < 0s || delay > 10s)
        refuse_start(node_errc::bad_option, setting_text("save_delay", std::to_string(delay.count())) +
                                                " is not between 0 and 10,000 milliseconds");
    if (auto delay = o.push_delay(); delay < 0s || delay > 100ms)
        refuse_start(node_errc::bad_option, setting_text("push_delay", std::to_string(delay.count())) +
                                                " is not between 0 and 100 milliseconds");
    if (auto grace = o.stop_grace(); grace < 0s || grace > 24h)
        refuse_start(node_errc::bad_option, setting_text("stop_grace", std::to_string(grace.count())) +
                                                " is not between 0 and 86,400,000 milliseconds");
    if (auto timeout = o.presence_timeout(); timeout < 5s || timeout > 90s)
        refuse_start(node_errc::bad_option, setting_text("presence_timeout", std::to_string(timeout.count())) +
                                                " is not between 5 and 90 seconds");
    auto const expect = setting_text("expect", std::to_string(o.expect()));
    if (o.expect() > 256) refuse_start(node_errc::bad_option, expect + " is more than 256");
    if (o.expect() && !o.founders().empty())
        refuse_start(node_errc::bad_option, expect + " cannot be combined with founders; set only one of the two");
    if (o.expect() && o.join().empty())
        refuse_start(node_errc::bad_option, expect + " needs the DNS name of the peers; set DUNLIN_JOIN");
    if (o.voters() > 9)
        refuse_start(node_errc::bad_option, setting_text("voters", std::to_string(o.voters())) + " is more than 9");
    if (auto const kept = o.archive_keep(); kept < 1s || kept > std::chrono::years(100))
        refuse_start(node_errc::bad_option, setting_text("archive_keep", std::to_string(kept.count())) +
                                                " is not between 1 second and 100 years");
    try {
        if (!o.archive().empty()) archiving::bucket_address::read(o.archive());
    } catch (boost::system::system_error const& e) {
        refuse_start(node_errc::bad_option, setting_name("archive", o.archive()) + " " + subject_of(e));
    }
    if (o.data().empty() && !o.in_memory() && o.join().empty())
        throw boost::system::system_error(reworded(node_errc::bad_option,
                                                   "`data` is not set, so this node would save nothing; set it or "
                                                   "DUNLIN_DATA to a path, or use data=\":memory:\" in a test"));
}

std::string absolute_path(std::string const& path) {
    std::error_code failed;
    auto const whole = std::filesystem::absolute(path, failed);
    return failed ? path : whole.string();
}

} // namespace dunlin
