// BucketSender takes the native requests of buckets and locks to the cluster. A Connection sends
// them itself, and a gateway sends them as part of one client's call (gateway/key_value/).
#ifndef RINGLEADER_CLIENT_CALLS_BUCKET_SENDER_H_
#define RINGLEADER_CLIENT_CALLS_BUCKET_SENDER_H_

#include <string>

#include "client/routing/request_sender.h"
#include "ringleader/client.h"

namespace ringleader::client {

class CachedReads;

class BucketSender {
 public:
  virtual ~BucketSender() = default;

  // Calls `done` once. The response to a get has its table's incarnation.
  virtual void Execute(data::v1::Request request, ResponseCallback done) = 0;
  // Returns the cache that Execute passes by, or null. A gateway's cache is part of its Execute.
  virtual CachedReads* cached_reads() { return nullptr; }
  // Calls DescribeTable, CreateTable or UpdateTable of the metadata leader. A new table has an
  // expiry attribute if `sets_expiry` is true. Only the executor may call it.
  virtual void CallOnTable(absl::string_view method, const std::string& table, bool sets_expiry,
                           const google::protobuf::MessageLite& request,
                           Callback<coordinator::v1::TableResponse> done) = 0;
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CALLS_BUCKET_SENDER_H_
