#include "outbox.hpp"
#include "../../net/system/rare_path.hpp"

namespace dunlin::archiving {

using namespace std::chrono_literals;

void outbox::add(parcel next) {
    bytes_ += next.portions.size();
    all_.push_back(std::make_shared<kept_parcel>(kept_parcel{std::move(next)}));
    wake_.set();
}

void outbox::clear() {
    bytes_ = 0;
    previous_.clear();
    for (auto const& one : std::exchange(all_, {})) one->on_end(false);
}

void outbox::hurry() {
    is_hurried_ = true;
    next_segment_ = {};
    wake_.set();
}

void outbox::end_archived() {
    while (!all_.empty() && all_.front()->at == kept_parcel::stage::archived) {
        auto const ended = all_.front();
        all_.pop_front();
        bytes_ -= ended->portions.size();
        ended->on_end(true);
    }
}

/// As many as fit into a segment.
outbox::parcels outbox::waiting(std::size_t& bytes) const {
    parcels some;
    for (auto it = all_.begin(); it != all_.end() && bytes < parts_.limits().archive_file_bytes; ++it)
        if ((*it)->at == kept_parcel::stage::waiting) bytes += some.emplace_back(*it)->portions.size();
    return some;
}

// ---- siblings

std::optional<node_id> outbox::uploading_sibling() const {
    auto const& self = parts_.node.file.id();
    if (is_hurried_ || parts_.now() < alone_until_) return std::nullopt;
    for (auto const& [n, status] : parts_.peers.all())
        if (n < self && status.takes_uploads && status.generation_id == generation_.id() &&
            parts_.node.members.view().disks_of(std::array{n, self}) == 1)
            return n;
    return std::nullopt;
}

void outbox::pass_to(node_id const& sibling, std::shared_ptr<kept_parcel> const& one) {
    encoder question;
    question.u(generation_.id());
    question.i(one->earliest.count());
    question.raw(one->portions);
    one->at = kept_parcel::stage::at_sibling;
    parts_.peers.ask(sibling, topic::upload, question.view(), 2500ms,
                     [this, one](std::optional<std::string> const& answer) {
                         one->at = answer ? kept_parcel::stage::archived : kept_parcel::stage::waiting;
                         if (rare_path<"archive: a sibling has not uploaded">(!answer))
                             alone_until_ = parts_.now() + 10s;
                         end_archived();
                         wake_.set();
                     });
}

void outbox::take_from_sibling(bytes_view question, archive_peers::answerer const& answer) {
    decoder in(question);
    if (in.u() != generation_.id() || !generation_.base() || is_full() || is_hurried_) return answer(std::nullopt);
    milliseconds const earliest(in.i());
    auto const tell = [answer](bool is_archived) {
        answer(is_archived ? std::optional<std::string>("") : std::nullopt);
    };
    add({std::string(in.raw(in.left())), earliest, tell, true});
}

// ---- segments

void outbox::follow(std::string segment) {
    if (!previous_.empty()) return;
    previous_ = std::move(segment);
    generation_of_previous_ = generation_.id();
}

awaitable<void> outbox::upload(parcels some) {
    auto const under = *generation_.newest();
    segment_name name{under.generation, under.number, milliseconds::max(), segment_name::tag_of(parts_.node.file.id()),
                      parts_.node.context.seams.chance.next()};
    if (std::exchange(generation_of_previous_, under.id) != under.id) previous_.clear();
    std::string portions;
    for (auto const& one : some) {
        portions += one->portions;
        name.earliest = std::max(std::min(name.earliest, one->earliest), 0ms);
    }
    co_await parts_.files.create(name.text(), segment::bytes(previous_, portions));
    bool const counts = co_await generation_.is_newest(under.number);
    previous_ = name.text(); // not before, because the segment may have gone into an empty mount point
    if (rare_path<"archive: a mark has overtaken a segment">(!counts)) co_return void(next_segment_ = {});
    for (auto const& one : some) one->at = kept_parcel::stage::archived;
    on_segment(weight_of(portions.size()));
    end_archived();
}

awaitable<void> outbox::run() {
    for (nanoseconds pause = 1s;;) {
        std::size_t bytes = 0;
        auto some = waiting(bytes);
        if (some.empty() || !generation_.base() || !is_open_) {
            co_await wake_.wait();
            continue;
        }
        if (auto const sibling = uploading_sibling();
            sibling && std::ranges::none_of(some, &kept_parcel::is_of_sibling)) {
            for (auto const& one : some) pass_to(*sibling, one);
            problem_.clear();
            continue;
        }
        bool const is_large = bytes >= parts_.limits().archive_file_bytes && problem_.empty();
        if (auto const left = next_segment_ - parts_.now(); left > 0s && !is_large) {
            co_await wake_.wait(left);
            continue;
        }
        next_segment_ = parts_.now() + (is_hurried_ ? 0s : 1s);
        try {
            co_await upload(std::move(some));
            problem_.clear();
            pause = 1s;
        } catch (failure const& e) {
            problem_ = e.what();
            next_segment_ = parts_.now() + std::exchange(pause, std::min<nanoseconds>(2 * pause, 8s));
        }
    }
}

} // namespace dunlin::archiving
