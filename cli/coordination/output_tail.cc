#include "cli/coordination/output_tail.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>

#include "cli/coordination/contents.h"

namespace cairn {
namespace {

// A worker outlives the terminal or logger that gets its standard error, but a log file is output.
bool IsOptional(int target) {
  struct stat file{};
  return target == STDERR_FILENO && (::fstat(target, &file) != 0 || !S_ISREG(file.st_mode));
}

}  // namespace

Status OutputTail::Open(int result) {
  streams_.push_back({{STDERR_FILENO}});
  struct stat output{};
  struct stat errors{};
  if (result >= 0) {
    streams_.push_back({{STDOUT_FILENO}, result});
  } else if (::isatty(STDOUT_FILENO) == 0 && ::fstat(STDOUT_FILENO, &output) == 0) {
    const bool is_same = ::fstat(STDERR_FILENO, &errors) == 0 && errors.st_dev == output.st_dev &&
                         errors.st_ino == output.st_ino;
    (is_same ? streams_.front() : streams_.emplace_back()).targets.push_back(STDOUT_FILENO);
  }
  for (Stream& stream : streams_) {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) return Status::FromErrno(errno, "pipe");
    stream.reader = Descriptor(ends[0]);
    stream.writer = Descriptor(ends[1]);
    ::fchmod(ends[1], 0622);  // A command that changes its user can still open /dev/stdout.
  }
  finished_ = Descriptor(::eventfd(0, EFD_CLOEXEC));
  return finished_.is_open() ? OkStatus() : Status::FromErrno(errno, "eventfd");
}

void OutputTail::CloseReaders() {
  for (Stream& stream : streams_) stream.reader = Descriptor();
}

void OutputTail::Redirect() const {
  for (const Stream& stream : streams_) {
    for (const int target : stream.targets) ::dup2(stream.writer.get(), target);
  }
}

void OutputTail::Start() {
  thread_ = std::thread(&OutputTail::Run, this);
}

Status OutputTail::Finish() {
  if (!thread_.joinable()) return status_;
  ::eventfd_write(finished_.get(), 1);
  thread_.join();
  return status_;
}

// It does not wait for the end of a pipe, which the command may have handed to a daemon.
void OutputTail::Run() {
  sigset_t all{};
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, nullptr);
  for (bool is_last = false; !is_last;) {
    std::vector<pollfd> events{{finished_.get(), POLLIN, 0}};
    for (const Stream& stream : streams_) events.push_back({stream.reader.get(), POLLIN, 0});
    ::poll(events.data(), events.size(), -1);
    is_last = events.front().revents != 0;
    for (Stream& stream : streams_) PassOn(stream);
  }
}

// After a failure, the command gets SIGPIPE.
void OutputTail::PassOn(Stream& stream) {
  int waiting = 0;
  if (::ioctl(stream.reader.get(), FIONREAD, &waiting) != 0 || waiting == 0) return;
  std::string bytes(static_cast<size_t>(waiting), '\0');
  bytes.resize(static_cast<size_t>(
      std::max<ssize_t>(::read(stream.reader.get(), bytes.data(), bytes.size()), 0)));
  if (stream.result < 0) text_ += bytes;
  text_.erase(0, text_.size() - std::min(text_.size(), kKeptBytes));
  const Status written =
      WriteWhole(stream.result >= 0 ? stream.result : stream.targets.back(), bytes);
  if (written.ok() || IsOptional(stream.targets.back())) return;
  is_log_refused_ |= stream.result < 0;
  status_ = Status::Error(
      ErrorCode::kIoError, "cannot {}: {}",
      stream.result >= 0 ? "store the result in $TMPDIR" : "forward the command's output",
      written.message());
  stream.reader = Descriptor();
}

}  // namespace cairn
