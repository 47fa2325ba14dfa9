#include "raft/appends_in_flight.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

raft::AppendRequest AppendOfEntries(uint64_t first, uint64_t last) {
  raft::AppendRequest request;
  request.previous_index = LogIndex(first - 1);
  for (uint64_t index = first; index <= last; ++index) {
    LogEntry& entry = request.entries.emplace_back();
    entry.index = LogIndex(index);
    entry.term = Term(index);
  }
  return request;
}

TEST(AppendsInFlightTest, AResendCarriesOnlyWhatIsNotInFlightInItsTerm) {
  AppendsInFlight appends;
  raft::AppendRequest request = AppendOfEntries(1, 3);
  const auto first = appends.Begin(Term(9), request);
  request = AppendOfEntries(2, 5);
  appends.Begin(Term(9), request);
  EXPECT_EQ(request.previous_index, LogIndex(3));
  EXPECT_EQ(request.previous_term, Term(3));
  EXPECT_EQ(request.entries.size(), 2U);

  const auto entries_sent_in = [&](Term term) {
    request = AppendOfEntries(1, 3);
    appends.Begin(term, request);
    return request.entries.size();
  };
  EXPECT_EQ(entries_sent_in(Term(9)), 0U);
  EXPECT_EQ(entries_sent_in(Term(10)), 3U);
  appends.End(first.value());
  EXPECT_EQ(entries_sent_in(Term(9)), 3U);
}

}  // namespace
}  // namespace cairn
