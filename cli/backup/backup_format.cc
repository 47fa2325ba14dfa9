#include "cli/backup/backup_format.h"

#include <bit>
#include <cstring>

#include "common/crc32c.h"

namespace cairn {
namespace {

struct BackupFrame {
  uint32_t length = 0;
  uint32_t crc = 0;
};
static_assert(sizeof(BackupFrame) == 8 && std::endian::native == std::endian::little);

}  // namespace

std::string BackupEncoder::Encode(const v1::SnapshotRecord& record) {
  const std::string body = record.SerializeAsString();
  crc_ = Crc32c(body.data(), body.size(), crc_);
  const BackupFrame frame{static_cast<uint32_t>(body.size()), crc_};
  std::string bytes(begun_ ? std::string_view() : kBackupMagic);
  begun_ = true;
  bytes.append(reinterpret_cast<const char*>(&frame), sizeof(frame));
  bytes.append(body);
  return bytes;
}

Result<std::string> BackupDecoder::Read(size_t size_bytes) {
  std::string bytes(size_bytes, '\0');
  in_.read(bytes.data(), static_cast<std::streamsize>(size_bytes));
  offset_ += static_cast<uint64_t>(in_.gcount());
  if (in_.bad()) return Fail(ErrorCode::kIoError, "read error at byte {}", offset_);
  if (!in_) return Fail(ErrorCode::kCorruption, "the backup is truncated after {} bytes", offset_);
  return bytes;
}

Status BackupDecoder::ReadMagic() {
  const std::string magic = Read(kBackupMagic.size()).value_or("");
  if (magic == kBackupMagic) return OkStatus();
  if (magic.starts_with(kBackupMagic.substr(0, kBackupMagic.size() - 1))) {
    return Status(ErrorCode::kUnimplemented,
                  "the backup has a newer format; use a newer version of cairn");
  }
  return Status(ErrorCode::kCorruption,
                "not a metadata backup; if the file is compressed, decompress it first");
}

bool BackupDecoder::TakeInOrder(const v1::SnapshotRecord& record, bool first) {
  if (first) return record.has_header();
  if (record.has_end()) return record.end() == rows_;
  for (const auto& row : record.block().rows()) {
    if (row.key() <= last_key_) return false;
    last_key_ = row.key();
    ++rows_;
  }
  return record.has_block();
}

Result<v1::SnapshotRecord> BackupDecoder::Next() {
  const bool first = offset_ == 0;
  if (first) RETURN_IF_ERROR(ReadMagic());
  const auto damaged = [start = offset_] {
    return Fail(ErrorCode::kCorruption, "the record at byte {} is corrupt", start);
  };
  ASSIGN_OR_RETURN(const std::string head, Read(sizeof(BackupFrame)));
  BackupFrame frame;
  std::memcpy(&frame.length, head.data(), sizeof(frame.length));
  std::memcpy(&frame.crc, head.data() + sizeof(frame.length), sizeof(frame.crc));
  if (frame.length > kMaxBackupRecordBytes) return damaged();
  ASSIGN_OR_RETURN(const std::string body, Read(frame.length));
  crc_ = Crc32c(body.data(), body.size(), crc_);
  v1::SnapshotRecord record;
  if (crc_ != frame.crc || !record.ParseFromString(body) || !TakeInOrder(record, first)) {
    return damaged();
  }
  if (record.has_end() && in_.peek() != std::istream::traits_type::eof()) {
    return Fail(ErrorCode::kCorruption, "unexpected data after the end of the backup at byte {}",
                offset_);
  }
  return record;
}

}  // namespace cairn
