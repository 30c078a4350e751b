// The rules about single sources: each takes one source and returns its complaints.
#pragma once
#include "co_await.hpp"
#include "text.hpp"
#include <map>
#include <set>

namespace tidy {

using rule = complaints (*)(source const&);

// ---- layers ---------------------------------------------------------------------------------------------------------

inline int layer_of(std::string const& folder) {
    static std::map<std::string, int> const layers{{"crdt", 0}, {"net", 1}, {"lib", 2}};
    auto found = layers.find(folder);
    return found == layers.end() ? 3 : found->second;
}

/// A layer may include only layers to its left: crdt <- net <- lib <- cli, examples, tests, benchmarks.
inline complaints arrow(source const& s) {
    complaints out;
    for (auto const& i : includes_of(s)) {
        std::string target;
        if (i.quoted) {
            target = (std::filesystem::path(s.path).parent_path() / i.what).lexically_normal().generic_string();
        } else if (i.what.starts_with("dunlin/")) {
            if (s.in_library()) {
                out.push_back(
                    s.complaint(i.at, "inside the library an include is quoted and relative, not <" + i.what + ">"));
                continue;
            }
            target = i.what.substr(7);
        } else {
            continue;
        }
        auto folder = target.substr(0, target.find('/'));
        if (i.quoted && !s.in_library() && layer_of(folder) < 3)
            out.push_back(s.complaint(i.at, "outside the library say <dunlin/" + target + ">"));
        else if (s.in_library() && layer_of(folder) > layer_of(s.folder()))
            out.push_back(s.complaint(i.at, s.folder() + " includes " + target + ", against the arrow"));
    }
    return out;
}

/// crdt/ contains only values. It must not include headers for I/O, clocks, random numbers or threads. Snapshots
/// that threads share need atomics and a mutex.
inline complaints pure_values(source const& s) {
    static std::set<std::string> const boost{"assert",   "config",    "container", "container_hash", "core",
                                             "describe", "endian",    "intrusive", "json",           "mp11",
                                             "system",   "unordered", "smart_ptr", "throw_exception"};
    static std::set<std::string> const refused{
        "thread",     "shared_mutex", "condition_variable", "future", "semaphore",  "barrier",   "latch",  "random",
        "filesystem", "fstream",      "iostream",           "ctime",  "stop_token", "coroutine", "csignal"};
    complaints out;
    if (s.folder() != "crdt") return out;
    for (auto const& i : includes_of(s)) {
        if (i.quoted) continue;
        bool fine = refused.count(i.what) == 0 && i.what.find('/') == std::string::npos && !i.what.ends_with(".h");
        if (i.what.starts_with("boost/")) {
            auto part = i.what.substr(6, i.what.find_first_of("/.", 6) - 6);
            fine = boost.count(part) == 1;
        }
        if (!fine) out.push_back(s.complaint(i.at, "crdt does not include <" + i.what + ">"));
    }
    return out;
}

/// libsodium, SQLite and zstd are each included by only one file.
inline complaints one_door(source const& s) {
    complaints out;
    for (auto const& i : includes_of(s)) {
        if (i.what.starts_with("sodium") && s.path != "net/system/crypto.cpp")
            out.push_back(s.complaint(i.at, "only net/system/crypto.cpp includes <sodium.h>"));
        if (i.what.starts_with("sqlite3") && s.path != "lib/store/sqlite.hpp")
            out.push_back(s.complaint(i.at, "only lib/store/sqlite.hpp includes <sqlite3.h>"));
        if (i.what.starts_with("zstd") && s.path != "lib/store/packed.cpp")
            out.push_back(s.complaint(i.at, "only lib/store/packed.cpp includes <zstd.h>"));
    }
    return out;
}

/// Time and random numbers must come from the interfaces in net/system/seams.hpp. Only their implementations, and the
/// programs in examples/, cli/ and benchmarks/, may use the system's clocks and random sources directly.
inline complaints seams(source const& s) {
    complaints out;
    bool implements = s.path.starts_with("net/system.") || s.path.starts_with("net/link/tcp.") ||
                      s.path.starts_with("lib/sim/") || s.path.starts_with("lib/locked_loop.") ||
                      s.path.starts_with("lib/context_watch.");
    if (implements) return out;
    bool program = s.folder() == "examples" || s.folder() == "cli" || s.folder() == "benchmarks" ||
                   s.path == "tests/soak/service.cpp" || s.path == "tests/python/peer.cpp";
    auto refuse = [&](char const* pattern) {
        each_match(s.code, pattern, [&](std::smatch const& m) {
            out.push_back(s.complaint(std::size_t(m.position()), m.str() + " is named outside the seams"));
        });
    };
    if (s.in_library()) refuse(R"(\bio_context\b)");
    if (!program) refuse(R"(\b(steady_timer|system_timer|deadline_timer|system_clock|random_device)\b)");
    if (s.folder() == "crdt") refuse(R"(\b(steady_clock|high_resolution_clock)\b)");
    if (s.path != "net/system/crypto.cpp") refuse(R"(\brandombytes\w*)");
    return out;
}

// ---- headers --------------------------------------------------------------------------------------------------------

inline complaints headers(source const& s) {
    complaints out;
    if (!s.header()) return out;
    if (!s.text.starts_with("//")) out.push_back(s.path + ":1: a header opens with what it is");
    if (s.code.find("#pragma once") == std::string::npos) out.push_back(s.path + ": no #pragma once");
    if (s.in_library())
        each_match(s.code, R"(\busing\s+namespace\b)", [&](std::smatch const& m) {
            out.push_back(s.complaint(std::size_t(m.position()), "using namespace in a header"));
        });
    return out;
}

// ---- behaviour ------------------------------------------------------------------------------------------------------

/// Every coroutine must have an owner, so asio::detached is forbidden.
inline complaints owners(source const& s) {
    complaints out;
    each_match(s.code, R"(\basio::detached\b|,\s*detached\s*\))", [&](std::smatch const& m) {
        out.push_back(s.complaint(std::size_t(m.position()), "detached: who stops it, who hears that it failed?"));
    });
    for (auto const& i : includes_of(s))
        if (i.what == "boost/asio/detached.hpp") out.push_back(s.complaint(i.at, "detached"));
    return out;
}

/// Tests must not sleep, and must not assume that a fixed port is free. An address that is only parsed or printed is
/// allowed. If a test needs a port on which nobody listens, it marks the line with "// port: reason".
inline complaints patient_tests(source const& s) {
    complaints out;
    if (s.folder() != "tests" && !s.path.ends_with("_test.cpp")) return out;
    each_match(s.code, R"((\bsleep_for|\bsleep_until|\busleep|\bnanosleep|(?:^|[^\w])::sleep)\s*\()",
               [&](std::smatch const& m) {
                   out.push_back(s.complaint(std::size_t(m.position()),
                                             m[1].str() + ": a test waits for what it needs, or moves the clock"));
               });
    each_match(s.bare, R"re((127\.0\.0\.1|localhost|\[::1\]):[1-9]|\bendpoint\s*[({][^;()]*,\s*[1-9]\d*\s*[)}])re",
               [&](std::smatch const& m) {
                   auto at = std::size_t(m.position());
                   static std::regex const opens(R"(\b(listen|bind|accept|connect|join|dial|relay|endpoint))");
                   auto line = s.line_at(at);
                   if (std::regex_search(line, opens) && line.find("// port: ") == std::string::npos)
                       out.push_back(s.complaint(at, "a fixed port: listen on port 0 and ask which it was"));
               });
    return out;
}

/// A line may have at most 120 columns, unless it contains a string literal.
inline complaints width(source const& s) {
    constexpr std::ptrdiff_t columns_max = 120;
    complaints out;
    if (s.path.starts_with("tests/released/")) return out; // written as users write theirs
    for (std::size_t at = 0, end = 0; at < s.text.size(); at = end + 1) {
        end = std::min(s.text.find('\n', at), s.text.size());
        std::string_view line(s.text.data() + at, end - at);
        auto columns = std::count_if(line.begin(), line.end(), [](char c) { return (c & 0xC0) != 0x80; });
        bool has_text = line.find('"') != line.npos && !line.starts_with("//");
        if (columns > columns_max && !has_text) out.push_back(s.complaint(at, "a line of more than 120 columns"));
    }
    return out;
}

inline complaints awaits(source const& s) { return co_await_scan(s)(); }

inline complaints finished(source const& s) {
    complaints out;
    each_match(s.text, R"(//.*\b(TO)(DO)\b|\b(FIX)(ME)\b)", [&](std::smatch const& m) {
        out.push_back(s.complaint(std::size_t(m.position()), "finish it, or write it into an issue"));
    });
    return out;
}

} // namespace tidy
