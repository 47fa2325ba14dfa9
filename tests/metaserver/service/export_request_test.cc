#include "metaserver/service/export_request.h"

#include <gtest/gtest.h>

#include "cairn/v1/metadata.pb.h"

namespace cairn::testing {
namespace {

TEST(ExportRequestTest, EveryMetadataCallIsKnownAndEveryChangeNeedsASession) {
  const auto* service = v1::LookupRequest::descriptor()->file()->FindServiceByName("Metadata");
  for (int i = 0; i < service->method_count(); ++i) {
    const auto* call = service->method(i);
    const v1::Method method = call->options().GetExtension(v1::frame_method);
    if (method == v1::METADATA_OPEN_SESSION || method == v1::METADATA_FIND_LEADER) continue;
    const auto parsed = ParseExportRequest(method, "", v1::Export(), false);
    if (method == v1::METADATA_COMMIT_CHANGES) {  // Nobody would check the commands inside it.
      EXPECT_FALSE(parsed.has_value());
      continue;
    }
    ASSERT_TRUE(parsed.has_value()) << call->name();
    const auto has = [&](const char* name) {
      return call->input_type()->FindFieldByName(name) != nullptr;
    };
    EXPECT_EQ(parsed->inode.has_value(), has("inode")) << call->name();
    EXPECT_TRUE(parsed->needs_session || !has("id")) << call->name();
    const bool only_holds = method == v1::METADATA_OPEN || call->name().ends_with("Lock");
    EXPECT_EQ(parsed->writes, has("id") && !only_holds) << call->name();
  }
}

TEST(ExportRequestTest, OtherCallsAndBrokenBodiesAreRefused) {
  EXPECT_EQ(ParseExportRequest(v1::ADMIN_WHERE, "", v1::Export(), false).error().code(),
            ErrorCode::kAccessDenied);
  EXPECT_EQ(ParseExportRequest(v1::METADATA_OPEN, "\xff", v1::Export(), false).error().code(),
            ErrorCode::kInvalidArgument);
}

}  // namespace
}  // namespace cairn::testing
