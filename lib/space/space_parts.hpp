// Space parts: includes the classes of which a space consists. docs/architecture.md says what each part does.
//
// No part knows the class of the space. A part that has to call the space declares a small interface with just these
// calls. That interface is called the host of the part, and documents each call. The space implements all hosts. If
// several hosts declare the same function, the space implements it once.
#pragma once
#include "../../net/gossip/replication.hpp"
#include "../../net/system.hpp"
#include "../call/thread_check.hpp"
#include "../entries/entry_log.hpp"
#include "../entries/new_dependencies.hpp"
#include "../escrow/ended_pockets.hpp"
#include "../expiry/expiry_sweeper.hpp"
#include "../expiry/leases.hpp"
#include "../figures/figures.hpp"
#include "../index/indexes.hpp"
#include "../members/common_entries.hpp"
#include "../members/object_trimmer.hpp"
#include "../members/removed_nodes.hpp"
#include "../members/run_closer.hpp"
#include "../object/object_rows.hpp"
#include "../schema/space_schema.hpp"
#include "../store/store.hpp"
#include "catch_up.hpp"
#include "checkpointer.hpp"
#include "comparison_runner.hpp"
#include "delta_saver.hpp"
#include "entry_maker.hpp"
#include "ephemeral_exchange.hpp"
#include "gossip_runner.hpp"
#include "log_rereader.hpp"
#include "object_lister.hpp"
#include "object_saver.hpp"
#include "peer_checks.hpp"
#include "space_row.hpp"
#include "space_setup.hpp"
#include "space_waits.hpp"
#include "stamp_clock.hpp"
#include "state_intake.hpp"
#include "stored_space.hpp"
#include "tombstone_collector.hpp"
#include "turn.hpp"
#include "watch_notifier.hpp"

namespace dunlin {

class host_of_parts : public answer_host,
                      public cache_host,
                      public catch_up_host,
                      public check_host,
                      public checkpoint_host,
                      public closing_host,
                      public comparison_host,
                      public delta_host,
                      public expiry_host,
                      public ephemeral_host,
                      public index_host,
                      public intake_host,
                      public lease_host,
                      public lister_host,
                      public pocket_host,
                      public reread_host,
                      public rights_host,
                      public row_host,
                      public saver_host,
                      public space_row_host,
                      public tombstone_host,
                      public waits_host {
protected:
    ~host_of_parts() = default;
};

} // namespace dunlin
