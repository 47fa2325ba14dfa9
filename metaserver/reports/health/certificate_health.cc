#include "metaserver/reports/health/certificate_health.h"

#include "common/printable.h"
#include "health/item.h"
#include "metaserver/runtime/chunkserver_disks.h"
#include "namespace/rows/rows.h"
#include "rpc/certificate.h"

namespace cairn {
namespace {

// An answer has to fit into a message.
constexpr size_t kMostCertificateItems = 100;
constexpr size_t kLongestCertificateText = 1024;

v1::HealthItem ExpiryItem(bool expired, const std::string& subject, const std::string& text) {
  const v1::HealthItem item =
      MakeHealthItem(HealthCode::kCertExpiring, Printable(subject, kLongestCertificateText),
                     Printable(text, kLongestCertificateText));
  return expired ? AsError(item) : item;
}

}  // namespace

std::vector<CertificateInUse> ReportedCertificates(const MapSnapshot& map,
                                                   const ServersHealth& servers,
                                                   const ReadView& view,
                                                   const MountCertificates& mounts) {
  std::vector<CertificateInUse> reported;
  const ChunkserverDisks processes(map);
  for (const auto& [chunkserver, disks] : processes.all()) {
    // The disks share a certificate, but a failed disk has stopped reporting it.
    const ServerHealth* latest = &servers.at(disks.front());
    for (const ServerId disk : disks) {
      if (servers.at(disk).silence < latest->silence) latest = &servers.at(disk);
    }
    reported.push_back(
        {fmt::format("chunkserver {} on {}", chunkserver, map.servers.at(disks.front()).host()),
         latest->counters.certificate});
  }
  for (const auto& [session, expiry] : mounts) {
    const auto record = LoadRow<v1::SessionRecord>(view, schema::SessionKey(session));
    if (!record || !*record) continue;
    reported.push_back(
        {fmt::format("mount {} on {}", (*record)->mount_point(), (*record)->host()), expiry});
  }
  return reported;
}

std::vector<v1::HealthItem> DiagnoseCertificates(const std::vector<CertificateInUse>& certificates,
                                                 WallTime now) {
  std::vector<v1::HealthItem> items;
  size_t found = 0;
  for (const auto& [holder, expiry] : certificates) {
    const int64_t end = expiry.not_after();
    if (end <= 0 || end > now.seconds + kExpiryWarningSeconds) continue;
    if (++found > kMostCertificateItems) continue;
    const bool expired = end < now.seconds;
    items.push_back(
        ExpiryItem(expired, holder,
                   fmt::format("{} {} on {}; see 'cairn tls renew --help'", expiry.file(),
                               expired ? "expired" : "expires", CertificateTimeText(end))));
  }
  if (found > items.size()) {
    items.push_back(ExpiryItem(false, "other certificates",
                               fmt::format("{} more not shown", found - items.size())));
  }
  return items;
}

}  // namespace cairn
