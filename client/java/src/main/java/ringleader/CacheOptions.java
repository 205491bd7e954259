package ringleader;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;

/** The settings of a cache. */
public final class CacheOptions {
  final String coordinators;
  final long bytesMax;
  final String certificates;
  final String agent;
  final String program;
  final boolean skipInterceptors;
  final boolean trustRoute;

  private CacheOptions(Builder given) {
    coordinators = given.coordinators;
    bytesMax = given.bytesMax;
    certificates = given.certificates.isEmpty() ? "" : Path.of(given.certificates).toAbsolutePath().normalize() + "";
    agent = given.agent;
    program = given.program;
    skipInterceptors = given.skipInterceptors;
    trustRoute = given.trustRoute;
  }

  List<Object> values() {
    return List.of(coordinators, bytesMax, certificates, agent, program, skipInterceptors, trustRoute);
  }

  /** Returns a builder with the defaults. */
  public static Builder builder() {
    return new Builder();
  }

  static String variable(String name) {
    return System.getenv().getOrDefault(name, "");
  }

  /** A builder of options. */
  public static final class Builder {
    private String coordinators = variable("RING_COORDINATORS");
    private long bytesMax = 64L << 20;
    private String certificates = variable("RING_CERTIFICATES");
    private String agent = "";
    private String program = variable("RINGLEADER_BIN").isEmpty() ? "" : variable("RINGLEADER_BIN") + "/ringleader";
    private boolean skipInterceptors;
    private boolean trustRoute;

    private Builder() {}

    /** Sets the gRPC addresses of coordinators or gateways. The default is RING_COORDINATORS. */
    public Builder coordinators(String... addresses) {
      coordinators = String.join(",", addresses);
      return this;
    }

    /** Sets the memory of the cache, of which the agent gets half. The default is 64 MiB. */
    public Builder bytesMax(long bytes) {
      bytesMax = bytes;
      return this;
    }

    /** Sets the client folder of a secured cluster. The default is RING_CERTIFICATES. */
    public Builder certificates(Path folder) {
      certificates = folder.toString();
      return this;
    }

    /** Names an agent that you run yourself, for example in a sidecar. */
    public Builder agent(String name) {
      agent = name;
      return this;
    }

    /** Sets the path of the program ringleader. The default is in RINGLEADER_BIN or on the PATH. */
    public Builder program(Path path) {
      program = path.toString();
      return this;
    }

    /** Makes hits skip your own interceptors and metric publishers. */
    public Builder skipInterceptors(boolean skips) {
      skipInterceptors = skips;
      return this;
    }

    /** Promises that the URL alone selects the cluster, whatever your HTTP client and your headers do. */
    public Builder trustRoute(boolean trusts) {
      trustRoute = trusts;
      return this;
    }

    /** Returns the options, or throws an IllegalArgumentException that names an invalid one. */
    public CacheOptions build() {
      require(!coordinators.isEmpty() || !agent.isEmpty(),
          "set coordinators, such as 127.0.0.1:7000, or RING_COORDINATORS");
      require(coordinators.matches("([^\\s,/]+:\\d{1,5}(,[^\\s,/]+:\\d{1,5})*)?"),
          "coordinators must be gRPC addresses of the form host:port, not " + coordinators);
      require(bytesMax >= 1L << 20 && bytesMax <= 1L << 40, "bytesMax must be from 1 MiB to 1 TiB, not " + bytesMax);
      require(agent.getBytes(StandardCharsets.UTF_8).length <= 64, "agent must have at most 64 bytes, not " + agent);
      return new CacheOptions(this);
    }

    private static void require(boolean holds, String message) {
      if (!holds) {
        throw new IllegalArgumentException(message);
      }
    }
  }
}
