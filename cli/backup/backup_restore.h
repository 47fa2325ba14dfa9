// The steps of a restore, which `cairn meta rebuild` takes too.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cairn/v1/backup.pb.h"
#include "cli/connection/admin_client.h"
#include "cli/output/output.h"
#include "cli/setup/cluster_birth.h"

namespace cairn {

struct RestoreOptions {
  ClusterOptions cluster;
  std::string file;
  std::string meta;
  uint32_t wait_seconds = 30;
  std::vector<uint32_t> without;
  uint32_t accepted_files = 0;
};

// The client uses the admin's certificate in --tls-dir, and no configuration file.
Result<AdminClient> OpenMetaservers(const std::vector<v1::MetaserverMember>& members,
                                    const RestoreOptions& options);

// Makes a group of the metaservers. One that an interrupted restore has adopted keeps its id.
Status AdoptForRestore(AdminClient& client, Birth& birth, uint32_t cluster_version);

// Sends one record. `request` names the new cluster, and is used for all records in their order.
Status LoadRecord(AdminClient& client, v1::LoadSnapshotRequest& request, uint64_t position,
                  const v1::SnapshotRecord& record);

// Compares files and chunks, and adds up all pages. With `confirm` it also acts on the result.
Result<v1::CheckRestoreResponse> FetchRestoreReport(AdminClient& client,
                                                    const RestoreOptions& options, bool confirm,
                                                    const Console& console);
// Repeats the comparison until no disk is absent, or --timeout has passed.
Result<v1::CheckRestoreResponse> AwaitRestoredDisks(AdminClient& client,
                                                    const RestoreOptions& options,
                                                    const Console& console);

// The number that --accept has to name.
uint64_t CountFilesToAccept(const v1::CheckRestoreResponse& report);
ExitCode ExitOfRestoreReport(const v1::CheckRestoreResponse& report);
std::string AbsentDisksText(const v1::CheckRestoreResponse& report);
void PrintAffectedFiles(const v1::CheckRestoreResponse& report, const Console& console);

}  // namespace cairn
