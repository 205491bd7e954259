#include "coordinator/service/node_copies.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "coordinator/metadata/former_addresses.h"
#include "coordinator/metadata/server_labels.h"
#include "ringleader/node/v1/contact.pb.h"

namespace ringleader::coordinator {
namespace {

constexpr absl::string_view kNodeIdentityMethod = "/ringleader.node.v1.Identity/Describe";
// A node that has moved waits this long if its former address drops packets.
constexpr Duration kNodeIdentityTimeout = std::chrono::seconds(1);

}  // namespace

void NodeCopies::Check(const v1::RegisterRequest& request, const Checked& done) {
  const Metadata& metadata = director_.store().metadata();
  const auto known = std::ranges::find_if(metadata.nodes(), [&](const auto& each) {
    return each.second.incarnation() == request.incarnation();
  });
  if (!director_.store().leads() || known == metadata.nodes().end()) return done(std::nullopt);
  const uint64_t id = known->first;
  const std::string address = known->second.node().address();
  const auto accept = [this, id, process = request.process(), done] {
    processes_[id] = process;
    done(std::nullopt);
  };
  // A clone of a whole machine advertises the address of its original.
  const auto seen = director_.observations().find(id);
  const bool replaces_process = processes_.contains(id) && processes_[id] != request.process() &&
                                seen != director_.observations().end() && !seen->second.hung_up;
  // If the coordinators have moved too, an original at that address belongs to another cluster.
  const bool is_ours = director_.store().is_settled() && !IsMarkedAsFormer(address);
  if (!is_ours || (address == request.address() && !replaces_process)) return accept();
  client_.Call(
      address, kNodeIdentityMethod, "",
      {.timeout = kNodeIdentityTimeout, .connection = "identity", .server_role = PeerRole::kNode},
      [accept, done, address, label = NodeLabel(metadata, id), incarnation = request.incarnation(),
       process = request.process()](const absl::StatusOr<std::string>& answer) {
        node::v1::IdentityResponse other;
        if (!answer.ok() || !other.ParseFromString(*answer) || other.incarnation() != incarnation ||
            other.process() == process) {
          return accept();
        }
        v1::RegisterResponse refusal;
        refusal.set_is_final(true);
        refusal.mutable_outcome()->set_error(v1::ERROR_CONFLICT);
        refusal.mutable_outcome()->set_message(
            absl::StrCat("the data directory is a copy of that of ", label, ", which runs at ",
                         address, ". ", kCopyAdvice));
        done(refusal);
      });
}

}  // namespace ringleader::coordinator
