package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"

	"github.com/redis/go-redis/v9"
)

// useVerified is go-redis's counterpart of the programs in ../verified.
func useVerified() {
	pem, err := os.ReadFile(os.Getenv("CA_FILE"))
	if err != nil {
		panic(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	options := &redis.UniversalOptions{
		Addrs:            []string{os.Getenv("HOST") + ":7001"},
		Password:         os.Getenv("PASSWORD"),
		SentinelPassword: os.Getenv("PASSWORD"),
		IsClusterMode:    os.Getenv("MODE") == "cluster",
		TLSConfig:        &tls.Config{RootCAs: roots},
	}
	if os.Getenv("MODE") == "sentinel" {
		options.MasterName = "tgcache"
	}
	count, err := redis.NewUniversalClient(options).Incr(ctx, "count").Result()
	if err != nil {
		panic(err)
	}
	fmt.Println(count)
}
