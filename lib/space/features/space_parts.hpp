// Space parts: the parts of a space that a feature may use. Its constructor keeps those that it needs.
#pragma once
#include "../bulk/checkpointer.hpp"
#include "../bulk/object_lister.hpp"
#include "../turns/space_runs.hpp"

namespace dunlin {

using done_handler = boost::asio::any_completion_handler<void(boost::system::error_code)>;

struct space_parts {
    space_context& context;
    space_file& file;
    space_types& types;
    space_log& log;
    gossip_runner& gossip;
    space_objects& objects;
    space_turns& turns;
    space_runs& runs;
    checkpointer& checkpoints;
    object_lister& lister;
};

} // namespace dunlin
