// Serves reads of chunks that no layer of the addressed group has, which is the case for coded
// files. Any disk can answer them. The one with the cell needs no other.
#pragma once

#include "chunkserver/replication/read/foreign_layers.h"

namespace cairn {

// Thread-safe.
class ForeignReadPath {
 public:
  using ReadCall = Call<v1::ReadChunkRequest, v1::ReadChunkResponse>;

  ForeignReadPath(const ReplicationParts& parts, ForeignLayers& layers)
      : parts_(parts), layers_(layers) {}

  // REQUIRES: the request has passed its checks, and `access.is_all_foreign()`.
  void Read(const ReadCall& call, const LayerAccess& access);

 private:
  Status CheckMapOfMount(const v1::ReadChunkRequest& request) const;
  Status CheckMayAnswer(const v1::ReadChunkRequest& request, const LayerAccess& access) const;
  // Returns false if it has to be repeated without `stays_local`.
  bool TryRead(const ReadCall& call, const LayerAccess& access, bool stays_local);

  const ReplicationParts& parts_;
  ForeignLayers& layers_;
};

}  // namespace cairn
