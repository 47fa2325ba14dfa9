#include "rpc/roles.h"

#include <gmock/gmock.h>

namespace cairn {
namespace {

TEST(RolesTest, TheUriGivesRoleAndName) {
  const auto identity = ParseCertificateIdentity("x", {"spiffe://a/b", "cairn://client/web-1"});
  ASSERT_TRUE(identity.has_value());
  EXPECT_EQ(identity->role, v1::ROLE_CLIENT);
  EXPECT_EQ(identity->name, "web-1");
}

TEST(RolesTest, ACommonNameGivesNoRole) {
  const auto identity = ParseCertificateIdentity("client-dev", {});
  ASSERT_TRUE(identity.has_value());
  EXPECT_EQ(identity->role, v1::ROLE_NONE);
  EXPECT_EQ(identity->name, "client-dev");
}

TEST(RolesTest, AMistypedUriIsRefusedRatherThanGivenEveryRight) {
  for (const char* uri :
       {"cairn:", "cairn:client/a", "CAIRN://client/a", "cairn://client", "cairn://client/",
        "cairn://clients/a", "cairn://none/a", "cairn://client/a/b"}) {
    EXPECT_FALSE(ParseCertificateIdentity("x", {uri}).has_value()) << uri;
  }
  EXPECT_FALSE(ParseCertificateIdentity("x", {"cairn://client/a", "cairn://admin/a"}).has_value());
}

TEST(RolesTest, TheNameMakesAMetaserverOnlyWithoutARole) {
  EXPECT_TRUE(CheckMetaserverIdentity({v1::ROLE_METASERVER, "node1"}).ok());
  EXPECT_TRUE(CheckMetaserverIdentity({v1::ROLE_NONE, "metaserver-node1"}).ok());
  EXPECT_FALSE(CheckMetaserverIdentity({v1::ROLE_NONE, "node1"}).ok());
  EXPECT_FALSE(CheckMetaserverIdentity({v1::ROLE_CLIENT, "metaserver-node1"}).ok());
}

}  // namespace
}  // namespace cairn
