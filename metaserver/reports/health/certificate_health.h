// CERT_EXPIRING: certificates in use that expire within four weeks. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cairn/v1/admin.pb.h"
#include "cairn/v1/common.pb.h"
#include "common/clock.h"
#include "common/ids.h"
#include "metaserver/reports/health/health.h"
#include "metaserver/store/kv_store.h"

namespace cairn {

struct CertificateInUse {
  std::string holder;  // This becomes the subject of the health item.
  v1::CertificateExpiry expiry;
};
using MountCertificates = std::map<SessionId, v1::CertificateExpiry>;

// Returns what each chunkserver and each mount has last reported.
std::vector<CertificateInUse> ReportedCertificates(const MapSnapshot& map,
                                                   const ServersHealth& servers,
                                                   const ReadView& view,
                                                   const MountCertificates& mounts);

// Returns a warning for each certificate that expires soon and an error for each that has expired.
// After a hundred items a last one says how many are left out.
std::vector<v1::HealthItem> DiagnoseCertificates(const std::vector<CertificateInUse>& certificates,
                                                 WallTime now);

}  // namespace cairn
