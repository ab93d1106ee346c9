// Cases for transactions, leases, locks and watches, and the loads of test/bench/etcd-costs.ts.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

var many = flag.Int("many", 100, "for cases that repeat something")

func init() {
	cases["stm"] = softwareTransactions
	cases["keep-leases"] = keepLeases
	cases["watch-until-event"] = watchUntilEvent
	cases["require-leader"] = requireLeader
	cases["count-until-acknowledged"] = countUntilAcknowledged
	cases["puts"] = puts
	cases["idle-streams"] = idleStreams
	cases["stalled-watchers"] = stalledWatchers
	cases["resume-watches"] = resumeWatches
	cases["mutex-waiters"] = mutexWaiters
}

// untilEOF tells the test that the case has started, and waits until the test closes stdin.
func untilEOF() {
	fmt.Fprintln(os.Stderr, "started")
	must(io.Copy(io.Discard, os.Stdin))
}

// softwareTransactions moves units between two accounts concurrently, and counts the moves.
func softwareTransactions(c *clientv3.Client) any {
	var outcomes tally
	run := func(apply func(concurrency.STM)) {
		outcomes.add(concurrency.NewSTM(c, func(s concurrency.STM) error { apply(s); return nil }, concurrency.WithAbortContext(ctx)))
	}
	add := func(s concurrency.STM, key string, amount int) {
		s.Put(key, strconv.Itoa(must(strconv.Atoi(s.Get(key)))+amount))
	}
	run(func(s concurrency.STM) { s.Put("stm/a", "100"); s.Put("stm/b", "0") })
	inParallel(4, func(int) {
		for range 5 {
			run(func(s concurrency.STM) { add(s, "stm/a", -1); add(s, "stm/b", 1) })
		}
	})
	var accounts string
	run(func(s concurrency.STM) { accounts = s.Get("stm/a") + " " + s.Get("stm/b") })
	return map[string]any{"outcomes": outcomes.counts, "accounts": accounts}
}

// keepLeases renews leases of 5 s on one stream. At the end it waits until each has outlived its TTL or is lost.
func keepLeases(c *clientv3.Client) any {
	var lost atomic.Int64
	inParallel(50, func(int) {
		for range *many / 50 {
			renewals := must(c.KeepAlive(ctx, must(c.Grant(ctx, 5)).ID))
			go func() {
				for range renewals {
				}
				lost.Add(1)
			}()
		}
	})
	untilEOF()
	time.Sleep(8 * time.Second)
	return map[string]any{"alive": len(must(c.Leases(ctx)).Leases), "lost": lost.Load()}
}

// watchUntilEvent reports the first response of a watch after its creation.
func watchUntilEvent(c *clientv3.Client) any {
	watch := c.Watch(ctx, *name, clientv3.WithCreatedNotify())
	if created := <-watch; created.Err() != nil {
		return created.Err().Error()
	}
	fmt.Fprintln(os.Stderr, "started")
	response := <-watch
	if len(response.Events) == 0 {
		return fmt.Sprint("closed: ", response.Err())
	}
	return string(response.Events[0].Kv.Value)
}

// requireLeader waits until an idle stream ends for want of a leader, and then reports what other calls get.
func requireLeader(c *clientv3.Client) any {
	strict := clientv3.WithRequireLeader(ctx)
	idle := must(pb.NewLeaseClient(c.ActiveConnection()).LeaseKeepAlive(strict))
	check(idle.Send(&pb.LeaseKeepAliveRequest{ID: 1}))
	must(idle.Recv())
	fmt.Fprintln(os.Stderr, "started")
	var outcomes tally
	outcomes.add(idle.Recv())
	kv, read := pb.NewKVClient(c.ActiveConnection()), &pb.RangeRequest{Key: []byte("a"), Serializable: true}
	outcomes.add(kv.Range(strict, read))
	outcomes.add(kv.Put(strict, &pb.PutRequest{Key: []byte("a")}))
	watch := must(pb.NewWatchClient(c.ActiveConnection()).Watch(strict))
	outcomes.add(watch.Recv())
	outcomes.add(kv.Range(ctx, read))
	return outcomes.counts
}

// countUntilAcknowledged writes 1, 2, 3 and so on, each with a short deadline, until one write succeeds.
func countUntilAcknowledged(c *clientv3.Client) any {
	must(c.Put(ctx, *name, "0"))
	untilEOF()
	for count := 1; ; count++ {
		short, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
		_, err := c.Put(short, *name, strconv.Itoa(count))
		cancel()
		if err == nil {
			return strconv.Itoa(count)
		}
		check(ctx.Err())
		fmt.Fprintln(os.Stderr, "failed", count)
	}
}

func puts(c *clientv3.Client) any {
	for at := range *many {
		must(c.Put(ctx, fmt.Sprint(*name, "/", at%50), "v"))
	}
	return must(c.Get(ctx, *name)).Header.Revision
}

func openWatch(c *clientv3.Client, request *pb.WatchCreateRequest) pb.Watch_WatchClient {
	stream := must(pb.NewWatchClient(c.ActiveConnection()).Watch(ctx))
	check(stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}}))
	if created := must(stream.Recv()); created.Canceled {
		check(fmt.Errorf("the watch was rejected: %s", created.CancelReason))
	}
	return stream
}

// idleStreams holds streams with one watch each, half of them on a prefix.
func idleStreams(c *clientv3.Client) any {
	for at := range *many {
		request := &pb.WatchCreateRequest{Key: fmt.Appendf(nil, "idle/%d/", at)}
		if at%2 == 0 {
			request.RangeEnd = fmt.Appendf(nil, "idle/%d0", at)
		}
		openWatch(c, request)
	}
	untilEOF()
	return nil
}

// stalledWatchers has clients that read nothing during 100 puts of 100 KB. At the end, they count their events.
func stalledWatchers(c *clientv3.Client) any {
	streams := make([]pb.Watch_WatchClient, *many)
	for at := range streams {
		streams[at] = openWatch(connect(), &pb.WatchCreateRequest{Key: []byte("stalled"), PrevKv: true})
	}
	for range 100 {
		must(c.Put(ctx, "stalled", strings.Repeat("x", 100_000)))
	}
	untilEOF()
	var events atomic.Int64
	inParallel(min(*many, 10), func(at int) {
		for count := 0; count < 100; {
			more := len(must(streams[at].Recv()).Events)
			count += more
			events.Add(int64(more))
		}
	})
	return events.Load()
}

// resumeWatches replays what "puts" wrote to 50 keys, with previous values, in many watches of one key each.
func resumeWatches(c *clientv3.Client) any {
	first := must(c.Get(ctx, *name+"/0")).Kvs[0]
	var events atomic.Int64
	inParallel(*many, func(at int) {
		key := fmt.Sprint(*name, "/", at%50)
		for response := range c.Watch(ctx, key, clientv3.WithRev(first.CreateRevision+50), clientv3.WithPrevKV()) {
			check(response.Err())
			events.Add(int64(len(response.Events)))
			if response.Events[len(response.Events)-1].PrevKv.Version == first.Version-1 {
				return
			}
		}
	})
	return events.Load()
}

// mutexWaiters has many sessions take and release one mutex, by the recipe of the client.
func mutexWaiters(c *clientv3.Client) any {
	inParallel(*many, func(int) {
		session := must(concurrency.NewSession(c, concurrency.WithContext(ctx)))
		mutex := concurrency.NewMutex(session, "mutex")
		check(mutex.Lock(ctx))
		check(mutex.Unlock(ctx))
		check(session.Close())
	})
	return nil
}
