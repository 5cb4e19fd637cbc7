// JraftLoad: runs the load of Load.java on SOFAJRaft. Three nodes replicate over loopback TCP, and
// keep their logs in RocksDB. The default heartbeat interval and election timeout are Troupe's.
//
// Durability: with RaftOptions.sync, RocksDBLogStorage syncs each batch. Only then does the leader
// count itself (NodeImpl.LeaderStableClosure), or a follower respond (FollowerStableClosure).

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Iterator;
import com.alipay.sofa.jraft.Node;
import com.alipay.sofa.jraft.RaftGroupService;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.core.StateMachineAdapter;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.Task;
import com.alipay.sofa.jraft.option.NodeOptions;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.rpc.RaftRpcServerFactory;
import com.alipay.sofa.jraft.rpc.impl.BoltRpcServer;
import com.alipay.sofa.jraft.storage.impl.RocksDBLogStorage;
import com.alipay.sofa.jraft.util.StorageOptionsFactory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

final class JraftLoad implements Load.Peer, Closure {
  // Section 9.1 of SOFAJRaft's user guide advises adjusting batches and buffers for throughput.
  private static final Map<String, String> TUNING = Map.of(
      // The tasks that the leader appends under one lock, 32 by default, and the entries in one
      // request. No batch waits to be filled, so a single write is not delayed.
      "--batch", "1024",
      // The bytes of one sync and of one request, 256 and 512 KiB by default. This holds 4,096
      // writes.
      "--batch-kib", "2048",
      // The leader sends the next request before the last one is acknowledged, as by default.
      // Without that, its requests are fewer and larger.
      "--pipeline", "true");

  private final Load load;
  private final Options options;
  private final List<RaftGroupService> services = new ArrayList<>();
  private Node leader;

  public static void main(String[] arguments) {
    Load.run(arguments, TUNING, JraftLoad::new);
  }

  private JraftLoad(Load load) throws IOException, InterruptedException {
    this.load = load;
    options = load.options;
    // A request fails while a connection has more than 512 KiB to send, and the replicator then
    // pauses for a heartbeat interval. 4,096 writes are twice as much.
    System.setProperty("bolt.channel_write_buf_low_water_mark", String.valueOf(32 << 20));
    System.setProperty("bolt.channel_write_buf_high_water_mark", String.valueOf(64 << 20));
    // The log is hardly read, so a Bloom filter on its memtable would only slow each insertion.
    StorageOptionsFactory.registerRocksDBColumnFamilyOptions(RocksDBLogStorage.class,
        StorageOptionsFactory.getDefaultRocksDBColumnFamilyOptions()
            .setMemtablePrefixBloomSizeRatio(0));

    var data = Load.temporaryFolder(options.text("--directory"));
    var members = IntStream.range(0, Load.REPLICAS)
        .mapToObj(node -> new PeerId(Load.LOOPBACK, options.number("--port") + node)).toList();
    for (int node = 0; node < Load.REPLICAS; node++) {
      startNode(node, members, Files.createDirectory(data.resolve("node-" + node)));
    }
    Load.await("a leader is elected", () -> {
      leader = services.stream().map(RaftGroupService::getRaftNode).filter(Node::isLeader)
          .findAny().orElse(null);
      return leader != null;
    });
  }

  private RaftOptions raftOptions() {
    var raft = new RaftOptions();
    raft.setSync(true);
    raft.setApplyBatch(options.number("--batch"));
    raft.setMaxEntriesSize(options.number("--batch"));
    raft.setMaxAppendBufferSize(options.number("--batch-kib") << 10);
    raft.setMaxBodySize(options.number("--batch-kib") << 10);
    raft.setReplicatorPipeline(options.choice("--pipeline", "true", "false").equals("true"));
    raft.setOpenStatistics(false); // RocksDB's, which cost CPU time on each write
    return raft;
  }

  private void startNode(int node, List<PeerId> members, Path data) {
    var settings = new NodeOptions(); // without a folder for snapshots, it takes none
    settings.setLogUri(data.resolve("log").toString());
    settings.setRaftMetaUri(data.resolve("meta").toString());
    settings.setInitialConf(new Configuration(members));
    settings.setFsm(new Machine(load.states.get(node)));
    settings.setRaftOptions(raftOptions());
    // The factory's own server would listen on all interfaces.
    var self = members.get(node);
    var server = new BoltRpcServer(
        new com.alipay.remoting.rpc.RpcServer(self.getIp(), self.getPort(), true));
    RaftRpcServerFactory.addRaftRequestProcessors(server);
    var service = new RaftGroupService("load", self, settings, server);
    service.start();
    services.add(service);
  }

  /** The log keeps the command, so each needs its own array. */
  private void propose() {
    leader.apply(new Task(ByteBuffer.wrap(load.nextCommand().clone()), this));
  }

  /** The reply to this write starts the others, so one thread at a time uses the load. */
  @Override
  public void startWriting() {
    propose();
  }

  /** A reply starts the next write on the state machine's thread, as in troupe-bench. */
  @Override
  public void run(Status status) {
    if (!status.isOk()) {
      load.fail(new IllegalStateException("a write failed: " + status));
      return;
    }
    load.onReply();
    while (load.wantsWrite()) {
      propose();
    }
  }

  @Override
  public void stop() throws InterruptedException {
    services.forEach(RaftGroupService::shutdown);
    for (var service : services) {
      service.join();
    }
  }

  private static final class Machine extends StateMachineAdapter {
    private final State state;

    Machine(State state) {
      this.state = state;
    }

    @Override
    public void onApply(Iterator entries) {
      for (; entries.hasNext(); entries.next()) {
        var command = entries.getData(); // replicators share it, so its position must not move
        int offset = command.position();
        command.get(offset + State.KEY_BYTES, state.put(command.getLong(offset),
            command.getLong(offset + Long.BYTES), command.remaining() - State.KEY_BYTES));
        if (entries.done() != null) { // only on the leader
          entries.done().run(Status.OK());
        }
      }
    }
  }
}
