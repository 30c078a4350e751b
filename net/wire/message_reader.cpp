// Reads messages. message_writer.cpp writes them.
#include "../../crdt/causal/dot.hpp"
#include "message_kinds.hpp"
#include <cstring>

namespace dunlin {
namespace {

std::string text_of(decoder& in, std::size_t most) { return std::string(in.bytes(most)); }

bool flag_of(decoder& in) {
    auto b = in.u8();
    if (b > 1) in.fail();
    return b == 1;
}

std::vector<std::string> read_addresses(decoder& in) {
    std::vector<std::string> list;
    auto n = in.count(1);
    if (n > wire_bounds::addresses_max) return in.fail(), list;
    for (; n-- && in.ok();) list.push_back(text_of(in, wire_bounds::address_max));
    return list;
}

} // namespace

/// Reads the payload of each kind of message.
struct message_reader::fields {
    message_reader& link;
    decoder& in;
    bool undefined = false; // a number was used that was never defined

    writer_id writer() {
        if (auto w = link.writers_.find(in.u())) return *w;
        in.fail();
        undefined = true;
        return writer_id();
    }
    id_vector vector() {
        id_vector v;
        auto n = in.count(2);
        if (n > wire_bounds::vector_max) return in.fail(), v;
        v.reserve(n);
        for (; n-- && in.ok();) {
            writer_number x;
            x.writer = writer();
            x.number = in.u();
            if (!x.number || x.number > dot::number_max || (!v.empty() && !(v.back().writer < x.writer))) in.fail();
            v.push_back(x);
        }
        return v;
    }
    void series(dunlin::series& x) {
        x.writer = writer();
        if (in.ok()) (void)x.read_after_writer(in);
    }

    void get(word::digest& w) {
        w.heads = in.u64();
        w.durable = in.u64();
        w.synced = flag_of(in);
    }
    void get(word::same& w) {
        w.durable = in.u64();
        w.synced = flag_of(in);
    }
    void get(word::heads& w) {
        auto flags = in.u8();
        if (flags > 15) in.fail();
        w.complete = flags & 1;
        w.reply = flags & 2;
        w.synced = flags & 4;
        w.whole = flags & 8;
        auto n = in.count(10);
        if (n > wire_bounds::vector_max) return in.fail();
        w.list.reserve(n);
        for (; n-- && in.ok();) {
            word::claim c;
            c.writer = writer();
            c.number = in.u();
            c.mark = in.u64();
            if (!c.number || c.number > dot::number_max) in.fail();
            if (!w.list.empty() && !(w.list.back().writer < c.writer)) in.fail();
            w.list.push_back(c);
        }
        w.durable = vector();
    }
    void get(word::pull& w) {
        w.ticket = in.u();
        w.have = vector();
        w.budget_bytes = in.u();
    }
    void get(word::range& w) {
        w.ticket = in.u();
        w.basis = vector();
        w.more = flag_of(in);
        auto n = in.count(7);
        if (n > wire_bounds::series_max) return in.fail();
        for (; n-- && in.ok();) series(w.list.emplace_back());
    }
    void get(word::push& w) { series(w.series); }
    void get(word::durable& w) { w.vector = vector(); }
    void get(word::behind& w) {
        w.ticket = in.u();
        w.last_dropped = vector();
    }
    void get(word::state_pull& w) {
        w.token = in.u();
        w.cursor = text_of(in, wire_bounds::cursor_max);
    }
    void get(word::state_chunk& w) {
        w.token = in.u();
        w.last = flag_of(in);
        w.cursor = text_of(in, wire_bounds::cursor_max);
        w.next = text_of(in, wire_bounds::cursor_max);
        w.bytes = text_of(in, wire_bounds::chunk_max);
    }
    void get(word::busy& w) {
        w.ticket = in.u();
        auto ms = in.u();
        if (ms > 3'600'000) in.fail();
        w.retry_after = std::chrono::milliseconds(in.ok() ? ms : 0);
    }
    /// Each value begins with a number k for its object type. 0 means that the type's name follows. Any other k stands
    /// for the k-th type name in this message.
    void get(word::ephemerals& w) {
        if ((w.has_links = flag_of(in))) {
            auto n = in.count(16);
            if (n > wire_bounds::ephemeral_links_max) return in.fail();
            for (; n-- && in.ok();) {
                auto id = in.raw(16);
                if (id.size() != 16) return in.fail();
                auto& one = w.links.emplace_back();
                std::memcpy(one.data(), id.data(), 16);
                if (w.links.size() > 1 && !(w.links[w.links.size() - 2] < one)) in.fail();
            }
        }
        auto n = in.count(11);
        if (n > wire_bounds::ephemerals_max) return in.fail();
        std::vector<std::size_t> types; // for each type, the index of the value that first named it
        for (; n-- && in.ok();) {
            auto& c = w.list.emplace_back();
            auto t = in.u();
            if (t > types.size()) return in.fail();
            if (t == 0) {
                types.push_back(w.list.size() - 1);
                c.type = text_of(in, wire_bounds::name_max);
            } else
                c.type = w.list[types[t - 1]].type;
            c.key = text_of(in, wire_bounds::name_max);
            c.field = in.u32();
            c.writer = writer();
            c.stamp = in.u();
            auto is = in.u8();
            c.held = is & 1;
            if (is & 2) c.below = text_of(in, wire_bounds::ephemeral_path_max);
            if (c.held) c.value = text_of(in, wire_bounds::ephemeral_value_max);
            if (is > 3 || c.type.empty() || c.key.empty() || (is && !c.field) || bool(is & 2) == c.below.empty())
                in.fail();
        }
    }
    void get(word::closed& w) {
        w.closing = in.u();
        w.mark = in.u64();
        w.origin = in.u64();
        w.outdated = flag_of(in);
    }
    void get(word::progress& w) {
        w.reply = flag_of(in);
        w.writer = writer();
        w.last = in.u();
        w.closing = in.u();
        w.saved = vector();
    }
    void get(word::compare& w) {
        w.ticket = in.u();
        auto flags = in.u8();
        w.wants_names = flags & 1;
        w.is_hurried = flags & 2;
        w.from = in.u();
        w.last = in.u();
        if (flags > 3 || w.from > w.last || w.last > wire_bounds::hash_max) in.fail();
        w.closings = in.u64();
        w.vector = vector();
    }
    void get(word::compared& w) {
        w.ticket = in.u();
        auto status = in.u8();
        auto ms = in.u();
        w.last = in.u();
        if (status > std::uint8_t(word::page_status::not_level) || ms > std::uint64_t(wire_bounds::pause_max.count()) ||
            w.last > wire_bounds::hash_max)
            return in.fail();
        w.status = word::page_status(status);
        w.pause = std::chrono::milliseconds(ms);
        w.sum = in.u64();
        w.vector = vector();
        auto n = in.count(12);
        if (n > wire_bounds::digests_max) return in.fail();
        for (; n-- && in.ok();) {
            auto& o = w.objects.emplace_back();
            o.type = text_of(in, wire_bounds::name_max);
            o.key = text_of(in, wire_bounds::name_max);
            o.digest = in.u64();
            if (o.type.empty() || o.key.empty()) in.fail();
        }
    }
    void get(word::hurry& w) {
        w.entry.writer = writer();
        w.entry.number = in.u();
        if (!w.entry.number || w.entry.number > dot::number_max) in.fail();
    }
    void get(word::keep& w) {
        w.ticket = in.u64();
        w.closing = in.u();
        w.vector = vector();
    }
    void get(word::kept& w) { w.ticket = in.u64(); }
    void get(word::ask& w) {
        w.ticket = in.u64();
        w.flags = in.u();
        w.closing = in.u();
        w.vector = vector();
    }
    void get(word::answer& w) {
        w.ticket = in.u64();
        w.flags = in.u();
        w.writer = writer();
        w.closing = in.u();
        w.vector = vector();
    }
    void get(word::call& w) { w.bytes = text_of(in, wire_bounds::chunk_max); }
    void get(word::reply& w) { w.bytes = text_of(in, wire_bounds::chunk_max); }
    void get(word::archive& w) { w = {flag_of(in), text_of(in, wire_bounds::chunk_max)}; }
    void get(word::slice& w) { w = {in.u(), in.u64(), in.u(), in.u(), text_of(in, wire_bounds::chunk_max)}; }
    void get(word::ping& w) { w.token = in.u(); }
    void get(word::pong& w) { w.token = in.u(); }
    void get(word::close& w) {
        auto r = in.u8();
        if (r > std::uint8_t(word::reason::removed)) r = std::uint8_t(word::reason::refused);
        w.reason = word::reason(r);
        w.text = text_of(in, wire_bounds::name_max);
    }
    void get(word::peers& w) {
        auto n = in.count(18);
        if (n > wire_bounds::peers_max) return in.fail();
        for (; n-- && in.ok();) {
            auto& p = w.list.emplace_back();
            auto id = in.raw(16);
            if (id.size() == 16) std::memcpy(p.node.data(), id.data(), 16);
            p.name = text_of(in, wire_bounds::name_max);
            p.addresses = read_addresses(in);
        }
    }
    void get(word::tool_request& w) {
        w.id = in.u();
        w.text = text_of(in, wire_bounds::text_max);
    }
    void get(word::tool_answer& w) {
        w.id = in.u();
        w.json = text_of(in, wire_bounds::json_max);
    }
    void get(word::holds& w) {
        w.space = text_of(in, wire_bounds::name_max);
        w.here = flag_of(in);
        if (w.space.empty()) in.fail();
    }

    template <std::size_t... I> void get_space(space_message& content, std::size_t index, std::index_sequence<I...>) {
        ((index == I ? get(content.emplace<I>()) : void()), ...);
    }
    void get(in_space& w, std::uint8_t k) {
        auto name = link.spaces_.find(in.u());
        if (!name) {
            in.fail();
            return void(undefined = true);
        }
        w.space = *name;
        get_space(w.content, message_kind::index_of(k), std::make_index_sequence<std::variant_size_v<space_message>>());
    }

    void name_space() {
        auto number = in.u();
        auto name = text_of(in, wire_bounds::name_max);
        if (name.empty() || !in.finished() || !link.spaces_.define(number, std::move(name))) in.fail();
    }
    void name_writer() {
        auto number = in.u();
        auto w = read_writer(in);
        if (!in.finished() || !link.writers_.define(number, w)) in.fail();
    }

    enum class outcome { content, defined, unknown };
    outcome read(std::uint8_t k, message& content) {
        if (message_kind::is_in_space(k)) {
            get(content.emplace<in_space>(), k);
            return outcome::content;
        }
        switch (k) {
        case message_kind::name_space:
            name_space();
            return outcome::defined;
        case message_kind::name_writer:
            name_writer();
            return outcome::defined;
        case message_kind::ping:
            get(content.emplace<word::ping>());
            return outcome::content;
        case message_kind::pong:
            get(content.emplace<word::pong>());
            return outcome::content;
        case message_kind::close:
            get(content.emplace<word::close>());
            return outcome::content;
        case message_kind::peers:
            get(content.emplace<word::peers>());
            return outcome::content;
        case message_kind::tool_request:
            get(content.emplace<word::tool_request>());
            return outcome::content;
        case message_kind::tool_answer:
            get(content.emplace<word::tool_answer>());
            return outcome::content;
        case message_kind::holds:
            get(content.emplace<word::holds>());
            return outcome::content;
        }
        return outcome::unknown;
    }
};

bool message_reader::read(decoder& frame, message& content, refusal& why) {
    using fault = refusal::fault;
    while (!frame.done()) {
        auto bytes = frame.bytes();
        if (!frame.ok() || bytes.empty()) {
            why = {fault::malformed, 0};
            return false;
        }
        decoder in(bytes);
        auto k = in.u8();
        fields r{*this, in};
        auto outcome = r.read(k, content);
        if (outcome == fields::outcome::unknown) {
            why = {fault::unknown_kind, k};
            return false;
        }
        if (r.undefined) {
            why = {fault::unknown_number, k};
            return false;
        }
        if (!in.finished()) {
            why = {fault::malformed, k};
            return false;
        }
        if (outcome == fields::outcome::content) return true;
    }
    if (!frame.ok()) why = {fault::malformed, 0};
    return false;
}

std::string refusal::text() const {
    switch (what) {
    case fault::none:
        return "no fault";
    case fault::malformed:
        return "a malformed message of kind " + std::to_string(kind);
    case fault::unknown_kind:
        return "an unknown message kind " + std::to_string(kind) + "; the peer may run a newer version";
    case fault::unknown_number:
        return "a message of kind " + std::to_string(kind) + " that uses a number that the peer never defined";
    case fault::oversized:
        return "a message that exceeds its size limit";
    }
    return "unknown";
}

void hello::read_beginning(decoder& in) {
    tool = flag_of(in);
    name = text_of(in, wire_bounds::name_max);
    addresses = read_addresses(in);
}

bool hello::read(bytes_view bytes) {
    decoder in(bytes);
    read_beginning(in);
    keys = in.bytes(wire_bounds::key_ids_max);
    tells_affiliation = flag_of(in);
    return in.finished() && keys.size() % 4 == 0;
}

} // namespace dunlin
