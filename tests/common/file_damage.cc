#include "tests/common/file_damage.h"

#include <algorithm>
#include <memory>
#include <span>
#include <vector>

namespace cairn {

std::string_view NameOf(FileDamage damage) {
  switch (damage) {
    case FileDamage::kBitAtStart:
      return "a bit at the start";
    case FileDamage::kBitInMiddle:
      return "a bit in the middle";
    case FileDamage::kBitAtEnd:
      return "a bit at the end";
    case FileDamage::kZeroSector:
      return "a sector of zeros";
    case FileDamage::kZeroTail:
      return "zeros from the middle on";
    case FileDamage::kAllZeros:
      return "all zeros";
    case FileDamage::kCutToHalf:
      return "cut to half";
    case FileDamage::kCutByOneByte:
      return "cut by one byte";
    case FileDamage::kCutToNothing:
      return "cut to nothing";
    case FileDamage::kMissing:
      return "missing";
  }
  return {};
}

Status OverwriteFile(FileSystem& files, const std::string& path, std::string_view bytes) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files.Open(path, OpenMode::kCreate));
  RETURN_IF_ERROR(file->Write(0, std::as_bytes(std::span(bytes))));
  RETURN_IF_ERROR(file->Truncate(bytes.size()));
  return file->Sync();
}

Status DamageFile(FileSystem& files, const std::string& path, FileDamage damage) {
  constexpr size_t kSector = 512;
  if (damage == FileDamage::kMissing) return files.Remove(path);
  ASSIGN_OR_RETURN(std::string bytes, LoadFile(files, path));
  const size_t end = bytes.find_last_not_of('\0') + 1;
  if (end == 0) return Status::Error(ErrorCode::kInvalidArgument, "{} has nothing to lose", path);
  const auto zero = [&](size_t from, size_t length) {
    std::fill_n(&bytes[from], std::min(length, end - from), '\0');
  };
  switch (damage) {
    case FileDamage::kBitAtStart:
      bytes[0] ^= 1;
      break;
    case FileDamage::kBitInMiddle:
      bytes[end / 2] ^= 1;
      break;
    case FileDamage::kBitAtEnd:
      bytes[end - 1] ^= 4;
      break;
    case FileDamage::kZeroSector:
      zero(end / 2 / kSector * kSector, kSector);
      break;
    case FileDamage::kZeroTail:
      zero(end / 2, end);
      break;
    case FileDamage::kAllZeros:
      zero(0, end);
      break;
    case FileDamage::kCutToHalf:
      bytes.resize(end / 2);
      break;
    case FileDamage::kCutByOneByte:
      bytes.resize(end - 1);
      break;
    case FileDamage::kCutToNothing:
    case FileDamage::kMissing:
      bytes.clear();
      break;
  }
  return OverwriteFile(files, path, bytes);
}

Status AddToImage(FileSystem& files, const std::string& directory, FileImage& image) {
  if (!files.Exists(directory)) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(directory));
  for (const std::string& name : names) {
    const std::string path = fmt::format("{}/{}", directory, name);
    ASSIGN_OR_RETURN(image[path], LoadFile(files, path));
  }
  return OkStatus();
}

}  // namespace cairn
