#include "cli/diagnosis/report_text.h"

#include <algorithm>

#include "cli/files/owner_names.h"

namespace cairn {
namespace {

uint64_t RateIn(const v1::MountReport& report, uint64_t count) {
  return (1000 * count + report.interval_ms() - 1) / report.interval_ms();
}

std::string CacheHitText(const v1::RequestStats& stats) {
  const uint64_t lookups = stats.cache_hits() + stats.cache_misses();
  return lookups == 0 ? "-" : fmt::format("{} %", 100 * stats.cache_hits() / lookups);
}

std::string PercentileText(uint64_t microseconds) {
  return microseconds == 0 ? "-" : FormatMicroseconds(microseconds);
}

void PrintUnlessEmpty(const Table& table, const Console& console) {
  if (table.empty()) return;
  console.out << "\n";
  table.Print(console);
}

void PrintCallers(const v1::MountReport& report, bool by_process, int max_rows,
                  const Console& console) {
  std::vector<std::string> header{"USER", "OPS/S", "READ/S", "WRITE/S", "P50",
                                  "P99",  "HITS",  "DIRTY",  "RETRIES"};
  if (by_process) header.insert(header.begin(), {"PID", "PROGRAM"});
  Table table(std::move(header));
  for (const v1::CallerStats& caller : by_process ? report.processes() : report.users()) {
    if (max_rows-- == 0) break;
    const v1::RequestStats& stats = caller.stats();
    std::vector<std::string> row{OwnerName(caller.uid(), true),
                                 std::to_string(RateIn(report, stats.requests())),
                                 FormatBytes(RateIn(report, stats.read_bytes())),
                                 FormatBytes(RateIn(report, stats.written_bytes())),
                                 PercentileText(stats.p50_us()),
                                 PercentileText(stats.p99_us()),
                                 CacheHitText(stats),
                                 FormatBytes(caller.dirty_bytes()),
                                 std::to_string(stats.retries())};
    if (by_process) row.insert(row.begin(), {std::to_string(caller.pid()), caller.program()});
    table.Add(std::move(row));
  }
  PrintUnlessEmpty(table, console);
}

}  // namespace

void PrintReportSummary(const v1::MountReport& report, const Console& console) {
  const v1::RequestStats& total = report.total();
  console.out << fmt::format("{}: {} operations/s, {}/s read, {}/s written, {} dirty\n",
                             report.shows_all_users() ? "All users" : "Your processes",
                             RateIn(report, total.requests()),
                             FormatBytes(RateIn(report, total.read_bytes())),
                             FormatBytes(RateIn(report, total.written_bytes())),
                             FormatBytes(report.dirty_bytes()))
              << fmt::format(
                     "Cache hits: {}, retries: {}, write-back retries: {}, waiting calls: {}\n",
                     CacheHitText(total), total.retries(), report.write_back_retries(),
                     report.waiting_count());
}

void PrintRequestTables(const v1::MountReport& report, int max_rows, const Console& console) {
  Table table({"OPERATION", "OPS/S", "P50", "P90", "P99", "MAX", "HITS", "ERRORS", "RETRIES"});
  for (const v1::OperationStats& operation : report.operations()) {
    const v1::RequestStats& stats = operation.stats();
    table.Add({operation.operation(), std::to_string(RateIn(report, stats.requests())),
               PercentileText(stats.p50_us()), PercentileText(stats.p90_us()),
               PercentileText(stats.p99_us()), PercentileText(stats.max_us()), CacheHitText(stats),
               std::to_string(stats.errors()), std::to_string(stats.retries())});
  }
  PrintUnlessEmpty(table, console);
  if (report.shows_all_users()) PrintCallers(report, /*by_process=*/false, max_rows, console);
  PrintCallers(report, /*by_process=*/true, max_rows, console);
}

void PrintWaitingCalls(const v1::MountReport& report, int max_rows, const Console& console) {
  Table table({"WAITED", "PID", "PROGRAM", "USER", "OPERATION", "PATH", "WAITING FOR"});
  for (const v1::WaitingCall& call : report.waiting()) {
    if (max_rows-- == 0) break;
    table.Add({FormatMicroseconds(call.waited_us()), std::to_string(call.pid()), call.program(),
               OwnerName(call.uid(), true), call.operation(), call.path(), call.detail()});
  }
  PrintUnlessEmpty(table, console);
}

void PrintServerContacts(const v1::MountReport& report, const Console& console) {
  Table table({"SERVER", "ADDRESS", "ROUND TRIP", "SENT/S", "RECEIVED/S"});
  for (const v1::ServerContact& server : report.servers()) {
    const bool is_reachable = server.error().empty();
    const auto rate = [&](uint64_t bytes) {
      return bytes == 0 ? "-" : FormatBytes(RateIn(report, bytes));
    };
    table.Add({server.is_metaserver() ? "metaserver" : "chunkserver", server.address(),
               is_reachable ? PercentileText(server.round_trip_us()) : "unreachable",
               rate(server.sent_bytes()), rate(server.received_bytes())},
              is_reachable ? Colour::kNone : Colour::kBad);
  }
  PrintUnlessEmpty(table, console);
}

}  // namespace cairn
