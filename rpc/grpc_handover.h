// Describes to ThreadSanitizer how gRPC, which is not instrumented, passes a reactor between
// threads. In other builds only the deletion remains.
#pragma once

#ifdef __has_feature
#if __has_feature(thread_sanitizer)
#define CAIRN_THREAD_SANITIZER
#endif
#endif

#ifdef CAIRN_THREAD_SANITIZER
#include <sanitizer/tsan_interface.h>

extern "C" void AnnotateIgnoreWritesBegin(const char* file, int line);
extern "C" void AnnotateIgnoreWritesEnd(const char* file, int line);
#endif

namespace cairn {

#ifdef CAIRN_THREAD_SANITIZER

// A reactor is constructed before any of its callbacks.
inline void NoteReactorConstructed(void* reactor) {
  __tsan_release(reactor);
}
inline void NoteReactorCallback(void* reactor) {
  __tsan_acquire(reactor);
}

// gRPC calls OnDone() after all other callbacks, and after the last use of the reactor in Finish().
template <typename Reactor>
void DeleteReactor(Reactor* reactor) {
  AnnotateIgnoreWritesBegin(__FILE__, __LINE__);
  delete reactor;
  AnnotateIgnoreWritesEnd(__FILE__, __LINE__);
}

#else

inline void NoteReactorConstructed(void* /*reactor*/) {}
inline void NoteReactorCallback(void* /*reactor*/) {}

template <typename Reactor>
void DeleteReactor(Reactor* reactor) {
  delete reactor;
}

#endif

}  // namespace cairn
