// Names a quota by one number, and counts what quotas limit. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <compare>
#include <cstdint>
#include <utility>

#include "cairn/v1/common.pb.h"
#include "common/ids.h"

namespace cairn {

// The two highest bits are the kind, and the rest is the inode, the uid or the gid.
struct QuotaId {
  enum class Kind : uint8_t { kDirectory = 0, kUser = 1, kGroup = 2 };
  static constexpr int kKindShift = 62;

  static constexpr QuotaId Of(Kind kind, uint64_t id) {
    return {uint64_t{static_cast<uint8_t>(kind)} << kKindShift | id};
  }
  static constexpr QuotaId OfDirectory(InodeId inode) { return {inode.value}; }
  static constexpr QuotaId OfUser(uint32_t uid) { return Of(Kind::kUser, uid); }
  static constexpr QuotaId OfGroup(uint32_t gid) { return Of(Kind::kGroup, gid); }
  // The default quota of users or groups has the first id that no owner can have.
  static constexpr QuotaId DefaultOf(Kind kind) { return Of(kind, uint64_t{1} << 32); }

  constexpr Kind kind() const { return static_cast<Kind>(value >> kKindShift); }
  constexpr uint64_t id() const { return value & ((uint64_t{1} << kKindShift) - 1); }
  constexpr bool is_of_owners() const { return kind() == Kind::kUser || kind() == Kind::kGroup; }
  constexpr bool is_default() const { return is_of_owners() && value == DefaultOf(kind()).value; }
  constexpr bool may_inherit() const { return is_of_owners() && id() != 0 && id() <= UINT32_MAX; }

  friend constexpr auto operator<=>(const QuotaId&, const QuotaId&) = default;
  template <typename Hash>
  friend Hash AbslHashValue(Hash hash, const QuotaId& quota) {
    return Hash::combine(std::move(hash), quota.value);
  }

  uint64_t value = 0;
};

// Allocated bytes and inodes.
struct Room {
  static Room From(const v1::QuotaAmount& amount) { return {amount.bytes(), amount.inodes()}; }
  v1::QuotaAmount ToAmount() const {
    v1::QuotaAmount amount;
    amount.set_bytes(bytes);
    amount.set_inodes(inodes);
    return amount;
  }

  bool empty() const { return bytes == 0 && inodes == 0; }
  Room& operator+=(const Room& other) { return *this = *this + other; }
  friend Room operator+(const Room& a, const Room& b) {
    return {a.bytes + b.bytes, a.inodes + b.inodes};
  }
  // Neither part goes below 0.
  friend Room operator-(const Room& a, const Room& b) {
    return {a.bytes - std::min(a.bytes, b.bytes), a.inodes - std::min(a.inodes, b.inodes)};
  }
  // Each part becomes at least that of `other`.
  void RaiseTo(const Room& other) { *this += other - *this; }
  friend bool operator==(const Room&, const Room&) = default;

  uint64_t bytes = 0;
  uint64_t inodes = 0;
};

// Most rules are the same for both parts, and loop over these.
using RoomPart = uint64_t Room::*;
inline constexpr std::array<RoomPart, 2> kRoomParts = {&Room::bytes, &Room::inodes};

// A request of a mount names at most so many quotas, so no more may apply to one file.
inline constexpr int kMaxAllowancesPerRequest = 1000;

}  // namespace cairn
