// Answers requests from delegated rows as the leader would, and queues what they change.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "cairn/v1/command.pb.h"
#include "client/delegation/change_queue.h"
#include "client/delegation/commands.h"
#include "client/delegation/delegated_rows.h"
#include "common/clock.h"
#include "common/status.h"
#include "namespace/rows/change_set.h"

namespace cairn::client {

struct LocalReply {
  Status status;
  v1::EntryResponse entry;
  v1::RemovedResponse removed;  // Unlink, rmdir and rename fill this one instead.
  // Bytes may go to chunkservers because of this change, so it must be committed before the caller
  // goes on (rule L5).
  bool precedes_data = false;
};

// Sees what a change would do before the mount makes it, and may forbid that.
using ChangeFilter = std::function<bool(const ChangeSet&)>;

struct DelegatedName {
  v1::Attributes directory;
  InodeId child;  // It is 0 if the name is absent.
};

// Every method returns nullopt, and changes nothing, if only the leader can answer. It does no
// I/O. Thread-compatible.
class LocalNamespace {
 public:
  LocalNamespace(const Clock& clock, DelegatedRows& rows, ChangeQueue& queue)
      : clock_(clock), rows_(rows), queue_(queue) {}

  // Adds the rows that operations read besides those of inodes.
  void Begin(SessionId session, const v1::CommitChangesResponse& grant);
  // Returns whether the last grant was to an ordinary user or to the client of an export.
  bool is_confined() const { return confinement_.has_value(); }
  void AddInodeIds(uint64_t first, uint64_t count);
  void ForgetInodeIds() { ids_.clear(); }
  uint64_t CountInodeIds() const;

  // `missing` gets the inode whose rows were needed, or 0 if rows would not have helped.
  // REQUIRES: the command has its time.
  std::optional<LocalReply> Run(v1::Command& command, InodeId& missing,
                                const ChangeFilter& filter = nullptr);
  // These two return false if the leader must do it.
  bool EndIntent(InodeId inode);
  bool Close(InodeId inode);
  // The file's last commit no longer keeps it open. Returns false unless that is still to be sent.
  bool ConfirmClosed(InodeId inode);

  std::optional<DelegatedName> FindName(InodeId directory, std::string_view name) const;
  std::optional<Result<v1::EntryResponse>> Answer(const v1::GetAttributesRequest& request) const;
  std::optional<Result<v1::CheckAccessResponse>> Answer(
      const v1::CheckAccessRequest& request) const;
  std::optional<Result<v1::ReadSymlinkResponse>> Answer(
      const v1::ReadSymlinkRequest& request) const;
  std::optional<Result<v1::ReadDirectoryResponse>> Answer(
      const v1::ReadDirectoryRequest& request) const;
  std::optional<Result<v1::GetXattrResponse>> Answer(const v1::GetXattrRequest& request) const;
  std::optional<Result<v1::ListXattrsResponse>> Answer(const v1::ListXattrsRequest& request) const;

 private:
  struct IdRange {
    uint64_t next = 0;
    uint64_t end = 0;
  };
  // The inodes that the names of a command stood for before it ran.
  struct Before {
    InodeId source;  // Only a rename has one.
    InodeId victim;
  };
  struct Applied {
    v1::Outcome outcome;
    ChangeSet changes;
  };
  using RecordPtr = std::shared_ptr<const v1::InodeRecord>;
  struct ParsedRow {
    std::string bytes;
    RecordPtr record;
  };

  std::optional<LocalReply> Lock(v1::Command command, InodeId& missing);
  std::optional<LocalReply> Open(const v1::OpenRequest& request);
  bool SpeaksForCallerOf(const v1::Command& command) const;
  bool GrowsPastReservation(const v1::CommitWriteRequest& request) const;
  bool PrecedesData(const v1::Command& command, InodeId inode) const;
  Before Prepare(v1::Command& command, const CommandTargets& targets) const;
  // Runs the operation, and writes its rows if it succeeds.
  std::optional<Result<Applied>> Apply(v1::Command& command, v1::QueuedChange& change,
                                       const ChangeFilter& filter = nullptr);
  void FollowChanges(const ChangeSet& changes, v1::QueuedChange& change);
  void NoteUse(InodeId inode, v1::QueuedChange& change);
  bool RunAtClose(v1::Command command, InodeId inode, bool stays_open);
  void SetOpen(InodeId inode, bool open);
  LocalReply ReplyTo(const v1::Command& command, const v1::Outcome& outcome,
                     const CommandTargets& targets, const Before& before) const;

  RecordPtr FindRecord(InodeId inode) const;  // It may return null.
  InodeId ChildOf(const NamedEntry& entry) const;
  v1::LeaseMode LeaseOf(InodeId inode) const;
  v1::EntryResponse LeasedEntry(v1::InodeRecord record) const;
  v1::Witness WitnessOf(InodeId inode) const;

  const Clock& clock_;
  DelegatedRows& rows_;
  ChangeQueue& queue_;
  SessionId session_;
  std::optional<v1::Confinement> confinement_;
  std::vector<IdRange> ids_;  // None is empty, and the oldest comes first.
  // Creating a file reads its row, and that of its directory, several times between two changes.
  mutable ParsedRow last_directory_;
  mutable ParsedRow last_file_;
};

}  // namespace cairn::client
