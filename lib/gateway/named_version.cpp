#include "named_version.hpp"
#include "../../crdt/type/table.hpp"
#include "../../net/explain.hpp"
#include "../call/change_token.hpp"
#include "../error.hpp"

namespace dunlin::web {

namespace {
constexpr std::size_t writer_tag_size = 6;

std::uint64_t tag_of_writer(writer_id const& w) {
    encoder id;
    write_writer(id, w);
    return hash_bytes(id.view()) >> (64 - 8 * writer_tag_size);
}

struct listed_writer {
    std::uint64_t through = 0, needs = 0, index = 0;
};

/// Calls f for each dot that is not in a list of entries.
template <class Parts, class F> void each_author(Parts& parts, F f) {
    for (auto& e : parts.summary.edits)
        if (e.inserted) f(e.author);
    for (auto& [place, element] : parts.elements) f(element.first);
}
} // namespace

std::string version_parts::name(writers const& table, std::string_view subject) const {
    std::map<std::uint64_t, listed_writer> by_tag;
    auto writer_of = [&](dot d) -> listed_writer& { return by_tag[tag_of_writer(table.id(d.slot()))]; };
    for (auto d : summary.through) writer_of(d).through = d.number();
    for (auto d : needs) writer_of(d).needs = std::max(writer_of(d).needs, d.number());
    each_author(*this, writer_of);
    encoder out;
    out.u(std::uint64_t(unit));
    out.u(size);
    out.u(by_tag.size());
    for (std::uint64_t index = 0; auto& [tag, w] : by_tag) {
        w.index = index++;
        for (auto n = writer_tag_size; n--;) out.u8(std::uint8_t(tag >> 8 * n));
        out.u(w.through);
        out.u(w.needs);
    }
    auto put_unit = [&](dot author, std::uint64_t n) {
        for (auto number : {writer_of(author).index, author.number(), n}) out.u(number);
    };
    out.u(summary.edits.size());
    for (auto& e : summary.edits) {
        for (auto number : {e.kept, e.erased, e.inserted}) out.u(number);
        if (e.inserted) put_unit(e.author, e.n);
    }
    out.u(elements.size());
    for (auto& [place, element] : elements) {
        out.u(place);
        put_unit(element.first, element.second);
    }
    out.u(wide.size());
    for (std::uint32_t next = 0; auto at : wide) out.u(at - std::exchange(next, at + 1));
    return checked_text(out.take(), subject);
}

void named_version::refuse(std::string_view name) {
    auto code = reworded(node_errc::bad_token, "get the text again, and edit that");
    throw boost::system::system_error(code,
                                      "this node does not know the version '" + printable(name) + "' of this text");
}

named_version::named_version(std::string_view name, std::string_view subject) {
    auto bytes = checked_bytes(name, subject);
    if (!bytes) refuse(name);
    decoder in(*bytes);
    if (!read(in)) refuse(name);
}

dot named_version::read_dot(decoder& in) const {
    auto index = in.u(), number = in.u();
    if (index < writers_.size() && number && number <= dot::number_max) return {std::uint32_t(index), number};
    in.fail();
    return {};
}

bool named_version::read(decoder& in) {
    constexpr std::uint64_t size_max = std::uint64_t(1) << 30;
    auto unit = in.u();
    parts_.unit = unit ? text_unit::code_point : text_unit::utf16;
    parts_.size = in.u();
    for (auto n = in.count(writer_tag_size + 2); n; --n) {
        std::uint64_t tag = 0;
        for (auto k = writer_tag_size; k; --k) tag = tag << 8 | in.u8();
        auto through = in.u(), needs = in.u();
        auto const index = std::uint32_t(writers_.size());
        if (index >= writers::writers_max || (index && tag <= writers_.back().tag)) return false;
        if (std::max(through, needs) > dot::number_max) return false;
        if (through) parts_.summary.through.emplace_back(index, through);
        if (needs) parts_.needs.emplace_back(index, needs);
        writers_.push_back({tag, std::max(through, needs)});
    }
    for (auto n = in.count(3); n; --n) {
        auto& e = parts_.summary.edits.emplace_back();
        for (auto number : {&e.kept, &e.erased, &e.inserted}) *number = in.u();
        if (!e.inserted) continue;
        e.author = read_dot(in);
        e.n = in.u();
    }
    for (auto n = in.count(4); n; --n) {
        auto& element = parts_.elements[std::size_t(in.u())];
        element.first = read_dot(in);
        element.second = std::uint32_t(in.u());
    }
    for (std::uint64_t n = in.count(1), next = 0; n; --n) {
        auto gap = in.u();
        if (gap >= parts_.size - next) return false;
        parts_.wide.push_back(std::uint32_t(next + gap));
        next += gap + 1;
    }
    return in.finished() && unit <= 1 && parts_.size <= size_max;
}

bool named_version::has_arrived(heads const& known) {
    auto& table = known.table();
    auto unknown = std::ranges::count(writers_, writers::none, &writer::slot);
    for (; unknown && slots_seen_ < table.size(); ++slots_seen_) {
        auto tag = tag_of_writer(table.id(slots_seen_));
        auto found = std::ranges::lower_bound(writers_, tag, {}, &writer::tag);
        if (found == writers_.end() || found->tag != tag || found->slot != writers::none) continue;
        found->slot = slots_seen_;
        --unknown;
    }
    auto is_here = [&](writer const& w) { return known.covers(table.id(w.slot), w.last_entry); };
    return !unknown && std::ranges::all_of(writers_, is_here);
}

version_parts named_version::parts() const {
    auto all = parts_;
    auto to_slot = [&](dot& d) { d = dot(writers_[d.slot()].slot, d.number()); };
    std::ranges::for_each(all.summary.through, to_slot);
    std::ranges::sort(all.summary.through);
    std::ranges::for_each(all.needs, to_slot);
    each_author(all, to_slot);
    return all;
}

} // namespace dunlin::web
