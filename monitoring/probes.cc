#include "monitoring/probes.h"

namespace cairn {

std::string Probes::MetricsText() const {
  Scrape scrape;
  scrape.AddGauge("cairn_ready", "1 if /readyz succeeds, and 0 if not.", ready().ok() ? 1 : 0);
  collect(scrape);
  return scrape.Text();
}

HttpRoutes ProbeRoutes(const Probes& probes) {
  HttpRoutes routes;
  routes["/metrics"] = [probes](const HttpRequest&) {
    return HttpResponse{.content_type = "text/plain; version=0.0.4; charset=utf-8",
                        .body = probes.MetricsText()};
  };
  routes["/livez"] = [](const HttpRequest&) { return HttpResponse{.body = "ok\n"}; };
  routes["/readyz"] = [probes](const HttpRequest&) {
    const Status ready = probes.ready();
    return ready.ok() ? HttpResponse{.body = "ok\n"}
                      : HttpResponse{.status = 503, .body = ready.message() + "\n"};
  };
  return routes;
}

}  // namespace cairn
