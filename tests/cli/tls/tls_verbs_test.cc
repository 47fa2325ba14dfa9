#include <gmock/gmock.h>
#include <openssl/x509v3.h>

#include <sstream>

#include "cli/app/app.h"
#include "cli/tls/certificates.h"
#include "rpc/tls_credentials.h"
#include "tests/cli/scratch_directory.h"

namespace cairn {
namespace {

using testing::HasSubstr;

class TlsVerbsTest : public testing::Test {
 protected:
  void SetUp() override { ASSERT_EQ(Tls({"init-ca", "--ca-dir", ca_}), ExitCode::kOk); }

  ExitCode Tls(std::vector<std::string> words) {
    words.insert(words.begin(), "tls");
    out_.str("");
    err_.str("");
    return RunCairn(std::move(words), {out_, err_});
  }
  ExitCode Issue(std::vector<std::string> words) {
    words.insert(words.begin(), {"issue", "--ca-dir", ca_, "--out", tls_});
    return Tls(std::move(words));
  }
  ExitCode Renew() { return Tls({"renew", "--ca-dir", ca_, "--tls-dir", tls_, "--json"}); }
  std::shared_ptr<const TlsCredentials> Loaded(const std::string& role) const {
    return TlsCredentials::Load(CertificateFiles(tls_, role)).value();
  }
  static std::string Json(const std::string& file, const char* role, const char* state) {
    const CertificateFile loaded = LoadCertificateFile("", file).value();
    return fmt::format(
        R"({{"file":"{}","role":"{}","name":"{}","not_after":{},"state":"{}","problem":""}})", file,
        role, IdentityOfCertificate(loaded.first())->name, NotAfter(loaded.first()), state);
  }

  ScratchDirectory scratch_;
  const std::string ca_ = scratch_.path() + "/ca";
  const std::string tls_ = scratch_.path() + "/tls";
  const std::string client_ = tls_ + "/client.crt";
  std::ostringstream out_, err_;
};

TEST_F(TlsVerbsTest, AnAuthorityIsNeverReplaced) {
  ASSERT_EQ(Tls({"init-ca", "--ca-dir", tls_, "--json"}), ExitCode::kOk);
  const std::string first = out_.str();
  EXPECT_EQ(Tls({"init-ca", "--ca-dir", tls_}), ExitCode::kFailed);
  EXPECT_THAT(err_.str(), HasSubstr("ca.key already exists"));
  EXPECT_EQ(Issue({"client", "web", "--force"}), ExitCode::kFailed);
  EXPECT_EQ(first, fmt::format("[{}]\n", Json(tls_ + "/ca.crt", "ca", "created")));
}

TEST_F(TlsVerbsTest, IssuePrintsATableOrJson) {
  ASSERT_EQ(Issue({"client", "web"}), ExitCode::kOk);
  EXPECT_EQ(out_.str(), fmt::format("{:{}}  ROLE    NAME  EXPIRES               STATE\n"
                                    "{}  client  web   {}  issued\n",
                                    "FILE", client_.size(), client_,
                                    CertificateTimeText(Loaded("client")->expiry.not_after())));
  ASSERT_EQ(Issue({"client", "web", "--force", "--json"}), ExitCode::kOk);
  EXPECT_EQ(out_.str(), fmt::format("[{}]\n", Json(client_, "client", "issued")));
}

TEST_F(TlsVerbsTest, OnlyServersServeAndOnlyMetaserversHaveTheGrpcName) {
  const std::string name(200, 'n');
  ASSERT_EQ(
      Issue({"--host", "cairn", "--host", "::1", "metaserver,chunkserver,client,admin", name}),
      ExitCode::kOk);
  for (const std::string role : {"metaserver", "chunkserver", "client", "admin"}) {
    const auto loaded = Loaded(role);
    X509* certificate = loaded->certificate.first();
    EXPECT_TRUE(loaded->CheckValid().ok());
    EXPECT_EQ(CertificateRoleName(loaded->identity.role), role);
    EXPECT_EQ(loaded->identity.name, name);
    EXPECT_EQ(X509_check_ip_asc(certificate, "::1", 0), 1);
    EXPECT_EQ(HasMetaserverDnsName(certificate), role == "metaserver");
    EXPECT_EQ(X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0) == 1,
              role.ends_with("server"));
  }
}

TEST_F(TlsVerbsTest, ACertificateThatOutlastsItsAuthorityGetsAWarning) {
  ASSERT_EQ(Issue({"client", "web", "--days", "9000"}), ExitCode::kOk);
  EXPECT_THAT(err_.str(), HasSubstr("the CA expires earlier"));
  ASSERT_EQ(Renew(), ExitCode::kOk);
  EXPECT_EQ(err_.str(), "");
}

TEST_F(TlsVerbsTest, WrongUsageWritesNothing) {
  EXPECT_EQ(Issue({"client"}), ExitCode::kUsage);
  EXPECT_EQ(Issue({"client,server", "web"}), ExitCode::kUsage);
  EXPECT_THAT(err_.str(), HasSubstr("invalid role \"server\""));
  EXPECT_EQ(Issue({"client", "a b"}), ExitCode::kUsage);
  EXPECT_EQ(Issue({"client", "web", "--host", "a,b"}), ExitCode::kUsage);
  EXPECT_EQ(Issue({"client", "web", "--days", "0"}), ExitCode::kUsage);
  EXPECT_EQ(Tls({"init-ca", "--ca-dir", tls_, "--days", "soon"}), ExitCode::kUsage);
  EXPECT_EQ(Tls({"status", "--tls-dir", ""}), ExitCode::kUsage);
  EXPECT_EQ(Tls({"status", "--tls-dir", tls_}), ExitCode::kNotFound);
  EXPECT_EQ(Renew(), ExitCode::kNotFound);
  EXPECT_FALSE(std::filesystem::exists(tls_));
}

TEST_F(TlsVerbsTest, IssueReplacesNothingWithoutForce) {
  ASSERT_EQ(Issue({"admin", "ann"}), ExitCode::kOk);
  EXPECT_EQ(Issue({"client,admin", "bob"}), ExitCode::kFailed);
  EXPECT_EQ(Loaded("admin")->identity.name, "ann");
  EXPECT_FALSE(std::filesystem::exists(client_));
}

TEST_F(TlsVerbsTest, StatusShowsWhatExpiresAndFailsForWhatIsInvalid) {
  ASSERT_EQ(Issue({"client", "web", "--days", "5"}), ExitCode::kOk);
  EXPECT_EQ(Tls({"status", "--tls-dir", tls_, "--json"}), ExitCode::kOk);
  EXPECT_EQ(out_.str(), fmt::format("[{},{}]\n", Json(tls_ + "/ca.crt", "ca", "valid"),
                                    Json(client_, "client", "expiring")));
  std::filesystem::rename(ca_ + "/ca.key", tls_ + "/client.key");
  EXPECT_EQ(Tls({"status", "--tls-dir", tls_}), ExitCode::kFailed);
  EXPECT_THAT(out_.str(), HasSubstr("does not belong to the certificate " + client_));
}

TEST_F(TlsVerbsTest, RenewKeepsKeyRoleAndNameOfAnExpiredCertificate) {
  ASSERT_EQ(Issue({"client", "web"}), ExitCode::kOk);
  const auto before = Loaded("client");
  ASSERT_TRUE(CertificateAuthority::Load(ca_)->Renew(before->certificate, -1).has_value());
  ASSERT_FALSE(Loaded("client")->CheckValid().ok());
  ASSERT_EQ(Renew(), ExitCode::kOk);
  EXPECT_EQ(out_.str(), fmt::format("[{}]\n", Json(client_, "client", "renewed")));
  EXPECT_TRUE(Loaded("client")->CheckValid().ok());
  EXPECT_EQ(Loaded("client")->key.pem, before->key.pem);
  EXPECT_EQ(IdentityUri(Loaded("client")->identity), "cairn://client/web");
}

TEST_F(TlsVerbsTest, TheFilesOfAnotherAuthorityAreLeftAlone) {
  ASSERT_EQ(Issue({"client", "web"}), ExitCode::kOk);
  std::filesystem::remove_all(ca_);
  EXPECT_EQ(Issue({"admin", "ann"}), ExitCode::kNotFound);
  ASSERT_EQ(Tls({"init-ca", "--ca-dir", ca_}), ExitCode::kOk);
  EXPECT_EQ(Issue({"admin", "ann"}), ExitCode::kFailed);
  EXPECT_EQ(Renew(), ExitCode::kRefused);
  EXPECT_TRUE(Loaded("client")->CheckValid().ok());
}

}  // namespace
}  // namespace cairn
