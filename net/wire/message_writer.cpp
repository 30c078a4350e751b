// Writes messages. message_reader.cpp reads them.
#include "message_kinds.hpp"
#include <algorithm>

namespace dunlin {
namespace {

void write_addresses(encoder& out, std::vector<std::string> const& list) {
    out.u(list.size());
    for (auto& a : list) out.bytes(a);
}

} // namespace

/// Writes the payload of each kind of message.
struct message_writer::fields {
    message_writer& link;
    encoder& out = link.payload_;

    void define(std::uint8_t kind, std::uint32_t number, auto&& value) {
        encoder body;
        body.u8(kind);
        body.u(number);
        value(body);
        link.definitions_.bytes(body.view());
    }
    void space(std::string_view name) {
        auto [number, is_new] = link.spaces_.number_of(name);
        if (is_new) define(message_kind::name_space, number, [&](encoder& e) { e.bytes(name); });
        out.u(number);
    }
    void writer(writer_id const& w) {
        auto [number, is_new] = link.writers_.number_of(w);
        if (is_new) define(message_kind::name_writer, number, [&](encoder& e) { write_writer(e, w); });
        out.u(number);
    }
    void in(std::string_view name, space_message const& content) {
        out.u8(message_kind::of(content));
        space(name);
        std::visit(*this, content);
    }
    void vector(id_vector const& v) {
        out.u(v.size());
        for (auto& x : v) {
            writer(x.writer);
            out.u(x.number);
        }
    }
    void series(dunlin::series const& x) {
        writer(x.writer);
        x.write_after_writer(out);
    }

    void operator()(word::digest const& w) {
        out.u64(w.heads);
        out.u64(w.durable);
        out.u8(w.synced);
    }
    void operator()(word::same const& w) {
        out.u64(w.durable);
        out.u8(w.synced);
    }
    void operator()(word::heads const& w) {
        out.u8(std::uint8_t(w.complete | w.reply << 1 | w.synced << 2 | w.whole << 3));
        out.u(w.list.size());
        for (auto& c : w.list) {
            writer(c.writer);
            out.u(c.number);
            out.u64(c.mark);
        }
        vector(w.durable);
    }
    void operator()(word::pull const& w) {
        out.u(w.ticket);
        vector(w.have);
        out.u(w.budget_bytes);
    }
    void operator()(word::range const& w) {
        out.u(w.ticket);
        vector(w.basis);
        out.u8(w.more);
        out.u(w.list.size());
        for (auto& x : w.list) series(x);
    }
    void operator()(word::push const& w) { series(w.series); }
    void operator()(word::durable const& w) { vector(w.vector); }
    void operator()(word::behind const& w) {
        out.u(w.ticket);
        vector(w.last_dropped);
    }
    void operator()(word::state_pull const& w) {
        out.u(w.token);
        out.bytes(w.cursor);
    }
    void operator()(word::state_chunk const& w) {
        out.u(w.token);
        out.u8(w.last);
        out.bytes(w.cursor);
        out.bytes(w.next);
        out.bytes(w.bytes);
    }
    void operator()(word::busy const& w) {
        out.u(w.ticket);
        out.u(std::uint64_t(w.retry_after.count()));
    }

    void operator()(word::ephemerals const& w) {
        out.u8(w.has_links);
        if (w.has_links) {
            out.u(w.links.size());
            for (auto& n : w.links) out.raw({reinterpret_cast<char const*>(n.data()), n.size()});
        }
        out.u(w.list.size());
        std::vector<std::string_view> types;
        for (auto& c : w.list) {
            auto t = std::size_t(std::find(types.begin(), types.end(), c.type) - types.begin());
            if (t == types.size()) {
                out.u(0);
                out.bytes(c.type);
                types.push_back(c.type);
            } else
                out.u(t + 1);
            out.bytes(c.key);
            out.u32(c.field);
            writer(c.writer);
            out.u(c.stamp);
            out.u8(std::uint8_t(c.held + 2 * !c.below.empty()));
            if (!c.below.empty()) out.bytes(c.below);
            if (c.held) out.bytes(c.value);
        }
    }

    void operator()(word::closed const& w) {
        out.u(w.closing);
        out.u64(w.mark);
        out.u64(w.origin);
        out.u8(w.outdated);
    }
    void operator()(word::progress const& w) {
        out.u8(w.reply);
        writer(w.writer);
        out.u(w.last);
        out.u(w.closing);
        vector(w.saved);
    }
    void operator()(word::compare const& w) {
        out.u(w.ticket);
        out.u8(std::uint8_t(w.wants_names | w.is_hurried << 1));
        out.u(w.from);
        out.u(w.last);
        out.u64(w.closings);
        vector(w.vector);
    }
    void operator()(word::compared const& w) {
        out.u(w.ticket);
        out.u8(std::uint8_t(w.status));
        out.u(std::uint64_t(w.pause.count()));
        out.u(w.last);
        out.u64(w.sum);
        vector(w.vector);
        out.u(w.objects.size());
        for (auto& o : w.objects) {
            out.bytes(o.type);
            out.bytes(o.key);
            out.u64(o.digest);
        }
    }
    void operator()(word::hurry const& w) {
        writer(w.entry.writer);
        out.u(w.entry.number);
    }
    void operator()(word::keep const& w) {
        out.u64(w.ticket);
        out.u(w.closing);
        vector(w.vector);
    }
    void operator()(word::kept const& w) { out.u64(w.ticket); }
    void operator()(word::ask const& w) {
        out.u64(w.ticket);
        out.u(w.flags);
        out.u(w.closing);
        vector(w.vector);
    }
    void operator()(word::answer const& w) {
        out.u64(w.ticket);
        out.u(w.flags);
        writer(w.writer);
        out.u(w.closing);
        vector(w.vector);
    }
    void operator()(word::call const& w) { out.bytes(w.bytes); }
    void operator()(word::reply const& w) { out.bytes(w.bytes); }
    void operator()(word::archive const& w) { out.u8(w.has_more), out.bytes(w.bytes); }
    void operator()(word::slice const& w) {
        out.u(w.ticket);
        out.u64(w.hash);
        out.u(w.size);
        out.u(w.offset);
        out.bytes(w.bytes);
    }

    void operator()(in_space const& w) { in(w.space, w.content); }
    void operator()(word::ping const& w) {
        out.u8(message_kind::ping);
        out.u(w.token);
    }
    void operator()(word::pong const& w) {
        out.u8(message_kind::pong);
        out.u(w.token);
    }
    void operator()(word::close const& w) {
        out.u8(message_kind::close);
        out.u8(std::uint8_t(w.reason));
        out.bytes(w.text);
    }
    void operator()(word::peers const& w) {
        out.u8(message_kind::peers);
        out.u(w.list.size());
        for (auto& p : w.list) {
            out.raw({reinterpret_cast<char const*>(p.node.data()), 16});
            out.bytes(p.name);
            write_addresses(out, p.addresses);
        }
    }
    void operator()(word::tool_request const& w) {
        out.u8(message_kind::tool_request);
        out.u(w.id);
        out.bytes(w.text);
    }
    void operator()(word::tool_answer const& w) {
        out.u8(message_kind::tool_answer);
        out.u(w.id);
        out.bytes(w.json);
    }
    void operator()(word::holds const& w) {
        out.u8(message_kind::holds);
        out.bytes(w.space);
        out.u8(w.here);
    }
};

void message_writer::write(std::string_view space, space_message const& content, encoder& frame) {
    payload_.clear();
    definitions_.clear();
    fields{*this}.in(space, content);
    frame.raw(definitions_.view());
    frame.bytes(payload_.view());
}

void message_writer::write(message const& content, encoder& frame) {
    payload_.clear();
    definitions_.clear();
    std::visit(fields{*this}, content);
    frame.raw(definitions_.view());
    frame.bytes(payload_.view());
}

std::string hello::write() const {
    encoder out;
    out.u8(tool);
    out.bytes(name);
    write_addresses(out, addresses);
    out.bytes(keys);
    out.u8(tells_affiliation);
    return out.take();
}

} // namespace dunlin
