#include "common/retry.h"

namespace cairn {

RetryClass RetryClassOf(ErrorCode code) {
  // clang-format off
  switch (code) {
    case ErrorCode::kUnavailable:
    case ErrorCode::kDeadlineExceeded: return RetryClass::kUnreachable;
    case ErrorCode::kNotLeader: return RetryClass::kNoLeader;
    case ErrorCode::kBusy: return RetryClass::kBusy;
    case ErrorCode::kStaleEpoch:
    case ErrorCode::kNotPrimary: return RetryClass::kStaleMap;
    case ErrorCode::kBelowMinActive:
    case ErrorCode::kUnknownSession:
    case ErrorCode::kUnauthenticated: return RetryClass::kOutOfService;
    case ErrorCode::kStaleGeneration:
    case ErrorCode::kTokenRefused:
    case ErrorCode::kFenced: return RetryClass::kStaleAccess;
    case ErrorCode::kCancelled: return RetryClass::kCancelled;
    case ErrorCode::kOk:
    case ErrorCode::kNotFound:
    case ErrorCode::kExists:
    case ErrorCode::kNotDirectory:
    case ErrorCode::kIsDirectory:
    case ErrorCode::kNotEmpty:
    case ErrorCode::kPermission:
    case ErrorCode::kAccessDenied:
    case ErrorCode::kInvalidArgument:
    case ErrorCode::kNameTooLong:
    case ErrorCode::kNoSpace:
    case ErrorCode::kFileTooBig:
    case ErrorCode::kTooManyLinks:
    case ErrorCode::kCrossDevice:
    case ErrorCode::kNotSupported:
    case ErrorCode::kReadOnly:
    case ErrorCode::kStaleHandle:
    case ErrorCode::kLoop:
    case ErrorCode::kNoData:
    case ErrorCode::kRange:
    case ErrorCode::kWouldBlock:
    case ErrorCode::kDeadlock:
    case ErrorCode::kBeyondEnd:
    case ErrorCode::kOverflow:
    case ErrorCode::kTextBusy:
    case ErrorCode::kNoLocks:
    case ErrorCode::kQuotaExceeded:
    case ErrorCode::kInUse:
    case ErrorCode::kIoError:
    case ErrorCode::kCorruption:
    case ErrorCode::kUnimplemented:
    case ErrorCode::kTooLarge:
    case ErrorCode::kWrongCluster:
    case ErrorCode::kInternal:
    case ErrorCode::kWrongPort:
    case ErrorCode::kShortage:
    case ErrorCode::kStaleRequest:
    case ErrorCode::kChunkMissing:
    case ErrorCode::kDiskFailed:
    case ErrorCode::kOutcomeUnknown: return RetryClass::kFinal;
  }
  // clang-format on
  return RetryClass::kFinal;
}

bool IsUnreachable(ErrorCode code) {
  return RetryClassOf(code) == RetryClass::kUnreachable;
}

bool IsTransient(ErrorCode code) {
  return IsUnreachable(code) || RetryClassOf(code) == RetryClass::kNoLeader;
}

bool MayRetryUnchanged(ErrorCode code) {
  return IsTransient(code) || RetryClassOf(code) == RetryClass::kBusy;
}

bool IsOutage(ErrorCode code) {
  return MayRetryUnchanged(code) || RetryClassOf(code) == RetryClass::kStaleMap ||
         RetryClassOf(code) == RetryClass::kOutOfService;
}

bool IsRetryable(ErrorCode code) {
  return IsOutage(code) || RetryClassOf(code) == RetryClass::kStaleAccess;
}

bool IsPeerUnreachable(ErrorCode code) {
  return IsUnreachable(code) || RetryClassOf(code) == RetryClass::kCancelled;
}

bool IsPeerOutcomeUnknown(ErrorCode code) {
  return IsTransient(code) || RetryClassOf(code) == RetryClass::kCancelled;
}

bool MayRetryPeerCall(ErrorCode code) {
  return MayRetryUnchanged(code) || RetryClassOf(code) == RetryClass::kCancelled;
}

bool IsPeerLagging(ErrorCode code) {
  return RetryClassOf(code) == RetryClass::kBusy || RetryClassOf(code) == RetryClass::kStaleMap;
}

}  // namespace cairn
