#include "explain.hpp"
#include "../crdt/bytes/digits.hpp"
#include "../crdt/bytes/value.hpp"
#include "system/platform.hpp"
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <map>
#include <mutex>
#include <sstream>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>
#include <vector>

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

/// Stands for one text. A code is a number and a category, and the number must stay, so only the category's address
/// can tell texts apart. It has the id of the plain category, which makes the two equal for Boost.
struct explained_category final : system::error_category {
    system::error_category const& plain;

    explicit explained_category(system::error_category const& of) : error_category(id_of(of)), plain(of) {}
    char const* name() const noexcept override { return plain.name(); }
    std::string message(int code) const override;
    system::error_condition default_error_condition(int code) const noexcept override {
        return plain.default_error_condition(code);
    }
};

/// Makes the explained categories for one plain category. A copy of a code may live for ever, so a category is neither
/// freed nor used for a second text. But those whose texts are gone are all alike, so their blocks share one memory.
class category_arena {
    using category = explained_category;
    std::vector<category*> blocks_;
    category* blank_ = nullptr; // a block that never has texts
    std::size_t made_ = 0;

    static category* map_block(int sharing) {
        void* const at = ::mmap(nullptr, block_bytes, PROT_READ | PROT_WRITE, sharing | MAP_ANONYMOUS, -1, 0);
        return at == MAP_FAILED ? nullptr : static_cast<category*>(at);
    }
    void retire(category* block) {
        if (!blank_) {
            blank_ = map_block(MAP_SHARED);
            if (!blank_) return;
            // The conversion sets up the part of a category to which a std::error_code points.
            for (std::size_t k = 0; k < per_block; ++k)
                (void)std::error_code(0, *new (blank_ + k) category(block->plain));
        }
        platform::map_again(blank_, block_bytes, block);
    }

public:
    static constexpr std::size_t per_block = 32'768, block_bytes = per_block * sizeof(category);

    /// Returns null if no addresses are left.
    category const* make(system::error_category const& plain) {
        constexpr std::size_t blocks_max = 16'384; // a quarter of the mappings that Linux allows by default
        if (made_ % per_block == 0) {
            auto* const block = blocks_.size() < blocks_max ? map_block(MAP_PRIVATE) : nullptr;
            if (!block) return nullptr;
            if (blocks_.size() >= 2) retire(blocks_[blocks_.size() - 2]);
            blocks_.push_back(block);
        }
        return new (blocks_.back() + made_++ % per_block) category(plain);
    }
};

/// The texts of bare codes, in two generations. When the young one is full, it replaces the old one.
class recent_texts {
    static constexpr std::size_t texts_max = 8192, bytes_max = 4 << 20;
    static_assert(2 * texts_max <= category_arena::per_block, "a retired block must have no texts");
    struct generation {
        std::map<std::pair<std::uintptr_t, int>, std::shared_ptr<std::string const>> texts; // by category and number
        std::map<std::string_view, system::error_code> codes;
        std::size_t bytes = 0;
    };
    std::mutex mutex_;
    generation young_, old_;
    std::map<system::error_category const*, category_arena> arenas_;

public:
    static recent_texts& of_process() {
        static auto& all = *new recent_texts; // never destroyed: a code may still be used while the program ends
        return all;
    }
    system::error_code add(system::error_code plain, std::string const& text) {
        std::lock_guard const lock(mutex_);
        if (auto it = young_.codes.find(text); it != young_.codes.end() && it->second == plain) return it->second;
        auto const* const category = arenas_[&plain.category()].make(plain.category());
        if (!category) return plain;
        if (young_.texts.size() >= texts_max || young_.bytes >= bytes_max) old_ = std::exchange(young_, {});
        auto const kept = std::make_shared<std::string const>(text);
        young_.texts[{std::uintptr_t(category), plain.value()}] = kept;
        young_.bytes += text.size();
        return young_.codes[*kept] = {plain.value(), *category};
    }
    std::shared_ptr<std::string const> find(system::error_category const& category, int code) {
        std::lock_guard const lock(mutex_);
        for (auto const* one : {&young_, &old_})
            if (auto it = one->texts.find({std::uintptr_t(&category), code}); it != one->texts.end()) return it->second;
        return nullptr;
    }
};

std::string explained_category::message(int code) const {
    auto const text = recent_texts::of_process().find(*this, code);
    return text ? *text : plain.message(code);
}

bool is_explained(system::error_code const& ec) { return dynamic_cast<explained_category const*>(&ec.category()); }

system::error_code plain_code(system::error_code const& explained) {
    return {explained.value(), static_cast<explained_category const&>(explained.category()).plain};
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

/// Only errors of dunlin and of the operating system get a text, and only once.
system::error_code with_text(system::error_code ec, std::string const& text) {
    auto& c = ec.category();
    bool const is_known = c == system::system_category() || std::string_view(c.name()).starts_with("dunlin.");
    return ec && is_known && id_of(c) && !is_explained(ec) ? recent_texts::of_process().add(ec, text) : ec;
}

/// Such as "dunlin.net.bad_address: ".
std::string name_prefix(system::error_code const& ec) {
    auto const usual = ec.message();
    return usual.substr(0, usual.find(": ")) + ": ";
}

} // namespace

std::shared_ptr<std::string const> owned_error::details_of(system::error_code const& ec) {
    return is_explained(ec) ? recent_texts::of_process().find(ec.category(), ec.value()) : nullptr;
}

system::error_code owned_error::renewed() const { return recent_texts::of_process().add(plain_code(code_), *text_); }

system::error_code explained(system::error_code ec, std::string const& subject) {
    return with_text(ec, with_subject(ec, subject));
}

system::error_code reworded(system::error_code ec, std::string const& text) {
    return with_text(ec, name_prefix(ec) + text);
}

system::error_code with_details(system::error_code ec, std::string const& text) {
    auto const message = ec.message();
    auto const name = message.substr(0, message.find(": ")) + ": ";
    if (text.starts_with(name)) return reworded(ec, text.substr(name.size()));
    return text.empty() ? ec : explained(ec, text);
}

system::error_code code_of(system::system_error const& e) {
    if (!is_explained(e.code())) return e.code();
    auto const plain = plain_code(e.code());
    if (auto const text = e.code().message(); text != plain.message()) return with_text(plain, text);
    std::string text = e.what(); // "SUBJECT: MESSAGE [CATEGORY:NUMBER]", or the same without a subject
    text = text.substr(0, text.rfind(" [" + plain.to_string()));
    auto const begin = text.find(name_prefix(plain));
    return with_text(plain, begin == text.npos ? text : text.substr(begin));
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

/// The numbers of the devices cannot tell: in an overlay, a file and its folder may differ in them.
bool is_mounted_alone(std::string const& path) {
    constexpr int mount_point_field = 5; // see proc_pid_mountinfo(5)
    std::error_code failed;
    std::string sought;
    for (char const c : (files::canonical(folder_of(path), failed) / files::path(path).filename()).string())
        sought += c == ' ' ? "\\040" : c == '\\' ? "\\134" : std::string(1, c);
    std::ifstream mounts("/proc/self/mountinfo");
    for (std::string line, field; !failed && std::getline(mounts, line);) {
        std::istringstream fields(line);
        for (int k = 0; k < mount_point_field; ++k) fields >> field;
        if (field == sought) return true;
    }
    return false;
}

bool is_no_place_for_a_file(std::string const& path) {
    std::error_code no;
    auto at = files::status(path, no);
    if (at.type() == files::file_type::none) return true; // this user may not look there, or the name is too long
    return files::exists(at) ? !files::is_regular_file(at) : !files::is_directory(folder_of(path), no);
}

} // namespace dunlin
