// Metrics in Prometheus's data model. docs/operations/monitoring.md lists them.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/clock.h"

namespace cairn {

using MetricLabels = std::map<std::string, std::string>;

// The durations and failures of a fixed set of operations. An operation appears when it has run.
// Thread-safe.
class OperationMetrics {
 public:
  // Makes PREFIX_duration_seconds and PREFIX_errors_total. `subject` is a plural for their help.
  // An operation is an index into `names`, which become the values of `label`.
  OperationMetrics(const std::string& prefix, const std::string& subject, std::string label,
                   std::vector<std::string> names);
  ~OperationMetrics();

  // Ignores an operation without a name.
  void Record(size_t operation, Duration duration, bool failed);

 private:
  friend class Scrape;
  struct State;
  const std::unique_ptr<State> state_;
};

// The metrics of one process at one moment. It starts with those that every program has.
// Confined to one thread.
class Scrape {
 public:
  Scrape();
  ~Scrape();

  void AddGauge(const std::string& name, const std::string& help, double value,
                const MetricLabels& labels = {});
  void AddCounter(const std::string& name, const std::string& help, double value,
                  const MetricLabels& labels = {});
  void Add(const OperationMetrics& operations);

  // Returns Prometheus's text format.
  std::string Text() const;

 private:
  struct State;
  const std::unique_ptr<State> state_;
};

}  // namespace cairn
