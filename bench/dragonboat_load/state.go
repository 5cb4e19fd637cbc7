// state: the two state machines of the load. A command is a key followed by its value. A write
// returns its log index, as a Troupe put returns its version.
package main

import (
	"encoding/binary"
	"errors"
	"io"

	"github.com/cockroachdb/pebble"
	sm "github.com/lni/dragonboat/v4/statemachine"
)

const keyBytes = 16 // as long as troupe-bench's keys

var errUnused = errors.New("the load neither reads nor takes snapshots")

// writeOnly has the methods that the load never uses.
type writeOnly struct{}

func (writeOnly) Lookup(any) (any, error)       { return nil, errUnused }
func (writeOnly) PrepareSnapshot() (any, error) { return nil, errUnused }
func (writeOnly) Close() error                  { return nil }

// inMemory is a concurrent state machine, since dragonboat passes whole batches to those.
type inMemory struct {
	writeOnly
	values map[[keyBytes]byte][]byte
}

func newInMemory(uint64, uint64) sm.IConcurrentStateMachine {
	return inMemory{values: map[[keyBytes]byte][]byte{}}
}

func (s inMemory) Update(entries []sm.Entry) ([]sm.Entry, error) {
	for i, e := range entries {
		key := [keyBytes]byte(e.Cmd)
		s.values[key] = append(s.values[key][:0], e.Cmd[keyBytes:]...)
		entries[i].Result.Value = e.Index
	}
	return entries, nil
}

func (inMemory) SaveSnapshot(any, io.Writer, sm.ISnapshotFileCollection, <-chan struct{}) error {
	return errUnused
}

func (inMemory) RecoverFromSnapshot(io.Reader, []sm.SnapshotFile, <-chan struct{}) error {
	return errUnused
}

// onPebble keeps a group's values and applied index in the database that its host's groups share.
type onPebble struct {
	writeOnly
	db         *pebble.DB
	appliedKey []byte
}

// openPebble disables the write-ahead log, because the Raft log restores what was not flushed.
func openPebble(directory string) sm.CreateOnDiskStateMachineFunc {
	db, err := pebble.Open(directory, &pebble.Options{DisableWAL: true, MemTableSize: 64 << 20})
	check(err)
	return func(group, _ uint64) sm.IOnDiskStateMachine {
		return onPebble{db: db, appliedKey: binary.BigEndian.AppendUint64(nil, group)}
	}
}

// Open returns the applied index. The database is always new.
func (onPebble) Open(<-chan struct{}) (uint64, error) { return 0, nil }
func (s onPebble) Sync() error                        { return s.db.Flush() }

func (s onPebble) Update(entries []sm.Entry) ([]sm.Entry, error) {
	batch := s.db.NewBatch()
	defer batch.Close()
	for i, e := range entries {
		check(batch.Set(e.Cmd[:keyBytes], e.Cmd[keyBytes:], nil))
		entries[i].Result.Value = e.Index
	}
	applied := binary.BigEndian.AppendUint64(nil, entries[len(entries)-1].Index)
	check(batch.Set(s.appliedKey, applied, nil))
	return entries, batch.Commit(pebble.NoSync)
}

func (onPebble) SaveSnapshot(any, io.Writer, <-chan struct{}) error   { return errUnused }
func (onPebble) RecoverFromSnapshot(io.Reader, <-chan struct{}) error { return errUnused }
