// Cases for the HTTP/2 layer. All calls of one client share a connection.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding/gzip"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
)

func init() {
	cases["put"] = put
	cases["watch-large-values"] = watchLargeValues
	cases["calls-beside-large-lists"] = callsBesideLargeLists
	cases["cancel-many-streams"] = cancelManyStreams
	cases["grpc-features"] = grpcFeatures
	cases["write-until-eof"] = writeUntilEOF
	cases["write-with-deadlines"] = writeWithDeadlines
}

func put(c *clientv3.Client) any {
	var outcomes tally
	outcomes.add(c.Put(ctx, *name, "1"))
	return outcomes.counts
}

// After a burst, gRPC raises its initial window size while the watch is open.
func watchLargeValues(c *clientv3.Client) any {
	watch := c.Watch(ctx, "large", clientv3.WithCreatedNotify())
	<-watch
	events := 0
	for range 20 {
		must(c.Put(ctx, "large", strings.Repeat("x", 300_000)))
		events += len((<-watch).Events)
	}
	return map[string]int{"events": events}
}

func callsBesideLargeLists(c *clientv3.Client) any {
	var outcomes tally
	inParallel(120, func(at int) { outcomes.add(c.Put(ctx, fmt.Sprint("list/", at), strings.Repeat("x", 100_000))) })
	inParallel(20, func(at int) {
		if at%2 == 0 {
			outcomes.add(c.Put(ctx, "small", "1"))
			return
		}
		list, err := c.Get(ctx, "list/", clientv3.WithPrefix())
		if err == nil && len(list.Kvs) != 120 {
			err = fmt.Errorf("%d keys", len(list.Kvs))
		}
		outcomes.add(nil, err)
	})
	return outcomes.counts
}

// The raw stream fails if the connection does: clientv3's own watch would reconnect.
func cancelManyStreams(c *clientv3.Client) any {
	open := func(within context.Context) pb.Watch_WatchClient {
		stream := must(pb.NewWatchClient(c.ActiveConnection()).Watch(within))
		create := &pb.WatchCreateRequest{Key: []byte("stays")}
		check(stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}))
		must(stream.Recv())
		return stream
	}
	stays := open(ctx)
	others, cancel := context.WithCancel(ctx)
	inParallel(2000, func(int) { open(others) })
	cancel()
	must(c.Put(ctx, "stays", "1"))
	return map[string]int{"events": len(must(stays.Recv()).Events)}
}

// With -token.
func grpcFeatures(c *clientv3.Client) any {
	connection := c.ActiveConnection()
	kv := pb.NewKVClient(connection)
	request := &pb.PutRequest{Key: []byte("a"), Value: make([]byte, 100_000)}
	with := func(key, value string) context.Context { return metadata.AppendToOutgoingContext(ctx, key, value) }
	own := with("token", *token)
	text := func(_ any, err error) string { return fmt.Sprint(err) }
	renewals := must(pb.NewLeaseClient(connection).LeaseKeepAlive(own, grpc.UseCompressor(gzip.Name)))
	check(renewals.Send(&pb.LeaseKeepAliveRequest{ID: 1<<63 - 1}))
	watch := must(pb.NewWatchClient(connection).Watch(own))
	create := &pb.WatchCreateRequest{Key: []byte("a"), WatchId: 1<<63 - 1}
	check(watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}))
	return map[string]string{
		"no token":        text(kv.Put(ctx, request)),
		"authorization":   text(kv.Put(with("authorization", *token), request)),
		"bearer":          text(kv.Put(with("authorization", "Bearer "+*token), request)),
		"authority":       text(kv.Put(own, request, grpc.CallAuthority("#initially=[127.0.0.1:2379]"))),
		"gzip":            text(kv.Put(own, request, grpc.UseCompressor(gzip.Name))),
		"gzip bomb":       text(kv.Put(own, &pb.PutRequest{Value: make([]byte, 30<<20)}, grpc.UseCompressor(gzip.Name))),
		"gzip stream":     fmt.Sprint(must(renewals.Recv()).ID),
		"watch ID":        fmt.Sprint(must(watch.Recv()).WatchId),
		"health":          must(health.NewHealthClient(connection).Check(ctx, &health.HealthCheckRequest{})).Status.String(),
		"unknown service": text(health.NewHealthClient(connection).Check(ctx, &health.HealthCheckRequest{Service: "x"})),
	}
}

// Writes, with watches open on all servers, until stdin closes. Prints "started" to stderr first.
func writeUntilEOF(c *clientv3.Client) any {
	var watches []clientv3.WatchChan
	for at := range 6 {
		// Different metadata makes different streams.
		own := metadata.AppendToOutgoingContext(ctx, "stream", fmt.Sprint(at))
		watches = append(watches, c.Watch(own, "last", clientv3.WithCreatedNotify()))
		<-watches[at]
	}
	running, stop := context.WithCancel(ctx)
	go func() {
		bufio.NewReader(os.Stdin).ReadByte()
		stop()
	}()
	fmt.Fprintln(os.Stderr, "started")
	var outcomes tally
	inParallel(4, func(at int) {
		for ; running.Err() == nil; time.Sleep(10 * time.Millisecond) {
			outcomes.add(c.Put(ctx, fmt.Sprint("writer/", at), "1"))
		}
	})
	must(c.Put(ctx, "last", "1"))
	for _, watch := range watches {
		outcomes.counts["events"] += len((<-watch).Events)
	}
	return outcomes.counts
}

// For a server without a leader: three writes give up. Prints "gave up" to stderr, and writes "last" patiently.
func writeWithDeadlines(c *clientv3.Client) any {
	var outcomes tally
	for at := range 3 {
		short, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		_, err := c.Put(short, *name, fmt.Sprint(at))
		outcomes.add(nil, err)
		cancel()
	}
	fmt.Fprintln(os.Stderr, "gave up")
	for _, err := c.Put(ctx, *name, "last"); err != nil; _, err = c.Put(ctx, *name, "last") {
		check(ctx.Err())
	}
	return outcomes.counts
}
