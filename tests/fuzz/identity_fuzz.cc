// The file that says whose a data directory is.
#include <unistd.h>

#include <filesystem>

#include "common/crc32c.h"
#include "common/data_directory.h"
#include "tests/common/forgetful_files.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

// The lock of a data directory is the system's; everything else is in memory.
class LockedPlace {
 public:
  LockedPlace()
      : path_(std::filesystem::temp_directory_path() / fmt::format("cairn-fuzz-{}", getpid())) {
    std::filesystem::create_directory(path_);
  }
  ~LockedPlace() { std::filesystem::remove_all(path_); }
  std::string path() const { return path_.string(); }

 private:
  const std::filesystem::path path_;
};

void SealIdentity(EditedInput& identity) {
  const size_t end = identity.view().rfind("crc32c ");
  if (end == std::string_view::npos || identity.size() != end + 16) return;
  identity.PutText(end + 7, fmt::format("{:08x}", Crc32c(identity.view().data(), end)));
}

void TryIdentity(std::string_view bytes) {
  static const LockedPlace place;
  ForgetfulFiles files;
  CAIRN_CHECK(ReplaceFile(files, place.path() + "/identity", bytes).ok());
  DataIdentity identity;
  Incarnation incarnation;
  {
    const auto first = DataDirectory::Open(files, place.path(), kChunkserverRole, "boot");
    if (!first.has_value()) return;
    identity = (*first)->identity();
    incarnation = (*first)->incarnation();
    CAIRN_CHECK(incarnation.value > 0);
    CAIRN_CHECK(identity.cluster_id.empty() == (identity.server.value == 0));
  }
  const auto second = DataDirectory::Open(files, place.path(), kChunkserverRole, "boot");
  CAIRN_CHECK(second.has_value());
  CAIRN_CHECK((*second)->incarnation() > incarnation);
  CAIRN_CHECK((*second)->identity().cluster_id == identity.cluster_id);
  CAIRN_CHECK((*second)->identity().server == identity.server);
}

}  // namespace

CAIRN_FUZZ_TARGET(identity, std::string_view bytes) {
  TryIdentity(bytes);
  EditedInput sealed(bytes);
  SealIdentity(sealed);
  TryIdentity(sealed.view());
}

}  // namespace cairn
