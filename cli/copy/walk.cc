#include "cli/copy/walk.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "common/hash.h"

namespace cairn::copying {
namespace {

constexpr std::string_view kTemporaryPrefix = ".cairn-copy.";
constexpr size_t kTemporaryDigits = 16;

}  // namespace

std::string Directory::PathOf(const std::string& entry) const {
  std::string path = entry;
  for (const Directory* at = this; at->parent != nullptr; at = at->parent.get())
    path.insert(0, path.empty() ? at->name : at->name + "/");
  return path;
}

void Walk::AddProblem(const std::string& path, const Stat* source, const Status& cause) {
  if (is_stopped_) return;
  for (const Node* root : {&source_root, &target_root}) {
    const Status responds = root->descriptor.is_open() ? CheckResponds(*root) : OkStatus();
    if (responds.ok()) continue;
    const absl::MutexLock lock(&mu_);
    stop_cause_ = Status::Error(ErrorCode::kUnavailable, "the {} failed: {}",
                                root == &source_root ? "source" : "target", responds.message());
    is_stopped_ = true;
    return;
  }
  report.AddProblem(path, cause);
  if (order.directories != nullptr) order.directories->NoteProblem(path);
  if (order.on_problem) order.on_problem(source);
}

Status Walk::stop_cause() const {
  const absl::MutexLock lock(&mu_);
  return stop_cause_;
}

bool Walk::IsSinceStart(const timespec& time) const {
  return Nanoseconds(time) > began_nanoseconds_ && Nanoseconds(time) <= absl::GetCurrentTimeNanos();
}

Status Walk::Pace(uint64_t read_bytes) {
  if (is_stopped_) return stop_cause();
  const uint64_t limit = order.tuning.bytes_per_second;
  if (limit == 0) return OkStatus();
  const std::chrono::duration<double> cost(static_cast<double>(read_bytes) /
                                           static_cast<double>(limit));
  const BootTime now = SystemClock().Now();
  absl::ReleasableMutexLock lock(&mu_);
  next_read_ = std::max(next_read_, now) + std::chrono::duration_cast<Duration>(cost);
  const Duration wait = next_read_ - now;
  lock.Release();
  std::this_thread::sleep_for(wait);
  return OkStatus();
}

std::string NewTemporaryName() {
  return fmt::format("{}{:0{}x}", kTemporaryPrefix, RandomBits(), kTemporaryDigits);
}

bool IsTemporaryName(const std::string& name) {
  return name.size() == kTemporaryPrefix.size() + kTemporaryDigits &&
         name.starts_with(kTemporaryPrefix);
}

}  // namespace cairn::copying
