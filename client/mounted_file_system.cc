#include "client/mounted_file_system.h"

#include <unistd.h>

#include <utility>

#include "client/mount.h"
#include "client/token_renewal.h"
#include "common/hash.h"
#include "common/logging.h"

namespace cairn {

namespace client {

namespace {

constexpr Duration kTokenPatience = std::chrono::seconds(10);
constexpr Duration kAccessTimePatience = std::chrono::seconds(2);
constexpr int kThreads = 4;  // commits and retries: many small files are flushed side by side

std::string HostName() {
  char name[256] = {};
  return gethostname(name, sizeof(name) - 1) == 0 ? name : "unknown";
}

ChannelOptions ChannelOptionsFor(const MountOptions& options, ConnectTroubles& troubles) {
  ChannelOptions channel;
  channel.hello.set_role(v1::ROLE_CLIENT);
  channel.hello.set_min_version(1);
  channel.hello.set_max_version(1);
  channel.hello.set_cluster_id(options.cluster_id);
  channel.tls = options.tls;
  channel.on_connect = [&troubles](const Address& address, const Status& outcome, BootTime began) {
    troubles.Note(address, outcome, began);
  };
  return channel;
}

SessionOptions SessionOptionsFor(const MountOptions& options, NearFull* near_full,
                                 LeaseBook* leases, const ConnectTroubles* troubles) {
  SessionOptions session;
  session.troubles = troubles;
  session.tls = options.tls.get();
  session.leases = options.leases ? leases : nullptr;
  session.near_full = near_full;
  session.client_id = options.client_id;
  session.host = HostName();
  session.mount_point = options.mount_point;
  return session;
}

WriteBehindOptions WriteOptionsFor(const MountOptions& options) {
  return {options.write_behind_file_bytes, options.write_behind_bytes, options.timeout};
}

AccessTimeRule RuleFor(const MountOptions& options) {
  return options.read_only ? AccessTimeRule::kNever : options.access_times;
}

ReaderOptions ReaderOptionsFor(const MountOptions& options) {
  ReaderOptions reader;
  reader.ahead_bytes = options.read_ahead_bytes;
  reader.timeout = options.timeout;
  return reader;
}

}  // namespace

Mount::Mount(MountOptions options)
    : options_(std::move(options)),
      channels_(
          std::make_unique<ChannelPool>(ChannelOptionsFor(options_, troubles_), "client-rpc")),
      listening_(
          std::make_unique<ChannelPool>(ChannelOptionsFor(options_, troubles_), "client-news")),
      link_(channels_.get(), options_.metaservers),
      session_(&link_, SessionOptionsFor(options_, &near_full_, &leases_, &troubles_)),
      metadata_(&link_, &session_, options_.timeout, options_.leases ? &leases_ : nullptr),
      map_(&metadata_, options_.allow_unix),
      executor_("client-flush", kThreads),
      local_(options_.allow_unix && options_.local_reads, clock_),
      chunks_(channels_.get(), &map_, &metadata_, &executor_, &near_full_, &local_),
      table_(&session_, options_.leases ? &leases_ : nullptr),
      access_times_(RuleFor(options_), &link_, &session_, options_.leases ? &leases_ : nullptr,
                    &table_, &executor_),
      writes_(WriteOptionsFor(options_), &chunks_, &metadata_, &table_, &executor_, &access_times_),
      reader_(ReaderOptionsFor(options_), &chunks_),
      ranges_(&chunks_, &metadata_, &writes_, options_.timeout),
      recalls_(&leases_, &table_, &writes_, &kernel_),
      listener_(listening_.get(), &link_, &session_, &leases_, &near_full_,
                {[this](const v1::Recall& recall) { recalls_.Take(recall, listener_); },
                 [this](const std::vector<uint64_t>& sequences) { locks_.OnDecided(sequences); },
                 [this] { recalls_.OutdateAllPages(); }}) {
  troubles_.OnChange([this] { session_.CheckSoon(); });
}

Status Mount::Start() {
  RETURN_IF_ERROR(session_.Start(Deadline::After(options_.timeout)));
  if (const auto rule = session_.export_rule(); rule && rule->read_only()) access_times_.Disable();
  executor_.RunAfter(options_.token_renewal, [this] { KeepTokens(); });
  executor_.RunAfter(LocalReads::kLookEvery, [this] { LetGoOfUnused(); });
  if (options_.cluster_id.empty() && !session_.cluster_id().empty()) {
    // From now on, channels refuse servers of another cluster.
    v1::Hello hello = ChannelOptionsFor(options_, troubles_).hello;
    hello.set_cluster_id(session_.cluster_id());
    channels_->SetHello(hello);
    listening_->SetHello(hello);
  }
  if (options_.leases) listener_.Start();
  return OkStatus();
}

void Mount::KeepTokens() {
  RenewAllTokens(metadata_, table_.All(), std::min(options_.timeout, kTokenPatience));
  executor_.RunAfter(options_.token_renewal, [this] { KeepTokens(); });
}

void Mount::LetGoOfUnused() {
  local_.DropStale();
  table_.EndRestsWithoutLease();
  executor_.RunAfter(LocalReads::kLookEvery, [this] { LetGoOfUnused(); });
}

Mount::~Mount() {
  Status flushed = FlushAll(Deadline::After(options_.timeout));
  if (!flushed.ok()) LOG_ERROR("unmounted with unwritten data cause=\"{}\"", flushed);
  access_times_.TellAll(Deadline::After(std::min(options_.timeout, kAccessTimePatience)));
  locks_.EndWaits();
  session_.Stop(Deadline::After(std::min<Duration>(options_.timeout, std::chrono::seconds(5))));
  listener_.Stop();
  recalls_.Stop();
  executor_.Stop();
  // Callbacks reach into the other parts: none runs after this.
  listening_.reset();
  channels_.reset();
}

}  // namespace client

Result<std::unique_ptr<MountedFileSystem>> MountedFileSystem::Mount(MountOptions options) {
  if (options.metaservers.empty()) {
    return Fail(ErrorCode::kInvalidArgument, "no metaserver is named");
  }
  if (options.client_id.empty()) options.client_id = RandomHex(16);
  auto mount = std::make_unique<client::Mount>(std::move(options));
  RETURN_IF_ERROR(mount->Start());
  return std::unique_ptr<MountedFileSystem>(std::move(mount));
}

}  // namespace cairn
