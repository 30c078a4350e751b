#include "key.hpp"
#include "../crdt/bytes/value.hpp"
#include "error.hpp"
#include "explain.hpp"
#include "system/platform.hpp"
#include "system/seams.hpp"
#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace dunlin {

namespace {

constexpr bytes_view key_prefix = "dunlin-key-1:", identity_prefix = "dunlin-identity-1:";
constexpr std::size_t file_max_bytes = 4096;

struct descriptor {
    int fd;
    explicit descriptor(int n) : fd(n) {}
    descriptor(descriptor const&) = delete;
    ~descriptor() {
        if (fd >= 0) ::close(fd);
    }
};

bytes_view trimmed(bytes_view text) {
    constexpr bytes_view space = " \t\r\n";
    auto from = text.find_first_not_of(space);
    if (from == text.npos) return {};
    return text.substr(from, text.find_last_not_of(space) - from + 1);
}

template <std::size_t N> void parse_line(bytes_view text, bytes_view prefix, secret<N>& out, net_error wrong) {
    auto line = trimmed(text);
    if (line.empty()) fail(wrong, "the text is empty");
    if (!is_utf8(line) || line.find('\0') != line.npos)
        fail(wrong, "the text is not UTF-8; save it as UTF-8, or convert it: iconv -f UTF-16 -t UTF-8");
    if (line.find('\n') != line.npos) fail(wrong, "there is more than one line");
    if (!line.starts_with(prefix)) fail(wrong, "it does not begin with " + std::string(prefix));
    auto letters = line.substr(prefix.size());
    constexpr auto wanted = (N * 8 + 5) / 6;
    if (letters.size() != wanted)
        fail(wrong, "there are " + std::to_string(letters.size()) + " letters after " + std::string(prefix) +
                        ", and not " + std::to_string(wanted));
    if (!from_base64url(letters, out.bytes())) fail(wrong, "a letter after " + std::string(prefix) + " is wrong");
}

/// Removes the permissions of users outside the file's group, if possible. Returns whether they still have some. The
/// permissions of the group stay, because the next process may need them to read the file.
bool stays_exposed(int fd, struct stat const& s, bool restrict) {
    constexpr mode_t others = 07;
    if (!(s.st_mode & others)) return false;
    bool ours = restrict && s.st_uid == ::geteuid() && ::fchmod(fd, s.st_mode & 07770) == 0;
    struct stat now {};
    // The permissions are read again, because some file systems ignore fchmod().
    return !ours || ::fstat(fd, &now) != 0 || (now.st_mode & others);
}

/// Reads a secret file into `text`. Returns false if there is no such file.
bool read_private(std::string const& file, std::string& text, net_error unreadable, bool& exposed,
                  bool restrict = true) {
    descriptor d(::open(file.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
    if (d.fd < 0 && errno == ENOENT) return false;
    struct stat s {};
    if (d.fd < 0 || ::fstat(d.fd, &s) != 0 || !S_ISREG(s.st_mode))
        fail(unreadable, file + path_problem(file, file_use::read));
    exposed = stays_exposed(d.fd, s, restrict);
    text.resize(file_max_bytes);
    ssize_t n = ::read(d.fd, text.data(), text.size());
    if (n < 0) fail(unreadable, file);
    text.resize(std::size_t(n));
    return true;
}

template <class Parse> auto parse_file(std::string const& file, std::string& text, Parse parse) {
    constexpr bytes_view byte_order_mark = "\xEF\xBB\xBF";
    try {
        auto value = parse(bytes_view(text).substr(text.starts_with(byte_order_mark) ? byte_order_mark.size() : 0));
        wipe(text.data(), text.size());
        return value;
    } catch (boost::system::system_error& e) {
        wipe(text.data(), text.size());
        throw boost::system::system_error(e.code(), file + " (" + subject_of(e) + ")");
    }
}

std::vector<cluster_key> parse_keys(bytes_view text) {
    constexpr std::size_t keys_max = 8;
    if (trimmed(text).find('\n') == text.npos) return {cluster_key::parse(text)};
    std::vector<cluster_key> all;
    for (std::size_t number = 1; !text.empty(); ++number) {
        auto const line = text.substr(0, text.find('\n'));
        text.remove_prefix(std::min(line.size() + 1, text.size()));
        if (trimmed(line).empty()) continue;
        try {
            auto const key = cluster_key::parse(line);
            if (std::ranges::find(all, key) == all.end()) all.push_back(key);
        } catch (boost::system::system_error const& e) {
            fail(net_error::key_malformed, "line " + std::to_string(number) + ": " + subject_of(e));
        }
    }
    if (all.size() > keys_max) fail(net_error::key_malformed, "there are more than 8 keys");
    return all;
}

void sync_folder_of(std::string const& file) {
    auto slash = file.rfind('/');
    auto folder = slash == file.npos ? std::string(".") : file.substr(0, slash + 1);
    descriptor d(::open(folder.c_str(), O_RDONLY | O_CLOEXEC | O_DIRECTORY));
    if (d.fd >= 0) platform::sync(d.fd);
}

[[noreturn]] void fail_unwritten(net_error unwritable, std::string const& file, int error) {
    bool full = error == ENOSPC || error == EDQUOT;
    fail(unwritable, file + (full ? " (the disk is full)" : path_problem(file, file_use::write)));
}

/// Creates a file that only its owner can read and write. Returns false if the file exists already.
bool create_private(std::string const& file, bytes_view text, chance& source, net_error unwritable) {
    octets<6> salt;
    source.fill(salt);
    auto aside = file + "." + to_base64url(view_of(salt));
    descriptor d(::open(aside.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600));
    if (d.fd < 0) fail_unwritten(unwritable, file, errno);
    errno = 0;
    bool written = ::fchmod(d.fd, 0600) == 0 && ::write(d.fd, text.data(), text.size()) == ssize_t(text.size()) &&
                   platform::sync(d.fd) == 0;
    auto error = errno ? errno : ENOSPC; // errno is 0 if only a part was written
    bool linked = written && ::link(aside.c_str(), file.c_str()) == 0;
    bool exists = written && !linked && errno == EEXIST;
    // If the file system has no hard links, use rename(). It is atomic too, but may replace a file that another process
    // has just made.
    bool renamed = written && !linked && !exists && ::rename(aside.c_str(), file.c_str()) == 0;
    if (!renamed) ::unlink(aside.c_str());
    if (!linked && !renamed && !exists) fail_unwritten(unwritable, file, written ? 0 : error);
    sync_folder_of(file);
    return !exists;
}

} // namespace

void create_secret_file(std::string const& file, bytes_view text, chance& source) {
    if (::access(file.c_str(), F_OK) != 0) create_private(file, text, source, net_error::key_unwritable);
}

cluster_key cluster_key::parse(bytes_view text) {
    secret32 s;
    parse_line(text, key_prefix, s, net_error::key_malformed);
    return cluster_key(s);
}

cluster_key cluster_key::read_file(std::string const& file, bool* exposed, bool restrict) {
    return read_all(file, exposed, restrict).front();
}

std::vector<cluster_key> cluster_key::read_all(std::string const& file, bool* exposed, bool restrict) {
    std::string text;
    bool is_exposed = false;
    if (!read_private(file, text, net_error::key_unreadable, is_exposed, restrict))
        fail(net_error::key_unreadable, file + path_problem(file, file_use::read));
    if (exposed) *exposed = is_exposed;
    return parse_file(file, text, parse_keys);
}

void cluster_key::write_file(std::string const& file, chance& source) const {
    struct stat s {};
    bool exists = ::lstat(file.c_str(), &s) == 0;
    auto line = text() + "\n";
    if (!exists) exists = !create_private(file, line, source, net_error::key_unwritable);
    wipe(line.data(), line.size());
    if (exists) fail(net_error::key_unwritable, file + " (it exists already and was not touched)");
}

std::string cluster_key::text() const { return std::string(key_prefix) + to_base64url(secret_.view()); }

octets<4> cluster_key::id() const {
    auto whole = derive(secret_, "dunlin-1", 3);
    octets<4> first;
    std::copy_n(whole.bytes().begin(), first.size(), first.begin());
    return first;
}

identity identity::parse(bytes_view text) {
    secret<40> s;
    parse_line(text, identity_prefix, s, net_error::identity_malformed);
    secret32 key;
    std::copy_n(s.bytes().begin(), 32, key.bytes().begin());
    if (encoder sum; sum.u64(hash64(key.view())), sum.view() != s.view().substr(32))
        fail(net_error::identity_malformed, "its checksum is wrong");
    return identity(make_key_pair(key));
}

identity identity::open_file(std::string const& file, chance& source, file_notes* notes) {
    std::string text;
    file_notes unused;
    auto& n = notes ? *notes : unused;
    auto parse_identity = [](bytes_view t) { return identity::parse(t); };
    if (!read_private(file, text, net_error::identity_unreadable, n.exposed)) {
        auto made = identity::make(source);
        auto line = made.text() + "\n";
        n.made = create_private(file, line, source, net_error::identity_unwritable);
        wipe(line.data(), line.size());
        if (n.made) return made;
        if (!read_private(file, text, net_error::identity_unreadable, n.exposed))
            fail(net_error::identity_unwritable, file);
    }
    return parse_file(file, text, parse_identity);
}

std::string identity::text() const {
    encoder e;
    e.raw(keys.secret_key.view());
    e.u64(hash64(keys.secret_key.view()));
    auto line = std::string(identity_prefix) + to_base64url(e.view());
    wipe(e.buffer().data(), e.size());
    return line;
}

node_id identity::node() const { return node_of(keys.public_key); }

node_id node_of(octets<32> const& public_key) { return hash128(view_of(public_key)); }

std::string identity_file(std::string const& data_file) { return data_file + ".identity"; }

} // namespace dunlin
