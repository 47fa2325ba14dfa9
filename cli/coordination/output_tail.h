// Passes a command's output on to this process's own, and keeps the end of it.
#pragma once

#include <string>
#include <thread>
#include <vector>

#include "common/descriptor.h"
#include "common/status.h"

namespace cairn {

// Thread-compatible.
class OutputTail {
 public:
  static constexpr size_t kKeptBytes = 1500;

  ~OutputTail() { (void)Finish().ok(); }

  // Standard error is always captured. Standard output stays as it is if it is a terminal.
  // With a `result` file, it goes only there. A pipe keeps `>/dev/stdout` from truncating that.
  Status Open(int result = -1);
  // These two are for the children of a fork: any child, and the one that becomes the command.
  void CloseReaders();
  void Redirect() const;

  // Returns the end of the pipe to which the command writes its result, or -1.
  int result_pipe() const {
    return streams_.back().result >= 0 ? streams_.back().writer.get() : -1;
  }

  void Start();
  // Passes on what the pipes still have. Fails if some output could not be written.
  Status Finish();
  bool is_log_refused() const { return is_log_refused_; }  // As opposed to the result.
  const std::string& text() const { return text_; }

 private:
  struct Stream {
    std::vector<int> targets;  // Descriptors of one file share a pipe, which keeps their order.
    int result = -1;
    Descriptor reader{};
    Descriptor writer{};
  };

  void Run();
  void PassOn(Stream& stream);

  std::vector<Stream> streams_;
  Descriptor finished_;
  std::thread thread_;
  std::string text_;
  Status status_;
  bool is_log_refused_ = false;
};

}  // namespace cairn
