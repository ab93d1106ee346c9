// The load of test/e2e/sick-clients.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func init() { cases["each-call"] = eachCall }

// eachCall repeats each kind of call until stdin ends. It logs each call's start in Unix ms, its kind and its outcome.
func eachCall(c *clientv3.Client) any {
	session := must(concurrency.NewSession(c))
	// The client takes its connected endpoints in turn, so each server gets one watch and one stream of keep-alives.
	for members := map[uint64]bool{}; len(members) < len(c.Endpoints()); {
		members[must(c.Get(ctx, *name)).Header.MemberId] = true
	}
	var watches []clientv3.WatchChan
	var leases []clientv3.LeaseID
	for at := range c.Endpoints() {
		watches = append(watches, clientv3.NewWatcher(c).Watch(ctx, *name+"/watched", clientv3.WithCreatedNotify()))
		<-watches[at]
	}
	for range c.Endpoints() {
		leases = append(leases, must(c.Grant(ctx, 10)).ID)
	}
	var renewals []<-chan *clientv3.LeaseKeepAliveResponse
	for at, lease := range leases {
		renewals = append(renewals, must(clientv3.NewLease(c).KeepAlive(ctx, lease)))
		<-renewals[at]
	}
	exists := clientv3.Compare(clientv3.Version(*name), ">", 0)
	repeat("Get", func(ctx context.Context) error { return errorOf(c.Get(ctx, *name)) })
	repeat("Put", func(ctx context.Context) error { return errorOf(c.Put(ctx, *name, "1")) })
	for kind, op := range map[string]clientv3.Op{"ReadTxn": clientv3.OpGet(*name), "Txn": clientv3.OpPut(*name, "2")} {
		repeat(kind, func(ctx context.Context) error { return errorOf(c.Txn(ctx).If(exists).Then(op).Commit()) })
	}
	// Two contenders, so that each also waits for the other.
	for _, contender := range []*concurrency.Session{session, must(concurrency.NewSession(c))} {
		repeat("Mutex", func(ctx context.Context) error {
			mutex := concurrency.NewMutex(contender, *name+"/mutex")
			if err := mutex.Lock(ctx); err != nil {
				return err
			}
			time.Sleep(300 * time.Millisecond)
			return mutex.Unlock(ctx)
		})
	}
	repeat("Watch", func(ctx context.Context) error {
		put, err := c.Put(ctx, *name+"/watched", "1")
		if err != nil {
			return fmt.Errorf("its Put: %w", err)
		}
		return receiveFromAll(ctx, watches, func(response clientv3.WatchResponse) bool {
			count := len(response.Events)
			return count > 0 && response.Events[count-1].Kv.ModRevision >= put.Header.Revision
		})
	})
	repeat("KeepAlive", func(ctx context.Context) error {
		return receiveFromAll(ctx, renewals, func(*clientv3.LeaseKeepAliveResponse) bool { return true })
	})
	return must(io.Copy(io.Discard, os.Stdin))
}

func repeat(kind string, call func(ctx context.Context) error) {
	go func() {
		for ; ; time.Sleep(200 * time.Millisecond) {
			limited, cancel := context.WithTimeout(ctx, 15*time.Second)
			startedAt := time.Now().UnixMilli()
			outcome := "ok"
			if err := call(limited); err != nil {
				outcome = err.Error()
			}
			cancel()
			fmt.Fprintln(os.Stderr, startedAt, kind, outcome)
		}
	}()
}

func receiveFromAll[T any, Stream ~<-chan T](ctx context.Context, streams []Stream, isAwaited func(T) bool) error {
	for _, stream := range streams {
		for isDone := false; !isDone; {
			select {
			case <-ctx.Done():
				return ctx.Err()
			case message, isOpen := <-stream:
				if !isOpen {
					return errors.New("the stream has ended")
				}
				isDone = isAwaited(message)
			}
		}
	}
	return nil
}

func errorOf(_ any, err error) error { return err }
