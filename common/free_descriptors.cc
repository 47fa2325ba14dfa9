#include "common/free_descriptors.h"

#include <fcntl.h>

#include <cerrno>
#include <vector>

#include "common/descriptor.h"

namespace cairn {

Status CheckFreeDescriptors(size_t count) {
  std::vector<Descriptor> held;
  while (held.size() < count) {
    if (held.emplace_back(open("/", O_PATH | O_CLOEXEC)).is_open()) continue;
    const Status failure = Status::FromErrno(errno, "too few file descriptors are free");
    return {ErrorCode::kShortage, failure.message()};
  }
  return OkStatus();
}

}  // namespace cairn
