#include "tests/simulation/snapshots/scenario.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdio>
#include <set>

#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/layers/move_wishes.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/rows/trash_rows.h"
#include "metaserver/machine/snapshots/diff.h"
#include "namespace/operations/queries.h"
#include "namespace/snapshot_ids.h"
#include "tests/simulation/snapshots/model_moves.h"
#include "tests/simulation/snapshots/world.h"

namespace cairn::testing {
namespace {

constexpr int kOperations = 200;
constexpr uint64_t kChunksOfFile = 3;
constexpr uint64_t kBlocksOfChunk = 2;

// Returns where a path of the older side lies on the newer one, or nothing if it has gone.
std::optional<std::string> PathAfter(const std::string& path,
                                     const std::vector<v1::Difference>& differences) {
  const v1::Difference* nearest = nullptr;
  for (const v1::Difference& difference : differences) {
    if (difference.kind() == v1::CHANGE_REMOVED && difference.path() == path) return std::nullopt;
    const std::string& from = difference.from();
    if (from.empty() || (path != from && !path.starts_with(from + "/"))) continue;
    if (nearest == nullptr || from.size() > nearest->from().size()) nearest = &difference;
  }
  return nearest == nullptr ? path : nearest->path() + path.substr(nearest->from().size());
}

// Does what a backup tool does. It tells nothing of how many names an inode has.
bool LeadsTo(const Tree& before, const std::vector<v1::Difference>& differences, Tree after) {
  Tree built;
  for (const auto& [path, node] : before) {
    if (const auto moved = PathAfter(path, differences)) built[*moved] = node;
  }
  for (const v1::Difference& difference : differences) {
    const v1::ChangeKind kind = difference.kind();
    if (kind == v1::CHANGE_REMOVED || kind == v1::CHANGE_RENAMED) continue;
    if (!after.contains(difference.path())) return false;
    const Blocks blocks = built[difference.path()].blocks;
    built[difference.path()] = after[difference.path()];
    if (kind == v1::CHANGE_CHANGED) built[difference.path()].blocks = blocks;
  }
  for (Tree* tree : {&built, &after}) {
    for (auto& [path, node] : *tree) node.links = 0;
  }
  return built == after;
}

class SnapshotRun {
 public:
  explicit SnapshotRun(uint64_t seed) : world_(seed), has_moves_(seed % 2 == 0) {
    world_.bytes_per_block = kModelChunkSize / kBlocksOfChunk;
  }

  SnapshotReport Run() {
    const int reclaims = world_.random.Between(1, 6) * (has_moves_ ? 2 : 1);
    if (has_moves_ && world_.random.Chance(500)) moves_.SetAnyLayout(kRootInode);
    for (int i = 0; i < kOperations && world_.violation.empty(); ++i) {
      Operate();
      if (has_moves_ && world_.random.Chance(400)) moves_.Operate(AnyInode(true), AnyInode(false));
      if (world_.random.Chance(40)) PurgeTrash();
      for (int n = world_.random.Between(0, reclaims); n > 0; --n) {
        world_.Reclaim();
        if (has_moves_ && world_.random.Chance(100)) CheckLiveReaders();
      }
      RepeatLastWrites();
      if (world_.random.Chance(100)) world_.Heartbeat();
      CheckReaders();
      CheckLiveReaders();
      if (i % 20 == 19) CheckAll();
    }
    if (has_moves_ && world_.violation.empty() && world_.random.Chance(500))
      CheckMovesChangeNothing();
    if (world_.violation.empty()) CheckRoomComesBack();
    world_.Require(world_.disks.violation.empty(), world_.disks.violation);
    return {world_.violation, world_.counts};
  }

 private:
  struct Taken {
    v1::SnapshotRow row;
    Tree tree;
  };
  struct Name {
    InodeId directory;
    std::string name;
    InodeId inode;
  };
  // It has opened a file of a snapshot, and keeps its token.
  struct Reader {
    uint32_t slot = 0;
    v1::TokenClaims token;
    v1::FileMap file;
    Node node;
    bool is_removed = false;  // Its snapshot has gone, so it gets no new token.
  };

  struct Frame {
    v1::TokenClaims token;
    v1::FileMap file;
    uint64_t offset = 0;
    uint32_t value = 0;
  };

  std::vector<Name> AllNames() const {
    std::vector<Name> names;
    for (const std::string& key : world_.rows.KeysOf(schema::kDentryPrefix)) {
      const auto entry = LoadRow<v1::DentryRecord>(world_.rows, key).value();
      if (!entry) continue;
      names.push_back(
          {InodeId(schema::KeyNumber(key.substr(1))), entry->name(), InodeId(entry->inode())});
    }
    return names;
  }
  // Returns the root if there is none.
  InodeId AnyInode(bool is_directory) {
    std::vector<InodeId> inodes;
    if (is_directory) inodes.push_back(kRootInode);
    for (const Name& name : AllNames()) {
      if (world_.contents.contains(name.inode) != is_directory) inodes.push_back(name.inode);
    }
    return inodes.empty() ? kRootInode : world_.OneOf(inodes);
  }
  std::string AnyName() { return {static_cast<char>('a' + world_.random.Below(4))}; }
  uint64_t AnyOffset() {
    const uint64_t chunk = world_.random.Below(kChunksOfFile);
    return chunk * kModelChunkSize + world_.random.Below(kBlocksOfChunk) * kBlockSize;
  }
  v1::RequestId NextId() {
    v1::RequestId id;
    id.set_session(SnapshotWorld::kSession);
    id.set_sequence(++sequence_);
    id.set_lowest_unanswered(sequence_);
    return id;
  }
  bool Try(const v1::Command& command, const char* what) {
    const bool succeeds = world_.Apply(command).code() == 0;
    world_.counts[what] += succeeds ? 1 : 0;
    return succeeds;
  }

  void Operate() {
    const uint64_t choice = world_.random.Below(100);
    if (choice < 8) return MakeDirectory();
    if (choice < 16) return void(Create());
    if (choice < 42) return Write(AnyInode(false));
    if (choice < 49) return Truncate();
    if (choice < 55) return ChangeAttributes();
    if (choice < 76) return ChangeName();
    if (choice < 81) return Clone();
    if (choice < 89) return Take();
    if (choice < 95) return Remove();
    OpenInSnapshot();
  }

  void MakeDirectory() {
    v1::Command command;
    command.mutable_make_directory()->set_parent(AnyInode(true).value);
    command.mutable_make_directory()->set_name(AnyName());
    command.mutable_make_directory()->set_mode(0755);
    Try(command, "directories");
  }

  InodeId Create() {
    v1::Command command;
    v1::CreateRequest& create = *command.mutable_create();
    create.set_parent(AnyInode(true).value);
    create.set_name(AnyName());
    create.set_mode(0644);
    create.set_flags(O_EXCL | O_RDONLY);
    const v1::Outcome outcome = world_.Apply(command);
    if (outcome.code() != 0) return {};
    world_.contents[InodeId(outcome.inode())] = {};
    return InodeId(outcome.inode());
  }

  // A snapshot may be tried while the write is not committed. It has to fail, or else to hold it.
  void Write(InodeId inode) {
    if (inode == kRootInode) return;
    const uint64_t offset = AnyOffset();
    v1::Command command;
    *command.mutable_extend()->mutable_id() = NextId();
    command.mutable_extend()->set_inode(inode.value);
    v1::ChunkRun& run = *command.mutable_extend()->mutable_chunks();
    run.set_first(static_cast<uint32_t>(offset / kModelChunkSize));
    run.set_count(1);
    v1::Command commit;
    v1::CommitWriteRequest& written = *commit.mutable_commit_write();
    *written.add_runs() = run;
    world_.Apply(command);
    command.mutable_layer()->add_steps()->set_kind(v1::LayerCommand::PREPARE_WRITE);
    command.mutable_layer()->mutable_steps(0)->set_id(inode.value);
    world_.Apply(command);

    const v1::InodeRecord file = world_.Inode(inode);
    const Frame frame{world_.TokenFor(file), EntryOf(file).file(), offset, ++last_value_};
    world_.Require(Send(frame), "rule S3: a prepared file cannot be written");
    last_writes_[inode] = frame;
    world_.contents[inode][offset] = frame.value;
    if (world_.random.Chance(30)) Take();
    if (has_moves_ && world_.random.Chance(50)) moves_.FireAnyTimer(/*recalls=*/false);
    *written.mutable_id() = NextId();
    written.set_inode(inode.value);
    if (world_.random.Chance(100)) {
      // It has also taken room beyond its end.
      written.mutable_runs(0)->set_count(2);
    }
    written.set_end(offset + kBlockSize);
    written.set_generation(file.file().generation());
    written.mutable_modify_time()->set_seconds(1);
    written.set_last(true);
    world_.Require(Try(commit, "writes"), "a commit fails");
  }

  bool Send(const Frame& frame) {
    return world_.disks.Write(frame.token, frame.file, frame.offset, frame.value);
  }

  // A late frame must not bring back a chunk of a layer that the collector has removed. This world
  // has no fences, so the frames of a file end when it is cut or removed.
  void RepeatLastWrites() {
    std::erase_if(last_writes_, [&](const auto& last) {
      const v1::InodeRecord file = world_.Inode(last.first);
      return file.attributes().links() == 0 ||
             file.file().generation() != last.second.file.generation() || !Send(last.second);
    });
  }

  void Truncate() {
    const InodeId inode = AnyInode(false);
    const uint64_t size = AnyOffset();
    v1::Command command;
    command.mutable_set_attributes()->set_inode(inode.value);
    command.mutable_set_attributes()->set_size(size);
    if (!Try(command, "truncations")) return;
    Blocks& blocks = world_.contents[inode];
    blocks.erase(blocks.lower_bound(size), blocks.end());
  }

  void ChangeAttributes() {
    const InodeId inode = AnyInode(world_.random.Chance(300));
    v1::Command command;
    if (world_.random.Chance(300)) {
      command.mutable_set_attributes()->set_inode(inode.value);
      command.mutable_set_attributes()->set_mode(0700 + world_.random.Between(0, 7));
    } else {
      command.mutable_set_xattr()->set_inode(inode.value);
      command.mutable_set_xattr()->set_name(world_.random.Chance(500) ? "user.a" : "user.b");
      command.mutable_set_xattr()->set_remove(world_.random.Chance(300));
      if (!command.set_xattr().remove()) command.mutable_set_xattr()->set_value(AnyName());
    }
    Try(command, "attributes");
  }

  void Unlink(const Name& name) {
    v1::Command command;
    command.set_expected_victim(name.inode.value);
    if (world_.contents.contains(name.inode)) {
      command.mutable_unlink()->set_parent(name.directory.value);
      command.mutable_unlink()->set_name(name.name);
    } else {
      command.mutable_remove_directory()->set_parent(name.directory.value);
      command.mutable_remove_directory()->set_name(name.name);
    }
    Try(command, "removals");
  }

  void PurgeTrash() {
    v1::Command command;
    command.mutable_trash()->mutable_purge()->set_entries(1 + world_.random.Below(3));
    const v1::Outcome outcome = world_.Apply(command);
    world_.Require(outcome.code() == 0, "a purge fails: " + outcome.message());
    world_.counts["purged entries"] += outcome.purged().entries();
  }

  void ChangeName() {
    const std::vector<Name> names = AllNames();
    if (names.empty()) return;
    const Name& name = world_.OneOf(names);
    if (world_.random.Chance(250)) return Unlink(name);
    const InodeId directory = AnyInode(true);
    const std::string new_name = AnyName();
    v1::Command command;
    if (world_.random.Chance(250)) {
      command.mutable_link()->set_inode(name.inode.value);
      command.mutable_link()->set_new_parent(directory.value);
      command.mutable_link()->set_new_name(new_name);
      return void(Try(command, "links"));
    }
    v1::RenameRequest& rename = *command.mutable_rename();
    rename.set_parent(name.directory.value);
    rename.set_name(name.name);
    rename.set_new_parent(directory.value);
    rename.set_new_name(new_name);
    const auto victim = LoadEntry(world_.rows, directory, new_name);
    if (victim) command.set_expected_victim(victim->inode());
    if (victim && world_.random.Chance(500)) rename.set_flags(RENAME_EXCHANGE);
    Try(command, "renames");
  }

  // Returns the number and the copy of a file in some snapshot.
  std::optional<std::pair<InodeId, Node>> AnyPastFile() {
    if (taken_.empty()) return std::nullopt;
    const Taken& taken = world_.OneOf(taken_);
    std::vector<Node> files;
    for (const auto& [path, node] : taken.tree) {
      if (S_ISREG(node.mode)) files.push_back(node);
    }
    if (files.empty()) return std::nullopt;
    const Node& file = world_.OneOf(files);
    return std::pair(InodeInSlot(taken.row.slot(), file.inode), file);
  }

  void Clone() {
    InodeId source = AnyInode(false);
    if (source == kRootInode) return;
    Blocks blocks = world_.contents[source];
    if (const auto past = AnyPastFile(); past && world_.random.Chance(400)) {
      source = past->first;
      blocks = past->second.blocks;
    } else if (!IsCold(world_.Inode(source).file(), world_.disks.era)) {
      v1::Command command;
      command.mutable_layer()->add_steps()->set_kind(v1::LayerCommand::FREEZE);
      command.mutable_layer()->mutable_steps(0)->set_id(source.value);
      world_.Apply(command);
      world_.Heartbeat();
    }
    const InodeId inode = Create();
    if (inode == InodeId()) return;
    const v1::InodeRecord from = world_.Inode(source);
    const uint64_t length = world_.random.Chance(200) ? AnyOffset() : from.attributes().size();
    world_.Change([&](MetadataTransaction& txn) -> Status {
      ASSIGN_OR_RETURN(v1::InodeRecord target, LoadInode(txn, inode));
      v1::FilePlacement own = target.file().placement();
      RETURN_IF_ERROR(ShareBytes(from, length, target, txn));
      // A job keeps the placement of the source, and the clone of one file that of the target.
      if (target.file().has_placement() && world_.random.Chance(500)) {
        *own.mutable_writes() = WritePlaceOf(target.file());
        *target.mutable_file()->mutable_placement() = own;
      }
      txn.StoreInode(target);
      return OkStatus();
    });
    world_.Require(
        EndOfRuns(world_.Inode(inode).file().runs()) * kModelChunkSize < length + kModelChunkSize,
        "rule S5: a clone lists a chunk that no layer shows");
    blocks.erase(blocks.lower_bound(length), blocks.end());
    world_.contents[inode] = blocks;
    ++world_.counts["clones"];
  }

  static v1::Command CommandFor(v1::SnapshotCommand::Kind kind, uint64_t directory, uint64_t era) {
    v1::Command command;
    v1::SnapshotCommand::Step& step = *command.mutable_snapshot()->add_steps();
    step.set_kind(kind);
    step.set_directory(directory);
    step.set_era(era);
    step.mutable_origin()->set_name(std::to_string(era));
    return command;
  }

  void Take() { Take(AnyInode(true)); }
  void Take(InodeId top) {
    const uint64_t era = world_.books().era();
    if (!Try(CommandFor(v1::SnapshotCommand::TAKE, top.value, era), "snapshots")) return;
    const Tree tree = world_.Expected(top);
    world_.Heartbeat();
    world_.Apply(CommandFor(v1::SnapshotCommand::FINISH, top.value, era));
    taken_.push_back({LoadShownSnapshot(world_.rows, top, std::to_string(era)).value(), tree});
  }

  void Remove() {
    if (taken_.empty()) return;
    const auto taken = taken_.begin() + static_cast<int>(world_.random.Below(taken_.size()));
    const v1::SnapshotRow& row = taken->row;
    // A backup is reading all of its files, and hears of no recall.
    std::vector<InodeId> live;
    for (const auto& [path, node] : taken->tree) {
      if (!S_ISREG(node.mode)) continue;
      Open(InodeInSlot(row.slot(), node.inode), node);
      if (world_.Inode(node.inode).attributes().links() > 0) live.push_back(node.inode);
    }
    world_.Apply(CommandFor(v1::SnapshotCommand::REMOVE, row.directory(), row.era()));
    for (Reader& reader : readers_) reader.is_removed |= reader.slot == row.slot();
    taken_.erase(taken);
    if (!live.empty() && world_.random.Chance(500)) Write(world_.OneOf(live));
    CheckReaders();
  }

  void OpenInSnapshot() {
    if (const auto past = AnyPastFile()) Open(past->first, past->second);
  }
  void Open(InodeId inode, const Node& node) {
    const v1::InodeRecord file = world_.Inode(inode);
    readers_.push_back({SlotOf(inode), world_.TokenFor(file), EntryOf(file).file(), node});
  }

  // A token is either refused, or shows the right bytes. Its holder then asks for a new one.
  void CheckReaders() {
    for (auto at = readers_.begin(); at != readers_.end();) {
      Reader& reader = *at;
      const auto blocks = world_.disks.Read(reader.token, reader.file, reader.node.size);
      world_.Require(!blocks || *blocks == reader.node.blocks,
                     "rule S7: a token shows other bytes");
      ++world_.counts[blocks ? "reads with a kept token" : "refused tokens"];
      if (!blocks) reader.token = world_.TokenFor(world_.Inode(InodeId(reader.token.inode())));
      at = !blocks && reader.is_removed ? readers_.erase(at) : std::next(at);
    }
  }

  // These readers hear of each change of the file, and keep their tokens as long as they can.
  void CheckLiveReaders() {
    for (const auto& [inode, blocks] : world_.contents) {
      const v1::InodeRecord file = world_.Inode(inode);
      if (file.attributes().links() == 0) continue;
      const auto token = live_tokens_.try_emplace(inode, world_.TokenFor(file)).first;
      const auto read =
          world_.disks.Read(token->second, EntryOf(file).file(), file.attributes().size());
      if (read && *read != blocks) {
        world_.Require(
            false, "rule S3: a kept token shows other bytes: " + token->second.ShortDebugString() +
                       " for " + file.file().ShortDebugString());
      }
      if (!read) live_tokens_.erase(token);
    }
  }

  void CheckTrash() {
    for (const auto& [inode, blocks] : world_.contents) {
      const std::optional<v1::TrashedInode> kept = FindTrashedInode(world_.rows, inode);
      if (!kept || !kept->has_inode()) continue;
      const v1::InodeRecord& file = kept->inode();
      const auto read =
          world_.disks.Read(world_.TokenFor(file), EntryOf(file).file(), file.attributes().size());
      world_.Require(read == blocks, "a file in the trash has changed");
      ++world_.counts["reads in the trash"];
    }
  }

  void CheckAll() {
    CheckTrash();
    world_.Require(world_.Read(kRootInode) == world_.Expected(kRootInode),
                   "rule S6: a live file has other bytes");
    for (const Taken& taken : taken_) {
      const InodeId top(taken.row.directory());
      const InodeId listing(LoadEntry(world_.view, top, kSnapshotsName).value().inode());
      const auto root = LoadEntry(world_.view, listing, taken.row.origin().name());
      world_.Require(world_.Read(InodeId(root.value().inode())) == taken.tree,
                     "rule S1: a snapshot has changed");
      const auto newer = std::ranges::find_if(taken_, [&](const Taken& other) {
        return other.row.directory() == top.value && other.row.era() > taken.row.era();
      });
      const bool is_live = newer == taken_.end() || world_.random.Chance(300);
      CheckDiff(taken, is_live ? nullptr : &newer->row,
                is_live ? world_.Expected(top) : newer->tree);
    }
  }

  void CheckDiff(const Taken& from, const v1::SnapshotRow* to, const Tree& after) {
    const v1::Caller root;
    std::vector<v1::Difference> differences;
    std::string cursor;
    int pages = 0;
    do {
      const auto page = DiffSnapshots(world_.view, {from.row, to, root, cursor, 3});
      if (!page) return world_.Require(false, "a diff fails: " + page.error().message());
      differences.insert(differences.end(), page->differences().begin(), page->differences().end());
      if (++pages > 1000) return world_.Require(false, "a diff does not end");
      cursor = page->cursor();
      world_.Reclaim();  // It may remove a snapshot between the two sides.
    } while (!cursor.empty());
    world_.counts["differences"] += differences.size();
    world_.Require(LeadsTo(from.tree, differences, after),
                   "a diff does not lead to the newer side");
  }

  std::vector<InodeId> LiveFiles() const {
    std::vector<InodeId> files;
    for (const auto& [inode, blocks] : world_.contents) {
      if (world_.Inode(inode).attributes().links() > 0) files.push_back(inode);
    }
    return files;
  }

  void CheckMovesChangeNothing() {
    const size_t before = taken_.size();
    Take(kRootInode);
    if (taken_.size() == before) return;
    moves_.SetAnyLayout(kRootInode);
    for (const InodeId file : LiveFiles()) moves_.ApplyLayout(kRootInode, file);
    moves_.Settle();
    CheckReaders();
    CheckLiveReaders();
    CheckAll();
    const v1::Caller root;
    const auto page = DiffSnapshots(world_.view, {taken_.back().row, nullptr, root, "", 1000});
    world_.Require(page && page->differences().empty(), "a move shows in a diff");
  }

  void CheckDestinations() {
    moves_.Settle();
    for (const InodeId file : LiveFiles()) {
      if (moves_.IsShared(file)) continue;
      world_.Require(moves_.LiesInDestination(file),
                     "a file does not reach its destination: " + moves_.Describe(file));
      ++world_.counts["files in their destination"];
    }
    if (world_.random.Chance(500)) return;
    // A coded layer may keep hidden blocks, and replicas do not.
    v1::SetLayoutCommand replicas;
    replicas.mutable_later()->mutable_code();
    replicas.mutable_later()->set_disk_class("");
    moves_.SetLayout(kRootInode, replicas);
    for (const InodeId file : LiveFiles()) moves_.ApplyLayout(kRootInode, file);
    moves_.Settle();
  }

  void EmptyTrashAndSettle() {
    world_.Settle();
    CheckTrash();
    for (int purges = 0; !world_.rows.KeysOf("V").empty() && world_.violation.empty(); ++purges) {
      world_.Require(purges < 10 * kOperations, "the trash does not become empty");
      PurgeTrash();
      world_.Reclaim();
    }
    world_.Settle();
  }

  void CheckRoomComesBack() {
    while (!taken_.empty()) Remove();
    EmptyTrashAndSettle();
    if (has_moves_) CheckDestinations();
    CheckAll();
    size_t blocks = 0;
    std::set<InodeId> seen;
    for (const auto& [path, node] : world_.Expected(kRootInode)) {
      if (seen.insert(node.inode).second) blocks += node.blocks.size();
    }
    const bool has_clones = !world_.rows.KeysOf(schema::kLayerUserPrefix).empty();
    world_.Require(has_clones || world_.disks.CountBlocks() == blocks, "room has not come back");
    while (!AllNames().empty() && world_.violation.empty()) {
      Unlink(world_.OneOf(AllNames()));
      world_.Reclaim();
      if (world_.random.Chance(300)) CheckAll();
    }
    EmptyTrashAndSettle();
    world_.Require(world_.disks.CountChunks() == 0, "chunks are left");
    for (const char* kind : {"Y", "y", "z", "n", "m", "O", "h", "I", "r", "M", "K", "+"}) {
      world_.Require(world_.rows.KeysOf(kind).empty(), std::string("rows are left: ") + kind);
    }
  }

  SnapshotWorld world_;
  const bool has_moves_;
  ModelMoves moves_{world_};
  std::vector<Taken> taken_;  // The oldest comes first.
  std::vector<Reader> readers_;
  std::map<InodeId, v1::TokenClaims> live_tokens_;
  std::map<InodeId, Frame> last_writes_;
  uint64_t sequence_ = 0;
  uint32_t last_value_ = 0;
};

}  // namespace

SnapshotReport SimulateSnapshots(uint64_t seed) {
  return SnapshotRun(seed).Run();
}

}  // namespace cairn::testing
