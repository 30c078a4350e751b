// Transactional: a member by which only transactions can change its object (lib/transaction.hpp).
//
//   struct account {
//       dunlin::latest<std::int64_t> balance;
//       dunlin::transactional rule;
//   };
//
// It includes erase_wins, and has the same bytes. So only create() makes such an object.
#pragma once
#include "erase_wins.hpp"
#include "type/field_rules.hpp"

namespace dunlin {

class transactional : public erase_wins {
public:
    static field_rules const& rules() { return rules_of_transactional(); }
};

} // namespace dunlin
