#include "folder.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/platform.hpp"
#include "../../store/store_aside.hpp"
#include <algorithm>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>
#include <unistd.h>

namespace dunlin::archiving {

namespace {
using outcome_in_folder = bucket_answer::outcome;

[[noreturn]] void fail_at_path(std::string const& path, int error = errno) {
    throw std::runtime_error("'" + printable(path) + "': " + std::generic_category().message(error));
}

struct descriptor {
    int const number;
    explicit descriptor(int opened) : number(opened) {}
    descriptor(descriptor const&) = delete;
    ~descriptor() {
        if (number >= 0) ::close(number);
    }
};

/// A file system that is not mounted must not look like an empty archive.
void require_folder(std::string const& folder) {
    if (struct stat found{}; ::stat(folder.c_str(), &found) == 0) return;
    if (errno != ENOENT) fail_at_path(folder);
    throw std::runtime_error("the folder '" + printable(folder) + "' does not exist; mount it, or create it");
}

bucket_answer read_in_folder(std::string const& folder, std::string const& path) {
    descriptor const file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (file.number < 0 && errno == ENOENT) return require_folder(folder), bucket_answer{outcome_in_folder::missing};
    if (file.number < 0) fail_at_path(path);
    bucket_answer found;
    for (std::string piece(1 << 16, '\0');;) {
        auto const got = ::read(file.number, piece.data(), piece.size());
        if (got == 0) return found;
        if (got < 0 && errno != EINTR) fail_at_path(path);
        if (got > 0) found.bytes.append(piece, 0, std::size_t(got));
    }
}

void make_folder(std::string const& path) {
    if (::mkdir(path.c_str(), 0777) == 0) return sync_folder_with(std::filesystem::path(path).parent_path().string());
    if (errno != EEXIST) fail_at_path(path);
}

/// link() fails if the name exists, also on NFS.
bucket_answer create_in_folder(std::string const& folder, std::string const& path, bytes_view bytes) {
    auto const subfolder = path.substr(0, path.rfind('/') + 1);
    require_folder(folder);
    make_folder(subfolder);
    auto partial = subfolder + ".partial-XXXXXX";
    descriptor const file(::mkostemp(partial.data(), O_CLOEXEC));
    if (file.number < 0) fail_at_path(subfolder);
    int error = 0;
    ::fchmod(file.number, 0644); // another user may restore it, and the key protects the content
    while (!bytes.empty() && !error)
        if (auto const written = ::write(file.number, bytes.data(), bytes.size()); written >= 0)
            bytes.remove_prefix(std::size_t(written));
        else if (errno != EINTR)
            error = errno;
    if (!error && (platform::sync(file.number) != 0 || ::link(partial.c_str(), path.c_str()) != 0)) error = errno;
    ::unlink(partial.c_str());
    if (error && error != EEXIST) fail_at_path(path, error);
    sync_folder_with(path);
    return {error ? outcome_in_folder::exists : outcome_in_folder::done};
}

/// Each page would have to read the whole folder. So there is only one, unless a single name is wanted.
bucket_answer list_in_folder(std::string const& folder, bucket_request const& request) {
    auto const subfolder = request.name.substr(0, request.name.find('/') + 1);
    bucket_answer found;
    std::error_code failed;
    for (std::filesystem::directory_iterator it(folder + subfolder, failed), end; !failed && it != end;
         it.increment(failed)) {
        auto name = subfolder + it->path().filename().string();
        if (name[subfolder.size()] != '.' && name.starts_with(request.name) && name > request.after)
            found.names.push_back(std::move(name));
    }
    if (failed && failed != std::errc::no_such_file_or_directory) fail_at_path(folder + subfolder, failed.value());
    if (failed) require_folder(folder);
    std::ranges::sort(found.names);
    found.has_more = request.limit == 1 && found.names.size() > 1;
    if (found.has_more) found.names.resize(1);
    return found;
}
} // namespace

bucket_answer perform_in_folder(std::string const& folder, bucket_request const& request) {
    using enum bucket_request::verb;
    if (request.does == read) return read_in_folder(folder, folder + request.name);
    if (request.does == create) return create_in_folder(folder, folder + request.name, request.bytes);
    if (request.does == list) return list_in_folder(folder, request);
    for (auto const& name : request.names)
        if (::unlink((folder + name).c_str()) != 0 && errno != ENOENT) fail_at_path(folder + name);
    return {};
}

} // namespace dunlin::archiving
