package program;

import io.lettuce.core.RedisClient;
import io.lettuce.core.TrackingArgs;
import io.lettuce.core.support.caching.CacheAccessor;
import io.lettuce.core.support.caching.CacheFrontend;
import io.lettuce.core.support.caching.ClientSideCaching;
import java.net.URI;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;
import org.redisson.Redisson;
import org.redisson.api.RClientSideCaching;
import org.redisson.api.options.ClientSideCachingOptions;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;
import org.redisson.config.Protocol;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisProtocol;
import redis.clients.jedis.csc.CacheConfig;

/** Reads the same keys through the client-side cache of each library, at the first node. */
@RestController
class Caches {
  private final Map<String, UnaryOperator<String>> reads;

  Caches(@Value("${urls}") String[] urls) {
    String url = urls[0];
    reads = Map.of("jedis", jedis(url), "lettuce", lettuce(url), "redisson", redisson(url));
  }

  @GetMapping("/cached/{library}/{key}")
  String get(@PathVariable String library, @PathVariable String key) {
    return reads.get(library).apply(key);
  }

  private static UnaryOperator<String> jedis(String url) {
    var config = DefaultJedisClientConfig.builder().protocol(RedisProtocol.RESP3);
    return redis.clients.jedis.RedisClient.builder()
            .hostAndPort(HostAndPort.from(URI.create(url).getAuthority()))
            .clientConfig(config.ssl(url.startsWith("rediss:")).build())
            .cacheConfig(CacheConfig.builder().maxSize(1000).build())
            .build()
        ::get;
  }

  private static UnaryOperator<String> lettuce(String url) {
    var connection = RedisClient.create(url).connect();
    CacheAccessor<String, String> texts = CacheAccessor.forMap(new ConcurrentHashMap<>());
    CacheFrontend<String, String> cache =
        ClientSideCaching.enable(texts, connection, TrackingArgs.Builder.enabled());
    return cache::get;
  }

  private static UnaryOperator<String> redisson(String url) {
    Config config = new Config();
    config.setProtocol(Protocol.RESP3).useSingleServer().setAddress(url);
    RClientSideCaching cache =
        Redisson.create(config).getClientSideCaching(ClientSideCachingOptions.defaults());
    return key -> cache.<String>getBucket(key, StringCodec.INSTANCE).get();
  }
}
