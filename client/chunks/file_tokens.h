// The tokens with which this mount uses the bytes of one file: one for reading and one for writing.
// They are opaque here. Chunkservers verify them.
#pragma once

#include <optional>
#include <string>

#include "absl/synchronization/mutex.h"
#include "cairn/v1/common.pb.h"
#include "cairn/v1/metadata.pb.h"
#include "common/clock.h"

namespace cairn::client {

// A sync works with either token.
enum class TokenUse { kRead, kWrite, kSync };

// Thread-safe. Its lock is a leaf.
class FileTokens {
 public:
  struct Right {
    bool wanted = false;  // A handle was opened with this right.
    std::string token;
    v1::Caller opener;  // The file can be opened again as this caller.
  };
  struct Rights {
    Right read;
    Right write;
  };

  // Takes the token from the reply to an open(2) with these flags. It may be kDeferredToken.
  void Learn(const std::string& token, int open_flags, const v1::Caller& opener);
  // Takes a token with both rights in place of deferred ones.
  void LearnDeferred(const std::string& token);
  // Takes the token from the reply to a truncate, if the file is open for writing.
  void LearnAfterTruncate(const std::string& token);
  // Returns an empty string if there is no such token.
  std::string For(TokenUse use) const;
  // Returns the caller as whom the file was last opened for writing.
  v1::Caller Writer() const;
  // Returns whether a handle with these flags needs no further token.
  bool Cover(int open_flags) const;

  // Replaces the read or the write token, unless another one has replaced `old` meanwhile.
  void Replace(TokenUse use, const std::string& old, const std::string& renewed);
  // Lets one caller at a time renew both tokens, and EndRenewal must follow. Returns nullopt if
  // another renewal has ended after `refused_try`, or does not end by the deadline.
  std::optional<Rights> BeginRenewal(BootTime refused_try, Deadline deadline);
  // Where the new token is empty, the old one stays.
  void EndRenewal(Rights renewed);

 private:
  mutable absl::Mutex mu_;
  Rights rights_ ABSL_GUARDED_BY(mu_);
  bool renewing_ ABSL_GUARDED_BY(mu_) = false;
  BootTime renewal_ended_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
