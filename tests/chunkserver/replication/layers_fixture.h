// A file with two bases and a top on three servers. A layer is filled as a file of that number.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "client/chunks/chunk_client.h"
#include "tests/chunkserver/replication/replication_cluster.h"

namespace cairn {

class LayersTest : public testing::Test {
 protected:
  static constexpr ChunkId kLowest = kChunk;  // It has the number of the file.
  static constexpr ChunkId kMiddle{InodeId(20), 0};
  static constexpr ChunkId kTop{InodeId(30), 0};

  LayersTest() {
    cluster_.SetGroup({{kA}, {kB}, {kC}}, 2);
    cluster_.WaitReady(kA);
    claims_.set_top(kTop.inode.value);
    for (const ChunkId id : {kMiddle, kLowest}) {
      claims_.add_bases()->set_id(id.inode.value);
    }
  }

  // Each letter is a block, and a dot is one of zeros.
  static std::string Blocks(const std::string& letters) {
    std::string bytes;
    for (const char letter : letters) bytes += Block(letter == '.' ? '\0' : letter);
    return bytes;
  }
  void Put(ChunkId layer, uint32_t block, const std::string& letters) {
    ASSERT_EQ(cluster_.Write(kA, layer, block * kBlockSize, Blocks(letters), ++sequence_)->code(),
              ErrorCode::kOk);
  }
  v1::ChunkAddress Address() const {
    v1::ChunkAddress address = cluster_.Address(kChunk);
    address.set_generation(generation_);
    address.set_token(claims_.SerializeAsString());
    return address;
  }
  v1::WriteChunkRequest WriteRequest(uint32_t offset) {
    v1::WriteChunkRequest request;
    *request.mutable_chunk() = Address();
    request.set_offset(offset);
    request.set_sequence(++sequence_);
    request.set_must_exist(true);
    return request;
  }
  AnswerPtr Write(uint32_t offset, const std::string& bytes) {
    v1::WriteChunkRequest request = WriteRequest(offset);
    const Payload payload = Payload::CopyOf(bytes);
    for (const uint32_t crc : client::PieceCrcs(payload.bytes(), offset)) request.add_crcs(crc);
    return cluster_.Call(kA, v1::CHUNK_WRITE, request, payload);
  }
  // Returns the bytes, whose CRCs it has checked, or the name of the error.
  std::string Read(uint32_t blocks, ServerId at = kA) {
    v1::ReadChunkRequest request;
    *request.mutable_chunk() = Address();
    request.set_length(blocks * kBlockSize);
    request.set_must_exist(is_listed_);
    const Result<RawReply> reply = cluster_.Call(at, v1::CHUNK_READ, request)->Get();
    if (!reply.has_value()) return Refusal(reply.error().code());
    EXPECT_THAT(reply->Parse<v1::ReadChunkResponse>()->crcs(),
                testing::ElementsAreArray(client::PieceCrcs(reply->payload.bytes(), 0)));
    return std::string(reply->payload.view());
  }
  static std::string Refusal(ErrorCode code) { return std::string(ErrorCodeName(code)); }
  void TellEra(uint64_t era, uint64_t sync_era = 0) {
    v1::HeartbeatResponse answer;
    answer.set_era(era);
    answer.set_sync_era(sync_era);
    for (const ServerId server : {kA, kB, kC}) cluster_.replication(server).era_sync().Hear(answer);
  }

  ReplicationCluster cluster_;
  v1::TokenClaims claims_;
  uint64_t generation_ = 0;
  bool is_listed_ = true;  // The reader knows that the chunk was written.
  uint64_t sequence_ = 0;
};

}  // namespace cairn
