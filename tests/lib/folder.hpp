// A temporary folder for one test, in TMPDIR. The destructor deletes it.
#pragma once
#include <dunlin/lib/options.hpp>
#include <filesystem>
#include <stdexcept>
#include <stdlib.h>
#include <string>

namespace dunlin::test {

inline dunlin::options in_memory() { return dunlin::options().data(":memory:"); }

struct temporary_folder {
    std::filesystem::path path;

    temporary_folder() {
        auto name = (std::filesystem::temp_directory_path() / "dunlin-test-XXXXXX").string();
        if (!::mkdtemp(name.data())) throw std::runtime_error("no temporary folder can be made");
        path = name;
    }
    temporary_folder(temporary_folder const&) = delete;
    ~temporary_folder() { std::filesystem::remove_all(path); }
    std::string file(std::string const& name = "game.db") const { return (path / name).string(); }
};

} // namespace dunlin::test
