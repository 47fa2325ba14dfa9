#include "metaserver/api/admin/cluster_birth.h"

#include <string>
#include <utility>
#include <vector>

#include "common/cluster_version.h"
#include "common/logging.h"
#include "metaserver/api/admin/founding_command.h"
#include "metaserver/machine/trash/trash_steps.h"
#include "metaserver/runtime/outcome.h"
#include "namespace/pools.h"

namespace cairn {
namespace {

bool IsClusterId(const std::string& id) {
  const bool plain =
      id.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_") ==
      std::string::npos;
  return plain && !id.empty() && id.size() <= kMaxClusterIdBytes;
}

Status CheckBirth(const v1::FoundClusterRequest& request) {
  if (!IsClusterId(request.cluster_id())) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "a cluster id must be 1 to {} letters, digits, '-' or '_'",
                         kMaxClusterIdBytes);
  }
  if (request.copies() < 1 || request.copies() > kMaxCopies) {
    return Status::Error(ErrorCode::kInvalidArgument, "copies must be 1 to {}, not {}", kMaxCopies,
                         request.copies());
  }
  if (request.min_active() > request.copies()) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "min_active {} exceeds the number of copies ({})", request.min_active(),
                         request.copies());
  }
  return CheckRetention(request.trash_seconds());
}

v1::Command MakeBirthCommand(const v1::FoundClusterRequest& request, uint32_t version,
                             const raft::Membership& members) {
  v1::Command command = MakeFoundingCommand(request, version);
  v1::FoundClusterCommand& found = *command.mutable_found_cluster();
  found.set_membership(raft::Encode(members));
  const std::vector<ServerId> ids = members.All();
  found.set_last_metaserver(ids.empty() ? 0 : ids.back().value);
  return command;
}

void ProposeBirth(const BirthParts& parts, v1::Command command, std::function<void(Status)> done) {
  parts.state->Propose(std::move(command),
                       [parts, done = std::move(done)](const Result<v1::Outcome>& outcome) {
                         const Status status = StatusOfOutcome(outcome);
                         if (status.ok()) LOG_INFO("cluster initialized");
                         done(status);
                       });
}

void FoundAtVersion(const BirthParts& parts, const v1::FoundClusterRequest& request,
                    uint32_t version, std::function<void(Status)> done) {
  if (version == kFirstClusterVersion) {
    return ProposeBirth(parts, MakeBirthCommand(request, version, parts.members()),
                        std::move(done));
  }
  parts.prepare(version, [parts, request, version, done](const Result<Term>& term) {
    if (!term) {
      if (term.error().code() != ErrorCode::kNotSupported) return done(term.error());
      LOG_WARN("initializing the cluster below version {} reason=\"{}\"", version,
               term.error().message());
      return FoundAtVersion(parts, request, version - 1, done);
    }
    v1::Command command = MakeBirthCommand(request, version, parts.members());
    command.set_only_in_term(term->value);
    ProposeBirth(parts, std::move(command), done);
  });
}

}  // namespace

Status CheckIdentity(const MapSnapshot& map, const DataDirectory& directory) {
  const std::string& ours = directory.identity().cluster_id;
  if (map.cluster_id.empty() || map.cluster_id == ours) return OkStatus();
  return Status::Error(ErrorCode::kWrongCluster,
                       "the state in {} belongs to cluster {}, the directory to {}",
                       directory.path(), map.cluster_id, ours.empty() ? "none" : ours);
}

void FoundCluster(const BirthParts& parts, const v1::FoundClusterRequest& request,
                  std::function<void(Status)> done) {
  if (Status status = CheckBirth(request); !status.ok()) return done(std::move(status));
  const auto map = parts.maps->Get();
  if (!map.has_value()) return done(map.error());
  const std::string& born_as = (*map)->cluster_id;
  if (born_as == request.cluster_id()) return done(OkStatus());
  if (!born_as.empty()) {
    return done(
        Status::Error(ErrorCode::kWrongCluster, "this metaserver belongs to cluster {}", born_as));
  }
  const DataIdentity identity = parts.directory->identity();
  if (identity.cluster_id.empty()) {
    return done(Status(ErrorCode::kNotLeader, "this metaserver has not joined a group yet"));
  }
  if (identity.cluster_id != request.cluster_id()) {
    return done(Status::Error(ErrorCode::kWrongCluster, "this directory belongs to cluster {}",
                              identity.cluster_id));
  }
  FoundAtVersion(parts, request, parts.prepare ? kMaxClusterVersion : kFirstClusterVersion,
                 std::move(done));
}

}  // namespace cairn
