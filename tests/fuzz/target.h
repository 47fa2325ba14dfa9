// What the fuzz targets have in common. Each is one source with a CAIRN_FUZZ_TARGET, which checks
// the properties of its decoder with CAIRN_CHECK.
#pragma once

#include <cstddef>
#include <cstring>
#include <string_view>
#include <vector>

namespace cairn {

using FuzzFunction = void (*)(std::string_view bytes);

bool RegisterFuzzTarget(std::string_view name, FuzzFunction function);

// Begins the function that gets the inputs of a target. Each input is a heap allocation of its own,
// so AddressSanitizer detects a read past its end.
#define CAIRN_FUZZ_TARGET(name, ...)                                        \
  void Fuzz_##name(__VA_ARGS__);                                            \
  const bool is_registered_##name = RegisterFuzzTarget(#name, Fuzz_##name); \
  void Fuzz_##name(__VA_ARGS__)

// A copy of an input to put right checksums into: nothing that is chosen by chance has one. It lies
// alone on the heap, too.
class EditedInput {
 public:
  explicit EditedInput(std::string_view bytes) : bytes_(bytes.begin(), bytes.end()) {}

  size_t size() const { return bytes_.size(); }
  std::string_view view() const { return {bytes_.data(), bytes_.size()}; }

  // Both are little-endian. REQUIRES: the number lies inside.
  template <typename Integer>
  Integer Get(size_t at) const {
    Integer value{};
    std::memcpy(&value, bytes_.data() + at, sizeof(value));
    return value;
  }
  template <typename Integer>
  void Put(size_t at, Integer value) {
    std::memcpy(bytes_.data() + at, &value, sizeof(value));
  }
  // REQUIRES: the text lies inside.
  void PutText(size_t at, std::string_view text) {
    std::memcpy(bytes_.data() + at, text.data(), text.size());
  }

 private:
  std::vector<char> bytes_;
};

// Takes the first byte of an input, which says how the rest is used; 0 when there is none.
inline unsigned char TakeByte(std::string_view& bytes) {
  if (bytes.empty()) return 0;
  const auto byte = static_cast<unsigned char>(bytes.front());
  bytes.remove_prefix(1);
  return byte;
}

}  // namespace cairn
