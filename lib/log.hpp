// Log: the messages of a node for its operators. `node.on_log` sets the handler that receives them.
//
//   node.on_log([](dunlin::severity s, std::string const& text, dunlin::log_fields const& fields) { ... });
//   node.on_log(dunlin::log_to_standard_error);
//
// Without a handler, the node writes its alarms to standard error. A handler also receives events, which need no
// action: the node has started or stopped, a peer was linked or lost. A message can have these fields:
//
//   field      value
//   time       2026-12-18T19:32:07Z
//   node       where the node can be found: its address, else its data file or its name
//   kind       for an alarm: file, link, clock, entry, membership, setting, difference or job; otherwise: event
//   times      how often this has occurred since it was last logged, if more than once
//   peer, address, run, file        only in some events
#pragma once
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace dunlin {

enum class severity {
    note,    // nothing to do
    warning, // something has failed; the node continues and tries again
    error,   // a person has to do something
};

using log_fields = std::vector<std::pair<std::string, std::string>>;
using log_handler = std::function<void(severity s, std::string const& text, log_fields const& fields)>;

/// Writes one line. If nobody reads standard error, or not fast enough, the line is lost: the node never waits.
void log_to_standard_error(severity s, std::string const& text, log_fields const& fields);

} // namespace dunlin
