#include "metaserver/leader/proposals/entry_replies.h"

#include <optional>
#include <utility>

#include "metaserver/machine/frozen/frozen_trees.h"
#include "namespace/operations/commands.h"
#include "namespace/operations/queries.h"
#include "namespace/rows/rows.h"
#include "namespace/times.h"
#include "namespace/uncommitted.h"

namespace cairn {
namespace {

// Returns false also if that cannot be told.
bool IsGone(const ReadView& view, InodeId inode) {
  const auto record = FindInodeRow(view, inode);
  if (!record) return false;
  if (!*record) return true;
  if ((*record)->attributes().links() > 0) return false;
  const auto orphan = LoadRow<v1::OrphanRecord>(view, schema::OrphanKey(inode));
  return orphan && (!*orphan || (*orphan)->holders().empty());
}

}  // namespace

bool EntryReplies::ForgetIfGone(InodeId inode) {
  const bool gone = IsGone(*state_.View(), inode);
  if (gone) leases_.Forget(inode);
  return gone;
}

Result<v1::EntryResponse> EntryReplies::LeasedEntry(SessionId session, InodeId inode) {
  v1::LeaseMode lease = leases_.Grant(session, inode);
  Result<v1::InodeRecord> record = LoadInode(*state_.View(), inode);
  const bool nameless = !record || record->attributes().links() == 0;
  if (nameless && ForgetIfGone(inode)) lease = v1::LEASE_NONE;
  RETURN_IF_ERROR(record);
  if (IsDirectory(*record)) ShowFrozenTop(*state_.View(), *record);
  v1::EntryResponse entry = EntryOf(*std::move(record));
  entry.set_lease(lease);
  return entry;
}

v1::Witness EntryReplies::WitnessOf(SessionId session, InodeId inode) {
  v1::Witness witness;
  Result<v1::EntryResponse> entry = LeasedEntry(session, inode);
  if (!entry) return witness;
  witness.mutable_attributes()->Swap(entry->mutable_attributes());
  witness.set_lease(entry->lease());
  return witness;
}

void EntryReplies::ChangeEntry(SessionId session, v1::Command command, Done done) {
  absl::InlinedVector<InodeId, 2> directories;
  for (const NamedEntry& entry : TargetsOf(command).entries) directories.push_back(entry.directory);
  const auto reply = [this, session, directories, done = std::move(done)](const auto& outcome) {
    if (!outcome) return done(Fail(outcome.error()));
    Result<v1::EntryResponse> entry = LeasedEntry(session, InodeId(outcome->inode()));
    if (entry) {
      entry->set_created(outcome->created());
      for (const InodeId each : directories) *entry->add_also() = WitnessOf(session, each);
    }
    done(std::move(entry));
  };
  proposer_.RecallAndPropose(session, std::move(command), reply);
}

void EntryReplies::AsWritten(SessionId session, v1::EntryResponse entry, const Done& done) {
  const InodeId inode(entry.attributes().inode());
  if (!leases_.AnotherWrites(session, inode)) return done(std::move(entry));
  leases_.AskWriter(session, inode, /*settle=*/false,
                    [this, inode, entry = std::move(entry), done](const auto& written) mutable {
                      ShowWritten(inode, written, entry);
                      done(std::move(entry));
                    });
}

// What the writer does not report any more, it has committed since `entry` was read.
void EntryReplies::ShowWritten(InodeId inode, const v1::RecallAnswer& written,
                               v1::EntryResponse& entry) const {
  const bool shared = leases_.CountSharers(inode) > 0;
  if (Result<v1::InodeRecord> record = LoadInode(*state_.View(), inode)) {
    v1::EntryResponse newest = EntryOf(*std::move(record));
    entry.mutable_attributes()->Swap(newest.mutable_attributes());
    if (entry.has_file()) entry.mutable_file()->Swap(newest.mutable_file());
  }
  if (shared) entry.set_committed_size(entry.attributes().size());
  const bool later = IsLater(written.modify_time(), entry.attributes().modify_time());
  OverlayUncommitted(written.size(), later ? std::optional(written.modify_time()) : std::nullopt,
                     *entry.mutable_attributes());
  entry.set_lease(v1::LEASE_NONE);
}

Result<v1::Attributes> EntryReplies::AttributesOf(const ReadView& view, const Principal& principal,
                                                  InodeId inode) const {
  Result<v1::InodeRecord> record = LoadInode(view, inode);
  if (record) return std::move(*record->mutable_attributes());
  if (record.error().code() != ErrorCode::kStaleHandle) return Fail(record.error());
  std::optional<v1::Attributes> removed = removed_.Find(inode);
  // Nobody can tell any more which users could get to it.
  if (removed && principal.uid().value_or(removed->uid()) == removed->uid()) {
    return *std::move(removed);
  }
  return Fail(record.error());
}

Status AnotherRequest(const v1::RequestId& id) {
  return Status::Error(ErrorCode::kInvalidArgument,
                       "request number {} of session {} was already used for a different request",
                       id.sequence(), id.session());
}

Result<v1::EntryResponse> CheckEntryIsOf(InodeId inode, const v1::RequestId& id,
                                         Result<v1::EntryResponse> entry) {
  if (entry && entry->attributes().inode() != inode.value) return Fail(AnotherRequest(id));
  return entry;
}

}  // namespace cairn
