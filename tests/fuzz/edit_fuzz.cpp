// Fuzzes the edits that browsers send to change a text (lib/gateway/shown_text.hpp).
//
//   input := lines {path of a text, space, edit as JSON}       the versions are called v-0, v-1, ... in their order
//          | lines {path of a text, space, !, bytes of a forged version}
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
#include <dunlin/lib/call/change_token.hpp>
#include <dunlin/lib/error.hpp>
#include <dunlin/lib/gateway/shown_text.hpp>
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
    writers table_;
    heads known_{table_};
    std::map<std::string, std::string> names_; // the real name of each version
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
        known_.adopt(0, {number_, 0, {}, {}});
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
        table_.intern({});
        auto& p = *static_cast<paper*>(o_->value());
        p.body = "a\xF0\x9F\x98\x80z";
        p.chapters.push_back().title = "first";
        end_turn();
        for (std::string path : {"body", "notes/a", "chapters/0/body"}) show(path);
    }
    ~desk() { object::destroy(o_); }
    desk(desk const&) = delete;

    std::string call(boost::json::value const& answer) {
        auto name = "v-" + std::to_string(names_.size());
        names_[name] = answer.at("version").as_string();
        return name;
    }
    web::shown_text shown(std::string const& path, std::string const& version) {
        return {"fuzz_paper", "one", path, version, web::text_unit::utf16};
    }
    void show(std::string const& path) {
        std::string out;
        shown(path, "").show(*o_, known_, out);
        auto answer = boost::json::parse(out);
        latest_[path] = call(answer);
        shown_[latest_[path]] = utf16(answer.at("text").as_string());
    }
    /// The edits since a version must lead from what its author sees to the present text.
    void check_edits_since(std::string const& path, std::string const& version) {
        std::string out;
        auto has = shown(path, names_[version]);
        must(has.has_arrived(*o_, known_), "a node lacks its own version");
        has.show_edits(*o_, known_, out);
        auto text = shown_[version];
        auto const answer = boost::json::parse(out);
        for (auto& e : answer.at("edits").as_array()) text = changed(text, e);
        must(text == utf16(text_at(path)), "the edits since a version lead to another text");
    }
    bool read_forged(std::string const& path, std::string_view bytes) {
        try {
            encoder subject;
            subject.bytes("fuzz_paper");
            subject.bytes("one");
            subject.raw(path_text(read_path(path)));
            std::string out;
            auto has = shown(path, checked_text(std::string(bytes), subject.view()));
            if (has.has_arrived(*o_, known_)) has.show_edits(*o_, known_, out);
            return !out.empty();
        } catch (boost::system::system_error const&) { return false; }
    }
    bool edit(std::string const& path, std::string_view request) {
        if (request.starts_with('!')) return read_forged(path, request.substr(1));
        auto const before = now();
        std::string out, on;
        boost::json::value made;
        try {
            web::text_edit const e(request);
            made = {{"at", e.at}, {"erase", e.erase}, {"insert", e.insert}};
            on = e.version;
            if (!names_.contains(on)) return false;
            auto has = shown(path, names_[on]);
            must(has.has_arrived(*o_, known_), "a node lacks its own version");
            has.edit(*o_, e, known_, dot(0, number_ + 1), out);
        } catch (boost::system::system_error const& e) {
            must(e.code() == crdt_errc::bad_operation || e.code() == node_errc::bad_token,
                 "an error that is not about the edit");
            must(now() == before, "an edit that was refused has changed something");
            return false;
        }
        end_turn();
        auto const version = call(boost::json::parse(out));
        shown_[version] = changed(shown_[on], made);
        check_edits_since(path, on);
        check_edits_since(path, version);
        auto& latest = latest_[path_text(read_path(path)).substr(1)];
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
            edit("body", 0, 2, 0, "in a character") + edit("body", 3, 0, 18, ""),
            edit("body", 0, 9, 0, "beyond"),
            std::string("body !") + std::string(6, '\0')};
}
