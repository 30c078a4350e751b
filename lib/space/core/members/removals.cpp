#include "removals.hpp"
#include <algorithm>

namespace dunlin {

std::vector<node_id> removals::all() const {
    std::vector<node_id> list;
    for (auto& [n, r] : all_) list.push_back(n);
    return list;
}

/// Usually only the heir of `n` writes the record that completes the removal. But the heir may itself be removed before
/// the other nodes receive that record. Then the heir's own heir writes a second record, which is the one that counts.
std::optional<node_id> removals::ended_by(node_id const& n) const {
    auto it = all_.find(n);
    if (it == all_.end() || it->second.ends.empty()) return {};
    auto& ends = it->second.ends;
    if (ends.size() == 1) return ends.begin()->first;
    std::optional<node_id> last;
    auto heir = it->second.heir;
    for (std::size_t k = 0; k <= ends.size(); ++k) {
        if (ends.contains(heir)) last = heir;
        auto next = all_.find(heir);
        if (next == all_.end() || next->second.ends.empty()) break;
        heir = next->second.ends.rbegin()->first;
    }
    return last ? last : ends.rbegin()->first;
}

/// The heir of `n`, or the node that has inherited from that heir. Returns nothing while the removal of an heir is
/// incomplete.
std::optional<node_id> removals::present_heir(node_id n) const {
    auto it = all_.find(n);
    for (std::size_t k = 0; it != all_.end() && k <= all_.size(); ++k) {
        auto after = k ? ended_by(n) : std::optional(it->second.heir);
        if (!after) return {};
        n = *after;
        it = all_.find(n);
    }
    return n;
}

removals::step removals::next(node_id const& n, node_id const& self, std::set<node_id> const& roster) const {
    auto it = all_.find(n);
    if (it == all_.end() || contains(self) || !roster.contains(self) || !it->second.ends.empty()) return step::none;
    auto& answers = it->second.answers;
    auto mine = answers.find(self);
    if (mine == answers.end()) return step::know;
    bool all_know = true, all_told = true;
    for (auto& other : roster) {
        auto of = answers.find(other);
        all_know = all_know && of != answers.end();
        all_told = all_told && of != answers.end() && of->second.starts_with(told);
    }
    if (!all_know) return step::none;
    if (!mine->second.starts_with(told)) return step::tell;
    if (!all_told) return step::none;
    // Two nodes that have removed each other can be each other's heirs. Then no heir is left to complete the removal,
    // so the node with the smallest id in the roster completes it.
    std::set<node_id> passed{n};
    auto heir = it->second.heir;
    while (contains(heir) && !ended_by(heir)) {
        if (!passed.insert(heir).second) return self == *roster.begin() ? step::end : step::none;
        heir = all_.at(heir).heir;
    }
    return present_heir(n) == self ? step::end : step::none;
}

std::vector<node_id> removals::missing(node_id const& n, std::set<node_id> const& roster) const {
    std::vector<node_id> list;
    auto it = all_.find(n);
    if (it == all_.end() || !it->second.ends.empty()) return list;
    auto& answers = it->second.answers;
    bool all_know = std::all_of(roster.begin(), roster.end(), [&](auto& o) { return answers.contains(o); });
    for (auto& other : roster) {
        auto of = answers.find(other);
        if (of == answers.end() || (all_know && !of->second.starts_with(told))) list.push_back(other);
    }
    if (list.empty())
        if (auto heir = present_heir(n)) list.push_back(*heir);
    return list;
}

bool removals::has_told(node_id const& n, node_id const& by) const {
    auto it = all_.find(n);
    if (it == all_.end()) return false;
    auto mine = it->second.answers.find(by);
    return mine != it->second.answers.end() && mine->second.starts_with(told);
}

node_holdings removals::has_been_told(node_id const& n) const {
    node_holdings sum;
    if (auto it = all_.find(n); it != all_.end())
        for (auto& [by, text] : it->second.answers)
            if (text.starts_with(told)) join(sum, read_holdings(n, bytes_view(text).substr(1)));
    return sum;
}

node_holdings removals::end(node_id const& n) const {
    auto by = ended_by(n);
    return by ? read_holdings(n, all_.at(n).ends.at(*by)) : node_holdings();
}

std::string removals::write(node_holdings const& h) {
    encoder out;
    out.u(h.size());
    for (auto& [space, runs] : h) {
        out.bytes(space);
        out.u(runs.size());
        for (auto& x : runs) {
            out.u(x.writer.run);
            out.u(x.writer.nonce);
            out.u(x.number);
        }
    }
    return out.take();
}

node_holdings removals::read_holdings(node_id const& n, bytes_view bytes) {
    node_holdings h;
    decoder in(bytes);
    for (auto spaces = in.count(2); spaces && in.ok(); --spaces) {
        std::string space(in.bytes());
        id_vector runs;
        for (auto m = in.count(3); m && in.ok(); --m) {
            writer_number x;
            x.writer.node = n;
            x.writer.run = std::uint32_t(in.u());
            x.writer.nonce = std::uint32_t(in.u());
            x.number = in.u();
            runs.push_back(x);
        }
        if (in.ok()) h[space] = std::move(runs);
    }
    return h;
}

void join(node_holdings& to, node_holdings const& more) {
    for (auto& [space, runs] : more)
        for (auto& x : runs) {
            auto& here = to[space];
            auto it = std::find_if(here.begin(), here.end(), [&](auto& y) { return y.writer == x.writer; });
            if (it == here.end())
                here.push_back(x);
            else
                it->number = std::max(it->number, x.number);
        }
}

bool covers(node_holdings const& all, node_holdings const& some) {
    for (auto& [space, runs] : some)
        for (auto& x : runs) {
            auto it = all.find(space);
            bool is = it != all.end() && std::any_of(it->second.begin(), it->second.end(), [&](auto& y) {
                          return y.writer == x.writer && y.number >= x.number;
                      });
            if (!is) return false;
        }
    return true;
}

} // namespace dunlin
