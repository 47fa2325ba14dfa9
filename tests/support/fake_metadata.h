// A metaserver's answers, in memory and without rights: as much as a client's tests need.
#pragma once

#include <map>
#include <set>
#include <string>
#include <thread>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "cairn/v1/metadata.pb.h"
#include "cairn/v1/records.pb.h"
#include "common/clock.h"
#include "common/status.h"
#include "metaserver/sessions/notices.h"
#include "rpc/dispatcher.h"
#include "tests/support/fake_faults.h"
#include "tests/support/fake_locks.h"

namespace cairn::testing {

// Thread-safe.
class FakeMetadata {
 public:
  FakeMetadata(uint32_t chunk_size, FaultScript* script);
  ~FakeMetadata();

  void Register(Dispatcher& dispatcher);
  void SetMap(v1::ClusterMap map);
  // As a restart: the session is known, what it holds open is not.
  void ForgetOpens();
  // The session expires: what it was writing past sizes is cut off.
  void DropSessions();
  // What sessions are told of the disks.
  void SetNearFull(bool near_full);
  // Whoever asks for attributes may read no file.
  void HideContents();
  // Its clock stands still; without this it does not tell the time.
  void SetTime(int64_t seconds);
  // Another mount's change.
  void TruncateByOther(uint64_t inode, uint64_t size);
  // Files made from now on are as if they had been cut before: small ones have chunks too.
  void KeepNothingInInodes();
  // Others are always at it: nobody gets a lease from now on.
  void RefuseLeases();
  // Returns how often attributes were asked for with `to_read` since the last call.
  uint64_t TakeRequestsToRead();
  // Another mount wants what this one has a lease on. True: it has answered, with `answer`.
  bool Recall(uint64_t inode, v1::LeaseMode keep, v1::RecallAnswer* answer = nullptr);
  // The same, but nobody waits for the answer: its number.
  uint64_t AskBack(uint64_t inode, v1::LeaseMode keep);
  bool AwaitAnswer(uint64_t recall, v1::RecallAnswer* answer = nullptr);
  // Tokens are sealed with key `key` from now on; 0: there is none, and tokens are empty.
  void SetTokenKey(uint32_t key);
  // No older token can be renewed: it has to come from an Open.
  void ForgetTokenKeys();

  FakeLocks& locks() { return locks_; }
  v1::InodeRecord Inode(uint64_t inode) const;
  std::set<uint64_t> OpenInodes() const;
  std::set<uint64_t> Extended() const;  // which the session may be writing past their size
  uint64_t changes_run() const;     // mutations that were really run
  uint64_t sessions_opened() const;

 private:
  template <typename Request, typename Response>
  void Serve(Dispatcher& dispatcher, v1::Method method,
             Result<Response> (FakeMetadata::*run)(const Request&));
  template <typename Request, typename Response>
  Result<Response> RunOnce(const Request& request,
                           Result<Response> (FakeMetadata::*run)(const Request&));

  // Handlers (fake_metadata_handlers.cc) run with mu_ held.
  Result<v1::OpenSessionResponse> OpenSession(const v1::OpenSessionRequest& request);
  Result<v1::RenewSessionResponse> RenewSession(const v1::RenewSessionRequest& request);
  Result<v1::CloseSessionResponse> CloseSession(const v1::CloseSessionRequest& request);
  Result<v1::EntryResponse> Lookup(const v1::LookupRequest& request);
  Result<v1::EntryResponse> GetAttributes(const v1::GetAttributesRequest& request);
  Result<v1::EntryResponse> SetAttributes(const v1::SetAttributesRequest& request);
  Result<v1::EntryResponse> Create(const v1::CreateRequest& request);
  Result<v1::EntryResponse> MakeDirectory(const v1::MakeDirectoryRequest& request);
  Result<v1::EntryResponse> Link(const v1::LinkRequest& request);
  Result<v1::RemovedResponse> Unlink(const v1::UnlinkRequest& request);
  Result<v1::RemovedResponse> Rename(const v1::RenameRequest& request);
  Result<v1::EntryResponse> Open(const v1::OpenRequest& request);
  Result<v1::CloseResponse> Close(const v1::CloseRequest& request);
  static void CountPresent(const v1::CommitWriteRequest& request, uint64_t size,
                           v1::FileMap& file);
  Result<v1::EntryResponse> CommitWrite(const v1::CommitWriteRequest& request);
  Result<v1::GetXattrResponse> GetXattr(const v1::GetXattrRequest& request);
  Result<v1::ListXattrsResponse> ListXattrs(const v1::ListXattrsRequest& request);
  Result<v1::EntryResponse> SetXattr(const v1::SetXattrRequest& request);
  Result<v1::EntryResponse> Extend(const v1::ExtendRequest& request);
  Result<v1::ReadDirectoryResponse> ReadDirectory(const v1::ReadDirectoryRequest& request);
  Result<v1::StatFsResponse> StatFs(const v1::StatFsRequest& request);
  Result<v1::ClusterMap> FetchMap(const v1::FetchMapRequest& request);
  Result<v1::RenewTokensResponse> RenewTokens(const v1::RenewTokensRequest& request);

  Result<v1::InodeRecord*> Find(uint64_t inode);
  v1::InodeRecord& Make(uint64_t parent, const std::string& name, uint32_t mode);
  void Resize(v1::InodeRecord& inode, uint64_t size);
  v1::EntryResponse OpenAnswer(const v1::InodeRecord& inode, uint32_t flags) const;
  void Cut(v1::FileMap& file, uint64_t size);
  Result<v1::EntryResponse> TakeInlineData(const v1::CommitWriteRequest& request,
                                           v1::InodeRecord& inode);
  v1::EntryResponse Told(const v1::CommitWriteRequest& request, v1::InodeRecord& inode);
  void EndSession();
  void Listen(const Call<v1::ListenRequest, v1::ListenResponse>& call);
  v1::LeaseMode LeaseOn(uint64_t inode) const;
  void Changed(uint64_t directory);  // one of its names
  v1::Witness WitnessOf(uint64_t directory) const;
  v1::EntryResponse Answer(const v1::InodeRecord& inode) const;

  const uint32_t chunk_size_;
  FaultScript* const script_;
  FakeLocks locks_;
  mutable absl::Mutex mu_;  // guards all that follows
  std::map<uint64_t, v1::InodeRecord> inodes_;
  std::map<std::pair<uint64_t, std::string>, uint64_t> names_;
  std::map<std::pair<uint64_t, uint64_t>, std::pair<Status, std::string>> replies_;
  std::map<std::pair<uint64_t, std::string>, std::string> xattrs_;
  std::set<uint64_t> open_;
  std::set<uint64_t> extended_;
  v1::ClusterMap map_;
  uint64_t session_ = 0;
  uint64_t sessions_opened_ = 0;
  bool reclaim_ = false;
  std::optional<int64_t> time_;  // seconds
  bool near_full_ = false;
  bool hides_contents_ = false;
  uint64_t requests_to_read_ = 0;
  bool inline_files_ = true;
  uint64_t next_inode_ = 2;
  uint64_t changes_run_ = 0;
  uint32_t token_key_ = 1;
  bool old_keys_known_ = true;
  bool leases_ = false;  // the session takes them
  uint64_t last_recall_ = 0;
  std::map<uint64_t, v1::Recall> recalls_;  // not answered
  std::map<uint64_t, v1::RecallAnswer> recalls_answered_;
  const SystemClock clock_;
  Notices notices_{clock_};
  bool stopping_ = false;
  std::thread ticker_;
};

}  // namespace cairn::testing
