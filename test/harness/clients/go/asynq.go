package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/hibiken/asynq"
)

// isFirst returns true at the first call for a job, whichever process makes it.
func isFirst(job string) bool {
	file, err := os.OpenFile(filepath.Join(os.Getenv("JOBS_DIR"), job), os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return false
	}
	file.Close()
	return true
}

func runJob(_ context.Context, task *asynq.Task) error {
	job := string(task.Payload())
	if job == "killing" && isFirst(job) {
		// Process 0 is the group of the worker, with all its processes.
		syscall.Kill(0, syscall.SIGKILL)
	}
	if strings.HasPrefix(job, "failing") && isFirst(job) {
		return errors.New("the first attempt fails")
	}
	done, err := os.OpenFile(filepath.Join(os.Getenv("JOBS_DIR"), "done"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer done.Close()
	_, err = done.WriteString(job + "\n")
	return err
}

// workOnJobs is the worker of ../queues/libraries.ts.
func workOnJobs() {
	soon := func(int, error, *asynq.Task) time.Duration { return time.Second / 2 }
	server := asynq.NewServer(jobServer(), asynq.Config{Concurrency: 10, RetryDelayFunc: soon})
	if err := server.Run(asynq.HandlerFunc(runJob)); err != nil {
		panic(err)
	}
}

// addJobs returns the producer of ../queues/libraries.ts.
func addJobs() execute {
	client := asynq.NewClient(jobServer())
	return func(words []string) (any, error) {
		job := words[0]
		options := []asynq.Option{}
		if strings.HasPrefix(job, "delayed") {
			options = append(options, asynq.ProcessIn(time.Second/2))
		}
		_, err := client.Enqueue(asynq.NewTask("job", []byte(job)), options...)
		return job, err
	}
}

func jobServer() asynq.RedisClientOpt {
	return asynq.RedisClientOpt{Addr: os.Getenv("JOBS_SERVER"), TLSConfig: secure()}
}
