// Objects: the commands `get`, `set` and `watch` of the program `dunlin`. They return the exit status.
#pragma once
#include "asking.hpp"

namespace cli {

struct object_name {
    std::string address, type, key;
};

int get(object_name const& o, key_source const& key);
/// `changes` has the words PATH OPERATION [VALUE] for each change, with a comma between two changes. It may also be a
/// single word that gives the operations as JSON.
int set(object_name const& o, std::vector<std::string> const& changes, key_source const& key);
int watch(object_name const& o, key_source const& key);

} // namespace cli
