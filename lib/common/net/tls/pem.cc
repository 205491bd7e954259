#include "common/net/tls/pem.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include "common/base/check.h"

namespace ringleader {
namespace {

using Bio = OpenSslPointer<BIO, BIO_free>;

Bio ReaderOf(absl::string_view text) {
  Bio reader(BIO_new_mem_buf(text.empty() ? "" : text.data(), static_cast<int>(text.size())));
  CHECK(reader != nullptr);
  return reader;
}

std::string WrittenTo(BIO* writer) {
  std::string text(BIO_ctrl_pending(writer), '\0');
  CHECK_GT(BIO_read(writer, text.data(), static_cast<int>(text.size())), 0);
  return text;
}

// Keeps OpenSSL from prompting on the terminal.
int NoPassphrase(char* /*buffer*/, int /*size*/, int /*is_writing*/, void* /*user*/) { return -1; }

// OpenSSL frees its locks at exit, while threads of gRPC may still use them. Only the first call
// into OpenSSL can turn that off, so this runs before main and before other static initializers.
// Every program that uses TLS links this file.
[[gnu::constructor(101)]] void KeepOpenSslUntilTheEnd() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
}

}  // namespace

PrivateKey ParsePrivateKey(absl::string_view pem) {
  PrivateKey key(PEM_read_bio_PrivateKey(ReaderOf(pem).get(), nullptr, NoPassphrase, nullptr));
  ERR_clear_error();  // a stale error would fail the next TLS operation on this thread
  return key;
}

std::vector<Certificate> ParseCertificates(absl::string_view pem) {
  const Bio reader = ReaderOf(pem);
  std::vector<Certificate> certificates;
  while (X509* next = PEM_read_bio_X509(reader.get(), nullptr, NoPassphrase, nullptr)) {
    certificates.emplace_back(next);
  }
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) certificates.clear();
  ERR_clear_error();
  return certificates;
}

std::string PemOf(const EVP_PKEY& key) {
  const Bio writer(BIO_new(BIO_s_mem()));
  CHECK_EQ(PEM_write_bio_PrivateKey(writer.get(), &key, nullptr, nullptr, 0, nullptr, nullptr), 1);
  return WrittenTo(writer.get());
}

std::string PemOf(const X509& certificate) {
  const Bio writer(BIO_new(BIO_s_mem()));
  CHECK_EQ(PEM_write_bio_X509(writer.get(), &certificate), 1);
  return WrittenTo(writer.get());
}

std::string CommonNameOf(const X509& certificate) {
  const X509_NAME* subject = X509_get_subject_name(&certificate);
  const int index = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (index < 0) return "";
  const ASN1_STRING* name = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index));
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(name)),
          static_cast<size_t>(ASN1_STRING_length(name))};
}

std::vector<std::string> DnsNamesOf(const X509& certificate) {
  const OpenSslPointer<GENERAL_NAMES, GENERAL_NAMES_free> names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)));
  std::vector<std::string> found;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int type = 0;
    const void* value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type);
    if (type != GEN_DNS) continue;
    const auto* name = static_cast<const ASN1_STRING*>(value);
    found.emplace_back(reinterpret_cast<const char*>(ASN1_STRING_get0_data(name)),
                       static_cast<size_t>(ASN1_STRING_length(name)));
  }
  return found;
}

}  // namespace ringleader
