#include "fuse_client/statx.h"

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "common/shown_inode.h"

namespace cairn::fuse {

namespace {
StatxTime TimeFrom(const timespec& time) {
  return {time.tv_sec, static_cast<uint32_t>(time.tv_nsec), 0};
}
}  // namespace

StatxOut StatxFrom(const Entry& entry, double valid_seconds) {
  const struct stat& from = entry.attributes;
  StatxOut answer{};
  answer.valid_seconds = static_cast<uint64_t>(valid_seconds);
  answer.valid_nanoseconds =
      static_cast<uint32_t>((valid_seconds - static_cast<double>(answer.valid_seconds)) * 1e9);
  StatxAttributes& to = answer.attributes;
  to.mask = STATX_BASIC_STATS | STATX_BTIME;
  to.block_size = static_cast<uint32_t>(from.st_blksize);
  to.links = static_cast<uint32_t>(from.st_nlink);
  to.uid = from.st_uid;
  to.gid = from.st_gid;
  to.mode = static_cast<uint16_t>(from.st_mode);
  to.inode = ToShownInode(from.st_ino, from.st_dev);
  to.size = static_cast<uint64_t>(from.st_size);
  to.blocks = static_cast<uint64_t>(from.st_blocks);
  to.access_time = TimeFrom(from.st_atim);
  to.change_time = TimeFrom(from.st_ctim);
  to.modify_time = TimeFrom(from.st_mtim);
  to.birth_time = {entry.birth_time.seconds, entry.birth_time.nanoseconds, 0};
  to.device_major = major(from.st_rdev);
  to.device_minor = minor(from.st_rdev);
  return answer;
}

}  // namespace cairn::fuse
