#include "metaserver/leader/snapshots/cold_files.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/logging.h"
#include "metaserver/leader/snapshots/sync_wait.h"
#include "metaserver/machine/layers/file_layers.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/snapshot_ids.h"

namespace cairn {
namespace {

constexpr Duration kSpareEraGap = std::chrono::seconds(10);
// A mount must hear in time that it has to copy.
constexpr Duration kColdSyncPatience = std::chrono::seconds(15);

}  // namespace

ColdFiles::ColdFiles(const SnapshotParts& parts) : parts_(parts) {
  parts.state.Subscribe([this](const ReplicatedState::AppliedCommand& applied) {
    if (applied.outcome.era() == 0) return;
    absl::MutexLock lock(&mu_);
    if (std::exchange(era_, applied.outcome.era()) < era_) era_began_ = parts_.clock.Now();
  });
}

bool ColdFiles::TakeSpareEra() {
  const BootTime now = parts_.clock.Now();
  absl::MutexLock lock(&mu_);
  if (era_began_ && now - *era_began_ < kSpareEraGap) return false;
  era_began_ = now;
  return true;
}

// A snapshot can be read only when its bytes are synced.
bool ColdFiles::IsCold(const v1::InodeRecord& file) const {
  if (IsInSnapshot(InodeId(file.attributes().inode())) || file.file().runs().empty()) return true;
  return parts_.eras != nullptr &&
         cairn::IsCold(file.file(), parts_.eras->Reached(Eras::Stage::kSynced));
}

// The pause comes last, because the commands that it holds keep their own inodes from changing.
void ColdFiles::Hold(InodeId file, std::vector<InodeId> others, Go go, SessionId spared) {
  if (const Status has = parts_.CheckHasEras(); !has.ok()) return go(Fail(has));
  const auto pause = [this, file, go = std::move(go)](const LeaseTable::Change& change) {
    PauseWriters(parts_, {InodeId(), {file}}, kPausePatience, [=, this](Result<QuietScope> quiet) {
      if (!quiet) return go(Fail(quiet.error()));
      const Result<v1::InodeRecord> record = LoadRegularFile(*parts_.state.View(), file);
      if (!record) return go(Fail(record.error()));
      const ColdHold hold{
          std::make_shared<std::pair<LeaseTable::Change, QuietScope>>(change, *quiet),
          record->file().write_era() + 1};
      IsCold(*record) ? go(hold) : Freeze(file, *quiet, hold, go);
    });
  };
  parts_.leases.BeginChange(spared, std::move(others), pause);
}

void ColdFiles::Freeze(InodeId file, const QuietScope& quiet, const ColdHold& hold, const Go& go) {
  v1::Command command;
  quiet.Vouch(command);
  command.mutable_layer()->set_with_sync(true);
  v1::LayerCommand::Step& step = *command.mutable_layer()->add_steps();
  step.set_kind(v1::LayerCommand::FREEZE);
  step.set_id(file.value);
  const Result<v1::StateRecord> state = LoadState(*parts_.state.View());
  if (!state) return go(Fail(state.error()));
  const uint64_t map_version = state->map_version();
  const auto hand_over = [this, go, term = quiet.term](const ColdHold& cold, Status status) {
    if (status.ok()) status = parts_.CheckLeadsIn(term);
    status.ok() ? go(cold) : go(Fail(status));
  };
  parts_.proposer.Propose(std::move(command), [=, this](const Result<v1::Outcome>& outcome) {
    if (!outcome) return go(Fail(outcome.error()));
    const ColdHold cold{hold.change, outcome->era()};
    AwaitTreeSynced(parts_, {file, cold.synced_era, map_version},
                    Deadline::After(kColdSyncPatience),
                    [=](const Status& synced) { hand_over(cold, synced); });
  });
}

// A delegate would give itself the lease, and write the frozen layer with its old token. So the
// files are not delegated until the era has passed.
void ColdFiles::ProposeQuietly(std::vector<InodeId> files, v1::Command command,
                               std::function<void(const Status&)> done) {
  auto propose = [this, command = std::move(command),
                  done = std::move(done)](Result<QuietScope> quiet) mutable {
    if (!quiet) return done(quiet.error());
    quiet->Vouch(command);
    auto follow = [this, done, bar = quiet->undelegable](const Result<v1::Outcome>& outcome) {
      if (outcome && parts_.eras != nullptr) {
        parts_.eras->Await(Eras::Stage::kPassed, outcome->era(), Deadline::After(kColdSyncPatience),
                           [bar](const Status&) {});
      }
      done(internal::StatusOf(outcome));
    };
    parts_.proposer.Propose(std::move(command), std::move(follow), std::move(quiet->pause));
  };
  PauseWriters(parts_, {InodeId(), std::move(files)}, kFirstPause, std::move(propose));
}

void ColdFiles::RecallWritersOfFrozenFiles() {
  const std::unique_ptr<ReadView> view = parts_.state.View();
  const Result<v1::StateRecord> state = LoadState(*view);
  if (state && state->books().era() == 0) return;
  std::vector<InodeId> frozen;
  const auto add = [&](std::string_view key, std::string_view) {
    const InodeId inode = schema::KeyInode(key);
    const Result<v1::InodeRecord> file = LoadInode(*view, inode);
    if (file && TopLayerOf(inode, file->file()) == InodeId()) frozen.push_back(inode);
  };
  const Status scanned = VisitRawRows(*view, schema::kExtendPrefix, add);
  if (!scanned.ok()) LOG_ERROR("cannot determine the writers of frozen files error={}", scanned);
  parts_.leases.AskToSettle(frozen, {});
}

}  // namespace cairn
