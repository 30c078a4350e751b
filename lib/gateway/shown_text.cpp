#include "shown_text.hpp"
#include "../../crdt/json/parse_json.hpp"
#include "response.hpp"
#include <boost/json/object.hpp>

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

std::string subject_of_text(std::string_view type, std::string_view key, std::string_view path) {
    encoder all;
    for (auto one : {type, key}) all.bytes(one);
    all.raw(path_text(read_path(path)));
    return all.take();
}

/// A version none of whose characters any text has.
text::version lost_version(std::uint64_t size) {
    text::version v({dot(0, dot::number_max)});
    if (size) v.append({0, 0, std::uint32_t(size)});
    return v;
}
} // namespace

text_edit::text_edit(std::string_view json) {
    std::string problem;
    auto parsed = read_json(json, problem);
    if (!problem.empty()) fail("the edit is not JSON: " + problem);
    auto o = parsed.if_object();
    auto member = [&](char const* name, auto is_right) -> boost::json::value const& {
        auto x = o && o->size() == 4 ? o->if_contains(name) : nullptr;
        if (x && is_right(*x)) return *x;
        fail(R"(an edit is like {"version":"...","at":4,"erase":0,"insert":"abc"}, with the version that was shown)");
    };
    auto is_string = [](auto& x) { return x.is_string(); };
    auto is_count = [](auto& x) { return x.is_int64() && x.get_int64() >= 0; };
    version = member("version", is_string).get_string();
    insert = member("insert", is_string).get_string();
    at = std::size_t(member("at", is_count).get_int64());
    erase = std::size_t(member("erase", is_count).get_int64());
    if (version.empty()) named_version::refuse(version);
}

operation text_edit::at_path(std::vector<std::string> path) const {
    return {std::move(path), "replace", boost::json::object{{"at", at}, {"count", erase}, {"text", insert}}};
}

shown_text::shown_text(std::string_view type, std::string_view key, std::string_view path, std::string version,
                       text_unit unit)
    : subject_(subject_of_text(type, key, path)), name_(std::move(version)), place_(path) {
    parts_.unit = unit;
    if (!name_.empty()) named_.emplace(name_, subject_);
}

/// Converts an offset of the client to a position. An offset inside a character gives the position of that character.
std::size_t shown_text::position_of(std::size_t offset) const {
    auto& wide = parts_.wide;
    std::size_t before = 0;
    while (before < wide.size() && wide[before] + before < offset) ++before;
    return offset - before;
}

std::size_t shown_text::offset_of(std::size_t position) const {
    return position + std::size_t(std::ranges::lower_bound(parts_.wide, position) - parts_.wide.begin());
}

bool shown_text::has_arrived(object const& o, heads const& known) {
    if (!named_) return true;
    if (!named_->has_arrived(known)) return false;
    place_.follow(named_->parts().elements);
    return place_.knows_elements(o);
}

/// Makes the version from its name, the first time that it is needed.
void shown_text::restore(object const& o) {
    auto t = place_.find_even_if_hidden(o);
    if (!named_) return;
    parts_ = named_->parts();
    base_ = t ? parts_.summary.base(*t) : text::version();
    auto v = t ? parts_.summary.with_edits(base_, *t) : lost_version(parts_.size);
    if (!v || v->size() != parts_.size) named_version::refuse(name_);
    version_ = std::move(*v);
    named_.reset();
}

std::vector<std::string> const& shown_text::path(object const& o) {
    restore(o);
    return place_.path();
}

void shown_text::become(text const* now, heads const& known) {
    auto& t = or_empty(now);
    auto wide = parts_.unit == text_unit::utf16 ? wide_of(t) : std::vector<std::uint32_t>();
    parts_ = {parts_.unit, t.size(), text_summary(t, known.seen()), {}, place_.followed(), std::move(wide)};
    version_ = t.seen();
    name_ = parts_.name(known.table(), subject_);
}

void shown_text::append_version(object const& o, std::string& out) const {
    out += "\"version\":\"" + name_ + '"';
    out += parts_.unit == text_unit::code_point && !o.shows() ? ",\"erased\":true}" : "}";
}

void shown_text::show(object const& o, heads const& known, std::string& out) {
    auto t = place_.find(o);
    become(t, known);
    out += "{\"text\":";
    append_json(or_empty(t).str(), out);
    out += ',';
    append_version(o, out);
}

void shown_text::show_edits(object const& o, heads const& known, std::string& out) {
    restore(o);
    auto found = place_.find(o);
    auto& t = or_empty(found);
    out += "{\"since\":\"" + name_ + "\",\"edits\":[";
    std::size_t erased = 0, inserted = 0; // totals of the edits that come earlier in the text
    for (auto e : t.edits_since(version_)) {
        auto before = e.at + erased - inserted; // the same place in the version of the client
        auto units = offset_of(before + e.erased) - offset_of(before);
        if (erased || inserted) out += ',';
        out += "{\"at\":" + std::to_string(parts_.unit == text_unit::utf16 ? t.utf16_offset(e.at) : e.at);
        out += ",\"erase\":" + std::to_string(units) + ",\"insert\":";
        append_json(t.slice(e.at, e.inserted), out);
        out += '}';
        erased += e.erased;
        inserted += e.inserted;
    }
    become(found, known);
    out += "],";
    append_version(o, out);
}

/// Applies an edit to the size and to the positions of the wide characters.
void shown_text::move_wide(std::size_t at, std::size_t erased, std::string_view inserted) {
    auto size = std::size_t(std::ranges::count_if(inserted, [](char c) { return (std::uint8_t(c) & 0xC0) != 0x80; }));
    parts_.size += size - erased;
    if (parts_.unit != text_unit::utf16) return;
    auto const before = std::exchange(parts_.wide, {});
    for (auto w : before)
        if (w < at) parts_.wide.push_back(w);
    for (auto w : wide_in(inserted)) parts_.wide.push_back(std::uint32_t(w + at));
    for (auto w : before)
        if (w >= at + erased) parts_.wide.push_back(std::uint32_t(w - erased + size));
}

void shown_text::edit(object& o, text_edit const& e, heads const& known, dot entry, std::string& out) {
    restore(o);
    auto units = parts_.size + parts_.wide.size();
    if (e.at > units || e.erase > units - e.at)
        fail("that version of the text has " + std::to_string(units) +
             (parts_.unit == text_unit::utf16 ? " units of UTF-16" : " code points") +
             ": the edit goes beyond its end");
    auto const at = position_of(e.at), erased = position_of(e.at + e.erase) - at;
    auto t = place_.find(o);
    std::size_t const size_before = or_empty(t).size(), kept = parts_.size - erased;
    // The author of an edit of the present text sees all entries, so the name needs no list of edits.
    bool const is_present = or_empty(t).edits_since(version_).empty();
    auto present = is_present ? text_summary(or_empty(place_.find_even_if_hidden(o)), known.seen()) : text_summary();
    std::size_t place = 0;
    o.begin_anew();
    if (t)
        place = const_cast<text*>(t)->replace(version_, at, erased, e.insert);
    else if (!e.insert.empty()) // the text does not exist: it was erased, or never written
        apply(o.fields(), o.value(), {place_.path(), "append", boost::json::value(e.insert)});
    auto& now = or_empty(t ? t : place_.find(o));
    bool const has_changed = !e.insert.empty() || now.size() != size_before;
    move_wide(at, erased, e.insert);
    if (is_present && has_changed) {
        present.see(entry);
        parts_.summary = std::move(present);
        parts_.needs.clear();
    } else {
        parts_.summary.describe(base_, now.seen_after(version_, at, erased, place, parts_.size - kept), entry);
        if (has_changed) parts_.needs.push_back(entry);
    }
    out += "{\"version\":\"" + parts_.name(known.table(), subject_) + "\"}";
}

} // namespace dunlin::web
