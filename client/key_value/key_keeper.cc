#include "client/key_value/key_keeper.h"

#include <utility>

#include "client/calls/client_request.h"
#include "client/calls/errors.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/opened_table.h"
#include "client/table/error_hints.h"
#include "model/kept_key.h"

namespace ringleader {
namespace key_value {
namespace {

constexpr const char* kIsOwner = "#kept.#owner = :owner";

WriteOptions RequireOwner(uint64_t owner) {
  return {.condition = kIsOwner,
          .names = {{"#kept", model::kKeptAttribute}, {"#owner", model::kKeptOwner}},
          .values = *Attributes{{":owner", owner}}.item()};
}

// The nodes would never delete a key that this refuses.
absl::Status CheckKeptValue(const OpenedTable& bucket, const KeptValue& kept) {
  RETURN_IF_ERROR(CheckBucketValue(kept.value, {}));
  if (kept.term < model::kKeptTermMin || kept.term > model::kKeptTermMax)
    return InvalidForBucket("the term must be between 3 seconds and an hour");
  const client::ClusterMap& map = bucket.runtime().router().map();
  const client::MapTable* const table = map.FindTable(bucket.name());
  if (table == nullptr) return absl::OkStatus();
  if (table->description.schema().replication().id() != 0)
    return InvalidForBucket("a global table cannot hold kept keys; use another bucket");
  if (!table->schema.expiry_attribute.empty()) return absl::OkStatus();
  return InvalidForBucket("a kept key needs the table's expiry; run `ringctl table update ",
                          bucket.name(), " --expiry expires`");
}

Callback<WriteResult> ReportKeptWrite(const OpenedTable& bucket, absl::string_view key,
                                      absl::AnyInvocable<void(absl::Status)> done) {
  return [bucket, name = std::string(key),
          reply = std::move(done)](const absl::StatusOr<WriteResult>& result) mutable {
    absl::Status status = result.status();
    if (KindOf(status) == ErrorKind::kConditionFailed)
      status =
          client::WithErrorMessage(status, "the key " + name + " is not this owner's any more");
    reply(ForKey(bucket, name, status));
  };
}

}  // namespace

void PutKeptKey(const OpenedTable& bucket, const KeptValue& kept, bool is_renewal,
                absl::AnyInvocable<void(absl::Status)> done) {
  if (const absl::Status valid = CheckKeptValue(bucket, kept); !valid.ok())
    return done(InBucket(bucket, valid));
  const Clock& clock = bucket.runtime().clock();
  Item item = BucketItem(bucket, kept.key, kept.value, {}, clock);
  const Attributes record = {{model::kKeptOwner, kept.owner},
                             {model::kKeptTerm, kept.term.count()},
                             {model::kKeptRenewal, clock.WallMicros()}};
  item.Set(model::kKeptAttribute, AttributeValue::FromMap(*record.item()));
  WriteOptions options;
  if (is_renewal) {
    options = RequireOwner(kept.owner);
    const WriteOptions absent = RequireVersion(ReadVersion(), clock);
    absl::StrAppend(&options.condition, " OR ", absent.condition);
    options.names.insert(options.names.end(), absent.names.begin(), absent.names.end());
    for (const auto& [placeholder, value] : absent.values) options.values.Set(placeholder, value);
  }
  bucket.Write(client::PutRequest(bucket.name(), item, options))
      .OnReady(ReportKeptWrite(bucket, kept.key, std::move(done)));
}

void DeleteKeptKey(const OpenedTable& bucket, absl::string_view key, uint64_t owner,
                   std::chrono::milliseconds timeout, absl::AnyInvocable<void(absl::Status)> done) {
  WriteOptions options = RequireOwner(owner);
  options.timeout = timeout;
  bucket.Write(client::DeleteRequest(bucket.name(), BucketItem(bucket, key), options))
      .OnReady(ReportKeptWrite(bucket, key, std::move(done)));
}

KeyKeeper::KeyKeeper(OpenedTable bucket, absl::string_view key, absl::string_view value,
                     KeepOptions options)
    : bucket_(std::move(bucket)),
      runtime_(bucket_.runtime().shared_from_this()),
      on_lost_(std::make_shared<Mailbox>(*runtime_, ErrorsTo(std::move(options.on_lost)))),
      kept_{.key = std::string(key), .value = std::string(value), .term = options.term} {}

Future<absl::StatusOr<KeptKey>> KeyKeeper::Start() {
  return Future<absl::StatusOr<KeptKey>>::Start([this](auto done) {
    if (!runtime_->Post([self = shared_from_this(), done] { self->Begin(done); }))
      done(Runtime::ClosedError());
  });
}

// After an unknown outcome, the key may exist for one term.
void KeyKeeper::Begin(Callback<KeptKey> done) {
  kept_.owner = runtime_->NewId();
  is_renewing_ = true;
  runtime_->AddCloser(kept_.owner, [self = shared_from_this()] {
    self->End(Runtime::kCleanUpMax, [](const absl::Status&) {});
  });
  PutKeptKey(bucket_, kept_, /*is_renewal=*/false,
             [self = shared_from_this(), sent = runtime_->clock().Now(),
              reply = std::move(done)](const absl::Status& status) mutable {
               if (!status.ok()) {
                 self->has_ended_ = true;
                 self->runtime_->RemoveCloser(self->kept_.owner);
               }
               self->Renewed(status, sent);
               status.ok() ? reply(KeptKey(self)) : reply(status);
             });
}

void KeyKeeper::RenewAfter(Duration pause) {
  runtime_->executor().PostAfter(pause, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr || self->has_ended_) return;
    self->is_renewing_ = true;
    PutKeptKey(self->bucket_, self->kept_, /*is_renewal=*/true,
               [self, sent = self->runtime_->clock().Now()](const absl::Status& status) {
                 self->Renewed(status, sent);
               });
  });
}

void KeyKeeper::Renewed(const absl::Status& status, const Instant& sent) {
  is_renewing_ = false;
  if (after_renewal_) std::exchange(after_renewal_, nullptr)();
  if (has_ended_) return;
  if (status.ok()) {
    backoff_.Reset();
    return RenewAfter(kept_.term / 3 - HolderElapsed(sent, runtime_->clock().Now()));
  }
  const absl::Status error = runtime_->Explain(status);
  const ErrorKind kind = KindOf(error);
  if (client::IsTransient(error) || kind == ErrorKind::kUnknownOutcome ||
      kind == ErrorKind::kTransactionConflict)
    return RenewAfter(backoff_.Next());
  has_ended_ = true;
  runtime_->RemoveCloser(kept_.owner);
  on_lost_->Offer(error);
}

void KeyKeeper::End(std::chrono::milliseconds timeout,
                    absl::AnyInvocable<void(absl::Status)> done) {
  if (std::exchange(has_ended_, true))
    return done(InBucket(bucket_, MakeError(ErrorKind::kConditionFailed, "the key was lost")));
  runtime_->RemoveCloser(kept_.owner);
  // In an outage, the renewal may last longer than the caller waits.
  const auto reply = std::make_shared<decltype(done)>(std::move(done));
  const auto finish = [reply](const absl::Status& status) {
    if (*reply) std::exchange(*reply, nullptr)(status);
  };
  Task remove = [this, timeout, finish, keeps_open = runtime_->KeepOpen()] {
    DeleteKeptKey(bucket_, kept_.key, kept_.owner, timeout,
                  [finish, keeps_open](const absl::Status& status) { finish(status); });
  };
  if (!is_renewing_) return remove();
  after_renewal_ = std::move(remove);
  if (timeout.count() == 0) return;
  runtime_->executor().PostAfter(timeout, [finish] {
    finish(MakeError(ErrorKind::kUnknownOutcome, "the cluster has not answered in time"));
  });
}

Future<absl::Status> KeyKeeper::Release(std::chrono::milliseconds timeout) {
  if (runtime_->IsForked()) return Future<absl::Status>::Ready(Runtime::ClosedError());
  on_lost_->Close();
  return Future<absl::Status>::Start([&](auto done) {
    const bool is_posted =
        !is_released_.exchange(true) &&
        runtime_->Post([self = shared_from_this(), timeout, done] { self->End(timeout, done); });
    if (!is_posted) done(MakeError(ErrorKind::kConditionFailed, "the key was released before"));
  });
}

}  // namespace key_value

absl::StatusOr<KeptKey> BucketHandle::Keep(absl::string_view key, absl::string_view value,
                                           KeepOptions options) const {
  return runtime_->Wait(KeepAsync(key, value, std::move(options)));
}

Future<absl::StatusOr<KeptKey>> BucketHandle::KeepAsync(absl::string_view key,
                                                        absl::string_view value,
                                                        KeepOptions options) const {
  return std::make_shared<key_value::KeyKeeper>(*opened_, key, value, std::move(options))->Start();
}

KeptKey& KeptKey::operator=(KeptKey&& other) noexcept {
  KeptKey replaced(std::move(other));
  keeper_.swap(replaced.keeper_);
  return *this;
}

KeptKey::~KeptKey() {
  if (keeper_ == nullptr) return;
  Future<absl::Status> released = keeper_->Release(key_value::Runtime::kCleanUpMax);
  if (!keeper_->runtime().IsOnExecutor())
    keeper_->runtime().Wait(std::move(released)).IgnoreError();
}

absl::Status KeptKey::Release() { return keeper_->runtime().Wait(ReleaseAsync()); }

Future<absl::Status> KeptKey::ReleaseAsync() { return keeper_->Release({}); }

}  // namespace ringleader
