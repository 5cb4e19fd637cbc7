// Options: the command line of a load, as pairs of --NAME VALUE.

import java.util.List;
import java.util.Map;
import java.util.TreeMap;

final class Options {
  private final Map<String, String> values = new TreeMap<>();

  /** Accepts the options of troupe-bench that bench/peers uses, and those in `tuning`. */
  Options(String[] arguments, Map<String, String> tuning) {
    values.putAll(Map.of("--clients", "64", "--depth", "1", "--seconds", "5", "--warmup", "10",
        "--value-bytes", "256", "--keys", "10000", "--groups", "1", "--port", "25200",
        "--directory", System.getProperty("java.io.tmpdir")));
    values.putAll(tuning);
    var usage = "the options and their defaults are " + values;
    for (int i = 0; i < arguments.length; i += 2) {
      if (!values.containsKey(arguments[i]) || i + 1 == arguments.length) {
        throw new IllegalArgumentException(arguments[i] + " is unknown or has no value; " + usage);
      }
      values.put(arguments[i], arguments[i + 1]);
    }
    choice("--groups", "1");
  }

  String text(String name) {
    return values.get(name);
  }

  int number(String name) {
    return Integer.parseInt(text(name));
  }

  long nanoseconds(String nameOfSeconds) {
    return Math.round(Double.parseDouble(text(nameOfSeconds)) * 1e9);
  }

  String choice(String name, String... allowed) {
    if (!List.of(allowed).contains(text(name))) {
      throw new IllegalArgumentException(
          name + " is " + text(name) + ", but must be " + String.join(" or ", allowed));
    }
    return text(name);
  }
}
