// Rehearsal: a C++ function cannot travel to a holder. So it runs on a copy of the object, and its changes travel
// as operations. These are tried on a second copy, and must give the same result there.
// Errors  What the function throws, or bad_call for a change that operations cannot repeat.
#pragma once
#include "../write_request.hpp"

namespace dunlin::service {

class rehearsal {
public:
    /// `snapshot` is empty for a new object. Call it again if the object has changed meanwhile.
    std::vector<operation> run(write_request const& r, bytes_view snapshot, std::int64_t now_ms);

private:
    std::string first_snapshot_;
    boost::json::value first_before_, first_after_;

    std::string emptied_field(struct_ops const& type, boost::json::value const& after) const;
    void require_kept_values(write_request const& r, boost::json::value const& after, std::int64_t now_ms) const;
};

} // namespace dunlin::service
