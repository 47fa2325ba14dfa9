#include "metaserver/leader/access/authorizer.h"

#include <fcntl.h>

#include "rpc/chunk_token.h"
#include "tests/common/require.h"
#include "tests/metaserver/api/metadata/service_test.h"

namespace cairn::testing {
namespace {

// The tree is /outside and /web/inside, all of it root's.
class ExportTest : public ServiceTest {
 protected:
  ExportTest() {
    tokens_->RotateIfDue();
    admin_ = session_ = OpenSession("admin");
    v1::MakeDirectoryRequest request;
    request.set_parent(1);
    request.set_name("web");
    request.set_mode(0777);
    web_ = InodeOf(Change(v1::METADATA_MAKE_DIRECTORY, request));
    outside_ = InodeOf(CreateIn(1, "outside"));
    inside_ = InodeOf(CreateIn(web_, "inside"));
  }

  static uint64_t InodeOf(const Result<v1::EntryResponse>& entry) {
    CAIRN_REQUIRE(entry.has_value());
    return entry->attributes().inode();
  }
  void Become(v1::Role role, const std::string& name) {
    peer_.kind = PeerIdentity::Kind::kCertificate;
    peer_.role = role;
    peer_.name = name;
  }
  void MountWeb(bool read_only = false, v1::SquashMode squash = v1::SQUASH_NONE) {
    v1::Command command;
    v1::Export& rule = *command.mutable_set_export()->mutable_rule();
    rule.set_name("web");
    rule.set_inode(web_);
    rule.set_read_only(read_only);
    rule.set_squash(squash);
    rule.set_anonymous_uid(70);
    rule.set_anonymous_gid(80);
    CAIRN_REQUIRE(state_->ProposeAndWait(command)->code() == 0);
    Become(v1::ROLE_CLIENT, "web");
    session_ = OpenSession("mount");
  }
  template <typename Response = v1::EntryResponse, typename Request>
  Result<Response> Change(v1::Method method, Request request) {
    *request.mutable_id() = NextId(session_);
    return Ask<Response>(method, request);
  }
  Result<v1::EntryResponse> CreateIn(uint64_t parent, const std::string& name) {
    v1::CreateRequest request = CreateOf(name, session_);
    request.set_parent(parent);
    request.set_mode(0600);
    return Change(v1::METADATA_CREATE, request);
  }
  Result<v1::EntryResponse> Stat(uint64_t inode) {
    v1::GetAttributesRequest request;
    request.set_inode(inode);
    request.set_session(session_);
    return Ask<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, request);
  }
  Code LinkInto(uint64_t parent, const std::string& name, uint64_t inode) {
    v1::LinkRequest request;
    request.set_inode(inode);
    request.set_new_parent(parent);
    request.set_new_name(name);
    return CodeOf(Change(v1::METADATA_LINK, request));
  }
  Code Move(uint64_t from, const std::string& name, uint64_t to) {
    v1::RenameRequest request;
    request.set_parent(from);
    request.set_name(name);
    request.set_new_parent(to);
    request.set_new_name(name);
    return CodeOf(Change<v1::RemovedResponse>(v1::METADATA_RENAME, request));
  }
  Code WriteSmall(uint64_t inode, const std::string& token) {
    v1::CommitWriteRequest request;
    request.set_inode(inode);
    request.set_inline_data("text");
    request.set_end(4);
    request.set_last(true);
    request.set_token(token);
    return CodeOf(Change(v1::METADATA_COMMIT_WRITE, request));
  }

  uint64_t admin_ = 0, session_ = 0, web_ = 0, outside_ = 0, inside_ = 0;
};

TEST_F(ExportTest, ExportsBindOnlyClientCertificatesAndOnlyOnceThereIsOne) {
  Become(v1::ROLE_CLIENT, "other");
  EXPECT_EQ(CodeOf(Stat(outside_)), Code::kOk);
  MountWeb();
  Become(v1::ROLE_CLIENT, "other");
  EXPECT_EQ(CodeOf(Stat(inside_)), Code::kAccessDenied);
  for (const v1::Role role : {v1::ROLE_NONE, v1::ROLE_ADMIN}) {
    Become(role, "web");
    EXPECT_EQ(CodeOf(Stat(outside_)), Code::kOk);
  }
}

// Each call is registered with its effect, and a wrong one would open the export.
TEST_F(ExportTest, EveryChangeIsRefusedOnAReadOnlyExportAndEveryInodeOutsideIt) {
  MountWeb(/*read_only=*/true);
  const auto* service = v1::LookupRequest::descriptor()->file()->FindServiceByName("Metadata");
  for (int i = 0; i < service->method_count(); ++i) {
    const auto* call = service->method(i);
    const v1::Method method = call->options().GetExtension(v1::frame_method);
    const std::unique_ptr<google::protobuf::Message> request(
        google::protobuf::MessageFactory::generated_factory()
            ->GetPrototype(call->input_type())
            ->New());
    const auto field = [&](const char* name) { return call->input_type()->FindFieldByName(name); };
    const auto* fields = request->GetReflection();
    if (field("id")) fields->MutableMessage(request.get(), field("id"))->CopyFrom(NextId(session_));
    if (field("session")) fields->SetUInt64(request.get(), field("session"), session_);
    bool names_inode = false;
    for (const char* name : {"inode", "parent", "new_parent"}) {
      if (field(name)) fields->SetUInt64(request.get(), field(name), kRootInode.value);
      names_inode = names_inode || field(name);
    }
    const bool only_holds = method == v1::METADATA_OPEN || call->name().ends_with("Lock") ||
                            method == v1::METADATA_COMMIT_CHANGES;
    const bool changes = (field("id") && !only_holds) || method == v1::METADATA_TAKE_ALLOWANCES;
    if (!changes && !names_inode) continue;
    EXPECT_EQ(CodeOf(Ask<v1::CloseResponse>(method, *request)),
              changes ? Code::kReadOnly : Code::kAccessDenied)
        << call->name();
  }
}

TEST_F(ExportTest, NothingOutsideIsReachedByItsInodeNumber) {
  MountWeb();
  EXPECT_EQ(CodeOf(Stat(web_)), Code::kOk);
  EXPECT_EQ(CodeOf(Open(inside_, session_)), Code::kOk);
  EXPECT_EQ(CodeOf(Stat(1)), Code::kAccessDenied);
  EXPECT_EQ(CodeOf(Stat(outside_)), Code::kAccessDenied);
  EXPECT_EQ(CodeOf(Lookup("outside")), Code::kAccessDenied);
  EXPECT_EQ(CodeOf(Open(outside_, session_, O_RDONLY)), Code::kAccessDenied);
  EXPECT_EQ(CodeOf(CreateIn(1, "new")), Code::kAccessDenied);
  EXPECT_EQ(CodeOf(Unlink("outside", session_)), Code::kAccessDenied);
  EXPECT_EQ(LinkInto(web_, "link", outside_), Code::kAccessDenied);
  EXPECT_EQ(LinkInto(1, "link", inside_), Code::kAccessDenied);
  EXPECT_EQ(Move(1, "outside", web_), Code::kAccessDenied);
  EXPECT_EQ(Move(web_, "inside", 1), Code::kAccessDenied);
}

TEST_F(ExportTest, AnInodeThatDoesNotExistYetNeverReachesTheLog) {
  MountWeb();
  const size_t logged = entries_.size();
  EXPECT_EQ(LinkInto(web_, "link", inside_ + 1), Code::kStaleHandle);
  EXPECT_EQ(entries_.size(), logged);
}

TEST_F(ExportTest, OtherSessionsAndFalseClaimsOfOpenFilesGiveNothing) {
  MountWeb();
  EXPECT_EQ(OpenSession("mount", {outside_, inside_}), session_);
  EXPECT_EQ(sessions_->OpenFiles(SessionId(session_)), 1u);
  EXPECT_NE(OpenSession("admin"), admin_);
  EXPECT_EQ(CodeOf(Open(inside_, 0)), Code::kUnknownSession);
  EXPECT_EQ(CodeOf(Open(inside_, admin_)), Code::kUnknownSession);
  session_ = admin_;  // which holds the file open
  EXPECT_EQ(CodeOf(Stat(outside_)), Code::kAccessDenied);
}

TEST_F(ExportTest, ASessionThatHasNotReclaimedDoesNotHoldEverything) {
  MountWeb();
  Restart();
  EXPECT_EQ(CodeOf(Stat(outside_)), Code::kUnavailable);
  EXPECT_EQ(OpenSession("mount"), session_);
  EXPECT_EQ(CodeOf(Stat(outside_)), Code::kAccessDenied);
}

TEST_F(ExportTest, ACommitNeedsTheWriteTokenOfItsFile) {
  MountWeb();
  const v1::EntryResponse made = ValueOf(CreateIn(web_, "new"));
  EXPECT_EQ(WriteSmall(outside_, made.token()), Code::kAccessDenied);
  EXPECT_EQ(WriteSmall(InodeOf(made), ""), Code::kAccessDenied);
  EXPECT_EQ(WriteSmall(InodeOf(made), made.token()), Code::kOk);
}

TEST_F(ExportTest, AReadOnlyExportGivesNoWriteTokenAndRenewsNoOlderOne) {
  MountWeb();
  v1::RenewTokensRequest renew;
  renew.set_session(session_);
  renew.add_tokens(ValueOf(Open(inside_, session_)).token());
  MountWeb(/*read_only=*/true);
  for (const int flags : {O_WRONLY, O_RDWR, O_RDONLY | O_TRUNC}) {
    EXPECT_EQ(CodeOf(Open(inside_, session_, flags)), Code::kReadOnly);
  }
  EXPECT_EQ(CodeOf(CreateIn(web_, "new")), Code::kReadOnly);
  const std::string token = ValueOf(Open(inside_, session_, O_RDONLY)).token();
  EXPECT_EQ(tokens_->ClaimsOf(token, SessionId(session_)).value().rights(), kTokenRead);
  EXPECT_EQ(CodeOf(Ask<v1::RenewTokensResponse>(v1::METADATA_RENEW_TOKENS, renew)),
            Code::kUnknownSession);
  renew.set_session(session_);
  EXPECT_EQ(ValueOf(Ask<v1::RenewTokensResponse>(v1::METADATA_RENEW_TOKENS, renew)).tokens(0), "");
}

TEST_F(ExportTest, TheMetaserverSquashesWhateverTheMountSays) {
  ASSERT_EQ(WriteSmall(inside_, ""), Code::kOk);
  ASSERT_EQ(ValueOf(Stat(inside_)).file().inline_data(), "text");
  MountWeb(/*read_only=*/false, v1::SQUASH_ROOT);
  EXPECT_EQ(ValueOf(CreateIn(web_, "new")).attributes().uid(), 70u);
  EXPECT_EQ(CodeOf(Open(inside_, session_, O_RDONLY)), Code::kAccessDenied);
  EXPECT_EQ(ValueOf(Stat(inside_)).file().inline_data(), "");
  v1::SetAttributesRequest cut;
  cut.set_inode(inside_);
  cut.set_size(0);
  cut.set_by_open_handle(true);
  EXPECT_EQ(CodeOf(Change(v1::METADATA_SET_ATTRIBUTES, cut)), Code::kAccessDenied);
}

TEST_F(ExportTest, ADirectoryThatMayNotBeSearchedListsOnlyNames) {
  v1::SetAttributesRequest change;
  change.set_inode(web_);
  change.set_mode(0744);
  ASSERT_EQ(CodeOf(Change(v1::METADATA_SET_ATTRIBUTES, change)), Code::kOk);
  MountWeb(/*read_only=*/false, v1::SQUASH_ALL);
  v1::ReadDirectoryRequest list;
  list.set_inode(web_);
  list.set_limit(10);
  list.set_attributes(true);
  const auto listed = ValueOf(Ask<v1::ReadDirectoryResponse>(v1::METADATA_READ_DIRECTORY, list));
  ASSERT_EQ(listed.entries_size(), 1);
  EXPECT_FALSE(listed.entries(0).has_entry());
}

TEST_F(ExportTest, AFileWithVeryManyNamesIsInsideOnlyOnceItWasFoundThere) {
  for (int i = 0; i < 70; ++i) ASSERT_EQ(LinkInto(1, std::to_string(i), outside_), Code::kOk);
  ASSERT_EQ(LinkInto(web_, "link", outside_), Code::kOk);
  MountWeb();
  EXPECT_EQ(CodeOf(Stat(outside_)), Code::kStaleHandle);
  v1::LookupRequest lookup;
  lookup.set_parent(web_);
  lookup.set_name("link");
  EXPECT_EQ(InodeOf(Ask<v1::EntryResponse>(v1::METADATA_LOOKUP, lookup)), outside_);
  EXPECT_EQ(CodeOf(Stat(outside_)), Code::kOk);
}

class ExportVersionTest : public ServiceTest {
 protected:
  ExportVersionTest() : ServiceTest(kFirstClusterVersion) {}
};

TEST_F(ExportVersionTest, NothingOfExportsEntersTheLogOfAVersionOneCluster) {
  peer_.role = v1::ROLE_CLIENT;
  peer_.name = "web";
  OpenSession("mount");
  v1::Command command;
  command.mutable_set_export()->mutable_rule()->set_name("web");
  EXPECT_EQ(CodeOf(state_->ProposeAndWait(command)), Code::kNotSupported);
  for (const LogEntry& entry : entries_) EXPECT_EQ(entry.command.find("web"), std::string::npos);
}

TEST_F(ExportTest, ABatchOfAccessTimesReachesOnlyWhatIsInside) {
  constexpr int64_t kLater = 4'000'000'000;
  v1::CommitAccessTimesRequest request;
  for (const uint64_t inode : {outside_, uint64_t{999'999}, inside_}) {
    v1::CommitAccessTimesRequest::Access& access = *request.add_accesses();
    access.set_inode(inode);
    access.mutable_time()->set_seconds(kLater);
  }
  const auto commit = [&] {
    return CodeOf(Change<v1::CommitAccessTimesResponse>(v1::METADATA_COMMIT_ACCESS_TIMES, request));
  };
  const auto was_read = [&](uint64_t inode) {
    return LoadInode(*state_->View(), InodeId(inode))->attributes().access_time().seconds() ==
           kLater;
  };
  MountWeb(/*read_only=*/true);
  EXPECT_EQ(commit(), Code::kReadOnly);
  MountWeb();
  EXPECT_EQ(commit(), Code::kOk);
  EXPECT_TRUE(was_read(inside_));
  EXPECT_FALSE(was_read(outside_));
}

TEST_F(ExportTest, AFileThatIsReportedOpenAfterItWasMovedOutCanOnlyBeRead) {
  MountWeb();
  const uint64_t mount = session_;
  const std::string token = Open(inside_, mount).value().token();
  ASSERT_EQ(Close(inside_, mount), Code::kOk);
  Become(v1::ROLE_ADMIN, "admin");
  session_ = admin_;
  ASSERT_EQ(Move(web_, "inside", 1), Code::kOk);

  Become(v1::ROLE_CLIENT, "web");
  session_ = mount;
  v1::CloseRequest report;
  report.set_session(mount);
  v1::OpenedFile& file = *report.add_opened();
  file.set_inode(inside_);
  file.set_token(token);
  ASSERT_EQ(CodeOf(Ask<v1::CloseResponse>(v1::METADATA_CLOSE, report)), Code::kOk);
  EXPECT_EQ(CodeOf(Open(inside_, mount, O_RDONLY)), Code::kOk);
  EXPECT_EQ(CodeOf(Open(inside_, mount)), Code::kAccessDenied);
  EXPECT_EQ(LinkInto(web_, "back", inside_), Code::kAccessDenied);
  v1::RenewTokensRequest renew;
  renew.set_session(mount);
  renew.add_tokens(token);
  EXPECT_EQ(Ask<v1::RenewTokensResponse>(v1::METADATA_RENEW_TOKENS, renew).value().tokens(0), "");
}

TEST_F(ExportTest, ASquashedCallerGetsNoTokenForAFileOfRoot) {
  const auto token = [&] {
    v1::GetAttributesRequest request;
    request.set_inode(inside_);
    request.set_session(session_);
    request.set_wants_token(true);
    leases_->Admit(SessionId(session_));
    return Ask<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, request)->token();
  };
  MountWeb();
  EXPECT_NE(token(), "");
  MountWeb(/*read_only=*/false, v1::SQUASH_ROOT);
  EXPECT_EQ(token(), "");
}

}  // namespace
}  // namespace cairn::testing
