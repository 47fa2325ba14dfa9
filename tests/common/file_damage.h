// What can happen to the contents of one file, and pictures of directories to compare with.
#pragma once

#include <array>
#include <map>
#include <string>
#include <string_view>

#include "common/file.h"

namespace cairn {

// Places are counted without the zeros at the end of a file, which may be padding.
enum class FileDamage {
  kBitAtStart,
  kBitInMiddle,
  kBitAtEnd,
  kZeroSector,  // in the middle
  kZeroTail,    // from the middle on
  kAllZeros,
  kCutToHalf,
  kCutByOneByte,
  kCutToNothing,
  kMissing,
};
inline constexpr std::array kFileDamages{FileDamage::kBitAtStart,   FileDamage::kBitInMiddle,
                                         FileDamage::kBitAtEnd,     FileDamage::kZeroSector,
                                         FileDamage::kZeroTail,     FileDamage::kAllZeros,
                                         FileDamage::kCutToHalf,    FileDamage::kCutByOneByte,
                                         FileDamage::kCutToNothing, FileDamage::kMissing};
std::string_view NameOf(FileDamage damage);

// Both change the file in place, so that whoever has it open sees that. It is on disk on return.
// DamageFile gives kInvalidArgument for a file that holds only zeros.
Status DamageFile(FileSystem& files, const std::string& path, FileDamage damage);
Status OverwriteFile(FileSystem& files, const std::string& path, std::string_view bytes);

// The contents of files by their paths.
using FileImage = std::map<std::string, std::string>;
// Adds the files in `directory`, which has no subdirectories. An absent one has no files.
Status AddToImage(FileSystem& files, const std::string& directory, FileImage& image);

}  // namespace cairn
