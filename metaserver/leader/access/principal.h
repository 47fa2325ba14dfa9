// Who is asking: a peer that may do everything, an ordinary user of this host, or a client that an
// export confines. Every decision about rights on the leader starts from this.
#pragma once

#include <cstdint>
#include <optional>

#include "cairn/v1/common.pb.h"
#include "common/status.h"
#include "rpc/dispatcher.h"

namespace cairn {

class Principal {
 public:
  // `rule` is the export of the peer's certificate, if one confines it.
  explicit Principal(const PeerIdentity& peer, std::optional<v1::Export> rule = std::nullopt);

  bool is_confined() const { return is_local_user() || confinement_.has_export_rule(); }
  const v1::Confinement& confinement() const { return confinement_; }
  // An ordinary user speaks for nobody else, and the leader believes nothing that only the kernel
  // of such a mount has checked. All other peers vouch for their callers, as with NFS.
  bool is_local_user() const { return confinement_.has_user(); }
  // These two are for an ordinary user. user() REQUIRES one.
  std::optional<uint32_t> uid() const {
    return is_local_user() ? std::optional(user().uid()) : std::nullopt;
  }
  const v1::Caller& user() const { return confinement_.user(); }
  // Returns null if no export confines the peer.
  const v1::Export* export_rule() const {
    return confinement_.has_export_rule() ? &confinement_.export_rule() : nullptr;
  }

  // Replaces what an export squashes. Returns kPermission if an ordinary user names another user,
  // or a group that it is not in.
  Status Adopt(v1::Caller& caller) const;
  // Returns whether some caller that it may speak for has the rights in `mask`.
  bool May(const v1::Attributes& attributes, uint32_t mask) const;
  // Returns whether it may speak for this user, or for root.
  bool ActsAs(uint32_t uid) const;

 private:
  v1::Confinement confinement_;
};

}  // namespace cairn
