#include "cli/copy/file_data.h"

#include <fcntl.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <memory>
#include <span>

#include "common/mount_request.h"

namespace cairn::copying {
namespace {

constexpr std::string_view kSourceFailure = "cannot read the source";
constexpr uint64_t kTransferBytes = 1u << 20;
constexpr uint64_t kHoleBytes = 4096;
constexpr std::array<char, kHoleBytes> kZeroBlock{};

// Only the pages that a file needs are ever touched.
std::span<char> ThreadBuffer(size_t number, uint64_t wanted_bytes) {
  thread_local const auto kBuffers = std::make_unique_for_overwrite<char[]>(2 * kTransferBytes);
  return {kBuffers.get() + number * kTransferBytes, std::min(wanted_bytes, kTransferBytes)};
}

Status ReadAll(const Node& file, uint64_t offset, std::span<char> buffer, std::string_view what) {
  for (size_t done = 0; done < buffer.size();) {
    const ssize_t length = ::pread(file.get(), buffer.data() + done, buffer.size() - done,
                                   static_cast<off_t>(offset + done));
    RETURN_IF_ERROR(Check(length, what));
    if (length == 0) return {ErrorCode::kIoError, "it was truncated while it was being read"};
    done += static_cast<size_t>(length);
  }
  return OkStatus();
}

Status WriteAll(const Node& file, uint64_t offset, std::span<const char> data) {
  for (size_t done = 0; done < data.size();) {
    const ssize_t length = ::pwrite(file.get(), data.data() + done, data.size() - done,
                                    static_cast<off_t>(offset + done));
    RETURN_IF_ERROR(Check(length, "cannot write"));
    done += static_cast<size_t>(length);
  }
  return OkStatus();
}

Status PunchHole(const Node& file, Range range) {
  if (::fallocate(file.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                  static_cast<off_t>(range.begin), static_cast<off_t>(range.size())) == 0) {
    return OkStatus();
  }
  if (errno != EOPNOTSUPP) return Status::FromErrno(errno, "cannot punch a hole");
  const std::span<char> zeros = ThreadBuffer(1, range.size());
  std::ranges::fill(zeros, 0);
  for (uint64_t at = range.begin; at < range.end; at += zeros.size())
    RETURN_IF_ERROR(WriteAll(file, at, zeros.first(std::min(zeros.size(), range.end - at))));
  return OkStatus();
}

// NFSv3 cannot say where the holes are, so blocks of zeros become holes too.
Status WriteSparsely(const Node& file, uint64_t offset, std::span<const char> data,
                     bool overwrites) {
  const auto is_zero = [&](size_t at) {
    return std::memcmp(&data[at], kZeroBlock.data(), std::min(kHoleBytes, data.size() - at)) == 0;
  };
  for (size_t begin = 0, end = 0; begin < data.size(); begin = end) {
    const bool is_hole = is_zero(begin);
    while (end < data.size() && is_zero(end) == is_hole)
      end = std::min(end + kHoleBytes, data.size());
    if (!is_hole) RETURN_IF_ERROR(WriteAll(file, offset + begin, data.subspan(begin, end - begin)));
    if (is_hole && overwrites) RETURN_IF_ERROR(PunchHole(file, {offset + begin, offset + end}));
  }
  return OkStatus();
}

// Returns the first data in the range. It begins at the range's end if there is none.
Result<Range> FindData(const Node& file, Range range) {
  const off_t begin = ::lseek(file.get(), static_cast<off_t>(range.begin), SEEK_DATA);
  if (begin < 0 && errno == ENXIO) return Range{range.end, range.end};
  if (begin < 0 && errno == EINVAL) return range;
  RETURN_IF_ERROR(Check(begin, kSourceFailure));
  if (static_cast<uint64_t>(begin) >= range.end) return Range{range.end, range.end};
  const off_t end = ::lseek(file.get(), begin, SEEK_HOLE);
  return Range{static_cast<uint64_t>(begin),
               end > begin ? std::min(static_cast<uint64_t>(end), range.end) : range.end};
}

// Reads the layers of a file from its start to its end.
class OriginCursor {
 public:
  explicit OriginCursor(const Node& file) : file_(file) {}

  Result<FileOrigins::Run> RunAt(uint64_t offset) {
    const uint64_t size = SizeOf(file_.status);
    if (offset >= size) return FileOrigins::Run{UINT64_MAX, 0};
    while (next_ < origins_->count && origins_->runs[next_].end <= offset) ++next_;
    if (next_ == origins_->count) {
      origins_->offset = offset;
      RETURN_IF_ERROR(Check(::ioctl(file_.get(), kOriginsRequest, origins_.get()), "cannot map"));
      next_ = 0;
      if (origins_->count == 0 || origins_->count > origins_->runs.size() ||
          origins_->runs[0].end <= offset) {
        return Fail(ErrorCode::kIoError, "the mount has returned an invalid map");
      }
    }
    return FileOrigins::Run{std::min(origins_->runs[next_].end, size), origins_->runs[next_].layer};
  }

 private:
  const Node& file_;
  const std::unique_ptr<FileOrigins> origins_ = std::make_unique<FileOrigins>();
  size_t next_ = 0;
};

}  // namespace

Status CopyRange(const Node& source, const Node& target, Range range, bool overwrites,
                 const OnRange& on_range) {
  const bool is_sparse = IsSparse(source.status);
  while (!range.empty()) {
    ASSIGN_OR_RETURN(const Range data, is_sparse ? FindData(source, range) : range);
    if (const Range hole{range.begin, data.begin}; !hole.empty()) {
      if (overwrites) RETURN_IF_ERROR(PunchHole(target, hole));
      RETURN_IF_ERROR(on_range(hole, 0));
    }
    for (uint64_t at = data.begin; at < data.end; at += kTransferBytes) {
      const std::span<char> bytes = ThreadBuffer(0, data.end - at);
      RETURN_IF_ERROR(ReadAll(source, at, bytes, kSourceFailure));
      RETURN_IF_ERROR(is_sparse ? WriteSparsely(target, at, bytes, overwrites)
                                : WriteAll(target, at, bytes));
      RETURN_IF_ERROR(on_range({at, at + bytes.size()}, bytes.size()));
    }
    range.begin = data.end;
  }
  return OkStatus();
}

bool IsSourceFailure(const Status& failure) {
  return failure.message().starts_with(kSourceFailure);
}

Status CloneFile(const Node& source, const Node& target) {
  for (off_t from = 0, to = 0; from < source.status.st_size;) {
    const ssize_t length = ::copy_file_range(source.get(), &from, target.get(), &to,
                                             static_cast<size_t>(source.status.st_size - from), 0);
    RETURN_IF_ERROR(Check(length, "cannot clone"));
    if (length == 0) return {ErrorCode::kIoError, "it was truncated while it was being read"};
  }
  return OkStatus();
}

Result<bool> HasSameRange(const Node& source, const Node& target, Range range,
                          const OnRange& on_range) {
  for (uint64_t at = range.begin; at < range.end; at += kTransferBytes) {
    const std::span<char> wanted = ThreadBuffer(0, range.end - at);
    const std::span<char> present = ThreadBuffer(1, range.end - at);
    RETURN_IF_ERROR(ReadAll(source, at, wanted, kSourceFailure));
    const Status read = ReadAll(target, at, present, "cannot read the target");
    if (read.code() == ErrorCode::kIoError) return false;  // A new copy repairs that.
    RETURN_IF_ERROR(read);
    if (std::memcmp(wanted.data(), present.data(), wanted.size()) != 0) return false;
    RETURN_IF_ERROR(on_range({at, at + wanted.size()}, wanted.size()));
  }
  return true;
}

Result<bool> HasSameRangeOrZeros(const Node& source, const Node& target, Range range) {
  const auto is_same_or_zero = [](char wanted, char present) {
    return present == wanted || present == 0;
  };
  for (uint64_t at = range.begin; at < range.end; at += kTransferBytes) {
    const std::span<char> wanted = ThreadBuffer(0, range.end - at);
    const std::span<char> present = ThreadBuffer(1, range.end - at);
    RETURN_IF_ERROR(ReadAll(source, at, wanted, kSourceFailure));
    RETURN_IF_ERROR(ReadAll(target, at, present, "cannot read the target"));
    if (!std::ranges::equal(wanted, present, is_same_or_zero)) return false;
  }
  return true;
}

Result<bool> HasSameBytes(const Node& source, const Node& target, const OnRange& on_range) {
  const uint64_t size = SizeOf(source.status);
  if (SizeOf(target.status) != size) return false;
  for (const Node* file : {&source, &target})
    ::posix_fadvise(file->get(), 0, 0, POSIX_FADV_DONTNEED);
  return HasSameRange(source, target, {0, size}, on_range);
}

Result<ByteRanges> FindChangedRanges(const Node& older, const Node& newer) {
  OriginCursor before(older);
  OriginCursor after(newer);
  ByteRanges changed;
  for (uint64_t offset = 0; offset < SizeOf(newer.status);) {
    ASSIGN_OR_RETURN(const FileOrigins::Run old_run, before.RunAt(offset));
    ASSIGN_OR_RETURN(const FileOrigins::Run new_run, after.RunAt(offset));
    const uint64_t end = std::min(old_run.end, new_run.end);
    if (old_run.layer != new_run.layer || new_run.layer == FileOrigins::kUnknownLayer)
      changed.Add({offset, end});
    offset = end;
  }
  return changed;
}

void CleanMappedPages(const Node& file) {
  constexpr time_t kMaxDirtySeconds = 600;
  if (::time(nullptr) - file.status.st_ctim.tv_sec > kMaxDirtySeconds) return;
  (void)::sync_file_range(file.get(), 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE);
}

}  // namespace cairn::copying
