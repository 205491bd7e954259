// Calls S3Bucket for s3_client_test.py: s3-client ENDPOINT BUCKET. Each line of the standard input
// is one call, and is answered with one line that holds its result or its status.
#include <iostream>
#include <string>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/status.h"
#include "common/object_store/s3_bucket.h"

namespace {

absl::StatusOr<std::string> Call(ringleader::S3Bucket& bucket,
                                 const std::vector<std::string>& words) {
  if (words.at(0) == "get") return bucket.Get(words.at(1), /*bytes_max=*/16);
  if (words.at(0) == "range")
    return bucket.GetRange(words.at(1), std::stoull(words.at(2)), std::stoull(words.at(3)));
  if (words.at(0) == "put") {
    RETURN_IF_ERROR(bucket.Put(words.at(1), words.at(2)));
    return "stored";
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> names, bucket.ListAll(words.at(1)));
  return absl::StrJoin(names, " ");
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  const auto client = ringleader::AwsClient::Create(argv[1], "s3");
  if (!client.ok()) {
    std::cout << client.status() << '\n';
    return 1;
  }
  ringleader::S3Bucket bucket(**client, argv[2], "");
  for (std::string line; std::getline(std::cin, line);) {
    const absl::StatusOr<std::string> result = Call(bucket, absl::StrSplit(line, ' '));
    std::cout << (result.ok() ? *result : result.status().ToString()) << '\n' << std::flush;
  }
  return 0;
}
