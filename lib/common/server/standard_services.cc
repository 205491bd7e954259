// The messages of both services are small, so they are read and written by field number.
#include "common/server/standard_services.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/coding.h"
#include "common/env/open_files.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/descriptor.pb.h"
#include "google/protobuf/text_format.h"
#include "google/protobuf/unknown_field_set.h"

namespace ringleader {
namespace {

namespace pb = ::google::protobuf;

constexpr size_t kStandardRequestBytesMax = 4 << 10;
constexpr const char* kHealthDescriptor = R"(
  name: "grpc/health/v1/health.proto" package: "grpc.health.v1" syntax: "proto3"
  message_type { name: "HealthCheckRequest" field { name: "service" number: 1 type: TYPE_STRING } }
  message_type {
    name: "HealthCheckResponse"
    field { name: "status" number: 1 type: TYPE_ENUM type_name: "ServingStatus" }
    enum_type {
      name: "ServingStatus" value { name: "UNKNOWN" number: 0 }
      value { name: "SERVING" number: 1 } value { name: "NOT_SERVING" number: 2 }
    }
  }
  service {
    name: "Health"
    method { name: "Check" input_type: "HealthCheckRequest" output_type: "HealthCheckResponse" }
  })";
constexpr uint64_t kServing = 1;
constexpr uint64_t kNotServing = 2;

// Field numbers of grpc.reflection.v1.ServerReflectionRequest and ServerReflectionResponse.
constexpr int kFileByName = 3;
constexpr int kFileContainingSymbol = 4;
constexpr int kListServices = 7;
constexpr int kOriginalRequest = 2;
constexpr int kFilesResponse = 4;
constexpr int kServicesResponse = 6;
constexpr int kErrorResponse = 7;

std::string BytesField(uint64_t number, absl::string_view bytes) {
  std::string field;
  PutVarint(number << 3 | 2, field);
  PutLengthPrefixed(bytes, field);
  return field;
}

std::string NumberField(uint64_t number, uint64_t value) {
  std::string field;
  PutVarint(number << 3, field);
  PutVarint(value, field);
  return field;
}

std::optional<std::string> FindBytesField(const std::string& message, int number) {
  pb::UnknownFieldSet fields;
  if (!fields.ParseFromString(message)) return std::nullopt;
  for (int i = 0; i < fields.field_count(); ++i) {
    const pb::UnknownField& field = fields.field(i);
    if (field.number() == number && field.type() == pb::UnknownField::TYPE_LENGTH_DELIMITED) {
      return std::string(field.length_delimited());
    }
  }
  return std::nullopt;
}

std::string ReflectionError(absl::StatusCode code, absl::string_view message) {
  return BytesField(kErrorResponse,
                    NumberField(1, static_cast<uint64_t>(code)) + BytesField(2, message));
}

// Returns the file without its imports, which the caller asks for by name.
std::string ReflectionFile(const pb::FileDescriptor* file) {
  if (file == nullptr)
    return ReflectionError(absl::StatusCode::kNotFound, "no such file or symbol");
  pb::FileDescriptorProto described;
  file->CopyTo(&described);
  return BytesField(kFilesResponse, BytesField(1, described.SerializeAsString()));
}

// Hands each request of a call to a function.
class RequestsHandler : public CallHandler {
 public:
  RequestsHandler(std::shared_ptr<Call> call, bool is_unary,
                  std::function<void(const std::string&)> take)
      : call_(std::move(call)), is_unary_(is_unary), take_(std::move(take)) {}

  void OnMessage(std::string message) override {
    if (message.size() > kStandardRequestBytesMax) {
      return call_->Finish(absl::InvalidArgumentError(
          absl::StrCat("the request is longer than ", kStandardRequestBytesMax, " bytes")));
    }
    if (!std::exchange(has_request_, true) || !is_unary_) take_(message);
  }
  void OnPeerFinished() override {
    if (!is_unary_) return call_->Finish(absl::OkStatus());
    if (!has_request_) call_->Finish(absl::InvalidArgumentError("the call has no request"));
  }
  void OnEnd(const absl::Status& /*status*/) override {}

 private:
  const std::shared_ptr<Call> call_;
  const bool is_unary_;
  const std::function<void(const std::string&)> take_;
  bool has_request_ = false;
};

}  // namespace

StandardServices::StandardServices(AdminServer& admin, std::vector<std::string> services)
    : descriptors_(std::make_unique<pb::DescriptorPool>(pb::DescriptorPool::generated_pool())),
      services_(std::move(services)),
      admin_(&admin) {
  pb::FileDescriptorProto health;
  CHECK(pb::TextFormat::ParseFromString(kHealthDescriptor, &health));
  CHECK(descriptors_->BuildFile(health) != nullptr);
  services_.emplace_back("grpc.health.v1.Health");
  // Reflection cannot describe a service whose messages the program does not link.
  std::erase_if(services_, [this](const std::string& name) {
    return descriptors_->FindServiceByName(name) == nullptr;
  });
}

StandardServices::~StandardServices() = default;

void StandardServices::Stop() {
  MutexLock lock(mutex_);
  admin_ = nullptr;
}

absl::StatusOr<std::unique_ptr<CallHandler>> StandardServices::Accept(
    const IncomingCall& incoming) {
  const bool is_health = incoming.method == "/grpc.health.v1.Health/Check";
  if (!is_health &&
      incoming.method != "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo" &&
      incoming.method != "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo") {
    return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
  }
  return std::make_unique<RequestsHandler>(
      incoming.call, is_health,
      [this, is_health, call = incoming.call](const std::string& request) {
        is_health ? CheckHealth(request, call) : Reflect(request, call);
      });
}

ProcessProbes StandardServices::Probes() {
  return {.is_out_of_files = IsOutOfFiles,
          .read_metrics =
              [this](const ProcessProbes::TakeMetrics& take) {
                MutexLock lock(mutex_);
                admin_ == nullptr ? take("") : admin_->ReadMetrics(take);
              },
          .measure_processor = [meter = ProcessorMeter()]() mutable { return meter.Measure(); }};
}

void StandardServices::CheckHealth(const std::string& request, const std::shared_ptr<Call>& call) {
  const std::string service = FindBytesField(request, 1).value_or("");
  if (!service.empty() && std::ranges::find(services_, service) == services_.end()) {
    return call->Finish(absl::NotFoundError("this process has no such service"));
  }
  const auto answer = [call](bool is_ready) {
    call->Send(NumberField(1, is_ready ? kServing : kNotServing));
    call->Finish(absl::OkStatus());
  };
  MutexLock lock(mutex_);
  admin_ == nullptr ? answer(false) : admin_->CheckReady(answer);
}

void StandardServices::Reflect(const std::string& request, const std::shared_ptr<Call>& call) {
  constexpr uint64_t kUnreadBytesMax = 1 << 20;
  std::string answer;
  if (const auto name = FindBytesField(request, kFileByName)) {
    answer = ReflectionFile(descriptors_->FindFileByName(*name));
  } else if (const auto symbol = FindBytesField(request, kFileContainingSymbol)) {
    answer = ReflectionFile(descriptors_->FindFileContainingSymbol(*symbol));
  } else if (FindBytesField(request, kListServices).has_value()) {
    for (const std::string& service : services_)
      answer.append(BytesField(1, BytesField(1, service)));
    answer = BytesField(kServicesResponse, answer);
  } else {
    answer = ReflectionError(absl::StatusCode::kNotFound, "the services use no extensions");
  }
  if (call->queued_bytes() > kUnreadBytesMax ||
      !call->Send(BytesField(kOriginalRequest, request) + answer)) {
    call->Cancel();
  }
}

}  // namespace ringleader
