// A cluster over model disks whose root directory codes idle files as 4+2.
#pragma once

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "metaserver/machine/layers/file_layers.h"
#include "namespace/operations/queries.h"
#include "rpc/pool_layout.h"
#include "tests/simulation/snapshots/model_moves.h"

namespace cairn::testing {

class MovesTest : public ::testing::Test {
 protected:
  using Kind = v1::LayerCommand;

  static constexpr uint64_t kChunk = kModelChunkSize;
  static constexpr uint32_t kWritePool = 1;
  static constexpr uint32_t kCodedPool = 2;
  static constexpr uint32_t kOtherPool = 3;
  static constexpr uint32_t kIdleSeconds = 600;

  MovesTest() {
    v1::SetLayoutCommand coded;
    coded.mutable_later()->mutable_code()->set_data_parts(4);
    coded.mutable_later()->mutable_code()->set_parity_parts(2);
    coded.mutable_later()->set_after_seconds(kIdleSeconds);
    moves_.SetLayout(kRootInode, coded);
    v1::Command command;
    command.mutable_make_directory()->set_parent(kRootInode.value);
    command.mutable_make_directory()->set_name("other");
    other_ = InodeId(Succeed(command).inode());
    v1::SetLayoutCommand two_copies;
    two_copies.set_copies(2);
    two_copies.mutable_later()->mutable_code();
    moves_.SetLayout(other_, two_copies);
    file_ = Create("file");
  }

  void TearDown() override {
    ExpectBytesAreKept();
    EXPECT_EQ(world_.violation, "");
    EXPECT_EQ(world_.disks.violation, "");
  }

  void ExpectBytesAreKept() { EXPECT_TRUE(world_.Read(kRootInode) == world_.Expected(kRootInode)); }

  v1::Outcome Succeed(const v1::Command& command) {
    v1::Outcome outcome = world_.Apply(command);
    EXPECT_EQ(outcome.code(), 0U) << outcome.message();
    return outcome;
  }

  ErrorCode RunStep(const v1::LayerCommand::Step& step) {
    v1::Command command;
    *command.mutable_layer()->add_steps() = step;
    return static_cast<ErrorCode>(world_.Apply(command).code());
  }

  ErrorCode RunStep(Kind::Kind kind, InodeId id) {
    v1::LayerCommand::Step step;
    step.set_kind(kind);
    step.set_id(id.value);
    return RunStep(step);
  }

  InodeId Create(const std::string& name) {
    v1::Command command;
    command.mutable_create()->set_parent(kRootInode.value);
    command.mutable_create()->set_name(name);
    command.mutable_create()->set_mode(0644);
    command.mutable_create()->set_flags(O_EXCL | O_RDONLY);
    return InodeId(Succeed(command).inode());
  }

  v1::RequestId NextId() {
    v1::RequestId id;
    id.set_session(SnapshotWorld::kSession);
    id.set_sequence(++sequence_);
    id.set_lowest_unanswered(sequence_);
    return id;
  }

  void BeginWriting() {
    v1::Command command;
    *command.mutable_extend()->mutable_id() = NextId();
    command.mutable_extend()->set_inode(file_.value);
    Succeed(command);
    EXPECT_EQ(RunStep(Kind::PREPARE_WRITE, file_), ErrorCode::kOk);
  }

  // REQUIRES: both are whole blocks.
  void Write(uint64_t offset, uint64_t length) {
    BeginWriting();
    const v1::InodeRecord file = File();
    const v1::TokenClaims token = world_.TokenFor(file);
    const v1::FileMap map = EntryOf(file).file();
    for (uint64_t at = offset; at < offset + length; at += kBlockSize) {
      world_.contents[file_][at] = ++last_value_;
      EXPECT_TRUE(world_.disks.Write(token, map, at, last_value_));
    }
    v1::Command command;
    v1::CommitWriteRequest& commit = *command.mutable_commit_write();
    *commit.mutable_id() = NextId();
    commit.set_inode(file_.value);
    AddRun(*commit.mutable_runs(), offset / kChunk, (offset + length + kChunk - 1) / kChunk);
    commit.set_end(offset + length);
    commit.set_generation(map.generation());
    commit.mutable_modify_time()->set_seconds(file.attributes().change_time().seconds() + 1);
    commit.set_last(true);
    Succeed(command);
  }

  void WriteAndCode(uint64_t offset, uint64_t length) {
    Write(offset, length);
    moves_.Settle();
  }

  void Truncate(uint64_t size) {
    v1::Command command;
    command.mutable_set_attributes()->set_inode(file_.value);
    command.mutable_set_attributes()->set_size(size);
    Succeed(command);
    Blocks& blocks = world_.contents[file_];
    blocks.erase(blocks.lower_bound(size), blocks.end());
  }

  void Unlink() {
    v1::Command command;
    command.set_expected_victim(file_.value);
    command.mutable_unlink()->set_parent(kRootInode.value);
    command.mutable_unlink()->set_name("file");
    Succeed(command);
  }

  ErrorCode FireTimer(Kind::Kind kind = Kind::FILE_DUE, bool recalls = true) {
    return moves_.Fire(kind, moves_.ListTimers().at(0), recalls);
  }

  // Returns the new layer of a file of three chunks, none of which has moved yet.
  InodeId BeginCoding() {
    Write(0, 3 * kChunk);
    EXPECT_EQ(FireTimer(), ErrorCode::kOk);
    EXPECT_EQ(RunStep(Plan(file_).step), ErrorCode::kOk);
    return LayerAfterMoves(file_, 1);
  }

  static v1::PoolPlace In(uint32_t pool) {
    v1::PoolPlace place;
    place.set_pool(pool);
    return place;
  }
  v1::InodeRecord File() const { return world_.Inode(file_); }
  v1::LayerRecord Layer(InodeId id) const { return LoadLayer(world_.rows, id).value(); }
  LayerPlan Plan(InodeId id) const { return PlanLayerStep(world_.rows, id).value(); }
  uint64_t BytesIn(uint32_t pool) const { return world_.disks.CountBlocksIn(pool) * kBlockSize; }

  SnapshotWorld world_{1};
  ModelMoves moves_{world_};
  InodeId other_;  // Its files have two copies, and no code.
  InodeId file_;

 private:
  uint64_t sequence_ = 0;
  uint32_t last_value_ = 0;
};

}  // namespace cairn::testing
