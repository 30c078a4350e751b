// File trust: marks in the data file that let the next run rely on it. Each has a fingerprint of the node and of the
// file's inode. So a copy or a restored file has no valid mark. A disk that is rolled back as a whole has.
#pragma once
#include "../../../crdt/causal/writer.hpp"
#include "../../store/store.hpp"
#include "file_content.hpp"

namespace dunlin {

class file_trust {
public:
    explicit file_trust(std::shared_ptr<store> const& file) : store_(file) {}

    /// `path` is empty for a simulated file.
    void opened(file_content const& found, node_id const& owner, std::string path);
    /// The file may have lost its last writes, or was written anew.
    void reopened();

    /// The run before this one, if the file had all votes of this node at the start.
    std::optional<std::uint32_t> sound_until() const { return sound_until_; }
    bool has_stopped_cleanly() const { return has_stopped_cleanly_; }

    void mark_sound(bool is);
    /// The file may have lost what was saved. This run sets no mark any more.
    void spoil();
    /// `run` is the number that the next start will find.
    void mark_clean_stop(std::uint32_t run);

private:
    std::shared_ptr<store> const& store_;
    node_id owner_{};
    std::string path_;
    std::optional<std::uint32_t> sound_until_;
    std::optional<bool> is_sound_; // empty while the file has no such row
    bool has_stopped_cleanly_ = false, is_spoilt_ = false;

    std::string fingerprint() const;
};

} // namespace dunlin
