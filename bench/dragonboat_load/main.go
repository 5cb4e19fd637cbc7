// dragonboat_load: runs the write load of `troupe-bench --target inprocess` on dragonboat, with the
// same options and JSON output. Three replicas in this process talk over loopback TCP and sync
// their logs. Their state is a map in memory, which is less work than Troupe's RocksDB.
package main

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/logger"
	"github.com/lni/dragonboat/v4/plugin/tan"
	"github.com/lni/dragonboat/v4/statemachine"
)

const (
	shard    = 1
	replicas = 3
	keyBytes = 16 // as long as troupe-bench's keys
	timeout  = 10 * time.Second
)

var (
	clients    = flag.Int("clients", 64, "concurrent clients")
	depth      = flag.Int("depth", 1, "requests in flight per client")
	seconds    = flag.Float64("seconds", 5, "measured time")
	warmup     = flag.Float64("warmup", 1, "warm-up time")
	valueBytes = flag.Int("value-bytes", 256, "size of a value")
	keys       = flag.Int64("keys", 10000, "number of keys")
	directory  = flag.String("directory", os.TempDir(), "where the replicas keep their data")
	logStore   = flag.String("log", "tan", "dragonboat's log store: tan or pebble")
)

// store maps keys to values. A write returns its log index, as a Troupe put returns its version.
type store map[[keyBytes]byte][]byte

var errUnused = errors.New("the load neither reads nor takes snapshots")

func (s store) Update(e statemachine.Entry) (statemachine.Result, error) {
	key := [keyBytes]byte(e.Cmd)
	s[key] = append(s[key][:0], e.Cmd[keyBytes:]...)
	return statemachine.Result{Value: e.Index}, nil
}

func (store) Lookup(any) (any, error) { return nil, errUnused }
func (store) Close() error            { return nil }

func (store) SaveSnapshot(io.Writer, statemachine.ISnapshotFileCollection, <-chan struct{}) error {
	return errUnused
}

func (store) RecoverFromSnapshot(io.Reader, []statemachine.SnapshotFile, <-chan struct{}) error {
	return errUnused
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "dragonboat_load:", err)
		os.Exit(1)
	}
}

func freeAddresses() map[uint64]string {
	addresses := map[uint64]string{}
	for id := uint64(1); id <= replicas; id++ {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		check(err)
		defer listener.Close()
		addresses[id] = listener.Addr().String()
	}
	return addresses
}

// startReplicas returns the host of the leader.
func startReplicas(root string) *dragonboat.NodeHost {
	members := freeAddresses()
	hosts := map[uint64]*dragonboat.NodeHost{}
	for id, address := range members {
		settings := config.NodeHostConfig{NodeHostDir: filepath.Join(root, fmt.Sprint(id)),
			RTTMillisecond: 50, RaftAddress: address}
		if *logStore == "tan" {
			settings.Expert.LogDBFactory = tan.Factory
		}
		host, err := dragonboat.NewNodeHost(settings)
		check(err)
		hosts[id] = host
	}
	for id, host := range hosts {
		check(host.StartReplica(members, false,
			func(uint64, uint64) statemachine.IStateMachine { return store{} },
			config.Config{ShardID: shard, ReplicaID: id, ElectionRTT: 20, HeartbeatRTT: 2,
				CheckQuorum: true}))
	}
	for end := time.Now().Add(timeout); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		if id, _, known, _ := hosts[1].GetLeaderID(shard); known {
			return hosts[id]
		}
	}
	check(errors.New("no leader was elected"))
	return nil
}

type measured struct {
	latencies []time.Duration
	failures  int
}

// write keeps --depth proposals in flight until `until`, and counts those that end after `from`.
func write(leader *dragonboat.NodeHost, seed int64, from, until time.Time) (m measured) {
	type proposal struct {
		state *dragonboat.RequestState
		began time.Time
	}
	random := rand.New(rand.NewSource(seed))
	command := make([]byte, keyBytes+*valueBytes)
	random.Read(command[keyBytes:])
	session := leader.GetNoOPSession(shard)
	inFlight := make([]proposal, *depth)
	for turn := 0; ; turn++ {
		oldest := &inFlight[turn%*depth]
		if oldest.state != nil {
			result := <-oldest.state.ResultC()
			oldest.state.Release()
			if now := time.Now(); !result.Completed() || result.GetResult().Value == 0 {
				m.failures++
			} else if now.After(from) && now.Before(until) {
				m.latencies = append(m.latencies, now.Sub(oldest.began))
			}
		}
		began := time.Now()
		if began.After(until) {
			return m
		}
		binary.BigEndian.PutUint64(command, uint64(random.Int63n(*keys)))
		state, err := leader.Propose(session, command, timeout) // copies the command
		// A full proposal queue is back pressure, not a failure.
		for errors.Is(err, dragonboat.ErrSystemBusy) && time.Now().Before(until) {
			time.Sleep(time.Millisecond)
			state, err = leader.Propose(session, command, timeout)
		}
		if err != nil && !errors.Is(err, dragonboat.ErrSystemBusy) {
			m.failures++
		}
		*oldest = proposal{state, began}
	}
}

func cpuMicrosecondsAt(when time.Time) float64 {
	time.Sleep(time.Until(when))
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e3
}

func main() {
	flag.Parse()
	for _, name := range []string{"dragonboat", "raft", "rsm", "transport", "logdb", "config", "tan"} {
		logger.GetLogger(name).SetLevel(logger.ERROR)
	}
	root, err := os.MkdirTemp(*directory, "dragonboat-")
	check(err)
	defer os.RemoveAll(root)
	leader := startReplicas(root)

	from := time.Now().Add(time.Duration(*warmup * float64(time.Second)))
	until := from.Add(time.Duration(*seconds * float64(time.Second)))
	each := make([]measured, *clients)
	var running sync.WaitGroup
	for i := range each {
		running.Add(1)
		go func() {
			defer running.Done()
			each[i] = write(leader, int64(i)+1, from, until)
		}()
	}
	cpuBefore := cpuMicrosecondsAt(from)
	cpu := cpuMicrosecondsAt(until) - cpuBefore
	running.Wait()

	var all measured
	for _, m := range each {
		all.latencies = append(all.latencies, m.latencies...)
		all.failures += m.failures
	}
	count := float64(len(all.latencies))
	if count == 0 {
		check(errors.New("no write succeeded"))
	}
	slices.Sort(all.latencies)
	percentile := func(fraction float64) float64 {
		return all.latencies[int(fraction*count)].Seconds() * 1e3
	}
	check(json.NewEncoder(os.Stdout).Encode(map[string]any{
		"per_second": count / *seconds, "cpu_us_per_operation": cpu / count,
		"latency_ms": map[string]float64{"p50": percentile(0.5), "p99": percentile(0.99)},
		"errors":     map[string]int{"failed": all.failures}}))
}
