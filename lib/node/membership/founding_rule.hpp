// Founding rule: says whether nodes that know no cluster may found one. It only computes.
//
// Such a node is a *newcomer*. It looks at its join addresses, at those of the newcomers that have answered there, and
// so on. If a newcomer has answered at each, nobody knows a cluster. Addresses that lead to one disk count as one.
//
// With options::founders, only these addresses count, and this node must be at one of them. After a minute, most of
// them are enough.
//
// With options::expect, each address must have answered, this node must be at one of them, and they must lead to so
// many disks. The caller then waits until that has been true for longer than DNS may lag.
// Model  tests/lib/founding_rule_test.cpp
#pragma once
#include "../../../net/mesh/peers.hpp"
#include <set>

namespace dunlin {

struct founding_facts {
    node_id self{};
    std::map<node_id, seed_answers> newcomers{};
    std::map<node_id, std::string> disks{}; // of the nodes that name one
    bool has_founders = false;              // the addresses of this node are options::founders
    bool has_host_name = false;             // it may stand for more nodes than it does so far
    bool has_waited = false;
    std::size_t expected = 0; // options::expect
};

struct founding_verdict {
    bool founds = false;
    std::set<std::string> missing; // the addresses that have not answered
    std::size_t disks = 0;         // that have
};

founding_verdict judge_founding(founding_facts const& facts);

} // namespace dunlin
