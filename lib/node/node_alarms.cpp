// Node alarms: writes the texts of alarms and errors. Each text names the setting, file, node or object that it is
// about.
#include "../../net/error.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/address.hpp"
#include "../backup/backup_file.hpp"
#include "../call/while_alive.hpp"
#include "environment.hpp"
#include "node_links.hpp"
#include <algorithm>
#include <boost/asio/post.hpp>
#include <filesystem>
#include <unistd.h>
#include <utility>

namespace dunlin {

/// Reports the alarm through a post, not at once, because the user's alarm handler may destroy the node.
void node_body::alarm(node_alarm a) {
    if (a.kind == alarm_kind::event && !log_) return;
    boost::asio::post(executor_, while_alive(weak_from_this(), [this, a = std::move(a)] { report(a); }));
}

void node_body::needs_restart(node_alarm why) {
    needs_restart_ = true;
    why.severity = severity::error;
    alarm(std::move(why));
}

void node_body::report(node_alarm const& a) {
    if (a.has_ended) {
        auto const& cause = a.cause.empty() ? a.text : a.cause;
        if (auto const was = figures_.recent.end(name_of(a.kind), cause, seams_->clock.wall_now()))
            alarm({alarm_kind::event, "this alarm has ended: " + *was, severity::note});
        return;
    }
    bool is_alarm = a.kind != alarm_kind::event;
    bool is_for_lines = is_alarm && !alarm_ && write_line_;
    auto text = with_addresses(a.text);
    if (is_alarm) {
        ++figures_.alarms[std::size_t(a.kind)];
        auto cause = a.cause.empty() ? a.text : a.cause;
        figures_.recent.add({a.severity, name_of(a.kind), text, std::move(cause)}, seams_->clock.wall_now());
    }
    if (is_alarm && alarm_) alarm_(text);
    if (!log_ && !is_for_lines) return;
    auto fields = lines_.fields(a, own_place(), seams_->clock.steady_now(), seams_->clock.wall_now());
    if (!fields) return;
    // Call a copy of the handler, because the handler may replace log_.
    if (auto handler = log_) return handler(a.severity, text, *fields);
    write_line_(log_line(a.severity, text, *fields));
}

/// The errors in the list `lasting` below stay until a person fixes them, so they raise an alarm at once. Most other
/// errors may end by themselves, for example when a peer restarts. They raise an alarm only after 3 seconds.
node_alarm link_alarm(std::string const& address, std::string const& setting, boost::system::error_code ec,
                      std::string const& text) {
    constexpr net_error lasting[] = {
        net_error::not_dunlin,       net_error::wrong_version,   net_error::wrong_key,
        net_error::peer_without_key, net_error::key_missing,     net_error::insecure_not_loopback,
        net_error::cluster_full,     net_error::too_many_spaces, net_error::other_cluster};
    node_alarm a;
    a.kind = alarm_kind::link;
    a.cause = "link " + address;
    a.patience = std::chrono::seconds(3);
    a.text = "link " + address + (setting.empty() ? "" : " (from " + setting + ")") + ": ";
    bool thrown = text.find(ec.message()) != text.npos;
    if (ec == net_error::copied) {
        a.text = "node " + to_hex(text) + " at " + address + ": " + ec.message(); // `text` is the node's id
        a.cause = "copy of " + text;
        a.patience = std::chrono::seconds(0);
        return a;
    }
    if (ec == net_error::refused && !thrown && !text.empty()) {
        a.text += "the other node has ended it, and says: " + text;
        a.cause = text;
        a.patience = std::chrono::seconds(0);
        return a;
    }
    a.text += ec.message();
    if (auto advice = advice_for(ec); !advice.empty()) a.text += "; " + advice + "; it is tried again";
    if (!thrown && !text.empty()) a.text += " (" + text + ")";
    if (ec == boost::system::errc::too_many_files_open) a.patience = std::chrono::seconds(0);
    if (std::any_of(std::begin(lasting), std::end(lasting), [&](net_error e) { return ec == e; })) {
        // Either node may connect, each time from another port. Errors with the same `cause` raise only one alarm, so
        // leave the port out of it.
        auto remote = subject_of(ec, text);
        a.cause = std::string(host_of(remote.empty() ? address : remote)) + " " + std::string(net_error_name(ec));
        a.patience = std::chrono::seconds(0);
    }
    return a;
}

node_alarm link_event(known_peer const& p, bool up) {
    auto id = hex_of(p.node);
    node_alarm a{alarm_kind::event, (up ? "linked to node " : "the link has ended to node ") + id, severity::note};
    a.fields = {{"peer", id}, {"address", p.addresses.empty() ? std::string() : p.addresses.front()}};
    return a;
}

/// Names this node in the text of an alarm, because several nodes may write to the same output.
std::string node_body::own_place() const {
    if (auto listens = address(); !listens.empty()) return listens;
    if (!options_.listen().empty()) return options_.listen();
    if (!options_.data().empty()) return options_.data();
    return options_.name().empty() ? "node" : options_.name();
}

/// Adds addresses to the node ids in an alarm: the spaces, which raise most alarms, know only ids.
std::string node_body::with_addresses(std::string text) const {
    if (!links_) return text;
    auto add = [&](node_id const& node, std::string const& address) {
        auto id = hex_of(node);
        auto at = text.find(id);
        bool shown = at == text.npos || text.compare(at + id.size(), 4, " at ") == 0;
        if (!shown && !address.empty()) text.insert(at + id.size(), " at " + address);
    };
    for (auto& p : links_->roster()) add(p.node, p.addresses.empty() ? std::string() : p.addresses.front());
    for (auto& l : links_->links()) add(l.node, l.address);
    return text;
}

namespace {
[[noreturn]] void refuse(boost::system::error_code ec, std::string const& subject) {
    throw boost::system::system_error(explained(ec, subject));
}
/// Runs f. If f throws, the new exception names the setting, and says what is wrong with its value.
template <class F> void about_setting(std::string const& setting, std::string const& value, F f) {
    try {
        f();
    } catch (boost::system::system_error const& e) { refuse(e.code(), setting + remark_on(value, e)); }
}
} // namespace

std::string node_body::data_text() const { return setting_text("data", options_.data()); }

/// Adds the name of the data file to an error. Also adds the reason, if one can be found: SQLite often reports only
/// that something failed.
boost::system::error_code node_body::about_data(boost::system::error_code ec) const {
    bool in_files = !outside_ || outside_->vfs.empty();
    if (in_files && ec == store_errc::not_a_database && is_backup(data_path_))
        return reworded(ec, data_text() + " is a backup; make a data file of it with `dunlin restore`");
    bool may_be_seen = in_files && (ec == store_errc::unwritable || ec == store_errc::reopen_needed);
    auto problem = may_be_seen ? path_problem(options_.data(), file_use::write) : std::string();
    return explained(problem.empty() ? ec : make_error_code(store_errc::unwritable), data_text() + problem);
}

/// Checks what can be checked before the data file, the keys and the port are opened.
void node_body::check_settings() const {
    auto check = [](char const* option, std::string const& address) {
        about_setting(setting_text(option, address), address, [&] { (void)parse_address(address); });
    };
    auto& listen = options_.listen();
    if (!listen.empty()) check("listen", listen);
    if (!listen.empty() && !options_.announce().empty()) check("announce", options_.announce());
    for (auto& a : options_.join()) check("join", a);
    auto silence = options_.remove_after();
    if (silence != std::chrono::seconds(0) && silence < std::chrono::minutes(1))
        refuse(node_errc::bad_option,
               setting_text("remove_after", std::to_string(silence.count())) + " is less than 60 seconds");
    using namespace std::chrono_literals;
    if (auto delay = options_.save_delay(); delay < 0s || delay > 10s)
        refuse(node_errc::bad_option,
               setting_text("save_delay", std::to_string(delay.count())) + " is not between 0 and 10,000 milliseconds");
    if (auto timeout = options_.presence_timeout(); timeout < 5s || timeout > 90s)
        refuse(node_errc::bad_option,
               setting_text("presence_timeout", std::to_string(timeout.count())) + " is not between 5 and 90 seconds");
    if (options_.voters() > 9)
        refuse(node_errc::bad_option, setting_text("voters", std::to_string(options_.voters())) + " is more than 9");
    bool in_files = store_ && (!outside_ || outside_->vfs.empty());
    if (in_files && options_.data().starts_with("file:") && !std::filesystem::exists(options_.data()))
        refuse(node_errc::bad_option, data_text() + " is a URI: name the path alone");
    if (in_files && is_no_place_for_a_file(options_.data()))
        throw boost::system::system_error(about_data(store_errc::unwritable));
}

void node_body::read_keys() {
    auto& file = options_.key_file();
    if (outside_ && !outside_->cluster_key.empty())
        keys_ = {cluster_key::parse(outside_->cluster_key)};
    else if (!file.empty())
        about_setting(setting_text("key_file", file), file, [&] {
            bool exposed = false;
            keys_ = cluster_key::read_all(file, &exposed);
            std::error_code failed; // the path then stays relative
            auto const whole = std::filesystem::absolute(file, failed);
            key_path_ = failed ? file : whole.string();
            if (exposed)
                alarm(
                    {alarm_kind::setting, explained(net_error::key_exposed, setting_text("key_file", file)).message()});
        });
    if (!options_.listen().empty() && keys_.empty() && !is_loopback(options_.listen()))
        refuse(node_errc::refused_listen, setting_text("listen", options_.listen()));
    if (store_) read_identity();
}

void node_body::read_identity() {
    auto file = identity_file(data_path_);
    identity::file_notes notes;
    try {
        identity_.emplace(outside_ && outside_->identity ? outside_->identity(options_.data())
                                                         : identity::open_file(file, seams_->chance, &notes));
    } catch (boost::system::system_error const& e) {
        // The identity file and the data file share a folder. If the data file is unwritable too, name it in the error
        // instead of the identity file, because the user knows its name.
        bool same_folder = e.code() == net_error::identity_unwritable;
        auto problem = same_folder ? path_problem(options_.data(), file_use::write) : std::string();
        if (!problem.empty()) refuse(store_errc::unwritable, data_text() + problem);
        refuse(e.code(), "'" + printable(file) + "'" + remark_on(file, e));
    }
    id_ = identity_->node();
    made_identity_ = notes.made;
    if (notes.exposed)
        alarm({alarm_kind::setting, explained(net_error::identity_exposed, "'" + printable(file) + "'").message()});
    if (!outside_ && is_mounted_alone(data_path_))
        alarm({alarm_kind::setting,
               data_text() +
                   " is mounted without its folder: the files beside it, which hold its identity and what was "
                   "saved last, are lost with the container; mount the folder",
               severity::error});
}

/// Called with the result of start(). If `ec` says that no node can use the data file, deletes the identity file that
/// this start has created beside it.
void node_body::take_back_identity(boost::system::error_code ec) {
    constexpr store_errc useless[] = {store_errc::foreign_file, store_errc::not_a_database, store_errc::unwritable,
                                      store_errc::newer_file};
    bool is_useless = std::any_of(std::begin(useless), std::end(useless), [&](store_errc e) { return ec == e; });
    if (is_useless && std::exchange(made_identity_, false)) ::unlink(identity_file(data_path_).c_str());
}

} // namespace dunlin
