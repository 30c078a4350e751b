#include "workers.hpp"
#include "terminal.hpp"
#include <boost/json.hpp>
#include <charconv>
#include <dunlin/lib/backup/backup_file.hpp>
#include <dunlin/net/error.hpp>
#include <dunlin/net/explain.hpp>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <set>
#include <sys/file.h>
#include <unistd.h>

namespace cli {

namespace {
namespace files = std::filesystem;

struct worker_slot {
    std::string path, file; // 1.slot, and its data file
    bool has_data = false, runs = false, is_stand_in = false;
    std::string address{}; // empty while its node starts or ends
};

[[noreturn]] void fail_to_read(std::string const& path) {
    auto const reason = std::generic_category().message(errno);
    throw std::runtime_error("'" + path + "' cannot be read: " + reason + ". Run this command as the user who owns it");
}

/// Empty if there is no such file.
std::string beginning_of(std::string const& path) {
    std::ifstream in(path, std::ios::binary);
    if (!in && errno != ENOENT) fail_to_read(path);
    std::string text(4096, '\0');
    in.read(text.data(), std::ssize(text));
    return text.substr(0, std::size_t(in.gcount()));
}

template <class Test> bool shows_lock(std::string const& path, Test is_locked) {
    int const file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (file < 0 && errno == ENOENT) return false;
    if (file < 0) fail_to_read(path);
    bool const result = is_locked(file);
    ::close(file);
    return result;
}

/// A worker that was killed leaves its address in the slot, so only a lock shows that it runs.
/// The test of the slot's lock comes last, because it takes that lock for a moment.
worker_slot read_slot(files::path const& folder, int number) {
    auto const own = std::to_string(number), part = number ? "." + std::to_string(number + 1) : "";
    worker_slot slot{folder / (own + ".slot"), folder / (own + ".db")};
    for (auto const& name : {own + ".db", "data.db" + part, "0.db" + part}) {
        if (!files::is_regular_file(folder / name)) continue;
        slot.file = folder / name;
        slot.has_data = files::file_size(slot.file) > 0;
        break;
    }
    auto const text = beginning_of(slot.path);
    auto const is_held = [](int file) { return ::flock(file, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK; };
    slot.runs = is_in_use(slot.file) || (!text.empty() && shows_lock(slot.path, is_held));
    boost::system::error_code no_json;
    auto const holder = boost::json::parse(text, no_json); // the address, the parent process, and more
    if (auto const* const list = holder.if_array(); slot.runs && list && list->size() >= 2) {
        slot.address = plain_text(list->at(0));
        slot.is_stand_in = list->at(1) == -1;
    }
    return slot;
}

std::vector<worker_slot> used_slots(std::string const& folder) {
    constexpr int slots_max = 1024;
    if (::access(folder.c_str(), X_OK) != 0) fail_to_read(folder);
    // Each name of a slot's file has its number, or the next one. A folder that cannot be listed may have any slot.
    std::set<int> numbers{0};
    std::error_code unlisted;
    for (auto const& one : files::directory_iterator(folder, unlisted)) {
        auto const name = one.path().filename().string();
        auto const read = [&](std::size_t at, int less) {
            int number = 0;
            std::from_chars(name.data() + at, name.data() + name.size(), number);
            if (number > less && number - less < slots_max) numbers.insert(number - less);
        };
        read(0, 0);
        read(name.rfind('.') + 1, 1);
    }
    for (int number = 0; unlisted && number < slots_max; ++number) numbers.insert(number);
    std::vector<worker_slot> all;
    for (int const number : numbers)
        if (auto slot = read_slot(folder, number); slot.has_data || slot.runs) all.push_back(std::move(slot));
    return all;
}

std::vector<worker_slot> slots_in(std::string const& folder) {
    auto all = used_slots(folder);
    if (all.empty())
        throw std::runtime_error("'" + folder +
                                 "' is a folder without data files of Python workers. Name the folder that the program "
                                 "gives to dunlin.Node(data=...), or the address of a node");
    return all;
}

/// A folder keeps its key when the program gets another one, or none. So all of them are tried.
std::vector<key_source> possible_keys(std::string const& folder, key_source const& named) {
    auto const own = (files::path(folder) / "cluster.key").string();
    std::vector<key_source> all;
    if (!named.file.empty()) all.push_back(named); // first, because a worker raises an alarm for each wrong key
    if (named.option != "--key-file" && files::exists(own)) all.push_back({"the key file", own});
    if (named.option != "--key-file" || named.file.empty()) all.push_back({named.option, ""});
    for (auto& one : all) one.folder = folder;
    return all;
}

/// Returns the key that the worker takes. The folder may be shared with a container, where addresses mean other nodes.
key_source greet_worker(worker_slot const& slot, std::vector<key_source> const& keys) {
    using dunlin::net_error;
    std::exception_ptr first_refusal;
    for (auto const& key : keys) {
        try {
            auto const node = plain_text(connection(slot.address, key).json({"status", "quick"}).at("node"));
            if (auto const own = node_of_file(slot.file); !own || dunlin::hex_of(*own) == node) return key;
            throw std::runtime_error("a node other than the worker of '" + slot.file + "' answers at " + slot.address +
                                     ". Run this command on the machine or in the container of the workers");
        } catch (boost::system::system_error const& e) {
            if (e.code() != net_error::wrong_key && e.code() != net_error::peer_without_key &&
                e.code() != net_error::key_missing)
                throw;
            if (!first_refusal) first_refusal = std::current_exception();
        }
    }
    std::rethrow_exception(first_refusal);
}

[[noreturn]] void fail_to_choose(command const& of, std::string const& folder, std::vector<worker_slot> const& slots) {
    std::string choices;
    for (auto const& s : slots)
        if (s.runs) choices += (choices.empty() ? "" : ", ") + s.path + " (" + s.address + ")";
    throw wrong_arguments{"'" + of.name + "' applies to a single node, and '" + folder + "' has " +
                          std::to_string(slots.size()) + ". Name one by its slot file: " + choices};
}
} // namespace

std::vector<std::string> files_of_workers(std::string const& folder) {
    std::set<std::string> all;
    for (auto const& slot : used_slots(folder)) all.insert(slot.file);
    if (!files::exists(files::path(folder) / "0.slot")) // no worker has used it, so the files may have any name
        for (auto const& one : files::directory_iterator(folder))
            if (one.path().extension() == ".db" && one.is_regular_file() && !dunlin::is_backup(one.path()))
                all.insert(one.path());
    if (all.empty())
        throw std::runtime_error("'" + folder +
                                 "' is a folder without data files. Name a data file, a folder with files whose names "
                                 "end in .db, or the address of a node");
    return {all.begin(), all.end()};
}

bool is_in_use(std::string const& file) {
    return shows_lock(file, [](int opened) {
        struct flock whole {};
        whole.l_type = F_WRLCK;
        return ::fcntl(opened, F_GETLK, &whole) == 0 && whole.l_type != F_UNLCK;
    });
}

std::optional<dunlin::node_id> node_of_file(std::string const& file) {
    auto const path = dunlin::identity_file(file), text = beginning_of(path);
    if (text.empty()) return std::nullopt;
    try {
        return dunlin::identity::parse(text).node();
    } catch (boost::system::system_error const& e) {
        throw boost::system::system_error(dunlin::explained(e.code(), "'" + dunlin::printable(path) + "'"));
    }
}

bool names_workers(std::string const& word) {
    std::error_code ignored;
    return files::is_directory(word, ignored) || (word.ends_with(".slot") && files::is_regular_file(word, ignored));
}

void find_worker(command const& of, std::string& word, call& c, bool takes_files) {
    if (!names_workers(word)) return;
    bool const is_folder = files::is_directory(word);
    auto const folder =
        is_folder ? word : (files::path(word).has_parent_path() ? files::path(word).parent_path() : ".").string();
    if (takes_files && is_folder && std::ranges::none_of(used_slots(folder), &worker_slot::runs)) return;
    auto slots = slots_in(folder);
    if (!is_folder)
        std::erase_if(slots,
                      [&](auto const& s) { return files::path(s.path).filename() != files::path(word).filename(); });
    auto const running = std::ranges::find_if(slots, &worker_slot::runs);
    if (running == slots.end())
        throw std::runtime_error("no worker of '" + word +
                                 "' runs. Start the program; only backup, export, schema and verify work without it");
    if (!files::exists(running->path))
        throw std::runtime_error("'" + running->file +
                                 "' is in use, but not by a Python worker. Name the address of its node");
    if (slots.size() > 1 && (of.traits & changes_one_node)) fail_to_choose(of, word, slots);
    std::exception_ptr first_failure;
    for (auto const& slot : slots) {
        if (slot.address.empty() || (slot.is_stand_in && is_folder)) continue; // a stand-in knows no types
        try {
            c.key = greet_worker(slot, possible_keys(folder, c.key));
        } catch (std::runtime_error const&) {
            if (!first_failure) first_failure = std::current_exception();
            continue;
        }
        if (slots.size() > 1 && (of.traits & shows_one_node))
            std::cerr << "dunlin: asking " << shown_text(slot.path) << ", one of " << slots.size() << " nodes\n";
        for (auto const& other : slots)
            if (&other != &slot && !other.address.empty()) c.other_workers.push_back(other.address);
        word = slot.address;
        return;
    }
    if (first_failure) std::rethrow_exception(first_failure);
    throw std::runtime_error("the workers of '" + word + "' are starting or stopping. Try again in a moment");
}

} // namespace cli
