// Places in an open directory as the kernel and programs keep them: numbers below 2^31, for
// programs of 32 bits that were built without large file support take no others.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "client/file_system.h"

namespace cairn::fuse {

// Behind all entries with this cookie, or, of several that share it, behind the one of this name.
struct DirectoryPlace {
  uint64_t cookie = 0;
  std::string name;

  bool operator<(const DirectoryPlace& other) const {
    return std::tie(cookie, name) < std::tie(other.cookie, other.name);
  }
};

// A directory is in the order of its cookies, which have 63 bits. The number of a place is the
// upper 30 of them and needs no memory: it stands for the same place however the directory changes,
// and in another stream. An entry that shares these bits with the next has a number of its own,
// which is remembered: some 500 in a directory of a million names. Thread-compatible.
class DirectoryPlaces {
 public:
  // 0 is the start, 1 follows ".", 2 follows "..".
  static constexpr uint64_t kAfterDot = 1;
  static constexpr uint64_t kAfterDotDot = 2;
  // As the cookie of the next entry: there is none.
  static constexpr uint64_t kNoEntry = UINT64_MAX;
  // At 100 bytes each; reached by some 11 million names. The places of further entries of this kind
  // are told by their cookies, which only programs of 64 bits take.
  static constexpr size_t kMostOwn = 1u << 16;

  // The number of the place between `item` and the entry that follows it.
  uint64_t Behind(const DirectoryItem& item, uint64_t next_cookie) {
    if (BitsOf(item.cookie) != BitsOf(next_cookie)) return kFirst + BitsOf(item.cookie);
    DirectoryPlace place{item.cookie, next_cookie == item.cookie ? item.name : std::string()};
    const auto known = numbers_.find(place);
    if (known != numbers_.end()) return known->second;
    return own_.size() == kMostOwn ? item.cookie : AddOwn(std::move(place));
  }

  // The places with a number of their own, in its order. A successor adds them again.
  const std::vector<const DirectoryPlace*>& own() const { return own_; }
  uint64_t AddOwn(DirectoryPlace place) {
    const uint64_t number = kFirstOwn + own_.size();
    own_.push_back(&numbers_.emplace(std::move(place), number).first->first);
    return number;
  }

  // nullopt: another stream's number, which means nothing here.
  std::optional<DirectoryPlace> Find(uint64_t number) const {
    if (number <= kAfterDotDot) return DirectoryPlace();
    if (number < kFirstOwn) return DirectoryPlace{((number - kFirst) << kLowBits) | kLowMask, {}};
    if (number >= kEnd) return DirectoryPlace{number, {}};
    const uint64_t index = number - kFirstOwn;
    return index < own_.size() ? std::optional(*own_[index]) : std::nullopt;
  }

 private:
  static constexpr uint64_t kLowBits = 33;
  static constexpr uint64_t kLowMask = (uint64_t{1} << kLowBits) - 1;
  static constexpr uint64_t kFirst = kAfterDotDot + 1;
  static constexpr uint64_t kFirstOwn = kFirst + (uint64_t{1} << 30);
  static constexpr uint64_t kEnd = uint64_t{1} << 31;

  static uint64_t BitsOf(uint64_t cookie) { return cookie >> kLowBits; }

  std::map<DirectoryPlace, uint64_t> numbers_;
  std::vector<const DirectoryPlace*> own_;  // keys of `numbers_`, by number
};

}  // namespace cairn::fuse
