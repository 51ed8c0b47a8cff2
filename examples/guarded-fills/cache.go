// Reads a key through the cache, with a guarded fill.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/redis/go-redis/v9"
)

type loader func() (string, error)

func getOrLoad(ctx context.Context, client *redis.Client, key string, load loader) (string, error) {
	reply, err := client.Do(ctx, "TGCACHE", "GET", key).Slice()
	if err != nil {
		return "", err
	}
	if value, found := reply[1].(string); found {
		return value, nil
	}
	value, err := load()
	if err != nil {
		return "", err
	}
	// The cluster refuses this with nil if the key was written or deleted since the miss.
	err = client.Do(ctx, "SET", key, value, "EX", 600, "IFUNCHANGED", reply[0]).Err()
	if err != nil && !errors.Is(err, redis.Nil) {
		log.Printf("%s may not be cached: %v", key, err)
	}
	return value, nil
}

func ask() (row string, err error) {
	fmt.Print("row? ")
	_, err = fmt.Scanln(&row)
	return row, err
}

func main() {
	options, err := redis.ParseURL(cmp.Or(os.Getenv("TGCACHE"), "redis://127.0.0.1:7001"))
	if err != nil {
		log.Fatal(err)
	}
	value, err := getOrLoad(context.Background(), redis.NewClient(options), os.Args[1], ask)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(value)
}
