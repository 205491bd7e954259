#include "ctl/repair/bulk_writer.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "client/routing/incarnation.h"
#include "common/base/status.h"
#include "ctl/frame/cluster_facts.h"
#include "ctl/frame/interruption.h"
#include "ctl/frame/item_text.h"
#include "ctl/frame/progress_bar.h"
#include "ctl/transfer/patience.h"
#include "model/item_codec.h"

namespace ringleader::ctl {
namespace {

// A partition rewrites all results of a session with each log entry, so a session has few.
constexpr size_t kWritesPerSession = 64;
constexpr size_t kRoundSizeMin = 64;
constexpr size_t kRoundSizeMax = 4096;
constexpr size_t kSessionsPerRound = kRoundSizeMax / kWritesPerSession;
// These bound the memory of a round's responses and requests.
constexpr size_t kReadItemsMax = 512;
constexpr size_t kRoundRequestBytesMax = 8 << 20;
// An application's request waits behind at most one round.
constexpr Duration kRoundTimeWanted = std::chrono::milliseconds(50);
constexpr uint64_t kReportedFailuresMax = 20;
constexpr int kVersionConflictsMax = 200;
static_assert(kOutageMax < kOpenWriteLifetime);

size_t RoundSizeMaxOf(const BulkWrite& write) {
  size_t size = std::min(kRoundSizeMax, kRoundRequestBytesMax / write.request.ByteSizeLong());
  if (write.rate > 0) size = std::min<size_t>(size, write.rate / 10);
  return std::max<size_t>(size, 1);
}

// Keeps the first error that will not pass, or else the last one.
void KeepWorst(absl::Status status, absl::Status& worst) {
  if (!status.ok() && (worst.ok() || MayPass(worst))) worst = std::move(status);
}

}  // namespace

BulkWriter::BulkWriter(const Context& context, client::Connection& connection, BulkJournal& journal,
                       BulkWrite write)
    : context_(context),
      connection_(connection),
      journal_(journal),
      progress_(journal.progress()),
      write_(std::move(write)),
      sender_(context.credentials ? context.credentials().access_key_id : ""),
      pacer_(write_.rate, /*credit_s=*/0.1),
      round_size_max_(RoundSizeMaxOf(write_)),
      round_size_(std::min(kRoundSizeMin, round_size_max_)) {}

absl::Status BulkWriter::Run(records::ScratchFile& keys) {
  ProgressBar bar(progress_.matched << 10,
                  write_.request.has_update() ? "items updated" : "items deleted");
  for (uint64_t position = 0; progress_.offset < progress_.matched;) {
    if (progress_.round.empty()) {
      progress_.round.assign(std::min(round_size_, progress_.matched - progress_.offset),
                             kWriteUnsent);
    }
    targets_.assign(progress_.round.size(), {});
    for (Target& target : targets_) {
      ASSIGN_OR_RETURN(target.key, keys.Read(position));
    }
    const Instant began = SystemClock().Now();
    while (progress_.round.find_first_not_of(kWriteEnded) != std::string::npos) {
      RETURN_IF_ERROR(Interruption::Check());
      RETURN_IF_ERROR(journal_.Persist([this] { return SendWave(); }));
    }
    progress_.offset += std::exchange(progress_.round, {}).size();
    AdaptRound(WaiterElapsed(began, SystemClock().Now()));
    bar.Show(progress_.changed, progress_.ended() << 10);
    pacer_.Pay(static_cast<double>(targets_.size()));
  }
  return absl::OkStatus();
}

// Rounds take longer while the nodes have other work, and so become smaller. On a slow link or disk
// even the smallest is slow, which is no reason to keep it small.
void BulkWriter::AdaptRound(Duration elapsed) {
  fastest_round_ = std::min(fastest_round_, elapsed);
  const bool is_slow = elapsed > std::max(kRoundTimeWanted, 4 * fastest_round_);
  round_size_ = std::clamp(is_slow ? round_size_ * 2 / 3 : round_size_ * 3 / 2,
                           std::min(kRoundSizeMin, round_size_max_), round_size_max_);
}

std::vector<size_t> BulkWriter::OpenPlaces() const {
  std::vector<size_t> places;
  for (size_t place = 0; place < targets_.size(); ++place) {
    if (progress_.round[place] == kWriteOpen) places.push_back(place);
  }
  return places;
}

bool BulkWriter::MayBeForgotten() const {
  const std::chrono::seconds age(ClusterMicros(connection_) / 1'000'000 -
                                 static_cast<int64_t>(progress_.sent_s));
  return std::chrono::abs(age) >= kOpenWriteLifetime || progress_.sender != sender_;
}

void BulkWriter::GiveUpForgottenWrites() {
  if (!MayBeForgotten()) return;
  for (const size_t place : OpenPlaces()) {
    progress_.round[place] = kWriteEnded;
    ++progress_.unknown;
    ReportItem(place, "it may or may not have been changed, and is left as it is");
  }
}

absl::Status BulkWriter::BeginWave() {
  ++progress_.wave;
  progress_.sent_s = static_cast<uint64_t>(ClusterMicros(connection_) / 1'000'000);
  progress_.sender = sender_;
  std::ranges::replace(progress_.round, kWriteUnsent, kWriteOpen);
  absl::Status recorded = journal_.RecordWave();
  if (!recorded.ok()) std::ranges::replace(progress_.round, kWriteOpen, kWriteUnsent);
  return recorded;
}

absl::Status BulkWriter::TakeItem(const data::v1::Response& response, size_t place) {
  progress_.round[place] = kWriteUnsent;
  RETURN_IF_ERROR(client::StatusOfResponse(response));
  ASSIGN_OR_RETURN(const Item item, model::DecodeItem(response.item()));
  if (!response.found() || write_.condition->Judge(item) != Verdict::kHolds) {
    progress_.round[place] = kWriteEnded;
    ++progress_.skipped;
    return absl::OkStatus();
  }
  progress_.round[place] = kWriteOpen;
  targets_[place].version = response.item_version();
  if (write_.save_file != nullptr) targets_[place].line = write_.save_file->Add(item);
  return absl::OkStatus();
}

absl::Status BulkWriter::ReadItems() {
  const std::vector<size_t> places = OpenPlaces();
  absl::Status worst;
  for (size_t first = 0; first < places.size(); first += kReadItemsMax) {
    const auto some = absl::MakeConstSpan(places).subspan(first, kReadItemsMax);
    std::vector<data::v1::Request> gets(some.size());
    for (size_t i = 0; i < some.size(); ++i) {
      gets[i].set_table_id(write_.request.table_id());
      gets[i].mutable_get()->set_key(targets_[some[i]].key);
    }
    const std::vector<data::v1::Response> responses = connection_.ExecuteAndWait(std::move(gets));
    for (size_t i = 0; i < some.size(); ++i) KeepWorst(TakeItem(responses[i], some[i]), worst);
  }
  if (write_.save_file == nullptr) return worst;
  absl::Status synced = write_.save_file->Sync();
  if (synced.ok()) return worst;
  std::ranges::replace(progress_.round, kWriteOpen, kWriteUnsent);
  return synced;
}

data::v1::Request BulkWriter::RequestAt(size_t place, bool is_repeated) const {
  data::v1::Request request = write_.request;
  const Target& target = targets_[place];
  request.has_update() ? request.mutable_update()->set_key(target.key)
                       : request.mutable_delete_()->set_key(target.key);
  if (write_.condition != nullptr) {
    request.mutable_unchanged()->set_item_version(is_repeated ? client::kItemVersionMask
                                                              : target.version);
  }
  data::v1::WriteSession& session = *request.mutable_session();
  session.set_session(progress_.session * kSessionsPerRound + place / kWritesPerSession);
  session.set_lowest_outstanding(progress_.wave * kWritesPerSession);
  session.set_sequence(session.lowest_outstanding() + place % kWritesPerSession);
  session.set_sole_copy(!is_repeated);
  return request;
}

absl::Status BulkWriter::SendWave() {
  GiveUpForgottenWrites();
  const bool is_repeated = progress_.round.find(kWriteOpen) != std::string::npos;
  absl::Status worst;
  if (!is_repeated) RETURN_IF_ERROR(BeginWave());
  if (!is_repeated && write_.condition != nullptr) worst = ReadItems();
  const std::vector<size_t> places = OpenPlaces();
  std::vector<data::v1::Request> requests;
  requests.reserve(places.size());
  for (const size_t place : places) requests.push_back(RequestAt(place, is_repeated));
  // While this process was suspended, another may have finished the wave.
  if (requests.empty() || MayBeForgotten()) return worst;
  const std::vector<data::v1::Response> responses = connection_.ExecuteAndWait(std::move(requests));
  for (size_t i = 0; i < places.size(); ++i)
    KeepWorst(Take(responses[i], places[i], is_repeated), worst);
  return worst;
}

absl::Status BulkWriter::Take(const data::v1::Response& response, size_t place, bool is_repeated) {
  const data::v1::Error error = response.error();
  char& state = progress_.round[place];
  state = kWriteEnded;
  if (error == data::v1::ERROR_NONE) {
    ++progress_.changed;
    return absl::OkStatus();
  }
  if (error == data::v1::ERROR_UNKNOWN_OUTCOME && response.is_final()) {
    ++progress_.unknown;
    ReportItem(place, response.message());
    return absl::OkStatus();
  }
  absl::Status status;
  if (error == data::v1::ERROR_CONDITION_FAILED) {
    ++progress_.skipped;
  } else if (error == data::v1::ERROR_VALIDATION) {
    Refuse(place, response.message());
  } else if (error != data::v1::ERROR_ITEM_CHANGED) {
    // Only a conflict comes from an evaluation, which shows that no earlier copy was applied.
    const bool may_be_applied = is_repeated ? error != data::v1::ERROR_TRANSACTION_CONFLICT
                                            : error == data::v1::ERROR_UNKNOWN_OUTCOME;
    state = may_be_applied ? kWriteOpen : kWriteUnsent;
    status = client::StatusOfResponse(response);
  } else if (++targets_[place].conflicts < kVersionConflictsMax) {
    state = kWriteUnsent;
  } else {
    Refuse(place,
           "it is written too often to be saved first; change it with a statement of its own and "
           "RETURNING ALL OLD *");
  }
  if (state != kWriteOpen && write_.save_file != nullptr)
    write_.save_file->Withdraw(std::exchange(targets_[place].line, {}));
  return status;
}

void BulkWriter::Refuse(size_t place, absl::string_view cause) {
  if (++progress_.failed <= kReportedFailuresMax) ReportItem(place, cause);
}

void BulkWriter::ReportItem(size_t place, absl::string_view cause) const {
  const Item key = model::DecodeItem(targets_[place].key).value_or(Item());
  context_.Report("item", absl::StrCat(ItemText(key, false), ": ", cause));
}

}  // namespace ringleader::ctl
