#include "rpc/host_config.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <utility>

#include "common/config.h"
#include "common/file.h"

namespace cairn {
namespace {

constexpr uint16_t kDefaultMountPort = 7400;
constexpr off_t kMaxConfigBytes = 1 << 20;

std::string NameOfThisHost() {
  std::array<char, 256> name{};
  if (gethostname(name.data(), name.size() - 1) != 0) return "localhost";
  return name.data();
}

// Without "." and doubled or final slashes, so that one place has one name.
std::string PlainDirectory(const std::string& directory) {
  std::string plain = std::filesystem::path(directory).lexically_normal().string();
  if (plain.size() > 1 && plain.back() == '/') plain.pop_back();
  return plain;
}

// Of two plain names.
bool DirectoryContains(const std::string& outer, const std::string& inner) {
  return outer == inner || inner.starts_with(outer == "/" ? outer : outer + "/");
}

// Why the last of `directories`, whose plain names are `plain`, cannot be a disk beside the others;
// empty: it can.
std::string DirectoryConflict(const std::vector<std::string>& directories,
                              const std::vector<std::string>& plain) {
  if (directories.back().empty()) return "a directory path is empty";
  const std::string& last = plain.back();
  for (size_t i = 0; i + 1 < directories.size(); ++i) {
    const std::string& other = plain[i];
    if (other == last) return fmt::format("'{}' is listed twice", directories.back());
    if (DirectoryContains(other, last) || DirectoryContains(last, other)) {
      return fmt::format("'{}' and '{}' must not be nested", directories[i], directories.back());
    }
  }
  return "";
}

std::vector<std::string> ReadDirectories(ConfigReader& reader) {
  const std::vector<std::string> named = reader.Strings("directories");
  if (!reader.Has("directories")) return {};
  if (reader.Has("directory")) {
    reader.Refuse("directories", "set either 'directory' or 'directories', not both");
  }
  if (named.empty()) reader.Refuse("directories", "'directories' must not be empty");
  std::vector<std::string> directories;
  std::vector<std::string> plain;
  for (const std::string& directory : named) {
    directories.push_back(directory);
    plain.push_back(PlainDirectory(directory));
    const std::string why = DirectoryConflict(directories, plain);
    if (!why.empty()) reader.Refuse(fmt::format("directories[{}]", directories.size() - 1), why);
  }
  return directories;
}

std::vector<std::string> ReadAddresses(ConfigReader& reader, const ConfigKey& key) {
  std::vector<std::string> texts = reader.Strings(key.name);
  for (size_t i = 0; i < texts.size(); ++i) {
    const Result<Address> address = ParseAddress(texts[i], key.port);
    if (!address) reader.Refuse(fmt::format("{}[{}]", key.name, i), address.error().message());
  }
  return texts;
}

Status CheckLogLevel(const std::string& text) {
  constexpr std::array kLevels = {"trace", "debug", "info", "warn", "error"};
  if (std::find(kLevels.begin(), kLevels.end(), text) != kLevels.end()) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument, "unknown log level '{}': expected one of {}",
                       text, fmt::join(kLevels, ", "));
}

Status CheckConfigText(const ConfigKey& key, const std::string& text) {
  if (key.type == ConfigType::kAddress) RETURN_IF_ERROR(ParseAddress(text, key.port));
  if (key.type == ConfigType::kAddressOrOff && text != "off") {
    ASSIGN_OR_RETURN(const Address address, ParseAddress(text, key.port));
    if (address.host.empty()) {
      return Status::Error(ErrorCode::kInvalidArgument, "'{}' must be HOST:PORT or off", key.name);
    }
  }
  if (key.type == ConfigType::kLogLevel) return CheckLogLevel(text);
  if (key.type == ConfigType::kPath && text.empty()) {
    return Status::Error(ErrorCode::kInvalidArgument, "'{}' must be a non-empty string", key.name);
  }
  return OkStatus();
}

ConfigValue ReadConfigValue(ConfigReader& reader, const ConfigKey& key) {
  if (key.type == ConfigType::kDirectories) return ReadDirectories(reader);
  if (key.type == ConfigType::kAddresses) return ReadAddresses(reader, key);
  if (key.type == ConfigType::kSize) {
    return reader.Size(key.name, std::get<int64_t>(key.fallback), key.least, key.most);
  }
  if (key.type == ConfigType::kNumber) {
    return reader.Integer(key.name, std::get<int64_t>(key.fallback), key.least, key.most);
  }
  std::string text = reader.String(key.name, std::get<std::string>(key.fallback));
  const Status checked = CheckConfigText(key, text);
  if (!checked.ok()) reader.Refuse(key.name, checked.message());
  return text;
}

// A pipe or a device has no size and would pass for an empty file, which means all defaults.
Result<std::string> LoadConfigText(const std::string& file) {
  struct stat attributes{};
  if (stat(file.c_str(), &attributes) != 0) return Fail(Status::FromErrno(errno, file));
  if (!S_ISREG(attributes.st_mode) || attributes.st_size > kMaxConfigBytes) {
    return Fail(ErrorCode::kInvalidArgument,
                "{}: a configuration must be a regular file of at most 1 MiB", file);
  }
  return LoadFile(PosixFiles(), file);
}

}  // namespace

TlsFiles FindClientCertificates(const std::string& directory, CertificateUse use) {
  std::array<std::string, 2> stems = {directory + "/admin", directory + "/client"};
  if (use == CertificateUse::kMount) std::swap(stems[0], stems[1]);
  TlsFiles unreadable;
  for (const std::string& stem : stems) {
    TlsFiles files{directory + "/ca.crt", stem + ".crt", stem + ".key"};
    if (IsConfigAbsent(files.certificate)) continue;
    if (access(files.key.c_str(), R_OK) == 0) return files;
    if (unreadable.empty()) unreadable = std::move(files);
  }
  return unreadable;
}

std::string DefaultMountSource(const std::vector<Address>& metaservers) {
  std::string source;
  for (Address address : metaservers) {
    address.port = kDefaultMountPort;
    source += (source.empty() ? "" : ",") + address.ToString();
  }
  return source;
}

std::string DefaultConfigFile(ConfigKind kind, const std::string& directory) {
  return fmt::format("{}/{}.toml", directory, ConfigKindName(kind));
}

bool IsConfigAbsent(const std::string& file) {
  struct stat attributes{};
  return lstat(file.c_str(), &attributes) != 0 && errno == ENOENT;
}

HostConfig::HostConfig(ConfigKind kind, std::string name) : kind_(kind), name_(std::move(name)) {}

Result<HostConfig> HostConfig::Parse(ConfigKind kind, const std::string& name,
                                     std::string_view text) {
  ConfigReader reader(name, text);
  HostConfig config(kind, name);
  for (const ConfigKey& key : ConfigKeys(kind)) {
    config.settings_[key.name] = {ReadConfigValue(reader, key), reader.Origin(key.name), key.port};
  }
  RETURN_IF_ERROR(reader.Finish());
  config.DeriveDefaults();
  return config;
}

Result<HostConfig> HostConfig::Load(ConfigKind kind, const std::string& file,
                                    const std::string& directory, CertificateUse use) {
  const std::string path = file.empty() ? DefaultConfigFile(kind, directory) : file;
  std::string contents;
  if (!file.empty() || !IsConfigAbsent(path)) {
    ASSIGN_OR_RETURN(contents, LoadConfigText(path));
  }
  ASSIGN_OR_RETURN(HostConfig config, Parse(kind, path, contents));
  if (kind == ConfigKind::kChunkserver && config.origin("metaservers").empty()) {
    ASSIGN_OR_RETURN(const HostConfig client, Load(ConfigKind::kClient, "", directory));
    config.settings_["metaservers"] = client.Find("metaservers");
  }
  if (kind == ConfigKind::kClient) {
    const TlsFiles found = FindClientCertificates(directory + "/tls", use);
    config.SetDefault("tls.ca", directory + "/tls/ca.crt");
    config.SetDefault("tls.certificate", found.certificate);
    config.SetDefault("tls.key", found.key);
  }
  return config;
}

void HostConfig::DeriveDefaults() {
  if (kind_ == ConfigKind::kChunkserver) {
    SetDefault("host", NameOfThisHost());
    if (!list("directories").empty()) SetDefault("directory", "");
  }
  if (kind_ == ConfigKind::kClient && text("mount_source").empty()) {
    const Result<std::vector<Address>> metaservers = Metaservers();
    if (metaservers) settings_["mount_source"].value = DefaultMountSource(*metaservers);
  }
}

void HostConfig::SetDefault(const std::string& key, const std::string& fallback) {
  if (origin(key).empty()) settings_[key].value = fallback;
}

const HostConfig::Setting& HostConfig::Find(const std::string& key) const {
  const auto found = settings_.find(key);
  CAIRN_CHECK(found != settings_.end());
  return found->second;
}

const std::string& HostConfig::text(const std::string& key) const {
  return std::get<std::string>(value(key));
}

int64_t HostConfig::number(const std::string& key) const {
  return std::get<int64_t>(value(key));
}

const std::vector<std::string>& HostConfig::list(const std::string& key) const {
  return std::get<std::vector<std::string>>(value(key));
}

Address HostConfig::address(const std::string& key) const {
  return ParseAddress(text(key), Find(key).port).value();
}

Result<std::vector<Address>> HostConfig::Metaservers() const {
  std::vector<Address> addresses;
  for (const std::string& entry : list("metaservers")) {
    ASSIGN_OR_RETURN(Address parsed, ParseAddress(entry, Find("metaservers").port));
    if (kind_ == ConfigKind::kClient && !parsed.unix_path.empty()) {
      return Fail(ErrorCode::kInvalidArgument,
                  "{}: {} is a socket; specify each metaserver by its gRPC address, HOST[:PORT]",
                  name_, entry);
    }
    addresses.push_back(std::move(parsed));
  }
  if (!addresses.empty()) return addresses;
  const bool inherits = kind_ == ConfigKind::kChunkserver && origin("metaservers").empty();
  return Fail(ErrorCode::kInvalidArgument,
              "no metaservers: add metaservers = [\"HOST\", ...] to {}{}", name_,
              inherits ? " or " + DefaultConfigFile(ConfigKind::kClient) : "");
}

TlsFiles HostConfig::Tls() const {
  if (text("tls.certificate").empty() || text("tls.key").empty()) return {};
  return {text("tls.ca"), text("tls.certificate"), text("tls.key")};
}

Address HostConfig::Http() const {
  return text("http_listen") == "off" ? Address() : address("http_listen");
}

std::string HostConfig::Describe() const {
  std::string lines;
  for (const auto& [key, setting] : settings_) {
    std::string shown;
    if (std::holds_alternative<std::string>(setting.value)) {
      shown = text(key);
    } else if (std::holds_alternative<int64_t>(setting.value)) {
      shown = std::to_string(number(key));
    } else {
      shown = fmt::format("{}", fmt::join(list(key), ", "));
    }
    lines += fmt::format("{} = {}  # {}\n", key, shown,
                         setting.origin.empty() ? "default" : setting.origin);
  }
  return lines;
}

LogOptions HostConfig::Log() const {
  LogOptions options;
  options.name = ConfigKindName(kind_);
  options.file = text("log.file");
  options.level = text("log.level");
  return options;
}

}  // namespace cairn
