#include "fuse_client/request_meter.h"

#include <cerrno>
#include <map>
#include <string>
#include <vector>

#include "fuse_client/kernel_messages.h"

namespace cairn::fuse {
namespace {

// Returns the names by opcode. Variants of one operation share a name.
std::vector<std::string> RequestNames() {
  // clang-format off
  const std::map<uint32_t, std::string> named = {
      {FUSE_LOOKUP, "lookup"}, {FUSE_GETATTR, "getattr"}, {kStatxRequest, "getattr"},
      {FUSE_SETATTR, "setattr"}, {FUSE_ACCESS, "access"}, {FUSE_STATFS, "statfs"},
      {FUSE_CREATE, "create"}, {FUSE_TMPFILE, "create"}, {FUSE_MKNOD, "mknod"},
      {FUSE_MKDIR, "mkdir"}, {FUSE_SYMLINK, "symlink"}, {FUSE_READLINK, "readlink"},
      {FUSE_LINK, "link"}, {FUSE_UNLINK, "unlink"}, {FUSE_RMDIR, "rmdir"},
      {FUSE_RENAME, "rename"}, {FUSE_RENAME2, "rename"},
      {FUSE_OPEN, "open"}, {FUSE_READ, "read"}, {FUSE_WRITE, "write"}, {FUSE_FLUSH, "flush"},
      {FUSE_FSYNC, "fsync"}, {FUSE_RELEASE, "release"}, {FUSE_FALLOCATE, "fallocate"},
      {FUSE_LSEEK, "lseek"}, {FUSE_COPY_FILE_RANGE, "copy_file_range"}, {FUSE_IOCTL, "ioctl"},
      {FUSE_OPENDIR, "opendir"}, {FUSE_READDIR, "readdir"}, {FUSE_READDIRPLUS, "readdir"},
      {FUSE_FSYNCDIR, "fsyncdir"}, {FUSE_RELEASEDIR, "releasedir"},
      {FUSE_GETXATTR, "getxattr"}, {FUSE_SETXATTR, "setxattr"}, {FUSE_LISTXATTR, "listxattr"},
      {FUSE_REMOVEXATTR, "removexattr"},
      {FUSE_GETLK, "getlk"}, {FUSE_SETLK, "setlk"}, {FUSE_SETLKW, "setlkw"},
  };
  // clang-format on
  std::vector<std::string> names(named.rbegin()->first + 1);
  for (const auto& [opcode, name] : named) names[opcode] = name;
  return names;
}

}  // namespace

RequestMeter::RequestMeter()
    : requests_("cairn_mount_request", "requests from the kernel", "operation", RequestNames()) {}

void RequestMeter::Record(uint32_t opcode, InodeId inode, Duration duration,
                          std::span<const iovec> reply) {
  const auto& header = *static_cast<const fuse_out_header*>(reply[0].iov_base);
  // That a name or an attribute does not exist is an ordinary answer.
  requests_.Record(opcode, duration,
                   header.error != 0 && header.error != -ENOENT && header.error != -ENODATA);
  const uint64_t read = opcode == FUSE_READ ? header.len - sizeof(header) : 0;
  const bool wrote = opcode == FUSE_WRITE && header.error == 0 && reply.size() > 1;
  activity_.Count(inode, read,
                  wrote ? static_cast<const fuse_write_out*>(reply[1].iov_base)->size : 0);
}

void RequestMeter::Collect(Scrape& scrape) const {
  scrape.Add(requests_);
  const v1::ActivityCounts total = activity_.Total();
  scrape.AddCounter("cairn_mount_read_bytes_total", "Bytes that the kernel has read.",
                    static_cast<double>(total.read_bytes()));
  scrape.AddCounter("cairn_mount_written_bytes_total", "Bytes that the kernel has written.",
                    static_cast<double>(total.written_bytes()));
}

}  // namespace cairn::fuse
