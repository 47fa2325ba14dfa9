// How a verb joins the command line. Each Add...Verb() lives in the file named after its verb: it
// declares options and leaves an action that runs when the verb was chosen.
#pragma once

#include <CLI/CLI.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "cli/connection/admin_client.h"
#include "cli/connection/cluster_lookup.h"
#include "cli/output/output.h"
#include "cli/usage.h"
#include "common/exit_code.h"
#include "common/status.h"

namespace cairn {

using Action = std::function<Result<ExitCode>(const Console&)>;

// Declares every command. Parsing then sets `chosen` and runs nothing.
void AddVerbs(CLI::App& app, Action& chosen);

// --dir, --cluster, --tls-dir and --json.
void AddClusterOptions(CLI::App& verb, ClusterOptions& options);

// --dir, for the verbs of `cairn dev`.
void AddDevDirectoryOption(CLI::App& verb, std::string& directory);

// Accepts -h as du(1) and df(1) do. It changes nothing, and only --help gives the verb's help.
void AddHumanReadableFlag(CLI::App& verb);

// Unlike CLI11's own optional, it tells an empty value from a missing one.
CLI::Option* AddTextOption(CLI::App& verb, const std::string& name,
                           std::optional<std::string>& value, const std::string& description);

void AddClusterInitVerb(CLI::App& cluster, Action& chosen);
void AddStatusVerb(CLI::App& app, Action& chosen);
void AddHealthVerb(CLI::App& app, Action& chosen);
void AddDfVerb(CLI::App& app, Action& chosen);
void AddDuVerb(CLI::App& app, Action& chosen);
void AddWatchVerb(CLI::App& app, Action& chosen);
void AddFeedVerb(CLI::App& app, Action& chosen);
void AddGetVerb(CLI::App& app, Action& chosen);
void AddPutVerb(CLI::App& app, Action& chosen);
void AddTxnVerb(CLI::App& app, Action& chosen);
void AddRegisterVerb(CLI::App& app, Action& chosen);
void AddQueueVerbs(CLI::App& app, Action& chosen);
void AddQueueDeadVerb(CLI::App& queue, Action& chosen);
void AddQueueWorkVerb(CLI::App& queue, Action& chosen);
void AddFreezeVerb(CLI::App& app, Action& chosen);
void AddThawVerb(CLI::App& app, Action& chosen);
void AddLockRunVerb(CLI::App& lock, Action& chosen);
void AddSnapshotVerbs(CLI::App& app, Action& chosen);  // create, ls, rm, diff, schedule
void AddCopyVerb(CLI::App& app, Action& chosen);
void AddMirrorVerbs(CLI::App& app, Action& chosen);  // add, ls, rm, run, verify, promote
void AddCloneVerb(CLI::App& app, Action& chosen);
void AddJobVerbs(CLI::App& app, Action& chosen);
void AddRestoreFromSnapshotVerb(CLI::App& snapshot, Action& chosen);
void AddTrashVerbs(CLI::App& app, Action& chosen);
void AddTrashRestoreVerb(CLI::App& trash, Action& chosen);
void AddCopiesVerb(CLI::App& app, Action& chosen);
void AddTopVerb(CLI::App& app, Action& chosen);
void AddStatsVerb(CLI::App& app, Action& chosen);
void AddDoctorVerb(CLI::App& app, Action& chosen);
void AddBenchVerb(CLI::App& app, Action& chosen);
void AddLogLevelVerb(CLI::App& log, Action& chosen);
void AddDebugBundleVerb(CLI::App& debug, Action& chosen);
void AddWhereVerb(CLI::App& app, Action& chosen);
void AddEventsVerb(CLI::App& app, Action& chosen);
void AddFsckVerb(CLI::App& app, Action& chosen);
void AddServerLsVerb(CLI::App& server, Action& chosen);
void AddServerShowVerb(CLI::App& server, Action& chosen);
void AddServerDrainVerb(CLI::App& server, Action& chosen);
void AddServerUndrainVerb(CLI::App& server, Action& chosen);
void AddServerMaintenanceVerb(CLI::App& server, Action& chosen);
void AddServerRemoveVerb(CLI::App& server, Action& chosen);
void AddDiskLsVerb(CLI::App& disk, Action& chosen);
void AddDiskDrainVerb(CLI::App& disk, Action& chosen);
void AddDiskSetVerb(CLI::App& disk, Action& chosen);
void AddDiskUndrainVerb(CLI::App& disk, Action& chosen);
void AddDiskReadmitVerb(CLI::App& disk, Action& chosen);
void AddDiskRemoveVerb(CLI::App& disk, Action& chosen);
void AddRepairLsVerb(CLI::App& repair, Action& chosen);
void AddRepairThrottleVerb(CLI::App& repair, Action& chosen);
void AddRepairGraceVerb(CLI::App& repair, Action& chosen);
void AddRepairNowVerb(CLI::App& repair, Action& chosen);
void AddScrubStartVerb(CLI::App& scrub, Action& chosen);
void AddScrubStatusVerb(CLI::App& scrub, Action& chosen);
void AddScrubSetVerb(CLI::App& scrub, Action& chosen);
void AddScrubDivergedVerb(CLI::App& scrub, Action& chosen);
void AddScrubInspectVerb(CLI::App& scrub, Action& chosen);
void AddScrubResolveVerb(CLI::App& scrub, Action& chosen);
void AddLayoutSetVerb(CLI::App& layout, Action& chosen);
void AddLayoutShowVerb(CLI::App& layout, Action& chosen);
void AddLayoutApplyVerb(CLI::App& layout, Action& chosen);
void AddLayoutStatusVerbs(CLI::App& layout, Action& chosen);  // status, pause, resume
void AddPoolLsVerb(CLI::App& pool, Action& chosen);
void AddPoolRmVerb(CLI::App& pool, Action& chosen);
void AddPoolSetVerb(CLI::App& pool, Action& chosen);
void AddMetaLsVerb(CLI::App& meta, Action& chosen);
void AddMetaAddVerb(CLI::App& meta, Action& chosen);
void AddMetaRemoveVerb(CLI::App& meta, Action& chosen);
void AddMetaTransferLeaderVerb(CLI::App& meta, Action& chosen);
void AddMetaHashVerb(CLI::App& meta, Action& chosen);
void AddMetaRebuildVerb(CLI::App& meta, Action& chosen);
void AddBackupSaveVerb(CLI::App& backup, Action& chosen);
void AddBackupVerifyVerb(CLI::App& backup, Action& chosen);
void AddBackupRestoreVerb(CLI::App& backup, Action& chosen);
void AddBackupCheckVerb(CLI::App& backup, Action& chosen);
void AddBackupConfirmVerb(CLI::App& backup, Action& chosen);
void AddLockLsVerb(CLI::App& lock, Action& chosen);
void AddLockBreakVerb(CLI::App& lock, Action& chosen);
void AddSessionLsVerb(CLI::App& session, Action& chosen);
void AddSessionEvictVerb(CLI::App& session, Action& chosen);
void AddExportVerbs(CLI::App& app, Action& chosen);   // set, ls, remove
void AddQuotaVerbs(CLI::App& app, Action& chosen);    // set, ls, show, rm
void AddUpgradeVerbs(CLI::App& app, Action& chosen);  // check, finalize
void AddConfigVerbs(CLI::App& app, Action& chosen);  // scaffold, check, show
void AddTlsVerbs(CLI::App& app, Action& chosen);  // init-ca, issue, status, renew
void AddMountVerb(CLI::App& app, Action& chosen);
void AddUmountVerb(CLI::App& app, Action& chosen);
void AddResumeVerb(CLI::App& app, Action& chosen);
void AddSyncVerb(CLI::App& app, Action& chosen);
void AddManualVerb(CLI::App& app, Action& chosen);
void AddCompletionVerb(CLI::App& app, Action& chosen);
void AddVersionVerb(CLI::App& app, Action& chosen);

void AddDevUpVerb(CLI::App& dev, Action& chosen);
void AddDevDownVerb(CLI::App& dev, Action& chosen);
void AddDevSignalVerbs(CLI::App& dev, Action& chosen);  // kill, pause, resume
void AddDevStartVerb(CLI::App& dev, Action& chosen);
void AddDevAddVerb(CLI::App& dev, Action& chosen);
void AddDevFaultVerb(CLI::App& dev, Action& chosen);

}  // namespace cairn
