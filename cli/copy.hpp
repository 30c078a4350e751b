// Copy: a private copy of a data file, taken from a backup or from a running node, and a node without links on it.
#pragma once
#include "commands.hpp"
#include "parts.hpp"
#include "terminal.hpp"
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/lib/space/own_objects.hpp>
#include <filesystem>

namespace cli {

/// A folder that only this user can read. The destructor deletes it with its files.
class private_folder {
    std::filesystem::path path_;

public:
    /// Its path is `beginning` and six random letters.
    explicit private_folder(std::string const& beginning);
    /// In TMPDIR.
    private_folder();
    private_folder(private_folder const&) = delete;
    ~private_folder();
    std::string file(char const* name) const { return (path_ / name).string(); }
};

/// Syncs a finished file of a private folder, and gives it a path where nothing is.
void put_in_place(std::string const& from, std::string const& to);

/// Throws if the file cannot be read to its end.
void read_in_pieces(std::string const& path, std::function<void(dunlin::bytes_view)> const& take);

/// Writes each part of the source in turn to a file that `place` names, and then calls `use`, and stops if that returns
/// false.
void copy_parts(part_reader const& source, std::function<std::string()> const& place,
                std::function<bool(std::string const& database, dunlin::backup_head const&)> const& use);
/// The same for a `use` that only reads. The files are in TMPDIR.
void each_copy(part_reader const& source,
               std::function<void(std::string const& database, dunlin::backup_head const&)> const& use);

/// Checks the copy of a part of `backup`, and throws if it is damaged.
dunlin::database_report require_undamaged(std::string const& backup, std::string const& database);

/// A node that neither listens nor joins. It runs only inside of the functions that wait.
class lone_node {
public:
    /// With `moment`, the wall clock stands still at that time, so that nothing expires.
    lone_node(std::string const& file, std::optional<std::chrono::milliseconds> moment);
    /// Shares the clock and the executor of another, so both run while either waits.
    lone_node(std::string const& file, lone_node& beside);
    ~lone_node();

    dunlin::node& operator*() { return *node_; }
    dunlin::node* operator->() { return &*node_; }
    /// Opens those that are closed too.
    std::vector<dunlin::space> open_spaces();
    /// Throws if the file has raised an alarm.
    void require_sound();

    void run_until(std::function<bool()> const& is_done);
    /// Passes a handler to `begin`, and waits until that is called. Throws its error.
    template <class Begin> void await(Begin begin) {
        std::optional<boost::system::error_code> result;
        begin([&](boost::system::error_code ec, auto const&...) { result = ec; });
        run_until([&] { return result.has_value(); });
        if (*result) throw std::runtime_error(result->message());
    }
    /// Runs a procedure of the node to its end. It is interrupted if the user ends the command.
    template <class T> T finish(dunlin::awaitable<T> work) {
        auto const result = std::make_shared<std::optional<std::pair<std::exception_ptr, T>>>();
        auto& context = node_->body()->context;
        boost::asio::co_spawn(context.executor, std::move(work),
                              [result](std::exception_ptr const& e, T value) { result->emplace(e, std::move(value)); });
        try {
            run_until([&] { return result->has_value(); });
        } catch (...) {
            context.tasks.close();
            throw;
        }
        if ((*result)->first) std::rethrow_exception((*result)->first);
        return std::move((*result)->second);
    }
    /// Sets the text of the progress.
    void show(std::string what, double done) { activity_ = {std::move(what), done}; }
    /// Calls f for the objects of a type in the order of their keys, or for all objects if `type` is null. Erased ones
    /// are included. f must not change them.
    void each_object(dunlin::space const& in, dunlin::object_type* type,
                     std::function<void(dunlin::object const&)> const& f);

private:
    struct world;
    std::shared_ptr<world> world_;
    std::string damage_;
    std::optional<dunlin::node> node_;
    progress shown_;
    std::pair<std::string, double> activity_{"opening the copy", -1};
    std::uint64_t objects_ = 0; // that were read

    void start(std::string const& file);
};

/// Returns copy(struct) for each object of one of dunlin's own types, by its key.
template <class Struct, class Copy> auto rows_in(lone_node& node, std::string const& space, Copy copy) {
    std::map<std::string, std::invoke_result_t<Copy, Struct const&>> all;
    node.await([&](auto done) {
        dunlin::read_all<Struct>(node->body()->spaces.at(space), copy, [&all, done](auto ec, auto rows) {
            all = std::move(rows);
            done(ec);
        });
    });
    return all;
}

} // namespace cli
