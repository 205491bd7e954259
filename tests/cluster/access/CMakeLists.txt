# access-client: the client library with credentials, driven by the tests of this folder.
ringleader_program(access-client SOURCES access_client.cc DEPS ringleader::client ringleader::iam)
