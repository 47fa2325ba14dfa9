// Moves the contents of files between descriptors and the steps of transactions.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "cairn/v1/transaction.pb.h"
#include "common/descriptor.h"
#include "common/status.h"

namespace cairn {

inline constexpr size_t kMostStepBytes = 4096;
inline constexpr std::string_view kStagedPrefix = ".cairn-put.";

// Reads until the end, or until it has `most` bytes.
Result<std::string> ReadAtMost(int descriptor, size_t most);
// Passes on all that is left to read, piece by piece.
Status ReadPieces(int descriptor, const std::function<Status(std::string_view)>& take);
Status WriteWhole(int descriptor, std::string_view bytes);

// Returns a file without a name in $TMPDIR.
Result<Descriptor> OpenSpoolFile();
// Call it before reading the file back. Only a sync shows whether a network file system has lost
// some of its bytes.
Status CheckSpoolFile(int descriptor);
// Fails if standard input is marked as incomplete (decision 0062). Call it after reading.
Status CheckInputIsComplete();

// It gives a put its contents. What does not fit into the step goes into a hidden file beside the
// step's path, which is removed with this object unless the put has moved it.
class StagedContents {
 public:
  // The step's path is relative to `directory`, which must stay open.
  // The hidden file's name ends with `tag`, or is random if that is empty or taken.
  explicit StagedContents(int directory, std::string tag = "")
      : directory_(directory), tag_(std::move(tag)) {}
  ~StagedContents();
  StagedContents(const StagedContents&) = delete;
  StagedContents& operator=(const StagedContents&) = delete;

  // Each is called at most once, and returns when the hidden file is on disk.
  Status FillFromText(std::string_view text, v1::Step& put) { return Fill(text, -1, put); }
  Status FillFromDescriptor(int source, v1::Step& put);

 private:
  Status Fill(std::string_view head, int rest, v1::Step& put);

  const int directory_;
  std::string tag_;
  std::string staged_;
};

}  // namespace cairn
