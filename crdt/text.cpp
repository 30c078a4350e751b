#include "text.hpp"
#include "sequence/difference.hpp"
#include "text_body.hpp"
#include "type/applying.hpp"
#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <new>

namespace dunlin {

namespace {
using points = sequence::code_points;
using tree = sequence::tree<points>;

bool is_there(std::size_t at, std::size_t count, std::size_t size) {
    return at <= size && (count == text::npos || count <= size - at);
}

std::string problem_with(std::size_t at, std::size_t count, std::size_t size) {
    auto number = [](std::size_t n) { return std::to_string(n); };
    if (at > size)
        return "the text has no position " + number(at) + ": it has " + number(size) +
               " code points, so positions go from 0 to " + number(size);
    return "the text has no " + number(count) + " code points from position " + number(at) + " on: it has " +
           number(size - at) + " there";
}

bool is_valid(std::string_view what) { return (what.size() == 1 && what[0] >= 0) || is_utf8(what); }

std::string problem_with(std::string_view what) {
    std::size_t at = 0;
    for (std::size_t size = 1; size <= 4 && at < what.size();) {
        bool fits = is_utf8(what.substr(at, size));
        at += fits ? size : 0;
        size = fits ? 1 : size + 1;
    }
    char hex[8];
    std::snprintf(hex, sizeof hex, "0x%02X", unsigned(std::uint8_t(what[at])));
    return "byte " + std::to_string(at) + ", " + hex +
           ", does not belong to UTF-8: convert the text, or keep other bytes in a latest<std::string>";
}

// Both overloads of refuse() are kept out of line, so that the code of their callers stays short.
[[noreturn, gnu::noinline]] void refuse(std::string_view what) {
    throw boost::system::system_error(crdt_errc::not_utf8, problem_with(what));
}
[[noreturn, gnu::noinline]] void refuse(std::size_t at, std::size_t count, std::size_t size) {
    throw boost::system::system_error(crdt_errc::out_of_bound, problem_with(at, count, size));
}

std::size_t count_of(std::string_view what) { return points::measure(what.data(), std::uint32_t(what.size())).units; }
} // namespace

text::text() = default;
text::text(text&& other) = default;
text::~text() = default;

void text::check_utf8(std::string_view what) {
    if (!is_valid(what)) refuse(what);
}

void text::check_place(std::size_t at, std::size_t count) const {
    if (!is_there(at, count, size())) refuse(at, count, size());
}

// ---- changing -------------------------------------------------------------------------------------------------------

text& text::operator=(std::string_view now) {
    check_utf8(now);
    auto const before = str();
    auto const edits = sequence::difference_of_texts(before, now);
    std::string const kept(edits.size() > 1 ? now : std::string_view()); // `now` may point into this text
    if (edits.size() > 1) now = kept;
    std::size_t at = 0, done = 0;
    for (auto const& one : edits) {
        auto const inserted = now.substr(one.new_from, one.new_to - one.new_from);
        at += count_of(std::string_view(before).substr(done, one.from - done));
        auto const next = at + count_of(inserted);
        replace(at, count_of(std::string_view(before).substr(one.from, one.to - one.from)), inserted);
        at = next;
        done = one.to;
    }
    return *this;
}

void text::replace(std::size_t at, std::size_t count, std::string_view what) {
    check_place(at, count);
    check_utf8(what);
    if (count == npos) count = size() - at;
    if (count == 0 && what.empty()) return;
    touch();
    if (!body_) body_ = new body;
    // `copy` must be a copy of `what`, because `what` may point into this text, which the lambda changes.
    auto change = [&](char const* copy) {
        body_->changing();
        if (count) body_->erase(std::uint32_t(at), std::uint32_t(count));
        if (!what.empty()) body_->insert(std::uint32_t(at), copy, what.size());
    };
    if (what.size() > 1) return change(std::string(what).data());
    char const keystroke = what.empty() ? '\0' : what[0];
    change(&keystroke);
}

// ---- reading --------------------------------------------------------------------------------------------------------

std::size_t text::size() const { return body_ ? body_->size() : 0; }

std::string text::slice(std::size_t at, std::size_t count) const {
    check_place(at, count);
    body::reading const locked(body_.get());
    std::string all;
    count = std::min(count, size() - at);
    if (count == size() && body_) all.reserve(body_->units().total().utf8());
    if (body_)
        body_->units().read(std::uint32_t(at), std::uint32_t(count),
                            [&](char const* from, std::uint32_t bytes) { all.append(from, bytes); });
    return all;
}

text::piece_range text::pieces(std::size_t at, std::size_t count) const {
    check_place(at, count);
    return {*this, at, at + std::min(count, size() - at)};
}

text::piece_range::piece_range(text const& of, std::size_t at, std::size_t end)
    : of_(of.body_.get(), at, end), at_(at), end_(end) {}

void text::body::hand_over() {
    auto& old = loops.hand_over();
    auto const content = std::make_shared<std::string>();
    units().read(old.from, old.to - old.from,
                 [&](char const* from, std::uint32_t bytes) { content->append(from, bytes); });
    old.kept->values = {*content};
    old.kept->memory = {content, relocate(old.from, old.to - old.from)};
}

/// Returns the part of the text that begins at `at` and is contiguous in memory, but at most `most` code points. Sets
/// `units` to the number of code points returned.
std::string_view text::piece(sequence::loop const& of, std::size_t at, std::size_t most, std::size_t& units) {
    if (of.lent->is_old) {
        auto rest = of.lent->kept->values[0];
        auto const bytes_of = [&](std::size_t n) {
            return points::pieces(rest.data(), std::uint32_t(rest.size()), std::uint32_t(n));
        };
        rest.remove_prefix(bytes_of(at - of.lent->from));
        return rest.substr(0, bytes_of(units = most));
    }
    body::reading const locked(of.content.get());
    auto place = static_cast<body const&>(*of.content).units().before(std::uint32_t(at));
    auto& content = place.at->content;
    auto begin = tree::content_before(place);
    auto from = content.data() + begin;
    auto bytes = content.size() - begin;
    if (most < bytes) bytes = points::pieces(from, bytes, std::uint32_t(most));
    units = points::measure(from, bytes).units;
    return {from, bytes};
}

bool text::is(std::string_view other) const {
    if (other.size() != (body_ ? body_->units().total().utf8() : 0)) return false;
    for (auto piece : pieces()) {
        if (!other.starts_with(piece)) return false;
        other.remove_prefix(piece.size());
    }
    return true;
}

std::size_t text::utf8_offset(std::size_t at) const {
    check_place(at, 0);
    body::reading const locked(body_.get());
    return at ? body_->units().extent_before(std::uint32_t(at)).utf8() : 0;
}
std::size_t text::utf16_offset(std::size_t at) const {
    check_place(at, 0);
    body::reading const locked(body_.get());
    return at ? body_->units().extent_before(std::uint32_t(at)).utf16() : 0;
}
std::size_t text::from_utf8(std::size_t offset) const { return position_of(offset, utf8_offset(size()), true); }
std::size_t text::from_utf16(std::size_t offset) const { return position_of(offset, utf16_offset(size()), false); }

std::size_t text::position_of(std::size_t offset, std::size_t all, bool in_utf8) const {
    if (offset > all)
        throw boost::system::system_error(crdt_errc::out_of_bound, "the text has no offset " + std::to_string(offset) +
                                                                       " in UTF-" + (in_utf8 ? "8" : "16") +
                                                                       ": it ends at " + std::to_string(all));
    if (offset == 0) return 0;
    body::reading const locked(body_.get());
    return body_->units().position_of(std::uint32_t(offset),
                                      in_utf8 ? tree::measured_in::utf8 : tree::measured_in::utf16);
}

// ---- operations -----------------------------------------------------------------------------------------------------

class text_ops final : public type_ops {
    static text& at(void* v) { return *static_cast<text*>(v); }
    static text const& at(void const* v) { return *static_cast<text const*>(v); }
    static text::body& body_of(void* v) {
        auto& body = at(v).body_;
        if (!body) body = new text::body;
        body->changing();
        return *body;
    }
    static void free_if_vacant(void* v) {
        if (at(v).body_ && at(v).body_->is_vacant()) at(v).body_.reset();
    }
    static std::size_t bytes_of(text::body const* one) {
        if (!one) return 0;
        text::body::reading const locked(one);
        return sizeof *one + 8 + one->heap_bytes() + bytes_of(static_cast<text::body const*>(one->frozen.get()));
    }

public:
    text_ops() : type_ops("A", sizeof(text)) {}

    void make(void* v) const override { new (v) text; }
    void destroy(void* v) const override { at(v).~text(); }
    void attach(void* v, header& h, unsigned member) const override { at(v).attach(h, member); }
    bool live(void const* v) const override { return !at(v).empty(); }
    bool vacant(void const* v) const override { return !at(v).body_; }

    bool flush(void* v, delta_writer& f) const override {
        f.more = false;
        if (at(v).body_ && at(v).body_->is_undone()) body_of(v).rollback();
        bool written = at(v).body_ && at(v).body_->flush(f);
        if (f.more) return true;
        free_if_vacant(v);
        at(v).settle();
        return written;
    }
    std::size_t weigh(void const* v) const override { return at(v).body_ ? at(v).body_->weigh() : 0; }
    void rollback(void* v) const override {
        if (at(v).body_) body_of(v).rollback();
        free_if_vacant(v);
        at(v).settle();
    }
    redo_step redo(void const* v) const override {
        return [after = static_cast<text const*>(v)->seen(), content = static_cast<text const*>(v)->str()](void* to) {
            auto& x = *static_cast<text*>(to);
            std::size_t position = 0, offset = 0;
            auto const offset_of = [&](std::size_t wanted) { // the edits come from left to right
                for (; position < wanted; ++position)
                    for (++offset; (std::uint8_t(content[offset]) & 0xC0) == 0x80;) ++offset;
                return offset;
            };
            for (auto const& edit : x.seen().edits_to(after)) {
                auto const from = offset_of(edit.at);
                x.replace(edit.at, edit.erased,
                          std::string_view(content).substr(from, offset_of(edit.at + edit.inserted) - from));
            }
        };
    }
    void erase(void* v) const override { at(v).clear(); }
    /// Adds no dots to the removal: when a text is erased, its own delta names the erased characters.
    void collect(void const*, removal&) const override {}

    void check(delta_validator& c) const override { text::body::check_delta(c); }
    void join_delta(void* v, delta_reader& a) const override {
        body_of(v).join_delta(a);
        free_if_vacant(v);
    }
    void drop(void*, removal const&) const override {}
    void join(void* v, void const* other, join_context const& j) const override {
        if (other && at(other).body_)
            body_of(v).join(at(other).body_->whole(), j);
        else if (at(v).body_) // the other node may have freed the whole text (sequence/freed.hpp)
            body_of(v).join(text::body(), j);
        free_if_vacant(v);
    }
    bool holds_sequence(void const* v) const override { return !at(v).empty(); }
    bool may_forget() const override { return true; }

    void freeze(void const* from, void* to, owner&) const override {
        if (vacant(from)) return;
        auto& of = *at(from).body_;
        text::body::reading const locked(&of);
        if (of.frozen) return void(at(to).body_ = static_cast<text::body*>(of.frozen.get()));
        if (of.has_changed()) return copy_field(*this, from, to);
        body_of(to).copy_for_reading(of, false);
        at(to).body_->mark_as_copy();
        of.frozen = at(to).body_;
    }
    void each_slot(void const* v, slot_set& s) const override {
        text::body::reading const locked(at(v).body_.get());
        if (at(v).body_) at(v).body_->whole().each_slot(s);
    }
    void encode(void const* v, state_writer& s) const override {
        text::body::reading const locked(at(v).body_.get());
        at(v).body_ ? at(v).body_->whole().encode(s) : text::body().encode(s);
    }
    void decode(void* v, state_reader& l) const override {
        if (auto const content = sequence::unread_state::content_in(l); content && is_utf8(*content))
            body_of(v).decode_content(l, *content);
        else
            body_of(v).decode(l);
        if (l.is_copy) at(v).body_->mark_as_copy();
        free_if_vacant(v);
    }

    void to_json(void const* v, boost::json::value& out) const override {
        auto& all = out.emplace_string();
        for (auto piece : at(v).pieces()) all.append(boost::json::string_view(piece.data(), piece.size()));
    }
    void apply(applying& a) const override;
    std::size_t heap_bytes(void const* v) const override { return bytes_of(at(v).body_.get()); }
};

namespace {
/// The argument of an operation: a string, or {"at":5,"count":2,"text":"abc"}.
struct change {
    std::size_t at = 0, count = 0;
    std::string_view what;

    static std::string_view string(applying const& a, boost::json::value const& from) {
        auto text = from.if_string();
        if (!text) a.fail(short_json(from) + " is no text: write it as a string");
        if (!is_valid(*text)) a.fail(problem_with(std::string_view(*text)));
        return *text;
    }
    change(applying const& a, bool counts, bool writes) {
        std::string form =
            std::string(R"({"at":5)") + (counts ? R"(,"count":2)" : "") + (writes ? R"(,"text":"abc")" : "") + "}";
        auto o = a.argument().if_object();
        if (!o || o->size() != 1u + counts + writes || !o->contains("at") || (counts && !o->contains("count")) ||
            (writes && !o->contains("text")))
            a.fail("the value must look like " + form + ", not " + short_json(a.argument()));
        auto number = [&](char const* name) { return std::size_t(decoder(a.value('u', o->at(name), {})).u()); };
        at = number("at");
        if (counts) count = number("count");
        if (writes) what = string(a, o->at("text"));
    }
};
} // namespace

void text_ops::apply(applying& a) const {
    enum { set, append, insert, erase, replace };
    auto op = a.choose("a text", {"set", "append", "insert", "erase", "replace"});
    if (op == set || op == append) {
        auto what = change::string(a, a.argument());
        auto& t = at(a.reach());
        return op == set ? void(t = what) : t.append(what);
    }
    change c(a, op != insert, op != erase);
    auto& t = at(a.reach());
    if (!is_there(c.at, c.count, t.size())) a.fail(problem_with(c.at, c.count, t.size()));
    t.replace(c.at, c.count, c.what);
}

type_ops const& text::of() {
    static auto const& one = *new text_ops;
    return one;
}

} // namespace dunlin
