#include "cli/diagnosis/host_checks.h"

#include <unistd.h>

#include <cerrno>

#include "common/printable.h"
#include "rpc/host_config.h"
#include "rpc/server_probes.h"

namespace cairn {

Result<v1::MountReport> CheckUnmountedHost() {
  constexpr uint16_t kPortForMounts = 7400;
  if (::access("/dev/fuse", R_OK | W_OK) != 0) return Fail(Status::FromErrno(errno, "/dev/fuse"));
  ASSIGN_OR_RETURN(
      const HostConfig config,
      HostConfig::Load(ConfigKind::kClient, "", kConfigDirectory, CertificateUse::kMount));
  RETURN_IF_ERROR(config.Metaservers());
  ASSIGN_OR_RETURN(const auto addresses,
                   ParseAddresses(config.text("mount_source"), kPortForMounts));
  if (config.Tls().empty())
    return Fail(ErrorCode::kNotFound, "there is no client certificate in {}/tls", kConfigDirectory);
  ASSIGN_OR_RETURN(const auto tls, TlsContext::Load(config.Tls()));
  v1::MountReport report;
  *report.mutable_certificate() = tls->expiry();
  ServerProbes probes(tls);
  for (const Address& address : addresses) probes.Start(address);
  for (const auto& [address, round_trip] : probes.Await()) {
    v1::ServerContact& server = *report.add_servers();
    server.set_address(Printable(address));
    server.set_is_metaserver(true);
    round_trip ? server.set_round_trip_us(WholeMicroseconds(*round_trip))
               : server.set_error(Printable(round_trip.error().message()));
  }
  return report;
}

}  // namespace cairn
