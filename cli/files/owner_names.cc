#include "cli/files/owner_names.h"

#include <grp.h>
#include <pwd.h>

#include <charconv>

#include "common/printable.h"

namespace cairn {

// NOLINTBEGIN(concurrency-mt-unsafe): the verbs that name owners have one thread.
std::string OwnerName(uint32_t id, bool is_user) {
  if (is_user) {
    if (const passwd* user = ::getpwuid(id)) return Printable(user->pw_name);
  } else if (const group* members = ::getgrgid(id)) {
    return Printable(members->gr_name);
  }
  return std::to_string(id);
}

// A name goes before a number, as with chown(1).
Result<uint32_t> FindOwner(const std::string& name, bool is_user) {
  if (is_user) {
    if (const passwd* user = ::getpwnam(name.c_str())) return user->pw_uid;
  } else if (const group* members = ::getgrnam(name.c_str())) {
    return members->gr_gid;
  }
  uint32_t id = 0;
  const char* end = name.data() + name.size();
  const auto [stopped, error] = std::from_chars(name.data(), end, id);
  if (error == std::errc() && stopped == end) return id;
  return Fail(ErrorCode::kInvalidArgument,
              "unknown {} '{}' on this host: specify the numeric ID instead",
              is_user ? "user" : "group", Printable(name));
}
// NOLINTEND(concurrency-mt-unsafe)

}  // namespace cairn
