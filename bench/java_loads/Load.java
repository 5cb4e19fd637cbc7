// Load: the write load of `troupe-bench --target inprocess` on one group, with the same options and
// JSON output. Independent of the Raft library.
//
// One caller keeps --clients times --depth writes in flight, since a thread for each client would
// take the peer's cores. A failed write ends the run, and so does a replica that misses a write.
//
// The nodes listen on loopback, from --port upwards. Once bench/peers has built the loads, this
// runs one with other settings, and --help lists them:
//
//   java @bench/java_loads/jvm.options -cp 'build/peers/java:build/peers/java/lib/*' \
//       AeronLoad --depth 64 --directory build --idle yield

import com.sun.management.OperatingSystemMXBean;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.HdrHistogram.Histogram;
import org.agrona.IoUtil;

final class Load {
  static final int REPLICAS = 3;
  static final String LOOPBACK = "127.0.0.1";
  static final Duration TIMEOUT = Duration.ofSeconds(30);

  /** Three nodes in this process that have elected a leader. */
  interface Peer {
    /** Returns at once. Proposes whenever `wantsWrite()`, and reports replies in that order. */
    void startWriting();

    void stop() throws InterruptedException;
  }

  interface Starter {
    Peer start(Load load) throws Exception;
  }

  final Options options;
  final List<State> states = Stream.generate(State::new).limit(REPLICAS).toList();

  private final SplittableRandom random = new SplittableRandom(1);
  private final Histogram latenciesNs = new Histogram(3);
  private final CompletableFuture<Long> allWrites = new CompletableFuture<>();
  private final int keys;
  private final ByteBuffer command;
  private final long[] beganNs; // a ring with a slot for each write in flight
  private long sent;
  private long replied;
  private long fromNs;
  private long untilNs;
  private boolean isOver;

  private Load(Options options) {
    this.options = options;
    keys = options.number("--keys");
    command = ByteBuffer.allocate(State.KEY_BYTES + options.number("--value-bytes"));
    random.nextBytes(command.array());
    beganNs = new long[options.number("--clients") * options.number("--depth")];
  }

  /** Runs the load and exits. `tuning` has the peer's own options, with their defaults. */
  static void run(String[] arguments, Map<String, String> tuning, Starter starter) {
    var output = System.out;
    System.setOut(System.err); // libraries print there, too
    try {
      var load = new Load(new Options(arguments, tuning));
      var peer = starter.start(load);
      output.println(load.measure(peer));
      peer.stop();
      System.exit(0);
    } catch (Throwable failure) { // the nodes' threads would keep the process alive
      failure.printStackTrace();
      System.err.println(failure); // bench/peers keeps only the end of the output
      System.exit(1);
    }
  }

  /** Creates a folder in `parent` that is deleted when the process exits. */
  static Path temporaryFolder(String parent) throws IOException {
    var folder = Files.createTempDirectory(Path.of(parent), "java-load-");
    Runtime.getRuntime().addShutdownHook(new Thread(() -> IoUtil.delete(folder.toFile(), true)));
    return folder;
  }

  static void await(String what, BooleanSupplier isTrue) throws InterruptedException {
    for (long beginNs = System.nanoTime(); !isTrue.getAsBoolean(); Thread.sleep(10)) {
      if (System.nanoTime() - beginNs > TIMEOUT.toNanos()) {
        throw new IllegalStateException("timed out waiting until " + what);
      }
    }
  }

  // The next three methods are for one thread at a time.

  boolean wantsWrite() {
    return !isOver && sent - replied < beganNs.length;
  }

  /** Begins a write, and returns its command. The next call overwrites that array. */
  byte[] nextCommand() {
    beganNs[(int) (sent++ % beganNs.length)] = System.nanoTime();
    return command.putLong(Long.BYTES, random.nextInt(keys)).array();
  }

  /** The oldest write in flight has succeeded. */
  void onReply() {
    long nowNs = System.nanoTime();
    long latencyNs = nowNs - beganNs[(int) (replied++ % beganNs.length)];
    isOver = nowNs - untilNs >= 0;
    if (!isOver && nowNs - fromNs >= 0) {
      latenciesNs.recordValue(latencyNs);
    } else if (isOver && replied == sent) {
      allWrites.complete(sent);
    }
  }

  void fail(Throwable failure) {
    allWrites.completeExceptionally(failure);
  }

  boolean hasEnded() {
    return allWrites.isDone();
  }

  /** Of the whole process, including the compiler and the garbage collector. */
  private static long cpuNanosecondsAt(long whenNs) throws InterruptedException {
    var system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
    TimeUnit.NANOSECONDS.sleep(whenNs - System.nanoTime());
    return system.getProcessCpuTime();
  }

  private String measure(Peer peer) throws Exception {
    fromNs = System.nanoTime() + options.nanoseconds("--warmup");
    untilNs = fromNs + options.nanoseconds("--seconds");
    peer.startWriting();
    long cpuBeforeNs = cpuNanosecondsAt(fromNs);
    long cpuNs = cpuNanosecondsAt(untilNs) - cpuBeforeNs;
    long writes = allWrites.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    await("each replica has applied " + writes + " writes",
        () -> states.stream().allMatch(state -> state.writes() == writes));
    double count = latenciesNs.getTotalCount();
    if (count == 0) {
      throw new IllegalStateException("no write succeeded in the measured time");
    }
    return String.format(Locale.ROOT, """
        {"per_second": %.1f, "cpu_us_per_operation": %.3f, \
        "latency_ms": {"p50": %.4f, "p99": %.4f}, "errors": {}}""",
        count * 1e9 / (untilNs - fromNs), cpuNs / 1e3 / count,
        latenciesNs.getValueAtPercentile(50) / 1e6, latenciesNs.getValueAtPercentile(99) / 1e6);
  }
}
