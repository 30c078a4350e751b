# `./run mutants`: plants each known bug in turn and shows which check finds it, with its seed where it has one.
#
#   ./run mutants [--check | PATTERN...]     --check: only that each bug has its place in the sources and a check that
#                                            must find it; PATTERN: only bugs whose name matches
#
# The sources have no bugs. tests/mutants/*.diff list the places and the changed lines, and tests/mutants/plant.awk says
# how to write them. The list below names the checks. Each line is AREA MUTANT PROGRAM FILTER, one for each check that
# must find the bug. For a fuzz target, the filter is the number of damaged inputs that follow its corpus. First every
# check must pass without a bug. Fails if one does not, if a bug survives, and if no check was run.
# Environment: DUNLIN_BUILD (folder), DUNLIN_JOBS.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
build=${DUNLIN_BUILD:-build/mutants}
logs=$build/mutant_logs
jobs=${DUNLIN_JOBS:-2}

list() {
    cat <<'LIST'
merge     counter_greater_sum                    crdt_tests  counter.*
merge     counter_keeps_what_it_heard_first      crdt_tests  counter.*
merge     counter_keeps_what_it_heard_first      sim_tests   heavy_histories.of_a_g_counter*
merge     counter_equal_sums_open_epoch          crdt_tests  counter.*
merge     counter_carries_the_rest_over          crdt_tests  counter.*
merge     counter_keeps_all_of_who_went_on       crdt_tests  counter.*
merge     counter_keeps_what_was_folded          crdt_tests  folded_runs.*
merge     tombstone_is_needed_by_a_join          sim_tests   tombstones.*whole_states
merge     tombstone_comes_back_alive             sim_tests   tombstones.*whole_states
merge     tombstone_is_needed_by_a_replay        sim_tests   tombstones.*after_a_crash
merge     tombstone_goes_with_older_ones         lib_tests   collected_tombstones.*
merge     tombstone_waits_for_no_writer          sim_tests   tombstones.stay*
merge     removal_in_parts_skips_a_writer        lib_tests   heavy_many_writers.beyond*
log       name_in_a_delta_is_erased              lib_tests   unused_names.*
merge     set_join_revives_removed               crdt_tests  set.*
merge     set_join_keeps_removed                 crdt_tests  differential.*
merge     set_insert_keeps_old_dots              crdt_tests  set.*
merge     latest_forgets_losers                  crdt_tests  latest.*
merge     latest_stamp_forgets_what_was_seen     crdt_tests  latest.*
merge     latest_forgets_losers                  crdt_tests  siblings.*
merge     latest_forgets_losers                  crdt_tests  maximum.*
merge     latest_forgets_losers                  crdt_tests  joined.*
merge     joined_takes_what_it_cannot_read       crdt_tests  joined.*
merge     joined_remembers_what_is_gone          crdt_tests  joined.*
merge     set_join_revives_removed               crdt_tests  check_type.*
merge     minimum_shows_the_greatest             crdt_tests  minimum.*
merge     maximum_says_what_is_not_beyond        crdt_tests  maximum.*
merge     disable_says_nothing_where_it_is_off   crdt_tests  disable_wins_flag.*
merge     bounded_counter_joins_part_by_part     crdt_tests  bounded_counter.*
merge     bounded_counter_spends_what_others_hold sim_tests  rights.*
list      list_join_keeps_an_emptied_element     crdt_tests  emptied_element.stays*
text      sequence_breaks_ties_by_index          crdt_tests  sequence.*
text      sequence_goes_behind_all_others         crdt_tests  sequence.*
text      sequence_mixes_what_two_have_typed     crdt_tests  sequence.*
text      sequence_delta_names_ids_from_another_base  crdt_tests  text.a_turn_whose*
list      list_cursor_misses_its_first_entry     crdt_tests  list.a_cursor*
list      list_ends_what_was_only_moved          crdt_tests  list_turn.shows_a_moved*
protocol  peers_believe_an_old_name              sim_tests   announce.*
text      sequence_keeps_a_neighbour_that_is_not_there  fuzz_sequence  runs=30000
text      sequence_leans_no_more_after_an_undo   crdt_tests  text.*
text      sequence_anchor_counts_an_erased_unit  crdt_tests  sequence.*
text      sequence_keeps_a_copy_of_what_was_pasted  crdt_tests  text.*
text      sequence_delta_loses_the_last_erased_run  crdt_tests  sequence.*
text      sequence_delta_loses_what_had_no_room  crdt_tests  text.*
text      sequence_join_erases_again_what_it_knows  crdt_tests  sequence.*
text      sequence_join_revives_what_was_forgotten  crdt_tests  text.*
text      sequence_walks_along_the_gap           crdt_tests  sequence_cost.*
text      sequence_climbs_step_by_step           crdt_tests  sequence_cost.*
text      sequence_passes_over_covered_units     crdt_tests  sequence_shortcuts.*
text      text_counts_three_bytes_as_two_places  crdt_tests  sequence.*
text      text_cuts_through_a_code_point         crdt_tests  text.*
text      text_assignment_splits_a_code_point    crdt_tests  text.*
text      text_cursor_of_a_version_is_on_the_wrong_side  crdt_tests  text.*
text      text_cursor_stays_before_what_it_types  crdt_tests  text.*
text      text_edit_goes_behind_what_came_meanwhile  crdt_tests  text.*
gateway   edit_in_a_character_goes_behind_it     fuzz_edit   runs=3000
gateway   edit_forgets_what_it_has_moved         gateway_tests  edited_texts.*
gateway   edit_is_made_twice                     gateway_tests  edited_texts.*
gateway   edit_goes_to_the_element_that_is_there_now  gateway_tests  edited_texts.*
list      list_move_has_two_winners              crdt_tests  list.*
list      list_move_heard_last_wins_a_tie        crdt_tests  list.*
list      list_change_does_not_keep_its_element  crdt_tests  list.*
list      list_walk_does_not_look_below_its_elements  crdt_tests  list_ends.*
list      list_erase_leaves_ephemerals           crdt_tests  list_ephemeral.*
list      list_names_elements_by_their_positions crdt_tests  list_ephemeral.*
list      list_forgets_ephemerals_that_came_early crdt_tests list_ephemeral.*
markers   markers_go_when_a_state_is_read        sim_tests   markers.stay_in_the_row*
markers   markers_count_in_the_digest_of_a_list  crdt_tests  list_turn.*
markers   markers_count_in_the_digest_of_a_list  sim_tests   markers.and_tombstones*
markers   markers_are_looked_for_when_they_are_gone  crdt_tests  sequence_freed.*
markers   markers_that_the_author_freed_count_as_new  crdt_tests  sequence_freed.*
markers   markers_join_places_units_without_neighbours  crdt_tests  sequence_freed.*
markers   markers_join_keeps_what_was_freed      crdt_tests  list_turn.*
markers   markers_lose_the_closing_that_names_them     sim_tests   markers.that_release*
markers   markers_of_a_row_count_as_new          sim_tests   markers.that_release*
closing   closing_lets_old_copies_in             sim_tests   closing.stops_an_old_copy*
closing   closing_forgets_who_is_behind          sim_tests   closing.takes_a_copy_that_has_missed_one_closing
closing   closing_waits_for_nobody               lib_tests   closing_steps.*
closing   closing_asks_only_whom_the_caller_knows lib_tests  closing_steps.*
closing   nodes_are_forgotten_in_a_crash         sim_tests   closing.spares_a_new_node*
closing   closing_answers_before_the_disk        lib_tests   closing_steps.*
closing   closing_takes_late_entries             lib_tests   closing_steps.*
log       shrunk_object_keeps_its_deltas         sim_tests   heavy_seeds.*_in_joins
markers   markers_go_when_a_state_is_read        sim_tests   heavy_seeds.*_in_closings
rights    rights_stay_stranded                   sim_tests   heavy_seeds.*_in_closings
ending    sweep_repeats_the_deadline             sim_tests   heavy_seeds.*_in_closings
watch     cold_object_expires_in_silence         sim_tests   heavy_seeds.*_in_joins
watch     state_notes_too_few_erases             sim_tests   heavy_seeds.*_in_joins
closing   link_stays_deaf                        sim_tests   heavy_seeds.*_in_joins
closing   join_drops_closed                      sim_tests   stalls.a_link*
closing   closed_is_sent_once                    sim_tests   stalls.a_peer_is_told*
repair    refill_takes_entries                   sim_tests   repair.takes_other_spaces*
repair    refill_takes_any_state                 sim_tests   repair.takes_nothing*
rights    rights_need_no_witness                 sim_tests   rights.*
rights    rights_inherit_the_pocket              sim_tests   rights.*
log       shrunk_object_keeps_its_deltas         sim_tests   confirmed_changes.*
log       open_trusts_the_cached_wal             sim_tests   confirmed_changes.*
rights    rights_stay_stranded                   sim_tests   stranded.*
rights    rights_are_released_by_a_read          sim_tests   stranded.*
rights    rights_trust_a_restored_file           sim_tests   stranded.*
rights    rights_move_before_the_disk            sim_tests   rights.*
rights    rights_trust_whoever_has_it            net_tests   witnesses.*
rights    protocol_tells_one_run_of_a_node       net_tests   witnesses.*
removal   removal_takes_late_entries             net_tests   bound.entries_of_a_removed*
removal   removal_inherits_what_it_has_not_seen  lib_tests   removed_nodes.*
removal   removal_waits_for_nobody               lib_tests   removals.*
removal   removal_waits_for_nobody               sim_tests   removal.counts_what_a_member_had_heard
removal   removal_by_either_side_of_a_cut        lib_tests   attendance.*
merge     remove_wins_insert_overrules_no_erase  crdt_tests  remove_wins.*
merge     expiry_is_not_said_again               crdt_tests  expiry.*
merge     expiry_lets_the_old_live_on            crdt_tests  expiry.*
schema    schema_is_silent_about_kinds           sim_tests   changed_kinds.*
rules     name_is_taken_from_its_holder          sim_tests   rules.*
rules     void_leaves_the_creation               sim_tests   rules.*
rules     void_leaves_the_rename                 sim_tests   rules.*
rules     write_ignores_its_revocation           sim_tests   rules.*
rules     cascade_ignores_lives                  sim_tests   rules.*
rules     cleanup_waits_for_nobody               sim_tests   rules.*
rules     key_is_not_claimed                     sim_tests   chosen_key.has_one_winner*
rules     key_of_a_revoked_claim_stays           sim_tests   chosen_key.shows_only*
rules     erase_hides_nothing                    sim_tests   erased_object.stays_erased*
rules     erase_hides_the_next_object            sim_tests   erased_object.can_be_written_again*
rules     only_the_first_life_is_shared          sim_tests   get_or_create_at_once/1.*
rules     get_or_create_takes_no_key             sim_tests   get_or_create.with_different*
rules     latest_origin_stays                    sim_tests   get_or_create_offline/*
rules     retraction_leaves_the_sums             sim_tests   get_or_create_offline/*
rules     shared_life_keeps_its_first_beginning  sim_tests   get_or_create.agrees*
rules     bars_of_shared_lives_pile_up           sim_tests   get_or_create.leaves*
rules     set_none_erases_its_object             sim_tests   set_none.*
rules     sequence_ignores_stored_keys           sim_tests   key_sequence/*
rights    bequeather_wishes_for_its_gift         sim_tests   rights.of_a_node_without*
rules     batch_writes_without_its_name          sim_tests   places/*
rules     batch_passes_a_failed_row              sim_tests   places/*
rules     object_expires_after_its_test          sim_tests   an_object_that_expires_in_a_call/0.of_update
rules     stopping_holder_asks_no_voter          sim_tests   rules.a_holder_that_stops*
rules     stopping_holder_passes_its_error_on    sim_tests   rules.a_method_that_fails*
rules     batch_forgets_a_first_run              sim_tests   a_row_that_a_batch_has_left_out.*
rules     rows_overtake_in_shards                sim_tests   places/*
index     index_keeps_the_first_value            lib_tests   object_index.*
index     index_keeps_what_is_erased             sim_tests   query.*
index     index_leaves_cold_objects              sim_tests   query.*
index     index_answers_before_it_has_loaded     sim_tests   query.*
index     index_trusts_the_clock                 sim_tests   query.*
index     index_outlives_a_joined_state          sim_tests   query.*
index     index_answers_who_gave_up              sim_tests   query.*
index     index_waits_for_an_entry               sim_tests   query.*
index     index_lacks_what_is_not_saved          sim_tests   heavy_index_histories.*
index     index_lacks_pending_deltas             sim_tests   heavy_index_histories.*
index     index_trusts_a_program_without_it      sim_tests   heavy_index_histories.*
index     index_build_undoes_a_later_write       sim_tests   heavy_index_histories.*
index     index_audit_misses_a_write             sim_tests   heavy_index_histories.*
index     index_patch_outlives_a_wrong_clock     sim_tests   stored_index.shows_again*
index     sorted_table_keeps_what_was_rolled_back  lib_tests  sorted_table.is_a_map
index     sorted_table_reads_half_a_journal      lib_tests   sorted_table.is_a_map
index     sorted_table_keeps_erased_keys         lib_tests   appended_rows.leave_no_byte*
ephemeral ephemeral_is_logged                    sim_tests   ephemeral.makes_no_entry*
ephemeral ephemeral_oldest_wins                  net_tests   ephemeral_table.*
ephemeral ephemeral_oldest_wins                  sim_tests   ephemeral.*
ephemeral ephemeral_not_told_to_late_link        net_tests   ephemeral_table.*
ephemeral ephemeral_not_told_to_late_link        sim_tests   ephemeral.is_told_to_who_joins_later
ephemeral ephemeral_is_not_passed_on             sim_tests   ephemeral.is_passed_on_where*
ephemeral ephemeral_outlives_its_object          sim_tests   ephemeral.goes_with_its_object
ephemeral ephemeral_table_without_bound          net_tests   ephemeral_table.a_full_table*
ephemeral ephemeral_takes_any_stamp              lib_tests   ephemeral_table.of_a_stamp*
ephemeral ephemeral_is_dropped_while_written     lib_tests   ephemeral_table.*
ephemeral ephemeral_is_told_as_saved             sim_tests   ephemeral.is_told_to_watches*
ephemeral undo_forgets_an_ephemeral              crdt_tests  ephemeral.*
ephemeral ephemeral_erased_with_its_key_is_not_told crdt_tests ephemeral_map.*
ephemeral ephemeral_erased_with_its_key_is_not_told sim_tests ephemeral_map.*
ephemeral ephemeral_is_forgotten_before_its_element crdt_tests ephemeral_map.*
ephemeral ephemeral_is_dropped_while_written     lib_tests   ephemeral_table.below_a_map*
ephemeral ephemeral_taken_back_goes_first        net_tests   ephemeral_table.a_full_table*
ephemeral ephemeral_survives_an_erase_of_its_stamp lib_tests ephemeral_table.said_just_before*
ephemeral mesh_lets_all_go_on_at_once            net_tests   mesh_test.spaces_that_wait*
ephemeral expiry_keeps_what_was_not_begun        sim_tests   ephemeral_map.of_what_*
snapshot  snapshot_shows_what_is_over            sim_tests   expiry.that_a_program*
memory    listing_gives_all_that_is_fresh        sim_tests   listing.of_what_has_no_row*
snapshot  snapshot_stops_at_what_is_unknown      sim_tests   schema.*
ending    ending_is_everybodys                   sim_tests   expiry.*
ending    ending_waits_for_nobody                sim_tests   expiry.*
ending    ending_sleeps_through_what_was_said    sim_tests   asleep.*
ending    lease_is_not_renewed                   sim_tests   presence.*
removal   remove_wins_clear_says_nothing         crdt_tests  remove_wins.*
removal   map_clear_keeps_tombstones               crdt_tests  remove_wins.*
removal   set_erase_is_not_told                  crdt_tests  set.*
removal   set_erase_is_not_told                  crdt_tests  check_type.*
removal   map_collect_stops                      crdt_tests  map.*
removal   erase_is_lost_when_made_again          crdt_tests  set.*
seal      undo_keeps_additions                   crdt_tests  set.*
seal      undo_forgets_a_register                crdt_tests  latest.*
seal      undo_forgets_a_register                crdt_tests  check_type.*
codec     state_in_the_order_of_slots            crdt_tests  differential.*
codec     state_in_the_order_of_slots            crdt_tests  check_type.*
codec     codec_takes_a_longer_form              crdt_tests  codec.*
codec     codec_believes_a_count                 crdt_tests  codec.*
codec     codec_takes_a_key_twice                fuzz_state  runs=30000
codec     codec_takes_dots_in_any_order          crdt_tests  dots.*
codec     codec_takes_a_writer_twice             net_tests   entry.*
codec     codec_ignores_a_tail                   net_tests   message.a_tail*
codec     codec_takes_an_object_twice            lib_tests   hostile_entries.*
seal      seal_splits_atomic                     sim_tests   cluster.makes_one_entry_of_an_atomic
seal      seal_forgets_dependencies              sim_tests   cluster.shows_no_effect_before_its_cause
seal      seal_drops_the_rest_of_a_large_turn    sim_tests   large_turn.*
seal      seal_names_whom_it_does_not_depend_on  sim_tests   restarts.may_take_away*
log       log_commits_without_sync               lib_tests   store_crash.no_power_cut*
log       log_cuts_above_the_checkpoint_row               lib_tests   store_file.never_cuts_above_the_checkpoint_row
log       log_cut_leaves_the_checkpoint_row               sim_tests   cluster.brings_who_fell_below*
log       log_checkpoint_row_forgets_other_spaces         lib_tests   store_file.raises_the_checkpoint_row_as_far*
log       log_checkpoint_row_rises_over_a_refused_write   lib_tests   store_file.raises_no_checkpoint_row*
log       log_is_kept_for_nobody                 lib_tests   store_file.keeps_a_log_in_proportion*
log       log_tells_durable_before_the_commit    sim_tests   recovery.says_saved_only*
log       log_ids_start_again                    lib_tests   store_damage.*reuse_ids
log       log_takes_every_row_for_new            lib_tests   store.*apart
ring      ring_full_and_nobody_waits             sim_tests   ring.lets_a_change_wait*
ring      ring_has_no_barrier                    sim_tests   ring.lets_a_change_wait_for_joined*
ring      ring_never_thaws                       sim_tests   ring.has_room_again*
ring      ring_is_not_purged                     sim_tests   ring.has_nothing_that_was_purged*
ring      ring_of_any_run                        sim_tests   ring.is_ignored*
ring      ring_undoes_a_drop                     sim_tests   ring.does_not_bring_back*
ring      ring_gap_is_ignored                    sim_tests   sibling_rings.*
checkpoint  checkpoint_upto_one_too_high         lib_tests   store_crash.no_power_cut*
checkpoint  checkpoint_states_before_their_entries  sim_tests  *crash_points.*lose_nothing*
checkpoint  checkpoint_checkpoint_row_forgets_the_dirty   sim_tests   recovery.keeps_a_change_that_was_saved_during*
memory    hash_order_splits_at_the_wrong_hash    lib_tests   objects_by_hash.stay_sorted*
memory    hash_order_keeps_empty_blocks          lib_tests   objects_by_hash.take_blocks*
eviction  eviction_forgets_before_the_commit     sim_tests   recovery.shows_what_leaves*
eviction  eviction_drops_what_is_dirty           sim_tests   *crash_points.*lose_nothing*
eviction  index_points_at_an_evicted_object      lib_tests   warm_queries.*
eviction  snapshot_survives_the_change_of_a_peer sim_tests   index_histories.*
recovery  recovery_trusts_the_cache_after_a_failed_sync  sim_tests  reopen.loses_no_dropped*
recovery  recovery_takes_a_lost_row_for_absent   lib_tests   appended_rows.that_are_damaged*
recovery  recovery_believes_the_census           lib_tests   store_wrong_ids.make_nobody*
recovery  recovery_keeps_the_wal_of_a_failed_file  sim_tests  holes.in_a_wal*
recovery  recovery_goes_on_in_a_new_file         sim_tests   procedures.of_a_damaged_page_move*
checkpoint  checkpoint_leaves_the_old_wal        lib_tests   heavy_store_rot.*rests*
checkpoint  checkpoint_believes_pages_of_two_times  lib_tests  heavy_store_rot.*copied*
log       log_waits_for_a_lost_row               sim_tests   procedures.of_log_rows_at_or_below*
recovery  recovery_believes_damage               lib_tests   store_damage.*
recovery  recovery_believes_the_first_read       lib_tests   heavy_store_rot.*hides_no_object
recovery  recovery_lists_one_tree                lib_tests   heavy_store_rot.*hides_no_object
recovery  recovery_skips_the_last_row            lib_tests   store_file.*:node.keeps_its_state*
recovery  recovery_replays_what_the_row_holds    sim_tests   recovery.does_not_add_again*
recovery  recovery_takes_damage_for_absence      sim_tests   recovery.takes_a_damaged_row*
recovery  recovery_forgets_cold_objects_of_the_tail  sim_tests  reopen.*
recovery  recovery_forgets_states_that_failed    sim_tests   recovery.writes_again_the_states*
recovery  recovery_writes_again_what_was_cut     lib_tests   entry_log.*
recovery  recovery_forgets_a_begun_join          sim_tests   join.*finished_alone
recovery  recovery_trusts_a_row_again            lib_tests   taken_state.*
recovery  recovery_lists_no_more                 sim_tests   recovery.lists_objects_again*
recovery  recovery_believes_a_log_with_holes     sim_tests   holes.in_the_log_are*
recovery  recovery_believes_a_file_that_is_shorter  sim_tests  holes.at_the_end*
log       log_answers_above_a_hole               sim_tests   holes.in_what_no_peer*
recovery  recovery_leaves_a_wal_that_was_checked_in  sim_tests  holes.in_a_wal*
recovery  recovery_writes_past_a_row_that_is_not_seen  lib_tests  heavy_store_rot.*written_then
recovery  recovery_finds_a_hole_again             sim_tests   holes.in_the_last_row*
recovery  recovery_goes_on_without_names          sim_tests   holes.in_the_names*
recovery  recovery_reads_a_file_it_gave_up        sim_tests   holes.at_the_end_of_the_file_are_not*
recovery  recovery_brings_back_what_a_joined_state_removed  sim_tests  holes.that_a_joined*same_run
protocol  protocol_takes_in_when_full            net_tests   full.*
protocol  protocol_splices_branches              net_tests   fork.*
protocol  protocol_skips_dependencies            net_tests   all/gossip.*
protocol  protocol_sends_first_entry_early       net_tests   all/gossip.*
protocol  protocol_forgets_durable               net_tests   all/gossip.*
protocol  protocol_waits_for_a_lost_range        net_tests   all/gossip.*
protocol  protocol_takes_a_late_first_piece      sim_tests   heavy_exhaustive.*given_up
protocol  protocol_takes_a_late_chunk            net_tests   all/gossip.*
protocol  protocol_buffers_without_bound         net_tests   bound.*
protocol  protocol_serves_held_entries           net_tests   all/gossip.*
protocol  protocol_lets_wait_after_a_state       sim_tests   heavy_exhaustive.*overtakes_another
state     state_tail_skips_by_the_last_piece     sim_tests   heavy_exhaustive.*nodes_changes
state     state_removes_what_it_had_not_seen     sim_tests   heavy_exhaustive.*nodes_changes
watch     watch_is_not_told_of_a_state           sim_tests   heavy_exhaustive.*nodes_changes
watch     watch_is_not_told_of_rows              sim_tests   newcomer.hears*
ending    sweep_repeats_the_deadline             sim_tests   housekeeping.does_not_repeat*
ending    sweep_keeps_a_list_element_alive       sim_tests   housekeeping.does_not_keep*
watch     state_notes_too_few_erases             sim_tests   views.get_the_keys_of_all*
watch     state_erases_a_damaged_row_in_silence  sim_tests   views.get_the_erase_of*
watch     join_is_interrupted_in_silence         sim_tests   views.miss_nothing*
watch     cold_object_expires_in_silence         sim_tests   views.get_the_deadlines*
watch     cold_object_expires_in_silence         sim_tests   heavy_view_histories.*
watch     row_keeps_an_old_deadline              sim_tests   views.get_the_extended_deadline*
watch     index_outlives_a_lease                 sim_tests   views.and_queries_follow*
watch     row_trusts_our_own_lease               sim_tests   views.get_the_end_of*
protocol  protocol_advises_a_state_for_ever      net_tests   bound.*
handshake handshake_accepts_no_more_after_an_error  points_tests  points.of_nodes_survive_an_operation_that_fails
handshake handshake_dials_no_more_after_an_abort    points_tests  points.of_nodes_survive_an_operation_that_is_aborted
handshake handshake_agrees_before_the_mac        net_tests   hostile.a_first_frame*
handshake handshake_waits_for_ever               net_tests   hostile.a_handshake_cut*
handshake handshake_holds_the_door_for_everybody net_tests   handshake_limiter.*
handshake handshake_looks_at_everybody           sim_tests   heavy_stranger.*
merge     merge_removes_what_nobody_has_seen     sim_tests   enemy.cannot_take_away*
seal      seal_adopts_any_stamp                  sim_tests   enemy.of_the_year*
watch     watch_queues_without_bound             sim_tests   heavy_bounds.of_saved_watches*
protocol  protocol_takes_its_own_entries_from_others  sim_tests  enemy.cannot_write_under*
protocol  protocol_pulls_from_who_never_answers  sim_tests   enemy_protocol.that_promises*
protocol  protocol_freezes_on_hearsay            sim_tests   enemy.freezes_nobody*
scale     log_offers_rows_that_end_before_the_head  lib_tests  entry_log.*
scale     drop_is_confirmed_by_who_drops_too     sim_tests   dropped_space.*
scale     drop_is_confirmed_from_memory          sim_tests   dropped_space.*
scale     rights_move_before_the_holders_are_heard  sim_tests  holders.*
scale     copies_wait_for_the_save_delay         sim_tests   save_delay.*
scale     push_waits_too_long                    sim_tests   gathered_pushes.*
scale     awaited_report_waits_for_a_push        sim_tests   push_delay.*
scale     open_goes_on_in_an_atomic              sim_tests   warm_open.does_not_bring*
scale     warm_opens_starve_other_work           sim_tests   warm_open.in_a_loop_lets_the_turn_end
scale     cluster_has_no_limit                   sim_tests   large_cluster.*
shards    drop_needs_one_answer_less             sim_tests   shard_leaving.waits_for_each_disk*
shards    drop_counts_old_answers                sim_tests   shard_leaving.forgets_the_answer*
shards    drop_takes_entries                     sim_tests   shard_leaving.ends_although*
shards    shard_confirms_a_drop_while_taking     sim_tests   shard_leaving.is_not_confirmed*
shards    shard_takes_calls_while_leaving        sim_tests   shard_leaving.lets_an_open_wait*
shards    shard_leaves_before_others_are_whole   sim_tests   shard_leaving.begins_only*
shards    shard_is_founded_with_an_old_roster    sim_tests   shard_founding.waits_for_the_roster
shards    shard_is_founded_again                 sim_tests   shard_founding.is_repeated*
shards    shard_keeps_removed_holders            sim_tests   shard_founding.is_repeated*
shards    shard_is_never_refounded               sim_tests   shard_founding.is_repeated*
shards    shard_is_published_before_the_disk     sim_tests   shard_taking.ends_only*
shards    shard_saves_only_a_new_mark            sim_tests   shard_taking.waits_for_the_disk*
shards    shard_is_not_marked_again              sim_tests   shard_taking.is_not_repeated*
shards    shard_erases_unlisted_marks            sim_tests   shard_taking.erases_only*
shards    shard_is_whole_before_it_is_level      sim_tests   shard_taking.does_not_end*
shards    shard_trusts_any_peer                  sim_tests   shard_taking.does_not_end*
shards    shard_trusts_the_mark_of_a_peer        sim_tests   shard_taking.does_not_end*
shards    shard_trusts_its_old_mark              sim_tests   shard_taking.does_not_end*
shards    shard_stays_unlisted                   sim_tests   shard_taking.begins_a_new_stay*
shards    shard_count_is_the_latest              sim_tests   shard_definition.stays_when*
shards    sharded_name_is_listed_as_ordinary     sim_tests   shard_definition.refuses_an_ordinary*
shards    dropped_name_is_freed_early            sim_tests   shard_drop.*
shards    holder_in_a_minority_stays_fit         sim_tests   shard_fitness.prefers_a_holder_in*
shards    paused_holder_stays_fit                sim_tests   shard_fitness.prefers_the_only*
shards    holder_is_fit_before_it_is_level       sim_tests   shard_fitness.keeps_calls*
shards    empty_founder_is_fit                   sim_tests   shard_fitness.keeps_calls*
shards    node_is_ready_without_its_share        sim_tests   shard_restarts.that_follow*
shards    stop_hands_no_shard_over               sim_tests   shard_restarts.that_follow*
shards    small_results_ignore_the_window        sim_tests   shard_load.of_many_small*
shards    stopping_guest_is_added_again          sim_tests   shard_restarts.leave_no_node*
shards    replaced_holder_is_awaited             sim_tests   shard_restarts.with_an_empty_disk_at*
decide    round_counts_before_catching_up        net_tests   rounds.*
decide    round_counts_old_answers               net_tests   rounds.*
decide    round_is_answered_from_memory          sim_tests   claims.*
decide    vote_of_an_earlier_run_counts          sim_tests   consensus_model.*
decide    decider_ignores_a_greater_term         sim_tests   consensus_model.*
decide    inherited_proposal_keeps_its_term      sim_tests   consensus_model.*
decide    inherited_proposal_is_not_confirmed    sim_tests   consensus_model.*
decide    read_needs_no_round                    sim_tests   claims.*
decide    start_needs_no_recovery                sim_tests   voters.*
decide    recovery_counts_the_node_itself        sim_tests   voters.*
decide    recovery_is_not_saved                  sim_tests   consensus_model.*
decide    single_voter_trusts_its_file           sim_tests   consensus_model.*
decide    change_of_voters_ignores_the_old       sim_tests   consensus_model.*
decide    change_of_voters_ignores_the_new       sim_tests   consensus_model.*
decide    founding_needs_only_most_members       sim_tests   consensus_model.*
decide    contested_record_is_erased             sim_tests   claims.*
decide    reply_to_an_old_attempt_counts         lib_tests   calling.*
decide    new_decider_waits_for_no_lease         sim_tests   owners.*
decide    lease_counts_from_the_reply            sim_tests   owners.*
decide    lease_outlasts_a_sleep                 sim_tests   owners.*
decide    job_runs_before_it_is_saved            sim_tests   jobs.*
decide    job_goes_on_without_ownership          sim_tests   jobs.*
decide    reminder_begins_anew_at_each_start     sim_tests   reminders.that_are_declared*
decide    reminder_forgets_a_replaced_run        sim_tests   reminders.that_are_replaced*
decide    job_id_stays_taken                     sim_tests   jobs.have_a_free_id*
rollouts  newcomer_has_no_probation              sim_tests   probation.*
rollouts  probation_outlasts_the_rollout         sim_tests   probation.*
rollouts  probation_forgets_a_reload             sim_tests   probation.*
rollouts  probation_passes_while_cut_off         sim_tests   a_failed_release.*
rollouts  dead_newcomers_outnumber_the_proven    sim_tests   a_failed_release.*
rollouts  newcomers_remove_the_proven            sim_tests   a_failed_release.*
rollouts  newcomers_confirm_each_other           sim_tests   a_failed_release.*
rollouts  replicated_ignores_an_absent_member    sim_tests   replicated.*
rollouts  shard_is_left_to_a_newcomer            sim_tests   a_failed_release.*
rollouts  young_shard_has_no_guard               sim_tests   a_failed_release.*
rollouts  shard_stays_with_stand_ins             sim_tests   a_failed_release.*
rollouts  rollback_has_no_stand_in               sim_tests   a_rollback.*
rollouts  newcomer_votes_before_a_proven_member  sim_tests   disposable_voters.*
rollouts  reload_passes_the_vote_to_a_newcomer   sim_tests   a_reload.*
rollouts  newcomers_add_votes                    sim_tests   disposable_voters.*
rollouts  two_voters_stay_two                    sim_tests   disposable_voters.*
rollouts  one_voter_becomes_two                  sim_tests   disposable_voters.*
rollouts  probation_waits_for_a_dead_member      sim_tests   probation.ends_although*
rollouts  probation_stands_still_with_the_voters sim_tests   probation.ends_although*
rollouts  new_space_holds_up_a_removal           sim_tests   a_failed_release.is_removed*
rollouts  closed_replica_counts_as_a_copy        sim_tests   replicated.*
leave     nothing_moves_before_the_stop          sim_tests   a_terminated_machine.*
leave     last_machine_ends_at_once              sim_tests   the_last_machines.*
leave     reload_leaves                          sim_tests   a_reload.*
leave     stop_keeps_the_last_copy               sim_tests   any_stop.*
rollouts  ending_member_is_a_side                sim_tests   a_terminated_machine.*
rollouts  probation_waits_for_a_stopping_process sim_tests   probation.*
rollouts  newcomers_with_one_old_machine_are_a_majority sim_tests a_failed_release.*
rollouts  lost_machine_keeps_dead_newcomers      sim_tests   a_lost_machine.*
rollouts  just_begun_space_holds_up_a_removal    sim_tests   a_lost_machine.*
rollouts  old_space_goes_with_its_only_holder    sim_tests   a_lost_machine.*
rollouts  first_sync_holds_up_a_removal          sim_tests   rollout_histories.remove*
rollouts  rollback_relies_on_dead_members        sim_tests   a_rollback.*
rollouts  old_cluster_is_forgotten_at_a_restart  sim_tests   a_rollout_to_another_protocol.founds*
rollouts  archive_is_restored_beside_old_nodes   sim_tests   a_rollout_to_another_protocol.restores*
rollouts  member_is_removed_before_its_upgrade   sim_tests   another_protocol.is_no_reason*
rollouts  needed_voter_is_removed                sim_tests   disposable_machines.are_not*
spaces    kept_copies_share_a_disk               sim_tests   kept_plan.counts_disks*
spaces    kept_copies_share_a_zone               sim_tests   kept_plan.counts_disks*
spaces    kept_copies_move_at_a_restart          sim_tests   kept_spaces.stay_where*
spaces    kept_copies_count_on_newcomers         sim_tests   a_failed_release.leaves_three_copies*
spaces    empty_shards_hold_up_a_leave           sim_tests   a_failed_release.leaves_no_empty_shards*
spaces    kept_young_space_stays_with_newcomers  sim_tests   kept_plan.gives_a_young*
spaces    kept_copy_relies_on_a_newcomer         sim_tests   kept_plan.relies*
spaces    kept_copy_bounces_back                 sim_tests   kept_spaces.do_not_return*
spaces    kept_copy_of_a_lost_member_counts      sim_tests   kept_spaces.are_restored*
spaces    kept_copy_of_an_ending_member_counts   sim_tests   kept_spaces.begin_to_move*
spaces    kept_copy_waits_for_a_closed_one       sim_tests   kept_spaces.are_filled*
spaces    kept_copy_goes_with_its_rights         sim_tests   kept_spaces.stay_if*
spaces    kept_last_copy_stops_with_its_holder   sim_tests   kept_plan.chooses_a_running*
spaces    kept_heir_lacks_the_space_of_its_rights sim_tests   kept_spaces.leave_the_rights*
spaces    kept_leave_waits_for_no_copy           sim_tests   kept_spaces.keep_their_number*
spaces    kept_drop_strands_rights               sim_tests   kept_spaces.get_the_rights*
spaces    lost_space_begins_empty                sim_tests   a_lost_space.cannot_be_opened*
spaces    lost_space_stays_with_the_program      sim_tests   a_lost_space.cannot_be_opened*
spaces    archive_replaces_lost_data             sim_tests   a_lost_space.stays_in*
spaces    archive_replaces_lost_data             sim_tests   a_lost_shard.*
spaces    archive_merges_a_lost_space_with_the_next sim_tests a_lost_space.stays_in*
spaces    archive_has_a_job_without_its_work     sim_tests   a_restore.has_no_job*
spaces    archive_trusts_a_crashed_member        sim_tests   a_restore.repeats_a_job*
spaces    archive_repeats_jobs_after_a_stop      sim_tests   a_restore.repeats_no_job*
spaces    archive_has_a_child_without_its_parent sim_tests   a_restore.leaves_no_child*
spaces    kept_copy_goes_unconfirmed             sim_tests   kept_spaces.go_only_when*
spaces    kept_copy_goes_under_the_program       sim_tests   kept_spaces.go_only_when*
spaces    kept_copy_relies_on_a_witness_that_asks sim_tests   kept_spaces.stay_if_a_witness*
spaces    kept_copy_stays_kept_when_opened       sim_tests   kept_spaces.stay_if*
spaces    kept_copies_go_with_the_first_drop     sim_tests   kept_spaces.go_with_the_last*
spaces    kept_later_space_is_deleted            sim_tests   kept_spaces.go_for_good*
spaces    kept_estate_is_forgotten               sim_tests   kept_spaces.come_to_an_heir*
spaces    kept_commits_reach_a_later_space       sim_tests   transactions.of_a_deleted_space*
spaces    archive_skips_commits_of_absent_holders sim_tests  an_archive.keeps_the_transactions_of_a_space*
spaces    archive_skips_commits_of_a_lost_space  sim_tests   an_archive.keeps_the_transactions_of_a_lost*
spaces    archive_begins_in_a_mount_point        sim_tests   an_archive.confirms_nothing_while*
spaces    newcomer_is_one_of_two_voters          sim_tests   disposable_voters.do_not_make*
spaces    kept_drop_is_forgotten_too_soon        sim_tests   kept_spaces.go_at_a_member*
spaces    kept_copy_joins_a_later_space          sim_tests   kept_spaces.go_at_members*
spaces    kept_dropped_copy_holds_up_a_removal   sim_tests   kept_spaces.that_were*
transact  call_of_node_commits_alone             sim_tests   a_write_of_the_node.*
transact  transaction_is_found_by_thread         lib_tests   a_coroutine_of_the_node.*
transact  part_overlooks_a_second_change         sim_tests   an_inner_transaction.*
transact  threaded_job_leaves_transaction        lib_tests   a_plain_transaction.keeps*
transact  commit_overlooks_its_own_batch         sim_tests   transactions.that_are_decided_together*
transact  commit_overlooks_dropped_batches       sim_tests   a_transaction.that_is_slow*
transact  commit_is_refused_when_it_is_repeated  sim_tests   a_commit.*
transact  commit_passes_a_reservation            sim_tests   a_transaction.of_a_distant_node*
transact  commit_is_dropped_before_it_is_saved   sim_tests   a_space.whose_holders_are_away*
transact  transaction_reads_at_a_holder_that_is_behind sim_tests   transaction_histories.*
transact  transaction_that_only_reads_is_not_checked sim_tests   a_transaction.that_only_reads*
transact  transaction_with_a_used_id_runs_again  sim_tests   a_transaction.with_an_id*
transact  outline_ends_before_the_next_row       sim_tests   serial_histories.*
transact  outline_meets_only_new_rows            sim_tests   serial_histories.*
transact  report_sees_new_objects                sim_tests   serial_histories.*
transact  route_of_examinations_is_unchecked     sim_tests   serial_histories.*
transact  route_of_indexes_is_unchecked          sim_tests   serial_histories.*
transact  route_of_key_counts_is_unchecked       sim_tests   heavy_serial_histories.*
transact  route_of_keys_is_unchecked             sim_tests   serial_histories.*
transact  route_of_listings_is_unchecked         sim_tests   heavy_serial_histories.*
transact  route_of_queries_ignores_expiry        sim_tests   heavy_serial_histories.*
transact  route_of_unique_values_is_unchecked    sim_tests   serial_histories.*
transact  route_through_a_reference_is_unchecked sim_tests   serial_histories.*
transact  route_through_a_shard_has_its_own_name sim_tests   serial_histories.*
transact  route_to_an_object_that_expires_is_unchecked sim_tests   heavy_serial_histories.*
transact  commit_is_checked_against_unswitched_names sim_tests an_unswitched_commit.makes*
transact  commit_is_safe_at_its_only_holder      sim_tests   a_commit.in_a_new_space*
transact  commit_overtakes_its_causes            sim_tests   a_commit.never_overtakes*
LIST
}

check_list() {
    local planted listed
    awk -v root=. -f tests/mutants/plant.awk tests/mutants/*.diff || return
    planted=$(grep -hoE 'mutant\("[a-z_]+"\)' tests/mutants/*.diff | sed 's/.*"\(.*\)".*/\1/' | sort -u)
    listed=$(list | awk '{ print $2 }' | sort -u)
    [ "$planted" = "$listed" ] && return
    echo "These bugs are only in tests/mutants/ (<) or only in the list of tests/mutants.sh (>):"
    diff <(echo "$planted") <(echo "$listed") || true
    return 1
}

run_check() { # MUTANT PROGRAM FILTER LOG
    local arguments=("--gtest_filter=$3" --gtest_fail_fast)
    if [[ $2 == fuzz_* ]]; then arguments=("$PWD/tests/fuzz/corpus/${2#fuzz_}" "-$3"); fi
    local program=$PWD/$build/$2
    if [[ $build == /* ]]; then program=$build/$2; fi
    (cd "$logs" && DUNLIN_MUTANT=$1 timeout --kill-after=5 300 "$program" "${arguments[@]}") >"$4" 2>&1 </dev/null
}

# "NAME [SEED]" of the first test of a log that failed or that ended the program.
killer() {
    if grep -q '^BROKEN PROMISE: ' "$1"; then
        sed -n '/^BROKEN PROMISE: /{s///p;q}' "$1" | tr ' ' '_'
        return
    fi
    awk '
        /^\[ RUN      \] / { name = $4; seed = said = ""; failed = 0; next }
        /^\[     SEED \] / { if (!failed) seed = $NF; next }
        / Failure$/ { failed = 1 }
        /^\[  FAILED  \] / || /^\[       OK \] / { if (/FAILED/ && name != "") exit; name = ""; next }
        said == "" && match(tolower($0), /seed[ =:]+[0-9]+/) {
            said = substr($0, RSTART, RLENGTH)
            sub(/.*[ =:]/, "", said)
        }
        END { print name, said != "" ? said : seed }' "$1"
}

passes() { # NUMBER PROGRAM FILTER
    local log=$logs/none_$1.log
    if run_check none "$2" "$3" "$log" && grep -qE '^\[  PASSED  \] [1-9]|, nothing found$' "$log"; then
        printf 'passes    %-10s %s\n' "$2" "$3"
    else
        printf 'FAILED    %-10s %s, without any bug\n%s\n' "$2" "$3" "$(tail -n 30 "$log" | sed 's/^/    /')"
    fi
}

finds() { # NUMBER AREA MUTANT PROGRAM FILTER
    local log=$logs/$3_$1.log check seed with
    if run_check "$3" "$4" "$5" "$log"; then
        printf 'SURVIVED  %-9s %-38s %s %s\n' "${@:2}"
        return
    fi
    read -r check seed < <(killer "$log")
    if [ -z "$check" ]; then
        printf 'FAILED    %-9s %-38s no test ran, see %s\n' "$2" "$3" "$log"
        return
    fi
    with=${seed:+seed $seed}
    printf 'killed    %-9s %-38s by %s, %s\n' "$2" "$3" "$check" "${with:-no seed needed}"
}

# Calls FUNCTION with the number and the words of each line of the input, several at a time.
for_each_line() { # FUNCTION
    local number=0 words
    while read -r -a words; do
        while (($(jobs -pr | wc -l) >= jobs)); do wait -n || true; done
        number=$((number + 1))
        "$1" $number "${words[@]}" &
    done
    wait
}

check_list || exit
case ${1:-} in
--check) exit ;;
esac
wanted() { if [ $# = 0 ]; then list; else list | awk -v p="$(IFS='|' && echo "$*")" '$2 ~ p'; fi; }
chosen=$(wanted "$@")
[ -n "$chosen" ] || { echo "No planted bug is called like that." && exit 1; }

mkdir -p "$logs"
cmake --build "$build" -j "$jobs" --target $(awk '{ print $3 }' <<<"$chosen" | sort -u)

{ awk '{ print $3, $4 }' <<<"$chosen" | sort -u | for_each_line passes && for_each_line finds <<<"$chosen"; } | tee "$logs/verdicts"

count() { grep -c "^$1  " "$logs/verdicts" || true; }
echo "$(count killed) killed, $(count SURVIVED) survived, $(count FAILED) failed"
[ "$(count killed)" = "$(wc -l <<<"$chosen")" ] && [ "$(count FAILED)" = 0 ]
