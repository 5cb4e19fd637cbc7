// State: one replica's values, in memory. A command is a key followed by its value, as in
// bench/dragonboat_load. Independent of the Raft library.

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

final class State {
  static final int KEY_BYTES = 16; // as long as troupe-bench's keys

  private record Key(long high, long low) {}

  private final Map<Key, byte[]> values = new HashMap<>();
  private final AtomicLong writes = new AtomicLong();

  /** Counts a write, and returns the array into which the caller copies the key's new value. */
  byte[] put(long keyHigh, long keyLow, int valueBytes) {
    writes.setRelease(writes.getPlain() + 1);
    var key = new Key(keyHigh, keyLow);
    var value = values.get(key);
    if (value == null || value.length != valueBytes) {
      value = new byte[valueBytes];
      values.put(key, value);
    }
    return value;
  }

  /** May be called from any thread. */
  long writes() {
    return writes.get();
  }
}
