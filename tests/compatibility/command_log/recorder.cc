// Wraps ApplyCommand at link time, and appends each command to a file of this process in the
// directory $CAIRN_RECORD. It records no results: make_command_log computes them.
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <fstream>

#include "absl/synchronization/mutex.h"
#include "namespace/rows/transaction.h"
#include "tests/compatibility/command_log/command_log.h"

namespace cairn::testing {
namespace {

class CommandRecorder {
 public:
  explicit CommandRecorder(const char* directory)
      : file_(fmt::format("{}/{}-{}", directory, ::getpid(),
                          std::chrono::steady_clock::now().time_since_epoch().count())) {}

  void Add(const v1::Command& command, const v1::StateRecord& state) {
    absl::MutexLock lock(&mu_);
    const bool starts_run = state.cluster_id().empty() && !state.has_restore();
    const uint64_t index = state.applied_index();
    // Trial runs and other replicas repeat an index. Many fixtures leave it at 0.
    const bool is_repeat = index != 0 && index <= last_index_ && !command.has_mark_hash();
    if (!starts_run && (is_repeat || !has_run_)) return;
    has_run_ = true;
    last_index_ = index;
    file_ << EncodeRecord({starts_run, state.applied_term(), index, command}) << std::flush;
  }

 private:
  absl::Mutex mu_;
  std::ofstream file_ ABSL_GUARDED_BY(mu_);
  bool has_run_ ABSL_GUARDED_BY(mu_) = false;
  uint64_t last_index_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace

// The linker's --wrap gives these names their meaning.
v1::Outcome ApplyUnrecorded(const v1::Command& command, MetadataTransaction& txn) __asm__(
    "__real__ZN5cairn12ApplyCommandERKNS_2v17CommandERNS_19MetadataTransactionE");
v1::Outcome RecordAndApply(const v1::Command& command, MetadataTransaction& txn) __asm__(
    "__wrap__ZN5cairn12ApplyCommandERKNS_2v17CommandERNS_19MetadataTransactionE");

v1::Outcome RecordAndApply(const v1::Command& command, MetadataTransaction& txn) {
  if (const char* directory = std::getenv("CAIRN_RECORD")) {
    static CommandRecorder recorder(directory);
    recorder.Add(command, txn.state());
  }
  return ApplyUnrecorded(command, txn);
}

}  // namespace cairn::testing
