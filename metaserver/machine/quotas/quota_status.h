// Describes quotas to people and to `df`. Pure.
#pragma once

#include <string>

#include "cairn/v1/files.pb.h"
#include "cairn/v1/metadata.pb.h"
#include "metaserver/machine/quotas/standing.h"

namespace cairn {

v1::QuotaSubject SubjectOf(QuotaId quota);
// The subject has no path.
v1::QuotaStatus DescribeQuota(const Standing& standing, const v1::Time& now);
// Gives the subject its path if it is a directory. Of a very long one only the end is kept.
void AddSubjectPath(const ReadView& view, v1::QuotaSubject& subject);

// Returns "12 inodes" or "60 MiB". Sizes are rounded up.
std::string QuotaAmountText(RoomPart part, uint64_t amount);

// Returns kQuotaExceeded for a job or transaction that would raise the usage to `needed`.
Status JobExceedsQuota(const ReadView& view, const Standing& standing, RoomPart part,
                       uint64_t needed, const v1::Time& now);

// Only if `sees_all_owners` may the request name an owner that the caller is not.
Result<v1::GetQuotasResponse> ReadQuotas(const ReadView& view, const v1::GetQuotasRequest& request,
                                         bool sees_all_owners, const v1::Time& now);

// Shows the quotas of the directories above the inode, where they leave less than the cluster has.
Status ShowQuotasAsSpace(const ReadView& view, const v1::InodeRecord& inode, const v1::Time& now,
                         v1::StatFsResponse& space);

}  // namespace cairn
