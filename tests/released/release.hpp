// Release: the programs that read the data of a release, as processes, and what they answer.
//
// tests/released/NAME/node.cpp is built into released/NAME/node beside the test program.
#pragma once
#include "../crash/child.hpp"
#include "../lib/folder.hpp"
#include "../source_dir.hpp"
#include <algorithm>
#include <boost/json.hpp>
#include <cmath>
#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>
#include <iterator>

namespace released {

namespace fs = std::filesystem;
using environment = std::vector<std::pair<std::string, std::string>>;

inline fs::path const sources() { return fs::path(source_dir()) / "tests/released"; }
inline fs::path built() { return fs::read_symlink("/proc/self/exe").parent_path(); }

inline std::string text_of(fs::path const& file) {
    std::ifstream in(file, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
}

/// A node refuses an identity that others can read, and git does not keep the mode.
inline void copy_privately(fs::path const& from, fs::path const& to) {
    fs::copy(from, to);
    fs::permissions(to, fs::perms::owner_read | fs::perms::owner_write);
}

/// Copies the data file of a release, with its WAL and its identity, to `to`.
inline void copy_data(std::string const& release, std::string const& to) {
    for (std::string ending : {"", "-wal", ".identity"})
        copy_privately(sources() / release / ("data.db" + ending), to + ending);
}

/// JSON in which sets, which have no order, are sorted, and a whole number is the same with and without a point.
inline boost::json::value in_order(boost::json::value v) {
    if (auto d = v.if_double(); d && std::abs(*d) < 1e15 && *d == std::trunc(*d)) v = std::int64_t(*d);
    if (auto o = v.if_object())
        for (auto& member : *o) member.value() = in_order(std::move(member.value()));
    if (auto a = v.if_array()) {
        for (auto& one : *a) one = in_order(std::move(one));
        std::sort(a->begin(), a->end(), [](auto& x, auto& y) { return serialize(x) < serialize(y); });
    }
    return v;
}

/// One that runs until it is told to quit, or goes.
class program {
    fs::path log_;
    crash::child process_;

public:
    program(std::vector<std::string> words, environment const& set, fs::path const& log)
        : log_(log), process_({std::move(words), set, log.string(), {}}) {}

    /// The next line it says; empty, and a failure, if there is none.
    std::string line() {
        auto said = process_.line(std::chrono::minutes(3));
        if (!said) ADD_FAILURE() << "it has ended or does not answer; it said on standard error:\n" << text_of(log_);
        return said.value_or("");
    }
    std::string ask(std::string const& question) {
        process_.say(question);
        return line();
    }
    boost::json::value report() {
        boost::system::error_code failed;
        auto all = boost::json::parse(ask("report"), failed);
        return in_order(std::move(all));
    }
    void quit() {
        process_.say("quit");
        EXPECT_TRUE(process_.wait_end(std::chrono::minutes(1))) << text_of(log_);
    }
};

} // namespace released
