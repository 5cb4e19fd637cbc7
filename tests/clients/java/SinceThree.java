import com.alibaba.nacos.api.ai.AiFactory;
import com.alibaba.nacos.api.ai.AiService;
import com.alibaba.nacos.api.config.ConfigService;
import com.alibaba.nacos.api.config.listener.ConfigFuzzyWatchChangeEvent;
import com.alibaba.nacos.api.lock.LockService;
import com.alibaba.nacos.api.lock.model.LockInstance;
import com.alibaba.nacos.api.naming.NamingService;
import com.alibaba.nacos.api.naming.listener.AbstractFuzzyWatchEventWatcher;
import com.alibaba.nacos.api.naming.listener.FuzzyWatchChangeEvent;
import com.alibaba.nacos.api.NacosFactory;
import com.fasterxml.jackson.databind.JsonNode;
import java.util.Properties;
import java.util.concurrent.TimeUnit;

/** The calls of clients since 3.0; a separate class, because older clients lack its types. */
final class SinceThree {
  private static final long PATIENCE_S = 5;
  private static final long LOCK_MS = 60000;

  private SinceThree() {}

  static Object valueOf(NamingService naming, ConfigService config, Properties properties,
      JsonNode c) throws Exception {
    switch (c.get("do").asText()) {
      case "fuzzy_services":
        return naming.fuzzyWatchWithServiceKeys(c.get("pattern").asText(), "DEFAULT_GROUP",
            new AbstractFuzzyWatchEventWatcher() {
              @Override
              public void onEvent(FuzzyWatchChangeEvent event) {
                Driver.say("event", "fuzzy", "name", event.getServiceName(),
                    "change", event.getChangeType());
              }
            }).get(PATIENCE_S, TimeUnit.SECONDS).getData();
      case "fuzzy_configurations":
        return config.fuzzyWatchWithGroupKeys(c.get("pattern").asText(), "DEFAULT_GROUP",
            new com.alibaba.nacos.api.config.listener.AbstractFuzzyWatchEventWatcher() {
              @Override
              public void onEvent(ConfigFuzzyWatchChangeEvent event) {
                Driver.say("event", "fuzzy", "name", event.getDataId(),
                    "change", event.getChangedType());
              }
            }).get(PATIENCE_S, TimeUnit.SECONDS);
      case "lock":
        LockService locks = NacosFactory.createLockService(properties);
        try {
          return locks.remoteTryLock(
              new LockInstance(c.get("key").asText(), LOCK_MS, "NACOS_LOCK"));
        } finally {
          locks.shutdown();
        }
      default:
        AiService agents = AiFactory.createAiService(properties);
        try {
          return agents.getMcpServer("none");
        } finally {
          agents.shutdown();
        }
    }
  }
}
