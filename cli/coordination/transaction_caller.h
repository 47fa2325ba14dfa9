// Sends transactions through a mount, and holds what the verbs around them share.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

#include "cairn/v1/queues.pb.h"
#include "cairn/v1/transaction.pb.h"
#include "cli/files/mount_caller.h"
#include "cli/output/output.h"
#include "common/status.h"

namespace cairn {

// It keeps a directory open, and that descriptor owns the ephemeral files and the jobs of its
// transactions. Thread-compatible.
class TransactionCaller {
 public:
  // Symbolic links in `directory` are followed. `near` is as in MountCaller.
  static Result<TransactionCaller> Open(const std::string& directory, const std::string& near = "");
  // Opens the deepest directory that has all paths of the request below it, and rewrites them to
  // begin there.
  static Result<TransactionCaller> OpenAbove(v1::TransactRequest& request);
  // Opens the directory that a step with this path would reach now.
  Result<TransactionCaller> OpenBelow(const std::string& path) const;

  // A condition that fails is an answer. kOutcomeUnknown: the transaction may have run.
  Result<v1::TransactResponse> Transact(v1::TransactRequest request);
  // Runs one step without conditions.
  Result<v1::StepResult> Run(const v1::Step& step);
  // Returns false also if the directory or the mount is gone.
  Result<bool> IsLocked(const std::string& path, uint64_t token);
  // Removes a file that this descriptor has locked, ends the lock, and runs the steps of `more`,
  // all at once. Returns false and does nothing if the lock is lost.
  Result<bool> RemoveLocked(const std::string& path, const v1::StepResult& locked,
                            v1::TransactRequest more = {});
  // Tells of the directory itself.
  Result<v1::QueueStatus> FetchQueue(uint32_t wait_ms = 0) const;
  // Needs no permission to list the queue.
  Status CheckIsQueue() const;

  // Syncs what the steps move, link or point at: a name that survives a power cut must not stand
  // for bytes that did not.
  Status SyncSourcesOf(const v1::TransactRequest& request) const;

  const std::filesystem::path& directory() const { return directory_; }
  const std::string& mount_point() const { return mount_point_; }
  int descriptor() const { return mount_.descriptor(); }

 private:
  MountCaller mount_;
  std::filesystem::path directory_;
  std::string mount_point_;
  bool may_change_ = false;
};

v1::Step StepAt(v1::Step::Kind kind, const std::string& path);
v1::Condition ConditionAt(v1::Condition::Kind kind, const std::string& path);
// Returns the path of the step, with the number that a sequential put has got.
std::string PathOfResult(const v1::Step& step, const v1::StepResult& result);

// Says which condition has failed, and returns the exit code for that.
ExitCode ReportFailedCondition(const v1::Condition& condition, bool json, const Console& console);
// Prints the cause as that of any failure, and returns `code`.
ExitCode ReportWithCode(ExitCode code, const std::string& cause, bool json, const Console& console);

}  // namespace cairn
