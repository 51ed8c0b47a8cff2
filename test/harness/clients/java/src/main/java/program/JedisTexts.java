package program;

import java.net.URI;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisClusterClient;

/** Keeps texts with the cluster client of Jedis. */
@RestController
class JedisTexts {
  private final RedisClusterClient jedis;

  JedisTexts(@Value("${urls}") String[] urls) {
    var nodes = Stream.of(urls).map(url -> HostAndPort.from(URI.create(url).getAuthority()));
    var config = DefaultJedisClientConfig.builder().ssl(urls[0].startsWith("rediss:"));
    jedis =
        RedisClusterClient.builder()
            .nodes(nodes.collect(Collectors.toSet()))
            .clientConfig(config.build())
            .build();
  }

  @PutMapping("/jedis/{key}")
  void set(@PathVariable String key, @RequestBody String text) {
    jedis.set("jedis:" + key, text);
  }

  @GetMapping("/jedis/{key}")
  String get(@PathVariable String key) {
    return jedis.get("jedis:" + key);
  }
}
