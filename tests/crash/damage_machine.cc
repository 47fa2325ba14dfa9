#include "tests/crash/damage_machine.h"

#include <utility>
#include <vector>

#include "chunkserver/store/store_features.h"
#include "common/faulty_file.h"

namespace cairn::crash {
namespace {

// Runs LevelDB's background work after each write.
class PromptDatabase final : public IndexDatabase {
 public:
  PromptDatabase(std::unique_ptr<IndexDatabase> below, QueuedEnv& env)
      : below_(std::move(below)), env_(env) {}
  ~PromptDatabase() override { env_.RunQueued(); }

  leveldb::DB& db() override { return below_->db(); }
  Status Write(leveldb::WriteBatch* batch, bool sync) override {
    Status status = below_->Write(batch, sync);
    env_.RunQueued();
    return status;
  }
  void PadLogs() override { below_->PadLogs(); }
  Status EnableSyncedMarks() override { return below_->EnableSyncedMarks(); }
  Status StoreSyncedMark() override { return below_->StoreSyncedMark(); }

 private:
  const std::unique_ptr<IndexDatabase> below_;
  QueuedEnv& env_;
};

}  // namespace

Status DamageMachine::Start(const Status& answer) {
  Kill();
  files_ = MakeFaultyFileSystem(disk_.Attach(), faults_);
  env_ = std::make_unique<QueuedEnv>(*files_);
  ChunkStoreOptions options{.directory = kDamageDirectory, .files = files_.get(), .clock = &clock_};
  options.clean_stop = std::exchange(clean_, false);
  options.unclean_boot = !options.clean_stop && booted_;
  options.open_index =
      [this](DurableLevelDbOptions index) -> Result<std::unique_ptr<IndexDatabase>> {
    index.write_buffer_bytes = size_t{128} << 10;
    index.env = env_.get();
    ASSIGN_OR_RETURN(auto opened,
                     OpenIndexDatabase(std::string(kDamageDirectory) + "/index", index));
    return std::make_unique<PromptDatabase>(std::move(opened), *env_);
  };
  options.disk_failed = [this](const Status&) { disk_failed_ = true; };
  options.damaged = [&](const Status&) {
    ++damage_reports_;
    if (!answer.ok()) clean_ = options.clean_stop;  // The next start finds the same.
    return answer;
  };
  ASSIGN_OR_RETURN(store_, ChunkStore::Open(options));
  booted_ = false;
  return EnableStoreFeatures(*store_, fault_records_ ? kMaxClusterVersion : kJournalClusterVersion);
}

void DamageMachine::Kill() {
  disk_.Detach();
  store_.reset();
  env_.reset();
}

Status DamageMachine::Close() {
  RETURN_IF_ERROR(store_->Close());
  store_.reset();
  clean_ = true;
  return OkStatus();
}

void DamageMachine::LosePower(std::mt19937_64& random) {
  Kill();
  // A file that is being renamed keeps one of its names.
  using Names = ForgetfulFiles::UnsyncedNames;
  disk_.medium().LosePower(random, random() % 2 == 0 ? Names::kGo : Names::kStay);
  booted_ = true;
}

void DamageMachine::FailAccessTo(const std::string& part) {
  std::vector<FaultRule> rules;
  for (const FaultOperation operation :
       {FaultOperation::kRead, FaultOperation::kWrite, FaultOperation::kSync}) {
    rules.push_back({.operation = operation, .kind = FaultKind::kIoError, .where = part});
  }
  faults_.Set(std::move(rules));
}

Result<FileImage> DamageMachine::TakeImage() {
  FileImage image;
  const auto add = [&](const std::string& folder) {
    return AddToImage(medium(), fmt::format("{}/{}", kDamageDirectory, folder), image);
  };
  for (const char* folder : {"index", "aside", "salvaged"}) RETURN_IF_ERROR(add(folder));
  for (uint32_t folder = 0; folder < kChunkFolders; ++folder) {
    RETURN_IF_ERROR(add(ChunkFolder(folder)));
  }
  return image;
}

std::string DamageMachine::PathOf(ChunkId id) {
  return fmt::format("{}/{}/{}", kDamageDirectory, ChunkFolder(id), ChunkFileName(id));
}

}  // namespace cairn::crash
