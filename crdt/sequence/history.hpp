// History: lets a body have only what it shows, and keep the rest aside until somebody needs it. Only body.cpp
// includes this.
//
// Markers stay for ever, so most of an old sequence is history, which few readers need. A snapshot gets an immutable
// copy of it, which shares all unchanged parts with the copy before. A loaded body keeps the bytes of its state.
//
// Cost    The first copy is O(n). A later one copies the leaves that have changed, and is O(1) for each author.
#pragma once
#include "body.hpp"
#include "nodes.hpp"
#include "shared_log.hpp"
#include "state.hpp"

namespace dunlin::sequence {

/// All that a state has, except for the content.
struct history {
    struct inserted {
        dot first;
        std::uint32_t end = 0, common = 0;
        shared_log<insertion> insertions;
        shared_log<batch> batches;
    };
    struct erased {
        std::uint32_t slot;
        shared_log<erasure> obsolete{}, fresh{};
    };
    std::shared_ptr<frozen_spans const> spans;
    std::vector<inserted> authors;
    std::vector<erased> erasers;

    std::size_t heap_bytes() const {
        auto bytes = sizeof *this + spans->heap_bytes;
        for (auto const& a : authors) bytes += sizeof a + a.insertions.heap_bytes() + a.batches.heap_bytes();
        for (auto const& e : erasers) bytes += sizeof e + e.obsolete.heap_bytes() + e.fresh.heap_bytes();
        return bytes;
    }
};

template <class C> std::shared_ptr<history const> body<C>::frozen_history() const {
    auto& last = caches().frozen;
    auto const now = last ? std::make_shared<history>(*last) : std::make_shared<history>();
    now->spans = tree_.frozen();
    now->authors.resize(authors_.size());
    for (auto to = now->authors.begin(); auto const& a : authors_) {
        std::tie(to->first, to->end, to->common) = std::tie(a.first, a.end, a.common);
        to->insertions.update(a.insertions);
        (to++)->batches.update(a.batches);
    }
    for (auto to = now->erasers.begin(); auto const& e : erasers_) {
        if (to == now->erasers.end() || to->slot != e.slot) to = now->erasers.insert(to, {e.slot});
        to->obsolete.update(e.obsolete);
        (to++)->fresh.update(e.fresh);
    }
    return last = now;
}

template <class C> std::vector<typename C::piece> body<C>::all_content() const {
    std::vector<piece> all;
    all.reserve(tree_.total().utf8());
    tree_.each_with_content([&](auto const& l) { all.insert(all.end(), l.content.begin(), l.content.end()); });
    return all;
}

static void append_span(std::vector<span>& all, span const& next) {
    if (!all.empty() && all.back().continues(next))
        all.back().length += next.length;
    else
        all.push_back(next);
}

template <class C> void body<C>::build(std::vector<span> const& spans, std::span<piece const> content) {
    typename tree::builder leaves(tree_);
    for (auto const& s : spans) {
        auto const pieces = s.is_shown() ? C::pieces(content.data(), std::uint32_t(content.size()), s.length) : 0;
        leaves.add(s, content.data(), pieces);
        content = content.subspan(pieces);
    }
}

template <class C> void body<C>::build_without_ids(std::span<piece const> content) {
    auto const pieces = std::uint32_t(content.size());
    if (pieces == 0) return;
    span const all({0, 0}, C::measure(content.data(), pieces).units, state::shown, false);
    typename tree::builder(tree_).add(all, content.data(), pieces);
}

template <class C> void body<C>::copy_for_reading(body const& of, bool with_ids) {
    aside_ = std::make_unique<aside>();
    aside_->frozen = of.aside_ ? of.aside_->frozen : of.frozen_history();
    if (of.aside_) aside_->unread = of.aside_->unread;
    if (!with_ids) return build_without_ids(of.all_content());
    authors_.reserve(of.authors_.size());
    for (auto const& a : of.authors_) {
        authors_.emplace_back().first = a.first;
        authors_.back().end = a.end;
    }
    std::vector<span> spans;
    of.tree_.each_with_content([&](auto const& l) {
        for (auto const& s : l.spans)
            if (s.is_shown()) append_span(spans, s);
    });
    build(spans, of.all_content());
}

template <class C> void body<C>::decode_content(dunlin::state_reader& l, std::span<piece const> content) {
    build_without_ids(content);
    aside_ = std::make_unique<aside>();
    aside_->unread = unread_state::rest_of(l);
}

template <class C> body<C>& body<C>::restored() const {
    if (aside_->whole) return *aside_->whole;
    auto all = std::make_unique<body>();
    if (aside_->unread) {
        aside_->unread->read([&](dunlin::state_reader& l) { all->decode(l); });
    } else {
        auto const& from = *aside_->frozen;
        for (auto const& a : from.authors)
            all->authors_.push_back({a.first, a.end, a.common, 0, 0, a.insertions.items(), a.batches.items()});
        for (auto const& e : from.erasers) all->erasers_.push_back({e.slot, e.obsolete.items(), e.fresh.items()});
        std::vector<span> spans;
        from.spans->each([&](span const& s) { append_span(spans, s); });
        all->build(spans, all_content());
    }
    return *(aside_->whole = std::move(all));
}

template <class C> void body<C>::become_whole() {
    require(aside_->unread != nullptr, "a copy of a sequence can only be read");
    *this = body(std::move(restored()));
}

} // namespace dunlin::sequence
