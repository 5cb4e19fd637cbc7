package shop;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.sql.ResultSet;
import java.util.HashMap;
import java.util.Map;
import org.apache.dubbo.config.ApplicationConfig;
import org.apache.dubbo.config.ProtocolConfig;
import org.apache.dubbo.config.ReferenceConfig;
import org.apache.dubbo.config.RegistryConfig;
import org.apache.dubbo.config.ServiceConfig;
import org.apache.dubbo.config.bootstrap.DubboBootstrap;

/**
 * A Dubbo provider or consumer. Reads one JSON command per line, and prints
 * one response per line.
 *
 * <pre>
 * {"id":1,"do":"provide","application":"a","registry":"nacos://…","ports":[1,2]}
 * {"id":1,"do":"consume","application":"b","registry":"nacos://…"}
 * {"id":2,"do":"call"}    the application that answered
 * {"id":3,"do":"provide_versions","versions":["v1"]}    and "consume_versions"
 * </pre>
 */
public final class DubboDriver {
  private static final int TIMEOUT_MS = 2000;
  private static final PrintStream OUT = new PrintStream(System.out, true, StandardCharsets.UTF_8);

  private static Greeter greeter;

  private DubboDriver() {}

  public static void main(String[] arguments) throws Exception {
    System.setOut(System.err);
    ObjectMapper json = new ObjectMapper();
    BufferedReader commands =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = commands.readLine(); line != null; line = commands.readLine()) {
      JsonNode command = json.readTree(line);
      Map<String, Object> answer = new HashMap<>();
      answer.put("id", command.get("id").asLong());
      try {
        answer.put("value", valueOf(command));
      } catch (Exception failure) {
        answer.put("error", failure.toString());
      }
      OUT.println(json.writeValueAsString(answer));
    }
    System.exit(0);
  }

  private static String valueOf(JsonNode command) throws Exception {
    switch (command.get("do").asText()) {
      case "provide":
        provide(command);
        return null;
      case "consume":
        ReferenceConfig<Greeter> reference = new ReferenceConfig<>();
        reference.setInterface(Greeter.class);
        reference.setCheck(false);
        reference.setTimeout(TIMEOUT_MS);
        application(command).reference(reference).start();
        greeter = reference.get();
        return null;
      case "provide_versions":
      case "consume_versions":
        versions(command.get("versions"), command.get("do").asText().startsWith("provide"));
        return null;
      default:
        return greeter.greet("you");
    }
  }

  private static DubboBootstrap application(JsonNode command) {
    ApplicationConfig application = new ApplicationConfig(command.get("application").asText());
    application.setQosEnable(false); // It would listen on all addresses.
    application.setMetadataType("remote"); // In the metadata centre.
    RegistryConfig registry = new RegistryConfig(command.get("registry").asText());
    registry.setRegisterMode("all"); // By interface, as before Dubbo 3, and by application.
    return DubboBootstrap.getInstance().application(application).registry(registry);
  }

  private static void provide(JsonNode command) throws Exception {
    DubboBootstrap bootstrap = application(command);
    String[] names = {"dubbo", "tri"};
    for (int i = 0; i < names.length; i++) {
      ProtocolConfig protocol = new ProtocolConfig(names[i], command.get("ports").get(i).asInt());
      protocol.setId(names[i]);
      protocol.setHost("127.0.0.1");
      bootstrap.protocol(protocol);
    }
    String own = command.get("application").asText();
    bootstrap.service(service(Greeter.class, name -> own));
    // The names of its many methods become metadata of its instances.
    bootstrap.service(service(ResultSet.class, (ResultSet) Proxy.newProxyInstance(
        DubboDriver.class.getClassLoader(), new Class<?>[] {ResultSet.class},
        (proxy, method, arguments) -> null)));
    bootstrap.start();
  }

  /** To the registry each version of an interface is a service, as another interface would be. */
  private static void versions(JsonNode versions, boolean provides) {
    DubboBootstrap.Module module = DubboBootstrap.getInstance().newModule();
    for (JsonNode version : versions) {
      if (provides) {
        ServiceConfig<Greeter> service = service(Greeter.class, name -> name);
        service.setVersion(version.asText());
        service.setProtocolIds("dubbo");
        module.service(service);
      } else {
        ReferenceConfig<Greeter> reference = new ReferenceConfig<>();
        reference.setInterface(Greeter.class);
        reference.setVersion(version.asText());
        reference.setCheck(true); // The start fails when one has no provider.
        module.reference(reference);
      }
    }
    module.getModuleModel().getDeployer().start();
  }

  private static <T> ServiceConfig<T> service(Class<T> type, T offered) {
    ServiceConfig<T> service = new ServiceConfig<>();
    service.setInterface(type);
    service.setRef(offered);
    return service;
  }
}
