#include "chunkserver/service/chunk_service.h"

#include <memory>
#include <utility>
#include <vector>

#include "chunkserver/replication/core/wire.h"
#include "chunkserver/service/request_checks.h"
#include "rpc/chunk_token.h"
#include "rpc/peer_trust.h"

namespace cairn {
namespace {

// Registers `serve` for requests that pass `check`.
template <typename Request, typename Response, typename Check, typename Serve>
void HandleChecked(Dispatcher& dispatcher, v1::Method method, Check check, Serve serve) {
  dispatcher.Handle<Request, Response>(method, [check, serve](Call<Request, Response> call) {
    const Status status = check(call.request(), call.payload());
    status.ok() ? serve(call) : call.Fail(status);
  });
}

constexpr auto kCheckBody = [](const auto& request, const Payload&) {
  return CheckRequest(request);
};
constexpr auto kCheckBoth = [](const auto& request, const Payload& payload) {
  return CheckRequest(request, payload);
};
constexpr auto kCheckAddress = [](const auto& request, const Payload&) {
  return CheckRequest(request.chunk());
};
constexpr auto kNothingToCheck = [](const auto&, const Payload&) { return OkStatus(); };

// A request together with what keeps its session's fence and its era from passing meanwhile: all go
// when the last copy of the call does.
template <typename Request>
struct Admitted {
  Request request;
  TokenPermit permit;
  EraTicket era;
};

// Decides who is let in, and makes the request name stored chunks instead of the file's.
class Doorkeeper {
 public:
  Doorkeeper(AccessGate& gate, const ReplicationParts& parts) : gate_(gate), parts_(parts) {}

  Status Admit(Admitted<v1::ReadChunkRequest>& read) const {
    return AdmitReader(*read.request.mutable_chunk(), kTokenRead, read.permit);
  }
  Status Admit(Admitted<v1::MapChunkRequest>& map) const {
    return AdmitReader(*map.request.mutable_chunk(), kTokenRead | kTokenWrite, map.permit);
  }

  Status Admit(Admitted<v1::WriteChunkRequest>& write) const {
    v1::ChunkAddress& chunk = *write.request.mutable_chunk();
    ASSIGN_OR_RETURN(write.permit, gate_.Admit(chunk, chunk.token(), kTokenWrite));
    const LayerAccess& access = write.permit.access;
    if (!access.has_top()) {
      return Status::Error(ErrorCode::kTokenRefused, "the token specifies no writable layer");
    }
    RETURN_IF_ERROR(SeparateForeignLayers(chunk, write.permit.access));
    // The token may have brought a new top, and the mount would go on reading without it.
    if (access.bases != nullptr && chunk.generation() < access.generation) {
      return Status::Error(ErrorCode::kStaleGeneration, "the file is now at generation {}",
                           access.generation);
    }
    ASSIGN_OR_RETURN(write.era, parts_.eras.AdmitWrite(access.era));
    AddressHighestLayer(access, chunk);
    write.request.clear_below();
    return OkStatus();
  }

  // Whoever could read or write the file, in any era, may see to it that its bytes are on disk. A
  // chunk without a token of its own goes by that of the one before it.
  Status Admit(Admitted<v1::SyncChunksRequest>& sync) const {
    const std::string* token = nullptr;
    std::vector<std::pair<int, LayerAccess>> layered;
    for (int i = 0; i < sync.request.chunks_size(); ++i) {
      v1::ChunkAddress& chunk = *sync.request.mutable_chunks(i);
      const bool same_file = token != nullptr && chunk.token().empty();
      if (!same_file) token = &chunk.token();
      if (sync.request.chunks(0).session() != chunk.session()) {
        return Status::Error(ErrorCode::kTokenRefused, "a sync request cannot span two sessions");
      }
      ASSIGN_OR_RETURN(sync.permit,
                       gate_.Admit(chunk, *token, kTokenRead | kTokenWrite | kTokenSync));
      AddressHighestLayer(sync.permit.access, chunk);
      if (sync.permit.access.bases != nullptr) layered.emplace_back(i, sync.permit.access);
    }
    AddBases(layered, sync.request);
    return OkStatus();
  }

 private:
  Status AdmitReader(v1::ChunkAddress& chunk, uint32_t rights, TokenPermit& permit) const {
    ASSIGN_OR_RETURN(permit, gate_.Admit(chunk, chunk.token(), rights));
    RETURN_IF_ERROR(parts_.eras.AdmitRead(permit.access, chunk.generation()));
    RETURN_IF_ERROR(SeparateForeignLayers(chunk, permit.access));
    AddressHighestLayer(permit.access, chunk);
    return OkStatus();
  }

  Status SeparateForeignLayers(const v1::ChunkAddress& chunk, LayerAccess& access) const {
    if (access.layout == nullptr) return OkStatus();
    ASSIGN_OR_RETURN(access, SplitByGroup(access, chunk, [&](const v1::Layout& layout) {
                       return parts_.table.LocateChunk(layout, chunk.index());
                     }));
    return OkStatus();
  }

  // A base may have been frozen with writes that are not on disk yet. If they are too many for one
  // request, the oldest are left to the flushes of the eras that have frozen them.
  void AddBases(std::vector<std::pair<int, LayerAccess>>& layered,
                v1::SyncChunksRequest& request) const {
    for (size_t depth = 0; !layered.empty(); ++depth) {
      for (const auto& [i, access] : layered) {
        if (request.chunks_size() >= kMaxChunksPerRequest) return;
        const FrozenLayer base{(*access.bases)[depth].id, 0, {}};
        v1::ChunkAddress chunk = AddressIn(base, request.chunks(i));
        const ChunkPresencePtr presence = parts_.disk.store().GetPresence(IdOf(chunk));
        if (presence != nullptr && !presence->exists) continue;
        *request.add_chunks() = std::move(chunk);
        request.add_oldest_write_epochs(request.oldest_write_epochs(i));
      }
      const auto is_done = [&](const auto& each) { return each.second.bases->size() <= depth + 1; };
      std::erase_if(layered, is_done);
    }
  }

  AccessGate& gate_;
  const ReplicationParts& parts_;
};

// Registers `serve` for requests that pass `check`, from sessions that `keeper` lets in.
template <typename Request, typename Response, typename Check, typename Serve>
void HandleAdmitted(Dispatcher& dispatcher, v1::Method method, Check check, Doorkeeper keeper,
                    Serve serve) {
  dispatcher.HandleRaw(method, [=](std::shared_ptr<ServerCall> call) {
    auto admitted = std::make_shared<Admitted<Request>>();
    Request& request = admitted->request;
    if (!request.ParseFromArray(call->body().data(), static_cast<int>(call->body().size()))) {
      return call->Fail(Status::Error(ErrorCode::kInvalidArgument, "cannot parse the request as {}",
                                      request.GetTypeName()));
    }
    Status status = check(request, call->payload());
    if (status.ok()) status = keeper.Admit(*admitted);
    if (!status.ok()) return call->Fail(status);
    serve(Call<Request, Response>(std::move(call),
                                  std::shared_ptr<const Request>(admitted, &request)),
          admitted->permit.access);
  });
}

void RegisterForClients(Dispatcher& dispatcher, Replication& replication, AccessGate& gate) {
  const Doorkeeper keeper(gate, replication.parts());
  HandleAdmitted<v1::ReadChunkRequest, v1::ReadChunkResponse>(
      dispatcher, v1::CHUNK_READ, kCheckBody, keeper,
      [&replication](const ReadCall& call, const LayerAccess& access) {
        replication.reads().Read(call, access);
      });
  HandleAdmitted<v1::WriteChunkRequest, v1::WriteChunkResponse>(
      dispatcher, v1::CHUNK_WRITE, kCheckBoth, keeper,
      [&replication](const WriteCall& call, const LayerAccess& access) {
        replication.writes().Write(call, access);
      });
  HandleAdmitted<v1::MapChunkRequest, v1::MapChunkResponse>(
      dispatcher, v1::CHUNK_MAP, kCheckAddress, keeper,
      [&replication](const MapCall& call, const LayerAccess& access) {
        replication.block_maps().Map(call, access);
      });
  HandleAdmitted<v1::SyncChunksRequest, v1::SyncChunksResponse>(
      dispatcher, v1::CHUNK_SYNC, kCheckBody, keeper,
      [&replication](const SyncCall& call, const LayerAccess&) { replication.syncs().Sync(call); });
}

// What servers ask of each other would let an ordinary user of this host change any file.
template <typename Request, typename Response, typename Check, typename Serve>
void HandleTrusted(Dispatcher& dispatcher, v1::Method method, Check check, Serve serve) {
  const auto serve_trusted = [serve](const Call<Request, Response>& call) {
    if (IsTrusted(call.peer())) return serve(call);
    call.Fail(Status::Error(ErrorCode::kPermission, "user {} is not authorized to act as a server",
                            call.peer().uid));
  };
  HandleChecked<Request, Response>(dispatcher, method, check, serve_trusted);
}

void RegisterForServers(Dispatcher& dispatcher, Replication& replication) {
  HandleTrusted<v1::ReplicateRequest, v1::ReplicateResponse>(
      dispatcher, v1::CHUNK_REPLICATE, kCheckBoth,
      [&replication](const ReplicateCall& call) { replication.replica_writes().Replicate(call); });
  HandleTrusted<v1::SyncChunksRequest, v1::SyncChunksResponse>(
      dispatcher, v1::CHUNK_SYNC_REPLICA,
      [](const v1::SyncChunksRequest& request, const Payload&) {
        return CheckReplicaRequest(request);
      },
      [&replication](const SyncCall& call) { replication.syncs().SyncReplica(call); });
  HandleTrusted<v1::FetchMarksRequest, v1::FetchMarksResponse>(
      dispatcher, v1::CHUNK_FETCH_MARKS, kNothingToCheck,
      [&replication](const FetchMarksCall& call) { replication.marks().Answer(call); });
  HandleTrusted<v1::ListChunksRequest, v1::ListChunksResponse>(
      dispatcher, v1::CHUNK_LIST_CHUNKS, kNothingToCheck,
      [&replication](const ListChunksCall& call) { replication.recovery().ListChunks(call); });
  HandleTrusted<v1::ListBlocksRequest, v1::ListBlocksResponse>(
      dispatcher, v1::CHUNK_LIST_BLOCKS, kCheckBody,
      [&replication](const ListBlocksCall& call) { replication.recovery().ListBlocks(call); });
  HandleTrusted<v1::FetchBlocksRequest, v1::FetchBlocksResponse>(
      dispatcher, v1::CHUNK_FETCH_BLOCKS, kCheckBody,
      [&replication](const FetchBlocksCall& call) { replication.recovery().FetchBlocks(call); });
  HandleTrusted<v1::InstallBlocksRequest, v1::InstallBlocksResponse>(
      dispatcher, v1::CHUNK_INSTALL_BLOCKS, kCheckBoth,
      [&replication](const InstallBlocksCall& call) {
        replication.recovery().InstallBlocks(call);
      });
  HandleTrusted<v1::InstallChunksRequest, v1::InstallChunksResponse>(
      dispatcher, v1::CHUNK_INSTALL_CHUNKS, kCheckBoth,
      [&replication](const InstallChunksCall& call) {
        replication.recovery().InstallChunks(call);
      });
  HandleTrusted<v1::BeginCatchUpRequest, v1::BeginCatchUpResponse>(
      dispatcher, v1::CHUNK_BEGIN_CATCH_UP, kNothingToCheck,
      [&replication](const BeginCatchUpCall& call) { replication.recovery().BeginCatchUp(call); });
  HandleTrusted<v1::RemoveChunksRequest, v1::RemoveChunksResponse>(
      dispatcher, v1::CHUNK_REMOVE, kCheckBody,
      [&replication](const RemoveCall& call) { replication.removals().Remove(call); });
  HandleTrusted<v1::ListStoredRequest, v1::ListStoredResponse>(
      dispatcher, v1::CHUNK_LIST_STORED, kCheckBody,
      [&replication](const ListStoredCall& call) { replication.fsck().ListStored(call); });
  HandleTrusted<v1::SetAsideRequest, v1::SetAsideResponse>(
      dispatcher, v1::CHUNK_SET_ASIDE, kCheckBody,
      [&replication](const SetAsideCall& call) { replication.fsck().SetAside(call); });
  HandleTrusted<v1::DivergenceRequest, v1::DivergenceResponse>(
      dispatcher, v1::CHUNK_DIVERGENCE, kCheckBody,
      [&replication](const DivergenceCall& call) { replication.divergence().Handle(call); });
  HandleTrusted<v1::MapChunkRequest, v1::MapChunkResponse>(
      dispatcher, v1::CHUNK_FETCH_APPEND, kCheckAddress,
      [&replication](const MapCall& call) { replication.block_maps().FetchAppend(call); });
}

void RegisterForLayers(Dispatcher& dispatcher, Replication& replication) {
  HandleTrusted<v1::FoldChunksRequest, v1::FoldChunksResponse>(
      dispatcher, v1::CHUNK_FOLD, kCheckBody,
      [&replication](const FoldCall& call) { replication.folds().Fold(call); });
  HandleTrusted<v1::ReadLayerRequest, v1::ReadLayerResponse>(
      dispatcher, v1::CHUNK_READ_LAYER, kCheckBody,
      [&replication](const ReadLayerCall& call) { replication.layer_reads().Read(call); });
  HandleTrusted<v1::WriteLayerRequest, v1::WriteLayerResponse>(
      dispatcher, v1::CHUNK_WRITE_LAYER, kCheckBoth,
      [&replication](const WriteLayerCall& call) { replication.layer_writes().Write(call); });
  HandleTrusted<v1::PromptRequest, v1::PromptResponse>(
      dispatcher, v1::CHUNK_PROMPT, kNothingToCheck, [&replication](const auto& call) {
        replication.parts().table.WantRefresh();
        call.Reply({});
      });
}

}  // namespace

void RegisterChunkService(Dispatcher& dispatcher, Replication& replication, AccessGate& gate) {
  RegisterForClients(dispatcher, replication, gate);
  RegisterForServers(dispatcher, replication);
  RegisterForLayers(dispatcher, replication);
}

}  // namespace cairn
