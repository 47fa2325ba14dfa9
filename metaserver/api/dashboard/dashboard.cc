#include "metaserver/api/dashboard/dashboard.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "common/durable_leveldb.h"
#include "health/item.h"
#include "metaserver/api/dashboard/assets.h"
#include "metaserver/reports/health/room_census.h"
#include "metaserver/reports/health/task_health.h"
#include "metaserver/reports/overview/cluster_metrics.h"
#include "metaserver/reports/overview/group_health.h"
#include "metaserver/reports/search/file_census.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"
#include "rpc/json.h"

namespace cairn {
namespace {

constexpr Duration kOverviewLife = std::chrono::milliseconds(500);
constexpr Duration kLeaderPatience = std::chrono::seconds(1);
constexpr Duration kMemberPatience = std::chrono::milliseconds(300);
constexpr uint64_t kTicksPerExchange = 10;
// A follower that has heard no leader for this long is not ready.
constexpr uint64_t kMaxLeaderSilenceMs = 2000;

Result<int64_t> AfterOf(const HttpRequest& request) {
  const auto text = request.query.find("after");
  int64_t after = 0;
  if (text == request.query.end() || (absl::SimpleAtoi(text->second, &after) && after >= 0)) {
    return after;
  }
  return Fail(ErrorCode::kInvalidArgument, "'after' must be a non-negative integer");
}

bool HearsAnotherLeader(const v1::ListMetaserversResponse& self) {
  return self.leader() != 0 && self.leader() != self.server() &&
         self.leader_silent_ms() < kMaxLeaderSilenceMs;
}

std::string ContentTypeOf(const std::string& name) {
  if (name.ends_with(".js")) return "text/javascript; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  if (name.ends_with(".md")) return "text/plain; charset=utf-8";
  return name.ends_with(".svg") ? "image/svg+xml" : "text/html; charset=utf-8";
}

}  // namespace

std::optional<std::string> DashboardOrigin(const std::string& http_listen,
                                           const std::string& host) {
  Result<Address> address = ParseAddress(http_listen, 0);
  if (!address || address->host.empty()) return std::nullopt;
  if (address->host == "::" || address->host == "0.0.0.0") address->host = host;
  if (IsLoopbackHost(address->host) && !IsLoopbackHost(host)) return std::nullopt;
  std::string origin = address->ToString();
  if (address->port == 80) origin.resize(origin.rfind(':'));  // Browsers leave it out.
  // It becomes part of a header.
  const bool is_plain = std::all_of(origin.begin(), origin.end(), [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           std::string_view(".-:[]").find(c) != std::string_view::npos;
  });
  if (!is_plain) return std::nullopt;
  return "http://" + absl::AsciiStrToLower(origin);
}

template <typename Response>
Result<Response> Dashboard::Ask(const v1::MetaserverInfo& member, v1::Method method,
                                const google::protobuf::MessageLite& request,
                                Duration patience) const {
  return parts_.channels->Get(ChooseAddress(member.address().frames()))
      ->Call<Response>(method, request, Deadline::After(patience));
}

template <typename Response>
Result<Response> Dashboard::AskLeader(v1::Method method,
                                      const google::protobuf::MessageLite& request) const {
  const v1::ListMetaserversResponse self = parts_.group->List();
  for (const v1::MetaserverInfo& member : self.members()) {
    if (member.server() != self.leader() || member.server() == self.server()) continue;
    return Ask<Response>(member, method, request, kLeaderPatience);
  }
  return Fail(ErrorCode::kNotLeader, "no other metaserver is the leader");
}

void Dashboard::AddMembers(v1::Overview& overview) {
  const v1::ListMetaserversResponse self = parts_.group->List();
  std::map<uint32_t, std::optional<std::string>> heard;
  std::set<uint32_t> listed;
  for (const v1::MetaserverInfo& member : overview.group().members()) {
    listed.insert(member.server());
    Result<v1::ListMetaserversResponse> answer = self;
    if (member.server() != self.server()) {
      if (overview.led() && !member.heard()) continue;
      answer = Ask<v1::ListMetaserversResponse>(member, v1::ADMIN_LIST_METASERVERS,
                                                v1::ListMetaserversRequest(), kMemberPatience);
    }
    if (!answer || answer->server() != member.server()) continue;
    heard[member.server()] =
        DashboardOrigin(answer->http_listen(), member.address().frames().host());
    answer->clear_members();
    *overview.add_members() = *std::move(answer);
  }
  for (v1::HealthItem& item : DiagnoseMetaserverGroup(overview)) {
    *overview.add_health() = std::move(item);
  }
  absl::MutexLock lock(&origins_mu_);
  heard.merge(origins_);
  std::erase_if(heard, [&](const auto& origin) { return !listed.contains(origin.first); });
  origins_ = std::move(heard);
}

std::set<std::string> Dashboard::Origins() const {
  std::set<std::string> origins;
  absl::MutexLock lock(&origins_mu_);
  for (const auto& [server, origin] : origins_) {
    if (origin) origins.insert(*origin);
  }
  return origins;
}

Result<v1::Overview> Dashboard::FetchOverview() {
  Result<v1::Overview> overview =
      AskLeader<v1::Overview>(v1::ADMIN_GET_OVERVIEW, v1::GetOverviewRequest());
  const bool leader_is_older = !overview && overview.error().code() == ErrorCode::kUnimplemented;
  if (leader_is_older) {
    return Fail(ErrorCode::kUnavailable,
                "the leader's release does not support the dashboard; upgrade it");
  }
  const auto leader_silence = std::chrono::milliseconds(parts_.group->List().leader_silent_ms());
  if (!overview && overview.error().code() == ErrorCode::kDeadlineExceeded &&
      leader_silence < kLeaderPatience / 2) {
    return Fail(ErrorCode::kUnavailable, "the leader is too busy to respond");
  }
  if (!overview || !overview->led()) overview = parts_.overviews->BuildOverview();
  RETURN_IF_ERROR(overview);
  LimitPaths(*overview->mutable_health(), parts_.paths_shown);
  if (parts_.paths_shown == 0) HideRoomPaths(*overview);
  AddMembers(*overview);
  for (const std::string& origin : Origins()) overview->add_dashboards(origin);
  overview->set_headline(HealthHeadline(overview->health()));
  for (const v1::HealthItem& item : overview->health()) {
    (*overview->mutable_advice())[item.code()] = HealthAdvice(item.code());
  }
  return overview;
}

void Dashboard::FetchHistory() {
  History& history = parts_.overviews->history();
  v1::GetHistoryRequest request;
  request.set_after(history.newest());
  const auto newer = AskLeader<v1::GetHistoryResponse>(v1::ADMIN_GET_HISTORY, request);
  if (newer) history.Merge(*newer);
}

void Dashboard::Tick() {
  if (parts_.state->Serves()) parts_.overviews->TakeSample();
  v1::Overview overview;
  *overview.mutable_group() = parts_.group->List();
  const auto known = [this] {
    absl::MutexLock lock(&origins_mu_);
    return std::ssize(origins_);
  };
  // At first it asks every second, so that a page survives its server from the start.
  const bool is_starting =
      ++ticks_ < kTicksPerExchange && known() < overview.group().members_size();
  if (ticks_ % kTicksPerExchange != 0 && !is_starting) return;
  FetchHistory();
  overview.set_led(parts_.state->Serves());
  AddMembers(overview);
}

Result<std::string> Dashboard::OverviewJson() {
  absl::MutexLock lock(&overview_mu_);
  if (overview_expires_.Passed()) {
    ASSIGN_OR_RETURN(const v1::Overview overview, FetchOverview());
    ASSIGN_OR_RETURN(overview_json_, JsonOf(overview));
    overview_expires_ = Deadline::After(kOverviewLife);
  }
  return overview_json_;
}

Result<std::string> Dashboard::HistoryJson(int64_t after) {
  FetchHistory();
  return JsonOf(parts_.overviews->history().After(after));
}

Result<std::string> Dashboard::EventsJson(int64_t after) const {
  v1::ListEventsResponse events;
  const auto add = [&](std::string_view, v1::EventRecord event) {
    event.clear_paths();  // Everybody who reaches the port may read the rest.
    *events.add_events() = std::move(event);
    return true;
  };
  RETURN_IF_ERROR(ScanRows<v1::EventRecord>(*parts_.state->View(), schema::kEventPrefix,
                                            schema::EventKey(static_cast<uint64_t>(after) + 1),
                                            add));
  return JsonOf(events);
}

HttpResponse Dashboard::JsonResponse(const HttpRequest& request,
                                     const Result<std::string>& json) const {
  HttpResponse response;
  if (json) {
    response = {.content_type = "application/json", .body = *json};
  } else {
    response = {.status = json.error().code() == ErrorCode::kInvalidArgument ? 400 : 503,
                .body = json.error().message() + "\n"};
  }
  const std::string origin = request.header("origin");
  if (Origins().contains(absl::StrReplaceAll(origin, {{"//localhost:", "//127.0.0.1:"}}))) {
    response.headers["Access-Control-Allow-Origin"] = origin;
  }
  return response;
}

HttpResponse Dashboard::AssetResponse(const std::string& name, std::string_view contents) {
  HttpResponse response{.content_type = ContentTypeOf(name), .body = std::string(contents)};
  // The manual is public, and a page whose own metaserver has failed loads it from another one.
  if (name.ends_with(".md")) response.headers["Access-Control-Allow-Origin"] = "*";
  if (!name.ends_with(".html")) return response;
  (void)OverviewJson();  // This learns the origins.
  std::set<std::string> sources = Origins();
  // A policy cannot name an IPv6 address.
  std::erase_if(sources, [](const std::string& origin) { return origin.starts_with("http://["); });
  response.headers["Content-Security-Policy"] = fmt::format(
      "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
      "connect-src 'self' {}; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
      "require-trusted-types-for 'script'",
      absl::StrJoin(sources, " "));
  response.headers["Referrer-Policy"] = "no-referrer";
  return response;
}

HttpRoutes Dashboard::Routes() {
  HttpRoutes routes = ProbeRoutes(MakeProbes());
  for (const auto& asset : DashboardAssets()) {
    routes[asset.first == "index.html" ? "/" : "/" + asset.first] =
        [this, asset](const HttpRequest&) { return AssetResponse(asset.first, asset.second); };
  }
  routes["/api/v1/overview"] = [this](const HttpRequest& request) {
    return JsonResponse(request, OverviewJson());
  };
  routes["/api/v1/history"] = [this](const HttpRequest& request) {
    return JsonResponse(request,
                        AfterOf(request).and_then([&](int64_t time) { return HistoryJson(time); }));
  };
  routes["/api/v1/events"] = [this](const HttpRequest& request) {
    return JsonResponse(request,
                        AfterOf(request).and_then([&](int64_t last) { return EventsJson(last); }));
  };
  return routes;
}

Status Dashboard::CheckReady() const {
  if (!parts_.state->IsBorn())
    return Status(ErrorCode::kUnavailable, "the cluster is not initialized");
  const v1::ListMetaserversResponse self = parts_.group->List();
  if (!self.trouble().empty()) return Status(ErrorCode::kUnavailable, self.trouble());
  if (HearsAnotherLeader(self) || parts_.state->Serves()) return OkStatus();
  return Status(ErrorCode::kUnavailable, "no leader is known");
}

Probes Dashboard::MakeProbes() {
  const auto collect = [this](Scrape& scrape) {
    scrape.Add(*parts_.calls);
    AddTaskMetrics(parts_.tasks->Describe(), parts_.tasks->clock().Now(), scrape);
    scrape.AddCounter("cairn_write_ranges_total",
                      "Byte-range leases granted to mounts that write to a file concurrently.",
                      static_cast<double>(parts_.leases->ranges_granted()));
    scrape.AddGauge("cairn_metadata_cache_bytes",
                    "Memory in the block cache and write buffers of the metadata store.",
                    static_cast<double>(DatabaseMemoryBytes()));
    Result<v1::Overview> overview = parts_.overviews->BuildOverview();
    if (!overview) return;
    // A follower that has a leader leaves the judgement of the group to it.
    if (!HearsAnotherLeader(overview->group())) AddMembers(*overview);
    if (parts_.paths_shown == 0) HideRoomPaths(*overview);
    AddMetaserverMetrics(*overview, scrape);
    const Result<v1::StateRecord> state = LoadState(*parts_.state->View());
    if (!state || !overview->led()) return;
    scrape.AddGauge("cairn_snapshots",
                    "Number of snapshots, including those being created or deleted.",
                    static_cast<double>(state->books().snapshot_count()));
  };
  return {collect, [this] { return CheckReady(); }};
}

}  // namespace cairn
