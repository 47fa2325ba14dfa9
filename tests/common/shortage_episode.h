// One passing error of the file layer: what is short, from which call on, and for how long.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <string_view>

#include "common/clock.h"
#include "common/status.h"

namespace cairn::shortage {

enum class FileCall : uint8_t {
  kLook,    // It reads, or asks for a size or a name.
  kOpen,    // It opens or lists what is there.
  kCreate,  // It makes a file or a directory.
  kChange,
  kFlush,
  kFlushDirectory,  // It opens the directory first.
};

enum class Lack : uint8_t {
  kRoom,         // ENOSPC fails every change and every flush, as on a disk that copies on write.
  kQuota,        // EDQUOT fails every change, and flushes succeed.
  kInodes,       // ENOSPC fails what makes a file.
  kDescriptors,  // EMFILE fails what opens something.
  kMemory,       // ENOMEM fails every call.
};
inline constexpr size_t kLackKinds = 5;

inline constexpr Duration kLongestEpisode = std::chrono::seconds(8);

struct Case {
  uint64_t seed = 1;  // of the work
  Lack lack = Lack::kRoom;
  bool lasts = false;       // It lasts for some seconds. Otherwise it fails one call of each disk.
  bool everywhere = false;  // It meets all members, and not only one.
  uint64_t call = 0;        // The first to fail, among those that this lack can fail. 0 is none.
  bool trace = false;
  bool trusts_cache = false;  // A seeded bug: files stay in the cache after a failed flush.
};

// For example "room/once/all/17".
std::string ToString(const Case& chosen);
std::optional<Case> ParseCase(uint64_t seed, std::string_view text);

struct Outcome {
  std::array<uint64_t, kLackKinds> calls{};  // that each lack could have failed
  std::string first_failure;
  uint64_t failures = 0;
  uint64_t pauses = 0;
  uint64_t failed_flushes = 0;
  Duration recovery{};  // from the end of the error until the cluster was healthy
  std::optional<std::string> violation;
};

// Shared by all disks that are short. Confined to the run.
class Episode {
 public:
  Episode(const Case& chosen, std::function<Duration()> now);

  // Returns the error that this call of `disk` gets, if any. Only a call that `counts` can be the
  // first to fail.
  Status Meet(const void* disk, FileCall call, std::string_view verb, const std::string& path,
              bool counts = true);
  // The error does not begin any more.
  void StopCounting() { is_counting_ = false; }

  bool has_begun() const { return end_.has_value(); }
  // No call fails any more.
  bool has_passed() const { return has_begun() ? now_() >= *end_ : !is_counting_; }
  // REQUIRES: has_begun().
  Duration passed_at() const { return case_.lasts ? *end_ : last_failure_; }

  // The first one is kept.
  void NoteViolation(std::string what);
  const Case& chosen() const { return case_; }
  Outcome& outcome() { return outcome_; }
  std::mt19937_64& random() { return random_; }

 private:
  friend class Spared;
  void Count(FileCall call);

  const Case case_;
  const std::function<Duration()> now_;
  std::mt19937_64 random_;
  Outcome outcome_;
  bool is_counting_ = true;
  int spared_ = 0;
  std::optional<Duration> end_;
  Duration last_failure_{};
  std::set<const void*> struck_;
};

// While it lives, calls are those of the test's own checks: they neither count nor fail.
class Spared {
 public:
  // `episode` may be null.
  explicit Spared(Episode* episode) : episode_(episode) {
    if (episode_ != nullptr) ++episode_->spared_;
  }
  ~Spared() {
    if (episode_ != nullptr) --episode_->spared_;
  }
  Spared(const Spared&) = delete;
  Spared& operator=(const Spared&) = delete;

 private:
  Episode* const episode_;
};

}  // namespace cairn::shortage
