// dragonboat_load: runs the write load of `troupe-bench --target inprocess` on dragonboat, with the
// same options and JSON output. Three hosts in this process have a replica of every group, talk
// over loopback TCP and sync their logs.
//
// The Tan store in which groups share a log is in an internal package of dragonboat. Go allows that
// import because peer_programs.py gives this module a path below dragonboat's.
package main

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/client"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/internal/tan"
	"github.com/lni/dragonboat/v4/logger"
	"github.com/lni/dragonboat/v4/raftio"
)

const (
	replicas     = 3
	timeout      = 10 * time.Second
	startTimeout = 90 * time.Second
	pause        = 100 * time.Millisecond // between two checks of the leaders
	tanLogs      = 16                     // Tan chooses a log by the group's ID modulo this
)

var (
	clients      = flag.Int("clients", 64, "concurrent clients")
	depth        = flag.Int("depth", 1, "requests in flight per client")
	seconds      = flag.Float64("seconds", 5, "measured time")
	warmup       = flag.Float64("warmup", 1, "warm-up time")
	valueBytes   = flag.Int("value-bytes", 256, "size of a value")
	keys         = flag.Int64("keys", 10000, "number of keys in each group")
	groups       = flag.Int("groups", 1, "number of groups, which are loaded round-robin")
	randomGroups = flag.Bool("random-groups", false, "choose a group at random for each request")
	directory    = flag.String("directory", os.TempDir(), "where the replicas keep their data")
	logStore     = flag.String("log", "tan", "dragonboat's log store: tan or pebble")
	stateStore   = flag.String("state", "memory", "where the state is kept: memory or pebble")
)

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

// groupID puts all groups into one Tan log.
func groupID(group int) uint64 { return uint64(group+1) * tanLogs }

// sharedTan creates Tan stores in which groups share a log, and so its syncs.
type sharedTan struct{}

func (sharedTan) Name() string { return tan.Factory.Name() }

func (sharedTan) Create(host config.NodeHostConfig, busy config.LogDBCallback,
	directories, logs []string) (raftio.ILogDB, error) {
	return tan.CreateLogMultiplexedTan(host, busy, directories, logs)
}

// tuned has one step worker and one log for all groups, which makes the largest batches.
func tuned() config.ExpertConfig {
	expert := config.GetDefaultExpertConfig()
	expert.Engine.ExecShards = 1
	switch *logStore {
	case "tan":
		expert.LogDBFactory = sharedTan{}
		// By default Tan allocates 2 GiB of buffers, and writes cost more CPU time.
		expert.LogDB = config.GetTinyMemLogDBConfig()
	case "pebble":
		expert.LogDB.Shards = 1
	default:
		check(fmt.Errorf("--log: %s is neither tan nor pebble", *logStore))
	}
	return expert
}

// startHost sets Troupe's heartbeat interval and election timeout, with the fewest ticks.
func startHost(root string, id uint64, members map[uint64]string) *dragonboat.NodeHost {
	folder := filepath.Join(root, fmt.Sprint(id))
	host, err := dragonboat.NewNodeHost(config.NodeHostConfig{NodeHostDir: folder,
		RTTMillisecond: 100, RaftAddress: members[id], Expert: tuned()})
	check(err)
	var start func(config.Config) error
	switch *stateStore {
	case "memory":
		start = func(replica config.Config) error {
			return host.StartConcurrentReplica(members, false, newInMemory, replica)
		}
	case "pebble":
		newOnPebble := openPebble(folder + "-state")
		start = func(replica config.Config) error {
			return host.StartOnDiskReplica(members, false, newOnPebble, replica)
		}
	default:
		check(fmt.Errorf("--state: %s is neither memory nor pebble", *stateStore))
	}
	for group := range *groups {
		check(start(config.Config{ShardID: groupID(group), ReplicaID: id, ElectionRTT: 10,
			HeartbeatRTT: 1, CheckQuorum: true}))
	}
	return host
}

type target struct {
	leader  *dragonboat.NodeHost
	session *client.Session
}

// startGroups spreads the leaders of several groups evenly over the hosts, as troupe-bench does.
func startGroups(root string) []target {
	members := freeAddresses()
	hosts := make([]*dragonboat.NodeHost, replicas)
	var starting sync.WaitGroup
	for i := range hosts {
		starting.Go(func() { hosts[i] = startHost(root, uint64(i+1), members) })
	}
	starting.Wait()
	for end := time.Now().Add(startTimeout); time.Now().Before(end); time.Sleep(pause) {
		var targets []target
		for group := range *groups {
			id, wanted := groupID(group), uint64(group%replicas+1)
			leader, _, known, _ := hosts[wanted-1].GetLeaderID(id)
			if known && (leader == wanted || *groups == 1) {
				host := hosts[leader-1]
				targets = append(targets, target{host, host.GetNoOPSession(id)})
			} else if known {
				_ = hosts[leader-1].RequestLeaderTransfer(id, wanted) // repeated until it succeeds
			}
		}
		if len(targets) == *groups {
			return targets
		}
	}
	check(errors.New("the leaders were not elected and spread in time"))
	return nil
}

type measured struct {
	latencies []time.Duration
	failures  int
}

// write keeps --depth proposals in flight until `until`, and counts those that end after `from`.
// It waits for the oldest one, because a goroutine for each proposal lowers the rate.
func write(targets []target, caller int, from, until time.Time) (m measured) {
	type proposal struct {
		state *dragonboat.RequestState
		began time.Time
	}
	random := rand.New(rand.NewSource(int64(caller) + 1))
	command := make([]byte, keyBytes+*valueBytes)
	random.Read(command[keyBytes:])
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
		// As in troupe-bench, each request in flight starts at another group and visits all.
		first, visits := caller*len(inFlight)+turn%len(inFlight), turn/len(inFlight)
		group := (first + visits) % *groups
		if *randomGroups {
			group = random.Intn(*groups)
		}
		leader, session := targets[group].leader, targets[group].session
		binary.BigEndian.PutUint64(command, groupID(group))
		binary.BigEndian.PutUint64(command[8:], uint64(random.Int63n(*keys)))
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
	loggers := []string{"dragonboat", "raft", "rsm", "transport", "logdb", "config", "tan"}
	for _, name := range loggers {
		logger.GetLogger(name).SetLevel(logger.ERROR)
	}
	root, err := os.MkdirTemp(*directory, "dragonboat-")
	check(err)
	defer os.RemoveAll(root)
	targets := startGroups(root)

	from := time.Now().Add(time.Duration(*warmup * float64(time.Second)))
	until := from.Add(time.Duration(*seconds * float64(time.Second)))
	each := make([]measured, *clients)
	var running sync.WaitGroup
	for i := range each {
		running.Go(func() { each[i] = write(targets, i, from, until) })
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
