// Makes every call of the maintainer client against the empty single node at args[0]. Exits with 1
// at the first wrong result, or if the client has a call that this program does not make.

import com.alibaba.nacos.api.config.model.ConfigCloneInfo;
import com.alibaba.nacos.api.config.model.SameConfigPolicy;
import com.alibaba.nacos.api.exception.NacosException;
import com.alibaba.nacos.api.exception.runtime.NacosDeserializationException;
import com.alibaba.nacos.api.naming.pojo.Instance;
import com.alibaba.nacos.api.naming.pojo.Service;
import com.alibaba.nacos.api.naming.pojo.healthcheck.AbstractHealthChecker;
import com.alibaba.nacos.api.naming.pojo.maintainer.ClusterInfo;
import com.alibaba.nacos.maintainer.client.config.ConfigMaintainerFactory;
import com.alibaba.nacos.maintainer.client.config.ConfigMaintainerService;
import com.alibaba.nacos.maintainer.client.core.CoreMaintainerService;
import com.alibaba.nacos.maintainer.client.naming.NamingMaintainerFactory;
import com.alibaba.nacos.maintainer.client.naming.NamingMaintainerService;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;

public class Maintainer {
  static final String IP = "127.0.0.1";
  static final Set<String> notCalled = new TreeSet<>();

  static <T> T watched(Class<T> kind, T client) {
    Arrays.stream(kind.getMethods()).filter(m -> !m.isDefault())
        .forEach(m -> notCalled.add(m.getName()));
    return kind.cast(Proxy.newProxyInstance(kind.getClassLoader(), new Class<?>[] {kind},
        (proxy, method, arguments) -> {
          notCalled.remove(method.getName());
          try {
            return method.invoke(client, arguments);
          } catch (InvocationTargetException failure) {
            throw failure.getCause();
          }
        }));
  }

  /** Compares the values, joined by spaces. */
  static void same(String expected, Object... values) {
    String found = String.join(" ", Arrays.stream(values).map(String::valueOf).toList());
    if (!found.equals(expected)) throw new AssertionError(found + " and not " + expected);
  }

  static void rejected(String reason, Callable<?> call) throws Exception {
    try {
      call.call();
    } catch (NacosException failure) {
      if (failure.getMessage().contains(reason)) return;
      throw failure;
    }
    throw new AssertionError("not rejected: " + reason);
  }

  /** These calls do not expect the Result that Nacos, too, puts around the data. */
  static void unreadable(Callable<?> call) throws Exception {
    try {
      call.call();
    } catch (NacosDeserializationException expected) {
      return;
    }
    throw new AssertionError("the client can read this response now: check its value");
  }

  static void core(CoreMaintainerService c, String address) throws Exception {
    same("true true standalone", c.liveness(), c.readiness(),
        c.getServerState().get("startup_mode"));
    same(address, c.listClusterNodes("127.", "UP").iterator().next().getAddress());
    same("[] {}", c.getIdGenerators(), c.getCurrentClients());
    same(address, c.getClusterLoaderMetrics().getDetail().get(0).getAddress());
    c.updateLogLevel("core", "info");
    c.smartReloadCluster("0.2");
    c.raftOps("doSnapshot", "", "kv");
    rejected("Not support command", () -> c.raftOps("odd", "-", "kv"));
    rejected("no other node", () -> c.reloadConnectionCount(0, ""));
    rejected("no other node", () -> c.reloadSingleClient("none", ""));
    rejected("no list to look up", () -> c.updateLookupMode("file"));
    rejected("not found", () -> c.listPlugins("auth"));
    rejected("not found", () -> c.getPluginDetail("auth", "nacos"));
    rejected("not found", () -> c.getPluginAvailability("auth", "nacos"));
    rejected("not found", () -> { c.updatePluginStatus("auth", "nacos", true); return null; });
    rejected("not found", () -> { c.updatePluginConfig("auth", "nacos", Map.of()); return null; });
    same("true true true", c.createNamespace("dev", "Dev", "d"), c.checkNamespaceIdExist("dev"),
        c.updateNamespace("dev", "Development", "e"));
    same("Development", c.getNamespace("dev").getNamespaceShowName());
    same("[public, dev]", c.getNamespaceList().stream().map(n -> n.getNamespace()).toList());
    same("true false", c.deleteNamespace("dev"), c.checkNamespaceIdExist("dev"));
  }

  static void configurations(ConfigMaintainerService c) throws Exception {
    c.publishConfig("a", "G", "dev", "1", "shop", "ann", "x,y", "first", "yaml");
    c.publishConfig("a", "G", "dev", "2", "shop", "ann", "x,y", "first", "yaml");
    var changes = c.listConfigHistory("a", "G", "dev", 1, 9).getPageItems();
    same("2 G ann", changes.size(), changes.get(0).getGroupName(), changes.get(0).getSrcUser());
    same("1", c.getConfigHistoryInfo("a", "G", "dev", changes.get(0).getId()).getContent());
    long id = c.getConfig("a", "G", "dev").getId();
    same("1", c.getPreviousConfigHistoryInfo("a", "G", "dev", id).getContent());
    same("true", c.updateConfigMetadata("a", "G", "dev", "second", "z"));
    var one = c.getConfig("a", "G", "dev");
    same("dev G 2 shop z second yaml", one.getNamespaceId(), one.getGroupName(), one.getContent(),
        one.getAppName(), one.getConfigTags(), one.getDesc(), one.getType());
    var listed = c.getConfigListByNamespace("dev").get(0);
    same("dev G a", listed.getNamespaceId(), listed.getGroupName(), listed.getDataId());
    same("G", c.searchConfigByDetails("*", "", "dev", "blur", "", "yaml", "z", "shop", 1, 9)
        .getPageItems().get(0).getGroupName());
    c.publishBetaConfig("a", "G", "dev", "3", "shop", "ann", "", "", "yaml", "127.0.0.9");
    var beta = c.queryBeta("a", "G", "dev");
    same("3 beta true", beta.getContent(), beta.getGrayName(), c.stopBeta("a", "G", "dev"));
    var copy = new ConfigCloneInfo();
    copy.setConfigId(id);
    copy.setTargetDataId("b");
    same("1", c.cloneConfig("dev", List.of(copy), "ann", SameConfigPolicy.ABORT).get("succCount"));
    same("config ip", c.getListeners("a", "G", "dev", true).getQueryType(),
        c.getAllSubClientConfigByIp(IP, true, "dev", true).getQueryType());
    c.updateLocalCacheFromStore();
    c.setLogLevel("config-server", "info");
    same("true true []", c.deleteConfig("b", "G", "dev"), c.deleteConfigs(List.of(id)),
        c.getConfigListByNamespace("dev"));
  }

  static void naming(NamingMaintainerService c) throws Exception {
    var service = new Service();
    service.setNamespaceId("dev");
    service.setGroupName("G");
    service.setName("orders");
    service.setEphemeral(false);
    same("ok", c.createService(service));
    service.setProtectThreshold(0.5f);
    same("ok", c.updateService(service));
    var cluster = new ClusterInfo();
    cluster.setClusterName("east");
    cluster.setHealthChecker(new AbstractHealthChecker.None());
    cluster.setHealthyCheckPort(7002);
    cluster.setUseInstancePortForCheck(false);
    same("ok", c.updateCluster(service, cluster));
    var detail = c.getServiceDetail(service);
    var east = detail.getClusterMap().get("east");
    same("dev 0.5 NONE 7002 false", detail.getNamespaceId(), detail.getProtectThreshold(),
        east.getHealthChecker().getType(), east.getHealthyCheckPort(),
        east.isUseInstancePortForCheck());

    var instance = new Instance();
    instance.setIp(IP);
    instance.setPort(7001);
    instance.setClusterName("east");
    instance.setEphemeral(false);
    instance.setEnabled(false);
    same("ok", c.registerInstance(service, instance));
    var shown = c.getInstanceDetail(service, instance);
    same("false false", shown.isEnabled(), shown.isEphemeral());
    instance.setWeight(2);
    same("ok", c.updateInstance(service, instance));
    instance.setWeight(3);
    same("ok", c.partialUpdateInstance(service, instance));
    c.batchUpdateInstanceMetadata(service, List.of(instance),
        new HashMap<>(Map.of("a", "1", "b", "2")));
    c.batchDeleteInstanceMetadata(service, List.of(instance), new HashMap<>(Map.of("a", "")));
    instance.setHealthy(false);
    same("ok", c.updateInstanceHealthStatus(service, instance));
    shown = c.listInstances(service, "east", false).get(0);
    same("3.0 {b=2} false", shown.getWeight(), shown.getMetadata(), shown.isHealthy());
    same("orders", c.listServices("dev", "G", "ord", true, 1, 9).getPageItems().get(0).getName());
    detail = c.listServicesWithDetail("dev", "G", "ord", 1, 9).getPageItems().get(0);
    same("orders 7001", detail.getServiceName(),
        detail.getClusterMap().get("east").getHosts().get(0).getPort());

    unreadable(c::getClientList);
    unreadable(c::listSelectorTypes);
    unreadable(c::getHealthCheckers);
    String client = IP + ":7001#false";
    same("7001", c.getClientDetail(client).getClientPort());
    var published = c.getPublishedServiceList(client).get(0);
    same("dev G east", published.getNamespaceId(), published.getGroupName(),
        published.getPublisherInfo().getClusterName());
    same("east", c.getPublishedClientList("dev", "G", "orders", IP, 7001).get(0).getClusterName());
    same("[] [] 0", c.getSubscribeServiceList(client),
        c.getSubscribeClientList("dev", "G", "orders", IP, 7001),
        c.getSubscribers(service, 1, 9, true).getTotalCount());
    same("1 ok", c.getMetrics(false).getInstanceCount(), c.setLogLevel("naming-main", "info"));
    same("ok ok", c.deregisterInstance(service, instance), c.removeService(service));
  }

  public static void main(String[] args) {
    try {
      var config = watched(ConfigMaintainerService.class,
          ConfigMaintainerFactory.createConfigMaintainerService(args[0]));
      var naming = watched(NamingMaintainerService.class,
          NamingMaintainerFactory.createNamingMaintainerService(args[0]));
      core(naming, args[0]);
      configurations(config);
      naming(naming);
      naming.shutdown();
      same("[]", notCalled);
    } catch (Exception | AssertionError failure) {
      failure.printStackTrace(System.out);
      System.exit(1);
    }
    System.exit(0);
  }
}
