// Finds the files whose chunks are at risk, a page at a time. Pure.
//
// No row leads from a placement group to its files, so the search walks the tree and computes the
// groups of each file. Files without chunks, which live in the metadata, are never at risk. A
// search of the root also finds the files that only snapshots and the trash keep.
#pragma once

#include "cairn/v1/monitoring.pb.h"
#include "metaserver/reports/search/data_risks.h"
#include "metaserver/reports/search/tree_walk.h"

namespace cairn {

// Of each risk, so many paths are kept.
inline constexpr int kPathsPerRisk = 10;

// Returns the risks that `request` asks about. kNotFound: it names a disk that does not exist.
Result<DataRisks> RisksToSearch(const v1::SearchFilesRequest& request, const MapSnapshot& map,
                                const ServersHealth& servers);

// The work and the answer of one page are bounded. A search that can find nothing ends at once.
// Errors are those of WalkTree.
Result<v1::SearchFilesResponse> SearchFiles(const ReadView& view, const MapSnapshot& map,
                                            const DataRisks& risks,
                                            const v1::SearchFilesRequest& request,
                                            int max_entries = kEntriesPerTreePage);

}  // namespace cairn
