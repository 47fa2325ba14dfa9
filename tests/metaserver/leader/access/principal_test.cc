#include "metaserver/leader/access/principal.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include "tests/common/status_matchers.h"

namespace cairn {
namespace {

PeerIdentity UserOnTheSocket(uint32_t uid) {
  PeerIdentity peer;
  peer.kind = PeerIdentity::Kind::kUnixSocket;
  peer.uid = uid;
  peer.gid = 100;
  peer.groups = {100, 27};
  return peer;
}

Status AdoptCaller(const Principal& principal, uint32_t uid, uint32_t gid,
                   std::initializer_list<uint32_t> groups) {
  v1::Caller caller;
  caller.set_uid(uid);
  caller.set_gid(gid);
  caller.mutable_groups()->Add(groups.begin(), groups.end());
  return principal.Adopt(caller);
}

TEST(PrincipalTest, RootTheServersUserAndCertificatesSpeakForAll) {
  PeerIdentity certificate;
  certificate.kind = PeerIdentity::Kind::kCertificate;
  for (const PeerIdentity& peer : {UserOnTheSocket(0), UserOnTheSocket(geteuid()), certificate}) {
    const Principal principal(peer);
    EXPECT_FALSE(principal.is_confined());
    EXPECT_THAT(AdoptCaller(principal, 7, 7, {1, 2, 3}), IsOk());
  }
}

TEST(PrincipalTest, AnOrdinaryUserIsItselfInItsOwnGroups) {
  const Principal user(UserOnTheSocket(54321));
  EXPECT_EQ(user.uid(), 54321u);
  EXPECT_THAT(AdoptCaller(user, 54321, 100, {27}), IsOk());
  EXPECT_THAT(AdoptCaller(user, 54321, 27, {}), IsOk());
  EXPECT_THAT(AdoptCaller(user, 0, 100, {}), StatusIs(ErrorCode::kPermission));
  EXPECT_THAT(AdoptCaller(user, 54321, 0, {}), StatusIs(ErrorCode::kPermission));
  EXPECT_THAT(AdoptCaller(user, 54321, 100, {0}), StatusIs(ErrorCode::kPermission));
}

}  // namespace
}  // namespace cairn
