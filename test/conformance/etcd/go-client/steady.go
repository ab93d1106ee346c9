// The load of test/bench/steady.ts. Both interfaces get the same requests at the same pace.
package main

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"math/rand"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
)

var (
	writeRate = flag.Float64("writes", 100, "steady: writes a second")
	readRate  = flag.Float64("reads", 500, "steady: linearizable reads a second")
)

// Each watch has a prefix with a hundredth of the keys, so each write is one event.
const watchCount, keysOfWatch = 100, 100

// store is one interface. A call that fails ends the program. watch returns when the watch is established.
type store struct {
	put   func(key, value string)
	get   func(key string)
	watch func(prefix string, onEvent func())
}

func init() {
	cases["steady-grpc"] = func(c *clientv3.Client) any { return steady(overGrpc(c)) }
	cases["steady-native"] = func(unused *clientv3.Client) any {
		check(unused.Close())
		return steady(overNativeAPI(*endpoints))
	}
}

// steady runs until stdin ends, and then waits for the event of each write.
func steady(s store) any {
	var writes, reads, events, waited atomic.Int64
	for at := range watchCount {
		s.watch(fmt.Sprintf("k%03d", at), func() { events.Add(1) })
	}
	fmt.Fprintln(os.Stderr, "watching")
	var isOver atomic.Bool
	var all sync.WaitGroup
	// Requests arrive at random, as those of independent clients do, and never wait for earlier ones.
	pace := func(rate float64, seed int64, count *atomic.Int64, call func(key string)) {
		random := rand.New(rand.NewSource(seed))
		for due := time.Now(); rate > 0 && !isOver.Load(); {
			due = due.Add(time.Duration(random.ExpFloat64() / rate * float64(time.Second)))
			time.Sleep(time.Until(due))
			key := fmt.Sprintf("k%05d", random.Intn(watchCount*keysOfWatch))
			all.Go(func() {
				from := time.Now()
				call(key)
				count.Add(1)
				waited.Add(time.Since(from).Microseconds())
			})
		}
	}
	value := strings.Repeat("v", 100)
	from := time.Now()
	all.Go(func() { pace(*writeRate, 1, &writes, func(key string) { s.put(key, value) }) })
	all.Go(func() { pace(*readRate, 2, &reads, s.get) })
	must(io.Copy(io.Discard, os.Stdin))
	isOver.Store(true)
	seconds := time.Since(from).Seconds()
	all.Wait()
	for until := time.Now().Add(10 * time.Second); events.Load() < writes.Load() && time.Now().Before(until); {
		time.Sleep(10 * time.Millisecond)
	}
	return map[string]any{
		"seconds": seconds, "writes": writes.Load(), "reads": reads.Load(), "events": events.Load(), "waitedMicros": waited.Load(),
	}
}

// overGrpc has all calls and watches on one connection, which costs a server least.
func overGrpc(c *clientv3.Client) store {
	return store{
		put: func(key, value string) { must(c.Put(ctx, key, value)) },
		get: func(key string) { must(c.Get(ctx, key)) },
		watch: func(prefix string, onEvent func()) {
			responses := c.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
			<-responses
			go func() {
				for response := range responses {
					for range response.Events {
						onEvent()
					}
				}
			}()
		},
	}
}

// httpSender has a connection for each watch, and for each request in flight.
func httpSender(url string) func(method, path, body string) *http.Response {
	pool := &http.Transport{MaxIdleConnsPerHost: 64, MaxConnsPerHost: watchCount + 64}
	if *ca != "" {
		pool.TLSClientConfig = must(transport.TLSInfo{TrustedCAFile: *ca}.ClientConfig())
	}
	return func(method, path, body string) *http.Response {
		request := must(http.NewRequestWithContext(ctx, method, url+path, strings.NewReader(body)))
		if *token != "" {
			request.Header.Set("X-Konsul-Token", *token)
		}
		response := must(pool.RoundTrip(request))
		if response.StatusCode != http.StatusOK {
			check(fmt.Errorf("%s %s: %s", method, path, response.Status))
		}
		return response
	}
}

func drain(response *http.Response) http.Header {
	must(io.Copy(io.Discard, response.Body))
	check(response.Body.Close())
	return response.Header
}

func overNativeAPI(url string) store {
	send := httpSender(url)
	return store{
		put: func(key, value string) { drain(send("PUT", "/kv/"+key, value)) },
		get: func(key string) { drain(send("GET", "/kv/"+key+"?consistent", "")) },
		watch: func(prefix string, onEvent func()) {
			lines := bufio.NewScanner(send("GET", "/watch?prefix="+prefix, "").Body)
			go func() {
				for lines.Scan() {
					if lines.Text() == "event: put" {
						onEvent()
					}
				}
			}()
		},
	}
}
