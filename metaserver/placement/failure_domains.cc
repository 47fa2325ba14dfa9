#include "metaserver/placement/failure_domains.h"

#include <algorithm>
#include <cmath>
#include <string>

#include "rpc/pool_layout.h"

namespace cairn {
namespace {

constexpr int kHalvings = 80;

using NameOfDomain = std::string (*)(const PlacementTarget&);

// A disk without a name at this level is a domain by itself.
std::vector<std::vector<DiskRoom>> SplitBy(std::span<const DiskRoom> disks, NameOfDomain name_of) {
  std::vector<std::vector<DiskRoom>> parts;
  absl::flat_hash_map<std::string, size_t> places;
  for (const DiskRoom& each : disks) {
    const std::string name = name_of(*each.disk);
    const size_t place =
        name.empty() ? parts.size() : places.try_emplace(name, parts.size()).first->second;
    if (place == parts.size()) parts.emplace_back();
    parts[place].push_back(each);
  }
  return parts;
}

std::string ChunkserverName(const PlacementTarget& disk) {
  return disk.chunkserver == ServerId() ? ""
                                        : "chunkserver " + std::to_string(disk.chunkserver.value);
}
std::string HostName(const PlacementTarget& disk) {
  return disk.host.empty() ? ChunkserverName(disk) : "host " + disk.host;
}
std::string RackName(const PlacementTarget& disk) {
  return disk.rack.empty() ? HostName(disk) : "rack " + disk.rack;
}
std::string NoName(const PlacementTarget& /*disk*/) {
  return "";
}

// A host with fewer disks than parts puts several on a disk. That counts as several smaller disks.
std::vector<DiskRoom> SplitDisksForParts(const std::vector<DiskRoom>& disks, uint32_t parts) {
  const std::vector<std::vector<DiskRoom>> hosts = SplitBy(disks, HostName);
  if (hosts.size() <= 1) return disks;
  const size_t parts_of_host = (parts + hosts.size() - 1) / hosts.size();
  std::vector<DiskRoom> pieces;
  for (const std::vector<DiskRoom>& host : hosts) {
    const size_t count = (parts_of_host + host.size() - 1) / host.size();
    for (const DiskRoom& each : host) {
      pieces.insert(pieces.end(), count, {each.disk, each.bytes / static_cast<double>(count)});
    }
  }
  return pieces;
}

// Returns the largest value up to `most` that fits. Smaller ones fit too.
template <typename Fits>
double LargestThatFits(double most, const Fits& fits) {
  if (fits(most)) return most;
  double least = 0;
  for (int i = 0; i < kHalvings; ++i) {
    const double middle = (least + most) / 2;
    (fits(middle) ? least : most) = middle;
  }
  return least;
}

}  // namespace

FailureDomains::FailureDomains(std::span<const DiskRoom> disks)
    : disk_count_(static_cast<uint32_t>(disks.size())) {
  std::vector<std::vector<DiskRoom>> parts;
  for (const NameOfDomain name_of : {RackName, HostName, ChunkserverName, NoName}) {
    if (parts.size() <= 1) parts = SplitBy(disks, name_of);
  }
  for (std::vector<DiskRoom>& part : parts) {
    Domain& domain = domains_.emplace_back(Domain{std::move(part), 0});
    for (const DiskRoom& each : domain.disks) domain.room += each.bytes;
    room_ += domain.room;
  }
}

double FailureDomains::FewestCopies(uint32_t copies) const {
  return std::floor(copies / static_cast<double>(domains_.size()));
}

double FailureDomains::MostCopies(uint32_t copies) const {
  return std::ceil(copies / static_cast<double>(domains_.size()));
}

// A domain with too few disks for its part leaves the rest to the others.
double FailureDomains::RoomForFiles(uint32_t copies) const {
  copies = std::min(copies, disk_count_);
  if (copies == 0) return 0;
  double most = MostCopies(copies);
  const auto places = [&] {
    double sum = 0;
    for (const Domain& each : domains_)
      sum += std::min(most, static_cast<double>(each.disks.size()));
    return sum;
  };
  while (places() < copies) ++most;
  return LargestThatFits(room_ / copies, [&](double files) {
    double lacking = copies * files;
    for (const Domain& domain : domains_) {
      double room = 0;
      for (const DiskRoom& each : domain.disks) room += std::min(each.bytes, files);
      const double fewest =
          std::min(FewestCopies(copies), static_cast<double>(domain.disks.size()));
      if (room + 0.5 < fewest * files) return false;
      lacking -= std::min(room, most * files);
    }
    return lacking < 0.5;  // Less than a byte is a rounding error.
  });
}

absl::flat_hash_map<ServerId, double> FailureDomains::EvenBytes(
    const std::map<uint32_t, double>& stored) const {
  double total = 0;
  double fewest = 0;
  double most = 0;
  double one_copy = 0;
  for (const auto& [wanted, bytes] : stored) {
    const uint32_t copies = std::min(wanted, disk_count_);
    total += copies * bytes;
    fewest += FewestCopies(copies) * bytes;
    most += MostCopies(copies) * bytes;
    one_copy += bytes;
  }
  const auto bytes_of = [&](const Domain& domain, double share) {
    const double limit = static_cast<double>(domain.disks.size()) * one_copy;
    return std::min(std::clamp(share * domain.room, fewest, most), limit);
  };
  const double share = LargestThatFits(total, [&](double tried) {
    double sum = 0;
    for (const Domain& domain : domains_) sum += bytes_of(domain, tried);
    return sum <= total;
  });
  absl::flat_hash_map<ServerId, double> even;
  for (const Domain& domain : domains_) {
    for (const DiskRoom& each : domain.disks) {
      const double part = domain.room > 0 ? each.bytes / domain.room : 0;
      even[each.disk->id] = std::min(part * bytes_of(domain, share), one_copy);
    }
  }
  return even;
}

// On a single host, parts that share a disk count as one copy of a larger size.
uint64_t SpaceForFiles(std::span<const PlacementTarget* const> disks, const v1::Pool& pool,
                       uint64_t PlacementTarget::* bytes) {
  std::vector<DiskRoom> rooms;
  rooms.reserve(disks.size());
  for (const PlacementTarget* disk : disks)
    rooms.push_back({disk, static_cast<double>(disk->*bytes)});
  const CodeGeometry code = GeometryOf(pool.code());
  if (code.is_coded()) rooms = SplitDisksForParts(rooms, code.parts());
  const uint32_t pieces =
      std::min(std::max(code.parts(), pool.copies()), static_cast<uint32_t>(rooms.size()));
  double space = FailureDomains(rooms).RoomForFiles(std::max(pieces, 1U));
  if (code.is_coded()) space *= static_cast<double>(pieces * code.data_parts) / code.parts();
  // No sum of sizes that disks have told may exceed the result's type.
  return static_cast<uint64_t>(std::min(space, 1.8e19));
}

}  // namespace cairn
