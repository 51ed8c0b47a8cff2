// Clients for Go that a test drives: a JSON array with a command per line in, a JSON object with the
// reply per line out. Arguments: the file, the name of the client, and the addresses of the nodes.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
)

var ctx = context.Background()

// secure returns nil if the nodes are reached in plain text.
func secure() *tls.Config {
	if os.Getenv("REDIS_SCHEME") != "rediss" {
		return nil
	}
	return &tls.Config{}
}

// execute runs a command. A reply of nil means that the key does not exist.
type execute func(words []string) (any, error)

func goRedis(client redis.UniversalClient) execute {
	return func(words []string) (any, error) {
		args := make([]any, len(words))
		for at, word := range words {
			args[at] = word
		}
		reply, err := client.Do(ctx, args...).Result()
		if errors.Is(err, redis.Nil) {
			return nil, nil
		}
		return reply, err
	}
}

func useRueidis(addresses []string, isCached bool) execute {
	client, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: addresses, TLSConfig: secure()})
	if err != nil {
		panic(err)
	}
	hits := int64(0)
	return func(words []string) (any, error) {
		var result rueidis.RedisResult
		if words[0] == "HITS" {
			return hits, nil
		}
		if isCached && words[0] == "GET" {
			result = client.DoCache(ctx, client.B().Get().Key(words[1]).Cache(), time.Hour)
			if result.IsCacheHit() {
				hits++
			}
		} else if len(words) == 1 {
			result = client.Do(ctx, client.B().Arbitrary(words[0]).Build())
		} else {
			result = client.Do(ctx, client.B().Arbitrary(words[0]).Keys(words[1]).Args(words[2:]...).Build())
		}
		reply, err := result.ToAny()
		if rueidis.IsRedisNil(err) {
			return nil, nil
		}
		return reply, err
	}
}

// locked adds one to a number in two steps, which only a lock makes safe.
func locked(client redis.UniversalClient) execute {
	locks := redsync.New(goredis.NewPool(client))
	run := goRedis(client)
	return func(words []string) (any, error) {
		if words[0] != "INCR" {
			return run(words)
		}
		lock := locks.NewMutex("lock:"+words[1], redsync.WithExpiry(20*time.Second), redsync.WithTries(1000))
		if err := lock.Lock(); err != nil {
			return nil, err
		}
		defer lock.Unlock()
		count, err := client.Get(ctx, words[1]).Int()
		if err != nil && !errors.Is(err, redis.Nil) {
			return nil, err
		}
		return count + 1, client.Set(ctx, words[1], count+1, 0).Err()
	}
}

func connect(name string, addresses []string) execute {
	switch name {
	case "go-redis Client":
		return goRedis(redis.NewClient(&redis.Options{Addr: addresses[0], TLSConfig: secure()}))
	case "go-redis ClusterClient":
		return goRedis(redis.NewClusterClient(&redis.ClusterOptions{Addrs: addresses, TLSConfig: secure()}))
	case "redsync":
		return locked(redis.NewClusterClient(&redis.ClusterOptions{Addrs: addresses, TLSConfig: secure()}))
	case "rueidis":
		return useRueidis(addresses, false)
	case "rueidis with its cache":
		return useRueidis(addresses, true)
	case "producer":
		return addJobs()
	}
	panic("unknown client: " + name)
}

func text(reply any) any {
	if number, isNumber := reply.(int64); isNumber {
		return strconv.FormatInt(number, 10)
	}
	if reply == nil {
		return nil
	}
	return fmt.Sprint(reply)
}

func main() {
	if os.Args[2] == "worker" {
		workOnJobs()
		return
	}
	if os.Args[2] == "verified" {
		useVerified()
		return
	}
	run := connect(os.Args[2], os.Args[3:])
	lines := bufio.NewScanner(os.Stdin)
	answers := json.NewEncoder(os.Stdout)
	for lines.Scan() {
		var words []string
		if err := json.Unmarshal(lines.Bytes(), &words); err != nil {
			panic(err)
		}
		answer := map[string]any{}
		if reply, err := run(words); err != nil {
			answer["error"] = err.Error()
		} else {
			answer["reply"] = text(reply)
		}
		answers.Encode(answer)
	}
}
