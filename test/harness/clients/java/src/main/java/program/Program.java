package program;

import jakarta.servlet.http.HttpSession;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RRateLimiter;
import org.redisson.api.RateType;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cache.annotation.CachePut;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.annotation.Bean;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.cache.RedisCacheWriter.RedisCacheWriterConfigurer;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.http.HttpStatus;
import org.springframework.stereotype.Component;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.bind.annotation.RestControllerAdvice;

/** A web service that keeps texts in tgcache, in the ways that Spring and Redisson offer. */
@SpringBootApplication
@EnableCaching
@RestController
@RestControllerAdvice
public class Program {
  private final StringRedisTemplate redis;
  private final Prices prices;
  private final Map<String, String> map;
  private final RedissonClient redisson;

  public static void main(String[] args) {
    SpringApplication.run(Program.class, args);
  }

  Program(StringRedisTemplate redis, Prices prices, RedissonClient redisson) {
    this.redis = redis;
    this.prices = prices;
    this.redisson = redisson;
    this.map = redisson.getMap("map");
  }

  @PutMapping("/template/{key}")
  void set(@PathVariable String key, @RequestBody String text) {
    redis.opsForValue().set("template:" + key, text);
  }

  @GetMapping("/template/{key}")
  String get(@PathVariable String key) {
    return redis.opsForValue().get("template:" + key);
  }

  @PutMapping("/session/{key}")
  void remember(HttpSession session, @PathVariable String key, @RequestBody String text) {
    session.setAttribute(key, text);
  }

  @GetMapping("/session/{key}")
  Object recall(HttpSession session, @PathVariable String key) {
    return session.getAttribute(key);
  }

  @PutMapping("/cacheable/{key}")
  void price(@PathVariable String key, @RequestBody String text) {
    prices.change(key, text);
  }

  @GetMapping("/cacheable/{key}")
  String price(@PathVariable String key) {
    return prices.of(key);
  }

  @PutMapping("/map/{key}")
  void put(@PathVariable String key, @RequestBody String text) {
    map.put(key, text);
  }

  @GetMapping("/map/{key}")
  String mapped(@PathVariable String key) {
    return map.get(key);
  }

  /** Returns a number that no other request gets, as long as the lock holds. */
  @PostMapping("/ticket")
  String ticket() {
    RLock lock = redisson.getLock("ticket-lock");
    lock.lock();
    try {
      int next = Integer.parseInt(map.getOrDefault("ticket", "0")) + 1;
      map.put("ticket", String.valueOf(next));
      return String.valueOf(next);
    } finally {
      lock.unlock();
    }
  }

  /** `limiter`: the name of one that permits five requests in an hour. */
  @PostMapping("/limited/{limiter}")
  boolean limited(@PathVariable String limiter) {
    RRateLimiter limits = redisson.getRateLimiter(limiter);
    limits.trySetRate(RateType.OVERALL, 5, Duration.ofHours(1));
    return limits.tryAcquire();
  }

  /** The test reads which error the application got. */
  @ExceptionHandler
  @ResponseStatus(HttpStatus.INTERNAL_SERVER_ERROR)
  String failed(Exception error) {
    Throwable cause = error;
    while (cause.getCause() != null) cause = cause.getCause();
    return cause.toString();
  }

  @Component
  static class Prices {
    private final AtomicInteger misses = new AtomicInteger();

    @CachePut(cacheNames = "prices", key = "#key")
    public String change(String key, String price) {
      return price;
    }

    @Cacheable(cacheNames = "prices", key = "#key")
    public String of(String key) {
      return "miss " + misses.incrementAndGet();
    }
  }

  /** By default, Spring does not wait for the reply when it caches a value. */
  @Bean
  static RedisCacheManager cacheManager(RedisConnectionFactory factory) {
    var writer = RedisCacheWriter.create(factory, RedisCacheWriterConfigurer::immediateWrites);
    return RedisCacheManager.builder(writer).build();
  }

  @Bean(destroyMethod = "shutdown")
  static RedissonClient redisson(@Value("${urls}") String[] urls) {
    Config config = new Config();
    config.useClusterServers().addNodeAddress(urls);
    return Redisson.create(config);
  }
}
