// The words in which tests tell what three members have when their group recovers.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/crc32c.h"
#include "tests/chunkserver/replication/replication_cluster.h"

namespace cairn {

inline v1::ChunkUse UseOfChunk(bool listed, uint64_t generation = 0) {
  v1::ChunkUse use;
  use.set_file_exists(true);
  use.set_listed(listed);
  use.set_generation(generation);
  return use;
}

// One block for each letter.
inline std::string BlocksOfLetters(const std::string& letters) {
  std::string bytes;
  for (const char letter : letters) bytes += Block(letter);
  return bytes;
}

// Replaces one block, and gives the chunk this row.
inline void PutBlock(ChunkStore& store, const ChunkInfo& row, uint32_t block,
                     const std::string& bytes) {
  const uint32_t crc = Crc32c(bytes.data(), bytes.size());
  BlockInstall install;
  install.info = row;
  install.group = kGroup;
  install.chunk_size = row.chunk_size;
  install.first_block = block;
  install.data = std::as_bytes(std::span(bytes));
  install.crcs = {&crc, 1};
  ASSERT_TRUE(store.InstallBlocks(install).ok());
}

class RecoveryTest : public testing::Test {
 protected:
  RecoveryTest() {
    cluster_.SetGroup({{kA}, {kB}, {kC}});
    cluster_.WaitReady(kA);
    cluster_.SetUse(kChunk, UseOfChunk(true));
  }

  // The server's disk has the chunk with one block for each letter, in version 1.`counter`.
  void Put(ServerId server, const std::string& letters, uint64_t counter, uint64_t stamp = 0,
           ChunkId id = kChunk) {
    const std::string bytes = BlocksOfLetters(letters);
    std::vector<uint32_t> crcs;
    for (const char letter : letters) crcs.push_back(Crc32c(Block(letter).data(), kBlockSize));
    BlockInstall install;
    install.info.id = id;
    install.info.version = {Epoch(1), counter};
    install.info.generation = stamp;
    install.group = kGroup;
    install.chunk_size = kTestChunkSize;
    install.data = std::as_bytes(std::span(bytes));
    install.crcs = crcs;
    ASSERT_TRUE(cluster_.store(server).InstallBlocks(install).ok());
    cluster_.store(server).SealAll();
  }
  // The group starts again from A, which has kept its page cache. REQUIRES: RestartAll().
  void StartFromA(const WitnessPatience& patience = {}) {
    cluster_.replication(kA).peering_limits().patience = patience;
    cluster_.SetGroup({{kA}, {kB, false}, {kC, false}});
  }
  void LetReturn(ServerId server) {
    cluster_.Start(server);
    cluster_.Publish();
  }
  bool AllBecomeActive() {
    return Eventually(
        [this] { return cluster_.IsActive(kA) && cluster_.IsActive(kB) && cluster_.IsActive(kC); });
  }
  void ExpectAllEndWith(const std::string& letters) {
    ASSERT_TRUE(AllBecomeActive());
    for (const ServerId server : {kA, kB, kC}) {
      EXPECT_TRUE(cluster_.store(server).Bytes(kChunk) == BlocksOfLetters(letters))
          << "server " << server.value << " does not have " << letters;
    }
  }
  // The first letter that the primary serves, or '?' for an error.
  static char LetterOf(const AnswerPtr& read) {
    const Result<RawReply> reply = read->Get();
    return reply.has_value() && reply->payload.size() > 0 ? reply->payload.view().front() : '?';
  }
  AnswerPtr ReadAtA() { return cluster_.Read(kA, kChunk, 0, kBlockSize, true); }
  // A member that catches up while the read waits begins a new epoch, so a client sends it again.
  char LetterAtA(AnswerPtr read = nullptr) {
    if (read == nullptr) read = ReadAtA();
    for (int epochs = 0; epochs < 2 && read->code() == ErrorCode::kStaleEpoch; ++epochs) {
      read = ReadAtA();
    }
    return LetterOf(read);
  }

  ReplicationCluster cluster_;
};

}  // namespace cairn
