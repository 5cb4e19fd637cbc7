// AeronLoad: runs the load of Load.java on Aeron Cluster. Each of three nodes has its own media
// driver, archive, consensus module and service. They replicate over loopback UDP.
//
// Durability: by default Aeron syncs nothing. At sync level 1 the archive calls fdatasync
// (RecordingWriter.onBlock) before it advances its position (RecordingSession.record). The leader
// commits the position that a majority has reached, and only then does the service see a command
// (ConsensusModuleAgent.updateLeaderPosition).

import io.aeron.ExclusivePublication;
import io.aeron.Image;
import io.aeron.Publication;
import io.aeron.archive.Archive;
import io.aeron.archive.ArchiveThreadingMode;
import io.aeron.cluster.ClusteredMediaDriver;
import io.aeron.cluster.ConsensusModule;
import io.aeron.cluster.client.AeronCluster;
import io.aeron.cluster.codecs.CloseReason;
import io.aeron.cluster.service.ClientSession;
import io.aeron.cluster.service.Cluster;
import io.aeron.cluster.service.ClusteredService;
import io.aeron.cluster.service.ClusteredServiceContainer;
import io.aeron.driver.Configuration;
import io.aeron.driver.MediaDriver;
import io.aeron.driver.ThreadingMode;
import io.aeron.logbuffer.Header;
import java.io.IOException;
import java.net.DatagramSocket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.agrona.CloseHelper;
import org.agrona.DirectBuffer;
import org.agrona.concurrent.BackoffIdleStrategy;
import org.agrona.concurrent.IdleStrategy;
import org.agrona.concurrent.UnsafeBuffer;
import org.agrona.concurrent.YieldingIdleStrategy;

final class AeronLoad implements Load.Peer {
  private static final Map<String, String> TUNING = Map.of(
      // One thread for a driver's three agents, which Aeron advises where cores are few. The
      // alternatives are SHARED_NETWORK and DEDICATED.
      "--threading", "SHARED",
      // Aeron's threads poll, and 13 of them cannot spin on two cores. With `backoff` an idle one
      // sleeps, which leaves the cores to the busy ones. With `yield` it never sleeps, so a single
      // write does not wait for a timer at each step.
      "--idle", "backoff",
      // The longest such sleep. The default of 1 ms is several times as long as a sync.
      "--sleep-max-us", "200",
      // The driver makes a system call for each datagram. The default of 1,408 bytes holds four
      // writes, whereas the other systems' TCP sends 64 KiB at a time on loopback.
      "--mtu", String.valueOf(Configuration.MAX_UDP_PAYLOAD_LENGTH),
      // The messages that the consensus module and the service take in one turn; 50 by default.
      "--batch", "1024",
      // With `min` the leader sends no more than both followers can buffer. With the default,
      // `max`, a follower that waits for a core drops datagrams, which are then sent again.
      "--flow-control", "min");

  // The socket buffers and the window of Aeron's own benchmarks. They hold 4,096 writes.
  private static final int WINDOW_BYTES = 2 << 20;
  private static final int SYNC_DATA = 1; // level 2 also syncs metadata, which Troupe does not
  private static final int LEADER = 0;
  private static final String ANY_PORT = "aeron:udp?endpoint=" + Load.LOOPBACK + ":0";
  // The other systems' callers use no socket to reach the leader, so this one uses shared memory.
  // Half of a term may be in flight, and a small one stays in the CPU's cache.
  private static final String CLIENT_CHANNEL = "aeron:ipc?term-length=4m";

  /** A member's ports, in the order of Aeron's list of members. */
  private enum Port { INGRESS, CONSENSUS, LOG, CATCHUP, ARCHIVE }

  private final Load load;
  private final Options options;
  private final List<AutoCloseable> running = new ArrayList<>();
  private final AeronCluster client;
  private final Thread caller = new Thread(this::write, "caller");

  public static void main(String[] arguments) {
    Load.run(arguments, TUNING, AeronLoad::new);
  }

  private AeronLoad(Load load) throws IOException {
    this.load = load;
    options = load.options;
    requireSocketBuffers();
    var data = Load.temporaryFolder(options.text("--directory"));
    var buffers = Load.temporaryFolder("/dev/shm"); // as by default; the log is in `data`
    for (int node = 0; node < Load.REPLICAS; node++) {
      startNode(node, data.resolve("node-" + node), buffers.resolve("node-" + node).toString());
    }
    client = AeronCluster.connect(new AeronCluster.Context()
        .aeronDirectoryName(buffers.resolve("node-" + LEADER).toString())
        .ingressChannel(CLIENT_CHANNEL)
        .egressChannel(CLIENT_CHANNEL)
        .messageTimeoutNs(Load.TIMEOUT.toNanos())
        .idleStrategy(idleStrategy())
        .egressListener((_, _, _, _, _, _) -> load.onReply()));
    running.add(client);
  }

  /** With smaller buffers Aeron only warns, and is then slowed by lost datagrams. */
  private static void requireSocketBuffers() throws IOException {
    try (var unbound = new DatagramSocket(null)) {
      unbound.setReceiveBufferSize(WINDOW_BYTES);
      if (unbound.getReceiveBufferSize() < WINDOW_BYTES) {
        throw new IOException("net.core.rmem_max is too low; use sysctl to set " + WINDOW_BYTES);
      }
    }
  }

  private IdleStrategy idleStrategy() {
    if (options.choice("--idle", "backoff", "yield").equals("yield")) {
      return YieldingIdleStrategy.INSTANCE;
    }
    // Hardly spins, because the thread that it waits for probably needs this core.
    return new BackoffIdleStrategy(1, 1, 1_000, 1_000L * options.number("--sleep-max-us"));
  }

  private String address(int node, Port port) {
    int first = options.number("--port") + node * Port.values().length;
    return Load.LOOPBACK + ":" + (first + port.ordinal());
  }

  private String member(int node) {
    var member = new StringBuilder().append(node);
    for (var port : Port.values()) {
      member.append(',').append(address(node, port));
    }
    return member.toString();
  }

  private void startNode(int node, Path data, String buffers) {
    var driver = new MediaDriver.Context()
        .aeronDirectoryName(buffers)
        .threadingMode(ThreadingMode.valueOf(options.text("--threading")))
        .sharedIdleStrategy(idleStrategy())
        .sharedNetworkIdleStrategy(idleStrategy())
        .conductorIdleStrategy(idleStrategy())
        .senderIdleStrategy(idleStrategy())
        .receiverIdleStrategy(idleStrategy())
        .mtuLength(options.number("--mtu"))
        .socketSndbufLength(WINDOW_BYTES)
        .socketRcvbufLength(WINDOW_BYTES)
        .initialWindowLength(WINDOW_BYTES)
        .errorHandler(Throwable::printStackTrace);
    var archive = new Archive.Context()
        .archiveDir(data.resolve("archive").toFile())
        .controlChannel("aeron:udp?endpoint=" + address(node, Port.ARCHIVE))
        .replicationChannel(ANY_PORT)
        // One thread, but not the driver's, which must receive the next batch during a sync.
        .threadingMode(ArchiveThreadingMode.SHARED)
        .idleStrategySupplier(this::idleStrategy)
        .fileSyncLevel(SYNC_DATA)
        .catalogFileSyncLevel(SYNC_DATA)
        .fileIoMaxLength(WINDOW_BYTES); // so that one sync can cover all writes in flight
    var consensus = new ConsensusModule.Context()
        .clusterDir(data.resolve("cluster").toFile())
        .clusterMemberId(node)
        .clusterMembers(IntStream.range(0, Load.REPLICAS).mapToObj(this::member)
            .collect(Collectors.joining("|")))
        .appointedLeaderId(LEADER) // the caller shares this node's driver
        .isIpcIngressAllowed(true)
        .ingressChannel("aeron:udp")
        .logChannel("aeron:udp?term-length=64m|fc="
            + options.choice("--flow-control", "min", "max"))
        .replicationChannel(ANY_PORT)
        .ingressFragmentLimit(options.number("--batch"))
        .logFragmentLimit(options.number("--batch"))
        .idleStrategySupplier(this::idleStrategy)
        .fileSyncLevel(SYNC_DATA) // of terms and votes
        .errorHandler(Throwable::printStackTrace);
    running.add(ClusteredMediaDriver.launch(driver, archive, consensus));
    running.add(ClusteredServiceContainer.launch(new ClusteredServiceContainer.Context()
        .aeronDirectoryName(buffers)
        .clusterDir(consensus.clusterDir())
        .clusteredService(new Service(load.states.get(node)))
        .logFragmentLimit(options.number("--batch"))
        .idleStrategySupplier(this::idleStrategy)
        .errorHandler(load::fail)));
  }

  /** Whether an offer must be repeated. Throws if that would not help. */
  private static boolean mustRepeat(long result) {
    if (result < 0 && result != Publication.BACK_PRESSURED && result != Publication.ADMIN_ACTION) {
      throw new IllegalStateException("an offer failed: " + Publication.errorString(result));
    }
    return result < 0;
  }

  private void write() {
    var idle = idleStrategy();
    var command = new UnsafeBuffer();
    try {
      while (!load.hasEnded()) {
        int work = client.pollEgress();
        for (; load.wantsWrite(); work++) {
          command.wrap(load.nextCommand());
          while (mustRepeat(client.offer(command, 0, command.capacity()))) {
            idle.idle(client.pollEgress());
          }
        }
        idle.idle(work);
      }
    } catch (RuntimeException failure) {
      load.fail(failure);
    }
  }

  @Override
  public void startWriting() {
    caller.start();
  }

  @Override
  public void stop() throws InterruptedException {
    caller.join();
    CloseHelper.closeAll(running.reversed());
  }

  /** A write returns its log position, as a Troupe put returns its version. */
  private static final class Service implements ClusteredService {
    private final State state;
    private final UnsafeBuffer reply = new UnsafeBuffer(new byte[Long.BYTES]);
    private Cluster cluster;

    Service(State state) {
      this.state = state;
    }

    @Override
    public void onStart(Cluster cluster, Image snapshot) {
      this.cluster = cluster;
    }

    @Override
    public void onSessionMessage(ClientSession session, long timestamp, DirectBuffer buffer,
        int offset, int length, Header header) {
      buffer.getBytes(offset + State.KEY_BYTES, state.put(buffer.getLong(offset),
          buffer.getLong(offset + Long.BYTES), length - State.KEY_BYTES));
      reply.putLong(0, header.position());
      while (mustRepeat(session.offer(reply, 0, Long.BYTES))) { // sends nothing on a follower
        cluster.idleStrategy().idle();
      }
    }

    @Override
    public void onSessionOpen(ClientSession session, long timestamp) {}

    @Override
    public void onSessionClose(ClientSession session, long timestamp, CloseReason reason) {}

    @Override
    public void onTimerEvent(long id, long timestamp) {}

    @Override
    public void onTakeSnapshot(ExclusivePublication snapshot) {}

    @Override
    public void onRoleChange(Cluster.Role role) {}

    @Override
    public void onTerminate(Cluster cluster) {}
  }
}
