// What the kernel says to a FUSE server beyond what this system's <linux/fuse.h> knows (7.38): ours
// to write down, the kernel's to keep. Newer kernels only add to it.
#pragma once

#include <linux/fuse.h>

#include <cstdint>
#include <string_view>

namespace cairn::fuse {

inline constexpr uint32_t kStatxRequest = 52;

// Flags of INIT from bit 32 on, as they stand in `flags2`.
inline constexpr uint32_t kHasExpireOnly = 1u << 3;
inline constexpr uint32_t kDirectIoAllowMmap = 1u << 4;

struct ExpireEntryOut {  // fuse_notify_inval_entry_out
  uint64_t parent = 0;
  uint32_t name_bytes = 0;
  uint32_t flags = 1;  // FUSE_EXPIRE_ONLY
};
static_assert(sizeof(ExpireEntryOut) == sizeof(fuse_notify_inval_entry_out));

struct StatxIn {  // begins as fuse_getattr_in
  uint32_t getattr_flags;
  uint32_t reserved;
  uint64_t handle;
  uint32_t statx_flags;
  uint32_t statx_mask;
};
static_assert(sizeof(StatxIn) == 24 && sizeof(fuse_getattr_in) == 16);

struct StatxTime {
  int64_t seconds;
  uint32_t nanoseconds;
  int32_t reserved;
};
static_assert(sizeof(StatxTime) == 16);

struct StatxAttributes {
  uint32_t mask;
  uint32_t block_size;
  uint64_t attributes;
  uint32_t links;
  uint32_t uid;
  uint32_t gid;
  uint16_t mode;
  uint16_t spare;
  uint64_t inode;
  uint64_t size;
  uint64_t blocks;
  uint64_t attributes_mask;
  StatxTime access_time;
  StatxTime birth_time;
  StatxTime change_time;
  StatxTime modify_time;
  uint32_t device_major;  // of a device file
  uint32_t device_minor;
  uint32_t file_system_major;
  uint32_t file_system_minor;
  uint64_t spare2[14];
};
static_assert(sizeof(StatxAttributes) == 256);

struct StatxOut {
  uint64_t valid_seconds;
  uint32_t valid_nanoseconds;
  uint32_t flags;
  uint64_t spare[2];
  StatxAttributes attributes;
};
static_assert(sizeof(StatxOut) == 288);

inline fuse_in_header HeaderOf(std::string_view message) {
  fuse_in_header header{};
  message.copy(reinterpret_cast<char*>(&header), sizeof(header));
  return header;
}

inline bool IsAnswered(const fuse_in_header& header) {
  return header.opcode != FUSE_FORGET && header.opcode != FUSE_BATCH_FORGET &&
         header.opcode != FUSE_INTERRUPT && header.opcode != FUSE_NOTIFY_REPLY &&
         header.opcode != FUSE_INIT;
}

// The kernel locks the request's directory exclusively for these.
inline bool ChangesNames(uint32_t opcode) {
  return opcode == FUSE_CREATE || opcode == FUSE_MKNOD || opcode == FUSE_MKDIR ||
         opcode == FUSE_SYMLINK || opcode == FUSE_LINK || opcode == FUSE_UNLINK ||
         opcode == FUSE_RMDIR || opcode == FUSE_RENAME || opcode == FUSE_RENAME2;
}

}  // namespace cairn::fuse
