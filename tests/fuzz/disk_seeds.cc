#include <leveldb/db.h>
#include <leveldb/write_batch.h>
#include <unistd.h>

#include <filesystem>

#include "cairn/v1/crash_state.pb.h"
#include "chunkserver/replication/core/chunk_manifest.h"
#include "chunkserver/store/chunk_format.h"
#include "common/data_directory.h"
#include "common/file.h"
#include "common/leveldb_log.h"
#include "raft/storage/log_facts.h"
#include "raft/storage/log_format.h"
#include "raft/storage/snapshot_format.h"
#include "rpc/record_store.h"
#include "tests/common/forgetful_files.h"
#include "tests/fuzz/seeds.h"

namespace cairn {
namespace {

const raft::Membership kThree{
    {{ServerId(1), "m1:7400"}, {ServerId(2), "m2:7400"}, {ServerId(3), "[::1]:7400"}},
    {},
    {{ServerId(4), ""}}};

// Logs and manifests that LevelDB itself writes.
std::vector<std::string> LevelDbLogs() {
  const std::filesystem::path place =
      std::filesystem::temp_directory_path() / fmt::format("cairn-fuzz-seeds-{}", getpid());
  std::filesystem::remove_all(place);
  std::vector<std::string> logs;
  {
    leveldb::Options options;
    options.create_if_missing = true;
    leveldb::DB* opened = nullptr;
    CAIRN_CHECK(leveldb::DB::Open(options, place.string(), &opened).ok());
    const std::unique_ptr<leveldb::DB> db(opened);
    for (const size_t value_bytes : {10u, 300u, 33'000u, 0u}) {
      leveldb::WriteBatch batch;
      batch.Put("key", std::string(value_bytes, 'v'));
      batch.Delete("other");
      CAIRN_CHECK(db->Write({}, &batch).ok());
      if (value_bytes == 300) db->CompactRange(nullptr, nullptr);
    }
  }
  const std::vector<std::string> names = *PosixFiles().List(place.string());
  for (const std::string& name : names) {
    if (!name.ends_with(".log") && !name.starts_with("MANIFEST")) continue;
    logs.push_back(*LoadFile(PosixFiles(), (place / name).string()));
  }
  std::filesystem::remove_all(place);
  logs.push_back(EncodeSyncedMark({.log_number = 3, .size_bytes = 100}));
  return logs;
}

std::string Segment(bool torn) {
  const log_format::SegmentHeader header{LogIndex(5), Incarnation(2), 1, false};
  std::string segment = EncodeSegmentHeader(header);
  const uint32_t seed = SegmentSeed(header);
  log_format::AppendRecord({Term(2), LogIndex(5), "", EntryKind::kNoop}, LogIndex(4), seed,
                           segment);
  log_format::AppendRecord({Term(2), LogIndex(6), "a command"}, LogIndex(5), seed, segment);
  log_format::AppendRecord({Term(3), LogIndex(7), Encode(kThree), EntryKind::kMembership},
                           LogIndex(5), seed, segment);
  if (torn) segment.resize(segment.size() - 20);
  return segment + std::string(100, '\0');
}

std::string Snapshot() {
  snapshot_format::Chain chain;
  std::string snapshot = EncodeHead({LogIndex(7), Term(3), kThree}, chain);
  std::string rows;
  snapshot_format::AppendRow("a", "1", rows);
  snapshot_format::AppendRow("b", "", rows);
  snapshot_format::AppendBlock(rows, chain, snapshot);
  rows.clear();
  snapshot_format::AppendRow("c", std::string(300, 'x'), rows);
  snapshot_format::AppendBlock(rows, chain, snapshot);
  snapshot_format::AppendEnd(3, chain, snapshot);
  return snapshot;
}

std::string Facts(const std::string& founders) {
  ForgetfulFiles files;
  const LogFacts facts{Incarnation(3), {Term(2), ServerId(1)}, LogIndex(9), LogIndex(), ServerId(1),
                       founders};
  CAIRN_CHECK(SaveLogFacts(files, "/facts", facts).ok());
  return *LoadFile(files, "/facts");
}

// As docs/formats/data_directory.md has it.
std::string IdentitySeed(const std::string& cluster, int server, int format = 1) {
  return fmt::format(
      "cairn data directory\nformat {}\nrole chunkserver\ncluster {}\nserver {}\n"
      "disk 0f3a5b7c9d1e2f40718293a4b5c6d7e8\nincarnation 2\nboot boot\nclean 0\n"
      "{}crc32c 00000000\n",
      format, cluster, server,
      format < 3 ? "" : "mount ext4-7\ncache b\nlosses 1\nstamp 4\ntoken 7\noffer 9\ndamage log\n");
}

std::vector<std::string> ChunkRows() {
  const ChunkId id{InodeId(1001), 3};
  ChunkRow chunk;
  chunk.group = PgId(7);
  chunk.version = {Epoch(3), 12};
  CrcRow crcs;
  crcs.Set(0, 0x12345678);
  crcs.Set(63, 1);
  return {"c" + EncodeChunkRow(ChunkKey(id), chunk),
          "r" + EncodeCrcRow(CrcKey(id, 1), crcs),
          "s" + EncodeScrubMark(ScrubMarkKey(), {4, true, true, 1790000000, 0, PgId(3), id}),
          "t" + EncodeSumRow(SumKey({PgId(7), 1}), SumsOfChunk(id, chunk)),
          "n" + SumKey({PgId(7), 1}),
          "j" + std::string(1, kChunkStoreFormat),
          "n" + ChunkFileName(id),
          "n" + AsideFileName({id, 1790000000}),
          "n" + CrcKey(id, 5)};
}

// Without the padding, so that mutations hit the message.
std::string ManifestSeed(uint32_t blocks) {
  ChunkManifest manifest({InodeId(9), 2}, kMinChunkSize, 7);
  for (uint32_t block = 0; block < blocks; block += 7) {
    manifest.Set(block, block % 3 == 0 ? ChunkManifest::Block::kZeros : ChunkManifest::Block::kData,
                 block);
  }
  const std::string bytes(manifest.Serialize().view());
  return "\x01" + bytes.substr(0, bytes.find_last_not_of('\0') + 1);
}

std::string CrashRecords() {
  const auto records = RecordStore::Create().value();
  v1::RecordedDescriptor descriptor;
  descriptor.set_handle(1);
  records->Put(v1::CrashState::kDescriptorsFieldNumber, 1, descriptor);
  std::ranges::fill(records->AddInPlace(v1::CrashState::kRequestSlotsFieldNumber, 90),
                    std::byte{1});
  std::string bytes(256, '\0');
  CAIRN_CHECK(::pread(records->descriptor(), bytes.data(), bytes.size(), 0) > 0);
  constexpr size_t kRest = 192;  // The header of the unused rest has its true size.
  return bytes.replace(kRest, std::string::npos, 64, '\0');
}

}  // namespace

Seeds DiskSeeds() {
  return {
      {"crash_state", {CrashRecords()}},
      {"leveldb_log", LevelDbLogs()},
      {"log_segment", {Segment(false), Segment(true)}},
      {"log_facts", {Facts(""), Facts(Encode(kThree))}},
      {"snapshot", {"\xff" + Snapshot(), "\x01" + Snapshot()}},
      {"chunk_manifest", {ManifestSeed(0), ManifestSeed(200)}},
      {"chunk_rows", ChunkRows()},
      {"identity", {IdentitySeed("", 0), IdentitySeed("5d1f0c", 2), IdentitySeed("5d1f0c", 2, 3)}}};
}

}  // namespace cairn
