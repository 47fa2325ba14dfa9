#include "cli/mounts/mount_texts.h"

#include <fmt/format.h>

namespace cairn {

namespace {

// Blanks end a field, and getmntent(3) reads three octal digits behind a backslash.
std::string FstabField(std::string_view text) {
  std::string field;
  for (const char c : text) {
    const bool special = c == ' ' || c == '\t' || c == '\n' || c == '\\' || c == '#';
    field += special ? fmt::format("\\{:03o}", static_cast<unsigned char>(c)) : std::string(1, c);
  }
  return field;
}

// A percent sign begins something that systemd replaces.
std::string UnitValue(std::string_view text) {
  std::string value;
  for (const char c : text) value += c == '%' ? "%%" : std::string(1, c);
  return value;
}

// The network is needed, the cluster is not: without it a machine would not start.
std::string BootOptions(const MountDescription& mount) {
  return mount.options.empty() ? "_netdev,nofail" : "_netdev,nofail," + mount.options;
}

// With `nofail`, systemd orders a mount before nothing. Services wait for remote-fs.target and stop
// before it, and the mount must write back before the servers of its host stop.
constexpr std::string_view kFstabOrder =
    "x-systemd.before=remote-fs.target,x-systemd.after=cairn-metaserver.service,"
    "x-systemd.after=cairn-chunkserver.service";

bool IsPlainInUnitName(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == ':' ||
         c == '_' || c == '.';
}

}  // namespace

std::string FstabLine(const MountDescription& mount) {
  return fmt::format("{} {} cairn {},{} 0 0\n", FstabField(mount.source),
                     FstabField(mount.mount_point), FstabField(BootOptions(mount)), kFstabOrder);
}

std::string MountUnitName(std::string_view mount_point) {
  while (mount_point.starts_with('/')) mount_point.remove_prefix(1);
  while (mount_point.ends_with('/')) mount_point.remove_suffix(1);
  if (mount_point.empty()) return "-.mount";
  std::string name;
  for (const char c : mount_point) {
    const bool hidden = c == '.' && name.empty();
    if (c == '/') {
      name += '-';
    } else if (IsPlainInUnitName(c) && !hidden) {
      name += c;
    } else {
      name += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
    }
  }
  return name + ".mount";
}

std::string MountUnit(const MountDescription& mount) {
  return fmt::format(
      "# /etc/systemd/system/{}\n"
      "[Unit]\n"
      "Description=Cairn at {}\n"
      "Wants=network-online.target\n"
      "After=network-online.target\n"
      "After=cairn-metaserver.service cairn-chunkserver.service\n"
      "Before=remote-fs.target\n"
      "\n"
      "[Mount]\n"
      "What={}\n"
      "Where={}\n"
      "Type=cairn\n"
      "Options={}\n"
      "\n"
      "[Install]\n"
      "WantedBy=remote-fs.target\n",
      MountUnitName(mount.mount_point), UnitValue(mount.mount_point), UnitValue(mount.source),
      UnitValue(mount.mount_point), UnitValue(BootOptions(mount)));
}

}  // namespace cairn
