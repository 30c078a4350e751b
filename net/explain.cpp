#include "explain.hpp"
#include "../crdt/bytes/digits.hpp"
#include "../crdt/bytes/value.hpp"
#include <cerrno>
#include <filesystem>
#include <map>
#include <mutex>
#include <sys/stat.h>
#include <unistd.h>

namespace dunlin {

namespace {

namespace system = boost::system;

/// Boost has no function that returns the id of a category. But it orders categories by their ids, so comparisons find
/// the id bit by bit. Returns 0 if the category has none.
std::uint64_t id_of(system::error_category const& c) {
    struct probe final : system::error_category {
        explicit probe(std::uint64_t id) : error_category(id) {}
        char const* name() const noexcept override { return ""; }
        std::string message(int) const override { return {}; }
    };
    std::uint64_t id = 0;
    for (auto bit = std::uint64_t(1) << 63; bit; bit >>= 1)
        if (!(c < probe(id | bit))) id |= bit;
    return id;
}

/// Equals the category of `ec`, but has another message for that code.
class explained_category final : public system::error_category {
    system::error_category const& plain_;
    int value_;
    std::string text_;

public:
    explained_category(system::error_code ec, std::string text)
        : error_category(id_of(ec.category())), plain_(ec.category()), value_(ec.value()), text_(std::move(text)) {}
    char const* name() const noexcept override { return plain_.name(); }
    std::string message(int code) const override { return code == value_ ? text_ : plain_.message(code); }
    system::error_condition default_error_condition(int code) const noexcept override {
        return plain_.default_error_condition(code);
    }
};

/// True for an error of dunlin or of the operating system that is not explained yet, if its category has an id.
bool can_be_explained(system::error_code const& ec) {
    auto& c = ec.category();
    bool is_known = c == system::system_category() || std::string_view(c.name()).starts_with("dunlin.");
    return ec && is_known && id_of(c) && !dynamic_cast<explained_category const*>(&c);
}

/// Inserts `subject` into the message of `ec`. In an error of dunlin it goes after the error's name. A system error has
/// no name, so there it goes first.
std::string with_subject(system::error_code const& ec, std::string const& subject) {
    auto text = ec.message();
    if (ec.category() == system::system_category()) {
        auto advice = advice_for(ec);
        return subject + ": " + text + (advice.empty() ? "" : "; " + advice);
    }
    auto name_ends = text.find(": ");
    return name_ends == text.npos ? subject + ": " + text : text.insert(name_ends, ": " + subject);
}

std::string escaped(char c) {
    if (c == '\n') return "\\n";
    if (c == '\r') return "\\r";
    if (c == '\t') return "\\t";
    return "\\x" + to_hex({&c, 1});
}

/// Whether the text begins with a character beyond ASCII that controls a terminal or changes the direction of text.
bool controls(std::string_view from) {
    auto second = from.size() > 1 ? std::uint8_t(from[1]) : 0, third = from.size() > 2 ? std::uint8_t(from[2]) : 0;
    if (from[0] == '\xC2') return second < 0xA0;
    if (from[0] != '\xE2') return false;
    return (second == 0x80 && third >= 0xA8 && third <= 0xAE) || (second == 0x81 && third >= 0xA6 && third <= 0xA9);
}

system::error_code with_text(system::error_code ec, std::string const& text, std::size_t most) {
    if (!can_be_explained(ec)) return ec;
    static std::mutex one_at_a_time;
    // Never destroyed: a code may still be used while the program ends.
    static auto& known = *new std::map<std::string, explained_category const*>;
    std::lock_guard lock(one_at_a_time);
    auto it = known.find(text);
    if (it == known.end()) {
        if (known.size() >= most) return ec;
        it = known.emplace(text, new explained_category(ec, text)).first;
    }
    return {ec.value(), *it->second};
}

} // namespace

system::error_code reworded_for_others(system::error_code ec, std::string const& text, char const* general) {
    return reworded(reworded(ec, text, explained_by_others), general);
}

system::error_code explained(system::error_code ec, std::string const& subject, std::size_t most) {
    return with_text(ec, with_subject(ec, subject), most);
}

system::error_code reworded(system::error_code ec, std::string const& text, std::size_t most) {
    auto usual = ec.message();
    return with_text(ec, usual.substr(0, usual.find(": ")) + ": " + text, most);
}

std::string subject_of(system::error_code const& ec, std::string_view what) {
    auto at = what.find(": " + ec.message());
    return at == what.npos ? std::string() : std::string(what.substr(0, at));
}

std::string advice_for(system::error_code const& ec) {
    namespace errc = system::errc;
    if (ec == errc::address_in_use) return "another program listens there; stop it, or choose another port";
    if (ec == errc::address_not_available)
        return "this machine has no such address; listen on one that it has, or on 0.0.0.0 for all";
    if (ec == errc::permission_denied) return "this user may not do that; ports below 1024 need special rights";
    if (ec == errc::connection_refused)
        return "no program listens there; look at the address, and whether the node runs";
    if (ec == errc::host_unreachable || ec == errc::network_unreachable || ec == errc::timed_out)
        return "look at the address, the network and its firewalls";
    if (ec == errc::too_many_files_open) return "raise the limit of open files (ulimit -n)";
    return {};
}

std::string printable(std::string_view text) {
    constexpr std::size_t most = 2000;
    bool cut = text.size() > most;
    if (cut) {
        auto end = most;
        while (end > most - 4 && (std::uint8_t(text[end]) & 0xC0) == 0x80) --end; // do not cut a UTF-8 character
        text = text.substr(0, end);
    }
    bool utf8 = is_utf8(text);
    std::string out;
    for (std::size_t k = 0; k < text.size(); ++k) {
        auto c = static_cast<unsigned char>(text[k]);
        bool plain = c >= 0x20 && c != 0x7F && (c < 0x80 || utf8);
        if (plain && !controls(text.substr(k))) {
            out += text[k];
            continue;
        }
        auto bytes = c < 0x80 || !utf8 ? 1 : c < 0xE0 ? 2 : 3;
        for (int b = 0; b < bytes; ++b) out += escaped(text[k + std::size_t(b)]);
        k += std::size_t(bytes - 1);
    }
    return cut ? out + "..." : out;
}

std::string remark_on(std::string const& value, system::system_error const& e) {
    auto subject = subject_of(e);
    return subject.starts_with(value) ? printable(std::string_view(subject).substr(value.size())) : std::string();
}

namespace {
namespace files = std::filesystem;

files::path folder_of(files::path const& path) {
    auto folder = path.parent_path();
    return folder.empty() ? files::path(".") : folder;
}
std::string quoted(files::path const& path) { return "'" + printable(path.string()) + "'"; }

/// For a file that is missing from `folder`: why it cannot be read or created. Empty if it can be created.
std::string folder_problem(files::path const& folder, file_use use) {
    std::error_code no;
    auto at = files::status(folder, no);
    if (!files::exists(at)) return " (there is no folder " + quoted(folder) + ")";
    if (!files::is_directory(at)) return " (" + quoted(folder) + " is no folder)";
    if (use == file_use::read) return " (there is no such file)";
    if (::access(folder.c_str(), W_OK | X_OK) == 0) return {};
    if (errno == EROFS) return " (the disk of the folder " + quoted(folder) + " is mounted read-only)";
    return " (this user may not write in the folder " + quoted(folder) + ")";
}
} // namespace

std::string path_problem(std::string const& path, file_use use) {
    std::error_code failed;
    auto at = files::status(path, failed);
    if (files::is_directory(at)) return " (it is a folder)";
    if (files::exists(at) && !files::is_regular_file(at)) return " (it is a device or a pipe, not a file)";
    if (files::exists(at)) {
        if (::access(path.c_str(), use == file_use::read ? R_OK : W_OK) != 0) {
            if (errno == EROFS) return " (its disk is mounted read-only)";
            return use == file_use::read ? " (this user may not read it)" : " (this user may not write it)";
        }
        return use == file_use::read ? std::string() : folder_problem(folder_of(path), use);
    }
    if (failed == std::errc::filename_too_long) return " (the name is too long)";
    if (failed == std::errc::permission_denied) return " (this user may not look into its folder)";
    if (failed == std::errc::too_many_symbolic_link_levels) return " (it is a link to itself)";
    if (at.type() != files::file_type::not_found) return {};
    std::error_code no;
    if (files::is_symlink(files::symlink_status(path, no))) {
        auto target = folder_of(path) / files::read_symlink(path, no);
        return " (it is a link to " + quoted(target) + ")" + path_problem(target.string(), use);
    }
    return folder_problem(folder_of(path), use);
}

bool is_mounted_alone(std::string const& path) {
    struct stat file {
    }, folder{};
    return ::lstat(path.c_str(), &file) == 0 && ::stat(folder_of(path).c_str(), &folder) == 0 &&
           file.st_dev != folder.st_dev;
}

bool is_no_place_for_a_file(std::string const& path) {
    std::error_code no;
    auto at = files::status(path, no);
    if (at.type() == files::file_type::none) return true; // this user may not look there, or the name is too long
    return files::exists(at) ? !files::is_regular_file(at) : !files::is_directory(folder_of(path), no);
}

} // namespace dunlin
