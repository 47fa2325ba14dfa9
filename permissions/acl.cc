#include "permissions/acl.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "permissions/access.h"

namespace cairn {

namespace {

constexpr size_t kHeaderBytes = 4;
constexpr size_t kEntryBytes = 8;  // tag:2 rights:2 id:4
constexpr uint32_t kVersion = 2;
constexpr uint32_t kNoId = ~0u;

uint32_t NumberAt(std::string_view bytes, size_t at, size_t size) {
  uint32_t value = 0;
  for (size_t i = size; i > 0; --i) value = value << 8 | static_cast<uint8_t>(bytes[at + i - 1]);
  return value;
}

void AppendNumber(std::string& bytes, uint32_t value, size_t size) {
  for (size_t i = 0; i < size; ++i, value >>= 8) bytes.push_back(static_cast<char>(value & 0xff));
}

bool NamesSomebody(uint32_t tag) {
  return tag == AclEntry::kUser || tag == AclEntry::kGroup;
}

// Owner, users, owning group, groups, mask, others: all but users, groups and, without these, the
// mask exactly once. As Linux has it, an id may come twice; the first entry counts.
Status CheckOrder(const Acl& acl) {
  const auto count = [&](AclEntry::Tag tag) {
    return std::count_if(acl.begin(), acl.end(),
                         [&](const auto& entry) { return entry.tag == tag; });
  };
  const bool sorted =
      std::is_sorted(acl.begin(), acl.end(),
                     [](const auto& left, const auto& right) { return left.tag < right.tag; });
  const bool once = count(AclEntry::kOwner) == 1 && count(AclEntry::kOwningGroup) == 1 &&
                    count(AclEntry::kOther) == 1 && count(AclEntry::kMask) <= 1;
  const bool names = count(AclEntry::kUser) + count(AclEntry::kGroup) > 0;
  if (sorted && once && (!names || count(AclEntry::kMask) == 1)) return OkStatus();
  return Status(ErrorCode::kInvalidArgument, "invalid ACL: entries are missing or out of order");
}

Result<AclEntry> ParseEntry(std::string_view bytes) {
  const uint32_t tag = NumberAt(bytes, 0, 2);
  const uint32_t rights = NumberAt(bytes, 2, 2);
  const uint32_t id = NumberAt(bytes, 4, 4);
  switch (tag) {
    case AclEntry::kOwner:
    case AclEntry::kUser:
    case AclEntry::kOwningGroup:
    case AclEntry::kGroup:
    case AclEntry::kMask:
    case AclEntry::kOther:
      if (rights > 7 || (NamesSomebody(tag) && id == kNoId)) break;
      return AclEntry{static_cast<AclEntry::Tag>(tag), rights, NamesSomebody(tag) ? id : kNoId};
    default:
      break;
  }
  return Fail(ErrorCode::kInvalidArgument, "invalid ACL entry: tag {:#x}, permissions {:#x}", tag,
              rights);
}

// Of an ACL that was checked when it was stored.
Acl StoredAcl(const std::string& bytes) {
  Result<Acl> acl = ParseAcl(bytes);
  return acl ? *std::move(acl) : Acl();
}

AclEntry* Find(Acl& acl, AclEntry::Tag tag) {
  const auto found =
      std::find_if(acl.begin(), acl.end(), [&](const auto& entry) { return entry.tag == tag; });
  return found == acl.end() ? nullptr : &*found;
}

// The entry that the group class of the mode bits stands for.
AclEntry& GroupClass(Acl& acl) {
  AclEntry* mask = Find(acl, AclEntry::kMask);
  return mask != nullptr ? *mask : *Find(acl, AclEntry::kOwningGroup);
}

// `change` gets the rights of each class in the ACL and of `mode`, and says what the ACL's become.
template <typename Change>
void ChangeClasses(Acl& acl, uint32_t mode, const Change& change) {
  for (auto [entry, shift] :
       {std::pair(Find(acl, AclEntry::kOwner), 6), std::pair(&GroupClass(acl), 3),
        std::pair(Find(acl, AclEntry::kOther), 0)}) {
    entry->rights = change(entry->rights, mode >> shift & 7);
  }
}

uint32_t ModeOf(Acl& acl) {
  return Find(acl, AclEntry::kOwner)->rights << 6 | GroupClass(acl).rights << 3 |
         Find(acl, AclEntry::kOther)->rights;
}

void SetModeBits(uint32_t bits, v1::Attributes& attributes) {
  attributes.set_mode((attributes.mode() & ~0777u) | bits);
}

// The three entries that every ACL has say no more than the mode bits.
void KeepAcl(const Acl& acl, v1::Attributes& attributes) {
  attributes.set_access_acl(acl.size() > 3 ? AclBytes(acl) : std::string());
}

}  // namespace

Result<Acl> ParseAcl(std::string_view bytes) {
  if (bytes.empty()) return Acl();
  if (bytes.size() > kMaxAclBytes) {
    return Fail(ErrorCode::kTooLarge, "invalid ACL size: {} bytes", bytes.size());
  }
  if (bytes.size() < kHeaderBytes || (bytes.size() - kHeaderBytes) % kEntryBytes != 0) {
    return Fail(ErrorCode::kInvalidArgument, "invalid ACL size: {} bytes", bytes.size());
  }
  if (const uint32_t version = NumberAt(bytes, 0, kHeaderBytes); version != kVersion) {
    return Fail(ErrorCode::kNotSupported, "unsupported ACL version {}", version);
  }
  Acl acl;
  for (size_t at = kHeaderBytes; at < bytes.size(); at += kEntryBytes) {
    ASSIGN_OR_RETURN(const AclEntry entry, ParseEntry(bytes.substr(at, kEntryBytes)));
    acl.push_back(entry);
  }
  if (!acl.empty()) RETURN_IF_ERROR(CheckOrder(acl));
  return acl;
}

std::string AclBytes(const Acl& acl) {
  std::string bytes;
  if (acl.empty()) return bytes;
  AppendNumber(bytes, kVersion, kHeaderBytes);
  for (const AclEntry& entry : acl) {
    AppendNumber(bytes, entry.tag, 2);
    AppendNumber(bytes, entry.rights, 2);
    AppendNumber(bytes, entry.id, 4);
  }
  return bytes;
}

bool AclAllows(const Acl& acl, const v1::Caller& caller, uint32_t gid, uint32_t mask) {
  uint32_t bound = 7;
  for (const AclEntry& entry : acl) {
    if (entry.tag == AclEntry::kMask) bound = entry.rights;
  }
  bool in_some_group = false;
  for (const AclEntry& entry : acl) {
    const bool has_all = (entry.rights & mask) == mask;
    switch (entry.tag) {
      case AclEntry::kOwner:
      case AclEntry::kMask:
        break;
      case AclEntry::kUser:
        if (entry.id == caller.uid()) return has_all && (bound & mask) == mask;
        break;
      case AclEntry::kOwningGroup:
      case AclEntry::kGroup:
        if (!InGroup(caller, entry.tag == AclEntry::kGroup ? entry.id : gid)) break;
        if (has_all) return (bound & mask) == mask;
        in_some_group = true;
        break;
      case AclEntry::kOther:
        return has_all && !in_some_group;
    }
  }
  return false;
}

void SetAccessAcl(Acl acl, const v1::Caller& caller, v1::Attributes& attributes) {
  if (acl.empty()) return attributes.clear_access_acl();
  SetModeBits(ModeOf(acl), attributes);
  if (!IsRoot(caller) && !InGroup(caller, attributes.gid())) {
    attributes.set_mode(attributes.mode() & ~static_cast<uint32_t>(S_ISGID));
  }
  KeepAcl(acl, attributes);
}

void FitAclToMode(v1::Attributes& attributes) {
  Acl acl = StoredAcl(attributes.access_acl());
  if (acl.empty()) return;
  ChangeClasses(acl, attributes.mode(), [](uint32_t, uint32_t of_mode) { return of_mode; });
  attributes.set_access_acl(AclBytes(acl));
}

void InheritRights(const v1::Attributes& directory, uint32_t umask, v1::Attributes& attributes) {
  Acl acl = StoredAcl(directory.default_acl());
  if (acl.empty()) return attributes.set_mode(attributes.mode() & ~(umask & 0777));
  if (S_ISDIR(attributes.mode())) attributes.set_default_acl(directory.default_acl());
  ChangeClasses(acl, attributes.mode(),
                [](uint32_t of_acl, uint32_t of_mode) { return of_acl & of_mode; });
  SetModeBits(ModeOf(acl), attributes);
  KeepAcl(acl, attributes);
}

}  // namespace cairn
