#include "cli/files/cursor_file.h"

#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <span>
#include <sstream>

#include "cli/files/resolved_path.h"
#include "common/crc32c.h"
#include "common/file.h"
#include "common/hash.h"

namespace cairn {
namespace {

constexpr off_t kMostCursorBytes = 4096;

std::string CursorFields(const FeedCursor& cursor) {
  return fmt::format("cairn-cursor 1 {} {} {}", cursor.cluster_id, cursor.directory,
                     cursor.revision);
}

std::string CursorChecksum(const FeedCursor& cursor) {
  const std::string fields = CursorFields(cursor);
  return fmt::format("{:08x}", Crc32c(fields.data(), fields.size()));
}

// The cursor is ASCII, so this undoes the byte order marks and the UTF-16 of editors.
std::string WithoutEncoding(std::string_view text) {
  const bool is_wide = text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff");
  if (is_wide) text.remove_prefix(2);
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  std::string plain(text);
  if (is_wide) std::erase(plain, '\0');
  return plain;
}

// Unlike ReplaceFile(), it does not sync the directory, which on Cairn fails or waits for unrelated
// files. If the rename is lost, the older cursor only repeats some changes.
Status AdvanceCursor(const std::string& path, const std::string& text) {
  FileSystem& files = PosixFiles();
  const std::string aside = path + "." + RandomHex(4) + ".tmp";
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files.Open(aside, OpenMode::kCreateExclusive));
  Status saved = file->Write(0, std::as_bytes(std::span(text)));
  if (saved.ok()) saved = file->Sync();
  if (saved.ok()) saved = files.Rename(aside, path);
  if (saved.ok()) return file->Sync();
  (void)files.Remove(aside).ok();
  return saved;
}

}  // namespace

std::string CursorText(const FeedCursor& cursor) {
  return CursorFields(cursor) + " " + CursorChecksum(cursor) + "\n";
}

Result<std::optional<FeedCursor>> ParseCursor(std::string_view text) {
  std::istringstream words(WithoutEncoding(text));
  std::string word;
  if (!(words >> word)) return std::nullopt;
  if (word != "cairn-cursor") return Fail(ErrorCode::kCorruption, "not a cursor file");
  if (words >> word && word != "1") {
    return Fail(ErrorCode::kCorruption, "the cursor is corrupt or was written by a later release");
  }
  FeedCursor cursor;
  words >> cursor.cluster_id >> cursor.directory >> cursor.revision >> word;
  if (words.fail() || word != CursorChecksum(cursor) || words >> word) {
    return Fail(ErrorCode::kCorruption, "the cursor is corrupt");
  }
  return cursor;
}

Result<std::optional<FeedCursor>> LoadCursor(const std::string& path) {
  struct stat attributes{};
  if (::stat(path.c_str(), &attributes) != 0) {
    if (errno == ENOENT) return std::nullopt;
    return Fail(Status::FromErrno(errno, path));
  }
  if (!S_ISREG(attributes.st_mode) || attributes.st_size > kMostCursorBytes) {
    return Fail(ErrorCode::kCorruption, "{} is not a cursor file", path);
  }
  ASSIGN_OR_RETURN(const std::string text, LoadFile(PosixFiles(), path));
  Result<std::optional<FeedCursor>> cursor = ParseCursor(text);
  if (cursor) return cursor;
  return Fail(ErrorCode::kCorruption,
              "{}: {}. Use a new cursor file to watch from the current revision", path,
              cursor.error().message());
}

Status SaveCursor(const std::string& path, const FeedCursor& cursor) {
  std::error_code error;
  const std::filesystem::path target = ReachablePathOf(RealPathOf(path, error));
  if (error) return Status::Error(ErrorCode::kIoError, "{}: {}", path, error.message());
  if (const uintmax_t size = std::filesystem::file_size(target, error); error || size == 0)
    return ReplaceFile(PosixFiles(), target.string(), CursorText(cursor));
  return AdvanceCursor(target.string(), CursorText(cursor));
}

}  // namespace cairn
