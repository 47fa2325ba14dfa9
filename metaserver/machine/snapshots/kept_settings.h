// Copies the settings of a directory into a row of a snapshot or of the trash. Pure.
#pragma once

#include "metaserver/machine/queues/jobs.h"
#include "namespace/quota_id.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"

namespace cairn {

// `kept` has the fields `quota` and `queue`. Usage and jobs are not kept.
template <typename Row>
void KeepDirectorySettings(const ReadView& view, InodeId directory, const v1::Books& books,
                           Row& kept) {
  if (books.quotas().count() > 0) {
    const std::string key = schema::QuotaKey(QuotaId::OfDirectory(directory));
    const auto quota = LoadRow<v1::QuotaRecord>(view, key).value_or(std::nullopt);
    if (quota) *kept.mutable_quota()->mutable_limits() = quota->limits();
  }
  if (const auto queue = books.queue_count() > 0 ? FindQueue(view, directory) : std::nullopt) {
    *kept.mutable_queue()->mutable_settings() = queue->settings();
  }
}

}  // namespace cairn
