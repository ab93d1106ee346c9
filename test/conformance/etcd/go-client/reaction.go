// The loads of test/bench/reaction.ts. Each returns its delays in milliseconds.
package main

import (
	"flag"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

var (
	watchAt  = flag.String("watch-at", "", "reaction: the URL of the watchers' server")
	watchers = flag.Int("watchers", 1, "reaction: watches of the key")
	period   = flag.Duration("period", 30*time.Millisecond, "reaction: between the starts of two writes")
)

func init() {
	cases["reaction-grpc"] = func(c *clientv3.Client) any { return reaction(overGrpc(c), overGrpc(connectTo(*watchAt))) }
	cases["reaction-native"] = func(unused *clientv3.Client) any {
		check(unused.Close())
		return reaction(overNativeAPI(*endpoints), overNativeAPI(*watchAt))
	}
	cases["reaction-consul"] = func(unused *clientv3.Client) any {
		check(unused.Close())
		return reaction(overConsulAPI(*endpoints), overConsulAPI(*watchAt))
	}
	cases["reaction-lock"] = handovers
}

// reaction measures from the start of a write until the last watcher has it.
func reaction(writer, watcher store) []float64 {
	const key = "k-watched"
	value := strings.Repeat("v", 100)
	writer.put(key, value)
	// A linearizable read, so that no watch gets the first write.
	watcher.get(key)
	heard := make(chan time.Time, *watchers)
	for range *watchers {
		watcher.watch(key, func() { heard <- time.Now() })
	}
	var delays []float64
	start := time.Now()
	for end := start.Add(*duration); time.Now().Before(end); {
		time.Sleep(time.Until(start.Add(*period)))
		// Consul's API ignores a write of the same value.
		value = (time.Now().Format(time.RFC3339Nano) + value)[:len(value)]
		start = time.Now()
		writer.put(key, value)
		var delay time.Duration
		for range *watchers {
			select {
			case at := <-heard:
				delay = max(delay, at.Sub(start))
			case <-ctx.Done():
				check(ctx.Err())
			}
		}
		delays = append(delays, delay.Seconds()*1000)
	}
	return delays
}

// handovers measures from the start of an unlock until the next contender has the lock. Each endpoint has one
// contender, which unlocks at once and queues again.
func handovers(*clientv3.Client) any {
	urls := strings.Split(*endpoints, ",")
	var guard sync.Mutex
	var delays []float64
	var unlockedAt time.Time
	end := time.Now().Add(*duration)
	inParallel(len(urls), func(at int) {
		session := must(concurrency.NewSession(connectTo(urls[at])))
		defer session.Close()
		for mutex := concurrency.NewMutex(session, "k-lock"); time.Now().Before(end); {
			check(mutex.Lock(ctx))
			guard.Lock()
			if !unlockedAt.IsZero() {
				delays = append(delays, time.Since(unlockedAt).Seconds()*1000)
			}
			unlockedAt = time.Now()
			guard.Unlock()
			check(mutex.Unlock(ctx))
		}
	})
	return delays
}

// overConsulAPI watches one key with blocking queries, in Consul's default consistency mode.
func overConsulAPI(url string) store {
	send := httpSender(url)
	indexOf := func(path string) string { return drain(send("GET", "/v1/kv/"+path, "")).Get("X-Consul-Index") }
	return store{
		put: func(key, value string) { drain(send("PUT", "/v1/kv/"+key, value)) },
		get: func(key string) { indexOf(key + "?consistent") },
		watch: func(key string, onEvent func()) {
			index := indexOf(key)
			go func() {
				for {
					if next := indexOf(key + "?index=" + index); next != index {
						index = next
						onEvent()
					}
				}
			}()
		},
	}
}
