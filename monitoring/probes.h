// The pages that monitoring systems ask for: /metrics, /livez and /readyz.
#pragma once

#include <functional>

#include "common/status.h"
#include "monitoring/http_server.h"
#include "monitoring/metrics.h"

namespace cairn {

// Both functions are called on several threads at once.
struct Probes {
  std::function<void(Scrape&)> collect;
  // Returns why the program cannot do its work now, if it cannot.
  std::function<Status()> ready;

  // Returns all metrics in Prometheus's text format.
  std::string MetricsText() const;
};

HttpRoutes ProbeRoutes(const Probes& probes);

}  // namespace cairn
