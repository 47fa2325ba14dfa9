#include "chunkserver/speed/device_speed.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <random>
#include <sstream>
#include <utility>
#include <vector>

#include "chunkserver/speed/per_second.h"
#include "chunkserver/store/chunk_format.h"
#include "common/descriptor.h"
#include "common/file.h"
#include "rpc/payload.h"

namespace cairn {
namespace {

constexpr size_t kMostTestReads = 128;
constexpr size_t kMostTestFlushes = 8;
constexpr Duration kDeviceTestEndsAfter = std::chrono::milliseconds(400);
constexpr Duration kSamplingEndsAfter = std::chrono::milliseconds(200);
constexpr size_t kNamesReadPerFolder = 64;
constexpr size_t kSamplesPerFolder = 4;
constexpr uint64_t kSectorsPerOperation = 256;

std::vector<std::string> SampleChunkFiles(const std::string& directory, const Clock& clock,
                                          std::mt19937_64& random) {
  std::vector<std::string> sample;
  const BootTime began = clock.Now();
  const uint64_t first = random() % kChunkFolders;
  for (uint32_t i = 0; i < kChunkFolders && sample.size() < kMostTestReads; ++i) {
    if (clock.Now() - began >= kSamplingEndsAfter) break;
    const auto folder = static_cast<uint32_t>((first + i) % kChunkFolders);
    std::vector<std::string> paths;
    std::error_code error;
    for (std::filesystem::directory_iterator entry(directory + "/" + ChunkFolder(folder), error);
         !error && entry != std::filesystem::directory_iterator() &&
         paths.size() < kNamesReadPerFolder;
         entry.increment(error)) {
      paths.push_back(entry->path());
    }
    std::sample(paths.begin(), paths.end(), std::back_inserter(sample), kSamplesPerFolder, random);
  }
  return sample;
}

// A chunk may have been removed meanwhile, and a hole is read without the device.
bool ReadRandomBlock(const std::string& path, std::mt19937_64& random, Payload& block) {
  const Descriptor file(open(path.c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC));
  const off_t size = file.is_open() ? lseek(file.get(), 0, SEEK_END) : 0;
  if (size <= 0) return false;
  const auto from = static_cast<off_t>(random() % static_cast<uint64_t>(size));
  off_t offset = lseek(file.get(), from, SEEK_DATA);
  if (offset < 0) offset = lseek(file.get(), 0, SEEK_DATA);
  if (offset < 0) return false;
  return pread(file.get(), block.writable().data(), block.size(), offset - offset % kBlockSize) > 0;
}

}  // namespace

// The fields are in the kernel's Documentation/block/stat.rst.
std::optional<uint64_t> ParseDeviceWork(std::string_view text) {
  std::istringstream fields{std::string(text)};
  std::array<uint64_t, 7> counts{};
  for (uint64_t& count : counts) fields >> count;
  if (!fields) return std::nullopt;
  const auto [reads, merged_reads, read_sectors, read_ms, writes, merged_writes, written_sectors] =
      counts;
  return reads + writes + (read_sectors + written_sectors) / kSectorsPerOperation;
}

std::optional<uint64_t> LoadDeviceWork(const std::string& directory) {
  struct stat attributes{};
  if (stat(directory.c_str(), &attributes) != 0) return std::nullopt;
  std::string device =
      fmt::format("/sys/dev/block/{}:{}", major(attributes.st_dev), minor(attributes.st_dev));
  // The other partitions keep the same device busy.
  if (access((device + "/partition").c_str(), F_OK) == 0) device += "/..";
  std::string line;
  std::ifstream file(device + "/stat");
  std::getline(file, line);
  return ParseDeviceWork(line);
}

DeviceSpeed::DeviceSpeed(std::string directory, const Clock& clock, WorkCounter work)
    : directory_(std::move(directory)), clock_(clock), work_(std::move(work)) {}

std::optional<v1::Speed> DeviceSpeed::Measure(size_t most_operations,
                                              const std::function<bool(size_t)>& operation) const {
  const std::optional<uint64_t> before = work_();
  if (!before) return std::nullopt;
  const BootTime began = clock_.Now();
  uint64_t done = 0;
  size_t tried = 0;
  while (tried < most_operations && clock_.Now() - began < kDeviceTestEndsAfter) {
    done += operation(tried++) ? 1 : 0;
  }
  const Duration time = clock_.Now() - began;
  const std::optional<uint64_t> after = work_();
  // If most operations failed, the device was idle for much of the time.
  if (!after || 2 * done <= tried || *after < *before + (done + 1) / 2) return std::nullopt;
  v1::Speed speed;
  speed.set_test(PerSecond(done, time));
  speed.set_total(PerSecond(std::max(done, *after - *before), time));
  return speed;
}

std::optional<v1::Speed> DeviceSpeed::MeasureReads() const {
  std::mt19937_64 random(static_cast<uint64_t>(clock_.Now().since_boot.count()));
  std::vector<std::string> paths = SampleChunkFiles(directory_, clock_, random);
  if (paths.empty()) paths.push_back(directory_ + "/identity");
  Payload block = Payload::Allocate(kBlockSize);  // It is aligned, as O_DIRECT needs.
  return Measure(kMostTestReads, [&](size_t number) {
    return ReadRandomBlock(paths[number % paths.size()], random, block);
  });
}

std::optional<v1::Speed> DeviceSpeed::MeasureFlushes() const {
  const auto file = PosixFiles().Open(directory_ + "/probe", OpenMode::kCreate);
  if (!file) return std::nullopt;
  const std::byte newline{'\n'};
  return Measure(kMostTestFlushes, [&](size_t) {
    return (*file)->Write(0, {&newline, 1}).ok() && (*file)->Sync().ok();
  });
}

}  // namespace cairn
