#include "cli/connection/cluster_lookup.h"

#include <unistd.h>

#include <cstdlib>
#include <filesystem>

#include "common/file.h"
#include "rpc/certificate.h"

namespace cairn {

namespace {
std::string FromEnvironment(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

bool PredatesRoles(const std::string& certificate) {
  const Result<CertificateFile> file = LoadCertificateFile("certificate", certificate);
  if (!file) return false;
  const Result<CertificateIdentity> identity = IdentityOfCertificate(file->first());
  return identity && identity->role == v1::ROLE_NONE;
}

Result<ClusterAccess> AccessOfConfig(const HostConfig& config) {
  ClusterAccess access;
  ASSIGN_OR_RETURN(access.metaservers, config.Metaservers());
  access.mount_source = config.text("mount_source");
  access.tls = config.Tls();
  return access;
}

// The default certificates are in tls/ beside the file.
std::string ConfigDirectoryOf(const std::string& file) {
  return std::filesystem::path(file).parent_path().string();
}

Result<ClusterAccess> FromConfig(const std::string& path, CertificateUse use) {
  ASSIGN_OR_RETURN(const HostConfig config,
                   HostConfig::Load(ConfigKind::kClient, path, ConfigDirectoryOf(path), use));
  return AccessOfConfig(config);
}

Result<ClusterAccess> FromDirectory(const std::string& directory, CertificateUse use) {
  const std::string config = directory + "/client.toml";
  if (!MayExist(config)) {
    return Fail(ErrorCode::kNotFound, "{} is not the directory of a dev cluster (no client.toml)",
                directory);
  }
  ASSIGN_OR_RETURN(ClusterAccess access, FromConfig(config, use));
  access.directory = directory;
  return access;
}

// gRPC goes over TLS, so by TCP only. `where` names the flag or file.
Status CheckTcp(const std::vector<Address>& metaservers, const std::string& where) {
  for (const Address& address : metaservers) {
    if (address.unix_path.empty()) continue;
    return Status::Error(
        ErrorCode::kInvalidArgument,
        "{}: {} is a socket; specify each metaserver's gRPC address as HOST[:PORT]", where,
        address.ToString());
  }
  return OkStatus();
}

Result<ClusterAccess> FromAddresses(const std::string& text, const ClusterOptions& options,
                                    const LookupEnvironment& environment) {
  ClusterAccess access;
  ASSIGN_OR_RETURN(access.metaservers, ParseAddresses(text, kMetaserverGrpcPort));
  RETURN_IF_ERROR(CheckTcp(access.metaservers, "--cluster"));
  access.mount_source = DefaultMountSource(access.metaservers);
  ASSIGN_OR_RETURN(access.tls, FindHostCertificates(options, environment));
  return access;
}

Result<ClusterAccess> FindAny(const ClusterOptions& options, const LookupEnvironment& environment) {
  if (!options.directory.empty()) {
    ASSIGN_OR_RETURN(const std::string directory, DevDirectory(options.directory, environment));
    return FromDirectory(directory, options.use);
  }
  const std::string& named = options.cluster.empty() ? environment.cluster : options.cluster;
  if (!named.empty()) return FromAddresses(named, options, environment);
  if (PosixFiles().Exists(environment.client_config)) {
    return FromConfig(environment.client_config, options.use);
  }
  if (!environment.default_directory.empty() &&
      PosixFiles().Exists(environment.default_directory + "/client.toml")) {
    return FromDirectory(environment.default_directory, options.use);
  }
  return Fail(ErrorCode::kNotFound,
              "no cluster configured: use --dir or --cluster, set CAIRN_CLUSTER, create {}, or "
              "start a cluster with 'cairn dev up'",
              environment.client_config);
}
}  // namespace

LookupEnvironment LookupEnvironment::OfProcess() {
  LookupEnvironment environment;
  environment.cluster = FromEnvironment("CAIRN_CLUSTER");
  const std::string state = FromEnvironment("XDG_STATE_HOME");
  const std::string home = FromEnvironment("HOME");
  if (!state.empty()) {
    environment.default_directory = state + "/cairn/dev";
  } else if (!home.empty()) {
    environment.default_directory = home + "/.local/state/cairn/dev";
  }
  return environment;
}

Result<ClusterAccess> ParseClientConfig(const std::string& name, std::string_view text) {
  ASSIGN_OR_RETURN(const HostConfig config, HostConfig::Parse(ConfigKind::kClient, name, text));
  return AccessOfConfig(config);
}

TlsFiles CertificateFiles(const std::string& directory, const std::string& name) {
  return {directory + "/ca.crt", directory + "/" + name + ".crt", directory + "/" + name + ".key"};
}

Result<TlsFiles> FindHostCertificates(const ClusterOptions& options,
                                      const LookupEnvironment& environment) {
  if (!options.tls_directory.empty()) {
    const std::string directory = std::filesystem::absolute(options.tls_directory).string();
    // Before certificates had roles a mount took admin.crt, and with those it still does.
    const bool has_roles = !PredatesRoles(directory + "/client.crt");
    const TlsFiles found =
        FindClientCertificates(directory, has_roles ? options.use : CertificateUse::kCommand);
    return found.empty() ? CertificateFiles(directory, "admin") : found;
  }
  const std::string& file = environment.client_config;
  ASSIGN_OR_RETURN(const HostConfig config,
                   HostConfig::Load(ConfigKind::kClient, IsConfigAbsent(file) ? "" : file,
                                    ConfigDirectoryOf(file), options.use));
  return config.Tls();
}

Result<ClusterAccess> FindCluster(const ClusterOptions& options,
                                  const LookupEnvironment& environment) {
  const Result<ClusterAccess> found = FindAny(options, environment);
  if (!found && options.use == CertificateUse::kCommand) return Fail(AdviseSudo(found.error()));
  ASSIGN_OR_RETURN(ClusterAccess access, found);
  if (!options.tls_directory.empty()) {
    ASSIGN_OR_RETURN(access.tls, FindHostCertificates(options, environment));
  }
  if (access.tls.empty()) {
    return Fail(ErrorCode::kInvalidArgument,
                "no certificates in {}/tls: create them with 'cairn tls issue', use --tls-dir, or "
                "set [tls] ca, certificate and key in {}",
                ConfigDirectoryOf(environment.client_config), environment.client_config);
  }
  return access;
}

bool MayExist(const std::string& file) {
  std::error_code error;
  return std::filesystem::exists(file, error) || error == std::errc::permission_denied;
}

Status AdviseSudo(const Status& failure) {
  if (failure.code() != ErrorCode::kAccessDenied || ::geteuid() == 0) return failure;
  return Status::Error(failure.code(),
                       "this command requires an administrator's certificate; use sudo ({})",
                       failure.message());
}

std::string DirOption(const std::string& directory, const LookupEnvironment& environment) {
  const Result<ClusterAccess> found = FindAny(ClusterOptions(), environment);
  return found.has_value() && found->directory == directory ? "" : " --dir " + directory;
}

Result<std::string> DevDirectory(const std::string& directory,
                                 const LookupEnvironment& environment) {
  const std::string& chosen = directory.empty() ? environment.default_directory : directory;
  if (chosen.empty())
    return Fail(ErrorCode::kInvalidArgument,
                "cannot determine the dev cluster directory; specify --dir");
  std::error_code error;
  const auto absolute = std::filesystem::weakly_canonical(std::filesystem::absolute(chosen), error);
  if (error == std::errc::permission_denied) return Fail(Status::FromErrno(error.value(), chosen));
  if (error) return Fail(ErrorCode::kInvalidArgument, "{}: {}", chosen, error.message());
  std::string path = absolute.string();
  while (path.size() > 1 && path.back() == '/') path.pop_back();
  return path;
}

}  // namespace cairn
