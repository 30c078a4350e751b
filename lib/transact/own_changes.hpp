// Own changes: the changed copies of one class in a run, with an index of their old and new terms. So a query looks
// only at the copies that may concern it, and many queries do not take the square of the time.
// Cost  Nothing is indexed until a query asks. A term that a copy no longer has stays, which only adds a candidate.
#pragma once
#include "outlines.hpp"
#include "private_copy.hpp"

namespace dunlin::transacting {

class own_changes {
public:
    /// Call it before each change that the copy reports.
    void note(private_copy& one);
    std::vector<private_copy*> const& all() const { return all_; }
    /// All that may meet the outline, as they were read or as they are now.
    std::vector<private_copy*> candidates(class_terms const& terms, outline const& where);

private:
    std::vector<private_copy*> all_;
    boost::unordered_flat_map<private_copy const*, std::size_t> places_; // in all_
    std::set<std::size_t> stale_, without_terms_;
    std::set<std::tuple<std::uint32_t, std::string, std::size_t>> terms_;
    class_terms const* indexed_by_ = nullptr;

    void index(std::size_t place);
    bool find(outline const& where, std::size_t most, std::vector<std::size_t>& to) const;
};

} // namespace dunlin::transacting
