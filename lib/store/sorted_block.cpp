#include "sorted_block.hpp"
#include <algorithm>
#include <utility>

namespace dunlin {

std::size_t common_beginning(bytes_view a, bytes_view b) {
    return std::size_t(std::ranges::mismatch(a, b).in1 - a.begin());
}

block_reader::block_reader(bytes_view block, bytes_view changes, key_span const& span) : in_(block), span_(span) {
    for (decoder in(changes); !in.done();)
        if (auto const one = key_change::read(in); in.ok() && one.key >= span.least && !span.ends_before(one.key))
            changes_.push_back(one);
    // A later change lies at a higher address.
    std::ranges::sort(changes_, [](key_change const& a, key_change const& b) {
        auto const order = a.key <=> b.key;
        return order != 0 ? order > 0 : a.key.data() > b.key.data();
    });
    changes_.erase(std::ranges::unique(changes_, {}, &key_change::key).begin(), changes_.end());
    skip_to(span.least);
}

void block_reader::read_stored() {
    auto const* const begin = in_.position();
    auto const shared = in_.u();
    auto const rest = in_.bytes();
    stored_number_ = in_.u();
    has_stored_ = in_.ok() && shared <= stored_key_.size();
    if (!has_stored_) return;
    if (room_.size() < shared + rest.size()) room_.resize(2 * (shared + rest.size()));
    std::ranges::copy(rest, room_.data() + shared);
    stored_key_ = {room_.data(), shared + rest.size()};
    stored_bytes_ = {begin, in_.position()};
}

/// Most entries are passed without their keys: if an entry shares more with the one before than that one shares with
/// `least`, then it is too small as well.
void block_reader::skip_to(bytes_view least) {
    std::size_t matched = 0;
    for (auto ahead = in_; !ahead.done(); in_ = ahead) {
        auto const shared = ahead.u();
        auto const rest = ahead.bytes();
        ahead.u();
        if (shared > matched) continue;
        auto const wanted = least.substr(shared);
        auto const more = common_beginning(rest, wanted);
        if (more == wanted.size() || (more < rest.size() && std::uint8_t(rest[more]) > std::uint8_t(wanted[more])))
            break;
        matched = shared + more;
    }
    room_ = least.substr(0, matched);
    stored_key_ = room_;
    read_stored();
}

bool block_reader::next() {
    bool follows_stored = std::exchange(was_stored_, false);
    if (follows_stored) read_stored();
    for (; !changes_.empty(); follows_stored = false) {
        auto const order = has_stored_ ? changes_.back().key <=> stored_key_ : std::strong_ordering::less;
        if (order > 0) break;
        auto const change = changes_.back();
        changes_.pop_back();
        if (order == 0) read_stored();
        if (!change.number) continue;
        key_ = change.key;
        number_ = *change.number;
        unchanged_ = {};
        return true;
    }
    key_ = stored_key_;
    number_ = stored_number_;
    unchanged_ = follows_stored ? stored_bytes_ : bytes_view();
    return was_stored_ = has_stored_ && !span_.ends_before(key_);
}

void block_writer::add(bytes_view key, std::uint64_t number) {
    auto const shared = common_beginning(last_, key);
    out_.u(shared);
    out_.bytes(key.substr(shared));
    out_.u(number);
    last_ = key;
}

void block_writer::add_all(block_reader& from) {
    while (from.next()) {
        if (from.unchanged().empty()) {
            add(from.key(), from.number());
        } else {
            out_.raw(from.unchanged());
            last_ = from.key();
        }
    }
}

bytes_view block_writer::fence_before(bytes_view key) const { return key.substr(0, common_beginning(last_, key) + 1); }

} // namespace dunlin
