#include "tests/crash/store_machine.h"

#include <utility>

#include "chunkserver/store/chunk_format.h"

namespace cairn::crash {
namespace {

constexpr char kDirectory[] = "/store";

}  // namespace

void StoreMachine::MakeShort(shortage::Episode& episode) {
  episode_ = &episode;
  short_.emplace(episode, disk_.medium());
  history_.MakeShort(episode);
}

Status StoreMachine::EndIfShort(Status status) {
  if (short_.has_value() && !status.ok()) short_->End(status);
  return status;
}

Status StoreMachine::Start() {
  if (short_.has_value() && short_->cache_lost()) {
    history_.PowerWasCut();
    booted_ = true;
  }
  FileSystem& below = disk_.Attach();
  FileSystem& files = short_.has_value() ? short_->Attach(below, !clean_ && booted_) : below;
  env_ = std::make_unique<QueuedEnv>(files);
  ChunkStoreOptions options;
  options.directory = kDirectory;
  options.files = &files;
  options.clock = &clock_;
  options.clean_stop = std::exchange(clean_, false);
  options.unclean_boot = !options.clean_stop && booted_;
  options.open_index = [this](const DurableLevelDbOptions& index_options) {
    return history_.Open(std::string(kDirectory) + "/index", index_options, *env_);
  };
  options.damaged = [](const Status& cause) {
    return Status::Error(ErrorCode::kInternal, "M2: a crash is taken for damage: {}", cause);
  };
  options.disk_failed = [this](const Status& cause) { (void)EndIfShort(cause).ok(); };
  Result<std::unique_ptr<ChunkStore>> store = ChunkStore::Open(options);
  if (!store.has_value()) return EndIfShort(store.error());
  store_ = *std::move(store);
  if (short_.has_value()) short_->NoteOpened();
  booted_ = false;
  return OkStatus();
}

void StoreMachine::Abandon() {
  store_.reset();
  Kill();
}

void StoreMachine::Kill() {
  if (short_.has_value()) short_->Detach();
  disk_.Detach();
  store_.reset();
  env_.reset();
}

Status StoreMachine::Close() {
  RETURN_IF_ERROR(EndIfShort(store_->Close()));
  store_.reset();
  env_.reset();
  clean_ = !disk_.was_cut() && !is_paused();
  return OkStatus();
}

void StoreMachine::LosePower(std::mt19937_64& random) {
  Kill();
  disk_.LosePower(random);
  history_.PowerWasCut();
  booted_ = true;
}

std::string StoreMachine::PathOf(ChunkId id) const {
  return std::string(kDirectory) + "/" + ChunkFolder(id) + "/" + ChunkFileName(id);
}

}  // namespace cairn::crash
