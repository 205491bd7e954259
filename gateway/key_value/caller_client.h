// CallerClient is the Client on which one call of the key-value service runs the library's code. It
// authorizes each request as the caller's, and names the call in each write for its receipt.
//
// Threads: its shard's executor.
#ifndef RINGLEADER_GATEWAY_KEY_VALUE_CALLER_CLIENT_H_
#define RINGLEADER_GATEWAY_KEY_VALUE_CALLER_CLIENT_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "access/call_guard.h"
#include "client/request_client.h"
#include "gateway/key_value/key_value_shard.h"

namespace ringleader::gateway {

class CallerClient final : public client::RequestClient,
                           public std::enable_shared_from_this<CallerClient> {
 public:
  // `guard` is null if the caller is trusted.
  CallerClient(KeyValueShard& shard, std::shared_ptr<access::CallGuard> guard)
      : shard_(shard), guard_(std::move(guard)) {}

  // Makes the call's writes apply once. `identity` is equal in all attempts of the call. The writes
  // of a batch are independent. Otherwise each write follows a failed one, and at most one applies.
  void NameCall(absl::string_view identity, uint32_t attempt, bool is_batch);
  // Returns a gRPC status. A call must pass it before it may learn anything.
  absl::Status Authenticate() const;
  // Checks a read that the shard makes for all its callers. Without `reveals`, an earlier verdict
  // stands while the access records stay the same.
  absl::Status AuthorizeSharedRead(const data::v1::Request& read, bool reveals);

  void Execute(data::v1::Request request, client::ResponseCallback done) override;
  void CallOnTable(absl::string_view method, const std::string& table, bool sets_expiry,
                   const google::protobuf::MessageLite& request,
                   Callback<coordinator::v1::TableResponse> done) override;
  std::shared_ptr<void> Retain() override { return shared_from_this(); }

  // Buckets and locks use none of these, which would block the worker.
  absl::StatusOr<std::unique_ptr<StreamReader>> OpenStream(absl::string_view,
                                                           const StreamOptions&) override {
    return WouldBlock();
  }
  absl::StatusOr<TableDescription> CreateTable(absl::string_view, const KeySchema&) override {
    return WouldBlock();
  }
  absl::StatusOr<TableDescription> CreateTableWithOptions(absl::string_view, const KeySchema&,
                                                          const TableOptions&) override {
    return WouldBlock();
  }
  absl::StatusOr<TableDescription> UpdateTable(absl::string_view, const TableUpdate&) override {
    return WouldBlock();
  }
  absl::StatusOr<TableDescription> DescribeTable(absl::string_view) override {
    return WouldBlock();
  }
  absl::Status DeleteTable(absl::string_view) override { return WouldBlock(); }
  absl::StatusOr<std::vector<std::string>> ListTables() override { return WouldBlock(); }
  CacheStatistics cache_statistics() const override { return {}; }

 private:
  struct NamedCall {
    uint64_t id_high = 0;
    uint64_t id_low = 0;
    uint32_t attempt = 0;  // 0: unknown
    bool is_batch = false;
    uint32_t writes = 0;
  };

  static absl::Status WouldBlock();
  void CheckMayWait() const override;
  std::optional<ReadResult> GetFromMemory(absl::string_view, const Item&,
                                          const ReadOptions&) override {
    return std::nullopt;
  }
  void NameWrite(data::v1::Request& write);
  // Returns the refusal, if there is one.
  std::optional<data::v1::Response> Authorize(data::v1::Request& request) const;
  absl::StatusOr<access::AuditEvent> AuthorizeTableChange(absl::string_view method,
                                                          const std::string& table,
                                                          bool sets_expiry) const;

  KeyValueShard& shard_;
  const std::shared_ptr<access::CallGuard> guard_;
  std::optional<NamedCall> call_;
  access::CallerPtr reader_;  // as of the last verdict of AuthorizeSharedRead
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_KEY_VALUE_CALLER_CLIENT_H_
