// Bad input, and who may ask at all.
#include "metaserver/machine/transactions/request_check.h"

#include "tests/metaserver/machine/transactions/transaction_test.h"

namespace cairn::testing {
namespace {

class RequestCheckTest : public TransactionTest {
 protected:
  // Returns the code and the message. A refusal must not reach the log.
  std::string Refusal(const v1::TransactRequest& request) {
    const size_t before = CountEntries();
    const Result<v1::TransactResponse> response = Transact(request);
    EXPECT_EQ(CountEntries(), before);
    return response ? "none" : response.error().ToString();
  }
  std::string Refusal(const Steps& steps) { return Refusal(RequestOf(steps)); }
  void BecomeClientOf(const std::string& directory, bool read_only) {
    v1::Command command;
    v1::Export& rule = *command.mutable_set_export()->mutable_rule();
    rule.set_name("client");
    rule.set_inode(InodeAt(directory));
    rule.set_read_only(read_only);
    Commit(command);
    peer_.kind = PeerIdentity::Kind::kCertificate;
    peer_.role = v1::ROLE_CLIENT;
    peer_.name = "client";
  }
  Code TryAt(const std::string& path, const Steps& steps) {
    v1::TransactRequest request = TransactionOf(steps);
    request.clear_inode();
    request.set_path(path);
    return CodeOf(Transact(request));
  }
};

TEST_F(RequestCheckTest, WhatIsTooLargeIsRefusedAtOnce) {
  Steps steps;
  for (int i = 0; i < kMostSteps; ++i) {
    steps.push_back(Put(std::to_string(i), std::string(4096, 'x')));
  }
  EXPECT_EQ(Try(steps), Code::kOk);
  steps.push_back(Put("more"));
  EXPECT_THAT(Refusal(steps), HasSubstr("limited to 128 steps"));
  EXPECT_THAT(Refusal(RequestOf({}, Conditions(129))), HasSubstr("and 128 conditions"));
  EXPECT_THAT(Refusal({Put("a", std::string(4097, 'x'))}), HasSubstr("4097 bytes"));
  EXPECT_EQ(Try({Put(std::string(256, 'n'))}), Code::kNameTooLong);
  EXPECT_THAT(Refusal({Sequential(std::string(240, 'n'))}), HasSubstr("too long to append"));
}

TEST_F(RequestCheckTest, WhatIsMalformedIsRefusedWithItsCause) {
  EXPECT_THAT(Refusal({Put("a/../../b")}), HasSubstr("outside the directory"));
  EXPECT_THAT(Refusal({From(v1::Step::LINK, "/etc", "a")}), HasSubstr("outside the directory"));
  EXPECT_THAT(Refusal({Put("a"), Remove("./a/")}), HasSubstr("specified twice"));
  EXPECT_THAT(Refusal({Put(".")}), HasSubstr("no file name"));
  EXPECT_THAT(Refusal({Get("a"), Put("b")}), HasSubstr("combine gets with changes"));
  EXPECT_THAT(Refusal({Do(v1::Step::EXPIRE, "a")}), HasSubstr("unknown step type"));
  EXPECT_THAT(Refusal({Do(v1::Step::FREEZE, "", 3601)}), HasSubstr("and 1 hour"));
  EXPECT_THAT(Refusal(RequestOf({Put("a")}, {IfTag("a", "")})), HasSubstr("invalid tag"));
  EXPECT_THAT(Refusal(TransactionOf({Ephemeral("a")})), HasSubstr("needs a session"));
}

TEST_F(RequestCheckTest, AClientStaysInItsExport) {
  Run({Mkdir("web", 0777), Mkdir("other", 0777)});
  BecomeClientOf("web", /*read_only=*/false);
  EXPECT_EQ(TryAt("/web", {Put("a")}), Code::kOk);
  EXPECT_EQ(TryAt("/other", {Put("a")}), Code::kNotFound);
  EXPECT_EQ(TryAt("/", {Put("web/a")}), Code::kNotFound);
  EXPECT_EQ(CodeOf(Transact(TransactionOf({Get("other")}))), Code::kAccessDenied);
}

TEST_F(RequestCheckTest, AClientIsToldThatItsExportIsReadOnlyWhateverExists) {
  Run({Mkdir("web", 0777), Mkdir("other", 0777)});
  BecomeClientOf("web", /*read_only=*/true);
  EXPECT_EQ(TryAt("/web", {Get("a")}), Code::kOk);
  for (const char* path : {"/web", "/other", "/none"}) {
    EXPECT_EQ(TryAt(path, {Put("a")}), Code::kReadOnly) << path;
  }
}

TEST_F(RequestCheckTest, AnOrdinaryUserCannotSpeakForRoot) {
  peer_.kind = PeerIdentity::Kind::kUnixSocket;
  peer_.uid = 54321;
  EXPECT_EQ(CodeOf(Transact(TransactionOf({Put("a")}))), Code::kPermission);
}

class OlderClusterTest : public TransactionTest {
 protected:
  OlderClusterTest() : TransactionTest(2) {}
};

TEST_F(OlderClusterTest, NothingReachesTheLogBeforeTheUpgradeIsFinalized) {
  const size_t before = CountEntries();
  EXPECT_EQ(Try({Put("a")}), Code::kNotSupported);
  EXPECT_EQ(CodeOf(v1::METADATA_PEEK, v1::PeekRequest()), Code::kNotSupported);
  EXPECT_EQ(CodeOf(v1::METADATA_CONFIRM, v1::ConfirmRequest()), Code::kNotSupported);
  EXPECT_EQ(CountEntries(), before);
}

}  // namespace
}  // namespace cairn::testing
