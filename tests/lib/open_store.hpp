// A store with its thread and a file of its own, for parts that read and write rows.
#pragma once
#include "store_folder.hpp"
#include <boost/asio/io_context.hpp>
#include <dunlin/lib/store/store.hpp>
#include <dunlin/net/system.hpp>

namespace dunlin {

struct open_store : store_folder {
    boost::asio::io_context io;
    machine_clock time;
    store file{io.get_executor(), time};
    bool is_closed = false;

    open_store() {
        bool open = false;
        file.open(options(), std::make_shared<store_sink>(), [&](auto ec, store_summary) { open = !ec; });
        wait([&] { return open; });
    }
    ~open_store() { close(); }
    /// Stops the store, so that another store can open the file.
    void close() {
        if (std::exchange(is_closed, true)) return;
        bool stopped = false;
        file.stop([&] { stopped = true; });
        wait([&] { return stopped; });
    }
    /// Runs the executor until the condition is true.
    template <class Condition> void wait(Condition const& so) {
        for (io.restart(); !so(); io.restart())
            ASSERT_EQ(io.run_one(), 1u) << "the executor ran out while an answer was due";
    }
    /// The keys in a space of the file, in the order of their hashes.
    std::vector<std::string> keys(std::uint32_t space) {
        std::optional<std::vector<std::string>> all;
        file.list({space, 0, -1, 256, 1 << 20, false}, [&](auto, list_page const& page) {
            all.emplace();
            for (auto& i : page.items) all->push_back(i.key);
        });
        wait([&] { return all.has_value(); });
        return *all;
    }
};

} // namespace dunlin
