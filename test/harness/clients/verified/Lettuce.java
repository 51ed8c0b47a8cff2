import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SslOptions;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import java.io.File;

public class Lettuce {
  public static void main(String[] args) {
    String mode = System.getenv("MODE");
    char[] password = System.getenv("PASSWORD").toCharArray();
    SslOptions ssl = SslOptions.builder().trustManager(new File(System.getenv("CA_FILE"))).build();
    RedisURI node =
        RedisURI.Builder.redis(System.getenv("HOST"), 7001).withSsl(true).withPassword(password).build();
    if (mode.equals("cluster")) {
      try (RedisClusterClient client = RedisClusterClient.create(node)) {
        client.setOptions(ClusterClientOptions.builder().sslOptions(ssl).build());
        System.out.println(client.connect().sync().incr("count"));
      }
      return;
    }
    RedisURI master =
        RedisURI.builder().withSentinel(node).withSentinelMasterId("tgcache").withSsl(true)
            .withPassword(password).build();
    try (RedisClient client = RedisClient.create(mode.equals("sentinel") ? master : node)) {
      client.setOptions(ClientOptions.builder().sslOptions(ssl).build());
      System.out.println(client.connect().sync().incr("count"));
    }
  }
}
