// Applications that keep running while another cluster takes over their address.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func init() {
	// Leads the election of that name, and proclaims a second word when stdin ends.
	cases["lead"] = func(c *clientv3.Client) any {
		session := must(concurrency.NewSession(c, concurrency.WithTTL(30)))
		election := concurrency.NewElection(session, *name)
		check(election.Campaign(ctx, "first"))
		fmt.Fprintln(os.Stderr, "leading")
		must(io.Copy(io.Discard, os.Stdin))
		// The first call after the switch may meet the closed connection.
		for election.Proclaim(ctx, "second") != nil {
			check(ctx.Err())
			time.Sleep(100 * time.Millisecond)
		}
		return must(c.KeepAliveOnce(ctx, session.Lease())).TTL
	}
	// Prints the leaders of that election until it has seen the second word. A watch that ends is begun again.
	cases["follow"] = func(c *clientv3.Client) any {
		for ; ; time.Sleep(100 * time.Millisecond) {
			check(ctx.Err())
			session, err := concurrency.NewSession(c)
			if err != nil {
				continue
			}
			observing, stop := context.WithCancel(ctx)
			for leader := range concurrency.NewElection(session, *name).Observe(observing) {
				fmt.Fprintln(os.Stderr, string(leader.Kvs[0].Value))
				if string(leader.Kvs[0].Value) == "second" {
					stop()
					return must(c.Revoke(ctx, must(c.Grant(ctx, 60)).ID)) != nil
				}
			}
			stop()
			session.Orphan()
		}
	}
}
