# abseil is not built with ThreadSanitizer, which therefore does not see what its mutexes order: calls
# of them go through wrappers that tell it.
find_file(ABSEIL_OPTIONS_HEADER absl/base/options.h REQUIRED)
file(STRINGS ${ABSEIL_OPTIONS_HEADER} abseil REGEX "^#define ABSL_OPTION_INLINE_NAMESPACE_NAME ")
string(REGEX REPLACE ".* " "" abseil "${abseil}")
string(LENGTH ${abseil} abseil_length)
set(abseil 4absl${abseil_length}${abseil})

# Each release of abseil has only some of the waits. Wrapping a name that nobody calls does nothing.
set(CAIRN_WRAPPED
    _ZN${abseil}5Mutex4LockEv
    _ZN${abseil}5Mutex6UnlockEv
    _ZN${abseil}5Mutex7TryLockEv
    _ZN${abseil}5Mutex10ReaderLockEv
    _ZN${abseil}5Mutex12ReaderUnlockEv
    _ZN${abseil}5Mutex13ReaderTryLockEv
    _ZN${abseil}5Mutex5AwaitERKNS0_9ConditionE
    _ZN${abseil}5Mutex16AwaitWithTimeoutERKNS0_9ConditionENS0_8DurationE
    _ZN${abseil}7CondVar4WaitEPNS0_5MutexE
    _ZN${abseil}7CondVar15WaitWithTimeoutEPNS0_5MutexENS0_8DurationE
    _ZN${abseil}5Mutex11AwaitCommonERKNS0_9ConditionENS0_24synchronization_internal13KernelTimeoutE
    _ZN${abseil}7CondVar10WaitCommonEPNS0_5MutexENS0_24synchronization_internal13KernelTimeoutE
    _ZN${abseil}12Notification6NotifyEv
    _ZNK${abseil}12Notification19WaitForNotificationEv
    _ZNK${abseil}12Notification30WaitForNotificationWithTimeoutENS0_8DurationE
    _ZN${abseil}19ReleasableMutexLock7ReleaseEv)

add_library(cairn_thread_sanitizer_locks OBJECT ${CMAKE_SOURCE_DIR}/tests/support/thread_sanitizer_locks.cc)
target_link_libraries(cairn_thread_sanitizer_locks PRIVATE absl::synchronization)
target_compile_definitions(cairn_thread_sanitizer_locks PRIVATE CAIRN_ABSEIL_NAMESPACE="${abseil}")
foreach(name ${CAIRN_WRAPPED})
  target_link_options(cairn_thread_sanitizer_locks INTERFACE -Wl,--wrap=${name})
endforeach()
