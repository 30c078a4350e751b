#include "node_identity.hpp"
#include "../../../net/error.hpp"
#include "../../../net/system/platform.hpp"
#include "../context/settings_check.hpp"
#include <cstdio>
#include <fcntl.h>
#include <unistd.h>

namespace dunlin {

namespace {
/// Writes the file if it does not exist. The file appears atomically, and only its owner can read it. Returns false if
/// the file is missing and cannot be written.
bool write_missing_file(std::string const& file, std::string const& text) {
    if (::access(file.c_str(), F_OK) == 0) return true;
    auto fresh = file + ".new";
    ::unlink(fresh.c_str());
    int fd = ::open(fresh.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) return false;
    bool written = ::write(fd, text.data(), text.size()) == ssize_t(text.size()) && platform::sync(fd) == 0;
    written = ::close(fd) == 0 && written && ::rename(fresh.c_str(), file.c_str()) == 0;
    if (!written) ::unlink(fresh.c_str());
    return written;
}
} // namespace

node_identity::node_identity(node_context& node, std::string const& data_path) : node_(node), data_path_(data_path) {
    if (!node.has_file()) id_ = identity_.emplace(identity::make(node.seams.chance)).node();
}

void node_identity::read() {
    auto file = identity_file(data_path_);
    identity::file_notes notes;
    try {
        identity_.emplace(node_.outside && node_.outside->identity
                              ? node_.outside->identity(node_.settings.data())
                              : identity::open_file(file, node_.seams.chance, &notes));
    } catch (boost::system::system_error const& e) {
        // The identity file and the data file share a folder. If the data file is unwritable too, name it in the error
        // instead of the identity file, because the user knows its name.
        bool same_folder = e.code() == net_error::identity_unwritable;
        auto problem = same_folder ? path_problem(node_.settings.data(), file_use::write) : std::string();
        if (!problem.empty())
            refuse_start(store_errc::unwritable, setting_text("data", node_.settings.data()) + problem);
        refuse_start(e.code(), "'" + printable(file) + "'" + remark_on(file, e));
    }
    id_ = identity_->node();
    made_identity_ = notes.made;
    if (notes.exposed)
        node_.alarm(
            {alarm_kind::setting, explained(net_error::identity_exposed, "'" + printable(file) + "'").message()});
}

/// Called with the result of start(). If `ec` says that no node can use the data file, deletes the identity file that
/// this start has created beside it.
void node_identity::take_back(boost::system::error_code ec) {
    constexpr store_errc useless[] = {store_errc::foreign_file, store_errc::not_a_database, store_errc::unwritable,
                                      store_errc::newer_file};
    bool is_useless = std::any_of(std::begin(useless), std::end(useless), [&](store_errc e) { return ec == e; });
    if (is_useless && std::exchange(made_identity_, false)) ::unlink(identity_file(data_path_).c_str());
}

/// Moves the old identity file next to the old data file, and creates a new identity. If the process ends before that,
/// the node starts with its old identity again, and the other nodes tell it again that it was removed.
void node_identity::replace(std::string const& moved_to) {
    if (node_.outside && node_.outside->identity) {
        if (node_.outside->new_identity) node_.outside->new_identity(node_.settings.data());
    } else {
        auto from = identity_file(data_path_), to = identity_file(moved_to);
        if (std::rename(from.c_str(), to.c_str()) != 0)
            throw boost::system::system_error(explained(net_error::identity_unwritable, "'" + printable(from) + "'"));
    }
    read();
    node_.alarm(
        {alarm_kind::membership,
         "this node was removed from its cluster while it was away: it begins empty, as a new node; its old file was "
         "moved to " +
             moved_to});
}

/// Called when the data file was deleted. The identity file is in the same folder, so it was probably deleted too. This
/// function writes it again, because otherwise the node would have a new id at its next start.
void node_identity::write_if_gone() {
    bool in_files = !node_.outside || !node_.outside->identity;
    auto file = identity_file(data_path_);
    if (in_files && !write_missing_file(file, identity_->text() + "\n"))
        node_.alarm(
            {"the file " + file + " is gone and cannot be written: the next start of this node will be as another node",
             severity::error});
}

} // namespace dunlin
