// Body of a text: its sequence of code points. Private to the sources of texts.
#pragma once
#include "sequence/body.hpp"
#include "text.hpp"

namespace dunlin {

class text::body final : public sequence::shared_content, public sequence::body<sequence::code_points> {
public:
    /// Call it before each change.
    void changing() {
        if (frozen) frozen.reset();
        if (loops.is_lent()) hand_over();
    }

private:
    void hand_over();
};

} // namespace dunlin
