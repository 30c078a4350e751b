// Runs test vectors of Noise handshakes. It checks the bytes and payload of each message, and the hash. A flipped bit
// must be detected.
//
// A vector for an algorithm that dunlin does not have is skipped, and the report names the algorithm.
#include "report.hpp"
#include <boost/json.hpp>
#include <dunlin/net/link/noise.hpp>

namespace conformance {

namespace {
using namespace dunlin;
using boost::json::object;

std::string text_at(object const& o, std::string_view key) {
    auto found = o.if_contains(key);
    if (!found || !found->is_string()) throw differs("no text '" + std::string(key) + "'");
    return std::string(found->as_string());
}
int digit(char c) {
    if (c >= '0' && c <= '9') return c - '0';
    if (c >= 'a' && c <= 'f') return c - 'a' + 10;
    if (c >= 'A' && c <= 'F') return c - 'A' + 10;
    throw differs("not hexadecimal");
}
std::string unhex(std::string_view hex) {
    if (hex.size() % 2) throw differs("half a byte");
    std::string out;
    for (std::size_t i = 0; i < hex.size(); i += 2) out.push_back(char(digit(hex[i]) << 4 | digit(hex[i + 1])));
    return out;
}
std::string bytes_at(object const& o, std::string_view key) { return unhex(text_at(o, key)); }
template <std::size_t N> octets<N> octets_of(bytes_view bytes) {
    octets<N> out{};
    if (bytes.size() != N) throw differs(std::to_string(bytes.size()) + " bytes instead of " + std::to_string(N));
    std::copy(bytes.begin(), bytes.end(), out.begin());
    return out;
}
void must(bool holds, std::string const& what) {
    if (!holds) throw differs(what);
}

std::optional<key_pair> pair_at(object const& v, std::string const& name) {
    if (!v.contains(name)) return {};
    return make_key_pair(secret32(octets_of<32>(bytes_at(v, name))));
}

noise::handshake side_of(object const& v, noise::pattern const& p, noise::role r) {
    bool calls = r == noise::role::caller;
    std::string who = calls ? "init_" : "resp_";
    auto fresh = pair_at(v, who + "ephemeral");
    must(bool(fresh), "no ephemeral key");
    noise::keys k(*fresh);
    k.own = pair_at(v, who + "static");
    if (v.contains(who + "remote_static"))
        k.remote = octets_of<32>(bytes_at(v, who + "remote_static"));
    else if (auto other = pair_at(v, calls ? "resp_static" : "init_static");
             other && (calls ? p.answerer_known : p.caller_known))
        k.remote = other->public_key;
    must(p.name == "NN" || k.own, "no static key");
    must(!(calls ? p.answerer_known : p.caller_known) || k.remote, "no static key of the other");
    if (p.psk >= 0) {
        auto psks = v.if_contains(who + "psks");
        must(psks && psks->is_array() && psks->as_array().size() == 1 && psks->as_array()[0].is_string(),
             "not one psk");
        k.psk = secret32(octets_of<32>(unhex(std::string_view(psks->as_array()[0].as_string()))));
    }
    return noise::handshake(p, r, v.contains(who + "prologue") ? bytes_at(v, who + "prologue") : "", k);
}

/// The caller sends the messages with an even index, during and after the handshake. One bit of message `flipped` is
/// flipped. That message must then be refused. If it is not encrypted yet, a later message must fail instead.
void replay(object const& v, noise::pattern const& p, std::size_t flipped = ~std::size_t(0)) {
    auto caller = side_of(v, p, noise::role::caller), answerer = side_of(v, p, noise::role::answerer);
    std::optional<noise::ciphers> callers, answerers;
    auto found = v.if_contains("messages");
    must(found && found->is_array(), "no messages");
    auto& messages = found->as_array();
    for (std::size_t i = 0; i < messages.size(); ++i) {
        must(messages[i].is_object(), "no message");
        auto at = "message " + std::to_string(i) + ": ";
        auto payload = bytes_at(messages[i].as_object(), "payload"),
             wanted = bytes_at(messages[i].as_object(), "ciphertext");
        bool even = i % 2 == 0;
        std::string sent, got;
        auto turn_a_bit = [&] {
            if (i == flipped && !sent.empty()) sent[sent.size() / 2] = char(sent[sent.size() / 2] ^ 4);
        };
        if (!callers) {
            auto &from = even ? caller : answerer, &to = even ? answerer : caller;
            must(from.write(payload, sent), at + "cannot be written");
            must(sent == wanted, at + "other bytes");
            turn_a_bit();
            must(to.read(sent, got), at + "refused");
            must(got == payload, at + "another payload");
            if (!from.finished()) continue;
            if (v.contains("handshake_hash"))
                must(view_of(caller.hash()) == bytes_at(v, "handshake_hash"), "another hash");
            must(caller.hash() == answerer.hash(), "two hashes");
            callers = caller.split(), answerers = answerer.split();
        } else {
            auto &from = even ? *callers : *answerers, &to = even ? *answerers : *callers;
            sent = payload + std::string(tag_size, '\0');
            must(from.send.seal({}, sent) && sent == wanted, at + "other bytes");
            turn_a_bit();
            must(to.receive.open({}, sent), at + "refused");
            must(sent.substr(0, payload.size()) == payload, at + "another payload");
        }
    }
    must(bool(callers), "it ends before its handshake");
}

void noise_vector(object const& v) {
    auto name = text_at(v, "protocol_name");
    auto part = [&](std::size_t n) {
        std::size_t from = 0;
        for (; n && from != name.npos; --n)
            from = name.find('_', from) == name.npos ? name.npos : name.find('_', from) + 1;
        return from == name.npos ? std::string() : name.substr(from, name.find('_', from) - from);
    };
    if (part(0) != "Noise") throw differs("no Noise protocol: " + name);
    if (part(2) != "25519" || part(3) != "ChaChaPoly" || part(4) != "SHA256")
        throw not_here(part(2) + " " + part(3) + " " + part(4) + ": dunlin has 25519, ChaChaPoly and SHA256 only");
    auto p = noise::pattern_named(part(1));
    if (!p) throw not_here("pattern " + part(1) + ": dunlin has NN, KK, IK and XX with at most one psk");
    must(p->full_name() == name, "another name: " + p->full_name());
    replay(v, *p);
    auto count = v.at("messages").as_array().size();
    for (std::size_t n = 0; n < count; ++n) {
        bool noticed = false;
        try {
            replay(v, *p, n);
        } catch (differs const&) { noticed = true; }
        must(noticed, "message " + std::to_string(n) + " with a bit flipped passes");
    }
}
} // namespace

void noise_vectors(boost::json::array const& all, report& r) {
    for (std::size_t n = 0; n < all.size(); ++n)
        r.run("vector " + std::to_string(n), [&] {
            if (!all[n].is_object()) throw differs("no vector");
            noise_vector(all[n].as_object());
        });
}

} // namespace conformance
