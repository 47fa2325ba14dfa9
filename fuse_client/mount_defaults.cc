#include "fuse_client/mount_defaults.h"

#include <algorithm>
#include <chrono>
#include <vector>

#include "rpc/host_config.h"

namespace cairn {
namespace {

constexpr uint16_t kPortForCommands = 7401;

bool NamesAllFiles(const TlsFiles& files) {
  return !files.ca.empty() && !files.certificate.empty() && !files.key.empty();
}

bool HasUnixSocket(const std::vector<Address>& addresses) {
  return std::any_of(addresses.begin(), addresses.end(),
                     [](const Address& address) { return !address.unix_path.empty(); });
}

Result<TlsFiles> WithHostCertificates(TlsFiles files, const std::string& directory) {
  ASSIGN_OR_RETURN(const HostConfig config,
                   HostConfig::Load(ConfigKind::kClient, "", directory, CertificateUse::kMount));
  if (files.ca.empty()) files.ca = config.text("tls.ca");
  if (files.certificate.empty()) files.certificate = config.text("tls.certificate");
  if (files.key.empty()) files.key = config.text("tls.key");
  if (NamesAllFiles(files)) return files;
  return Fail(ErrorCode::kInvalidArgument,
              "no certificates in {0}/tls: create them with 'cairn tls issue client', pass "
              "ca=,cert=,key=, or set their paths in {0}/client.toml",
              directory);
}

}  // namespace

Result<std::string> CompleteMountSource(const std::string& source, const std::string& directory) {
  if (!source.starts_with(":/")) return source;
  ASSIGN_OR_RETURN(const HostConfig config, HostConfig::Load(ConfigKind::kClient, "", directory));
  RETURN_IF_ERROR(config.Metaservers());
  return config.text("mount_source") + source;
}

Status CompleteCertificates(MountArguments& arguments, const std::string& directory) {
  if (NamesAllFiles(arguments.tls)) return OkStatus();
  const Result<TlsFiles> files = WithHostCertificates(arguments.tls, directory);
  // A UNIX socket needs no certificate, so such a mount goes without if the host's do not load.
  if (HasUnixSocket(arguments.mount.metaservers) && !(files && TlsContext::Load(*files))) {
    return OkStatus();
  }
  RETURN_IF_ERROR(files);
  arguments.tls = *files;
  return OkStatus();
}

std::string MountWaitText(const MountOptions& options) {
  std::vector<std::string> names;
  bool wrong_port = false;
  for (const Address& address : options.metaservers) {
    names.push_back(address.ToString());
    wrong_port = wrong_port || address.port == kPortForCommands;
  }
  return fmt::format("waiting up to {} s for the cluster at {}; {}",
                     std::chrono::ceil<std::chrono::seconds>(options.timeout).count(),
                     fmt::join(names, ", "),
                     wrong_port ? "port 7401 is for commands, mounts use port 7400"
                                : "'cairn status' shows its state");
}

}  // namespace cairn
