package ringleader;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;

/** Starts the agent that all processes with the same user, cluster and settings share. */
final class Launcher {
  private static final long START_PERIOD_NS = 1_000_000_000;
  private static final long START_TIMEOUT_NS = 30 * START_PERIOD_NS;

  final String name;
  private final CacheOptions options;
  private final Map<String, String> variables = new LinkedHashMap<>();
  /** The agent lives while a process is connected to it, or holds the pipe of its standard error. */
  private volatile Process process;
  private long nextStartNs = System.nanoTime();

  Launcher(CacheOptions options, String label) {
    this.options = options;
    String route = CacheOptions.variable("RING_ROUTE");
    variables.put("RING_COORDINATORS", options.coordinators);
    variables.put("RING_CACHE_BYTES", Long.toString(options.bytesMax / 2));
    variables.put("RING_ROUTE", route.isEmpty() ? "auto" : route);
    if (label.contains("/secured/")) {
      variables.put("RING_CERTIFICATES", options.certificates);
    }
    String named = "2\n" + label.split("/", 2)[0] + "\n" + String.join("\n", variables.values());
    name = options.agent.isEmpty() ? digestOf(named) : options.agent;
  }

  private static String digestOf(String text) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(text.getBytes(UTF_8)), 0, 16);
    } catch (NoSuchAlgorithmException error) {
      throw new IllegalStateException(error);
    }
  }

  /** Returns a connection, and starts the agent if none runs. Only one thread may call it at a time. */
  Connection connect(BooleanSupplier isCanceled) throws IOException, InterruptedException {
    String system = System.getProperty("os.name") + " on " + System.getProperty("os.arch");
    if (!system.matches("Linux on (amd64|aarch64)")) {
      throw new IOException("the agent has no program for " + system);
    }
    boolean hasStarted = false;
    for (long begun = System.nanoTime(); System.nanoTime() - begun < START_TIMEOUT_NS; Thread.sleep(10)) {
      try {
        return Connection.open(name, START_TIMEOUT_NS, isCanceled);
      } catch (Connection.NoAgentException absent) {
        if (isCanceled.getAsBoolean()) {
          throw absent;
        }
      }
      if (process != null && !process.isAlive()) {
        String message = new String(process.getErrorStream().readNBytes(4096), UTF_8).strip();
        process = null;
        // An agent ends without a message if another process has started one first.
        if (hasStarted && !message.isEmpty()) {
          throw new IOException("the agent has ended: " + message);
        }
      }
      if (process == null && System.nanoTime() - nextStartNs >= 0) {
        hasStarted = true;
        start();
      }
    }
    throw new IOException("the agent has not started within 30 s");
  }

  private void start() throws IOException {
    if (!options.agent.isEmpty()) {
      throw new IOException(
          "this user runs no agent called " + name + "; start `ringleader agent --name " + name + "`");
    }
    if ("".equals(variables.get("RING_CERTIFICATES"))) {
      throw new IOException("the cluster is secured; set the option certificates or RING_CERTIFICATES");
    }
    String program = options.program.isEmpty() ? find("ringleader") : new File(options.program).getAbsolutePath();
    if (program == null) {
      throw new IOException("cannot start the agent; put ringleader on the PATH or set the option program");
    }
    List<String> words = new ArrayList<>(List.of(program, "agent", "--stop-when-unused", "--name=" + name));
    // In its own session, the agent keeps answering writers while the application's process group is stopped.
    String setsid = find("setsid");
    if (setsid != null) {
      words.add(0, setsid);
    }
    ProcessBuilder builder = new ProcessBuilder(words).directory(new File("/")).redirectInput(new File("/dev/null"))
        .redirectOutput(ProcessBuilder.Redirect.DISCARD);
    builder.environment().keySet().removeIf(variable -> variable.startsWith("RING_") || variable.startsWith("AWS_"));
    builder.environment().putAll(variables);
    if (CacheOptions.variable("RINGLEADER_CLIENT_NAME").isEmpty()) {
      builder.environment().put("RINGLEADER_CLIENT_NAME", defaultClientName());
    }
    nextStartNs = System.nanoTime() + START_PERIOD_NS;
    process = builder.start();
  }

  /** InetAddress would wait for DNS. */
  private static String defaultClientName() {
    String program = new File(System.getProperty("sun.java.command", "java").split(" ", 2)[0]).getName();
    try {
      return program + "@" + String.join("", Files.readAllLines(Path.of("/proc/sys/kernel/hostname")));
    } catch (IOException unknown) {
      return program;
    }
  }

  private static String find(String program) {
    for (String folder : CacheOptions.variable("PATH").split(":")) {
      File file = new File(folder, program);
      if (file.isFile() && file.canExecute()) {
        return file.getAbsolutePath();
      }
    }
    return null;
  }

  void release() {
    Process running = process;
    try {
      if (running != null) {
        running.getErrorStream().close();
      }
    } catch (IOException ignored) {
      // The descriptor is closed all the same.
    }
  }
}
