// A load generator for etcd's gRPC interface, with the same keys and values as the one over HTTP.
// It prints one line of JSON, as wrk prints its summary.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

type worker struct {
	took     []time.Duration
	failures int
}

func (w *worker) run(client *clientv3.Client, until time.Time, read bool, value string, keys int) {
	random := rand.New(rand.NewSource(rand.Int63()))
	for time.Now().Before(until) {
		key := fmt.Sprintf("k%05d", random.Intn(keys))
		at := time.Now()
		var err error
		if read {
			_, err = client.Get(context.Background(), key)
		} else {
			_, err = client.Put(context.Background(), key, value)
		}
		if err != nil {
			w.failures++
			continue
		}
		w.took = append(w.took, time.Since(at))
	}
}

// watch opens watches on one key, and writes it again once all of them have heard of the last write. It gives the time
// from each write until the last watch heard.
func watch(pool []*clientv3.Client, watches int, until time.Time, value string) []time.Duration {
	heard := make(chan struct{}, watches)
	for at := range watches {
		changes := pool[at%len(pool)].Watch(context.Background(), "k-watched")
		go func() {
			for answer := range changes {
				for range answer.Events {
					heard <- struct{}{}
				}
			}
		}()
	}
	var took []time.Duration
	// The first writes may come before the last watches.
	time.Sleep(time.Second)
	for time.Now().Before(until) {
		at := time.Now()
		if _, err := pool[0].Put(context.Background(), "k-watched", value); err != nil {
			fmt.Fprintf(os.Stderr, "Cannot write: %v\n", err)
			os.Exit(1)
		}
		for left := watches; left > 0; left-- {
			<-heard
		}
		took = append(took, time.Since(at))
	}
	return took
}

func main() {
	endpoint := flag.String("endpoints", "", "the URL of one server")
	ca := flag.String("ca", "", "the CA's certificate, for TLS")
	user := flag.String("user", "", "name:password")
	clients := flag.Int("clients", 64, "requests in flight")
	connections := flag.Int("connections", 8, "TCP connections that the clients share")
	seconds := flag.Float64("seconds", 3, "duration")
	bytes := flag.Int("value-bytes", 100, "size of a value")
	keys := flag.Int("keys", 10000, "number of keys")
	read := flag.Bool("read", false, "linearizable reads instead of writes")
	watches := flag.Int("watches", 0, "watches that hear of each write, in place of the clients")
	flag.Parse()

	config := clientv3.Config{Endpoints: []string{*endpoint}, DialTimeout: 5 * time.Second}
	config.Username, config.Password, _ = strings.Cut(*user, ":")
	if *ca != "" {
		config.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		if pem, err := os.ReadFile(*ca); err != nil || !config.TLS.RootCAs.AppendCertsFromPEM(pem) {
			fmt.Fprintf(os.Stderr, "Cannot read a certificate from %s\n", *ca)
			os.Exit(1)
		}
	}
	pool := make([]*clientv3.Client, *connections)
	for at := range pool {
		client, err := clientv3.New(config)
		if err != nil {
			fmt.Fprintf(os.Stderr, "Cannot connect to %s: %v\n", *endpoint, err)
			os.Exit(1)
		}
		defer client.Close()
		pool[at] = client
	}
	value := strings.Repeat("v", *bytes)
	if *watches > 0 {
		*clients = 1
	}
	workers := make([]worker, *clients)
	var all sync.WaitGroup
	from := time.Now()
	until := from.Add(time.Duration(*seconds * float64(time.Second)))
	if *watches > 0 {
		workers[0].took = watch(pool, *watches, until.Add(time.Second), value)
		workers = workers[:1]
	}
	for at := range workers {
		if *watches > 0 {
			break
		}
		all.Add(1)
		go func(at int) {
			defer all.Done()
			workers[at].run(pool[at%len(pool)], until, *read, value, *keys)
		}(at)
	}
	all.Wait()
	elapsed := time.Since(from).Seconds()

	var took []time.Duration
	failures := 0
	for at := range workers {
		took = append(took, workers[at].took...)
		failures += workers[at].failures
	}
	if len(took) == 0 {
		fmt.Fprintln(os.Stderr, "No request succeeded")
		os.Exit(1)
	}
	slices.Sort(took)
	milliseconds := func(share float64) float64 {
		return took[int(share*float64(len(took)-1))].Seconds() * 1000
	}
	json.NewEncoder(os.Stdout).Encode(map[string]any{
		"perSecond": float64(len(took)) / elapsed,
		"requests":  len(took) + failures,
		"p50Ms":     milliseconds(0.5),
		"p99Ms":     milliseconds(0.99),
		"failures":  failures,
	})
}
