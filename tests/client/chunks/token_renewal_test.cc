#include "client/chunks/token_renewal.h"

#include "tests/client/mount_fixture.h"

namespace cairn::testing {

namespace {

class TokenRenewalTest : public MountTest {
 protected:
  // What these tests are about happens to bytes in chunks.
  explicit TokenRenewalTest(const FakeClusterOptions& options = {}) : MountTest(options) {
    KeepNothingInInodes();
  }
  // Every token that was given out is refused; new ones are good.
  void ExpireTokens() {
    cluster_.chunks().RefuseTokensBefore(cluster_.metadata().RotateTokenKey());
  }
  uint64_t Renewals() { return cluster_.script().Count(v1::METADATA_RENEW_TOKENS); }
  uint64_t Opens() { return cluster_.script().Count(v1::METADATA_OPEN); }
};
using RuleL1Client = TokenRenewalTest;

TEST_F(TokenRenewalTest, AGoodTokenIsNotAskedForAgain) {
  const OpenFilePtr file = Create("x");
  ASSERT_TRUE(Write(file, 0, Pattern(5 << 20)).ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(Read(file, 0, 100), Pattern(5 << 20).substr(0, 100));
  Close(file);
  EXPECT_EQ(Renewals(), 0u);
  EXPECT_EQ(Opens(), 0u);
}

TEST_F(TokenRenewalTest, ManyFramesThatAreRefusedAskOnce) {
  const OpenFilePtr file = Create("x");
  ExpireTokens();
  ASSERT_TRUE(Write(file, 0, Pattern(8 << 20)).ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(Renewals(), 1u);
  EXPECT_EQ(Opens(), 0u);
  EXPECT_EQ(Read(file, 1 << 20, 100), Pattern(8 << 20).substr(1 << 20, 100));
  Close(file);
}

TEST_F(TokenRenewalTest, ACutOfOnesOwnBringsTheTokenForItsGeneration) {
  const OpenFilePtr file = Create("x");
  ASSERT_TRUE(Write(file, 0, Pattern(10'000)).ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  AttributeChanges cut;
  cut.size = 100;
  ASSERT_TRUE(mount_->SetAttributesOf(who_, inode_, cut).has_value());
  ASSERT_TRUE(Write(file, 5000, "abc").ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(Renewals(), 0u);
  Close(file);
}

TEST_F(TokenRenewalTest, AfterACutBySomebodyElseTheTokenIsRenewedOnce) {
  const OpenFilePtr file = Create("x");
  ASSERT_TRUE(Write(file, 0, Pattern(10'000)).ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  cluster_.metadata().TruncateByOther(inode_, 100);
  ASSERT_TRUE(mount_->GetAttributes(inode_).has_value());
  ASSERT_TRUE(Write(file, 5000, "abc").ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(Renewals(), 1u);
  Close(file);
}

TEST_F(TokenRenewalTest, AReadAndAnFsyncRenewToo) {
  OpenFilePtr file = Create("x");
  ASSERT_TRUE(Write(file, 0, Pattern(100'000)).ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  Close(file);
  file = Open(inode_, O_RDONLY).file;
  ExpireTokens();
  EXPECT_EQ(Read(file, 0, 100'000), Pattern(100'000));
  EXPECT_EQ(Renewals(), 1u);
  Close(file);
  file = Open(inode_).file;
  ASSERT_TRUE(Write(file, 0, "abc").ok());
  ASSERT_TRUE(mount_->Flush(file).ok());
  ASSERT_TRUE(Within(std::chrono::seconds(10), [&] { return cluster_.chunks().writes_run() > 1; }));
  ExpireTokens();
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_TRUE(cluster_.chunks().AllSynced(inode_.value));
  EXPECT_EQ(Renewals(), 2u);
  Close(file);
}

TEST_F(TokenRenewalTest, WhatCannotBeRenewedIsOpenedAgain) {
  const OpenFilePtr file = Create("x");
  for (int i = 0; i < 3; ++i) ExpireTokens();  // The metaserver forgets the first key.
  ASSERT_TRUE(Write(file, 0, Pattern(100)).ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(Opens(), 2u);  // once for each right
  EXPECT_EQ(Read(file, 0, 100), Pattern(100));
  Close(file);
}

class MissingTokenKeyTest : public TokenRenewalTest {
 protected:
  MissingTokenKeyTest() : TokenRenewalTest({.has_token_key = false}) {}
};

TEST_F(MissingTokenKeyTest, AClusterWithoutAKeyIsWaitedFor) {
  const OpenFilePtr file = Create("x");
  ASSERT_TRUE(Write(file, 0, Pattern(100)).ok());
  mount_->Flush(file).ok();
  ASSERT_TRUE(cluster_.script().AwaitCount(v1::METADATA_OPEN, 2));
  cluster_.metadata().RotateTokenKey();
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(cluster_.chunks().writes_run(), 1u);
  Close(file);
}

TEST_F(TokenRenewalTest, EachRightHasItsToken) {
  OpenFilePtr writer = Create("x", O_WRONLY);
  ASSERT_TRUE(Write(writer, 0, Pattern(1000)).ok());
  ASSERT_TRUE(mount_->Fsync(writer).ok());
  OpenFilePtr reader = Open(inode_, O_RDONLY).file;
  EXPECT_EQ(Read(reader, 0, 1000), Pattern(1000));
  ASSERT_TRUE(Write(writer, 1000, Pattern(1000)).ok());
  ASSERT_TRUE(mount_->Fsync(reader).ok());
  EXPECT_EQ(Renewals(), 0u);
  Close(reader);
  Close(writer);
}

// Else one that is not used for hours would lose the rights it was opened with.
TEST_F(TokenRenewalTest, TokensOfFilesThatAreNotUsedAreRenewedToo) {
  MountOptions options = cluster_.Options();
  options.token_renewal = std::chrono::milliseconds(20);
  options.buffers.queue_changes = false;  // A delegated file gets no token until it is used.
  Mount(options);
  KeepNothingInInodes(false);
  // So many renewals would keep the metaserver from making the files.
  cluster_.script().Add(
      {.method = v1::METADATA_RENEW_TOKENS, .status = {ErrorCode::kIoError, "later"}, .times = 0});
  std::vector<OpenFilePtr> files;
  for (int i = 0; i < 600; ++i) files.push_back(Create("f" + std::to_string(i)));
  const uint32_t key = cluster_.metadata().RotateTokenKey();
  cluster_.script().Clear();
  const uint64_t before = Renewals();
  // The second that begins from now on has asked for all of them, in two requests.
  ASSERT_TRUE(cluster_.script().AwaitCount(v1::METADATA_RENEW_TOKENS, before + 6));
  for (int i = 0; i < 2; ++i) cluster_.metadata().RotateTokenKey();  // It forgets the first key.
  cluster_.chunks().RefuseTokensBefore(key);
  for (const OpenFilePtr& file : {files.front(), files.back()}) {
    ASSERT_TRUE(Write(file, 0, Pattern(5000)).ok());
    ASSERT_TRUE(mount_->Fsync(file).ok());
  }
  EXPECT_EQ(Opens(), 0u);
  for (OpenFilePtr& file : files) Close(std::move(file));
}

TEST_F(RuleL1Client, AFencedSessionIsLostAndItsFilesAnswerEioUntilClosed) {
  const OpenFilePtr file = Create("old");
  cluster_.chunks().Fence(file->session.value);
  ASSERT_TRUE(Write(file, 0, Pattern(1000)).ok());
  ExpectCode(mount_->Fsync(file), ErrorCode::kIoError);
  EXPECT_EQ(cluster_.chunks().writes_run(), 0u);
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_RENEW_SESSION), 0u);  // nobody had to ask
  ExpectCode(Write(file, 0, "more"), ErrorCode::kIoError);
  ExpectCode(internal::StatusOf(mount_->Read(file, 0, 10)), ErrorCode::kIoError);
  cluster_.metadata().DropSessions();  // Until now only the chunkserver could have told the mount.
  EXPECT_TRUE(mount_->ResumeChanges());
  const OpenFilePtr fresh = Create("new");
  ASSERT_TRUE(Write(fresh, 0, "abc").ok());
  EXPECT_TRUE(mount_->Fsync(fresh).ok());
  ExpectCode(Write(file, 0, "more"), ErrorCode::kIoError);
  (void)mount_->Flush(file);
  mount_->Release(file);
  Close(fresh);
}

}  // namespace

}  // namespace cairn::testing
