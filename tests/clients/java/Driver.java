import com.alibaba.nacos.api.NacosFactory;
import com.alibaba.nacos.api.PropertyKeyConst;
import com.alibaba.nacos.api.config.ConfigService;
import com.alibaba.nacos.api.config.listener.AbstractListener;
import com.alibaba.nacos.api.config.listener.Listener;
import com.alibaba.nacos.api.exception.NacosException;
import com.alibaba.nacos.api.naming.NamingMaintainService;
import com.alibaba.nacos.api.naming.NamingService;
import com.alibaba.nacos.api.naming.listener.EventListener;
import com.alibaba.nacos.api.naming.listener.NamingEvent;
import com.alibaba.nacos.api.naming.pojo.Instance;
import com.alibaba.nacos.api.naming.pojo.ListView;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;

/**
 * Drives the public Java client for a test: ../README.md has the commands. Compiled once, against the
 * newest client; a method that an older one lacks is an error when it is called.
 */
public final class Driver {
  private static final long TIMEOUT_MS = 10000;
  private static final ObjectMapper JSON =
      new ObjectMapper().configure(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES, false);
  // Clients may print; only answers and events go to the standard output.
  private static final PrintStream OUT =
      new PrintStream(System.out, true, StandardCharsets.UTF_8);

  /** Created by the command `connect`. */
  private static final class Connection {
    final Properties properties;
    final NamingService naming;
    final ConfigService config;
    final Map<String, EventListener> subscribers = new HashMap<>();
    final Map<String, Listener> watchers = new HashMap<>();

    Connection(Properties properties) throws NacosException {
      this.properties = properties;
      naming = NacosFactory.createNamingService(properties);
      config = NacosFactory.createConfigService(properties);
    }
  }

  private final Map<String, Connection> connections = new HashMap<>();

  public static void main(String[] arguments) throws Exception {
    System.setOut(System.err);
    Driver driver = new Driver();
    BufferedReader commands =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = commands.readLine(); line != null; line = commands.readLine()) {
      driver.perform(JSON.readTree(line));
    }
    System.exit(0); // The clients' threads would keep running.
  }

  static void say(Object... namesAndValues) {
    Map<String, Object> told = new LinkedHashMap<>();
    for (int i = 0; i < namesAndValues.length; i += 2) {
      told.put((String) namesAndValues[i], namesAndValues[i + 1]);
    }
    try {
      OUT.println(JSON.writeValueAsString(told));
    } catch (java.io.IOException failure) {
      throw new IllegalStateException(failure);
    }
  }

  private void perform(JsonNode command) {
    long id = command.get("id").asLong();
    try {
      say("id", id, "value", valueOf(command));
    } catch (NacosException refused) {
      say("id", id, "error", refused.getErrCode() + " " + refused.getErrMsg());
    } catch (Exception | LinkageError failure) {
      say("id", id, "error", failure.toString());
    }
  }

  private Object valueOf(JsonNode c) throws Exception {
    String as = text(c, "as", "");
    if (c.get("do").asText().equals("connect")) {
      connections.put(as, new Connection(properties(c)));
      return null;
    }
    Connection connection = connections.get(as);
    switch (c.get("do").asText()) {
      case "status":
        return connection.naming.getServerStatus();
      case "close":
        connections.remove(as);
        connection.naming.shutDown();
        connection.config.shutDown();
        return null;
      case "publish":
      case "cas":
      case "get":
      case "remove":
      case "watch":
      case "unwatch":
        return ofConfiguration(connection, as, c);
      case "fuzzy_services":
      case "fuzzy_configurations":
      case "lock":
      case "agents":
        return SinceThree.valueOf(connection.naming, connection.config, connection.properties, c);
      default:
        return ofService(connection, as, c);
    }
  }

  private static Properties properties(JsonNode c) {
    Properties properties = new Properties();
    properties.setProperty(PropertyKeyConst.SERVER_ADDR, c.get("servers").asText());
    if (c.has("user")) {
      properties.setProperty(PropertyKeyConst.USERNAME, c.get("user").asText());
      properties.setProperty(PropertyKeyConst.PASSWORD, c.get("password").asText());
    }
    if (c.has("tag")) {
      properties.setProperty("nacos.app.conn.labels", "Vipserver-Tag=" + c.get("tag").asText());
    }
    c.path("properties").fields().forEachRemaining(
        each -> properties.setProperty(each.getKey(), each.getValue().asText()));
    return properties;
  }

  private static Object ofService(Connection connection, String as, JsonNode c) throws Exception {
    NamingService naming = connection.naming;
    String group = text(c, "group", "DEFAULT_GROUP");
    String service = text(c, "service", "");
    switch (c.get("do").asText()) {
      case "register":
        naming.registerInstance(service, group, instance(c.get("instance")));
        return null;
      case "deregister":
        naming.deregisterInstance(service, group, instance(c.get("instance")));
        return null;
      case "register_all":
        naming.batchRegisterInstance(service, group, instances(c));
        return null;
      case "deregister_some":
        naming.batchDeregisterInstance(service, group, instances(c));
        return null;
      case "list":
        return c.path("healthy").asBoolean()
            ? naming.selectInstances(service, group, clusters(c), true, subscribing(c))
            : naming.getAllInstances(service, group, clusters(c), subscribing(c));
      case "one":
        return naming.selectOneHealthyInstance(service, group, clusters(c), subscribing(c));
      case "subscribe":
        EventListener subscriber = event ->
            say("event", "hosts", "as", as, "service", service,
                "hosts", ((NamingEvent) event).getInstances());
        connection.subscribers.put(service, subscriber);
        naming.subscribe(service, group, subscriber);
        return null;
      case "unsubscribe":
        naming.unsubscribe(service, group, connection.subscribers.remove(service));
        return null;
      case "services":
        ListView<String> page = naming.getServicesOfServer(1, c.get("size").asInt(), group);
        return Map.of("count", page.getCount(), "names", page.getData());
      case "update":
        NamingMaintainService maintenance =
            NacosFactory.createMaintainService(connection.properties);
        maintenance.updateInstance(service, group, instance(c.get("instance")));
        maintenance.shutDown();
        return null;
      default:
        throw new IllegalArgumentException("no such command");
    }
  }

  private static Object ofConfiguration(Connection connection, String as, JsonNode c)
      throws Exception {
    ConfigService config = connection.config;
    String group = text(c, "group", "DEFAULT_GROUP");
    String name = c.get("dataId").asText();
    switch (c.get("do").asText()) {
      case "publish":
        return config.publishConfig(name, group, c.get("content").asText());
      case "cas":
        return config.publishConfigCas(name, group, c.get("content").asText(),
            c.get("md5").asText());
      case "get":
        return config.getConfig(name, group, TIMEOUT_MS);
      case "remove":
        return config.removeConfig(name, group);
      case "watch":
        Listener watcher = new AbstractListener() {
          @Override
          public void receiveConfigInfo(String content) {
            say("event", "config", "as", as, "dataId", name, "content", content);
          }
        };
        connection.watchers.put(name, watcher);
        config.addListener(name, group, watcher);
        return null;
      default:
        config.removeListener(name, group, connection.watchers.remove(name));
        return null;
    }
  }

  private static String text(JsonNode c, String name, String otherwise) {
    return c.has(name) ? c.get(name).asText() : otherwise;
  }

  private static boolean subscribing(JsonNode c) {
    return c.path("subscribe").asBoolean();
  }

  private static List<String> clusters(JsonNode c) {
    List<String> clusters = new ArrayList<>();
    c.path("clusters").forEach(each -> clusters.add(each.asText()));
    return clusters;
  }

  private static Instance instance(JsonNode given) throws Exception {
    return JSON.treeToValue(given, Instance.class);
  }

  private static List<Instance> instances(JsonNode c) throws Exception {
    List<Instance> instances = new ArrayList<>();
    for (JsonNode each : c.get("instances")) {
      instances.add(instance(each));
    }
    return instances;
  }
}
