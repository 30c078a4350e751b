#include "file_trust.hpp"
#include "../../../net/system/platform.hpp"
#include <sys/stat.h>

namespace dunlin {

/// The number of the device may change with each boot. That of an inode may be used again, so its time of birth counts.
std::string file_trust::fingerprint() const {
    std::string owner(view_of(owner_));
    if (path_.empty()) return owner;
    encoder out;
    if (struct stat s{}; ::stat(path_.c_str(), &s) == 0) out.u(s.st_ino);
    if (auto const born = platform::birth_time(path_)) {
        out.u(std::uint64_t(born->tv_sec));
        out.u(std::uint64_t(born->tv_nsec));
    }
    return owner + out.take();
}

void file_trust::opened(file_content const& found, node_id const& owner, std::string path) {
    owner_ = owner;
    path_ = std::move(path);
    auto const own = fingerprint();
    has_stopped_cleanly_ = found.damage.empty() && found.clean_stop == own + std::to_string(found.run);
    if (found.sound_votes != own) return;
    is_sound_ = true;
    if (found.damage.empty())
        sound_until_ = found.run;
    else
        mark_sound(false);
}

void file_trust::reopened() {
    if (auto const is = std::exchange(is_sound_, std::nullopt)) mark_sound(*is);
}

void file_trust::mark_sound(bool is) {
    is = is && !is_spoilt_;
    if (store_ && std::exchange(is_sound_, is) != is)
        store_->write(meta_write{meta_sound_votes, is ? fingerprint() : std::string(), is});
}

void file_trust::spoil() {
    is_spoilt_ = true;
    reopened();
}

void file_trust::mark_clean_stop(std::uint32_t run) {
    if (store_ && !is_spoilt_ && store_->state() == store_state::open)
        store_->write(meta_write{meta_clean_stop, fingerprint() + std::to_string(run)});
}

} // namespace dunlin
