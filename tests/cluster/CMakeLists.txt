# Registers cluster_NAME, which runs SUBJECT/SCRIPT_test.py. Without CASES it runs the cases that no
# earlier line has named, so each case has one place. ../Suites.cmake explains the other arguments.
#   cairn_cluster_test(NAME TIER WEIGHT [OPTION...] [SCRIPT SCRIPT CASES CASE...])
function(cairn_cluster_test name tier weight)
  cmake_parse_arguments(ARG "" "SCRIPT" "CASES" ${ARGN})
  if(ARG_CASES)
    set(taken_${ARG_SCRIPT} ${taken_${ARG_SCRIPT}} ${ARG_CASES} PARENT_SCOPE)
  else()
    set(ARG_SCRIPT ${name})
    if(taken_${name})
      set(ARG_CASES --without ${taken_${name}})
    endif()
  endif()
  file(GLOB script */${ARG_SCRIPT}_test.py)
  cairn_suite(cluster_${name} ${tier} ${weight} ${ARG_UNPARSED_ARGUMENTS} COMMAND ${script} ${ARG_CASES})
endfunction()

# access/
cairn_cluster_test(certificates_quick ci 2 SCRIPT certificates CASES
  bad_certificates_and_ports_are_explained)
cairn_cluster_test(certificates full 1)
cairn_cluster_test(export_quick ci 2 SCRIPT export CASES
  the_verbs_say_what_they_did
  a_mount_gets_its_export_and_no_more)
cairn_cluster_test(export full 3)
cairn_cluster_test(rights full 1)

# accounting/
cairn_cluster_test(books_quick ci 2 SCRIPT books CASES
  written_comes_once_when_the_last_descriptor_is_closed
  an_ordinary_user_in_a_container_needs_no_certificate
  names_stay_text_and_a_cursor_goes_on_where_a_command_failed
  a_watch_follows_its_directory_and_ends_with_it)
cairn_cluster_test(books full 2)
cairn_cluster_test(feed_faults full 3 SCALES)
cairn_cluster_test(home_quotas ci 2)
cairn_cluster_test(quota_quick ci 2 SCRIPT quota CASES
  every_call_that_takes_room_is_refused_itself_and_all_others_work
  moves_links_and_owners_are_judged_with_what_is_still_buffered
  the_verbs_name_what_is_wrong_and_the_manual_is_true)
# Mounts commit by a timer, so counts of log entries and flushes depend on the speed.
cairn_cluster_test(quota_timed ci ALONE SCRIPT quota CASES
  creates_stay_in_the_queue_and_end_at_the_limit)
cairn_cluster_test(quota full 2 SCALES)

# caching/
cairn_cluster_test(cached_names_slow full ALONE SCRIPT cached_names CASES
  a_stopped_mount_shows_no_stale_name
  a_new_leader_leaves_no_stale_name
  a_revoked_name_is_not_used_while_its_expiry_is_blocked
  a_killed_mount_exits_although_an_expiry_is_blocked)
cairn_cluster_test(cached_names ci ALONE SCALES)
cairn_cluster_test(cycles full ALONE)
cairn_cluster_test(delegation_quick ci 2 SCRIPT delegation CASES
  an_untar_is_whole_although_the_leader_dies)
cairn_cluster_test(delegation full 2)
cairn_cluster_test(cold_reads ci 2 SCALES)
cairn_cluster_test(fast_names_quick ci ALONE SCRIPT fast_names CASES
  confined_mounts_queue_their_changes
  a_listing_elsewhere_costs_few_entries)
cairn_cluster_test(fast_names full 4)
cairn_cluster_test(frozen_quick ci 1 SCRIPT frozen CASES
  nothing_changes_it_and_it_reads_as_before)
cairn_cluster_test(frozen full 2 SCALES)
cairn_cluster_test(kernel_names ci ALONE)
cairn_cluster_test(lagging_quick ci 2 SCRIPT lagging CASES
  it_only_reads_follows_within_its_bound_and_holds_up_no_writer)
cairn_cluster_test(lagging full 3 SCALES)
cairn_cluster_test(moved_directories ci 2)
cairn_cluster_test(replaced_paths ci 2)

# commands/
cairn_cluster_test(bad_input full 1)
cairn_cluster_test(command_help ci 4)
cairn_cluster_test(arguments ci 2)
cairn_cluster_test(first_steps full 2)
cairn_cluster_test(operator_messages full 2)
cairn_cluster_test(quickstart full ALONE ON_HOST)
cairn_cluster_test(smoke ci 2)
cairn_cluster_test(verbs_quick ci 4 SCRIPT verbs CASES
  every_verb_is_listed_here_and_refuses_wrong_usage)
cairn_cluster_test(verbs full 2)

# consensus/
cairn_cluster_test(clock ci 2)
cairn_cluster_test(failover_timed full ALONE SCRIPT failover CASES
  ten_leaders_die_and_nobody_sees_an_error
  a_handover_is_hardly_noticed
  a_leader_that_is_stopped_in_order_hands_over)
cairn_cluster_test(one_failover ci ALONE SCRIPT failover CASES
  a_create_loop_goes_on_when_the_leader_dies)
cairn_cluster_test(failover full 2)
cairn_cluster_test(linearizability full 4 SCALES)
cairn_cluster_test(linearizability_checker ci 4)
cairn_cluster_test(linearizability_recorder ci 2)
cairn_cluster_test(membership full 3)

# coordination/
cairn_cluster_test(coordination_faults full 5 SCALES)
cairn_cluster_test(lock_quick ci 2 SCRIPT lock CASES
  everything_is_as_on_a_local_disk)
cairn_cluster_test(lock_timed full ALONE SCRIPT lock CASES
  a_lock_goes_from_mount_to_mount_in_the_order_of_coming)
cairn_cluster_test(lock full 1)
cairn_cluster_test(lock_run_quick ci 1 SCRIPT lock_run CASES
  commands_run_only_while_they_hold_their_lock)
cairn_cluster_test(lock_run_speed nightly ALONE SCRIPT lock_run CASES
  the_successor_of_a_killed_holder_runs_within_200_ms)
cairn_cluster_test(lock_run full 2 SCALES)
cairn_cluster_test(python ci 2)
cairn_cluster_test(queue_quick ci 2 SCRIPT queue CASES
  the_verbs_do_what_they_say)
cairn_cluster_test(queue full 2)
cairn_cluster_test(transaction_quick ci 2 SCRIPT transaction CASES
  the_verbs_do_what_they_say)
cairn_cluster_test(transaction full 1)

# files/
cairn_cluster_test(one_layout ci 2 SCRIPT layout CASES
  a_directory_decides_for_what_is_made_in_it)
cairn_cluster_test(layout full 2)
cairn_cluster_test(classes_quick ci 2 SCRIPT classes CASES
  a_directory_and_then_its_pool_choose_their_disks)
cairn_cluster_test(classes full 2)
cairn_cluster_test(erasure_coding_quick ci 2 SCRIPT erasure_coding CASES
  snapshots_and_clones_are_coded_and_nothing_seems_changed bad_layouts_are_refused)
cairn_cluster_test(erasure_coding_capacity full 2 SCRIPT erasure_coding CASES
  six_disks_of_one_gibibyte_take_three_as_many_files six_disks_of_one_gibibyte_take_three_as_one_file)
cairn_cluster_test(erasure_coding full 2)
cairn_cluster_test(local_read_quick ci 2 SCRIPT local_read CASES
  truncating_and_extending_from_another_mount_shows_no_old_byte)
cairn_cluster_test(local_read full 2)
cairn_cluster_test(ranges full 2 SCALES)
cairn_cluster_test(shared_file_quick ci 2 SCRIPT shared_file CASES
  writers_go_on_when_the_leader_dies)
cairn_cluster_test(shared_file full 2)
cairn_cluster_test(small_file_quick ci 2 SCRIPT small_file CASES
  small_files_need_no_chunkserver)
cairn_cluster_test(small_file full 2)
cairn_cluster_test(sync_cost ci ALONE)

# mirrors/
cairn_cluster_test(backup_programs full 2)
cairn_cluster_test(copy_slow full 2 SCALES SCRIPT copy CASES
  a_copy_ends_when_its_mount_dies_and_then_resumes
  a_million_files_need_little_memory)
cairn_cluster_test(copy ci 2 SCALES)
cairn_cluster_test(mirror_slow full 3 SCALES SCRIPT mirror CASES
  random_changes_arrive_although_the_copier_is_killed
  random_changes_arrive_although_mounts_and_leaders_are_killed
  the_cost_of_a_pass_follows_the_change
  a_full_cluster_blocks_neither_later_passes_nor_the_failover
  a_dead_mirror_shows_in_health_df_and_metrics)
cairn_cluster_test(mirror ci 3 SCALES)
cairn_cluster_test(mirror_target_slow full 2 SCRIPT mirror_target CASES
  a_cluster_that_its_history_or_a_patch_has_filled_recovers
  a_file_that_has_lost_writes_does_not_block_the_failover)
cairn_cluster_test(mirror_target ci 2)
cairn_cluster_test(second_site ci 1)

# monitoring/
cairn_cluster_test(dashboard_speed nightly ALONE ONLINE SCRIPT dashboard CASES
  the_page_shows_a_dead_chunkserver_and_its_repair
  ten_thousand_chunkservers_draw_in_under_a_second
  an_idle_cluster_stays_idle_also_with_the_page_open)
cairn_cluster_test(dashboard full 2 ONLINE)
cairn_cluster_test(monitoring ci 2)
cairn_cluster_test(mount_stats ci 1)
cairn_cluster_test(doctor full 4)
set_tests_properties(cluster_doctor PROPERTIES RUN_SERIAL TRUE)
cairn_cluster_test(prometheus full 1)

# mounts/
cairn_cluster_test(accepted_writes_quick ci 2 SCRIPT accepted_writes CASES
  moved_files_outlast_an_outage_and_umount_refuses_to_drop_them
  a_signal_and_cairn_sync_write_mapped_pages)
cairn_cluster_test(accepted_writes full 1)
cairn_cluster_test(extend full 1)
cairn_cluster_test(fence ci 1)
cairn_cluster_test(hang_timed ci ALONE SCRIPT hang CASES
  killed_processes_are_gone_and_the_mount_resumes)
cairn_cluster_test(hang_slow full 1 SCRIPT hang CASES
  an_open_that_timed_out_does_not_keep_the_space_of_a_removed_file)
cairn_cluster_test(hang ci 2)
cairn_cluster_test(hard_mount_quick ci 1 SCRIPT hard_mount CASES
  calls_wait_for_all_servers_and_can_be_killed
  calls_that_wait_through_a_partition_see_the_size_from_another_mount)
cairn_cluster_test(hard_mount_timed full ALONE SCRIPT hard_mount CASES
  thousands_of_callers_can_be_killed_and_their_calls_are_not_retried)
cairn_cluster_test(hard_mount full 1)
cairn_cluster_test(lost_session full 1)
cairn_cluster_test(mount_timed full ALONE SCRIPT mount CASES
  a_wipe_waits_for_nobody)
cairn_cluster_test(mount full 2)
cairn_cluster_test(mount_kinds full 2)
cairn_cluster_test(mount_upgrade_timed full ALONE SCRIPT mount_upgrade CASES
  the_pause_is_short_with_ten_thousand_open_files a_slow_sync_leaves_the_pauses_their_time)
cairn_cluster_test(mount_upgrade ci 2 SCALES)
cairn_cluster_test(mount_crash ci 1 SCALES)
cairn_cluster_test(umount full 2)

# network/
cairn_cluster_test(network_cut_timed full ALONE SCRIPT network_cut CASES
  a_host_that_was_cut_off_is_back_at_once)
cairn_cluster_test(network_cut full 2)
cairn_cluster_test(overload_quick ci 1 SCRIPT overload CASES
  a_copy_over_a_slow_link_sends_each_byte_once)
cairn_cluster_test(overload full 1)
cairn_cluster_test(slow_link full 1)

# recovery/
cairn_cluster_test(backup_quick ci 2 SCRIPT backup CASES
  a_restore_lists_a_deleted_file_and_brings_back_the_rest)
cairn_cluster_test(backup full 2)
cairn_cluster_test(old_image_quick ci 1 SCRIPT old_image CASES
  a_restore_is_the_way_past_the_guard)
cairn_cluster_test(old_image full 1)
cairn_cluster_test(power_cut full 3 SCALES)
cairn_cluster_test(rebuild full 2)
cairn_cluster_test(remount full 2)
cairn_cluster_test(synced_appends_quick ci 1 SCRIPT synced_appends CASES
  snapshots_and_the_trash_have_them an_evicted_mount_has_lost_nothing)
cairn_cluster_test(synced_appends full 1)

# replication/
cairn_cluster_test(any_copy full ALONE)
cairn_cluster_test(diverged ci 2)
cairn_cluster_test(fault full 3)
cairn_cluster_test(files_at_risk full 2 ONLINE)
cairn_cluster_test(fsck full 2 SCALES)
cairn_cluster_test(loss full 2)
cairn_cluster_test(repair full 4 SCALES)
cairn_cluster_test(lost_block ci 2 SCRIPT scrub CASES
  a_block_that_matches_nowhere_is_an_error_and_its_neighbours_are_not)
cairn_cluster_test(scrub full 2)

# snapshots/
cairn_cluster_test(clone_quick ci 2 SCRIPT clone CASES
  a_copy_takes_no_room_and_goes_its_own_way
  the_count_of_every_copy_fits_an_int)
cairn_cluster_test(clone_speed nightly ALONE SCRIPT clone CASES
  a_huge_file_is_copied_within_a_second)
cairn_cluster_test(clone full 3 SCALES)
cairn_cluster_test(job_quick ci 2 SCRIPT job CASES
  a_clone_equals_its_source_takes_no_room_and_goes_its_own_way)
cairn_cluster_test(job_speed nightly ALONE SCRIPT job CASES
  a_job_is_quick_and_lets_others_through)
cairn_cluster_test(job full 4 SCALES)
cairn_cluster_test(layer_speed nightly ALONE)
cairn_cluster_test(layers_quick ci 2 SCRIPT layers CASES
  removing_snapshots_frees_what_the_dry_run_says)
cairn_cluster_test(layers full 2 SCALES)
cairn_cluster_test(snapshot_quick ci 2 SCRIPT snapshot CASES
  a_snapshot_has_what_was_buffered_and_nothing_changes_it)
cairn_cluster_test(snapshot_timed full ALONE SCALES SCRIPT snapshot CASES
  open_files_go_on_through_many_snapshots)
cairn_cluster_test(snapshot full 3)
cairn_cluster_test(snapshot_load_speed nightly ALONE SCRIPT snapshot_load CASES
  idle_files_cost_nothing
  writers_in_the_tree_wait_briefly_and_others_not_at_all)
cairn_cluster_test(snapshot_load full 4 SCALES)
cairn_cluster_test(trash_quick ci 2 SCRIPT trash CASES
  a_removed_tree_comes_back_and_the_manual_is_true)
cairn_cluster_test(trash_speed nightly ALONE SCRIPT trash CASES
  removing_costs_no_more_and_the_purge_outruns_it)
cairn_cluster_test(trash full 3 SCALES)
cairn_cluster_test(undo ci 2)
cairn_cluster_test(repeated_undo ci 2)
cairn_cluster_test(restore_in_place_large full 2 SCRIPT restore_in_place CASES
  a_directory_of_many_entries_is_replaced_in_parts)
cairn_cluster_test(restore_in_place ci 2)
cairn_cluster_test(rollback_large full 2 SCRIPT rollback CASES
  no_change_comes_between_the_steps_of_a_large_exchange)
cairn_cluster_test(rollback ci 2)
cairn_cluster_test(live_postgres full 2 SCRIPT live_databases CASES
  every_part_of_a_running_postgres_is_protected)
cairn_cluster_test(live_databases ci 2)
cairn_cluster_test(retained_space_quick ci 2 SCRIPT retained_space CASES
  appended_chunks_are_not_copied_and_unseen_blocks_are_freed
  holes_over_a_snapshot_take_no_space_after_a_repair)
cairn_cluster_test(retained_space full 3)
cairn_cluster_test(transient_shortage full 3)

# storage/
cairn_cluster_test(ailing full 1)
cairn_cluster_test(coded_hosts full 2 SCALES)
cairn_cluster_test(coding_cost_speed nightly ALONE SCRIPT coding_cost CASES
  an_overwrite_takes_at_most_twice_its_time_under_a_snapshot
  coding_takes_no_more_cpu_time_than_writing)
cairn_cluster_test(coding_cost full 1 SCALES)
cairn_cluster_test(disks full 2)
cairn_cluster_test(file_systems full 3)
cairn_cluster_test(full full 3 SCALES)
cairn_cluster_test(interrupted_moves full 1 SCALES)
cairn_cluster_test(moving_files full ALONE SCALES)
cairn_cluster_test(near_full_quick ci 2 SCRIPT near_full CASES
  a_full_metaserver_disk_drops_no_accepted_write
  refused_bytes_are_not_read_back_from_the_page_cache)
cairn_cluster_test(near_full full 4)
cairn_cluster_test(shortage full 2)
cairn_cluster_test(unmounted_disk full 2)
cairn_cluster_test(write_back full 1)

# The longest suites of each tier start first. A cost is roughly a time in seconds.
set_tests_properties(cluster_overload PROPERTIES COST 600)
set_tests_properties(cluster_accepted_writes cluster_ailing cluster_bad_input cluster_dashboard cluster_hard_mount
                     cluster_layers cluster_shortage cluster_slow_link PROPERTIES COST 300)
set_tests_properties(cluster_fence cluster_monitoring cluster_smoke PROPERTIES COST 40)

# Each of these may install the npm packages.
set_tests_properties(cluster_dashboard cluster_files_at_risk PROPERTIES RESOURCE_LOCK npm)
# The soak runs at a higher priority. Beside it even the fast links measure as slow, and a browser
# takes longer to load a page than a repair takes to start.
set_property(TEST cluster_slow_link cluster_dashboard APPEND PROPERTY RESOURCE_LOCK soak)

# Benchmarks at small sizes. They fail if a call fails or a byte is wrong, and check no time.
set(bench ${PROJECT_SOURCE_DIR}/bench)
cairn_suite(bench_rack nightly ALONE
  COMMAND ${bench}/rack --bin ${CMAKE_BINARY_DIR}/bin --targets cairn --quick --rounds 1 --source /usr/include/c++
          --only write,tree,read,hot,beside,checkpoint,dataset,tar,frozen,sick,repair,busy,grow,ingest)
cairn_suite(bench_scale nightly ALONE COMMAND ${bench}/scale --bin ${CMAKE_BINARY_DIR}/bin --disks 48)
cairn_suite(bench_many_files nightly 8 COMMAND ${bench}/many_files.py --files 200000)

# users/
cairn_cluster_test(arrivals ci 2)
cairn_cluster_test(command_rights ci 2)
cairn_cluster_test(isolation ci 2)
cairn_cluster_test(job_durability full 2)
cairn_cluster_test(incomplete_files full 2)
cairn_cluster_test(damaged_inputs full 1)
cairn_cluster_test(unsynced_copies full 1)
cairn_cluster_test(paused_workers full 2)
cairn_cluster_test(python_concurrency ci 2)
cairn_cluster_test(workers ci 2)
