// Body of a text: its sequence of code points. Private to the sources of texts.
#pragma once
#include "sequence/body.hpp"
#include "text.hpp"

namespace dunlin {

/// A snapshot or a loaded text may have only its content. So whatever needs ids must ask whole(), and hold the lock.
class text::body final : public sequence::shared_content, public sequence::body<sequence::code_points> {
public:
    /// Call it before each change.
    void changing() {
        if (frozen) frozen.reset();
        if (loops.is_lent()) hand_over();
        make_whole();
    }

private:
    void hand_over();
};

} // namespace dunlin
