#include "edited_texts.hpp"
#include "../../crdt/type/operation.hpp"
#include "../../net/explain.hpp"
#include "response.hpp"
#include <boost/json/parse.hpp>
#include <charconv>

namespace dunlin::web {

namespace {
[[noreturn]] void fail(std::string const& problem) {
    throw boost::system::system_error(crdt_errc::bad_operation, problem);
}

/// Returns the positions of the characters that need two UTF-16 units. These have four bytes in UTF-8.
std::vector<std::uint32_t> wide_in(std::string_view utf8) {
    std::vector<std::uint32_t> wide;
    std::uint32_t at = 0;
    for (char c : utf8) {
        auto byte = std::uint8_t(c);
        if (byte >= 0xF0) wide.push_back(at);
        at += (byte & 0xC0) != 0x80;
    }
    return wide;
}

/// Appends to `wide` the positions in [from, to) of the characters that need two UTF-16 units. Skips the parts of the
/// text that have no such characters.
void add_wide(text const& t, std::size_t from, std::size_t to, std::vector<std::uint32_t>& wide) {
    if (t.utf16_offset(to) - t.utf16_offset(from) == to - from) return;
    if (to - from <= 1024) {
        for (auto at : wide_in(t.slice(from, to - from))) wide.push_back(std::uint32_t(from + at));
        return;
    }
    auto middle = from + (to - from) / 2;
    add_wide(t, from, middle, wide);
    add_wide(t, middle, to, wide);
}

std::vector<std::uint32_t> wide_of(text const& t) {
    std::vector<std::uint32_t> wide;
    add_wide(t, 0, t.size(), wide);
    return wide;
}

text const& or_empty(text const* t) {
    static text const empty;
    return t ? *t : empty;
}

struct edit_request {
    std::string version, insert;
    std::size_t at = 0, erase = 0;

    explicit edit_request(std::string_view json) {
        boost::system::error_code wrong;
        auto parsed = boost::json::parse(boost::json::string_view(json.data(), json.size()), wrong);
        auto o = wrong ? nullptr : parsed.if_object();
        auto string = [&](char const* name) {
            auto x = o ? o->if_contains(name) : nullptr;
            if (!x || !x->is_string()) refuse();
            return std::string(x->get_string());
        };
        auto number = [&](char const* name) {
            auto x = o ? o->if_contains(name) : nullptr;
            if (!x || !x->is_int64() || x->get_int64() < 0) refuse();
            return std::size_t(x->get_int64());
        };
        version = string("version");
        insert = string("insert");
        at = number("at");
        erase = number("erase");
        if (o->size() != 4) refuse();
    }
    [[noreturn]] static void refuse() {
        fail(R"(an edit is like {"version":"...","at":4,"erase":0,"insert":"abc"}, with the version that was shown)");
    }
};
} // namespace

/// Converts a UTF-16 offset to a character position. An offset inside a character gives the position of that character.
std::size_t edited_texts::shown::position_of(std::size_t offset) const {
    std::size_t before = 0;
    while (before < wide.size() && wide[before] + before < offset) ++before;
    return offset - before;
}

std::size_t edited_texts::shown::offset_of(std::size_t position) const {
    return position + std::size_t(std::lower_bound(wide.begin(), wide.end(), position) - wide.begin());
}

std::size_t edited_texts::shown::bytes() const {
    return sizeof(shown) + type.size() + key.size() + 2 * path.size() + version.heap_bytes() + 4 * wide.size();
}

void edited_texts::add(shown s) {
    bytes_ += s.bytes();
    all_.push_back(std::move(s));
    while (all_.size() > 1 && bytes_ > bytes_max) {
        bytes_ -= all_.front().bytes();
        all_.pop_front();
        ++forgotten_;
    }
}

edited_texts::shown const& edited_texts::find(std::string_view version, object const& o, std::string_view path) const {
    std::uint64_t n = 0;
    if (version.starts_with(prefix_)) {
        auto digits = version.substr(prefix_.size());
        auto [end, wrong] = std::from_chars(digits.data(), digits.data() + digits.size(), n);
        bool is_number = wrong == std::errc() && end == digits.data() + digits.size();
        if (is_number && n >= forgotten_ && n - forgotten_ < all_.size()) {
            auto& found = all_[n - forgotten_];
            if (found.type == o.type->name && found.key == o.key && found.path == path) return found;
        }
    }
    fail("this node does not know the version '" + printable(version) +
         "' of this text, or not any more: get the text again, and edit that");
}

/// Stores the version and returns its name. If it equals the latest stored version, that one is reused. So all watches
/// that report the same change get the same name.
std::string edited_texts::remember(shown const& s) {
    if (all_.empty() || s != all_.back()) add(s);
    return name_of(forgotten_ + all_.size() - 1);
}

void edited_texts::show(object const& o, std::string const& path, text_place& place, std::string& out) {
    auto& t = or_empty(place.find(o));
    out += "{\"text\":";
    append_json(t.str(), out);
    out += ",\"version\":";
    append_json(remember({o.type->name, o.key, path, place, t.seen(), wide_of(t)}), out);
    out += '}';
}

edited_texts::client_version edited_texts::version_named(std::string const& name, object const& o,
                                                         std::string const& path) const {
    if (name.empty()) return {name, {o.type->name, o.key, path, text_place(path), {}, {}}};
    return {name, find(name, o, path)};
}

void edited_texts::show_edits(object const& o, client_version& has, std::string& out) {
    auto& t = or_empty(has.text.place.find(o));
    out += "{\"since\":";
    append_json(has.name, out);
    out += ",\"edits\":[";
    std::size_t erased = 0, inserted = 0; // totals of the edits that come earlier in the text
    for (auto e : t.edits_since(has.text.version)) {
        auto before = e.at + erased - inserted; // the same place in the version of the client
        auto units = has.text.offset_of(before + e.erased) - has.text.offset_of(before);
        if (erased || inserted) out += ',';
        out += "{\"at\":" + std::to_string(t.utf16_offset(e.at)) + ",\"erase\":" + std::to_string(units);
        out += ",\"insert\":";
        append_json(t.slice(e.at, e.inserted), out);
        out += '}';
        erased += e.erased;
        inserted += e.inserted;
    }
    has.text.version = t.seen();
    has.text.wide = wide_of(t);
    has.name = remember(has.text);
    out += "],\"version\":";
    append_json(has.name, out);
    out += '}';
}

void edited_texts::edit(object& o, std::string const& path, std::string_view request, std::string& out) {
    edit_request e(request);
    edit_made now{find(e.version, o, path), 0, 0, std::move(e.insert), 0};
    auto& before = now.before;
    auto units = before.version.size() + before.wide.size();
    if (e.at > units || e.erase > units - e.at)
        fail("that version of the text has " + std::to_string(units) +
             " units of UTF-16: the edit goes beyond its end");
    now.at = before.position_of(e.at);
    now.erased = before.position_of(e.at + e.erase) - now.at;
    o.begin_anew();
    if (auto t = before.place.find(o))
        now.place = const_cast<text*>(t)->replace(before.version, now.at, now.erased, now.inserted);
    else if (!now.inserted.empty()) // the text does not exist: it was erased, or never written
        apply(o.fields(), o.value(), {before.place.path(), "append", boost::json::value(now.inserted)});
    latest_ = std::move(now);
    out += "{\"version\":";
    append_json(name_of(forgotten_ + all_.size()), out);
    out += '}';
}

void edited_texts::edited(object const& o) {
    auto [after, at, erased, inserted, place] = std::move(*latest_);
    latest_.reset();
    std::size_t size = 0;
    for (char c : inserted) size += (std::uint8_t(c) & 0xC0) != 0x80;
    after.version = or_empty(after.place.find(o)).seen_after(after.version, at, erased, place, size);
    auto const before = std::exchange(after.wide, {});
    for (auto w : before)
        if (w < at) after.wide.push_back(w);
    for (auto w : wide_in(inserted)) after.wide.push_back(std::uint32_t(w + at));
    for (auto w : before)
        if (w >= at + erased) after.wide.push_back(std::uint32_t(w - erased + size));
    add(std::move(after));
}

} // namespace dunlin::web
