// conformance [DIR]: checks dunlin against test data from other projects. It reads every file below DIR.
//
//   JSON lines with `steps`          histories: entries (exec, pull), whole states (update, merge), texts (skipped)
//   JSON with `scenarios`            scenarios
//   JSON with `vectors`              Noise handshakes
//
// The names and ids of cases do not affect the result. The default for DIR is the environment variable
// DUNLIN_CONFORMANCE, or else ../shared/conformance. The program prints `NAME: N passed, M failed, K skipped (reason)`
// for each file, and then the totals. The exit status is 1 if a case failed, and 2 if the folder is missing. An
// unreadable file of a known format counts as failed. A file of an unknown format is reported as skipped.
#include "report.hpp"
#include <algorithm>
#include <boost/json.hpp>
#include <cstdlib>
#include <fstream>

namespace {
namespace fs = std::filesystem;
namespace json = boost::json;
using namespace conformance;

std::string contents(fs::path const& file) {
    std::ifstream in(file, std::ios::binary);
    if (!in) throw differs("cannot be read");
    return {std::istreambuf_iterator<char>(in), {}};
}
bool lies_in(fs::path const& file, std::string_view folder) {
    return std::any_of(file.begin(), --file.end(), [&](auto& part) { return part == folder; });
}

void json_file(json::value const& v, report& r) {
    auto o = v.if_object();
    auto list = [&](char const* name) -> json::array const* {
        auto found = o ? o->if_contains(name) : nullptr;
        return found ? found->if_array() : nullptr;
    };
    auto first_has = [](json::array const* a, char const* name) {
        return a && std::any_of(a->begin(), a->end(),
                                [&](auto& e) { return e.is_object() && e.as_object().contains(name); });
    };
    if (auto a = list("scenarios")) return scenarios(*a, r);
    if (auto a = list("vectors"); first_has(a, "protocol_name")) return noise_vectors(*a, r);
    if (auto a = list("cases"); first_has(a, "initialText"))
        return r.skip("dunlin has no rich text", unsigned(a->size()));
    if (o && (o->contains("endContent") || o->contains("txns"))) return r.skip("text: crdt_tests plays these");
    if (o && (o->contains("scenarios") || o->contains("vectors"))) throw differs("what should be a list is none");
    r.skip("JSON of no known format");
}

/// True if the file has JSON lines: its name ends in .jsonl, or its first line is a JSON object and more text follows.
bool are_lines(fs::path const& file, std::string const& text) {
    if (file.extension() == ".jsonl") return true;
    auto end = text.find('\n');
    json::error_code error;
    auto first = json::parse(text.substr(0, end), error);
    return !error && end != text.npos && text.find_first_not_of(" \t\r\n", end) != text.npos && first.is_object();
}

void read_file(fs::path const& file, fs::path const& name, report& r) {
    auto bytes = contents(file);
    if (bytes.find_first_not_of(" \t\r\n") == bytes.npos) return r.skip("empty");
    if (bytes.starts_with("\x1f\x8b")) return r.skip("gzip: only texts are packed, and crdt_tests plays these");
    if (lies_in(name, "licences")) return r.skip("a licence, no case");
    auto type = file.extension();
    bool begins_as_json =
        bytes[bytes.find_first_not_of(" \t\r\n")] == '{' || bytes[bytes.find_first_not_of(" \t\r\n")] == '[';
    if (type == ".jsonl" || type == ".json" || (type != ".txt" && begins_as_json)) {
        if (are_lines(file, bytes)) return histories(bytes, r);
        json::error_code error;
        auto v = json::parse(bytes, error);
        if (error) throw differs("not JSON: " + error.message());
        return json_file(v, r);
    }
    r.skip("no known format");
}

std::vector<fs::path> files_in(fs::path const& folder) {
    std::vector<fs::path> all;
    std::error_code error;
    for (auto at = fs::recursive_directory_iterator(folder, fs::directory_options::skip_permission_denied, error);
         at != fs::recursive_directory_iterator(); at.increment(error))
        if (!error && at->is_regular_file(error)) all.push_back(at->path().lexically_relative(folder));
    std::sort(all.begin(), all.end());
    return all;
}
} // namespace

int main(int count, char** arguments) {
    auto environment = std::getenv("DUNLIN_CONFORMANCE");
    fs::path folder = count > 1 ? arguments[1] : environment ? environment : "../shared/conformance";
    if (!fs::is_directory(folder)) {
        std::fprintf(stderr, "conformance: no folder %s\n", folder.c_str());
        return 2;
    }
    unsigned passed = 0, failed = 0, skipped = 0;
    auto all = files_in(folder);
    for (auto& name : all) {
        bool twice =
            std::count_if(all.begin(), all.end(), [&](auto& f) { return f.filename() == name.filename(); }) > 1;
        report r((twice ? name : name.filename()).string());
        try {
            read_file(folder / name, name, r);
        } catch (std::exception const& e) {
            r.run("file", [&] { throw differs(e.what()); });
        }
        r.print();
        std::fflush(stdout);
        passed += r.passed, failed += r.failed, skipped += r.skipped;
    }
    std::printf("%u passed, %u failed, %u skipped\n", passed, failed, skipped);
    return failed != 0;
}
