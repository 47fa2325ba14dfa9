// The tokens with which this mount uses the bytes of one file: one for reading and one for writing.
// Chunkservers verify them. The mount only looks at how new they are, and at their layers.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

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
    bool is_gone = false;  // The file, or its snapshot, was removed.
  };

  // Where a token says that the layers lie.
  struct Places {
    v1::Layout layout;
    bool has_top = false;
    std::vector<v1::BaseLayer> bases;

    // Returns the layout of the highest layer that may have the chunk.
    v1::Layout ForRead(uint32_t index) const;
  };
  struct PlacedToken {
    std::string token;
    std::shared_ptr<const Places> places;  // Null: all layers lie in the file's layout.
  };

  // Takes the token from the reply to an open(2) with these flags. It may be kDeferredToken.
  void Learn(const std::string& token, int open_flags, const v1::Caller& opener);
  // Takes a token with both rights in place of deferred ones.
  void LearnDeferred(const std::string& token);
  // Takes the token from the reply to a change, if it has one and the file is open for writing.
  void LearnAfterChange(const std::string& token);
  // Returns an empty string if there is no such token.
  std::string For(TokenUse use) const { return GetPlaced(use).token; }
  PlacedToken GetPlaced(TokenUse use) const;
  // Returns the caller as whom the file was last opened for writing.
  v1::Caller Writer() const;
  // Returns whether a handle with these flags needs no further token.
  bool Cover(int open_flags) const;
  // The file has this generation, which may have come with a new layer.
  void NoteLayeredGeneration(uint64_t generation);
  // Returns whether the read token may lack a layer that is known here, or was written (rule S3).
  bool IsReadOutdated() const;
  // Returns whether one chunk file has all that a read of this generation is to show.
  bool MayReadLocally(std::optional<uint64_t> generation = std::nullopt) const;
  // Returns whether a snapshot or a clone shares blocks of the file, so that overwrites need space.
  bool WritesAboveBase() const;
  bool IsGone() const;
  Rights rights() const;

  // Replaces the read or the write token, unless another one has replaced `old` meanwhile.
  void Replace(TokenUse use, const std::string& old, const std::string& renewed);
  // Lets one caller at a time renew both tokens, and EndRenewal must follow. Returns nullopt if
  // another renewal was answered after `refused_try`, or does not end by the deadline.
  std::optional<Rights> BeginRenewal(BootTime refused_try, Deadline deadline);
  // Where the new token is empty, the old one stays.
  void EndRenewal(Rights renewed, bool was_answered);
  // Returns whether the leader has granted or refused a renewal after this moment.
  bool WasAnsweredSince(BootTime moment) const;

 private:
  struct Traits {
    uint64_t generation = 0;
    uint64_t era = 0;
    bool has_bases = false;
    std::shared_ptr<const Places> places = nullptr;
  };

  static Traits TraitsOf(const std::string& token);
  // This follows each change of the tokens.
  void Review() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  mutable absl::Mutex mu_;
  Rights rights_ ABSL_GUARDED_BY(mu_);
  Traits read_ ABSL_GUARDED_BY(mu_);
  Traits write_ ABSL_GUARDED_BY(mu_);
  // No later generation is known. Those of era 0 do not count, because it has no layers.
  uint64_t needed_generation_ ABSL_GUARDED_BY(mu_) = 0;
  bool renewing_ ABSL_GUARDED_BY(mu_) = false;
  BootTime renewal_answered_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
