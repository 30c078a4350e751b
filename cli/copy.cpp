#include "copy.hpp"
#include <boost/asio/io_context.hpp>
#include <boost/json.hpp>
#include <dunlin/lib/store/store_aside.hpp>
#include <dunlin/net/explain.hpp>
#include <dunlin/net/link/tcp.hpp>
#include <dunlin/net/system.hpp>
#include <dunlin/net/system/platform.hpp>
#include <fcntl.h>
#include <fstream>
#include <unistd.h>

namespace cli {

private_folder::private_folder()
    : private_folder([] {
          auto const* const set = std::getenv("TMPDIR");
          return std::string(set && *set ? set : "/tmp") + "/dunlin-";
      }()) {}

private_folder::private_folder(std::string const& beginning) {
    auto name = beginning + "XXXXXX";
    if (!::mkdtemp(name.data()))
        throw std::runtime_error("no folder can be made in '" +
                                 std::filesystem::absolute(beginning).parent_path().string() +
                                 "': " + std::generic_category().message(errno));
    path_ = name;
}

private_folder::~private_folder() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
}

void put_in_place(std::string const& from, std::string const& to) {
    int const file = ::open(from.c_str(), O_RDONLY | O_CLOEXEC);
    bool const is_synced = file >= 0 && dunlin::platform::sync(file) == 0;
    if (file >= 0) ::close(file);
    // rename() is for file systems without hard links.
    if (!is_synced ||
        (::link(from.c_str(), to.c_str()) != 0 && (errno == EEXIST || ::rename(from.c_str(), to.c_str()) != 0)))
        throw std::runtime_error("'" + to + "' cannot be written: " + std::generic_category().message(errno));
    dunlin::sync_folder_with(to);
}

void read_in_pieces(std::string const& path, std::function<void(dunlin::bytes_view)> const& take) {
    std::ifstream in(path, std::ios::binary);
    std::string piece(1 << 20, '\0');
    while (in.read(piece.data(), std::ssize(piece)).gcount()) take({piece.data(), std::size_t(in.gcount())});
    if (in.is_open() && !in.bad()) return;
    throw std::runtime_error("'" + path + "' cannot be read" + dunlin::path_problem(path, dunlin::file_use::read));
}

void copy_parts(part_reader const& source, std::function<std::string()> const& place,
                std::function<bool(std::string const&, dunlin::backup_head const&)> const& use) {
    std::string path;
    std::ofstream out;
    std::optional<progress> shown;
    auto const require_written = [&] {
        if (out) return;
        throw std::runtime_error("'" + path + "' cannot be written: " + std::generic_category().message(errno) +
                                 "; that folder needs room for the whole data file");
    };
    auto const take = [&](dunlin::bytes_view piece, dunlin::backup_head const& of) {
        if (!shown) out.open(path = place(), std::ios::binary), shown.emplace();
        out.write(piece.data(), std::streamsize(piece.size()));
        require_written();
        shown->show("copying the data file", double(out.tellp()) / double(of.bytes));
    };
    source(take, [&](dunlin::backup_head const& head) {
        shown.reset();
        out.close();
        require_written();
        std::filesystem::permissions(path, std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
        return use(path, head);
    });
}

void each_copy(part_reader const& source,
               std::function<void(std::string const&, dunlin::backup_head const&)> const& use) {
    std::optional<private_folder> folder;
    copy_parts(
        source, [&] { return folder.emplace().file("copy"); },
        [&](std::string const& database, dunlin::backup_head const& head) { return use(database, head), true; });
}

dunlin::database_report require_undamaged(std::string const& backup, std::string const& database) {
    progress shown;
    auto report = dunlin::check_database(database, [&] { shown.show("checking the copy"); });
    if (report.damage.empty()) return report;
    throw std::runtime_error("'" + backup + "' is a copy of a damaged file (" + report.damage +
                             "); use another backup");
}

struct lone_node::world final : dunlin::clock {
    boost::asio::io_context io;
    dunlin::machine_clock real;
    dunlin::machine_chance chance;
    dunlin::tcp_transport transport;
    std::optional<std::chrono::milliseconds> moment;

    std::chrono::milliseconds wall_now() const override { return moment ? *moment : real.wall_now(); }
    std::chrono::nanoseconds steady_now() const override { return real.steady_now(); }
    std::unique_ptr<dunlin::timer> make_timer(dunlin::any_io_executor on) override { return real.make_timer(on); }
};

lone_node::lone_node(std::string const& file, std::optional<std::chrono::milliseconds> moment)
    : world_(std::make_shared<world>()) {
    world_->moment = moment;
    start(file);
}

lone_node::lone_node(std::string const& file, lone_node& beside) : world_(beside.world_) { start(file); }

void lone_node::start(std::string const& file) {
    dunlin::surroundings outside{{*world_, world_->chance, world_->transport}, {}, {}, {}, {}};
    outside.takes_any_ring = true;
    node_.emplace(world_->io.get_executor(), dunlin::options().data(file), outside);
    node_->on_log([this](dunlin::severity, std::string const& text, dunlin::log_fields const& fields) {
        bool const is_about_file = std::ranges::count(fields, std::pair<std::string, std::string>("kind", "file"));
        if (is_about_file && damage_.empty() && text.find("damaged") != text.npos) damage_ = text;
    });
    await([&](auto done) { node_->start(done); });
}

lone_node::~lone_node() = default;

std::vector<dunlin::space> lone_node::open_spaces() {
    auto& body = *node_->body();
    for (auto const& closed = body.spaces.ended().closed(); !closed.empty();)
        node_->space(std::string(closed.begin()->first));
    std::vector<dunlin::space> all;
    for (auto const& [name, s] : body.spaces.all()) all.emplace_back(s, node_->body());
    for (auto const& s : all) await([&](auto done) { s.when_synced(done); });
    return all;
}

void lone_node::require_sound() {
    world_->io.restart();
    world_->io.poll();
    if (!damage_.empty()) throw std::runtime_error("the data is damaged; take it from another member: " + damage_);
}

void lone_node::run_until(std::function<bool()> const& is_done) {
    auto& io = world_->io;
    auto const guard = boost::asio::make_work_guard(io);
    for (io.restart(); !is_done(); io.run_one_for(std::chrono::milliseconds(50)))
        shown_.show(objects_ ? "read " + std::to_string(objects_) + " objects" : activity_.first, activity_.second);
}

void lone_node::each_object(dunlin::space const& in, dunlin::object_type* type,
                            std::function<void(dunlin::object const&)> const& f) {
    constexpr std::size_t page_objects = 512;
    auto& lister = in.body()->lister();
    dunlin::objects_page last;
    for (last.last = -1; !last.end;) {
        std::exception_ptr thrown; // f runs inside of the space, which must not see an exception
        await([&](auto done) {
            auto const take = [&, done](boost::system::error_code ec, auto const& objects, bool end) {
                try {
                    for (auto const& o : objects) f(*o);
                } catch (...) { thrown = std::current_exception(); }
                objects_ += objects.size();
                last.end = end;
                done(ec);
            };
            if (type)
                return lister.list(*type, {"", last.last_key}, page_objects, [&, take](auto ec, auto const& page) {
                    last.last_key = page.last_key;
                    take(ec, page.objects, page.end);
                });
            lister.list(nullptr, last.last, page_objects, [&, take](auto ec, auto const& objects, auto hash, bool end) {
                last.last = hash;
                take(ec, objects, end);
            });
        });
        if (thrown) std::rethrow_exception(thrown);
    }
}

} // namespace cli
