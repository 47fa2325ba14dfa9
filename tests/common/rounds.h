#pragma once

namespace cairn {

// How often a test repeats work that takes long under the sanitizers. The ci tier also runs it
// without them, and then all rounds.
constexpr int Rounds(int all) {
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
  return all / 5;
#else
  return all;
#endif
}

}  // namespace cairn
