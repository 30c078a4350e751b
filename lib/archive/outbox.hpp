// Outbox: keeps the portions that a node has collected until the archive has them.
//
// It writes at most one segment a second, unless they are large. Then it checks that the newest mark is the one in the
// name of the segment. Otherwise a base or a restore may have overlooked it, so it is written again or not at all.
// The nodes of one disk give their portions to the one with the least id.
// Threads  Used only on the executor of the node.
#pragma once
#include "generation.hpp"

namespace dunlin::archiving {

class outbox {
public:
    struct parcel {
        std::string portions{};
        milliseconds earliest = milliseconds::max();
        /// Called in the order of add(), with false if the parcel was given up.
        std::function<void(bool)> on_end{};
        bool is_of_sibling = false;
    };

    outbox(archive_parts parts, generation& current)
        : parts_(parts), generation_(current), wake_(parts.node.context, parts.tasks) {}

    /// Called after each segment, with its weight: its size, or what a request is worth if that is more.
    std::function<void(std::uint64_t)> on_segment;
    static std::uint64_t weight_of(std::size_t bytes) { return std::max<std::uint64_t>(bytes, 16 << 10); }

    void add(parcel next);
    /// For the question `upload` of a sibling.
    void take_from_sibling(bytes_view question, archive_peers::answerer const& answer);
    /// For another generation.
    void clear();
    /// From now on, it neither waits for more nor relies on a sibling.
    void hurry();
    void wake() { wake_.set(); }
    /// It uploads nothing before this call.
    void open() { is_open_ = true, wake_.set(); }
    /// Names the last segment of an earlier run, so that a restore notices if that is missing.
    void follow(std::string segment);
    awaitable<void> run();

    bool is_full() const { return bytes_ >= parts_.limits().archive_outbox_bytes; }
    /// Why the last upload has failed.
    std::string const& problem() const { return problem_; }

private:
    struct kept_parcel : parcel {
        enum class stage : std::uint8_t { waiting, at_sibling, archived } at = stage::waiting;
    };
    using parcels = std::vector<std::shared_ptr<kept_parcel>>;

    archive_parts const parts_;
    generation& generation_;
    wakeup wake_;
    std::deque<std::shared_ptr<kept_parcel>> all_;
    std::size_t bytes_ = 0;
    std::string previous_, problem_;
    std::uint64_t generation_of_previous_ = 0;
    nanoseconds next_segment_{}, alone_until_{};
    bool is_open_ = false, is_hurried_ = false;

    parcels waiting(std::size_t& bytes) const;
    std::optional<node_id> uploading_sibling() const;
    void pass_to(node_id const& sibling, std::shared_ptr<kept_parcel> const& one);
    awaitable<void> upload(parcels some);
    void end_archived();
};

} // namespace dunlin::archiving
