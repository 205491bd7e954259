package ringleader;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Field;
import java.util.Map;
import java.util.function.Supplier;
import software.amazon.awssdk.awscore.AwsRequest;
import software.amazon.awssdk.core.SdkClient;
import software.amazon.awssdk.core.SdkPojo;
import software.amazon.awssdk.core.SdkResponse;
import software.amazon.awssdk.core.http.HttpResponseHandler;
import software.amazon.awssdk.core.interceptor.ExecutionAttributes;
import software.amazon.awssdk.core.runtime.transform.Marshaller;
import software.amazon.awssdk.http.AbortableInputStream;
import software.amazon.awssdk.http.SdkHttpFullResponse;
import software.amazon.awssdk.protocols.json.AwsJsonProtocolFactory;
import software.amazon.awssdk.protocols.json.JsonOperationMetadata;
import software.amazon.awssdk.services.dynamodb.model.BatchGetItemRequest;
import software.amazon.awssdk.services.dynamodb.model.BatchGetItemResponse;
import software.amazon.awssdk.services.dynamodb.model.GetItemRequest;
import software.amazon.awssdk.services.dynamodb.model.GetItemResponse;
import software.amazon.awssdk.services.dynamodb.model.QueryRequest;
import software.amazon.awssdk.services.dynamodb.model.QueryResponse;
import software.amazon.awssdk.services.dynamodb.transform.BatchGetItemRequestMarshaller;
import software.amazon.awssdk.services.dynamodb.transform.GetItemRequestMarshaller;
import software.amazon.awssdk.services.dynamodb.transform.QueryRequestMarshaller;

/** The SDK's serializer and parser for one kind of read, without the rest of its pipeline. It is thread-safe. */
record Codec(String operation, Marshaller<AwsRequest> serializer, HttpResponseHandler<SdkPojo> parser) {
  /** Returns the codecs by the name of the client's method. It returns none if the SDK lacks these internal parts. */
  static Map<String, Codec> allOf(SdkClient client) {
    try {
      Field field = client.getClass().getDeclaredField("protocolFactory");
      field.setAccessible(true);
      AwsJsonProtocolFactory json = (AwsJsonProtocolFactory) field.get(client);
      return Map.of(
          "getItem", new Codec("GetItem", read -> new GetItemRequestMarshaller(json).marshall((GetItemRequest) read),
              parserOf(json, GetItemResponse::builder)),
          "query", new Codec("Query", read -> new QueryRequestMarshaller(json).marshall((QueryRequest) read),
              parserOf(json, QueryResponse::builder)),
          "batchGetItem", new Codec("BatchGetItem",
              read -> new BatchGetItemRequestMarshaller(json).marshall((BatchGetItemRequest) read),
              parserOf(json, BatchGetItemResponse::builder)));
    } catch (ReflectiveOperationException | RuntimeException | LinkageError unknown) {
      return Map.of();
    }
  }

  private static HttpResponseHandler<SdkPojo> parserOf(AwsJsonProtocolFactory json, Supplier<SdkPojo> builder) {
    return json.createResponseHandler(JsonOperationMetadata.builder().isPayloadJson(true).build(), builder);
  }

  /** Returns the body that the SDK would send, or null after an error. The SDK's own call reports that error. */
  byte[] serialize(AwsRequest request) {
    try (InputStream body = serializer.marshall(request).contentStreamProvider().orElseThrow().newStream()) {
      return body.readAllBytes();
    } catch (IOException | RuntimeException | LinkageError error) {
      return null;
    }
  }

  /** Returns the response that the SDK would make of the body, or null after an error. */
  SdkResponse parse(byte[] body) {
    SdkHttpFullResponse headers = Exchange.headersFor(body);
    try {
      SdkPojo parsed = parser.handle(
          headers.toBuilder().content(AbortableInputStream.create(new ByteArrayInputStream(body))).build(),
          new ExecutionAttributes());
      return ((SdkResponse) parsed).toBuilder().sdkHttpResponse(headers).build();
    } catch (Exception | LinkageError error) {
      return null;
    }
  }
}
