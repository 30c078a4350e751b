// Node removed: removes a node from the cluster, and handles the removal of this node itself.
//
// A removed node accepts no more changes, and becomes a new, empty node at its next start. The other nodes reject its
// later changes, and its heir has taken over its rights to spend. So its file must not be used again.
//
// The node does not delete the file, but marks it. The next start moves it to FILE.removed-1, together with the
// identity file. A program that neither listens nor joins can still open the old file and read everything in it.
#include "../../net/explain.hpp"
#include "environment.hpp"
#include "node_links.hpp"
#include <boost/asio/post.hpp>
#include <cstdio>

namespace dunlin {

void node_body::remove(std::string const& member, done_handler handler) {
    thread_check::scope inside(*threads_);
    auto shared = std::make_shared<done_handler>(std::move(handler));
    auto answer = [to = executor_, shared](std::string const& problem) {
        auto ec = problem.empty() ? boost::system::error_code()
                                  : reworded(node_errc::bad_member, problem, explained_by_others);
        boost::asio::post(to, [shared, ec] { std::move (*shared)(ec); });
    };
    if (stopped_) return boost::asio::post(executor_, [shared] { std::move (*shared)(node_errc::stopped); });
    if (!links_) return answer("member '" + printable(member) + "' cannot be removed by a node that has no links");
    links_->remove(member, [answer](std::string const& problem, node_id const&) { answer(problem); });
}

boost::system::error_code node_body::removed_error() const {
    return explained(node_errc::removed, options_.data().empty() ? "node " + hex_of(id_) : data_text());
}

/// Marks this node as removed by the node `by`. But if this node has also removed `by`, it only raises an alarm. Two
/// parts of the cluster have then removed each other, and only a person can decide which part continues.
void node_body::was_removed(node_id const& by) {
    if (stopped_ || removed_) return;
    if (links_ && links_->departures().is_removed(by) && !links_->departures().is_removed(id_))
        return alarm(
            {alarm_kind::membership,
             "this node and node " + hex_of(by) +
                 " have removed each other from the cluster, and no longer exchange anything; decide which part of "
                 "the cluster goes on, and start the nodes of the other with new data files",
             severity::error});
    removed_ = true;
    if (store_) store_->write(meta_write{meta_removed, std::string(1, '\1')});
    if (links_) links_->fall_silent();
    auto why = removed_error();
    for (auto& [name, s] : spaces_)
        if (name != "dunlin") boost::asio::post(s->executor(), [s = s, why] { s->runs().shut_out(why); });
    alarm({alarm_kind::membership, why.message(), severity::error});
}

/// Moves the old identity file next to the old data file, and creates a new identity. If the process ends before that,
/// the node starts with its old identity again, and the other nodes tell it again that it was removed.
void node_body::begin_anew(std::string const& moved_to) {
    if (outside_ && outside_->identity) {
        if (outside_->new_identity) outside_->new_identity(options_.data());
    } else {
        auto from = identity_file(data_path_), to = identity_file(moved_to);
        if (std::rename(from.c_str(), to.c_str()) != 0)
            throw boost::system::system_error(explained(net_error::identity_unwritable, "'" + printable(from) + "'"));
    }
    read_identity();
    alarm({alarm_kind::membership,
           "this node was removed from its cluster while it was away: it begins empty, as a new node; its old file was "
           "moved to " +
               moved_to});
}

} // namespace dunlin
