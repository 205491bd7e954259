// Checks the wrappers around OpenSSL against published test vectors, and the key file's format.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "common/crypto/aes.h"
#include "common/crypto/digest.h"
#include "common/crypto/key_list.h"
#include "common/crypto/secure_random.h"

namespace ringleader::crypto {
namespace {

using absl::BytesToHexString;
using absl::HexStringToBytes;

TEST(Digest, MatchesPublishedVectors) {
  EXPECT_EQ(BytesToHexString(Sha256("abc")),
            "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
  // Test case 2 of RFC 4231 and RFC 2202.
  EXPECT_EQ(BytesToHexString(HmacSha256("Jefe", "what do ya want for nothing?")),
            "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
  EXPECT_EQ(BytesToHexString(HmacSha1("Jefe", "what do ya want for nothing?")),
            "effcdf6ae5eb2fa2d27416d5f184df9c259a7c79");
  // An empty key must not reuse the thread's previous key.
  EXPECT_EQ(BytesToHexString(HmacSha256({}, {})),
            "b613679a0814d9ec772f95d778c35fc5ff1697c493715653c6c712144292c5ad");
  // Test cases 1 and 3 of RFC 5869.
  const std::string key(22, '\x0b');
  EXPECT_EQ(BytesToHexString(HkdfSha256(key, HexStringToBytes("000102030405060708090a0b0c"),
                                        HexStringToBytes("f0f1f2f3f4f5f6f7f8f9"), 16)),
            "3cb25f25faacd57a90434f64d0362f2a");
  EXPECT_EQ(BytesToHexString(HkdfSha256(key, "", "", 16)), "8da4e775a563c18f715f802a063c5a31");
}

TEST(Digest, ComparesLengthAndContent) {
  EXPECT_TRUE(ConstantTimeEquals("abc", "abc"));
  EXPECT_FALSE(ConstantTimeEquals("abc", "abd"));
  EXPECT_FALSE(ConstantTimeEquals("abc", "ab"));
}

TEST(Aes, GcmMatchesTheVectorAndDetectsEveryChange) {
  // Test case 14 of the GCM specification.
  const std::string key(kKeyBytes, '\0');
  const std::string nonce(kGcmNonceBytes, '\0');
  const std::string plaintext(16, '\0');
  std::string sealed;
  GcmSeal(key, nonce, "", plaintext, &sealed);
  EXPECT_EQ(BytesToHexString(sealed),
            "cea7403d4d606b6e074ec5d3baf39d18d0d1c8a799996bf0265b98b5d48ab919");
  for (size_t at = 0; at < sealed.size(); ++at) {
    std::string changed = sealed;
    changed[at] ^= 1;
    EXPECT_TRUE(absl::IsDataLoss(GcmOpen(key, nonce, "", changed).status()));
    EXPECT_FALSE(GcmOpen(key, nonce, "", sealed.substr(0, at)).ok());
  }
  EXPECT_FALSE(GcmOpen(key, nonce, "other", sealed).ok());
  EXPECT_EQ(GcmOpen(key, nonce, "", sealed).value(), plaintext);
}

TEST(Aes, CtrDecryptsFromAnyOffset) {
  const std::string key(kKeyBytes, '\0');
  std::string stream(5000, '\0');
  CtrApply(key, 0, absl::MakeSpan(stream));
  EXPECT_EQ(BytesToHexString(stream.substr(0, 16)), "dc95c078a2408989ad48a21492842087");
  for (const size_t offset : {0, 1, 15, 16, 17, 4095, 4096, 4999}) {
    std::string part = stream.substr(offset, 100);
    CtrApply(key, offset, absl::MakeSpan(part));
    EXPECT_EQ(part, std::string(part.size(), '\0')) << offset;
  }
}

TEST(KeyList, OpensOldSecretsAfterRotation) {
  KeyList list = KeyList::Generate();
  const KeyList before = list;
  const std::string old_secret = list.Seal("id", "secret");
  EXPECT_EQ(list.AddKey(), 2U);
  const KeyList reread = KeyList::Parse(list.ToText()).value();
  EXPECT_EQ(reread, list);
  EXPECT_EQ(reread.Open("id", old_secret).value(), "secret");
  EXPECT_TRUE(absl::IsDataLoss(reread.Open("other id", old_secret).status()));
  EXPECT_TRUE(absl::IsNotFound(before.Open("id", list.Seal("id", "secret")).status()));
  EXPECT_NE(SecureRandomBytes(16), SecureRandomBytes(16));
}

TEST(KeyList, OpensTheGoldenSecret) {
  const KeyList list = KeyList::Parse("7 " + std::string(64, '0')).value();
  const std::string sealed = HexStringToBytes(
      "0107000000000000000000000000000000"
      "cea7403d4d606b6e074ec5d3baf39d18d0d1c8a799996bf0265b98b5d48ab919");
  EXPECT_EQ(list.Open("", sealed).value(), std::string(16, '\0'));
}

TEST(KeyList, NamesTheBadLineWithoutQuotingIt) {
  const std::string digits(64, 'a');
  const std::string first = "1 " + digits + "\n";
  for (const std::string& line : {"0 " + digits, "1 " + digits, "2 " + digits + "a", digits}) {
    const std::string message(KeyList::Parse(first + line).status().message());
    EXPECT_THAT(message, testing::StartsWith("line 2 "));
    EXPECT_THAT(message, testing::Not(testing::HasSubstr("aaaa")));
  }
  EXPECT_FALSE(KeyList::Parse("# nothing\n").ok());
}

}  // namespace
}  // namespace ringleader::crypto
