// A file's contents, rounds and commits, driven without servers.
#pragma once

#include <gtest/gtest.h>

#include <string>

#include "client/write/commit_planner.h"

namespace cairn::client {

class WriterPartsTest : public ::testing::Test {
 protected:
  WriterPartsTest() { contents_.Update(Inode(1)); }

  static v1::EntryResponse Inode(uint64_t version, const std::string& inline_data = "") {
    v1::EntryResponse entry;
    entry.mutable_attributes()->set_version(version);
    entry.mutable_attributes()->set_size(inline_data.size());
    entry.mutable_file()->mutable_layout()->set_chunk_size(kMinChunkSize);
    entry.mutable_file()->set_inline_data(inline_data);
    return entry;
  }
  void Buffer(uint64_t offset, const std::string& bytes = "x") {
    contents_.buffer().Insert(offset, Payload::CopyOf(bytes).bytes(), rounds_.AddWrite());
  }
  Segment Send(uint64_t offset) {
    Buffer(offset);
    return contents_.buffer().Take(kNoWrite).value_or(Segment());
  }
  void Acknowledge(const Segment& frame) {
    contents_.buffer().Finish(frame.offset);
    commits_.OnFrameStored(frame, {});
  }
  void Commit() {
    commits_.Begin();
    commits_.Finish();
  }

  FileContents contents_;
  WriteRounds rounds_{contents_};
  CommitPlanner commits_{contents_, rounds_};
};

}  // namespace cairn::client
