#include "ctl/repair/bulk_writer.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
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
constexpr size_t kSavingRoundSizeMax = 512;
constexpr size_t kRoundRequestBytesMax = 8 << 20;
// An application's request waits behind at most one round.
constexpr Duration kRoundTimeWanted = std::chrono::milliseconds(50);
constexpr uint64_t kReportedFailuresMax = 20;
static_assert(kOutageMax < kOpenWriteLifetime);

size_t RoundSizeMaxOf(const data::v1::Request& write, bool saves, uint32_t rate) {
  size_t size = std::min(saves ? kSavingRoundSizeMax : kRoundSizeMax,
                         kRoundRequestBytesMax / write.ByteSizeLong());
  if (rate > 0) size = std::min<size_t>(size, rate / 10);
  return std::max<size_t>(size, 1);
}

}  // namespace

BulkWriter::BulkWriter(const Context& context, client::Connection& connection, BulkState& state,
                       data::v1::Request write, uint32_t rate)
    : context_(context),
      connection_(connection),
      state_(state),
      progress_(state.progress()),
      write_(std::move(write)),
      sender_(context.credentials ? context.credentials().access_key_id : ""),
      pacer_(rate, /*credit_s=*/0.1),
      round_size_max_(RoundSizeMaxOf(write_, !progress_.save_path.empty(), rate)),
      round_size_(std::min(kRoundSizeMin, round_size_max_)) {}

absl::Status BulkWriter::Run() {
  ProgressBar bar(progress_.matched << 10, write_.has_update() ? "items updated" : "items deleted");
  while (progress_.ended() < progress_.matched) {
    RETURN_IF_ERROR(Interruption::Check());
    ASSIGN_OR_RETURN(
        const std::vector<std::string> keys,
        state_.ReadKeys(progress_.round.empty() ? round_size_ : progress_.round.size()));
    progress_.round.resize(keys.size(), kWriteUnsent);
    const Instant began = SystemClock().Now();
    RETURN_IF_ERROR(Insist([&] { return SendWave(keys); }));
    if (progress_.round.find(kWriteUnsent) != std::string::npos) continue;
    state_.EndRound(keys);
    AdaptRound(WaiterElapsed(began, SystemClock().Now()));
    bar.Show(progress_.changed, progress_.ended() << 10);
    pacer_.Pay(static_cast<double>(keys.size()));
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

void BulkWriter::GiveUpForgottenWrites(const std::vector<std::string>& keys) {
  const std::chrono::seconds age(ClusterMicros(connection_) / 1'000'000 -
                                 static_cast<int64_t>(progress_.sent_s));
  if (std::chrono::abs(age) < kOpenWriteLifetime && progress_.sender == sender_) return;
  for (size_t place = 0; place < keys.size(); ++place) {
    if (progress_.round[place] != kWriteOpen) continue;
    progress_.round[place] = kWriteEnded;
    ++progress_.unknown;
    ReportItem(keys[place], "it may or may not have been changed, and is left as it is");
  }
}

absl::Status BulkWriter::BeginWave() {
  ++progress_.wave;
  progress_.sent_s = static_cast<uint64_t>(ClusterMicros(connection_) / 1'000'000);
  progress_.sender = sender_;
  const std::string unsent = progress_.round;
  std::ranges::replace(progress_.round, kWriteUnsent, kWriteOpen);
  absl::Status saved = state_.Save();
  if (!saved.ok()) progress_.round = unsent;
  return saved;
}

data::v1::Request BulkWriter::RequestAt(size_t place, const std::string& key,
                                        bool is_repeated) const {
  data::v1::Request request = write_;
  request.has_update() ? request.mutable_update()->set_key(key)
                       : request.mutable_delete_()->set_key(key);
  data::v1::WriteSession& session = *request.mutable_session();
  session.set_session(progress_.session * kSessionsPerRound + place / kWritesPerSession);
  session.set_lowest_outstanding(progress_.wave * kWritesPerSession);
  session.set_sequence(session.lowest_outstanding() + place % kWritesPerSession);
  session.set_sole_copy(!is_repeated);
  return request;
}

absl::Status BulkWriter::SendWave(const std::vector<std::string>& keys) {
  GiveUpForgottenWrites(keys);
  const bool is_repeated = progress_.round.find(kWriteOpen) != std::string::npos;
  if (!is_repeated) RETURN_IF_ERROR(BeginWave());
  std::vector<size_t> places;
  std::vector<data::v1::Request> requests;
  for (size_t place = 0; place < keys.size(); ++place) {
    if (progress_.round[place] != kWriteOpen) continue;
    places.push_back(place);
    requests.push_back(RequestAt(place, keys[place], is_repeated));
  }
  if (requests.empty()) return absl::OkStatus();
  const std::vector<data::v1::Response> responses = connection_.ExecuteAndWait(std::move(requests));
  absl::Status worst;
  for (size_t i = 0; i < places.size(); ++i) {
    absl::Status taken =
        Take(responses[i], keys[places[i]], is_repeated, progress_.round[places[i]]);
    if (!taken.ok() && (worst.ok() || MayPass(worst))) worst = std::move(taken);
  }
  if (MayPass(worst) && KindOf(worst) != ErrorKind::kTransactionConflict &&
      !std::exchange(has_waited_, true))
    context_.Warn(absl::StrCat("writes are failing, and are repeated: ", worst.message()));
  return worst;
}

absl::Status BulkWriter::Take(const data::v1::Response& response, const std::string& key,
                              bool is_repeated, char& state) {
  const data::v1::Error error = response.error();
  if (error == data::v1::ERROR_NONE) {
    if (!progress_.save_path.empty()) {
      ASSIGN_OR_RETURN(const Item old, model::DecodeItem(response.item()));
      state_.AddOldItem(ItemText(old, /*is_dynamodb_json=*/true));
    }
    ++progress_.changed;
  } else if (error == data::v1::ERROR_CONDITION_FAILED) {
    ++progress_.skipped;
  } else if (error == data::v1::ERROR_VALIDATION) {
    if (++progress_.failed <= kReportedFailuresMax) ReportItem(key, response.message());
  } else if (error == data::v1::ERROR_UNKNOWN_OUTCOME && response.is_final()) {
    ++progress_.unknown;
    ReportItem(key, response.message());
  } else {
    // Only a conflict comes from an evaluation, which shows that no earlier copy was applied.
    const bool may_be_applied = is_repeated ? error != data::v1::ERROR_TRANSACTION_CONFLICT
                                            : error == data::v1::ERROR_UNKNOWN_OUTCOME;
    if (!may_be_applied) state = kWriteUnsent;
    return client::StatusOfResponse(response);
  }
  state = kWriteEnded;
  return absl::OkStatus();
}

void BulkWriter::ReportItem(const std::string& key, absl::string_view cause) const {
  context_.Report(
      "item", absl::StrCat(ItemText(model::DecodeItem(key).value_or(Item()), false), ": ", cause));
}

}  // namespace ringleader::ctl
