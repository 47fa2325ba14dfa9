#include "tests/common/shortage_episode.h"

#include <cerrno>
#include <charconv>
#include <utility>

#include "common/hash.h"

namespace cairn::shortage {
namespace {

constexpr std::array<const char*, kLackKinds> kLackNames = {"room", "quota", "inodes",
                                                            "descriptors", "memory"};
constexpr std::array<int, kLackKinds> kLackErrors = {ENOSPC, EDQUOT, ENOSPC, EMFILE, ENOMEM};

bool CanFail(Lack lack, FileCall call) {
  switch (lack) {
    case Lack::kRoom:
      return call != FileCall::kLook && call != FileCall::kOpen;
    case Lack::kQuota:
      return call == FileCall::kCreate || call == FileCall::kChange;
    case Lack::kInodes:
      return call == FileCall::kCreate;
    case Lack::kDescriptors:
      return call == FileCall::kOpen || call == FileCall::kCreate ||
             call == FileCall::kFlushDirectory;
    case Lack::kMemory:
      return true;
  }
  return false;
}

}  // namespace

std::string ToString(const Case& chosen) {
  return fmt::format("{}/{}/{}/{}", kLackNames.at(static_cast<size_t>(chosen.lack)),
                     chosen.lasts ? "lasting" : "once", chosen.everywhere ? "all" : "one",
                     chosen.call);
}

std::optional<Case> ParseCase(uint64_t seed, std::string_view text) {
  Case chosen{.seed = seed};
  chosen.lasts = text.find("/lasting/") != std::string_view::npos;
  chosen.everywhere = text.find("/all/") != std::string_view::npos;
  const std::string_view number = text.substr(text.rfind('/') + 1);
  std::from_chars(number.data(), number.data() + number.size(), chosen.call);
  for (size_t lack = 0; lack < kLackKinds; ++lack) {
    chosen.lack = static_cast<Lack>(lack);
    if (ToString(chosen) == text) return chosen;
  }
  return std::nullopt;
}

Episode::Episode(const Case& chosen, std::function<Duration()> now)
    : case_(chosen),
      now_(std::move(now)),
      random_(MixBits(chosen.seed) ^
              (chosen.call * kLackKinds + static_cast<size_t>(chosen.lack))) {}

void Episode::Count(FileCall call) {
  for (size_t lack = 0; lack < kLackKinds; ++lack) {
    if (CanFail(static_cast<Lack>(lack), call)) ++outcome_.calls.at(lack);
  }
  if (case_.call == 0 || outcome_.calls.at(static_cast<size_t>(case_.lack)) != case_.call) return;
  const Duration length = kLongestEpisode * static_cast<int>(2 + random_() % 7) / 8;
  end_ = now_() + (case_.lasts || case_.everywhere ? length : Duration::zero());
}

Status Episode::Meet(const void* disk, FileCall call, std::string_view verb,
                     const std::string& path, bool counts) {
  if (spared_ > 0) return OkStatus();
  if (counts && is_counting_ && !has_begun()) Count(call);
  if (!has_begun() || !CanFail(case_.lack, call)) return OkStatus();
  if (outcome_.failures > 0 && has_passed()) return OkStatus();
  if (!case_.lasts && !struck_.insert(disk).second) return OkStatus();
  const std::string what = fmt::format("{} {}", verb, path);
  if (outcome_.failures++ == 0) outcome_.first_failure = what;
  if (case_.trace) fmt::print("fails: {}\n", what);
  last_failure_ = now_();
  return Status::FromErrno(kLackErrors.at(static_cast<size_t>(case_.lack)), what);
}

void Episode::NoteViolation(std::string what) {
  if (!outcome_.violation) outcome_.violation = std::move(what);
}

}  // namespace cairn::shortage
