// Linked into everything that is built with ThreadSanitizer. abseil comes compiled without it, so
// its mutexes order nothing in the sanitizer's eyes; these wrappers (the linker's --wrap, see
// cmake/ThreadSanitizer.cmake) tell what each of them orders.
//
// A condition is evaluated by whoever holds the mutex, inside the library: by then its release was
// told already, so what it reads there is not looked at.
#include <type_traits>

#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"

extern "C" {
void __tsan_acquire(void* address);
void __tsan_release(void* address);
void AnnotateIgnoreReadsBegin(const char* file, int line);
void AnnotateIgnoreReadsEnd(const char* file, int line);
}

namespace {

using absl::Condition;
using absl::CondVar;
using absl::Duration;
using absl::Mutex;
using absl::Notification;
using absl::ReleasableMutexLock;

class ReadsUnseen {
 public:
  ReadsUnseen() { AnnotateIgnoreReadsBegin(__FILE__, __LINE__); }
  ~ReadsUnseen() { AnnotateIgnoreReadsEnd(__FILE__, __LINE__); }
};

template <typename Wait>
auto WaitOn(Mutex* mutex, const Wait& wait) {
  __tsan_release(mutex);
  const ReadsUnseen unseen;
  if constexpr (std::is_void_v<decltype(wait())>) {
    wait();
    __tsan_acquire(mutex);
  } else {
    const auto result = wait();
    __tsan_acquire(mutex);
    return result;
  }
}

}  // namespace

// Mangled by hand: the wrapped names are what the linker knows them by. CAIRN_ABSEIL_NAMESPACE,
// which differs between releases of Debian, stands between `head` and `tail`.
#define CAIRN_WRAP(result, name, head, tail, ...)                                     \
  result Real##name(__VA_ARGS__) __asm__("__real_" head CAIRN_ABSEIL_NAMESPACE tail); \
  result Wrap##name(__VA_ARGS__) __asm__("__wrap_" head CAIRN_ABSEIL_NAMESPACE tail); \
  result Wrap##name(__VA_ARGS__)

CAIRN_WRAP(void, Lock, "_ZN", "5Mutex4LockEv", Mutex* mutex) {
  RealLock(mutex);
  __tsan_acquire(mutex);
}
CAIRN_WRAP(void, Unlock, "_ZN", "5Mutex6UnlockEv", Mutex* mutex) {
  __tsan_release(mutex);
  const ReadsUnseen unseen;
  RealUnlock(mutex);
}
CAIRN_WRAP(bool, TryLock, "_ZN", "5Mutex7TryLockEv", Mutex* mutex) {
  const bool locked = RealTryLock(mutex);
  if (locked) __tsan_acquire(mutex);
  return locked;
}
CAIRN_WRAP(void, ReaderLock, "_ZN", "5Mutex10ReaderLockEv", Mutex* mutex) {
  RealReaderLock(mutex);
  __tsan_acquire(mutex);
}
CAIRN_WRAP(void, ReaderUnlock, "_ZN", "5Mutex12ReaderUnlockEv", Mutex* mutex) {
  __tsan_release(mutex);
  const ReadsUnseen unseen;
  RealReaderUnlock(mutex);
}
CAIRN_WRAP(bool, ReaderTryLock, "_ZN", "5Mutex13ReaderTryLockEv", Mutex* mutex) {
  const bool locked = RealReaderTryLock(mutex);
  if (locked) __tsan_acquire(mutex);
  return locked;
}
#if ABSL_LTS_RELEASE_VERSION < 20240116
CAIRN_WRAP(void, Await, "_ZN", "5Mutex5AwaitERKNS0_9ConditionE", Mutex* mutex,
           const Condition& condition) {
  WaitOn(mutex, [&] { RealAwait(mutex, condition); });
}
CAIRN_WRAP(bool, AwaitWithTimeout, "_ZN",
           "5Mutex16AwaitWithTimeoutERKNS0_9ConditionENS0_8DurationE", Mutex* mutex,
           const Condition& condition, Duration patience) {
  return WaitOn(mutex, [&] { return RealAwaitWithTimeout(mutex, condition, patience); });
}
CAIRN_WRAP(void, Wait, "_ZN", "7CondVar4WaitEPNS0_5MutexE", CondVar* variable, Mutex* mutex) {
  WaitOn(mutex, [&] { RealWait(variable, mutex); });
}
CAIRN_WRAP(bool, WaitWithTimeout, "_ZN", "7CondVar15WaitWithTimeoutEPNS0_5MutexENS0_8DurationE",
           CondVar* variable, Mutex* mutex, Duration patience) {
  return WaitOn(mutex, [&] { return RealWaitWithTimeout(variable, mutex, patience); });
}
#else
// All waits are inline, and end in these two.
using absl::synchronization_internal::KernelTimeout;
CAIRN_WRAP(bool, AwaitCommon, "_ZN",
           "5Mutex11AwaitCommonERKNS0_9ConditionENS0_24synchronization_internal13KernelTimeoutE",
           Mutex* mutex, const Condition& condition, KernelTimeout timeout) {
  return WaitOn(mutex, [&] { return RealAwaitCommon(mutex, condition, timeout); });
}
CAIRN_WRAP(bool, WaitCommon, "_ZN",
           "7CondVar10WaitCommonEPNS0_5MutexENS0_24synchronization_internal13KernelTimeoutE",
           CondVar* variable, Mutex* mutex, KernelTimeout timeout) {
  return WaitOn(mutex, [&] { return RealWaitCommon(variable, mutex, timeout); });
}
#endif
CAIRN_WRAP(void, Notify, "_ZN", "12Notification6NotifyEv", Notification* notification) {
  __tsan_release(notification);
  RealNotify(notification);
}
CAIRN_WRAP(void, WaitForNotification, "_ZNK", "12Notification19WaitForNotificationEv",
           Notification* notification) {
  RealWaitForNotification(notification);
  __tsan_acquire(notification);
}
CAIRN_WRAP(bool, WaitForNotificationWithTimeout, "_ZNK",
           "12Notification30WaitForNotificationWithTimeoutENS0_8DurationE",
           Notification* notification, Duration patience) {
  const bool notified = RealWaitForNotificationWithTimeout(notification, patience);
  if (notified) __tsan_acquire(notification);
  return notified;
}
// Its mutex is the first of its members.
CAIRN_WRAP(void, Release, "_ZN", "19ReleasableMutexLock7ReleaseEv", ReleasableMutexLock* lock) {
  __tsan_release(*reinterpret_cast<void**>(lock));
  const ReadsUnseen unseen;
  RealRelease(lock);
}
