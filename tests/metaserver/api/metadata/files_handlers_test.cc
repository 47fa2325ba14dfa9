// Paths, exports and ordinary users at the service Files.
#include <string>

#include "cairn/v1/files.pb.h"
#include "tests/metaserver/api/metadata/delegation_test.h"

namespace cairn::testing {
namespace {

class FilesHandlersTest : public DelegationServiceTest {
 protected:
  FilesHandlersTest() {
    v1::Command command;
    for (const char* name : {"web", "other"}) {
      command.mutable_make_directory()->set_parent(kRootInode.value);
      command.mutable_make_directory()->set_name(name);
      command.mutable_make_directory()->set_mode(0755);
      Run(command);
    }
  }

  void Run(const v1::Command& command) { ASSERT_EQ(state_->ProposeAndWait(command)->code(), 0u); }
  Result<v1::GetUsageResponse> UsageOf(const std::string& path, uint32_t uid = 0) {
    v1::GetUsageRequest request;
    request.set_path(path);
    request.set_parts(v1::GetUsageRequest::USERS);
    request.mutable_caller()->set_uid(uid);
    return Ask<v1::GetUsageResponse>(v1::FILES_GET_USAGE, request);
  }
};

TEST_F(FilesHandlersTest, APathIsAbsoluteAndMustExist) {
  EXPECT_EQ(UsageOf("//web/.")->total().directories(), 1u);
  EXPECT_EQ(CodeOf(UsageOf("web")), Code::kInvalidArgument);
  EXPECT_EQ(CodeOf(UsageOf("/web/..")), Code::kInvalidArgument);
  EXPECT_EQ(CodeOf(UsageOf("/none")), Code::kNotFound);
}

TEST_F(FilesHandlersTest, RuleM13AnExportCannotTellWhatExistsOutsideIt) {
  v1::Command command;
  command.mutable_set_export()->mutable_rule()->set_name("web");
  command.mutable_set_export()->mutable_rule()->set_inode(Lookup("web")->attributes().inode());
  Run(command);
  const uint64_t outside = Lookup("other")->attributes().inode();
  peer_.kind = PeerIdentity::Kind::kCertificate;
  peer_.role = v1::ROLE_CLIENT;
  peer_.name = "web";
  EXPECT_EQ(CodeOf(UsageOf("/web")), Code::kOk);
  EXPECT_EQ(CodeOf(UsageOf("/other")), Code::kNotFound);
  v1::ReadChangesRequest watch;
  watch.set_inode(outside);
  EXPECT_EQ(CodeOf(Ask<v1::ReadChangesResponse>(v1::FILES_READ_CHANGES, watch)),
            Code::kAccessDenied);
}

TEST_F(FilesHandlersTest, AnOrdinaryUserSpeaksOnlyForItself) {
  peer_.kind = PeerIdentity::Kind::kUnixSocket;
  peer_.uid = 54321;
  EXPECT_NE(CodeOf(UsageOf("/web")), Code::kOk);
  EXPECT_EQ(UsageOf("/web", 54321)->parts_size(), 0);
}

}  // namespace
}  // namespace cairn::testing
