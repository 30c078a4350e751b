#include "folder_sockets.hpp"
#include "../system/address.hpp"
#include "../system/platform.hpp"
#include <algorithm>
#include <fcntl.h>
#include <filesystem>
#include <unistd.h>

namespace dunlin {

namespace {
constexpr std::size_t socket_folder_max = 64, socket_name_max = 36; // the whole path has at most 103 bytes
}

folder_sockets::folder_sockets(std::string folder) : folder_(std::move(folder)) {
    if (folder_.size() <= socket_folder_max) return;
    descriptor_ = ::open(folder_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (descriptor_ >= 0) mark_.emplace([this] { ::close(descriptor_); });
    folder_ = descriptor_ < 0 ? "" : platform::short_path(descriptor_);
}

folder_sockets::~folder_sockets() {
    mark_.reset();
    if (descriptor_ >= 0) ::close(descriptor_);
}

std::string folder_sockets::dialled_as(std::string const& address) {
    auto const at = parse_address(address);
    return address_text(at.host == "0.0.0.0" ? "127.0.0.1" : at.host == "::" ? "::1" : at.host, at.port);
}

std::optional<folder_sockets::endpoint> folder_sockets::of(std::string const& address) const {
    auto name = address + ".socket";
    if (folder_.empty() || !is_loopback(address) || name.size() > socket_name_max || name.find('/') != name.npos)
        return std::nullopt;
    std::ranges::replace(name, ':', '-');
    return endpoint(folder_ + "/" + name);
}

/// A datagram socket cannot connect to one that is in use, so its node notices nothing. The error tells the two apart.
void folder_sockets::sweep() const {
    namespace files = std::filesystem;
    std::error_code failed, ignored;
    for (files::directory_iterator it(folder_, failed); !failed && it != files::directory_iterator();
         it.increment(failed)) {
        auto const name = it->path().filename().string();
        if (!name.ends_with(".socket") || name.size() > socket_name_max || !it->is_socket(ignored)) continue;
        endpoint const at(it->path().string());
        int const probe = ::socket(AF_UNIX, SOCK_DGRAM, 0);
        if (probe < 0) return;
        if (::connect(probe, at.data(), socklen_t(at.size())) != 0 && errno == ECONNREFUSED)
            files::remove(it->path(), ignored);
        ::close(probe);
    }
}

} // namespace dunlin
