// Virtual time, randomness and the report of one run.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "common/status.h"
#include "tests/simulation/chunks/fibers.h"
#include "tests/simulation/hash_bytes.h"

namespace cairn::testing {

using namespace std::chrono_literals;
using simulation::Action;
using simulation::Random;
using simulation::chunks::Domain;

struct Report {
  std::string violation;  // The first one, or empty.
  std::map<std::string, uint64_t> counts;
  uint64_t history_hash = 0;  // Of every committed state and its time.
};

// Confined to one thread, like the whole simulator. Its own fibers run the clients.
class Environment : public Clock {
 public:
  explicit Environment(uint64_t seed) : random_(seed, 1), fibers_(scheduler_, seed) {}

  Random& random() { return random_; }
  simulation::chunks::Fibers& fibers() { return fibers_; }
  const Report& report() const { return report_; }

  BootTime Now() const override { return {kUptime + scheduler_.now()}; }
  WallTime WallNow() const override {
    const Duration now = 1'800'000'000s + clock_steps_ + scheduler_.now();
    return {now / 1s, static_cast<uint32_t>((now % 1s).count())};
  }
  void StepWallClock(Duration by) { clock_steps_ += by; }
  static Domain MakeDomain() { return {kUptime, 0}; }

  void Spawn(Action body) { fibers_.Start(clients_, std::move(body)); }
  void After(Duration delay, Action event) { scheduler_.After(delay, std::move(event)); }
  void Sleep(Duration time) { fibers_.Sleep(time); }
  void WakeClients() { fibers_.Touch(clients_); }
  // Polls until the condition holds or a violation ends the run.
  void SleepUntil(const std::function<bool()>& condition) {
    while (IsSound() && !condition()) Sleep(100ms);
  }

  // Returns the delay of a message, or nothing if it is lost.
  std::optional<Duration> DrawDelay(Random& random, Duration usual) {
    if (loses_messages && random.Chance(20)) {
      Count("lost messages");
      return std::nullopt;
    }
    return random.Between(100us, loses_messages && random.Chance(10) ? 250 * usual : usual);
  }
  int DrawCopies() {
    if (!loses_messages || !random_.Chance(20)) return 1;
    Count("duplicated messages");
    return 2;
  }

  bool IsSound() const { return report_.violation.empty(); }
  void Expect(bool holds, std::string_view otherwise) {
    if (holds || !IsSound()) return;
    report_.violation = fmt::format("{}, after {} ms", otherwise, scheduler_.now() / 1ms);
    Trace([this] { return "violation: " + report_.violation; });
  }
  void Count(const std::string& what, uint64_t times = 1) { report_.counts[what] += times; }
  void AddToHistory(std::string_view bytes) {
    const auto now = static_cast<uint64_t>(scheduler_.now().count());
    report_.history_hash = MixBits(report_.history_hash + now) ^ simulation::HashBytes(bytes);
  }
  template <typename MakeLine>
  void Trace(const MakeLine& line) const {
    if (traces) fmt::print("{} ms: {}\n", scheduler_.now() / 1ms, line());
  }

  bool loses_messages = false;
  bool traces = false;

 private:
  static constexpr Duration kUptime = 1000s;

  Random random_;
  Report report_;
  Duration clock_steps_{};
  simulation::Scheduler scheduler_;
  Domain clients_ = MakeDomain();
  simulation::chunks::Fibers fibers_;
};

}  // namespace cairn::testing
