ringleader_test(unit_common_crypto SOURCES crypto_test.cc DEPS ringleader::crypto)
