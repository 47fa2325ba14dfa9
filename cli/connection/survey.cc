#include "cli/connection/survey.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <map>
#include <set>
#include <thread>

#include "absl/strings/match.h"
#include "absl/synchronization/mutex.h"
#include "cli/connection/admin_client.h"
#include "common/backoff.h"
#include "common/retry.h"
#include "rpc/leader_finder.h"
#include "rpc/refusal_log.h"

namespace cairn {

namespace {
// The answers of a survey under way. The threads that ask are its own.
class Asking {
 public:
  Asking(AdminClient& client, const Question& question, Deadline deadline)
      : client_(client), question_(question), deadline_(deadline) {}
  ~Asking() { Join(); }

  void Ask(const Address& address) {
    GrpcChannel& channel = client_.ChannelTo(address);
    threads_.emplace_back([this, &channel, address] {
      MemberAnswer answer = AskOne(channel, address);
      absl::MutexLock lock(&mu_);
      answers_.push_back(std::move(answer));
    });
  }
  // The next answer that came in; nothing once all are there.
  const MemberAnswer* Next() {
    if (seen_ == threads_.size()) return nullptr;
    absl::MutexLock lock(&mu_);
    const auto more = [this] {
      mu_.AssertReaderHeld();
      return answers_.size() > seen_;
    };
    mu_.Await(absl::Condition(&more));  // each call ends by the deadline
    return &answers_[seen_++];
  }
  Survey Finish() {
    Join();
    absl::MutexLock lock(&mu_);
    return {std::make_move_iterator(answers_.begin()), std::make_move_iterator(answers_.end())};
  }

 private:
  MemberAnswer AskOne(GrpcChannel& channel, const Address& address) const {
    MemberAnswer answer;
    answer.address = address;
    answer.status = channel.Call("/cairn.v1.Admin/ListMetaservers", v1::ListMetaserversRequest(),
                                 answer.says, deadline_);
    if (question_.method.empty() || !answer.Answers()) {
      const bool old = answer.status.code() == ErrorCode::kUnimplemented;
      answer.answered = old ? OkStatus() : answer.status;
      return answer;
    }
    answer.answer.reset(question_.response->New());
    answer.answered = channel.Call("/cairn.v1.Admin/" + question_.method, *question_.request,
                                   *answer.answer, deadline_);
    if (!answer.answered.ok()) answer.answer = nullptr;
    return answer;
  }
  void Join() {
    for (std::thread& thread : threads_) thread.join();
    threads_.clear();
  }

  AdminClient& client_;
  const Question& question_;
  const Deadline deadline_;
  size_t seen_ = 0;
  std::vector<std::thread> threads_;
  absl::Mutex mu_;
  std::deque<MemberAnswer> answers_ ABSL_GUARDED_BY(mu_);  // in the order they came
};

bool CountsMore(const MemberAnswer& a, const MemberAnswer& b) {
  if (a.Leads() != b.Leads()) return a.Leads();
  if (a.Leads() && a.says.term() != b.says.term()) return a.says.term() > b.says.term();
  return a.says.applied_index() > b.says.applied_index();
}
}  // namespace

bool MemberAnswer::Answers() const {
  return !IsUnreachable(status.code()) && !IsHandshakeRefusal(status.code());
}

bool MemberAnswer::Leads() const {
  return status.code() == ErrorCode::kUnimplemented || (status.ok() && says.role() == "leader");
}

Survey TakeSurvey(AdminClient& client, const Question& question, Deadline deadline) {
  Asking asking(client, question, deadline);
  LeaderFinder finder(client.configured(), LeaderFinder::Port::kGrpc);
  LeaderFinder::Round round;
  // A survey reports on every metaserver, so it asks each one as soon as it is known.
  const auto ask_the_rest = [&] {
    while (const std::optional<Address> next = finder.Next(round, SystemClock().Now())) {
      if (round.asked.size() == LeaderFinder::kMaxLearned) return;
      round.asked.push_back(*next);
      asking.Ask(*next);
    }
  };
  ask_the_rest();
  while (const MemberAnswer* answer = asking.Next()) {
    for (const v1::MetaserverInfo& info : answer->says.members()) {
      finder.Learn(ServerId(info.server()), info.address());
    }
    ask_the_rest();
  }
  return asking.Finish();
}

const MemberAnswer* BestOf(const Survey& survey) {
  const MemberAnswer* best = nullptr;
  for (const MemberAnswer& answer : survey) {
    // Another one's answer may be of more use.
    if (!answer.Answers() || IsTransient(answer.answered.code())) continue;
    if (best == nullptr || CountsMore(answer, *best)) best = &answer;
  }
  return best;
}

std::string WhySilent(const Status& status) {
  if (status.code() == ErrorCode::kDeadlineExceeded) {
    return "timed out; is the host up, and the port open in its firewall?";
  }
  // gRPC tells these causes only in the text of its error.
  const auto says = [&](const char* text) { return absl::StrContains(status.message(), text); };
  if (says("Connection refused")) return "connection refused; is cairn-metaserver running there?";
  if (says("DNS resolution failed")) return "the name does not resolve; check DNS or /etc/hosts";
  if (says("No route to host") || says("Network is unreachable")) return "no route to the host";
  return status.ToString();
}

bool NobodyListens(const Survey& survey) {
  return std::all_of(survey.begin(), survey.end(), [](const MemberAnswer& answer) {
    return absl::StrContains(answer.status.message(), "Connection refused");
  });
}

Status NobodyAnswers(const Survey& survey) {
  // A minority that refuses is not why the cluster does not answer.
  size_t refusals = 0;
  for (const MemberAnswer& answer : survey) {
    if (!IsHandshakeRefusal(answer.status.code())) continue;
    if (2 * ++refusals >= survey.size()) return answer.status;
  }
  std::map<std::string, std::set<std::string>> addresses_by_cause;
  for (const MemberAnswer& answer : survey) {
    const std::string cause = WhySilent(answer.status.ok() ? answer.answered : answer.status);
    addresses_by_cause[cause].insert(answer.address.ToString());
  }
  std::string silent;
  for (const auto& [cause, addresses] : addresses_by_cause) {
    silent += silent.empty() ? "" : "; ";
    silent += fmt::format("{} ({})", fmt::join(addresses, ", "), cause);
  }
  return Status::Error(ErrorCode::kUnavailable, "no metaserver is reachable: {}", silent);
}

Result<Answers> AskBest(AdminClient& client, const Question& question, Deadline deadline) {
  const bool is_hasty = deadline.Left() <= kSurveyTime;
  Answers answers{TakeSurvey(client, question, deadline)};
  const auto timed_out = [](const MemberAnswer& answer) {
    return answer.answered.code() == ErrorCode::kDeadlineExceeded;
  };
  // If nobody is in time, the cause may be this host, its link, or the load.
  if (is_hasty && BestOf(answers.survey) == nullptr &&
      std::ranges::any_of(answers.survey, timed_out))
    answers.survey = TakeSurvey(client, question, Deadline::After(kPatientSurveyTime));
  const MemberAnswer* best = BestOf(answers.survey);
  if (best == nullptr) return Fail(client.ExplainSilence(answers.survey));
  RETURN_IF_ERROR(best->answered);
  answers.best_at = static_cast<size_t>(best - answers.survey.data());
  return answers;
}

}  // namespace cairn
