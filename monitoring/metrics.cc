#include "monitoring/metrics.h"

#include <prometheus/counter.h>
#include <prometheus/histogram.h>
#include <prometheus/registry.h>
#include <prometheus/text_serializer.h>
#include <sys/resource.h>
#include <unistd.h>

#include <atomic>
#include <fstream>
#include <utility>

namespace cairn {
namespace {

// From a cached lookup to a call that waits for a failed server to be replaced.
prometheus::Histogram::BucketBoundaries DurationBuckets() {
  return {0.00005, 0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01,
          0.025,   0.05,   0.1,     0.25,   1,     2.5,    10};
}

double CpuSeconds() {
  timespec used{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
}

double ResidentBytes() {
  double mapped_pages = 0;
  double resident_pages = 0;
  std::ifstream("/proc/self/statm") >> mapped_pages >> resident_pages;
  return resident_pages * static_cast<double>(sysconf(_SC_PAGESIZE));
}

}  // namespace

struct OperationMetrics::State {
  struct Series {
    std::atomic<prometheus::Histogram*> durations{nullptr};
    std::atomic<prometheus::Counter*> errors{nullptr};
  };
  prometheus::Registry registry;
  prometheus::Family<prometheus::Histogram>* durations = nullptr;
  prometheus::Family<prometheus::Counter>* errors = nullptr;
  std::string label;
  std::vector<std::string> names;
  std::vector<Series> series;
};

OperationMetrics::OperationMetrics(const std::string& prefix, const std::string& subject,
                                   std::string label, std::vector<std::string> names)
    : state_(std::make_unique<State>()) {
  state_->durations = &prometheus::BuildHistogram()
                           .Name(prefix + "_duration_seconds")
                           .Help("Latency of " + subject + ".")
                           .Register(state_->registry);
  state_->errors = &prometheus::BuildCounter()
                        .Name(prefix + "_errors_total")
                        .Help("Number of " + subject + " that returned an error.")
                        .Register(state_->registry);
  state_->label = std::move(label);
  state_->series = std::vector<State::Series>(names.size());
  state_->names = std::move(names);
}

OperationMetrics::~OperationMetrics() = default;

void OperationMetrics::Record(size_t operation, Duration duration, bool failed) {
  if (operation >= state_->names.size() || state_->names[operation].empty()) return;
  State::Series& series = state_->series[operation];
  if (series.durations.load() == nullptr) {
    // Two threads may both get here, and the family gives them the same series.
    const MetricLabels labels{{state_->label, state_->names[operation]}};
    series.errors = &state_->errors->Add(labels);
    series.durations = &state_->durations->Add(labels, DurationBuckets());
  }
  series.durations.load()->Observe(std::chrono::duration<double>(duration).count());
  if (failed) series.errors.load()->Increment();
}

struct Scrape::State {
  prometheus::ClientMetric& AddSeries(prometheus::MetricType type, const std::string& name,
                                      const std::string& help, const MetricLabels& labels) {
    prometheus::MetricFamily& family = families[name];
    family.name = name;
    family.help = help;
    family.type = type;
    prometheus::ClientMetric& series = family.metric.emplace_back();
    for (const auto& [label, value] : labels) series.label.push_back({label, value});
    return series;
  }

  std::map<std::string, prometheus::MetricFamily> families;
};

Scrape::Scrape() : state_(std::make_unique<State>()) {
  AddGauge("cairn_build_info", "Always 1; the version is in the label.", 1,
           {{"version", CAIRN_VERSION}});
  AddCounter("process_cpu_seconds_total", "Total user and system CPU time.", CpuSeconds());
  AddGauge("process_resident_memory_bytes", "Resident memory size.", ResidentBytes());
}

Scrape::~Scrape() = default;

void Scrape::AddGauge(const std::string& name, const std::string& help, double value,
                      const MetricLabels& labels) {
  state_->AddSeries(prometheus::MetricType::Gauge, name, help, labels).gauge.value = value;
}

void Scrape::AddCounter(const std::string& name, const std::string& help, double value,
                        const MetricLabels& labels) {
  state_->AddSeries(prometheus::MetricType::Counter, name, help, labels).counter.value = value;
}

void Scrape::Add(const OperationMetrics& operations) {
  for (const prometheus::MetricFamily& family : operations.state_->registry.Collect()) {
    state_->families[family.name] = family;
  }
}

std::string Scrape::Text() const {
  std::vector<prometheus::MetricFamily> families;
  families.reserve(state_->families.size());
  for (const auto& [name, family] : state_->families) families.push_back(family);
  return prometheus::TextSerializer().Serialize(families);
}

}  // namespace cairn
