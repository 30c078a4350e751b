#include "one_moment.hpp"
#include "space/space_body.hpp"

namespace dunlin {

one_moment::one_moment(space_body* in) : space_(in) {
    if (space_) space_->turns().hold_time();
}

one_moment::~one_moment() {
    if (space_) space_->turns().release_time();
}

} // namespace dunlin
