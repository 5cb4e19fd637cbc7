package shop;

import java.util.List;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.context.annotation.Bean;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestTemplate;

/** A Spring Cloud application that serves its configuration and discovered services over HTTP. */
@SpringBootApplication
public class Shop {
  public static void main(String[] arguments) {
    SpringApplication.run(Shop.class, arguments);
  }

  @Bean
  @LoadBalanced
  RestTemplate balanced() {
    return new RestTemplate();
  }

  @RestController
  @RefreshScope
  static class Greeting {
    @Value("${greeting}")
    private String greeting;

    @GetMapping("/greeting")
    String greeting() {
      return greeting;
    }
  }

  @RestController
  static class Services {
    private final DiscoveryClient discovery;
    private final RestTemplate balanced;

    Services(DiscoveryClient discovery, RestTemplate balanced) {
      this.discovery = discovery;
      this.balanced = balanced;
    }

    @GetMapping("/services")
    List<String> services() {
      return discovery.getServices();
    }

    @GetMapping("/instances/{service}")
    List<Integer> instances(@PathVariable String service) {
      return discovery.getInstances(service).stream().map(ServiceInstance::getPort).toList();
    }

    /** The response of one instance of the service. */
    @GetMapping("/call/{service}")
    String call(@PathVariable String service) {
      return balanced.getForObject("http://" + service + "/", String.class);
    }
  }
}
