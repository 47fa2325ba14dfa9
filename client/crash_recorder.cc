#include "client/crash_recorder.h"

#include <fcntl.h>
#include <google/protobuf/arena.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>

#include "client/metadata/conversions.h"
#include "client/unleased/unleased_opens.h"
#include "rpc/tls_credentials.h"

namespace cairn::client {
namespace {

// For so long committed writes may still count as lost by a crash.
constexpr Duration kWorkSweepInterval = std::chrono::milliseconds(50);
// Tokens are renewed, and other mounts write the open files.
constexpr Duration kRecordUpdateInterval = std::chrono::seconds(1);
constexpr Duration kRecordUpdateTimePerFile = std::chrono::milliseconds(1);

}  // namespace

CrashRecorder::CrashRecorder(const MountParts& mount, const UnsyncedFiles& unsynced,
                             const FileReopener& reopener, RecordStore* records)
    : mount_(mount),
      reopener_(reopener),
      records_(records),
      work_(mount, unsynced, records, {std::bind_front(&CrashRecorder::BeforeDone, this), [this] {
                                         pool_.RunAfter(kWorkSweepInterval, [this] { Sweep(); });
                                       }}) {}

void CrashRecorder::Start() {
  if (records_ == nullptr) return;
  UpdateSession();
  pool_.RunAfter(kRecordUpdateInterval, [this] { UpdateAll(); });
}

// ---- The session ----

void CrashRecorder::StoreSession() {
  v1::RecordedSession record;
  // A halt follows the record of its loss.
  stored_halt_ = mount_.metadata.delegation().halted();
  mount_.session.Describe(*record.mutable_session());
  record.set_is_halted(stored_halt_);
  for (const uint32_t user : mount_.session.halted_users().List()) record.add_halted_users(user);
  stored_session_ = SessionId(record.session().id());
  stored_version_ = record.session().cluster_version();
  stored_loss_ = record.session().losses().newest();
  records_->Put(v1::CrashState::kSessionFieldNumber, 0, record);
  StoreCredentialsIfChanged();
}

void CrashRecorder::StoreCredentialsIfChanged() {
  const TlsContext* tls = mount_.options.transport.tls.get();
  if (tls == nullptr || tls->credentials() == stored_credentials_) return;
  stored_credentials_ = tls->credentials();
  const auto fill = [](v1::RecordedCredentials::File& file, const std::string& path,
                       const std::string& contents) {
    file.set_path(path);
    file.set_contents(contents);
  };
  v1::RecordedCredentials record;
  fill(*record.mutable_ca(), tls->files().ca, stored_credentials_->ca.pem);
  fill(*record.mutable_certificate(), tls->files().certificate,
       stored_credentials_->certificate.pem);
  fill(*record.mutable_key(), tls->files().key, stored_credentials_->key.pem);
  records_->Put(v1::CrashState::kCredentialsFieldNumber, 0, record);
}

void CrashRecorder::StoreSessionIfChanged() {
  if (mount_.session.Current() != stored_session_ ||
      mount_.session.cluster_version() != stored_version_ ||
      mount_.session.losses().newest() != stored_loss_ ||
      mount_.metadata.delegation().halted() != stored_halt_) {
    StoreSession();
  }
}

void CrashRecorder::UpdateSession() {
  if (records_ == nullptr) return;
  const absl::MutexLock lock(&mu_);
  StoreSession();
}

void CrashRecorder::UpdateSessionAfterReply() {
  if (records_ != nullptr) pool_.RunAfter(kWorkSweepInterval, [this] { UpdateSession(); });
}

// ---- Descriptors ----

void CrashRecorder::Store(const Descriptor& descriptor, bool is_new) {
  alignas(std::max_align_t) std::array<char, 4096> memory;  // NOLINT(*-member-init)
  google::protobuf::Arena arena(memory.data(), memory.size());
  auto& record = *google::protobuf::Arena::CreateMessage<v1::RecordedDescriptor>(&arena);
  const OpenFilePtr& file = descriptor.file;
  record.set_handle(file->number);
  record.set_request(descriptor.request);
  v1::SavedDescriptor& saved = *record.mutable_saved();
  saved.set_inode(file->inode.value);
  saved.set_flags(file->flags);
  if (const OpenFilePtr leased = UnleasedOpens::LeasedIfAny(file); leased->session == kUnleased) {
    UnleasedOpens::Save(file, saved);
  } else {
    const auto [newest, is_refused] = reopener_.Inspect(leased);
    FileHandle& handle = FileHandle::Of(newest);
    handle.number = file->number.load();
    if (handle.session != stored_session_ || mount_.session.cluster_version() != stored_version_)
      StoreSessionIfChanged();
    record.set_session(handle.session.value);
    record.set_is_refused(is_refused);
    *saved.mutable_opener() = ToCaller(handle.opener());
    handle.SaveErrorCursors(saved);
    handle.writer().Describe(*record.mutable_file());
    if (auto dirty = handle.file().UncommittedAttributes()) *record.mutable_uncommitted() = *dirty;
    if (handle.session == kBeforeCrash)
      record.mutable_file()->set_owes_event(handle.file().WasBeingWritten());
    if (!is_new || (file->flags & O_ACCMODE) != O_RDONLY)
      mount_.session.names().SaveAncestry(file->inode, *record.mutable_names());
  }
  records_->Put(v1::CrashState::kDescriptorsFieldNumber, file->number, record);
}

void CrashRecorder::AddDescriptor(uint64_t handle, const OpenFilePtr& file, uint64_t request) {
  file->number = handle;
  if (records_ == nullptr) return;
  const absl::MutexLock lock(&mu_);
  Store(descriptors_[{file->inode, handle}] = {file, request}, /*is_new=*/true);
}

void CrashRecorder::RemoveDescriptor(const OpenFilePtr& file) {
  if (records_ == nullptr || file->number == 0) return;
  if ((file->flags & O_ACCMODE) != O_RDONLY) work_.OnCommitted(file->inode);
  const absl::MutexLock lock(&mu_);
  descriptors_.erase({file->inode, file->number});
  records_->Erase(v1::CrashState::kDescriptorsFieldNumber, file->number);
}

void CrashRecorder::UpdateDescriptor(const OpenFilePtr& file) {
  const absl::MutexLock lock(&mu_);
  const auto descriptor = descriptors_.find({file->inode, file->number});
  if (descriptor != descriptors_.end()) Store(descriptor->second);
}

void CrashRecorder::StoreDescriptorsOf(InodeId file) {
  auto descriptor = descriptors_.lower_bound({file, 0});
  for (; descriptor != descriptors_.end() && descriptor->first.first == file; ++descriptor)
    Store(descriptor->second);
}

void CrashRecorder::OnAttributesChanged(uint32_t user, InodeId inode) {
  work_.OnNameChanged(user, InodeId(), {}, inode);
  const absl::MutexLock lock(&mu_);
  StoreDescriptorsOf(inode);
}

// ---- Progress ----

void CrashRecorder::BeforeDone(const std::vector<InodeId>& files) {
  const SessionId session = mount_.session.Current();
  const auto is_tainted = [&](InodeId file) {
    return mount_.session.opens().IsTainted(session, file);
  };
  const absl::MutexLock lock(&mu_);
  std::ranges::any_of(files, is_tainted) ? StoreSession() : StoreSessionIfChanged();
  for (const InodeId file : files) StoreDescriptorsOf(file);
}

void CrashRecorder::Sweep() {
  constexpr int kRestPerWork = 50;  // A backlog of many files must not take a whole core.
  const BootTime began = SystemClock().Now();
  if (!work_.Sweep()) return;
  const Duration rest = kRestPerWork * (SystemClock().Now() - began);
  pool_.RunAfter(std::clamp(rest, kWorkSweepInterval, kRecordUpdateInterval), [this] { Sweep(); });
}

void CrashRecorder::UpdateAll() {
  work_.SweepCommitted();
  UpdateSession();
  int64_t count = 0;
  for (Key last;; ++count) {  // Opens get the lock in between.
    const absl::MutexLock lock(&mu_);
    const auto descriptor = descriptors_.upper_bound(last);
    if (descriptor == descriptors_.end()) break;
    Store(descriptor->second);
    last = descriptor->first;
  }
  pool_.RunAfter(std::max(kRecordUpdateInterval, count * kRecordUpdateTimePerFile),
                 [this] { UpdateAll(); });
}

}  // namespace cairn::client
