#include "client/metadata/conversions.h"

#include "common/ids.h"
#include "permissions/acl.h"

namespace cairn::client {

namespace {
timespec ToTimespec(const v1::Time& time) {
  timespec out{};
  out.tv_sec = time.seconds();
  out.tv_nsec = static_cast<long>(time.nanoseconds());
  return out;
}
}  // namespace

struct stat ToStat(const v1::Attributes& attributes, uint64_t blocks) {
  struct stat out{};
  out.st_ino = attributes.inode();
  out.st_dev = attributes.inode_series();  // The kernel has its own device number.
  out.st_mode = attributes.mode();
  out.st_nlink = attributes.links();
  out.st_uid = attributes.uid();
  out.st_gid = attributes.gid();
  out.st_rdev = attributes.device();
  out.st_size = static_cast<off_t>(attributes.size());
  out.st_blksize = kBlockSize;
  out.st_blocks = static_cast<blkcnt_t>(blocks);
  out.st_atim = ToTimespec(attributes.access_time());
  out.st_mtim = ToTimespec(attributes.modify_time());
  out.st_ctim = ToTimespec(attributes.change_time());
  return out;
}

v1::Caller ToCaller(const Identity& who) {
  v1::Caller caller;
  caller.set_uid(who.uid);
  caller.set_gid(who.gid);
  caller.set_is_unprivileged(who.is_unprivileged);
  for (uint32_t group : who.groups) caller.add_groups(group);
  if (who.deletion && who.deletion->id() != 0) *caller.mutable_deletion() = *who.deletion;
  return caller;
}

v1::Time ToTime(const WallTime& time) {
  v1::Time out;
  out.set_seconds(time.seconds);
  out.set_nanoseconds(time.nanoseconds);
  return out;
}

WallTime FromTime(const v1::Time& time) {
  return {time.seconds(), time.nanoseconds()};
}

FileSystemSpace ToSpace(const v1::StatFsResponse& response) {
  FileSystemSpace space{response.total_bytes(), response.available_bytes(), response.inodes()};
  if (response.has_available_inodes()) space.available_inodes = response.available_inodes();
  return space;
}

std::optional<std::string> XattrIn(const v1::Attributes& attributes, std::string_view name) {
  if (name == kAccessAclName) return attributes.access_acl();
  if (name == kDefaultAclName) return attributes.default_acl();
  return attributes.xattrs() == 0 ? std::optional<std::string>("") : std::nullopt;
}

std::vector<std::string> AclNamesIn(const v1::Attributes& attributes) {
  std::vector<std::string> names;
  if (!attributes.access_acl().empty()) names.emplace_back(kAccessAclName);
  if (!attributes.default_acl().empty()) names.emplace_back(kDefaultAclName);
  return names;
}

bool HaveOtherRights(const v1::Attributes& one, const v1::Attributes& other) {
  return one.mode() != other.mode() || one.uid() != other.uid() || one.gid() != other.gid() ||
         one.links() != other.links();
}

}  // namespace cairn::client
