#include "fuse_client/kernel_gate.h"

#include <pthread.h>
#include <sched.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <list>
#include <optional>
#include <utility>

#include "absl/synchronization/mutex.h"

namespace cairn::fuse {
namespace {

// It is ignored by default, so one that is still pending does not harm the next program.
constexpr int kWakeReaderSignal = SIGURG;

}  // namespace

struct KernelGate::Reader {
  enum class Phase { kServing, kReading, kStopped };

  const pthread_t thread = pthread_self();
  std::atomic<Phase> phase{Phase::kServing};
};

struct KernelGate::State {
  absl::Mutex mu;
  absl::CondVar changed;
  std::list<Reader> readers ABSL_GUARDED_BY(mu);
};

class KernelGate::Registration {
 public:
  explicit Registration(std::shared_ptr<State> state) : state_(std::move(state)) {
    const absl::MutexLock lock(&state_->mu);
    reader_ = state_->readers.emplace(state_->readers.end());
  }
  ~Registration() {
    const absl::MutexLock lock(&state_->mu);
    state_->readers.erase(reader_);
  }
  Registration(const Registration&) = delete;
  Registration& operator=(const Registration&) = delete;

  const State* state() const { return state_.get(); }
  Reader& reader() const { return *reader_; }

 private:
  const std::shared_ptr<State> state_;
  std::list<Reader>::iterator reader_;
};

KernelGate::KernelGate() : state_(std::make_shared<State>()) {}

// A reader announces itself before it looks at the gate, and the gate closes before anybody looks
// at the readers. So one of the two sees the other.
ssize_t KernelGate::Read(absl::FunctionRef<ssize_t()> read) {
  thread_local std::optional<Registration> registration;
  if (!registration || registration->state() != state_.get()) registration.emplace(state_);
  std::atomic<Reader::Phase>& phase = registration->reader().phase;
  for (;;) {
    phase = Reader::Phase::kReading;
    if (is_closed_) {
      const absl::MutexLock lock(&state_->mu);
      phase = Reader::Phase::kStopped;
      while (is_closed_) state_->changed.Wait(&state_->mu);
      continue;
    }
    const ssize_t count = read();
    const int error = errno;
    phase = Reader::Phase::kServing;
    if (is_closed_) {  // A signal that is being sent must arrive here, and not in the callback.
      const absl::MutexLock lock(&state_->mu);
      sched_yield();
    }
    errno = error;
    if (count >= 0 || error != EINTR) return count;
  }
}

KernelGate::Writing::Writing(KernelGate& gate) : gate_(gate) {
  for (++gate_.writers_; gate_.is_sealed_; ++gate_.writers_) {
    --gate_.writers_;
    const absl::MutexLock lock(&gate_.state_->mu);
    while (gate_.is_sealed_) gate_.state_->changed.Wait(&gate_.state_->mu);
  }
}

KernelGate::Writing::~Writing() {
  --gate_.writers_;
}

void KernelGate::Close() {
  struct sigaction action{};
  action.sa_handler = [](int) {};
  sigaction(kWakeReaderSignal, &action, nullptr);
  is_closed_ = true;
}

bool KernelGate::HaveReadersStopped() {
  const absl::MutexLock lock(&state_->mu);
  bool have_stopped = true;
  for (const Reader& reader : state_->readers) {
    const Reader::Phase phase = reader.phase;
    if (phase == Reader::Phase::kReading) pthread_kill(reader.thread, kWakeReaderSignal);
    have_stopped &= phase == Reader::Phase::kStopped;
  }
  return have_stopped;
}

bool KernelGate::TrySeal() {
  is_sealed_ = true;
  if (writers_ == 0) return true;
  Unseal();
  return false;
}

void KernelGate::Unseal() {
  const absl::MutexLock lock(&state_->mu);
  is_sealed_ = false;
  state_->changed.SignalAll();
}

void KernelGate::Open() {
  const absl::MutexLock lock(&state_->mu);
  is_sealed_ = is_closed_ = false;
  state_->changed.SignalAll();
}

}  // namespace cairn::fuse
