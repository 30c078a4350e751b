// Fuzzes the edits that browsers send to change a text (lib/gateway/edited_texts.hpp).
//
//   input := lines {path of a text, space, edit as JSON}       the versions are called v-0, v-1, ... in their order
//
// A refused edit must change nothing. An accepted edit must change the version that it names as JavaScript would, but
// must not split a character. If that version was the current one, the stored text must equal the new version.
#include "../lib/plain_host.hpp"
#include "driver.hpp"
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <dunlin/crdt/latest.hpp>
#include <dunlin/crdt/map.hpp>
#include <dunlin/crdt/object.hpp>
#include <dunlin/lib/gateway/edited_texts.hpp>
#include <map>

namespace {
using namespace dunlin;
using fuzz::must;

struct chapter {
    latest<std::string> title;
    text body;
};
DUNLIN_OBJECT_AS("fuzz_chapter", chapter, title, body)
struct paper {
    text body;
    map<std::string, text> notes;
    list<chapter> chapters;
};
DUNLIN_OBJECT_AS("fuzz_paper", paper, body, notes, chapters)

std::u16string utf16(std::string_view utf8) {
    std::u16string out;
    for (std::size_t n = 0; n < utf8.size();) {
        auto b = std::uint8_t(utf8[n]);
        auto bytes = b < 0x80 ? 1u : b < 0xE0 ? 2u : b < 0xF0 ? 3u : 4u;
        auto c = bytes == 1 ? b : std::uint32_t(b & (0x7F >> bytes));
        for (auto end = ++n + bytes - 1; n < end; ++n) c = c << 6 | (utf8[n] & 0x3F);
        if (c >= 0x10000) out += char16_t(0xD7C0 + (c >> 10));
        out += char16_t(c >= 0x10000 ? 0xDC00 | (c & 0x3FF) : c);
    }
    return out;
}

class desk {
    plain_host host_;
    object_type type_;
    object* const o_;
    web::edited_texts texts_{"v-"};
    entry_writers writers_;
    std::uint64_t number_ = 0;
    std::map<std::string, std::u16string, std::less<>> shown_; // the text of each version
    std::map<std::string, std::string, std::less<>> latest_;   // for each path, the version that equals the stored text

    void end_turn() {
        encoder out;
        writers_.begin(0);
        ++number_;
        delta_writer f{out, writers_, dot(0, number_), number_};
        o_->fields().flush(o_->value(), f);
        o_->in_turn = false;
    }
    std::string now() const { return json_text(o_->fields(), o_->value()); }
    std::string text_at(std::string const& path) {
        web::text_place place(path);
        auto t = place.find(*o_);
        return t ? t->str() : std::string();
    }
    static std::u16string changed(std::u16string text, boost::json::value const& edit) {
        auto place = [&](std::size_t at) { return at < text.size() && (text[at] & 0xFC00) == 0xDC00 ? at - 1 : at; };
        auto at = edit.at("at").to_number<std::size_t>();
        auto from = place(at), to = place(at + edit.at("erase").to_number<std::size_t>());
        return text.replace(from, to - from, utf16(edit.at("insert").as_string()));
    }

public:
    desk() : o_((type_.name = "fuzz_paper", type_.ops = &struct_of<paper>(), object::make(host_, type_, "one"))) {
        auto& p = *static_cast<paper*>(o_->value());
        p.body = "a\xF0\x9F\x98\x80z";
        p.chapters.push_back().title = "first";
        end_turn();
        for (std::string path : {"body", "notes/a", "chapters/0/body"}) show(path);
    }
    ~desk() { object::destroy(o_); }
    desk(desk const&) = delete;

    void show(std::string const& path) {
        std::string out;
        web::text_place place(path);
        texts_.show(*o_, path, place, out);
        auto answer = boost::json::parse(out);
        latest_[path] = answer.at("version").as_string();
        shown_[latest_[path]] = utf16(answer.at("text").as_string());
    }
    bool edit(std::string const& path, std::string_view request) {
        auto const before = now();
        std::string out;
        try {
            texts_.edit(*o_, path, request, out);
        } catch (boost::system::system_error const& e) {
            must(e.code() == crdt_errc::bad_operation, "an error that is not about the edit");
            must(now() == before, "an edit that was refused has changed something");
            return false;
        }
        end_turn();
        texts_.edited(*o_);
        auto const made = boost::json::parse(boost::json::string_view(request.data(), request.size()));
        std::string const on(made.at("version").as_string()),
            version(boost::json::parse(out).at("version").as_string());
        must(shown_.contains(on) && !shown_.contains(version), "the versions have wrong names");
        shown_[version] = changed(shown_[on], made);
        auto& latest = latest_[path];
        // If the edit was made on an older version, no version equals the stored text any more. "" stands for that.
        latest = latest == on ? version : "";
        if (!latest.empty()) must(utf16(text_at(path)) == shown_[version], "the text is not what its author sees");
        return true;
    }
};
} // namespace

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    std::string_view left(reinterpret_cast<char const*>(data), size);
    desk d;
    bool accepted = false;
    while (!left.empty()) {
        auto line = left.substr(0, left.find('\n'));
        left.remove_prefix(std::min(left.size(), line.size() + 1));
        auto path = line.substr(0, line.find(' '));
        accepted |= d.edit(std::string(path), line.substr(std::min(line.size(), path.size() + 1)));
    }
    return accepted ? 0 : -1;
}

std::vector<std::string> fuzz_samples() {
    auto edit = [](char const* path, int version, int at, int erase, char const* insert) {
        return std::string(path) + R"( {"version":"v-)" + std::to_string(version) + R"(","at":)" + std::to_string(at) +
               R"(,"erase":)" + std::to_string(erase) + R"(,"insert":")" + insert + "\"}\n";
    };
    return {edit("body", 0, 1, 2, "") + edit("body", 3, 2, 0, "\\ud83d\\ude00!") + edit("body", 0, 4, 0, "end"),
            edit("notes/a", 1, 0, 0, "milk") + edit("notes/a", 3, 0, 4, "") + edit("notes/a", 3, 4, 0, ", eggs"),
            edit("chapters/0/body", 2, 0, 0, "Once") + edit("/chapters/0/body", 2, 0, 0, "x"),
            edit("body", 0, 2, 0, "in a character") + edit("body", 3, 0, 18, ""), edit("body", 0, 9, 0, "beyond")};
}
