// dunlin: the one header that a service includes.
//
//   struct player { dunlin::latest<std::string> name; dunlin::counter score; };
//   DUNLIN_OBJECT(player, name, score)
//
//   auto alice = co_await node.open<player>("alice");     loads or creates the object; may wait for disk and peers
//   alice->score += 10;                                   changes memory; dunlin saves the change and sends it to peers
//
// Folder lib/: what a service uses: nodes, spaces, objects, watches, queries, options. These public classes are
// implemented in subfolders: node.hpp in node/node_body.hpp, space.hpp in space/space_body.hpp, query.hpp in
// index/indexes.hpp.
#pragma once
#pragma push_macro("slots") // Qt defines these two
#pragma push_macro("emit")
#undef slots
#undef emit
// Before an error in a header, g++ prints the includes that have led to it. This order keeps them few.
// clang-format off
#include "../crdt/type/field.hpp"
#include "../crdt/bytes/value.hpp"
#include "../crdt/type/member_list.hpp"
#include "../crdt/type/sums.hpp"
#include "../crdt/maximum.hpp"
#include "../crdt/object.hpp"
// clang-format on

#include "../crdt/bounded_counter.hpp"
#include "../crdt/changed_from.hpp"
#include "../crdt/counter.hpp"
#include "../crdt/decimal.hpp"
#include "../crdt/disable_wins_flag.hpp"
#include "../crdt/ephemeral.hpp"
#include "../crdt/expiry.hpp"
#include "../crdt/field_of.hpp"
#include "../crdt/flag.hpp"
#include "../crdt/indexed.hpp"
#include "../crdt/joined.hpp"
#include "../crdt/latest.hpp"
#include "../crdt/list.hpp"
#include "../crdt/map.hpp"
#include "../crdt/once.hpp"
#include "../crdt/presence.hpp"
#include "../crdt/reference.hpp"
#include "../crdt/set.hpp"
#include "../crdt/siblings.hpp"
#include "../crdt/stored_as.hpp"
#include "../crdt/text.hpp"
#include "../crdt/tree.hpp"
#include "../crdt/unique_together.hpp"
#include "../crdt/with_default.hpp"
#include "../crdt/with_rules.hpp"

// The same holds for this order.
// clang-format off
#include "node.hpp"
#include "query.hpp"
#include "rules.hpp"
#include "transaction.hpp"
#include "blocking.hpp"
#include "threaded_query.hpp"
#include "threaded_queue.hpp"
#include "threaded_node.hpp"
#include "type_check.hpp"
#include "compiled_once.hpp"
// clang-format on

// Programs need these to cancel a call, and to recognise that it was cancelled.
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/error.hpp>

#pragma pop_macro("emit")
#pragma pop_macro("slots")
