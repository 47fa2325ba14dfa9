#include "metaserver/machine/snapshots/clone_file.h"

#include <algorithm>

#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/layers/move_wishes.h"
#include "metaserver/machine/snapshots/past_view.h"
#include "namespace/operations/file_cuts.h"
#include "namespace/operations/operations.h"
#include "namespace/operations/xattrs.h"
#include "namespace/snapshot_ids.h"
#include "namespace/times.h"
#include "permissions/access.h"

namespace cairn {
namespace {

// Chunks that were cut off may still be stored under its number.
bool HasNeverHadBytes(const v1::InodeRecord& target) {
  const v1::FileMap& file = target.file();
  return target.attributes().size() == 0 && file.generation() == 0 && file.runs().empty() &&
         !file.has_layers();
}

// Both then show the same frozen bytes, as far as the target reaches.
bool IsShorterClone(const v1::InodeRecord& target, const v1::InodeRecord& source, uint64_t length) {
  const v1::FileLayers& own = target.file().layers();
  const v1::FileLayers& other = source.file().layers();
  const uint64_t size = target.attributes().size();
  const auto shown = [&](const v1::FileLayers& layers) {
    return layers.has_base_length() ? std::min(layers.base_length(), size) : size;
  };
  return own.base() != 0 && own.base() == other.base() && own.top() == 0 && other.top() == 0 &&
         size <= length && shown(own) == shown(other) && target.file().cuts().empty();
}

// Returns whether some session but `own` is a writer of the file, or was one and has gone.
Result<bool> HasOtherExtender(const ReadView& view, InodeId file, SessionId own) {
  ASSIGN_OR_RETURN(const auto row, LoadRow<v1::ExtendRecord>(view, schema::ExtendKey(file)));
  return row && std::ranges::count(row->sessions(), own.value) < row->sessions_size();
}

}  // namespace

Status MustBeCopied(std::string_view reason) {
  return Status::Error(ErrorCode::kNotSupported, "the data must be copied instead of cloned: {}",
                       reason);
}

Status CheckCloneable(const ReadView& view, const v1::InodeRecord& source,
                      const v1::InodeRecord& target, uint64_t length) {
  const InodeId from(source.attributes().inode());
  if (from.value == target.attributes().inode()) {
    return MustBeCopied("source and target are the same file");
  }
  if (source.is_released()) return MustBeCopied("the source is being removed");
  if (source.file().runs().empty()) return MustBeCopied("the source has no chunks");
  if (length == 0 || length > source.attributes().size()) {
    return MustBeCopied("the size of the source has changed");
  }
  if (WritePlaceOf(source.file()).pool() != WritePlaceOf(target.file()).pool() ||
      source.file().layout().chunk_size() != target.file().layout().chunk_size()) {
    return MustBeCopied("the files have different pools or chunk sizes");
  }
  if (!HasNeverHadBytes(target) && !IsShorterClone(target, source, length)) {
    return MustBeCopied("the target has already held other data");
  }
  v1::TokenClaims layers;
  RETURN_IF_ERROR(DescribeLayers(view, from, source.file(), layers));
  // Data that has moved must not end up less safe, or on other disks, than the target's own would.
  const auto is_elsewhere = [&](const v1::BaseLayer& base) {
    const uint32_t pool = base.place().pool();
    return base.has_place() && pool != WritePlaceOf(target.file()).pool() &&
           pool != target.file().placement().later_pool();
  };
  if (std::ranges::any_of(layers.bases(), is_elsewhere) ||
      source.file().placement().later_pool() != target.file().placement().later_pool()) {
    return MustBeCopied("the files have different codes or later pools");
  }
  const int count = layers.bases_size() + (layers.has_top() && layers.top() == 0 ? 0 : 1);
  return count > kMostLayersToClone ? MustBeCopied("the source has too many layers") : OkStatus();
}

Result<v1::Outcome> CloneFile(const v1::Command& command, MetadataTransaction& txn) {
  const v1::CloneFileRequest& request = command.clone_file().request();
  const InodeId id(request.inode());
  const InodeId from(request.source());
  const PastView past(txn);
  ASSIGN_OR_RETURN(v1::InodeRecord target, LoadRegularFile(txn, id));
  ASSIGN_OR_RETURN(const v1::InodeRecord source, LoadRegularFile(past, from));
  RETURN_IF_ERROR(CheckNotLeaving(txn, target));
  RETURN_IF_ERROR(CheckCloneable(past, source, target, request.length()));
  if (!IsInSnapshot(from) && !IsCold(source.file(), command.clone_file().synced_era())) {
    return Fail(MustBeCopied("the source is being written"));
  }
  ASSIGN_OR_RETURN(const bool is_shared,
                   HasOtherExtender(txn, id, SessionId(request.id().session())));
  if (is_shared) return Fail(MustBeCopied("another mount has written to the target"));

  v1::FilePlacement placement = target.file().placement();
  const bool is_placed = target.file().has_placement() || source.file().has_placement();
  RETURN_IF_ERROR(ShareBytes(source, request.length(), target, txn));
  // Its own directory says what becomes of the data once it is no longer shared.
  *placement.mutable_writes() = WritePlaceOf(source.file());
  if (is_placed) *target.mutable_file()->mutable_placement() = placement;
  v1::Attributes& attributes = *target.mutable_attributes();
  if (request.clear_set_id()) attributes.set_mode(WithoutSetId(attributes.mode()));
  RETURN_IF_ERROR(DropCapability(target, txn));
  MarkModified(target, command.time());
  txn.NoteEvent(v1::CHANGE_MODIFIED, target);
  txn.StoreInode(target);
  v1::Outcome outcome;
  outcome.set_inode(id.value);
  return outcome;
}

Result<v1::Outcome> ExtendAndPrepare(const v1::Command& command, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(v1::Outcome outcome, Extend(command, txn));
  if (txn.state().books().era() == 0) return outcome;
  ASSIGN_OR_RETURN(v1::InodeRecord file, LoadRegularFile(txn, InodeId(outcome.inode())));
  RETURN_IF_ERROR(PrepareWrite(file, txn));
  return outcome;
}

}  // namespace cairn
