// Fuzzes the readers of the files of an archive, and the plan of a restore.
//
//   input := mode u8 | bytes     mode mod 5: a mark, a manifest, a segment, a name, an answer of S3
#include "driver.hpp"
#include <dunlin/lib/archive/bucket/credentials.hpp>
#include <dunlin/lib/archive/restore_plan.hpp>

namespace {
using namespace dunlin::archiving;

template <class T, class Read> int comes_back(std::optional<T> const& found, Read read) {
    if (!found) return -1;
    auto const again = read(found->bytes());
    fuzz::must(again && again->bytes() == found->bytes(), "a file does not come back");
    return 0;
}

int plan_restore(std::string_view bytes) {
    auto const found = segment::read(bytes);
    if (!found) return -1;
    restore_plan plan({}, milliseconds::max(), std::make_shared<spool>(""));
    for (auto const& one : found->portions) plan.add(one);
    fuzz::must(plan.settle(), "a plan without a base wants an older one");
    return 0;
}

int read_name(std::string_view text) {
    if (auto const found = segment_name::read(text))
        fuzz::must(segment_name::read(found->text()).has_value(), "the name of a segment does not come back");
    else if (auto const other = manifest_name::read(text))
        fuzz::must(manifest_name::read(other->text()).has_value(), "the name of a manifest does not come back");
    else if (!mark::number_in(text))
        return -1;
    return 0;
}
} // namespace

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    fuzz::input in(data, size);
    auto const mode = in.u8() % 5;
    auto const bytes = in.rest();
    auto const read_manifest = [](std::string_view of) { return manifest::read({}, of); };
    if (mode == 0) return comes_back(mark::read(bytes), mark::read);
    if (mode == 1) return comes_back(read_manifest(bytes), read_manifest);
    if (mode == 2) return plan_restore(bytes);
    if (mode == 3) return read_name(bytes);
    fuzz::must(error_code_in(bytes).size() < 70, "an error repeats much of an answer");
    return xml_texts(bytes, "Key").empty() ? -1 : 0;
}

std::vector<std::string> fuzz_samples() {
    dunlin::writer_id const writer{{7}, 1'767'225'600, 9};
    extent has;
    has.raise(writer, 3);
    manifest const base{{}, {{"main", {4, true, "bases/1-2", 1, 100, 5, has}}}, {{1, {2, 3}}}, {"tenant"}};
    dunlin::series entries{writer, 1, 1 << 20, 0, 0, {}};
    entries.add(std::string(3, '\0'));
    dunlin::encoder portions;
    portion{"main", 0, {entries}}.write(portions);
    portion{"tenant", 0, {}, has, milliseconds(5)}.write(portions);
    return {'\0' + mark{2, 1, 3, 4, true, {"peers:1"}}.bytes(), '\1' + base.bytes(),
            '\2' + segment::bytes("log/1", portions.view()),    '\3' + segment_name{1, 2, milliseconds(3), 4, 5}.text(),
            '\3' + manifest_name{2, 1, milliseconds(3)}.text(), "\4<Code>SlowDown</Code><Key>a</Key><Key>b</Key>"};
}
