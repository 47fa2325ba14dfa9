// The configuration of one program on this host: its TOML file, if there is one, over the defaults
// of common/config_keys.h. Servers, mounts and `cairn config` all read their files through it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/config_keys.h"
#include "common/logging.h"
#include "common/status.h"
#include "rpc/address.h"
#include "rpc/tls.h"

namespace cairn {

// Commands prefer the admin certificate and mounts the client one. Each falls back to the other.
enum class CertificateUse { kCommand, kMount };

// The preferred certificate in `directory` whose key can be read, else one that exists, so that
// loading it names the cause. Empty if the directory has neither.
TlsFiles FindClientCertificates(const std::string& directory, CertificateUse use);

// The source of a mount for the hosts of `metaservers`, at the default port for mounts.
std::string DefaultMountSource(const std::vector<Address>& metaservers);

std::string DefaultConfigFile(ConfigKind kind, const std::string& directory = kConfigDirectory);
// True only if `file` is known not to exist. A file in a directory that cannot be searched is not
// absent: a server must not take the defaults in its place.
bool IsConfigAbsent(const std::string& file);

// Thread-compatible. Accessors REQUIRE a key of this kind of file and of their type.
class HostConfig {
 public:
  // Reads no file. kInvalidArgument names `name`, the line and the column.
  static Result<HostConfig> Parse(ConfigKind kind, const std::string& name, std::string_view text);
  // Reads `file`, which must exist. If `file` is empty, reads KIND.toml in `directory`, which need
  // not exist. A chunkserver's default metaservers and a client's default certificates are looked
  // up in `directory`.
  static Result<HostConfig> Load(ConfigKind kind, const std::string& file,
                                 const std::string& directory = kConfigDirectory,
                                 CertificateUse use = CertificateUse::kCommand);

  const ConfigValue& value(const std::string& key) const { return Find(key).value; }
  // "FILE:LINE", or empty for a default.
  const std::string& origin(const std::string& key) const { return Find(key).origin; }
  const std::string& text(const std::string& key) const;
  int64_t number(const std::string& key) const;
  const std::vector<std::string>& list(const std::string& key) const;
  Address address(const std::string& key) const;

  // kInvalidArgument: there are none. The message says how to name them.
  Result<std::vector<Address>> Metaservers() const;
  // Empty for a client that has no certificate.
  TlsFiles Tls() const;
  LogOptions Log() const;
  // Empty if the HTTP port is off.
  Address Http() const;
  // One line for each key, with its value and origin.
  std::string Describe() const;

 private:
  struct Setting {
    ConfigValue value;
    std::string origin;
    uint16_t port = 0;
  };

  HostConfig(ConfigKind kind, std::string name);
  const Setting& Find(const std::string& key) const;
  void SetDefault(const std::string& key, const std::string& fallback);
  void DeriveDefaults();

  ConfigKind kind_;
  std::string name_;
  std::map<std::string, Setting> settings_;
};

}  // namespace cairn
