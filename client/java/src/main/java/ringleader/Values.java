package ringleader;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.core.SdkField;
import software.amazon.awssdk.core.SdkPojo;
import software.amazon.awssdk.core.util.SdkAutoConstructList;
import software.amazon.awssdk.core.util.SdkAutoConstructMap;
import software.amazon.awssdk.utils.builder.SdkBuilder;
import software.amazon.awssdk.utils.builder.ToCopyableBuilder;

/** Walks the SDK's objects by their own list of fields, so it covers the fields of later SDKs too. */
final class Values {
  private Values() {}

  /** A response that is kept. The SDK's objects are immutable, except for the arrays of binary values. */
  static final class Kept {
    private final Object response;
    private boolean hasBinary;
    private long size;

    Kept(Object given) {
      measure(given);
      response = hasBinary ? copy(given) : given;
    }

    Object response() {
      return hasBinary ? copy(response) : response;
    }

    long size() {
      return size;
    }

    private void measure(Object value) {
      if (isAbsent(value)) {
        return;
      }
      size += 64;
      if (value instanceof String text) {
        size += text.chars().allMatch(each -> each < 256) ? text.length() : 2L * text.length();
      } else if (value instanceof SdkBytes bytes) {
        hasBinary = true;
        size += bytes.asByteArrayUnsafe().length;
      } else if (value instanceof List<?> list) {
        list.forEach(this::measure);
      } else if (value instanceof Map<?, ?> map) {
        map.keySet().forEach(this::measure);
        map.values().forEach(this::measure);
      } else if (value instanceof SdkPojo pojo) {
        pojo.sdkFields().forEach(field -> measure(field.getValueOrDefault(pojo)));
      }
    }
  }

  private static boolean isAbsent(Object value) {
    return value == null || value instanceof SdkAutoConstructList || value instanceof SdkAutoConstructMap;
  }

  /** Returns a text that no other request has, or null if the request has an unknown type. */
  static String keyOf(SdkPojo request, String prefix, char operation) {
    StringBuilder key = new StringBuilder(128).append(prefix).append(operation);
    return append(key, request) ? key.toString() : null;
  }

  private static boolean append(StringBuilder key, Object value) {
    boolean isKnown = true;
    if (value instanceof String text) {
      key.append('"').append(text.length()).append(':').append(text);
    } else if (value == null || value instanceof Boolean || value instanceof Integer) {
      key.append('=').append(value);
    } else if (value instanceof SdkPojo pojo) {
      List<SdkField<?>> fields = pojo.sdkFields();
      for (int index = 0; index < fields.size(); index++) {
        Object member = fields.get(index).getValueOrDefault(pojo);
        isKnown &= isAbsent(member) || append(key.append('.').append(index), member);
      }
    } else if (value instanceof Map<?, ?> map) {
      key.append('{');
      for (Map.Entry<?, ?> entry : map.entrySet()) {
        isKnown &= append(key, entry.getKey()) && append(key, entry.getValue());
      }
    } else if (value instanceof List<?> list) {
      key.append('[');
      for (Object element : list) {
        isKnown &= append(key, element);
      }
    } else if (value instanceof SdkBytes bytes) {
      append(key.append('b'), bytes.asString(StandardCharsets.ISO_8859_1));
    } else {
      isKnown = false;
    }
    key.append(';');
    return isKnown;
  }

  /** Copies the binary values and the objects that contain them. */
  private static Object copy(Object value) {
    if (value instanceof SdkBytes bytes) {
      return SdkBytes.fromByteArray(bytes.asByteArrayUnsafe());
    }
    if (value instanceof String || isAbsent(value)) {
      return value;
    }
    if (value instanceof List<?> list) {
      List<Object> copied = new ArrayList<>(list.size());
      list.forEach(element -> copied.add(copy(element)));
      return copied;
    }
    if (value instanceof Map<?, ?> map) {
      Map<Object, Object> copied = new LinkedHashMap<>();
      map.forEach((name, member) -> copied.put(name, copy(member)));
      return copied;
    }
    if (!(value instanceof SdkPojo pojo)) {
      return value;
    }
    SdkBuilder<?, ?> builder = null;
    for (SdkField<?> field : pojo.sdkFields()) {
      Object member = field.getValueOrDefault(pojo);
      Object copied = copy(member);
      if (copied != member) {
        builder = builder == null ? ((ToCopyableBuilder<?, ?>) pojo).toBuilder() : builder;
        field.set(builder, copied);
      }
    }
    return builder == null ? value : builder.build();
  }
}
