#include "cluster_keys.hpp"
#include "../../../net/error.hpp"
#include "../../../net/system/address.hpp"
#include "../context/settings_check.hpp"

namespace dunlin {

void cluster_keys::read() {
    auto& file = node_.settings.key_file();
    if (node_.outside && !node_.outside->cluster_key.empty())
        keys_ = {cluster_key::parse(node_.outside->cluster_key)};
    else if (!file.empty())
        about_setting(setting_text("key_file", file), file, [&] {
            bool exposed = false;
            keys_ = cluster_key::read_all(file, &exposed);
            path_ = absolute_path(file);
            if (exposed)
                node_.alarm(
                    {alarm_kind::setting, explained(net_error::key_exposed, setting_text("key_file", file)).message()});
        });
    if (!node_.settings.listen().empty() && keys_.empty() && !is_loopback(node_.settings.listen()))
        refuse_start(node_errc::refused_listen, setting_text("listen", node_.settings.listen()));
}

/// A change counts when two looks in a row find the same, because the file may be half written.
awaitable<void> cluster_keys::follow(std::function<void()> changed) {
    constexpr char const* cause = "the key file";
    auto const setting = setting_text("key_file", node_.settings.key_file());
    std::vector<cluster_key> before;
    for (std::uint64_t equal_looks = 0; !path_.empty();) {
        co_await node_.tasks.sleep(std::chrono::seconds(1));
        std::vector<cluster_key> found; // empty: the file cannot be used
        node_alarm problem{"the node keeps the cluster keys that it has: ", severity::warning, cause};
        problem.kind = alarm_kind::setting;
        try {
            found = cluster_key::read_all(path_);
        } catch (boost::system::system_error const& e) {
            problem.text += explained(e.code(), setting + remark_on(path_, e)).message();
        }
        equal_looks = std::exchange(before, found) == found ? equal_looks + 1 : 1;
        if (equal_looks != 2) continue;
        node_.alarm(found.empty() ? problem : end_of_alarm(alarm_kind::setting, cause));
        if (found.empty() || found == keys_) continue;
        keys_ = std::move(found);
        changed();
        node_.alarm({alarm_kind::event, "the node uses the changed keys of " + setting, severity::note});
    }
}

} // namespace dunlin
