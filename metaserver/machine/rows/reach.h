// Inode numbers can be guessed: a peer that speaks for one user only gets at what that user could
// get to by a path.
#pragma once

#include "absl/container/flat_hash_map.h"
#include "cairn/v1/records.pb.h"
#include "common/ids.h"
#include "common/status.h"
#include "metaserver/store/kv_store.h"

namespace cairn {

// What one user gets at, as `view` shows it. Remembers directories; not thread-safe.
class Reach {
 public:
  Reach(const ReadView& view, v1::Caller caller) : view_(view), caller_(std::move(caller)) {}

  // Some name of the inode lies below directories that all let the user search them. Of one with
  // so many names that its row does not tell all of them (parents.h), that is taken for true.
  Result<bool> Contains(const v1::InodeRecord& inode);
  // He may open it when he gets there.
  bool MayOpen(const v1::Attributes& attributes) const;

 private:
  Result<bool> MaySearch(uint64_t directory);

  const ReadView& view_;
  const v1::Caller caller_;
  absl::flat_hash_map<uint64_t, bool> searches_;  // it and all directories above
};

// Is `session` among those that hold an inode without a name open?
Result<bool> IsHolder(const ReadView& view, InodeId inode, SessionId session);

// Would what `caller` writes into the file run with rights that he does not have himself?
Result<bool> LendsRights(const ReadView& view, InodeId inode, const v1::Caller& caller);

}  // namespace cairn
