#!/usr/bin/env python3
"""Checks what reviews should not have to: who includes whom, sizes, mirrored tests, READMEs.

  scripts/check_tree.py [ROOT]       lists `path:line: rule` and exits 1 if anything is wrong
"""
import ast
import os
import re
import subprocess
import sys
from collections.abc import Iterator

from dependency_rules import MAY_INCLUDE, REPLICATION, check_dependencies, owner_of

# The state of these folders is private to its classes.
ENCAPSULATED = ("client/", REPLICATION)
MAX_PUBLIC_FIELDS = 12

# Sources without a test file of the same name: the test that covers them, or why there is none.
MIRRORED = ["common", "permissions", "namespace", "rpc", "raft", "metaserver", "chunkserver",
            "client", "monitoring", "health"]
COVERED_BY = {
    "client/mount_calls.cc": "tests/client/file_system_test.cc",
    **dict.fromkeys(["client/crash_recorder.cc", "client/unfinished_work.cc"],
                    "tests/client/crash_recovery_test.cc"),
    **dict.fromkeys(["client/locks/lock_handover.cc", "client/metadata/session_handover.cc",
                     "client/write/file_writer_handover.cc"], "tests/client/handover_test.cc"),
    **dict.fromkeys(["chunkserver/replication/layers/layer_calls.cc",
                     "chunkserver/replication/layers/stored_layer.cc"],
                    "tests/chunkserver/replication/layers/coded_chunk_test.cc"),
    **dict.fromkeys(["chunkserver/replication/read/layer_read_path.cc",
                     "chunkserver/replication/write/layer_write_path.cc"],
                    "tests/chunkserver/replication/write/move_path_test.cc"),
    **dict.fromkeys(
        ["metaserver/placement/fault_tolerance.cc", "metaserver/placement/plan_rebuilds.cc"],
        "tests/metaserver/placement/coded_sets_test.cc"),
    "metaserver/placement/layout_pools.cc": "tests/metaserver/machine/cluster/set_layout_test.cc",
    **dict.fromkeys(
        ["metaserver/api/admin/layout_apply.cc", "metaserver/api/admin/move_admin.cc",
         "metaserver/api/backup/moved_layer_search.cc", "metaserver/leader/moves/layer_mover.cc",
         "metaserver/leader/moves/move_backlog.cc", "metaserver/leader/moves/move_route.cc",
         "metaserver/leader/moves/move_starter.cc", "metaserver/reports/overview/layout_status.cc"],
        "tests/cluster/storage/erasure_coding_test.py"),
    "metaserver/api/admin/pool_admin.cc": "tests/cluster/files/classes_test.py",
    "metaserver/machine/usage/readiness.cc": "tests/metaserver/machine/apply/observers_test.cc",
    **dict.fromkeys(
        ["metaserver/group_watch.cc", "metaserver/services.cc", "metaserver/storage.cc"],
        "tests/metaserver/server_test.cc"),
    "metaserver/leader/accounting/accounting_task.cc":
        "tests/metaserver/api/admin/books_admin_test.cc",
    "metaserver/reports/search/server_health.cc": "tests/metaserver/reports/health/health_test.cc",
    **dict.fromkeys(["client/server_observer.cc", "metaserver/api/metadata/wait_handlers.cc",
                     "rpc/link_state.cc", "rpc/server_probes.cc"],
                    "tests/cluster/monitoring/doctor_test.py"),
    # These need a kernel and several servers.
    "cli/files/resolved_path.cc": "tests/cluster/users/command_rights_test.py",
    "cli/coordination/worker_backoff.cc": "tests/cluster/users/workers_test.py",
    "client/unleased/peek_channel.cc": "tests/cluster/caching/frozen_test.py",
    "client/unleased/peeked_tree.cc": "tests/cluster/caching/frozen_test.py",
    "client/unleased/promises.cc": "tests/cluster/caching/frozen_test.py",
    "client/unleased/unleased_names.cc": "tests/cluster/caching/frozen_test.py",
    "client/unleased/unleased_opens.cc": "tests/cluster/caching/frozen_test.py",
    "client/metadata/transactions.cc": "tests/cluster/coordination/transaction_test.py",
    "fuse_client/call_operations.cc": "tests/cluster/coordination/transaction_test.py",
    **dict.fromkeys(
        ["cli/trash/trash_pages.cc", "cli/trash/trash_restore.cc", "cli/trash/trash_verbs.cc",
         "metaserver/leader/trash/full_disks.cc", "metaserver/api/metadata/trash_handlers.cc"],
        "tests/cluster/snapshots/trash_test.py"),
    **dict.fromkeys(["cli/trash/undo_run.cc", "cli/trash/undo_scope.cc",
                     "cli/trash/journal_pairs.cc",
                     "metaserver/machine/trash/recreated_directories.cc"],
                    "tests/cluster/snapshots/undo_test.py"),
    "metaserver/api/metadata/queued_removals.cc": "tests/cluster/snapshots/undo_test.py",
    "cli/trash/database_job.cc": "tests/cluster/snapshots/repeated_undo_test.py",
    "cli/trash/removed_parents.cc": "tests/cluster/snapshots/repeated_undo_test.py",
    "cli/trash/undo_since.cc": "tests/cli/trash/undo_plan_test.cc",
    "metaserver/machine/trash/displacement.cc": "tests/cluster/snapshots/repeated_undo_test.py",
    "metaserver/machine/trash/lost_journals.cc": "tests/cluster/snapshots/repeated_undo_test.py",
    "metaserver/machine/trash/trash_selection.cc":
        "tests/metaserver/machine/jobs/trash_source_test.cc",
    **dict.fromkeys(["cli/trash/deletions.cc", "cli/trash/undo_choice.cc"],
                    "tests/cli/trash/undo_plan_test.cc"),
    "cli/snapshots/schedule.cc": "tests/cluster/snapshots/snapshot_test.py",
    # The simulation compares all that these do with full copies.
    **dict.fromkeys(
        ["metaserver/machine/layers/file_layers.cc", "metaserver/machine/rows/layer_rows.cc",
         "metaserver/machine/layers/layer_steps.cc", "metaserver/machine/snapshots/diff.cc",
         "metaserver/machine/snapshots/row_history.cc", "metaserver/machine/snapshots/past_view.cc",
         "metaserver/machine/rows/snapshot_rows.cc",
         "metaserver/machine/snapshots/snapshot_steps.cc",
         "metaserver/machine/snapshots/tree_side.cc"],
        "tests/simulation/snapshots/simulation_test.cc"),
    "metaserver/leader/jobs/tree_job_runner.cc": "tests/cluster/snapshots/job_test.py",
    "metaserver/api/metadata/job_handlers.cc": "tests/cluster/snapshots/job_test.py",
    # Small pieces of a mechanism whose test drives it whole.
    **dict.fromkeys(
        ["metaserver/machine/rows/trash_rows.cc", "metaserver/machine/trash/trash_steps.cc"],
        "tests/metaserver/machine/trash/trash_keeper_test.cc"),
    "metaserver/leader/access/snapshot_rights.cc":
        "tests/metaserver/api/metadata/snapshot_handlers_test.cc",
    **dict.fromkeys(
        ["metaserver/leader/snapshots/mirror_status.cc",
         "metaserver/machine/snapshots/mirror_rows.cc",
         "metaserver/reports/health/mirror_health.cc"],
        "tests/metaserver/api/metadata/mirror_handlers_test.cc"),
    "metaserver/reports/health/schedule_health.cc":
        "tests/metaserver/leader/snapshots/schedules_test.cc",
    "metaserver/machine/snapshots/clone_file.cc":
        "tests/metaserver/api/metadata/clone_handlers_test.cc",
    "metaserver/leader/snapshots/cold_files.cc":
        "tests/metaserver/api/metadata/clone_handlers_test.cc",
    "metaserver/leader/proposals/write_gate.cc":
        "tests/metaserver/leader/snapshots/snapshot_taker_test.cc",
    "metaserver/leader/sessions/lease_snapshots.cc":
        "tests/metaserver/leader/snapshots/snapshot_taker_test.cc",
    "metaserver/machine/snapshots/retention.cc":
        "tests/metaserver/leader/snapshots/schedules_test.cc",
    "metaserver/leader/snapshots/snapshots.cc":
        "tests/metaserver/leader/snapshots/snapshot_taker_test.cc",
    "metaserver/runtime/task_loop.cc": "tests/metaserver/leader/snapshots/schedules_test.cc",
    "metaserver/leader/snapshots/writer_pauses.cc":
        "tests/metaserver/leader/snapshots/snapshot_taker_test.cc",
    "chunkserver/replication/write/fold_plan.cc":
        "tests/chunkserver/replication/write/fold_path_test.cc",
    "metaserver/leader/reclaim/fold_budget.cc":
        "tests/metaserver/leader/reclaim/layer_collector_test.cc",
    "metaserver/leader/retained/layer_viewers.cc":
        "tests/metaserver/leader/retained/layer_pruner_test.cc",
    "metaserver/machine/jobs/directory_settings.cc":
        "tests/cluster/snapshots/restore_in_place_test.py",
    "metaserver/machine/jobs/entry_exchange.cc": "tests/cluster/snapshots/restore_in_place_test.py",
    "metaserver/machine/jobs/entry_moves.cc": "tests/cluster/snapshots/restore_in_place_test.py",
    **dict.fromkeys(
        ["client/mapped_holes.cc", "client/metadata/user_threads.cc",
         "metaserver/leader/transactions/freeze_check.cc",
         "metaserver/machine/frozen/frozen_listing.cc",
         "metaserver/machine/transactions/freeze_scope.cc",
         "metaserver/machine/queues/job_access.cc", "metaserver/machine/trash/moved_trash.cc"],
        "tests/cluster/users/isolation_test.py"),
    "cli/trash/database_servers.cc": "tests/cluster/snapshots/live_databases_test.py",
    "metaserver/machine/jobs/endangered_databases.cc":
        "tests/cluster/snapshots/restore_in_place_test.py",
    "metaserver/leader/jobs/job_proposer.cc": "tests/cluster/snapshots/restore_in_place_test.py",
    "cli/jobs/directory_copy.cc": "tests/cluster/snapshots/restore_in_place_test.py",
    "metaserver/machine/jobs/kept_directories.cc":
        "tests/cluster/snapshots/restore_in_place_test.py",
    "metaserver/machine/jobs/replaced_tree.cc": "tests/cluster/snapshots/restore_in_place_test.py",
    "metaserver/machine/jobs/restore_usage.cc": "tests/cluster/snapshots/restore_in_place_test.py",
    "cli/jobs/restored_journals.cc": "tests/cluster/snapshots/restore_in_place_test.py",
    "metaserver/machine/jobs/restore_in_place.cc":
        "tests/cluster/snapshots/restore_in_place_test.py",
    "metaserver/machine/jobs/surviving_links.cc":
        "tests/cluster/snapshots/restore_in_place_test.py",
    "metaserver/machine/snapshots/inherited_snapshots.cc":
        "tests/cluster/snapshots/restore_in_place_test.py",
    "metaserver/leader/retained/group_retirement.cc":
        "tests/cluster/snapshots/retained_space_test.py",
    "metaserver/leader/retained/paced_scan.cc": "tests/cluster/snapshots/retained_space_test.py",
    "metaserver/leader/trash/space_forecast.cc":
        "tests/metaserver/leader/trash/trash_purger_test.cc",
    "metaserver/leader/retained/retained_space.cc":
        "tests/cluster/snapshots/retained_space_test.py",
    "metaserver/leader/retained/snapshot_space.cc":
        "tests/cluster/snapshots/retained_space_test.py",
    "metaserver/leader/retained/trash_census.cc": "tests/cluster/snapshots/retained_space_test.py",
    "metaserver/leader/snapshots/snapshot_listing.cc":
        "tests/cluster/snapshots/retained_space_test.py",
    "metaserver/leader/snapshots/sync_wait.cc": "tests/cluster/snapshots/retained_space_test.py",
    "metaserver/machine/jobs/hidden_tree.cc":
        "tests/metaserver/machine/jobs/tree_job_steps_test.cc",
    "metaserver/machine/jobs/inode_copier.cc":
        "tests/metaserver/machine/jobs/tree_job_steps_test.cc",
    "metaserver/machine/jobs/job_target.cc": "tests/metaserver/machine/jobs/tree_job_steps_test.cc",
    "metaserver/machine/jobs/tree_job_info.cc":
        "tests/metaserver/machine/jobs/tree_job_steps_test.cc",
    "metaserver/machine/rows/tree_job_rows.cc":
        "tests/metaserver/machine/jobs/tree_job_steps_test.cc",
    "metaserver/machine/jobs/tree_source.cc":
        "tests/metaserver/machine/jobs/tree_job_steps_test.cc",
    "metaserver/placement/move_plan.cc": "tests/metaserver/placement/plan_moves_test.cc",
    "metaserver/placement/rebalance_progress.cc": "tests/metaserver/placement/plan_balance_test.cc",
    "chunkserver/heartbeat_route.cc": "tests/chunkserver/metaserver_calls_test.cc",
    "chunkserver/replication/core/layer_access.cc":
        "tests/chunkserver/replication/read/layer_view_test.cc",
    "chunkserver/replication/read/absence_check.cc":
        "tests/chunkserver/replication/read/layer_view_test.cc",
    "chunkserver/replication/map/era_list.cc":
        "tests/chunkserver/replication/write/era_sync_test.cc",
    "metaserver/leader/disks/era_tally.cc": "tests/metaserver/leader/disks/era_watch_test.cc",
    "chunkserver/replication/disk/own_disk.cc":
        "tests/chunkserver/replication/write/write_path_test.cc",
    "chunkserver/replication/disk/own_space.cc":
        "tests/chunkserver/replication/write/write_admission_test.cc",
    "chunkserver/replication/group/backfill_handle.cc":
        "tests/chunkserver/replication/group/placement_group_test.cc",
    "chunkserver/replication/group/pending_write.cc":
        "tests/chunkserver/replication/group/placement_group_test.cc",
    "chunkserver/replication/integrity/divergence_path.cc":
        "tests/chunkserver/scrub/scrubber_test.cc",
    "chunkserver/scrub/replica_comparer.cc":
        "tests/chunkserver/scrub/scrubber_test.cc",
    "chunkserver/replication/disk/provisional_writes.cc":
        "tests/chunkserver/replication/recovery/equal_crc_guard_test.cc",
    "chunkserver/replication/peers/block_hashes.cc":
        "tests/chunkserver/replication/recovery/equal_crc_guard_test.cc",
    "cli/repair/diverged_chunks.cc": "tests/cluster/replication/diverged_test.py",
    "cli/repair/scrub_diverged.cc": "tests/cluster/replication/diverged_test.py",
    "cli/repair/scrub_inspect.cc": "tests/cluster/replication/diverged_test.py",
    "cli/repair/scrub_resolve.cc": "tests/cluster/replication/diverged_test.py",
    "metaserver/api/admin/divergence_admin.cc": "tests/cluster/replication/diverged_test.py",
    "chunkserver/replication/map/cluster_reports.cc":
        "tests/chunkserver/replication/recovery/chunk_collector_test.cc",
    "chunkserver/replication/peers/chunk_sender.cc":
        "tests/chunkserver/replication/recovery/member_comparer_test.cc",
    "chunkserver/replication/peers/remote_member.cc":
        "tests/chunkserver/replication/recovery/member_comparer_test.cc",
    "chunkserver/replication/recovery/activation.cc":
        "tests/chunkserver/replication/recovery/peering_test.cc",
    "chunkserver/replication/recovery/extra_chunks.cc":
        "tests/chunkserver/replication/recovery/member_comparer_test.cc",
    "chunkserver/replication/recovery/recovery_handlers.cc":
        "tests/chunkserver/replication/write/replica_write_path_test.cc",
    "chunkserver/replication/recovery/recovery_scheduler.cc":
        "tests/chunkserver/replication/recovery/backfiller_test.cc",
    "chunkserver/replication/recovery/piece_pacer.cc":
        "tests/chunkserver/replication/recovery/chunk_copier_test.cc",
    "chunkserver/replication/replication.cc":
        "tests/chunkserver/replication/write/write_path_test.cc",
    "chunkserver/store/chunk_change.cc": "tests/chunkserver/store/chunk_writer_test.cc",
    "chunkserver/store/index_database.cc": "tests/chunkserver/store/chunk_index_test.cc",
    "chunkserver/store/store_parts.cc": "tests/chunkserver/store/chunk_store_test.cc",
    "common/self_restart.cc": "tests/cluster/storage/shortage_test.py",
    "metaserver/reports/search/tree_walk.cc": "tests/metaserver/reports/search/file_search_test.cc",
    "client/cache/recall_handler.cc": "tests/client/cache/leases_test.cc",
    "client/chunks/chunk_client.cc": "tests/client/file_system_test.cc",
    "client/chunks/chunk_client_write.cc": "tests/client/chunks/kept_writes_test.cc",
    "client/chunks/chunk_client_sync.cc": "tests/client/write_back_test.cc",
    "client/delegation/change_queue.cc": "tests/client/delegation/delegation_state_test.cc",
    "client/delegation/commands.cc": "tests/client/delegation/delegation_state_test.cc",
    "client/delegation/delegated_rows.cc": "tests/client/delegation/delegation_state_test.cc",
    "client/delegation/local_namespace.cc": "tests/client/metadata/delegation_test.cc",
    "client/delegation/lost_changes.cc": "tests/client/delegation/delegation_state_test.cc",
    "chunkserver/replication/group/arrival_order.cc":
        "tests/chunkserver/replication/recovery/backfill_order_test.cc",
    "client/chunks/own_host.cc": "tests/client/chunks/cluster_map_test.cc",
    "client/file_state.cc": "tests/client/cache/leases_test.cc",
    "client/file_table.cc": "tests/client/file_system_test.cc",
    "client/moved_files.cc": "tests/client/write_back_test.cc",
    "chunkserver/replication/write/fence_sync.cc": "tests/cluster/users/unsynced_copies_test.py",
    "client/power_loss_check.cc": "tests/cluster/users/damaged_inputs_test.py",
    "fuse_client/write_scopes_reads.cc": "tests/cluster/users/damaged_inputs_test.py",
    "client/selective_sync.cc": "tests/client/write_back_test.cc",
    "client/incomplete_files.cc": "tests/client/write_back_test.cc",
    "fuse_client/stale_size.cc": "tests/cluster/mounts/hard_mount_test.py",
    "fuse_client/process_lineages.cc": "tests/fuse_client/write_scopes_test.cc",
    "metaserver/machine/usage/incomplete_links.cc": "tests/metaserver/machine/usage/usage_test.cc",
    "client/sync_without_open.cc": "tests/cluster/users/job_durability_test.py",
    "client/held_jobs.cc": "tests/cluster/users/job_durability_test.py",
    "client/interrupted_jobs.cc": "tests/client/write_back_test.cc",
    "client/unsynced_files.cc": "tests/client/write_back_test.cc",
    "client/local_read/local_grant.cc": "tests/client/local_read/local_reads_test.cc",
    "client/local_read/local_page_view.cc": "tests/chunkserver/local/local_page_test.cc",
    "client/metadata/file_calls.cc": "tests/cluster/accounting/books_test.py",
    "metaserver/machine/feed/feed_writer.cc": "tests/metaserver/machine/feed/feed_reader_test.cc",
    "metaserver/machine/rows/name_rows.cc": "tests/metaserver/machine/apply/observers_test.cc",
    "metaserver/machine/usage/sum_check.cc": "tests/metaserver/machine/apply/observers_test.cc",
    "metaserver/machine/usage/sums.cc": "tests/metaserver/machine/apply/observers_test.cc",
    "client/metadata/quota_calls.cc": "tests/cluster/accounting/quota_test.py",
    "metaserver/api/admin/user_health.cc": "tests/cluster/accounting/home_quotas_test.py",
    "metaserver/leader/proposals/quota_watch.cc":
        "tests/metaserver/api/metadata/quota_handlers_test.cc",
    "metaserver/machine/quotas/change_allowances.cc":
        "tests/metaserver/machine/quotas/quota_keeper_test.cc",
    "metaserver/machine/quotas/set_quota.cc":
        "tests/metaserver/machine/quotas/quota_keeper_test.cc",
    "metaserver/machine/quotas/quota_status.cc":
        "tests/metaserver/machine/quotas/quota_keeper_test.cc",
    "metaserver/reports/health/room_census.cc":
        "tests/metaserver/machine/quotas/quota_keeper_test.cc",
    "metaserver/machine/quotas/standing.cc": "tests/metaserver/machine/quotas/quota_keeper_test.cc",
    "metaserver/machine/transactions/freeze_steps.cc":
        "tests/metaserver/machine/frozen/frozen_trees_test.cc",
    "metaserver/leader/transactions/freshness.cc":
        "tests/metaserver/machine/frozen/frozen_trees_test.cc",
    "metaserver/leader/transactions/leader_query.cc":
        "tests/metaserver/machine/frozen/frozen_trees_test.cc",
    "metaserver/api/metadata/peek_handlers.cc":
        "tests/metaserver/machine/frozen/frozen_trees_test.cc",
    "metaserver/leader/transactions/job_waiters.cc": "tests/metaserver/machine/queues/jobs_test.cc",
    "metaserver/machine/queues/queue_status.cc": "tests/metaserver/machine/queues/jobs_test.cc",
    "metaserver/machine/transactions/queue_steps.cc":
        "tests/metaserver/machine/queues/jobs_test.cc",
    "metaserver/api/metadata/transaction_handlers.cc":
        "tests/metaserver/machine/transactions/request_check_test.cc",
    "metaserver/machine/transactions/lives.cc":
        "tests/metaserver/leader/transactions/expirer_test.cc",
    "metaserver/machine/transactions/name_steps.cc":
        "tests/metaserver/machine/transactions/transact_test.cc",
    "metaserver/machine/transactions/transaction_run.cc":
        "tests/metaserver/machine/transactions/transact_test.cc",
    "metaserver/machine/cluster/keep_books.cc": "tests/metaserver/machine/apply/observers_test.cc",
    "namespace/rows/find_inode.cc": "tests/metaserver/api/metadata/files_handlers_test.cc",
    "rpc/grpc_watch.cc": "tests/cluster/accounting/books_test.py",
    "client/metadata/conversions.cc": "tests/client/file_system_test.cc",
    "client/metadata/call_requests.cc": "tests/fuzz/mount_ioctl_fuzz.cc",
    "client/metadata/event_listener.cc": "tests/client/cache/leases_test.cc",
    "client/write/file_writer_commit.cc": "tests/client/write/commit_test.cc",
    "client/write/file_writer_flush.cc": "tests/client/write/flush_test.cc",
    "client/write/file_writer_promotion.cc": "tests/client/write/small_files_test.cc",
    "client/write/file_writer_state.cc": "tests/client/write/file_writer_test.cc",
    "common/system_clock.cc": "tests/common/clock_test.cc",
    "common/wait_limit.cc": "tests/common/await_test.cc",
    "health/metaserver_health.cc": "tests/cli/metaservers/metaserver_health_test.cc",
    "health/metaserver_view.cc": "tests/cli/metaservers/group_view_test.cc",
    "metaserver/api/backup/disk_inventory.cc": "tests/metaserver/api/backup/backup_service_test.cc",
    "metaserver/api/backup/restored_layer.cc": "tests/cluster/snapshots/layers_test.py",
    "metaserver/leader/expiry/append_recovery.cc": "tests/cluster/recovery/synced_appends_test.py",
    "metaserver/machine/cluster/commit_writes.cc":
        "tests/metaserver/api/metadata/write_handlers_test.cc",
    "metaserver/machine/cluster/recover_appends.cc":
        "tests/metaserver/leader/expiry/recovering_files_test.cc",
    "metaserver/leader/reclaim/fold_round.cc":
        "tests/metaserver/leader/reclaim/layer_collector_test.cc",
    "metaserver/leader/reclaim/freeze_queue.cc":
        "tests/metaserver/leader/reclaim/layer_collector_test.cc",
    "metaserver/leader/reclaim/layer_folder.cc":
        "tests/metaserver/leader/reclaim/layer_collector_test.cc",
    "metaserver/leader/reclaim/removal_plan.cc":
        "tests/metaserver/leader/reclaim/removal_meter_test.cc",
    "metaserver/leader/reclaim/removal_round.cc": "tests/metaserver/leader/reclaim/reaper_test.cc",
    "metaserver/leader/retained/layer_holders.cc":
        "tests/metaserver/reports/fsck/layer_check_test.cc",
    "metaserver/api/backup/restore_scan.cc": "tests/metaserver/api/backup/backup_service_test.cc",
    "metaserver/api/backup/backup_source.cc": "tests/metaserver/api/backup/backup_service_test.cc",
    "metaserver/machine/apply/command_table.cc":
        "tests/metaserver/machine/apply/required_version_test.cc",
    "metaserver/machine/cluster/commit_changes.cc":
        "tests/metaserver/api/metadata/delegation_handlers_test.cc",
    "metaserver/api/metadata/metadata_service.cc": "tests/metaserver/api/metadata/pipeline_test.cc",
    "metaserver/leader/proposals/orphan_release.cc":
        "tests/metaserver/api/metadata/removal_handlers_test.cc",
    "metaserver/leader/proposals/proposer.cc":
        "tests/metaserver/leader/proposals/entry_replies_test.cc",
    "metaserver/leader/expiry/session_keeper.cc":
        "tests/metaserver/api/metadata/session_handlers_test.cc",
    "metaserver/leader/sessions/lease_delegations.cc":
        "tests/metaserver/api/metadata/delegation_handlers_test.cc",
    "namespace/operations/delegable.cc": "tests/client/metadata/delegation_test.cc",
    "namespace/operations/queries.cc": "tests/metaserver/api/metadata/lookup_handlers_test.cc",
    "metaserver/machine/cluster/restore.cc": "tests/metaserver/api/backup/backup_service_test.cc",
    "metaserver/reports/fsck/chunk_inspector.cc": "tests/cluster/replication/fsck_test.py",
    "metaserver/leader/reclaim/chunk_remover.cc": "tests/metaserver/leader/reclaim/reaper_test.cc",
    # One class, run by the thousand seeds.
    "raft/core/election.cc": "tests/simulation/simulation_test.cc",
    "raft/core/following.cc": "tests/simulation/simulation_test.cc",
    "raft/core/history.cc": "tests/scripts/raft_script_test.cc",
    "raft/core/leader_snapshots.cc": "tests/simulation/simulation_test.cc",
    "raft/core/leading.cc": "tests/simulation/simulation_test.cc",
    "raft/core/membership_change.cc": "tests/simulation/simulation_test.cc",
    "raft/core/message.cc": "tests/simulation/simulation_test.cc",
    "raft/core/output.cc": "tests/simulation/simulation_test.cc",
    "raft/core/raft_core.cc": "tests/simulation/simulation_test.cc",
    "raft/core/transfer.cc": "tests/scripts/raft_script_test.cc",
    "raft/raft_node_apply.cc": "tests/raft/raft_node_test.cc",
    "raft/raft_node_disk.cc": "tests/raft/raft_node_test.cc",
    "raft/raft_node_open.cc": "tests/raft/raft_node_test.cc",
    "raft/raft_node_stop.cc": "tests/raft/raft_node_test.cc",
    "rpc/connection_reading.cc": "tests/rpc/channel_test.cc",
    "rpc/peer_trust.cc": "tests/metaserver/leader/access/principal_test.cc",
    "rpc/grpc_channel.cc": "tests/rpc/grpc_bridge_test.cc",
    "rpc/grpc_credentials.cc": "tests/rpc/grpc_bridge_test.cc",
    "rpc/grpc_reflection.cc": "tests/rpc/grpc_bridge_test.cc",
    "rpc/grpc_server.cc": "tests/rpc/grpc_bridge_test.cc",
    "rpc/grpc_status.cc": "tests/rpc/grpc_bridge_test.cc",
    "rpc/grpc_unary.cc": "tests/rpc/grpc_bridge_test.cc",
    "rpc/certificate.cc": "tests/rpc/handshake_test.cc",
    "rpc/grpc_log.cc": "tests/rpc/handshake_test.cc",
    "rpc/grpc_probe.cc": "tests/rpc/handshake_test.cc",
    "rpc/tls_credentials.cc": "tests/rpc/handshake_test.cc",
    "rpc/method_table.cc": "tests/rpc/rights_test.cc",
    "rpc/listener.cc": "tests/rpc/server_test.cc",
    "rpc/server_call.cc": "tests/rpc/server_test.cc",
    "rpc/server_connection.cc": "tests/rpc/server_test.cc",
    "rpc/socket_bio.cc": "tests/rpc/tls_test.cc",
    "rpc/stream.cc": "tests/rpc/channel_test.cc",
    "rpc/tls_stream.cc": "tests/rpc/tls_test.cc",
    "monitoring/probes.cc": "tests/monitoring/http_server_test.cc",
    # Only real processes show these.
    "metaserver/api/dashboard/overview_service.cc": "tests/cluster/monitoring/monitoring_test.py",
    "chunkserver/main.cc": "tests/cluster/commands/smoke_test.py",
    "chunkserver/replication/peers/peers.cc": "tests/cluster/commands/smoke_test.py",
    "chunkserver/server.cc": "tests/cluster/commands/smoke_test.py",
    "rpc/missing_certificate.cc": "tests/cluster/access/certificates_test.py",
    "metaserver/main.cc": "tests/cluster/commands/smoke_test.py",
    "metaserver/leader/group/metaserver_versions.cc": "tests/compatibility/stored_cluster_test.py",
    "metaserver/api/admin/export_admin.cc": "tests/cluster/access/export_test.py",
    "metaserver/api/admin/upgrade_admin.cc": "tests/compatibility/stored_cluster_test.py",
}
NO_TEST = {"chunkserver/service/fault_service.cc": "one call into common/fault_plan, tested there"}

MAX_FUNCTION_LINES = 60
MAX_TEST_FUNCTION_LINES = 80
MAX_COLUMNS = {".h": 100, ".cc": 100, ".py": 100, ".sh": 100, ".proto": 140, ".cmake": 140}
CODE = set(MAX_COLUMNS)
README_LEAST_LINES = 10
README_COLUMNS = 120
README_FOLDERS = sorted({folder.split("/")[0] for folder in MAY_INCLUDE} |
                        {"proto", "bench", "python", "examples"})
UNFINISHED = re.compile(r"\b(" + "|".join(["TO" + "DO", "FIX" + "ME"]) + r")\b")
OWN_CONSTANT = re.compile(r"^(?:constexpr|const) .*?\b(k[A-Z]\w*)\b *[{=\[]")
# Abseil and gRPC 1.51 end such waits by the wall clock, which may be set meanwhile.
WALL_CLOCK_WAIT = re.compile(r"\b(\w*(?:Await|Wait|When|Notification)With(?:Timeout|Deadline)"
                             r"|chrono::system_clock)\b")
TIMED_WAITS = {"common/await.h", "common/await.cc", "rpc/grpc_deadline.cc"}
SAFETY_RULES = "docs/safety_rules.md"
OLDER_FILES = "scripts/older_files.txt"
RULE_NUMBER = re.compile(r"(?:\b|Rule)([MCLTFE][1-9][0-9]?)(?:\b|(?=[A-Z_][A-Za-z]))")
# These pages are a newcomer's way into the tree, so the paths that they name must exist.
GUIDES = ["ARCHITECTURE.md", "CONTRIBUTING.md", SAFETY_RULES]
FUNCTION_OPENS = re.compile(r"\)( const| noexcept| override| final| ABSL_\w+| -> .*)* \{( +//.*)?$")
TABLE_ROW = re.compile(r"\s*case .*:( +return .*;)?( +//.*)?$")
TYPE_OPENS = re.compile(r"( *)(class|struct|enum class|enum) ([\w:]+)( final)?( :.*)? \{")


def tree_files(root):
    for folder, folders, names in os.walk(root):
        inside = os.path.relpath(folder, root)
        folders[:] = sorted(f for f in folders if not skipped(inside, f))
        for name in sorted(names):
            yield os.path.normpath(os.path.join(inside, name))


def skipped(inside, folder):
    if folder in (".git", "node_modules", "__pycache__", "dist"):
        return True
    return inside == "." and (folder.startswith("build") or folder in (".cache", ".ccache"))


def kind_of(path):
    if os.path.basename(path) == "CMakeLists.txt":
        return ".cmake"
    return os.path.splitext(path)[1]


def is_script(path, lines):
    return path.endswith(".sh") or bool(lines) and re.match(r"#!.*\b(ba)?sh\b", lines[0])


def public_fields(lines: list[str], indent: str, is_public: bool) -> list[str]:
    """Returns a declaration for each public field of the type whose body begins `lines`."""
    fields = []
    for line in lines:
        if line.startswith(indent + "}"):
            break
        if access := re.fullmatch(indent + r" (public|protected|private):", line):
            is_public = access[1] == "public"
        code = re.sub(r" *//.*|<.*>|\{.*\}| ABSL_GUARDED_BY\(.*\)| = [^,;]*", "", line)
        if is_public and re.fullmatch(indent + r"  (?!using|static|enum|friend)\w[^()]*;", code):
            fields += code.split(",")
    return fields


def check_public_state(path: str, lines: list[str]) -> Iterator[tuple[int, str]]:
    """State stays private: without a public mutex, no other file can read it under its lock."""
    if not path.startswith(ENCAPSULATED):
        return
    for number, line in enumerate(lines, 1):
        match = TYPE_OPENS.match(line)
        if not match or "};" in line:
            continue
        fields = public_fields(lines[number:], match[1], match[2] == "struct")
        if len(fields) > MAX_PUBLIC_FIELDS:
            yield number, f"{len(fields)} public fields, at most {MAX_PUBLIC_FIELDS}"
        if path.endswith(".h") and any("Mutex" in field for field in fields):
            yield number, f"{match[3]} has a public mutex"


def check_type_names(lines_of: dict[str, list[str]]) -> Iterator[tuple[str, int, str]]:
    """The linker mixes up two types of one name in one namespace without a word."""
    defined_in: dict[str, str] = {}
    for path, lines in lines_of.items():
        scopes: list[str] = []
        for number, line in enumerate(lines if path.endswith((".h", ".cc")) else [], 1):
            if scope := re.fullmatch(r"namespace ?([\w:]*) \{", line):
                scopes.append(scope[1])
            elif line.startswith("}  // namespace"):
                del scopes[-1:]
            elif (match := TYPE_OPENS.match(line)) and not match[1] and "" not in scopes:
                name = "::".join(scopes + [match[3]])
                # Simulators replace the inner parts of some classes on purpose.
                if defined_in.setdefault(name, path) != path and "::" not in match[3]:
                    yield path, number, f"{name} is also defined in {defined_in[name]}"


def check_lines(path, lines):
    limit = MAX_COLUMNS.get(kind_of(path))
    for number, line in enumerate(lines, 1):
        if line != line.rstrip():
            yield number, "trailing whitespace"
        if limit and len(line) > limit:
            yield number, f"{len(line)} columns, at most {limit}"
        if UNFINISHED.search(line):
            yield number, "unfinished work is not left in the tree"


def cpp_functions(lines: list[str]) -> list[tuple[int, int]]:
    """Returns the first and last line number of each outermost function body."""
    spans, first, depth = [], 0, 0
    text = re.sub(r'(?s)\bR"(\w*)\(.*?\)\1"', lambda raw: "\n" * raw[0].count("\n"),
                  "\n".join(lines))
    for number, line in enumerate(text.split("\n"), 1):
        if not first:
            if FUNCTION_OPENS.search(line):
                first, depth = number, 1
            continue
        code = re.sub(r""""(\\.|[^"])*"|'(\\.|[^'])'|//.*""", "", line)
        depth += code.count("{") - code.count("}")
        if depth <= 0:
            spans.append((first, number))
            first = 0
    return spans


def check_functions(path: str, lines: list[str]) -> Iterator[tuple[int, str]]:
    """Blank lines and the rows of a switch that is a table do not count."""
    if path.endswith(".py"):
        try:
            tree = ast.parse("\n".join(lines))
        except SyntaxError as error:
            yield error.lineno, error.msg
            return
        spans = [(node.lineno, node.end_lineno) for node in ast.walk(tree)
                 if isinstance(node, ast.FunctionDef)]
    else:
        spans = cpp_functions(lines) if path.endswith((".h", ".cc")) else []
    limit = MAX_TEST_FUNCTION_LINES if path.startswith("tests/") else MAX_FUNCTION_LINES
    for first, last in spans:
        length = sum(bool(line) and not TABLE_ROW.match(line) for line in lines[first - 1:last])
        if length > limit:
            yield first, f"a function of {length} lines, at most {limit}"


def check_readme_columns(path: str, lines: list[str]) -> Iterator[tuple[int, str]]:
    """The row of a table cannot be wrapped, so there the limit holds for each cell."""
    if os.path.basename(path) != "README.md":
        return
    for number, line in enumerate(lines, 1):
        shown = re.sub(r"\]\([^)]*\)", "]", line)
        width = max(map(len, shown.strip("| ").split(" | "))) if line[:1] == "|" else len(line)
        if width > README_COLUMNS:
            yield number, f"{width} columns, at most {README_COLUMNS}"


def check_citations(lines_of: dict[str, list[str]]) -> Iterator[tuple[str, int, str]]:
    rules = {line.split()[1] for line in lines_of.get(SAFETY_RULES, []) if line.startswith("### ")}
    for path, lines in lines_of.items():
        if kind_of(path) not in CODE | {".md", ".txt"}:
            continue
        for number, line in enumerate(lines, 1):
            for rule in set(RULE_NUMBER.findall(line)) - rules:
                yield path, number, f"rule {rule} is not in {SAFETY_RULES}"
    for path in GUIDES:
        for number, line in enumerate(lines_of.get(path, []), 1):
            for named in re.findall(r"`(\w+/[\w/]+\.\w+)`", line):
                if named not in lines_of:
                    yield path, number, f"{named} does not exist"


def check_older_files(lines_of: dict[str, list[str]]) -> Iterator[tuple[str, int, str]]:
    """A new file that took the name of a removed one would escape lint."""
    for number, line in enumerate(lines_of.get(OLDER_FILES, []), 1):
        if not line.startswith("#") and line not in lines_of:
            yield OLDER_FILES, number, f"{line} does not exist: rename or remove this line"


def check_waits(path, lines):
    if owner_of(path) is None or path in TIMED_WAITS:
        return
    for number, line in enumerate(lines, 1):
        match = WALL_CLOCK_WAIT.search(line)
        if match:
            yield number, f"{match.group(1)} may follow the wall clock: use common/await.h"


def check_mirror(path, files):
    if not path.endswith(".cc") or path.split("/")[0] not in MIRRORED or path in NO_TEST:
        return
    mirror = f"tests/{path[:-3]}_test.cc"
    test = COVERED_BY.get(path, mirror)
    if test not in files:
        yield 1, f"no test: {test} is missing"
    elif test != mirror and mirror in files:
        yield 1, "has a test of its own: take it out of COVERED_BY"


def shared_constants(lines_of: dict[str, list[str]]) -> dict[str, set[str]]:
    """Returns the headers whose `inline constexpr` lines name each constant."""
    headers: dict[str, set[str]] = {}
    for path, lines in lines_of.items():
        for line in lines if path.endswith(".h") else []:
            if line.startswith("inline constexpr "):
                for name in re.findall(r"\bk[A-Z]\w*", line):
                    headers.setdefault(name, set()).add(path)
    return headers


def check_hiding(path, lines, headers_of):
    """Compiled together with others, a file's own constant hides a header's of that name."""
    if not path.endswith(".cc"):
        return
    folder = os.path.dirname(path)
    for number, line in enumerate(lines, 1):
        match = OWN_CONSTANT.match(line)
        if not match:
            continue
        for header in headers_of.get(match.group(1), []):
            near = header.split("/")[0] in {path.split("/")[0], "common", "rpc"} and \
                (not header.startswith("tests/") or os.path.dirname(header) == folder)
            if near:
                yield number, f"{match.group(1)} is also in {header}, which it would hide"


def check_script(root, path, lines):
    if not is_script(path, lines):
        return
    result = subprocess.run(["bash", "-n", os.path.join(root, path)], capture_output=True,
                            text=True, timeout=30, check=False)
    if result.returncode != 0:
        yield 1, "bash -n: " + result.stderr.strip().replace("\n", "; ")


def check_readmes(files, lines_of):
    sources = {}
    for path in files:
        if path.split("/")[0] in README_FOLDERS and kind_of(path) in CODE - {".cmake"}:
            sources.setdefault(os.path.dirname(path), []).append(path)
    for folder, members in sorted(sources.items()):
        readme = f"{folder}/README.md"
        if readme not in files:
            if len(members) >= 3:
                yield readme, 1, f"missing, the folder has {len(members)} files"
            continue
        length = len(lines_of[readme])
        if length < README_LEAST_LINES:
            yield readme, 1, f"{length} lines, a README has at least {README_LEAST_LINES}"


def check(root):
    lines_of = {}
    for path in tree_files(root):
        try:
            with open(os.path.join(root, path), encoding="utf-8") as file:
                lines_of[path] = file.read().split("\n")
        except (UnicodeDecodeError, FileNotFoundError):
            continue  # an image, a socket, a broken link
        if lines_of[path][-1] == "":
            lines_of[path].pop()
    headers_of = shared_constants(lines_of)
    problems = list(check_dependencies(lines_of))
    for path, lines in lines_of.items():
        found = [check_lines(path, lines), check_public_state(path, lines),
                 check_mirror(path, lines_of), check_script(root, path, lines),
                 check_hiding(path, lines, headers_of), check_waits(path, lines),
                 check_functions(path, lines), check_readme_columns(path, lines)]
        problems += [(path, number, text) for group in found for number, text in group]
    problems += check_readmes(lines_of, lines_of)
    problems += check_type_names(lines_of)
    problems += check_citations(lines_of)
    problems += check_older_files(lines_of)
    return sorted(f"{path}:{number}: {text}" for path, number, text in problems)


def main():
    root = sys.argv[1] if len(sys.argv) > 1 else os.path.join(os.path.dirname(__file__), "..")
    problems = check(root)
    if problems:
        print("\n".join(problems))
        print(f"{len(problems)} problems", file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
